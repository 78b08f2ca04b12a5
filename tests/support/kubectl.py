"""A cluster of its own, `skiff dev` with one node of real containers, and kubectl at it."""

import fcntl
import functools
import json
import os
import pty
import struct
import subprocess
import termios
import unittest

import support
from support import SKIFF, start, temporary_directory
from support.image import BUSYBOX, load_image

ON_WORKER = "SKIFF_TEST_ON_WORKER" in os.environ  # The node is a `skiff node` process.
SOON = 30  # A generous bound for what ought to come at once, in seconds.
eventually = functools.partial(support.eventually, patience=SOON)


class Terminal:
    """A program at a terminal of `size`, rows and columns."""

    def __init__(self, words, environment, size=(24, 80)):
        self.pid, self.side = pty.fork()
        if self.pid == 0:
            os.execvpe(words[0], words, environment)
        self.resize(*size)
        self.said = ""

    def resize(self, rows, columns):
        fcntl.ioctl(self.side, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))

    def type(self, text):
        os.write(self.side, text.encode())

    def read(self, until=None):
        """All that it has said, once `until` is in there, or at its end."""
        while until is None or until not in self.said:
            try:
                self.said += os.read(self.side, 4096).decode()
            except OSError:  # EIO: its end.
                break
        return self.said

    def end(self):
        """Its exit code."""
        self.read()
        os.close(self.side)
        return os.waitstatus_to_exitcode(os.waitpid(self.pid, 0)[1])


class KubectlTest(unittest.TestCase):
    """All tests of a class share the cluster."""

    @classmethod
    def setUpClass(cls):
        cls.directory = str(temporary_directory(cls.addClassCleanup))
        data = f"{cls.directory}/data"
        load_image(data, f"{cls.directory}/busybox.tar")
        cls.environment = dict(os.environ, KUBECONFIG=f"{cls.directory}/kubeconfig",
                               HOME=cls.directory)
        server = start("dev", "--listen", "127.0.0.1:0", "--data-dir", data, "--kubeconfig",
                       cls.environment["KUBECONFIG"], *(["--nodes", "0"] if ON_WORKER else []))
        cls.addClassCleanup(server.stop, patience=SOON)
        if ON_WORKER:
            cls._join_worker(data)

    @classmethod
    def _join_worker(cls, server_data):
        token = subprocess.check_output([SKIFF, "token", "create", "--data-dir", server_data])
        url = cls.kubectl("config", "view", "-o", "jsonpath={.clusters[0].cluster.server}")[0]
        worker = start("node", "--server", url, "--token", token, "--name", "node-0", "--stop-pods",
                       "--data-dir", f"{cls.directory}/worker")
        cls.addClassCleanup(worker.stop, patience=SOON)

    @classmethod
    def kubectl(cls, *words, given=None, code=0):
        """What it printed, apart: standard output and standard error."""
        said = subprocess.run(["kubectl", *words], env=cls.environment, timeout=SOON, check=False,
                              input=given, capture_output=True)
        out, err = said.stdout.decode(), said.stderr.decode()
        assert said.returncode == code, f"kubectl {words}: {said.returncode}: {out}{err}"
        return out, err

    @classmethod
    def create(cls, *pods, until="condition=Ready"):
        for one in pods:
            cls.kubectl("create", "-f", "-", given=json.dumps(one).encode())
        for one in pods:
            cls.kubectl("wait", "--for", until, f"pod/{one['metadata']['name']}",
                        f"--timeout={SOON}s")

    def terminal(self, *words, **size):
        return Terminal(["kubectl", *words], self.environment, **size)


def main():
    support.require(BUSYBOX, "kubectl", root=True)
    support.main()
