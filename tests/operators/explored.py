"""Checks that an exploration catches a bug, that its command replays it, and that a twin passes."""

import re
import shlex
import subprocess
import sys
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent


def pytest_command(*arguments):
    return shlex.join([sys.executable, "-m", "pytest", "-p", "skiff.pytest_plugin", *arguments])


def run(command, directory=HERE):
    return subprocess.run(
        f"export PYTHONDONTWRITEBYTECODE=1 PYTEST_ADDOPTS='-p no:cacheprovider'; {command}",
        shell=True, cwd=directory, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
        check=False)


def failed_points(output):
    return re.findall(r"^FAIL (\S+): ", output, re.MULTILINE)


class ExplorationTest(unittest.TestCase):
    def assert_caught(self, command, point, evidence):
        """The command fails at the point, and the replay command of that finding does too."""
        caught = run(command)
        self.assertEqual(caught.returncode, 1, caught.stdout)
        finding = re.search(rf"^FAIL {re.escape(point)}: (.*?)^Replay: ([^\n]*)", caught.stdout,
                            re.MULTILINE | re.DOTALL)
        self.assertIsNotNone(finding, caught.stdout)
        self.assertRegex(finding[1], evidence)
        replayed = run(finding[2])
        self.assertEqual((replayed.returncode, failed_points(replayed.stdout)), (1, [point]),
                         replayed.stdout)
        self.assertRegex(replayed.stdout, evidence)

    def assert_passes(self, command):
        passed = run(command)
        self.assertEqual((passed.returncode, failed_points(passed.stdout)), (0, []), passed.stdout)
        return passed.stdout

    def check_scenario(self, name, point, evidence):
        self.assert_caught(pytest_command(f"scenarios.py::{name}[buggy]"), point, evidence)
        self.assert_passes(pytest_command(f"scenarios.py::{name}[corrected]"))
