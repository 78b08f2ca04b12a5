"""The errors of the packaging tools, which need no package to be made."""
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

import licences
import old_glibc
import static_link
from host import DistError
from support import ROOT
from target import Target


class PipTest(unittest.TestCase):
    def test_missing_build_dependencies_name_one_command(self):
        with tempfile.TemporaryDirectory() as empty:
            pathlib.Path(empty, "status").touch()
            done = subprocess.run(
                [sys.executable, "-m", "pip", "wheel", "--no-index", "-w", empty, ROOT],
                env={**os.environ, "DPKG_ADMINDIR": empty, "SKIFF_BUILD_DIR": ""},
                capture_output=True, text=True, check=False)
        self.assertNotEqual(done.returncode, 0)
        self.assertRegex(done.stderr, r"apt-get install .* librocksdb-dev .*patchelf")


class LicenceTest(unittest.TestCase):
    def test_a_package_under_the_gpl_is_refused(self):
        with self.assertRaisesRegex(DistError, "files of bash mention the GPL"):
            licences.notices({"bash": "bash=1", "libc6-dev": "glibc=1"}, "kit", Target())

    def test_notices_have_the_licences_that_they_cite(self):
        self.assertRegex(licences.notices({"libc6-dev": "glibc=1"}, "kit.tar", Target()),
                         r"(?s)kit\.tar.*glibc=1.*GNU LESSER GENERAL PUBLIC LICENSE\s+Version 2\.1")


class LinkTest(unittest.TestCase):
    def test_a_library_without_an_archive_is_named(self):
        with self.assertRaisesRegex(DistError, "no libnew.a; add a row to RECIPES"):
            static_link.find_libraries([pathlib.Path("/absent/libnew.so.1")], Target(), None)

    def test_a_binary_that_needs_a_newer_glibc_or_another_library_is_refused(self):
        with self.assertRaisesRegex(DistError, r"bash needs libtinfo.so.6, .*GLIBC_2.34"):
            old_glibc.check(pathlib.Path("/bin/bash"))


if __name__ == "__main__":
    unittest.main()
