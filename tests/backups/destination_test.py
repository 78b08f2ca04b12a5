"""Destinations that are not mounted, not shared, or unavailable at the scheduled time."""

import datetime
import signal
import subprocess

import support
from backups.backup_case import BackupCase, skiff
from support import eventually, machines

FAILURES = 'skiff_backups_total{result="failure"}'


class DestinationTest(BackupCase):
    def setUp(self):
        super().setUp()
        self.disk = self.directory / "the disk"
        self.disk.mkdir()
        self.backups = self.disk / "skiff"

    def assert_not_mounted(self, server):
        self.assertRegex(self.create(server, code=1), f"at {self.disk}/?, which is not mounted")
        self.assertEqual(list(self.disk.iterdir()), [])

    def test_a_disk_that_was_mounted_before(self):
        self.configure()
        subprocess.run(["mount", "-t", "tmpfs", "none", self.disk], check=True)
        try:
            server = self.server("--runtime", "fake").start()
            eventually((server.data / "backup-mount").exists)
            self.assertNotIn("Warning", self.create(server))
        finally:
            subprocess.run(["umount", "-l", self.disk], check=True)
        self.assert_not_mounted(server)
        server.stop(signal.SIGKILL)
        self.assert_not_mounted(server.start())
        (server.data / "backup-mount").unlink()
        for _ in range(2):
            self.assertIn("may be a mount point", self.create(server))

    def test_a_disk_that_only_fstab_names(self):
        self.configure()
        table = self.directory / "fstab"
        table.write_text(f"/dev/absent {self.directory}/the\\040disk/ ext4 nofail 0 0\n")
        server = self.server("--runtime", "fake")
        server.binary = self.directory / "with-fstab"
        server.binary.write_text(f"""#!/bin/sh
            exec unshare --mount sh -ec 'mount --bind {table} /etc/fstab
              exec {support.SKIFF} "$@"' sh "$@"
            """)
        server.binary.chmod(0o755)
        self.assert_not_mounted(server.start())

    def test_backups_that_are_scattered_over_members(self):
        self.configure()
        a = self.server("--runtime", "fake").start()
        self.config = self.directory / "b.yaml"
        self.configure(directory=str(self.directory / "of-b"))
        b = self.server("--runtime", "fake", name="b")
        a.add_member(b)
        self.create(a)
        first, = self.backups.iterdir()
        self.assertIn(f"{first.name} is not in this destination", self.create(b))
        second, = self.listed()
        self.assertIn(f"stale: the newest is {second}", self.verify(a, code=1))
        self.assertIn(second, self.verify(a, first.name))
        self.verify(b)
        eventually(lambda: second in self.events(a, "BackupsScattered"))
        eventually(lambda: second in skiff("backup", "list", "--from", self.backups))
        self.assertIn("stale", skiff("backup", "verify", "--from", self.backups, code=1))
        self.create(a)
        skiff("backup", "verify", "--from", self.backups)

    def test_a_failed_scheduled_backup_is_repeated(self):
        # The last backup is years old, and the next scheduled time is half a day away.
        hour = (datetime.datetime.now(datetime.UTC).hour + 12) % 24
        self.configure(schedule=f"0 {hour} * * *", mountPoint=str(self.disk))
        server = self.server("--runtime", "fake").start()
        self.assert_not_mounted(server)
        self.mount(self.disk, "16m")
        self.create(server)
        old, = self.backups.iterdir()
        old.rename(self.backups / f"2020{old.name[4:]}")
        pod = machines.pod("db", "a-node-0")
        pod["metadata"]["annotations"] = {"backup.skiff.dev/pre-hook": "true",
                                          "backup.skiff.dev/hook-timeout": "invalid"}
        server.api.call("POST", machines.PODS, pod)
        eventually(lambda: server.api.phase("db"), "Running")
        subprocess.run(["mount", "-o", "remount,ro", self.disk], check=True)
        self.create(server, code=1)
        server.stop(signal.SIGKILL)
        server.start()
        eventually(lambda: self.metric(server, FAILURES) > 0)
        self.assertIn("last backup failed", skiff("backup", "list", "--data-dir", server.data))
        subprocess.run(["mount", "-o", "remount,rw", self.disk], check=True)
        eventually(lambda: "partial" in self.listed().values(), interval=0.5)
        server.api.call("PATCH", f"{machines.PODS}/db", {"metadata": {"annotations": None}})
        # The repetition replaces the partial backup.
        eventually(lambda: list(self.listed().values()), ["complete"] * 2, interval=0.5,
                   patience=120)


if __name__ == "__main__":
    support.require(root=True)
    support.main()
