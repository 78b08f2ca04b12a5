"""`skiff image build`, with and without a running cluster, and without root."""

import io
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tarfile
import unittest

import corpus
import support
from support import PATIENCE, SKIFF, start, temporary_directory
from support.image import add_entry

NOBODY = 65534


class Command(unittest.TestCase):
    def setUp(self):
        self.work = temporary_directory(self.addCleanup)
        self.context = self.work / "context"
        self.context.mkdir()
        (self.context / "a").write_text("alpha\n")
        self.program = SKIFF
        # PATH has no other builder.
        self.options = {
            "cwd": self.context,
            "env": {
                "PATH": str(self.work / "bin"),
                "HOME": str(self.work),
                "SKIFF_DATA_DIR": str(self.work / "data"),
            },
        }
        corpus.write_base(self.work / "base.tar")
        self.skiff("load", self.work / "base.tar")

    def skiff(self, *words, code=0, given=b""):
        done = subprocess.run(
            [self.program, "image", *words],
            input=given,
            capture_output=True,
            timeout=PATIENCE,
            check=False,
            **self.options,
        )
        self.assertEqual(done.returncode, code, done)
        return (done.stdout + done.stderr).decode()

    def build(self, text, *words, **more):
        (self.context / "Dockerfile").write_text(text)
        return self.skiff("build", "-t", "built:1", *words, **more)

    def file(self, name):
        self.skiff("save", "-o", self.work / "saved.tar", "built:1")
        return corpus.read_images(self.work / "saved.tar")["built:1"][1].get(name)

    def assert_nothing_is_left(self):
        self.assertEqual(
            [path.name for path in (self.work / "data/images/builders").iterdir() if path.is_dir()],
            [],
        )
        self.assertEqual(
            [
                link
                for link in subprocess.check_output(
                    ["ip", "-brief", "link"], text=True
                ).splitlines()
                if not link.startswith("lo ")
            ],
            [],
        )
        self.assertNotIn(str(self.work), pathlib.Path("/proc/self/mounts").read_text())

    def start_sleeping(self):
        (self.context / "Dockerfile").write_text("FROM base:1\nRUN echo asleep; sleep 1000\n")
        build = self.enterContext(
            subprocess.Popen(
                [SKIFF, "image", "build", "-t", "built:1"],
                stdout=subprocess.PIPE,
                text=True,
                **self.options,
            )
        )
        self.addCleanup(build.kill)
        self.assertIn("asleep\n", build.stdout)
        return build

    def test_without_a_cluster(self):
        text = (
            "FROM base:1\nARG GIVEN INHERITED\nRUN --mount=type=cache,target=/c "
            "--mount=type=secret,id=s echo $GIVEN $INHERITED $(cat /run/secrets/s) >> /c/all; "
            "cp /c/all /\n"
        )
        self.options["env"]["INHERITED"] = "2"
        flags = "--build-arg", "GIVEN=1", "--build-arg", "INHERITED", "--secret", "id=s,src=a"
        self.assertRegex(self.build(text, *flags), r"\nbuilt docker.io/library/built:1 \(sha256:")
        self.assertIn("Using cache", self.build(text, *flags))
        self.build(text, *flags, "--no-cache")
        self.assertEqual(self.file("all"), r'644 0:0 "1 2 alpha\n1 2 alpha\n"')
        self.assert_nothing_is_left()
        self.assertNotIn("build-step", self.skiff("list"))
        self.assertIn("build-step", self.skiff("list", "--all"))
        self.skiff("prune", "--build-cache")
        self.assertNotIn("build-step", self.skiff("list", "--all"))
        self.build(text, *flags)
        self.assertEqual(self.file("all"), r'644 0:0 "1 2 alpha\n"')

    def test_beside_a_running_cluster(self):
        server = start(
            "dev",
            "--listen",
            "127.0.0.1:0",
            "--data-dir",
            self.work / "data",
            "--kubeconfig",
            self.work / "kubeconfig",
            env={**os.environ, "HOME": str(self.work)},
        )
        self.addCleanup(server.stop)
        del self.options["env"]["SKIFF_DATA_DIR"]
        self.build("FROM base:1\nRUN echo ran > /ran\n")
        self.assertEqual(self.file("ran"), r'644 0:0 "ran\n"')

    def test_where_the_file_comes_from(self):
        text = "FROM scratch\nCOPY <<EOF /from\n{}\nEOF\n"
        packed = io.BytesIO()
        with tarfile.open(fileobj=packed, mode="w:gz") as archive:
            add_entry(archive, "Dockerfile", text.format("archive").encode())
        (self.work / "Containerfile").write_text(text.format("default"))
        (self.work / "Other").write_text(text.format("context"))
        (self.work / "Both").write_text(text.format("wrong"))
        (self.context / "Both").write_text(text.format("here"))
        for expected, words, given in [
            ("default", [".."], b""),
            ("context", ["-f", "Other", ".."], b""),
            ("here", ["-f", "Both", ".."], b""),
            ("archive", ["-"], packed.getvalue()),
            ("alone", ["-"], text.format("alone").encode()),
            ("piped", ["-f", "-", "."], text.format("piped").encode()),
        ]:
            with self.subTest(expected):
                self.skiff("build", "-t", "built:1", *words, given=given)
                self.assertEqual(self.file("from"), rf'644 0:0 "{expected}\n"')

    def test_the_shells_proxy_reaches_commands_but_no_argument(self):
        self.options["env"]["ftp_proxy"] = "private"
        self.build("FROM base:1\nARG ftp_proxy\nENV KEPT=$ftp_proxy\nRUN echo $ftp_proxy:$KEPT >/p")
        self.assertEqual(self.file("p"), r'644 0:0 "private:\n"')

    def test_cache_keys_differ_between_stores(self):
        def keys():
            self.build("FROM base:1\nCOPY a /\n")
            return re.findall(
                r"build-step-cache@\S+", (self.work / "data/images/images").read_text()
            )

        first = keys()
        shutil.rmtree(self.work / "data")
        self.skiff("load", self.work / "base.tar")
        self.assertEqual(len({*first, *keys()}), 2)

    def test_an_interrupted_build_cleans_up(self):
        build = self.start_sleeping()
        build.send_signal(signal.SIGINT)
        self.assertEqual(build.wait(PATIENCE), 1)
        self.assert_nothing_is_left()

    def test_the_next_build_cleans_up_after_a_killed_one(self):
        build = self.start_sleeping()
        self.build("FROM base:1\nRUN echo meanwhile\n")
        self.assertIn(
            "a container uses it",
            self.skiff(
                "rm",
                *(
                    line.split()[0]
                    for line in self.skiff("list", "--all").splitlines()
                    if "build-step" in line
                ),
                code=1,
            ),
        )
        build.kill()
        build.wait()
        self.build("FROM base:1\nRUN echo afterwards\n")
        self.assert_nothing_is_left()

    def test_another_builder_does_what_skiff_cannot(self):
        text = "# syntax=example.invalid/other\nFROM base:1\n"
        self.assertIn("Dockerfile:1: the syntax", self.build(text, code=1))
        builder = self.work / "bin/podman"
        builder.parent.mkdir()
        builder.write_text(
            f'#!/bin/sh\necho "podman $*"\n[ $1 = build ] || /bin/cp {self.work}/base.tar $3\n'
        )
        builder.chmod(0o755)
        (self.context / "Dockerfile").write_text(text)
        printed = self.skiff("build", "-t", "base:1", "--build-arg", "A=1")
        self.assertIn("building with podman instead", printed)
        self.assertIn("podman build --tag docker.io/library/base:1 --build-arg A=1 .\n", printed)
        self.assertIn(
            "podman build", self.skiff("build", "-t", "base:1", "git@example.invalid:a.git")
        )
        self.assertNotIn("podman", self.build("FROM base:1\nCOPY absent /\n", code=1))

    def test_without_root(self):
        shutil.rmtree(self.work / "data")
        self.program = shutil.copy(SKIFF, self.work)
        subprocess.run(["chown", "-R", f"{NOBODY}:{NOBODY}", self.work], check=True)
        self.options.update(user=NOBODY, group=NOBODY, extra_groups=[])
        self.skiff("load", self.work / "base.tar")
        self.build(
            "FROM base:1 AS make\nCOPY a /\nRUN --mount=type=cache,target=/c --mount=target=/in "
            "mkdir /out && cat /a /in/a > /out/both && chmod 0 /out/both && rm /a\n"
            "FROM base:1\nCOPY --from=make /out /a* /\n"
        )
        self.assertEqual((self.file("both"), self.file("a")), (r'0 0:0 "alpha\nalpha\n"', None))
        self.assert_nothing_is_left()


if __name__ == "__main__":
    support.require(corpus.BUSYBOX, root=True)
    support.isolate(mounts=True)
    support.main()
