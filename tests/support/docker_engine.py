"""`skiff dev --docker-socket` with local images, and clients that talk only to that socket."""

import http.client
import io
import itertools
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import tarfile
import unittest
from typing import ClassVar

import support
from support.daemon import BUILD, SKIFF
from support.image import BUSYBOX, add_entry, write_archive

IMAGE = "busybox:latest"
IMAGES = {IMAGE: {"Cmd": ["sh"], "Env": ["PATH=/bin"]}}
# What tests/docker/fetch.sh installs.
SEARCH_PATH = f"{BUILD}/tools/bin:{os.environ['PATH']}"
DOCKER = shutil.which("docker", path=SEARCH_PATH) or "docker"
COMPOSE = shutil.which("docker-compose", path=SEARCH_PATH) or "docker-compose"
PYTHON_PACKAGES = BUILD / "tools/docker-python"  # For the PYTHONPATH of a client program.


def busybox_layer(more=None):
    """Returns a layer with all applets. `more` may add entries to the open tar archive."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as layer:
        for name in ("bin", "etc", "home", "root", "var"):
            add_entry(layer, name, type=tarfile.DIRTYPE, mode=0o755)
        add_entry(layer, "tmp", type=tarfile.DIRTYPE, mode=0o1777)
        add_entry(layer, "etc/passwd", b"root:x:0:0:root:/root:/bin/sh\n"
                  b"nobody:x:65534:65534:nobody:/home:/bin/false\n", mode=0o644)
        add_entry(layer, "etc/group", b"root:x:0:\nnogroup:x:65534:\n", mode=0o644)
        add_entry(layer, "bin/busybox", BUSYBOX.read_bytes(), mode=0o755)
        for applet in subprocess.check_output([BUSYBOX, "--list"], text=True).split():
            if applet != "busybox":
                add_entry(layer, f"bin/{applet}", type=tarfile.SYMTYPE, linkname="busybox")
        if more:
            more(layer)
    return out.getvalue()


class UnixConnection(http.client.HTTPConnection):
    def __init__(self, path):
        super().__init__("docker", timeout=support.PATIENCE)
        self.path = str(path)

    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(self.timeout)
        self.sock.connect(self.path)


class Engine:
    """A daemon in `directory`. `images` maps the names of busybox images to their configs, and
    `options` are further flags of `skiff dev`. Call start, and finally close."""

    def __init__(self, directory, images=IMAGES, options=()):
        self.directory = pathlib.Path(directory)
        self.socket = self.directory / "docker.sock"
        self.data_dir = self.directory / "data"
        self.kubeconfig = self.directory / "kubeconfig"
        self.options = options
        self.process = None
        config = self.directory / "docker-config"
        (config / "cli-plugins").mkdir(parents=True)
        (config / "cli-plugins/docker-compose").symlink_to(COMPOSE)
        self.env = {name: value for name, value in os.environ.items()
                    if not name.startswith(("DOCKER_", "COMPOSE_", "BUILDX_"))}
        self.env.update(DOCKER_HOST=f"unix://{self.socket}", DOCKER_CONFIG=str(config),
                        PATH=SEARCH_PATH)
        if images:
            self.load(busybox_layer(), images)

    def load(self, layer, images):
        """Loads images of one layer. `images` maps their names to their configs."""
        archive = self.directory / "images.tar"
        write_archive(archive, layer, [([name], config) for name, config in images.items()])
        subprocess.run([SKIFF, "image", "load", "--data-dir", self.data_dir, archive], check=True,
                       stdout=subprocess.DEVNULL)
        archive.unlink()

    def start(self):
        self.process = support.start(
            "dev", "--runtime", "linux", "--data-dir", self.data_dir, "--listen", "127.0.0.1:0",
            "--kubeconfig", self.kubeconfig, "--docker-socket", self.socket, *self.options,
            log=self.directory / "skiff.log")
        return self

    def restart(self, how=signal.SIGKILL):
        """Containers go on running after SIGKILL, and are stopped by SIGTERM."""
        self.process.stop(how)
        self.start()

    def close(self):
        if self.process:
            self.process.stop()

    def run(self, *words, timeout=support.PATIENCE, **options):
        """Runs the docker client, and returns the CompletedProcess, with its output as text."""
        if "input" not in options:
            options.setdefault("stdin", subprocess.DEVNULL)
        options.setdefault("text", True)
        return subprocess.run([DOCKER, *map(str, words)], env=self.env, capture_output=True,
                              timeout=timeout, check=False, **options)

    def docker(self, *words, **options):
        """Runs the docker client, which must succeed, and returns its stripped output."""
        done = self.run(*words, **options)
        assert done.returncode == 0, (f"docker {words} ended with {done.returncode}:\n"
                                      f"{done.stdout}{done.stderr}\n{self.process.log()[-2000:]}")
        return done.stdout.strip()

    def kubectl(self, *words):
        """Runs kubectl in the daemon's namespace, and returns its output."""
        return subprocess.check_output(
            ["kubectl", "--kubeconfig", self.kubeconfig, "--namespace=docker", *words],
            env=self.env, text=True)

    def inspect(self, name, kind="container"):
        return json.loads(self.docker(kind, "inspect", name))[0]

    def request(self, method, path, body=None, headers=None):
        """Returns the status and the body, decoded if it is one JSON document. A `body` that is
        not bytes is sent as JSON."""
        headers = dict(headers or {})
        if body is not None and not isinstance(body, bytes):
            body = json.dumps(body).encode()
            headers.setdefault("Content-Type", "application/json")
        connection = UnixConnection(self.socket)
        try:
            connection.request(method, path, body, headers)
            response = connection.getresponse()
            data = response.read()
        finally:
            connection.close()
        if "json" not in response.getheader("Content-Type", ""):
            return response.status, data
        try:
            return response.status, json.loads(data)
        except ValueError:
            return response.status, data


class EngineTest(unittest.TestCase):
    """The tests of a class share `engine`."""

    images: ClassVar = IMAGES
    options: ClassVar = ()
    _numbers = itertools.count()

    @classmethod
    def setUpClass(cls):
        cls.directory = support.temporary_directory(cls.addClassCleanup)
        cls.engine = Engine(cls.directory, cls.images, cls.options)
        cls.addClassCleanup(cls.engine.close)
        cls.engine.start()

    def docker(self, *words, **options):
        return self.engine.docker(*words, **options)

    def fails(self, *words, **options):
        """Runs the docker client, which must fail, and returns its error output."""
        done = self.engine.run(*words, **options)
        self.assertNotEqual(done.returncode, 0, (words, done.stdout))
        return done.stderr

    def unique(self, prefix="test"):
        return f"{prefix}-{next(self._numbers)}"

    def detach(self, *words):
        """Is `docker run -d`. Returns the ID of the container, which is removed after the test."""
        container = self.docker("run", "-d", *words)
        self.addCleanup(self.engine.run, "rm", "-fv", container)
        return container


def main(*programs):
    """Runs the tests in a network namespace of their own."""
    support.require(BUSYBOX, DOCKER, *programs, root=True)
    support.isolate()
    support.main()
