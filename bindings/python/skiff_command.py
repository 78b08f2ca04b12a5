"""The `skiff` command of the wheel. It is outside the package so that it loads no library."""
import os
import signal
import sys


def main() -> None:
    program = os.path.join(os.path.dirname(os.path.abspath(__file__)), "skiff", "bin", "skiff")
    for number in (signal.SIGPIPE, signal.SIGXFSZ):  # Python ignores these, and exec keeps that.
        signal.signal(number, signal.SIG_DFL)
    try:
        os.execv(program, ["skiff", *sys.argv[1:]])
    except OSError as error:
        sys.exit(f"skiff: cannot run {program}: {error.strerror}; reinstall skiff-k8s")
