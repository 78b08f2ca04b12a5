"""Image names, and the files that `skiff image load` takes (OCI image-spec, image-layout.md)."""

import bz2
import gzip
import json
import lzma
import subprocess
import unittest

import image_case
from image_case import Image, file, sha, tar

LAYER = tar(file("a", b"A"))
NATIVE = f"linux/{image_case.ARCHITECTURE}"


def zstd(data):
    return subprocess.run(["zstd", "-c"], input=data, capture_output=True, check=True).stdout


def docker_manifest(image, *tags):
    def path(descriptor):
        return "./blobs/sha256/" + descriptor["digest"][7:]

    return file(
        "manifest.json",
        json.dumps(
            [
                {
                    "Config": path(image.config),
                    "RepoTags": list(tags) or None,
                    "Layers": [path(layer) for layer in image.layers],
                }
            ]
        ).encode(),
    )


class Archives(unittest.TestCase):
    def setUp(self):
        self.skiff = image_case.Skiff(self.addCleanup)

    def load(self, archive, *words, code=0):
        return self.skiff.run("image", "load", "-", *words, given=archive, code=code)

    def knows(self, archive, spellings):
        """Each spelling finds the image, which `rm` shows."""
        for spelling in spellings:
            self.load(archive)
            self.skiff.run("image", "rm", spelling)

    def test_compressions_of_archives_and_layers(self):
        for compress in (gzip.compress, bz2.compress, lzma.compress, zstd, bytes):
            archive = compress(Image(LAYER, compress=compress).archive("app:v1"))
            self.assertIn("loaded docker.io/library/app:v1", self.load(archive))
            self.skiff.run("image", "rm", "app:v1")
            self.assertIn("standard input", self.load(archive[: len(archive) // 3], code=1))
            self.assertEqual(self.skiff.stored(), [])
        self.assertIn("neither an OCI image layout", self.load(b"", code=1))

    def test_spellings(self):
        image = Image(LAYER)
        digest, config = image.top["digest"], image.config["digest"]
        self.knows(
            image.archive("index.docker.io/app:latest"),
            [
                "app",
                "app:latest",
                "library/app",
                "docker.io/app",
                "index.docker.io/library/app",
                "registry-1.docker.io/library/app:latest",
                "Docker.IO/app",
                f"app@{digest}",
                f"app:other@{digest}",
                f"elsewhere.test/x@{digest}",
                config,
                config[7:],
                config[7:19],
            ],
        )
        self.knows(image.archive(f"app:v1@{digest}"), ["app:v1", f"app@{digest}"])
        self.assertIn("not present", self.skiff.run("image", "rm", f"app:v1@{sha(b'')}", code=1))

    def test_digests_of_an_index_with_absent_platforms(self):
        image = Image(LAYER)
        manifest = image.top["digest"]
        image.in_index("linux/riscv64", NATIVE, NATIVE + "/v2*", "unknown/unknown")
        digests = [f"app@{manifest}", f"app@{image.top['digest']}"]
        self.knows(image.archive("app:v1"), digests)
        self.assertEqual(self.skiff.names(), ["docker.io/library/app:v1"])
        self.skiff.run("image", "rm", "app:v1")
        self.assertEqual(self.skiff.stored(), [])
        # Docker 25 writes both formats in one archive.
        self.knows(image.archive("v1", docker_manifest(image, "app:v1")), digests)
        self.assertEqual(self.skiff.names(), ["docker.io/library/app:v1"])

    def test_bare_tags(self):
        path = self.skiff.dir / "Web.oci.tar"
        path.write_bytes(Image(LAYER).archive("V1.0"))
        self.assertIn("loaded docker.io/library/web:V1.0", self.skiff.run("image", "load", path))
        self.load(path.read_bytes(), "--name", "localhost:5000/a")
        self.load(path.read_bytes(), "--name", "b:own")
        self.assertEqual(
            self.skiff.names(),
            ["docker.io/library/b:own", "docker.io/library/web:V1.0", "localhost:5000/a:V1.0"],
        )
        self.assertIn("couldn't parse", self.load(path.read_bytes(), "--name", "B", code=1))

    def test_an_image_without_a_name_is_known_by_id_and_digest(self):
        image = Image(LAYER)
        self.assertIn("loaded " + image.config["digest"], self.load(image.archive("any text!")))
        self.knows(image.archive(""), [f"x@{image.top['digest']}"])

    def test_unknown_files_and_media_types_are_ignored(self):
        image = Image(LAYER)
        chart = image.put(
            image_case.MANIFEST,
            {"config": image.put("application/vnd.cncf.helm.config.v1+json", {}), "layers": []},
        )
        xml = {"mediaType": "application/xml", "digest": sha(b"absent"), "size": 6}
        self.load(image.archive("app:v1", file("notes..txt"), more_manifests=[xml, chart]))
        self.assertEqual(self.skiff.names(), ["docker.io/library/app:v1"])

    def test_a_foreign_architecture(self):
        image = Image(LAYER, architecture="s390x")
        archives = [
            image.archive("a:v1"),
            image.archive("v1", docker_manifest(image, "a:v1")),
            image.in_index("linux/s390x*", NATIVE).archive("a:v1"),
        ]
        for archive in archives:
            self.assertIn(
                f"no match for platform {NATIVE}, which this machine is: the image is for "
                "linux/s390x;",
                self.load(archive, code=1),
            )
        self.assertEqual(self.skiff.stored(), [])


if __name__ == "__main__":
    image_case.main("zstd")
