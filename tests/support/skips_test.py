"""skips.py on the reports of the real ctest."""

import subprocess
import sys
import unittest

import support
from support import ROOT, temporary_directory

CASES = """
import unittest, support
class Cases(unittest.TestCase):
    def test_a(self): pass
    def test_b(self): self.skipTest("no FUSE")
    def test_c(self):
        with self.subTest(1): self.skipTest("no FUSE")
class Whole(unittest.TestCase):
    @classmethod
    def setUpClass(cls): raise unittest.SkipTest("no FUSE")
    def test_d(self): pass
"""


class Skips(unittest.TestCase):
    def setUp(self):
        self.dir = temporary_directory(self.addCleanup)

    def report(self, name, program):
        """Runs a Python program as the ctest entry `name`, and returns the JUnit file."""
        (self.dir / "program.py").write_text(program)
        (self.dir / "CTestTestfile.cmake").write_text(
            f"add_test({name} {sys.executable} -B program.py)\n"
            f"set_tests_properties({name} PROPERTIES SKIP_RETURN_CODE 77\n"
            f"  ENVIRONMENT PYTHONPATH={ROOT}/tests)\n")
        subprocess.run(["ctest", "--output-junit", f"{name}.xml"], cwd=self.dir, check=False,
                       capture_output=True)
        return self.dir / f"{name}.xml"

    def check(self, code, *reports, allowed=""):
        (self.dir / "allowed").write_text(allowed)
        done = subprocess.run([sys.executable, "-B", ROOT / "tests/support/skips.py", *reports,
                               "--allowed", self.dir / "allowed"], text=True, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def test_each_skipped_case_is_printed_and_must_be_allowed(self):
        report = self.report("a", CASES + "support.main()")
        self.assertIn("UNEXPLAINED: a: Cases.test_b: no FUSE\n", self.check(1, report))
        self.assertIn("1 allowed, 2 unexplained", self.check(1, report, allowed="test_b # Why."))
        printed = self.check(0, report, allowed="# A comment.\n\n^a: .*no FUSE$ # Kernels differ.")
        self.assertIn("allowed: a: Cases.test_b: no FUSE\n    Kernels differ.\n", printed)
        self.assertIn("3 allowed, 0 unexplained", printed)

    def test_every_report_is_read(self):
        clean = self.report("a", "print('nothing was skipped')")
        self.assertEqual(self.check(0, clean), "skips: 0 allowed, 0 unexplained\n")
        skipped = self.report("b", "import support; support.require('absent-program')")
        self.assertIn("UNEXPLAINED: b: needs absent-program\n", self.check(1, clean, skipped))
        self.check(0, clean, skipped, allowed="absent-program # Why.")

    def test_no_pattern_allows_a_skip_without_its_line(self):
        for program, wanted in [
                ("raise SystemExit(77)", "did not run (SKIP_RETURN_CODE=77)"),
                (CASES + "support.report_skip('one'); unittest.main()",
                 "skipped 3 case(s) but printed 1"),
                ("print('4 passed, 2 skipped in 0.12s')", "skipped 2 case(s) but printed 0"),
                ("print('[  SKIPPED ] 1 test, listed below:')", "skipped 1 case(s)"),
                ("print('x' * 5000); print('SKIPPED: late')", "ctest truncated the output")]:
            with self.subTest(wanted):
                self.assertIn(f"UNEXPLAINED: a: {wanted}",
                              self.check(1, self.report("a", program), allowed=". # Anything."))

    def test_bad_input_is_an_error(self):
        report = self.report("a", "")
        self.assertIn("allowed:1: expected PATTERN # REASON", self.check(2, report, allowed="x"))
        self.assertIn("absent.xml", self.check(2, self.dir / "absent.xml"))
        report.write_text("<testsuite")
        self.check(2, report)


if __name__ == "__main__":
    support.main()
