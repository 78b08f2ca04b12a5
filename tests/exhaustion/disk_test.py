"""Containers on a node whose disk is full, whose Skiff is stopped, or that loses power."""

import contextlib
import fcntl
import os
import struct
import subprocess
import threading

import one_worker
from support import eventually, lan
from support.machines import PODS

EXT4_IOC_SHUTDOWN, WITHOUT_WRITING_DATA = 0x8004587D, 1
UNTIL_GO = "until [ -e /shared/go ]; do sleep 0.1; done"
PADDING = "x" * 1000


class Disk(one_worker.WorkerCase):
    def fill_disk(self):
        with contextlib.suppress(OSError), open(self.worker.data / "filler", "wb", 0) as filler:
            while True:
                filler.write(bytes(1 << 20))
        self.assertEqual(os.statvfs(self.worker.data).f_bavail, 0)

    def test_an_exit_and_a_deletion_on_a_full_disk(self):
        self.mount_disk("100m")
        self.join("--eviction-hard", "none")
        self.create("once", f"{UNTIL_GO}; echo last words; exit 3")
        self.create("again", f"[ -e /shared/go ] && exec sleep 1000; {UNTIL_GO}; exit 1",
                    restartPolicy="Always")
        for name in "once", "again":
            eventually(lambda name=name: self.api.phase(name), "Running")
        self.fill_disk()
        (self.shared / "go").touch()
        self.assertEqual(self.result("once")["exitCode"], 3)
        self.delete("once")
        eventually(lambda: self.exists("once"), False)
        (self.worker.data / "filler").unlink()
        eventually(lambda: self.container("again")["restartCount"] > 0
                   and "running" in self.container("again")["state"])

    def test_a_volume_is_updated_once_there_is_room(self):
        self.mount_disk("100m")
        self.join("--eviction-hard", "none")
        maps = f"{one_worker.CLUSTER}/configmaps"
        self.api.call("POST", maps, {"metadata": {"name": "config"}, "data": {"a": "old"}})
        self.create("reader", "until busybox grep new /config/a; do sleep 0.1; done",
                    {"volumeMounts": [{"name": "config", "mountPath": "/config"}]},
                    volumes=[{"name": "config", "configMap": {"name": "config"}}])
        eventually(lambda: self.api.phase("reader"), "Running")
        self.fill_disk()
        self.api.call("PATCH", f"{maps}/config", {"data": {"a": "new" * 100_000}})
        eventually(lambda: "FailedMount" in str(self.api.get(f"{one_worker.CLUSTER}/events")))
        (self.worker.data / "filler").unlink()
        self.assertEqual(self.result("reader")["exitCode"], 0)

    def test_a_log_stays_bounded_while_skiff_is_stopped(self):
        self.join()
        self.create("talker", f"{UNTIL_GO}; yes {PADDING} | head -n 80000; echo last; "
                              "echo >/shared/done; sleep 1000")
        eventually(lambda: self.api.phase("talker"), "Running")
        self.worker.stop()
        (self.shared / "go").touch()
        eventually((self.shared / "done").exists)
        sizes = [path.stat().st_size for path in self.node_directory().glob("logs/*/main/*.log*")
                 if path.suffix != ".dropped"]
        self.assertEqual(len(sizes), 5)
        self.assertLessEqual(max(sizes), 10 << 20)
        self.worker.start()
        eventually(lambda: self.api.ask("GET", f"{PODS}/talker/log?tailLines=2"),
                   (200, f"{PADDING}\nlast\n"))

    def test_a_follower_gets_every_line_across_quick_rotations(self):
        self.join()
        self.create("talker", f"{UNTIL_GO}; busybox seq 40000 | busybox sed 's/$/ {PADDING}/'")
        eventually(lambda: self.api.phase("talker"), "Running")
        threading.Timer(1, (self.shared / "go").touch).start()
        text = self.api.get(f"{PODS}/talker/log?follow=true")
        self.assertTrue(text == "".join(f"{n} {PADDING}\n" for n in range(1, 40001)), len(text))

    def test_a_power_cut_is_not_a_success(self):
        disk = self.lan.directory / "ext4"
        subprocess.run(["mkfs.ext4", "-q", disk, "300M"], check=True, stdout=subprocess.DEVNULL)
        self.worker.data.mkdir()
        mount = f"mount -o loop {disk} {self.worker.data}"
        self.host.sh(mount)
        self.join("--eviction-hard", "none")
        self.create("warm", "true")
        self.result("warm")
        self.host.sh(f"sync -f {self.worker.data}")
        self.create("ended", "true")
        self.create("cut", "sleep 1000")
        before = self.result("ended")
        eventually(lambda: self.api.phase("cut"), "Running")
        mounted = os.open(f"/proc/{self.host.init.pid}/root{self.worker.data}", os.O_RDONLY)
        self.assertNotEqual(os.fstat(mounted).st_dev, self.lan.directory.stat().st_dev)
        fcntl.ioctl(mounted, EXT4_IOC_SHUTDOWN, struct.pack("I", WITHOUT_WRITING_DATA))
        os.close(mounted)
        self.host.power_off()
        self.host.boot("worker")
        self.host.sh(mount)
        self.worker.start()
        cut = self.result("cut")
        self.assertEqual((cut["exitCode"], cut["reason"]), (137, "ContainerStatusUnknown"))
        self.assertEqual(self.result("ended"), before)
        self.assertNotIn("cannot report pod", self.worker.log())


if __name__ == "__main__":
    lan.main()
