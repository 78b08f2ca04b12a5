"""Restores that are killed or run out of space, and restored copies beside their original."""

import itertools
import os
import shutil
import signal
import subprocess

import support
from backups.backup_case import BackupCase, skiff
from etcd.etcd_members import MAPS, Etcd, config_map
from support import SKIFF, eventually, machines

UNFINISHED = "`skiff backup restore` has not finished"


class InterruptionTest(BackupCase):
    def setUp(self):
        super().setUp()
        self.configure(images=False)
        self.new = self.server("--runtime", "fake", data="disk/new")
        self.new.data.parent.mkdir()

    def back_up_two_claims(self):
        server = self.server_with_image()
        self.rows = {}
        for name in "one", "two":
            path = self.run_pod(server, name) / "rows"
            path.write_bytes(rows := os.urandom(1 << 20))
            self.rows[path.relative_to(server.data)] = rows
        self.create(server)
        self.wipe(server)

    def assert_restored(self):
        for path, rows in self.rows.items():
            self.assertTrue((self.new.data / path).read_bytes() == rows)
        self.assertFalse((self.new.data / "backup.restoring").exists())

    def kill_restore(self, call, number, *words):
        """Returns whether the restore made that many system calls, and so was killed."""
        code = subprocess.run(
            ["strace", "-o", os.devnull, "-e", f"inject=/^{call}:signal=KILL:when={number}", SKIFF,
             "backup", "restore", "--from", self.backups, "--data-dir", self.new.data, *words],
            capture_output=True, check=False).returncode
        self.assertIn(code, (0, -signal.SIGKILL))
        return code != 0

    def test_a_killed_restore_does_not_start_and_can_be_repeated(self):
        self.back_up_two_claims()
        worker = machines.Worker(self.directory, "w", self.addCleanup)
        worker.data = self.new.data
        for words in (["--node", "a-node-0"], []):
            for number in itertools.count(1):
                shutil.rmtree(self.new.data, ignore_errors=True)
                if not self.kill_restore("rename", number, *words):
                    break
                self.assertIn(UNFINISHED, worker.refusal() if words else self.new.refusal())
                self.restore(self.new.data, *words)
                self.assert_restored()
            self.assertGreater(number, 2)

    def test_reset_erases_a_restore_that_was_killed_with_a_sized_claim_mounted(self):
        server = self.server_with_image()
        self.run_pod(server, "sized", storageClassName=self.sized_class(server))
        self.create(server)
        self.assertTrue(self.kill_restore("syncfs", 1))
        self.assertTrue((self.new.data / "backup.restoring/mount").is_mount())
        skiff("reset", "--data-dir", self.new.data, "--delete-data")
        self.assertFalse(self.new.data.exists())

    def test_a_restore_on_a_full_disk_does_not_start_and_can_be_repeated(self):
        self.back_up_two_claims()
        disk = self.mount(self.new.data.parent, "4k")
        # The first size ends within a claim, and the second within the store.
        for size in "1m", "2280k":
            subprocess.run(["mount", "-o", f"remount,size={size}", disk], check=True)
            self.assertRegex(self.restore(self.new.data, code=1), "No space left|disk is full")
            files = [path.name for path in self.new.data.rglob("*") if path.is_file()]
            self.assertEqual(files, ["unfinished"])
            self.assertIn(UNFINISHED, self.new.refusal())
        subprocess.run(["mount", "-o", "remount,size=64m", disk], check=True)
        self.restore(self.new.data)
        self.assert_restored()
        self.assertEqual(len(self.new.start().api.get(machines.PODS)["items"]), 2)

    def test_a_failed_restore_of_a_node_leaves_an_existing_cluster_able_to_start(self):
        self.back_up_two_claims()
        self.mount(self.new.data.parent, "64m")
        self.new.start().stop()
        disk = os.statvfs(self.new.data)
        (self.new.data.parent / "filler").write_bytes(bytes(disk.f_bavail * disk.f_frsize - 500000))
        self.assertIn("No space left", self.restore(self.new.data, "--node", "a-node-0", code=1))
        (self.new.data.parent / "filler").unlink()
        self.assertEqual(self.new.start().api.get(machines.PODS)["items"], [])

    def test_a_mount_point_in_place_of_the_store_is_refused_beforehand(self):
        self.back_up_two_claims()
        self.new.data.mkdir()
        store = self.mount(self.new.data / "store", "64m")
        self.assertIn("is a mount point", self.restore(self.new.data, code=1))
        self.assertEqual(list(self.new.data.iterdir()), [store])


class TrialTest(BackupCase):
    def backup(self, server):
        return self.create(server).split()[2]

    def assert_separate_retention(self, original, restore, **options):
        first = self.backup(original)
        trial = self.server("--runtime", "fake", data="trial", **options)
        restore(trial)
        trial.start()
        # The original may be writing this one.
        unfinished = self.backups / f"2020{first[4:]}"
        unfinished.mkdir()
        self.backup(trial)
        of_trial = self.backup(trial)
        self.assertEqual(set(self.listed()), {unfinished.name, first, of_trial})
        eventually(lambda: first in self.events(trial, "BackupsNotPruned"))
        original.stop()
        second = self.backup(original.start())
        self.assertEqual(set(self.listed()), {of_trial, second})
        refusal = self.restore("third", code=1)
        self.assertIn(of_trial, refusal)
        self.assertIn(second, refusal)
        return trial

    def test_a_restored_server_and_its_original_prune_only_their_own_backups(self):
        self.configure(keep=1)
        self.assert_separate_retention(self.server("--runtime", "fake").start(),
                                       lambda trial: self.restore(trial.data))

    def test_so_does_a_cluster_without_members_that_comes_from_a_snapshot(self):
        self.configure(keep=1)

        def restore(trial):
            trial.skiff("snapshot", "restore", next(self.backups.glob("*/snapshot")))

        self.assert_separate_retention(self.server("--runtime", "fake", command="dev").start(),
                                       restore, command="dev")

    def test_a_cluster_that_is_restored_in_place_keeps_its_earlier_backups(self):
        self.configure(keep=1)
        server = self.server("--runtime", "fake", command="dev").start()
        first = self.backup(server)
        server.stop()
        server.skiff("snapshot", "restore", "--replace", self.backups / first / "snapshot")
        second = self.backup(server.start())
        self.assertEqual(set(self.listed()), {first, second})

    def test_so_does_a_cluster_in_etcd(self):
        self.configure(keep=1)
        with self.host.entered():
            etcd = Etcd(self.directory, self.addCleanup)
        a, b = (self.server("--runtime", "fake", *etcd.flags, name=name).start() for name in "ab")
        a.api.call("POST", MAPS, config_map("kept"))
        self.backup(b)
        trial = self.assert_separate_retention(a, lambda trial: self.restore(trial.data))
        self.assertEqual(trial.api.get(f"{MAPS}/kept")["data"], {"value": "1"})


if __name__ == "__main__":
    support.require("etcd", "mke2fs", "strace", root=True)
    support.main()
