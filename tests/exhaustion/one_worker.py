"""A server without nodes, and one worker on a host of its own that the test may harm."""

import pathlib
import subprocess
import unittest

from support import eventually, image, lan
from support.machines import PODS

CLUSTER = "/api/v1/namespaces/default"


class WorkerCase(unittest.TestCase):
    def setUp(self):
        self.lan = lan.Lan(self.addCleanup, booted=True)
        self.api = self.start_server()
        self.worker = self.lan.worker("worker")
        self.host = self.worker.host
        self.shared = self.lan.directory / "shared"
        self.shared.mkdir()
        self.shared.chmod(0o777)
        self.lan.directory.chmod(0o755)

    def start_server(self):
        self.server = self.lan.server("server").start()
        return self.server.api

    def join(self, *flags):
        archive = self.lan.directory / "image.tar"
        image.load_image(self.server.data, archive)
        self.worker.flags += flags
        self.worker.join(self.server)

    def mount_disk(self, size):
        """Puts the worker's data directory on a small file system that its host shares."""
        self.worker.data.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size}", "disk", self.worker.data],
                       check=True)
        self.addCleanup(subprocess.run, ["umount", "-l", self.worker.data], check=True)
        self.host.power_off()
        self.host.boot("worker")

    def create(self, name, script, container=(), annotations=None, **spec):
        """Creates a pod on the worker that has the directory `self.shared` at /shared."""
        pod = image.pod(name, script, nodeName="worker", **spec)
        pod["metadata"]["annotations"] = annotations or {}
        pod["spec"].setdefault("volumes", []).append(
            {"name": "shared", "hostPath": {"path": str(self.shared)}})
        main = pod["spec"]["containers"][0]
        main.update(container)
        main["volumeMounts"] = [*main.get("volumeMounts", []),
                                {"name": "shared", "mountPath": "/shared"}]
        self.api.call("POST", PODS, pod)

    def status(self, name):
        return self.api.get(f"{PODS}/{name}")["status"]

    def container(self, name):
        return self.status(name).get("containerStatuses", [{"state": {}}])[0]

    def result(self, name):
        """Waits for the pod's end, and returns the terminated state of its container."""
        eventually(lambda: self.api.phase(name) in ("Succeeded", "Failed"))
        return self.container(name)["state"]["terminated"]

    def delete(self, name, grace=1):
        self.api.call("DELETE", f"{PODS}/{name}?gracePeriodSeconds={grace}")

    def exists(self, name):
        return self.api.ask("GET", f"{PODS}/{name}")[0] == 200

    def node_directory(self):
        return next(pathlib.Path(self.worker.data, "nodes").iterdir())
