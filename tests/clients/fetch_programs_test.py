"""fetch_programs.sh on a machine without micromamba, with a package in a local file."""

import hashlib
import os
import shutil
import subprocess
import unittest
import zipfile

import support
from support import ROOT, temporary_directory

TOOLS = ["curl", "install", "mkdir", "mktemp", "rm", "sed", "sha256sum", "tar", "touch", "uname",
         "unzip", "zstd"]


class FetchPrograms(unittest.TestCase):
    def setUp(self):
        self.dir = temporary_directory(self.addCleanup)
        self.path, self.installed = self.dir / "path", self.dir / "tools/kubectl"
        for name in "path", "bin":
            (self.dir / name).mkdir()
        for tool in TOOLS:
            (self.path / tool).symlink_to(shutil.which(tool))
        (self.dir / "bin/kubectl").write_text("pinned")
        self.package = self.dir / "client.conda"
        with zipfile.ZipFile(self.package, "w") as package:
            package.writestr("pkg-client.tar.zst", subprocess.check_output(
                ["tar", "--zstd", "-cf", "-", "bin"], cwd=self.dir))
        self.sum = hashlib.sha256(self.package.read_bytes()).hexdigest()

    def fetch(self, code=0, architecture=None):
        listed = self.dir / "programs.txt"
        listed.write_text(f"kubectl {architecture or os.uname().machine} {self.sum} "
                          f"{self.package.as_uri()}\n")
        done = subprocess.run(
            ["/bin/sh", ROOT / "tests/clients/fetch_programs.sh", listed, self.installed.parent],
            env={"PATH": str(self.path)}, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stderr

    def test_a_program_is_installed_once(self):
        self.fetch()
        self.assertEqual(self.installed.read_text(), "pinned")
        self.assertTrue(os.access(self.installed, os.X_OK))
        self.package.unlink()
        self.fetch()

    def test_another_package_or_architecture_is_rejected(self):
        self.assertIn("no kubectl is pinned", self.fetch(1, architecture="other"))
        self.sum = "0" * 64
        self.assertIn("does not have the SHA-256 sum", self.fetch(1))
        self.assertEqual(list(self.installed.parent.iterdir()), [])

    def test_only_an_old_kubectl_on_path_is_replaced(self):
        for minor, replaced in ("34+", False), ("32+", True):
            (self.path / "kubectl").write_text(f"#!/bin/sh\necho '  \"minor\": \"{minor}\",'\n")
            (self.path / "kubectl").chmod(0o755)
            self.fetch()
            self.assertEqual(self.installed.exists(), replaced, minor)


if __name__ == "__main__":
    support.require(*TOOLS)
    support.main()
