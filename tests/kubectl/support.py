"""A cluster of its own, `skiff dev` with one node of real containers, and kubectl at it."""

import fcntl
import hashlib
import io
import json
import os
import pathlib
import pty
import shutil
import signal
import struct
import subprocess
import sys
import tarfile
import tempfile
import termios
import time
import unittest

SKIFF = os.environ.get("SKIFF_BINARY", "build/skiff")
ON_WORKER = "SKIFF_TEST_ON_WORKER" in os.environ  # The node is a `skiff node` process.
BUSYBOX = pathlib.Path("/bin/busybox")
APPLETS = ("cat echo env head id kill ls md5sum mkdir ps rm sh sleep stat stty tar tr tty wc "
           "yes").split()
IMAGE, SAME_IMAGE = "busybox:test", "busybox:same"
SOON = 30  # A generous bound for what ought to come at once, in seconds.


def _file(archive, name, data=b"", **facts):
    entry = tarfile.TarInfo(name)
    entry.size = len(data)
    for fact, value in facts.items():
        setattr(entry, fact, value)
    archive.addfile(entry, io.BytesIO(data))


def write_image(path):
    """Busybox as `docker save` would write it."""
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as archive:
        for name in ("bin", "tmp", "root"):
            _file(archive, name, type=tarfile.DIRTYPE, mode=0o755)
        _file(archive, "bin/busybox", BUSYBOX.read_bytes(), mode=0o755)
        for applet in APPLETS:
            _file(archive, f"bin/{applet}", type=tarfile.SYMTYPE, linkname="busybox")
    digest = f"sha256:{hashlib.sha256(layer.getvalue()).hexdigest()}"
    config = {"config": {"Cmd": ["sh"], "Env": ["PATH=/bin"]},
              "rootfs": {"type": "layers", "diff_ids": [digest]}}
    with tarfile.open(path, "w") as archive:
        _file(archive, "layer.tar", layer.getvalue())
        _file(archive, "config.json", json.dumps(config).encode())
        _file(archive, "manifest.json", json.dumps(
            [{"Config": "config.json", "RepoTags": [IMAGE, SAME_IMAGE],
              "Layers": ["layer.tar"]}]).encode())


def pod(name, command="sleep 1000", containers=("main",), **spec):
    """A pod that ends at once when it is deleted."""
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": {
        "terminationGracePeriodSeconds": 0, "restartPolicy": "Never",
        "containers": [{"name": container, "image": IMAGE, "command": ["sh", "-c", command]}
                       for container in containers], **spec}}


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
        cls.directory = tempfile.mkdtemp(prefix="skiff-kubectl-")
        cls.addClassCleanup(shutil.rmtree, cls.directory, ignore_errors=True)
        archive = f"{cls.directory}/busybox.tar"
        write_image(archive)
        data = f"{cls.directory}/data"
        subprocess.run([SKIFF, "image", "load", "--data-dir", data, archive], check=True,
                       stdout=subprocess.DEVNULL)
        cls.environment = dict(os.environ, KUBECONFIG=f"{cls.directory}/kubeconfig",
                               HOME=cls.directory)
        server = subprocess.Popen(
            [SKIFF, "dev", "--listen", "127.0.0.1:0", "--data-dir", data, "--kubeconfig",
             cls.environment["KUBECONFIG"], *(["--nodes", "0"] if ON_WORKER else [])],
            stdout=subprocess.PIPE)
        cls.addClassCleanup(cls._stop, server)
        if b"ready at" not in server.stdout.readline():
            raise AssertionError("the cluster did not start")
        if ON_WORKER:
            cls._join_worker(data)

    @classmethod
    def _join_worker(cls, server_data):
        token = subprocess.check_output([SKIFF, "token", "create", "--data-dir", server_data])
        url = cls.kubectl("config", "view", "-o", "jsonpath={.clusters[0].cluster.server}")[0]
        worker = subprocess.Popen(
            [SKIFF, "node", "--server", url, "--token", token, "--name", "node-0", "--stop-pods",
             "--data-dir", f"{cls.directory}/worker"], stdout=subprocess.PIPE)
        cls.addClassCleanup(cls._stop, worker)
        if b"ready" not in worker.stdout.readline():
            raise AssertionError("the worker did not join")

    @staticmethod
    def _stop(server):
        server.send_signal(signal.SIGTERM)
        server.wait(SOON)
        server.stdout.close()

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


def until(condition):
    end = time.monotonic() + SOON
    while not condition():
        assert time.monotonic() < end
        time.sleep(0.02)


def main():
    missing = None
    if os.geteuid() != 0 or not BUSYBOX.exists():
        missing = "root and /bin/busybox (apt install busybox-static)"
    elif shutil.which("kubectl") is None:
        missing = "kubectl"
    if missing is not None:
        print(f"SKIPPED: what kubectl does with real containers is NOT tested: needs {missing}")
        sys.exit(77)
    unittest.main()
