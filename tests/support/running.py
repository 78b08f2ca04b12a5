"""Runs the cases of a test program, isolates it, and reports what it skips."""

import ctypes
import os
import shutil
import subprocess
import sys
import unittest

SKIP_RETURN_CODE = 77
CLONE_NEWNS, CLONE_NEWUTS, CLONE_NEWPID, CLONE_NEWNET = 0x20000, 0x4000000, 0x20000000, 0x40000000
LIBC = ctypes.CDLL(None, use_errno=True)


def checked(result):
    """Raises OSError if a call of LIBC has failed."""
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def report_skip(reason):
    """Prints the line that skips.py looks for. It starts a new line after unittest's dots."""
    sys.stderr.flush()
    print("\nSKIPPED:", *str(reason).split(), flush=True)


def skip(reason):
    """Skips the whole program."""
    report_skip(reason)
    sys.exit(SKIP_RETURN_CODE)


def require(*programs, root=False):
    """Skips the whole program unless the programs exist and, with `root`, it runs as root."""
    missing = ["root"] if root and os.geteuid() != 0 else []
    missing += [str(program) for program in programs if shutil.which(program) is None]
    if missing:
        skip(f"needs {', '.join(missing)}")


def isolate(mounts=False):
    """Enters a new network namespace that has only loopback, and with `mounts` a private mount
    namespace. Needs root. Call it before any thread starts."""
    checked(LIBC.unshare(CLONE_NEWNET | (CLONE_NEWNS if mounts else 0)))
    if mounts:
        subprocess.run(["mount", "--make-rprivate", "/"], check=True)
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


class _Result(unittest.TextTestResult):
    def addSkip(self, test, reason):
        super().addSkip(test, reason)
        report_skip(f"{test.id().replace('__main__.', '')}: {reason}")


class _Runner(unittest.TextTestRunner):
    resultclass = _Result


def main(**options):
    """Is unittest.main, with a `SKIPPED:` line for each skipped case."""
    unittest.main(testRunner=_Runner, **options)
