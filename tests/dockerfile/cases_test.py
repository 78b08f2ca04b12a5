"""Every Dockerfile in cases/ gives the files and configuration that buildah gave."""

import codecs
import subprocess
import unittest

import corpus
import skiff
import support
from support import SKIFF, temporary_directory


class Cases(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.work = temporary_directory(cls.addClassCleanup)
        cls.context = corpus.write_context(cls.work / "context")
        cls.server = corpus.serve(cls.context, cls.addClassCleanup)
        cls.cluster = skiff.Cluster(data_dir=cls.work / "data")
        cls.addClassCleanup(cls.cluster.close, stop_pods=True)
        cls.cluster.load_image(corpus.write_base(cls.work / "base.tar"))

    def build(self, case, path, tag):
        options = corpus.options_of(case, self.server)
        self.cluster.build_image(
            skiff.Image.from_dockerfile(
                path,
                context=self.context,
                target=options["target"],
                build_args=options["arg"],
                labels=options["label"],
                secrets=options["secret"],
                tags=tag,
            )
        )
        return next(
            image.id
            for image in self.cluster.list_images()
            if f"docker.io/library/{tag}" in image.references
        )

    def test_each_gives_what_buildah_gave(self):
        recorded = corpus.read_recorded()
        self.assertEqual(list(recorded), [case.stem for case in corpus.CASES])
        for case in corpus.CASES:
            with self.subTest(case.stem):
                self.build(case, case, f"{case.stem}:1")
        saved = self.work / "saved.tar"
        subprocess.run(
            [
                SKIFF,
                "image",
                "save",
                "--data-dir",
                self.work / "data",
                "-o",
                saved,
                "base:1",
                *(f"{name}:1" for name in recorded),
            ],
            check=True,
        )
        images = corpus.read_images(saved)
        for name, expected in recorded.items():
            with self.subTest(name):
                self.assertEqual(
                    corpus.describe(images[f"{name}:1"], images["base:1"][1]), expected
                )
        self.assertEqual(self.cluster.list("pods"), [])
        self.assertEqual(self.cluster.list("secrets"), [])

    def test_files_from_windows_give_the_same_image(self):
        forms = {
            "crlf": lambda text: text.replace("\n", "\r\n").encode(),
            "bom": lambda text: codecs.BOM_UTF8 + text.encode(),
            "utf16": lambda text: text.replace("\n", "\r\n").encode("utf-16"),
        }
        for name in "continuation", "dockerignore", "escape_directive", "heredoc_run", "label":
            case = corpus.HERE / f"cases/{name}.Dockerfile"
            expected = self.build(case, case, "plain:1")
            for form, encode in forms.items():
                with self.subTest(name=name, form=form):
                    for original in case.parent.glob(f"{case.name}*"):
                        (self.work / original.name).write_bytes(encode(original.read_text()))
                    self.assertEqual(self.build(case, self.work / case.name, "other:1"), expected)


if __name__ == "__main__":
    support.require(corpus.BUSYBOX, root=True)
    support.isolate(mounts=True)
    support.main()
