"""Kills a program that uses Testcontainers, and checks that its reaper leaves nothing."""

import json
import os
import select
import subprocess

import service_images
import support
from support import eventually
from support.docker_engine import PYTHON_PACKAGES, EngineTest

# The libraries start these by default. Here they name acceptance/reaper.py.
REAPERS = ("testcontainers/ryuk:0.8.1", "testcontainers/ryuk:0.14.0")


class ReaperTest(EngineTest):
    images = None

    def leftovers(self):
        objects = self.engine.kubectl(
            "get", "pods,services,persistentvolumeclaims,persistentvolumes", "--output=json")
        return [*self.docker("ps", "-aq").split(), *self.docker("volume", "ls", "-q").split(),
                *self.docker("network", "ls", "-q", "--filter=type=custom").split(),
                *(each["metadata"]["name"] for each in json.loads(objects)["items"])]

    def check_client(self, *command):
        self.engine.load(service_images.layer(), {
            **service_images.IMAGES, **dict.fromkeys(REAPERS, service_images.REAPER)})
        env = {name: value for name, value in self.engine.env.items()
               if not name.startswith(("TESTCONTAINERS_", "TC_", "RYUK_", "XDG_"))}
        env.update(HOME=str(self.directory), PYTHONPATH=str(PYTHON_PACKAGES),
                   RYUK_RECONNECTION_TIMEOUT="1s", TESTCONTAINERS_CONNECTION_MODE="docker_host",
                   TESTCONTAINERS_HOST_OVERRIDE="localhost")
        with subprocess.Popen(command, env=env, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              text=True) as client:
            try:
                self.assertTrue(select.select([client.stdout], [], [], 100)[0])
                self.assertEqual(client.stdout.readline(), "ready\n")
                running = self.docker("ps", "--format={{.Image}}").split()
                self.assertEqual(sorted(image.split(":")[0] for image in running),
                                 ["postgres", "redis", "testcontainers/ryuk"])
                self.assertNotEqual(self.docker("volume", "ls", "-q"), "")
            finally:
                client.kill()
        eventually(lambda: self.leftovers() == [])


def main():
    """Hides the machine's own Docker socket, on which Testcontainers would fall back."""
    support.require("kubectl", service_images.POSTGRES, service_images.REDIS, "/bin/busybox",
                    root=True)
    support.isolate(mounts=True)
    if os.path.exists("/var/run/docker.sock"):
        subprocess.run(["mount", "--bind", "/dev/null", "/var/run/docker.sock"], check=True)
    support.main()
