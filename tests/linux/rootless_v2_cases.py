"""Containers of an ordinary user on pure cgroup v2. rootless_v2.sh chooses the cgroup."""

import os
import pathlib
import unittest
import warnings

import skiff
import support
from support import PATIENCE, image

HUNGRY = ["busybox", "dd", "if=/dev/zero", "of=/dev/null", "bs=64M", "count=1"]


class Case(unittest.TestCase):
    def setUp(self):
        self.warned = self.enterContext(warnings.catch_warnings(record=True))
        warnings.simplefilter("always")
        self.cluster = self.enterContext(skiff.Cluster())
        archive = pathlib.Path.home() / "image.tar"
        image.write_image(archive)
        self.cluster.load_image(archive)

    def start_with_probe_and_hook(self):
        pod = image.pod("p")
        pod["spec"]["containers"][0].update(
            resources={"limits": {"memory": "32Mi"}},
            lifecycle={"postStart": {"exec": {"command": ["mkdir", "/tmp/started"]}}},
            readinessProbe={"exec": {"command": ["ls", "/tmp/started"]}, "periodSeconds": 1,
                            "timeoutSeconds": PATIENCE})
        self.cluster.create(pod)
        self.cluster.wait("pod", "p", "condition=Ready", timeout=PATIENCE)

    def run_hungry(self):
        return self.cluster.run(image.IMAGE, HUNGRY, memory="16Mi").result(PATIENCE)


class Delegated(Case):
    def test_exec_works_and_limits_hold(self):
        self.start_with_probe_and_hook()
        seen = self.cluster.exec("p", ["cat", "/proc/self/cgroup", "/sys/fs/cgroup/memory.max"],
                                 timeout=PATIENCE)
        self.assertEqual(seen.stdout, b"0::/\n33554432\n")
        self.assertEqual(self.run_hungry().containers[0].reason, "OOMKilled")
        self.assertEqual(self.warned, [])
        self.assertTrue(next(check["ok"] for check in skiff.check_host()
                             if check["name"] == "resource limits"))


class NotDelegated(Case):
    def test_a_pod_that_takes_all_memory_is_the_only_victim(self):
        self.start_with_probe_and_hook()
        # A page fault is slow under this kernel, so a file in memory takes all but 80 MiB.
        available = pathlib.Path("/proc/meminfo").read_text().split("MemAvailable:")[1].split()[0]
        ballast = os.memfd_create("ballast")
        self.addCleanup(os.close, ballast)
        os.posix_fallocate(ballast, 0, int(available) * 1024 - (80 << 20))
        hog = self.cluster.run(image.IMAGE, ["busybox", "tail", "/dev/zero"]).result(3 * PATIENCE)
        self.assertEqual(hog.exit_code, 137)
        self.assertEqual(self.cluster.exec("p", ["echo", "up"], timeout=PATIENCE).stdout, b"up\n")

    def test_exec_works_and_the_missing_limit_is_reported(self):
        self.start_with_probe_and_hook()
        self.assertTrue(self.run_hungry().succeeded)
        self.assertEqual([one.category for one in self.warned], [skiff.HostLimitationWarning])


if __name__ == "__main__":
    support.main()
