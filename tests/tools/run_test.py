"""tests/run.sh with the real ctest, on a project whose setup and linters are mocks."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import support

TESTS = Path(__file__).resolve().parents[1]
PROBE = """
import os, socket
assert os.path.exists("fetched")
assert os.readlink("/proc/self/ns/net") != open("fetched").read().strip()
assert open("/proc/net/route").readlines()[1:] == []
with socket.create_server(("127.0.0.1", 0)) as server:
    socket.create_connection(server.getsockname()).close()
"""


@unittest.skipUnless(os.geteuid() == 0, "a network namespace needs root")
class RunTest(unittest.TestCase):
    def run_with(self, script):
        """Runs a project with the probe, and with an entry of the configuration Full."""
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        files = {
            "tools/setup.sh": "",
            "tests/topic/fetch.sh": 'readlink /proc/self/ns/net > "$1/fetched"',
            "tests/allowed_skips.txt": "^linters: no such kernel$ # A reason.\n",
            "tests/support/skips.py": (TESTS / "support/skips.py").read_text(),
            "build/probe.py": PROBE,
            "build/linters.sh": script,
            "build/CTestTestfile.cmake":
                "add_test(probe /usr/bin/python3 probe.py)\n"
                "if(CTEST_CONFIGURATION_TYPE STREQUAL Full)\n"
                "  add_test(linters /bin/sh linters.sh)\n"
                "endif()\n"}
        for name, text in files.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text)
        for name in ("run.sh", "isolated.sh"):
            shutil.copy(TESTS / name, root / "tests")
        return subprocess.run(["sh", root / "tests/run.sh"], capture_output=True, text=True,
                              check=False)

    def test_tests_run_after_the_downloads_in_another_network_namespace(self):
        done = self.run_with("true")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertRegex(done.stdout, r"0 tests failed out of 2\s+Total Test time.*\n"
                                      r"skips: 0 allowed, 0 unexplained\n\Z")

    def test_a_lint_failure_fails_the_run_and_the_tests_still_run(self):
        done = self.run_with("exit 2")
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("1 tests failed out of 2", done.stdout)
        self.assertIn("linters (Failed)", done.stdout)

    def test_only_a_listed_skip_passes(self):
        late = "seq 100000; echo SKIPPED: "  # Beyond what ctest keeps by default.
        done = self.run_with(late + "no such kernel")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertIn("allowed: linters: no such kernel", done.stdout)
        done = self.run_with(late + "needs kubectl")
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("UNEXPLAINED: linters: needs kubectl", done.stdout)


if __name__ == "__main__":
    support.main()
