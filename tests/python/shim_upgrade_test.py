"""A pod that an earlier version started is adopted, restarts its containers and stops cleanly.

With SKIFF_RELEASED_BINARY, that program starts the pod. Otherwise this version does, and the test
takes what is new out of the pod's records.
"""
import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import unittest

from real_pods import main, pod, shell, write_images
from skiff import Cluster
from support import eventually, start

RELEASED = os.environ.get("SKIFF_RELEASED_BINARY")
COMMAND = ("trap 'echo QUIT > /v/got; exit' QUIT; echo run >> /v/$0; touch /dev/shm/x;"
           "until rm /v/$0.end 2> /dev/null; do sleep 0.05; done")


class ShimUpgradeTest(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="skiff-upgrade-"))
        self.addCleanup(shutil.rmtree, self.directory)
        self.data, self.seen = self.directory / "data", self.directory / "seen"
        self.archive = self.directory / "images.tar"
        write_images(self.archive, {"plain:v1": {"StopSignal": "QUIT", "Volumes": {"/empty": {}}}})
        volume = [{"name": "v", "mountPath": "/v"}]
        stays = shell(COMMAND, "stays", volumeMounts=volume)
        restarts = shell(COMMAND.replace("/v/got", "/dev/null"), "restarts", volumeMounts=volume,
                         tty=True, securityContext={"privileged": True})
        for container in (stays, restarts):
            container["command"].append(container["name"])
        self.manifest = pod("old", stays, restarts, restartPolicy="Always",
                            terminationGracePeriodSeconds=30,
                            volumes=[{"name": "v", "hostPath": {"path": str(self.seen)}}])

    def runs(self, container):
        file = self.seen / container
        return len(file.read_text().split()) if file.exists() else 0

    def find(self, name):
        """Unlike rglob, os.walk tolerates directories that are removed meanwhile."""
        [path] = [pathlib.Path(at, name) for at, _, files in os.walk(self.data) if name in files]
        return path

    def start_with_the_release(self):
        config = self.directory / "kubeconfig"
        subprocess.run([RELEASED, "image", "load", "--data-dir", self.data, self.archive],
                       check=True, capture_output=True)
        server = start("dev", "--data-dir", self.data, "--listen", "127.0.0.1:0", "--kubeconfig",
                       config, binary=RELEASED)
        try:
            subprocess.run([RELEASED, "apply", "-f", "-"], check=True, capture_output=True,
                           input=json.dumps(self.manifest).encode(),
                           env=dict(os.environ, KUBECONFIG=str(config)))
            eventually(lambda: self.runs("stays") and self.runs("restarts"))
        finally:
            server.stop(signal.SIGKILL)

    def start_with_old_records(self):
        cluster = Cluster(self.data)
        cluster.load_image(self.archive)
        cluster.create(self.manifest)
        eventually(lambda: self.runs("stays") and self.runs("restarts"))
        cluster.close(stop_pods=False)
        directory = self.find("head.pid").parent
        lines = (directory / "pod").read_text().splitlines(keepends=True)
        (directory / "pod").write_text(
            "".join(line for line in lines if line.split()[0] not in ("shim", "host_ipc")))
        for record in directory.glob("*/image"):
            record.write_text("\n".join(record.read_text().split("\n")[:3]))

    def test_the_pod_goes_on(self):
        if RELEASED:
            self.start_with_the_release()
        else:
            self.start_with_old_records()
        with Cluster(self.data) as cluster:
            (self.seen / "restarts.end").touch()
            eventually(lambda: self.runs("restarts") == 2)
            self.assertEqual(self.runs("stays"), 1)
            script = self.find("restarts.1.script")
            for step in (b"pod-shm", b"image-volume", b"node", b"console"):
                self.assertNotIn(b"\0" + step + b"\0", script.read_bytes())
            cluster.delete("pod", "old")
            cluster.wait("pod", "old", "delete")
            self.assertEqual((self.seen / "got").read_text(), "QUIT\n")


if __name__ == "__main__":
    main()
