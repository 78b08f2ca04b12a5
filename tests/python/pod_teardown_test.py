"""What the node delays or prepares for the sake of the next pod is gone in the end."""
import multiprocessing
import pathlib
import signal
import subprocess
import sys
import time
import unittest

import skiff
from real_pods import main, write_images
from support import eventually, temporary_directory

KILLED_OWNER = """
import os, pathlib, sys, time, skiff
data = pathlib.Path(sys.argv[1])
cluster = skiff.Cluster(data)
cluster.load_image(sys.argv[2])
while not list(data.glob("nodes/*/spare-disk")):
    with cluster.sandbox("plain:v1"):
        time.sleep(0.1)
cluster.run("plain:v1", "echo said", name="last").result(60)
os.kill(os.getpid(), 9)
"""


class Teardown(unittest.TestCase):
    def setUp(self):
        directory = temporary_directory(self.addCleanup)
        self.data, self.images = directory / "data", directory / "images.tar"
        write_images(self.images, {"plain:v1": {}})

    def open(self):
        cluster = self.enterContext(skiff.Cluster(self.data))
        cluster.load_image(self.images)
        return cluster

    def left(self):
        patterns = "leases/*", "linux/*/main.0/upper", "volumes/*", "spare-disk"
        return [path for each in patterns for path in self.data.glob(f"nodes/*/{each}")]

    def loop_devices(self):
        listed = subprocess.check_output(["losetup"], text=True)
        return [line for line in listed.splitlines() if str(self.data) in line]

    def make_spare(self, cluster):
        """Starts a sandbox, and returns the loop device of the spare if one is there then."""
        with cluster.sandbox("plain:v1", disk="24Mi"):
            time.sleep(0.1)
        return next((line.split()[0] for line in self.loop_devices() if "spare-disk" in line), None)

    def test_a_sandbox_gets_the_spare_disk_unused_and_bounded(self):
        def use_spare():
            spare = self.make_spare(cluster)
            with cluster.sandbox("plain:v1", disk="24Mi") as box:
                self.assertNotEqual(box.exec("test -e /mark").exit_code, 0)
                size = int(box.exec("cat /dev/zero >/mark; stat -c %s /mark").stdout)
                self.assertTrue(20 << 20 < size <= 24 << 20, size)
                uid = cluster.get("pod", box.name)["metadata"]["uid"]
                return [line.split()[0] for line in self.loop_devices() if uid in line] == [spare]

        cluster = self.open()
        eventually(use_spare)
        eventually(use_spare)

    def test_a_settled_cluster_has_torn_down_every_finished_pod(self):
        cluster = self.open()
        for _ in range(20):  # More than one batch.
            result = cluster.run("plain:v1", "ip route").result(60)
            self.assertIn(b"default via", result.stdout)
        cluster.settle(60)
        self.assertEqual(self.left(), [])
        uids = {pod["metadata"]["uid"] for pod in cluster.list("pods")}
        for pattern in "skiff/*/", "*/skiff/*/":
            for uid in uids:
                self.assertEqual(list(pathlib.Path("/sys/fs/cgroup").glob(pattern + uid)), [])

    def test_closing_at_once_keeps_the_log_of_a_finished_pod_and_frees_the_spare_disk(self):
        cluster = self.open()
        eventually(lambda: self.make_spare(cluster))
        child = multiprocessing.get_context("fork").Process(target=time.sleep, args=[120])
        child.start()  # It must not keep the spare either.
        self.addCleanup(child.join)
        self.addCleanup(child.kill)
        cluster.run("plain:v1", "echo said", name="last").result(60)
        cluster.close()
        self.assertEqual(self.left(), [])
        eventually(self.loop_devices, [])
        cluster = self.open()
        [pod] = cluster.list("pods")
        self.assertEqual(cluster.logs(pod["metadata"]["name"]), b"said\n")

    def test_the_next_process_finishes_the_teardown_of_a_killed_one(self):
        try:
            died = subprocess.run([sys.executable, "-c", KILLED_OWNER, self.data, self.images],
                                  check=False, timeout=120)
            self.assertEqual(died.returncode, -signal.SIGKILL)
            eventually(self.loop_devices, [])
        finally:
            cluster = self.open()
        eventually(self.left, [])
        [pod] = cluster.list("pods")
        self.assertEqual(cluster.logs(pod["metadata"]["name"]), b"said\n")


if __name__ == "__main__":
    main()
