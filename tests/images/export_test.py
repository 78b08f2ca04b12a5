"""`skiff image import`, `build`, `save` and `push`, checked with skopeo and a real registry."""

import json
import os
import subprocess
import tarfile
import unittest

import image_case
import rootfs
from image_case import Image, directory, file, hardlink, tar
from registries import MockRegistry, RealRegistry, reply

LISTING = "find /t | sort; stat -c '%n %a %u:%g %h' /t /t/link; cat /t/link; echo $A"
LISTED = "/t\n/t/data\n/t/link\n/t/new\n/t/new/é\n/t 751 7:8 1\n/t/link 4755 9:0 2\ndata\nb\n"


class Commands(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.target = image_case.Skiff(cls.addClassCleanup)
        cls.target.start()

    def setUp(self):
        self.skiff = image_case.Skiff(self.addCleanup)
        lower = tar(directory("t", 0o751, uid=7, gid=8), file("t/gone"), file("t/new/old"),
                    file("t/data", b"data\n", mode=0o4755, uid=9), hardlink("t/link", "t/data"))
        upper = tar(file("t/.wh.gone"), file("t/new/.wh..wh..opq"), file("t/new/é"))
        self.skiff.load(Image(image_case.busybox(), lower, upper, Env=["A=b"]), "app:v1")

    def shows(self, name, image, script=LISTING):
        self.target.pod(name, image, script)
        return self.target.outcome(name)

    def test_import(self):
        root = rootfs.with_busybox(self.skiff.dir / "root")
        (root / "owned").touch()
        os.chown(root / "owned", 7, 8)
        (root / "mounted").mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "none", root / "mounted"], check=True)
        self.addCleanup(subprocess.run, ["umount", root / "mounted"], check=True)
        self.assertIn("imported docker.io/library/dir:v1",
                      self.target.run("image", "import", root, "dir:v1", "--", "echo", "-n", "hi"))
        archive = self.skiff.dir / "root.tar.xz"
        with tarfile.open(archive, "w:xz", preset=0) as writer:
            writer.add(root, ".")
        (root / "mounted/hidden").touch()
        self.target.run("image", "import", root, "mounted")
        self.target.run("image", "import", archive, "file")
        self.target.run("image", "import", "-", "piped", given=archive.read_bytes())
        for name in "mounted", "file", "piped":
            self.assertEqual(self.shows(name, name, "stat -c %u:%g /owned; ls /mounted"), "7:8\n")
        self.target.pod("default", "dir:v1", command=None)
        self.assertEqual(self.target.outcome("default"), "hi")
        before = self.skiff.stored()
        for given, name, words in [(b"x" * 2000, "a", "tar"), (b"", "a", "empty"),
                                   (tar(file("../a")), "a", "outside"), (b"", "A", "parse"),
                                   (Image(tar()).archive("a"), "a", "skiff image load")]:
            self.assertIn(words, self.skiff.run("image", "import", "-", name, given=given, code=1))
        self.assertIn("No such", self.skiff.run("image", "import", root / "absent", "a", code=1))
        self.assertEqual(self.skiff.stored(), before)

    def test_save(self):
        archive = self.skiff.dir / "saved.tar"
        self.skiff.run("image", "save", "-o", archive, "app:v1")
        first = archive.read_bytes()
        self.assertIn("absent", self.skiff.run("image", "save", "-o", archive, "absent", code=1))
        self.assertEqual([path.read_bytes() for path in self.skiff.dir.glob("saved*")], [first])
        self.skiff.run("image", "save", "-o", archive, "app:v1")
        self.assertEqual(archive.read_bytes(), first)
        self.assertIn("No space",
                      self.skiff.run("image", "save", "-o", "/dev/full", "app:v1", code=1))
        for form in "oci-archive", "docker-archive":  # skopeo verifies every digest.
            subprocess.run(["skopeo", "--insecure-policy", "copy", "-q", f"{form}:{archive}",
                            f"dir:{self.skiff.dir / form}"], check=True)
        self.target.run("image", "load", archive)
        self.assertEqual(self.shows("saved", "app:v1"), LISTED)

    def test_push(self):
        registry = RealRegistry(self.skiff, private=True)
        name = f"{registry.host}/team/app:v2"
        flags = self.skiff.registries({"configs": {"*": {"tls": {"ca_file": registry.ca_file}}}})
        self.assertIn("push access denied: 401",
                      self.skiff.run("image", "push", *flags, "app:v1", name, code=1))
        for each in self.skiff, self.target:
            (each.dir / ".docker").mkdir()
            (each.dir / ".docker/config.json").write_text(json.dumps(
                {"auths": {registry.host: {"username": "user", "password": "secret"}}}))
        pinned = self.skiff.run("image", "push", *flags, "app:v1", name).split()[1]
        self.assertEqual(self.skiff.stderr.count("uploaded"), 4)
        self.assertIn(pinned, self.skiff.run("image", "push", *flags, "app:v1", name))
        self.assertEqual(self.skiff.stderr.count("already there"), 4)
        self.target.run("image", "pull", *flags, pinned)
        self.assertEqual(self.shows("pushed", pinned), LISTED)

    def test_push_gets_a_token_with_the_scope_that_the_registry_names(self):
        def hook(request):
            if request.path.startswith("/token"):
                return reply(200, {"token": "push" if "push" in request.path else "pull"})
            needed = "pull" if request.method == "HEAD" else "push"
            if request.headers["Authorization"] not in ("Bearer push", f"Bearer {needed}"):
                return reply(401, headers={"WWW-Authenticate": (
                    f'Bearer realm="http://{registry.host}/token",scope="repository:app:{needed}"')})
            return reply(404 if request.method == "HEAD" else 503)

        registry = MockRegistry(self.addCleanup, None, hook)
        self.assertIn("503 Service Unavailable",
                      self.skiff.run("image", "push", "app:v1", registry.name, code=1))
        self.assertEqual(registry.requests[-1].headers["Authorization"], "Bearer push")

    def test_build(self):
        context = self.skiff.dir / "context"
        rootfs.with_busybox(context / "root")
        (context / "Other").write_text("FROM scratch AS first\nARG WORD\nCOPY root /\n"
                                       "ENV WORD=$WORD\nFROM first\nENV WORD=last\n")
        (self.skiff.dir / "storage.conf").write_text(
            f'[storage]\ndriver="vfs"\ngraphroot="{self.skiff.dir}/graph"\n'
            f'runroot="{self.skiff.dir}/run"\n')
        self.target.environment["CONTAINERS_STORAGE_CONF"] = str(self.skiff.dir / "storage.conf")
        self.assertIn("built docker.io/library/built:v1", self.target.run(
            "image", "build", "-t", "built:v1", "-f", context / "Other", "--target", "first",
            "--build-arg", "WORD=given", context))
        self.assertEqual(self.shows("built", "built:v1", "echo $WORD"), "given\n")
        self.assertIn("the build context has no Dockerfile",
                      self.target.run("image", "build", "-t", "no", context, code=1))


if __name__ == "__main__":
    image_case.main("docker-registry", "skopeo", "openssl", "buildah")
