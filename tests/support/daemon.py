"""Launches `skiff dev`, `skiff server` and `skiff node`, and waits for their `ready` line."""

import contextlib
import os
import pathlib
import select
import shutil
import signal
import subprocess
import tempfile

from support.waiting import PATIENCE

ROOT = pathlib.Path(__file__).resolve().parents[2]
SKIFF = os.path.abspath(os.environ.get("SKIFF_BINARY", ROOT / "build/skiff"))
BUILD = pathlib.Path(SKIFF).parent
# Keeps servers and workers out of the machine's /var/log and /var/lib/kubelet.
os.environ.setdefault("SKIFF_HOST_PATHS", "private")


def temporary_directory(cleanup):
    """`cleanup` registers a call for the end of the test, like TestCase.addCleanup."""
    directory = pathlib.Path(tempfile.mkdtemp(prefix="skiff-test-"))
    cleanup(shutil.rmtree, directory, ignore_errors=True)
    return directory


class Daemon(subprocess.Popen):
    """A long-running `skiff` command. Leaving a `with` block stops it.

    Standard output is a text pipe. Standard error is appended to the file `log`, if given. The
    command runs on `host` (see hosts.py), behind the words of `prefix`. Other options go to Popen.
    """

    def __init__(self, *words, binary=SKIFF, log=None, host=None, prefix=(), **options):
        self.log_path = log
        self.ready_line = self.url = None
        with contextlib.ExitStack() as stack:
            if log:
                options["stderr"] = stack.enter_context(open(log, "ab"))
            if host:
                prefix = [*stack.enter_context(host.spawning(self)), *prefix]
            super().__init__([*prefix, binary, *words], stdout=subprocess.PIPE, text=True,
                             **options)

    def __exit__(self, *details):
        self.stop()
        super().__exit__(*details)

    def await_ready(self, patience=PATIENCE):
        """Returns the `ready` line and sets `url`. Kills a process that does not get ready."""
        readable = select.select([self.stdout], [], [], patience)[0]
        line = self.stdout.readline() if readable else ""
        expected = "ready as node " if self._is_worker() else "ready at "
        if not line.startswith(expected):
            code = self.stop(signal.SIGKILL)
            raise AssertionError(f"{self.args} is not ready: it printed {line!r} and ended with "
                                 f"{code}\n{self.log()}")
        self.ready_line = line
        self.url = None if self._is_worker() else line.split()[2]
        return line

    def _is_worker(self):
        return next(word for word in self.args if word in ("dev", "server", "node")) == "node"

    def log(self):
        return pathlib.Path(self.log_path).read_text(errors="replace") if self.log_path else ""

    def stop(self, how=signal.SIGTERM, patience=PATIENCE):
        """Signals the process unless it has ended, and returns its exit code."""
        self.send_signal(how)
        try:
            return self.wait(patience)
        finally:
            self.kill()
            self.wait()
            self.stdout.close()


def start(*words, **options):
    """Returns a Daemon that is ready."""
    daemon = Daemon(*words, **options)
    daemon.await_ready()
    return daemon
