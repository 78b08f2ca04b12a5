"""Pods that fork without end."""

import os
import re
import unittest

import one_worker
from support import eventually, lan

# Starts processes until that fails, and then says how many it has.
FORK = ("trap exit TERM; sh -c 'for i in $(busybox seq 900); do sleep 1000 & echo $i >/shared/{0}; "
        "done'; echo >/shared/{0}.done; exec sleep 1000")
KERNEL = tuple(map(int, re.findall(r"\d+", os.uname().release)[:2]))


class Pids(one_worker.WorkerCase):
    def join(self, *flags):
        # PID pressure counts the whole machine's tasks against the small pid_max of the test.
        super().join("--eviction-hard", "none", *flags)

    def processes_of(self, name, **more):
        self.create(name, FORK.format(name), **more)
        eventually((self.shared / f"{name}.done").exists)
        return int((self.shared / name).read_text())

    def test_the_option_and_the_annotation_limit_a_pod(self):
        self.join("--pod-max-pids", "50")
        for name, asked, limit in ("plain", None, 50), ("lower", "20", 20), ("higher", "500", 50):
            count = self.processes_of(name, annotations=asked and {"skiff.dev/pids-limit": asked})
            self.assertIn(count, range(limit - 4, limit), name)
        self.create("wrong", "true", annotations={"skiff.dev/pids-limit": "many"})
        eventually(lambda: self.status("wrong").get("reason"), "InvalidPidsLimit")

    @unittest.skipIf(KERNEL < (6, 14), "pid_max belongs to a PID namespace from Linux 6.14 on")
    def test_the_default_is_a_quarter_of_the_host(self):
        self.host.sh("echo 800 >/proc/sys/kernel/pid_max")
        self.join()
        self.assertIn(self.processes_of("many"), range(196, 200))
        self.create("other", "true")
        self.assertEqual(self.result("other")["exitCode"], 0)

    @unittest.skipIf(KERNEL < (6, 14), "pid_max belongs to a PID namespace from Linux 6.14 on")
    def test_a_pod_that_has_every_pid_of_the_host_can_be_deleted(self):
        self.join("--pod-max-pids=-1")
        self.host.sh("echo 600 >/proc/sys/kernel/pid_max")
        self.assertIn(self.processes_of("many"), range(200, 600))
        self.create("other", "true", restartPolicy="OnFailure")
        self.delete("many")
        eventually(lambda: self.exists("many"), False)
        self.assertEqual(self.result("other")["exitCode"], 0)
        self.assertIsNone(self.worker.process.poll(), self.worker.log())


if __name__ == "__main__":
    lan.main()
