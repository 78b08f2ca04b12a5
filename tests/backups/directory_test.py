"""Backups to a directory: restores, damage, hooks, retention and a full destination."""

import base64
import gzip
import hashlib
import io
import json
import os
import shutil
import signal
import stat
import subprocess
import tarfile

import support
from backups.backup_case import BackupCase, skiff
from support import eventually, image, machines

SECRETS = "/api/v1/namespaces/default/secrets"
LAST_SUCCESS = "skiff_backup_last_success_timestamp_seconds"


def fill(root):
    (root / "dir/empty").mkdir(parents=True)
    (root / "dir/file").write_bytes(os.urandom(600_000))
    os.chown(root / "dir/file", 70, 3_000_000)
    os.chmod(root / "dir/file", 0o6750)
    os.setxattr(root / "dir/file", "user.note", b"\0\xff")
    os.link(root / "dir/file", root / "hard")
    os.symlink("/etc/passwd", root / "link")
    os.mkfifo(root / "fifo")
    (root / ".wh.name").write_text("no whiteout")
    for name, offsets in (("sparse-é", (1 << 20, 50 << 20)), (os.fsdecode(b"hole\xff"), ())):
        with open(root / name, "wb") as file:
            for offset in offsets:
                file.seek(offset)
                file.write(b"data")
            file.truncate(64 << 20)
    os.chown(root, 70, 70)
    os.chmod(root / "dir", 0o500)


def describe(root):
    found = {}
    for path in (root, *root.rglob("*")):
        info = path.lstat()
        content = (hashlib.md5(path.read_bytes()).digest() if stat.S_ISREG(info.st_mode)
                   else path.is_symlink() and os.readlink(path))
        xattrs = {name: os.getxattr(path, name, follow_symlinks=False)
                  for name in os.listxattr(path, follow_symlinks=False)}
        found[path.relative_to(root)] = (info.st_mode, info.st_uid, info.st_gid, info.st_nlink,
                                         info.st_mtime_ns, content, xattrs)
    return found


def replace_file(backup, name, content):
    """Replaces a file, and corrects the manifest's checksums."""
    def digest(data):
        return "sha256:" + hashlib.sha256(data).hexdigest()

    (backup / name).write_bytes(content)
    manifest = json.loads((backup / "backup.json").read_text())
    del manifest["digest"]
    manifest["files"][name] = {"bytes": len(content), "digest": digest(content)}
    manifest["digest"] = digest(json.dumps(manifest, separators=(",", ":")).encode())
    (backup / "backup.json").write_text(json.dumps(manifest))


class DirectoryTest(BackupCase):
    def test_an_application_returns_on_an_empty_machine(self):
        self.configure()
        keys = self.directory / "keys"
        keys.write_bytes(base64.b64encode(os.urandom(32)))
        old = self.server_with_image("--encryption-key-file", keys)
        old.api.call("POST", SECRETS, {"metadata": {"name": "s"}, "stringData": {"k": "hunter2"}})
        plain = self.run_pod(old, "plain")
        fill(plain)
        before = describe(plain)
        self.run_pod(old, "sized", "echo rows: $(cat /data/rows); sleep 1000",
                     {"pre-hook": "echo 42 > /data/rows", "post-hook": '["rm", "/data/rows"]'},
                     storageClassName=self.sized_class(old))
        old.api.call("POST", "/api/v1/persistentvolumes", {"metadata": {"name": "host"}, "spec": {
            "capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"],
            "hostPath": {"path": str(self.directory)}}})
        self.assertIn("claim host is not included", self.create(old))
        eventually(lambda: "claim host" in self.events(old, "BackupSkipped"))
        for file in self.backups.glob("*/*"):
            self.assertNotRegex(file.read_bytes(), b"hunter2|PRIVATE KEY")
        self.assertIn("in use", self.restore("a", code=1))
        self.wipe(old)

        self.assertIn("--encryption-key-file", self.restore("new", code=1))
        self.assertIn("claims: 2, images: 1", self.restore("new", "--encryption-key-file", keys))
        self.assertIn("holds a cluster", self.restore("new", code=1))
        restored = self.directory / "new" / plain.relative_to(old.data)
        self.assertEqual(describe(restored), before)
        self.assertLess((restored / "sparse-é").stat().st_blocks, 2048)
        new = self.server("--encryption-key-file", keys, data="new")
        new.words.remove("--name")  # The name comes from the backup, not from the host.
        new.words.remove("a")
        new.start()
        former_admin = machines.Api(new.address, old.admin_pem, enter=self.host.entered)
        secret = former_admin.get(f"{SECRETS}/s")
        self.assertEqual(base64.b64decode(secret["data"]["k"]), b"hunter2")
        eventually(lambda: new.api.ask("GET", f"{machines.PODS}/sized/log")[1], "rows: 42\n")
        eventually(lambda: self.metric(new, LAST_SUCCESS) > 0)

    def test_damage_restores_nothing(self):
        self.configure()
        server = self.server_with_image(command="dev")
        volume = self.run_pod(server, "db").name + ".tar.gz"
        self.create(server)
        server.stop()
        backup, = self.backups.iterdir()

        def assert_refused(message=""):
            self.assertIn(message, self.restore("new", backup.name, code=1))
            left = set(os.listdir(self.directory / "new"))
            self.assertLessEqual(left, {"images", "backup.restoring"})
            self.assertLessEqual({path.name for path in self.directory.glob("new/backup.*/*")},
                                 {"unfinished"})

        (self.directory / "new").mkdir()
        for file in list(backup.iterdir()):
            good = file.read_bytes()
            middle = len(good) // 2
            flipped = good[:middle] + bytes([good[middle] ^ 1]) + good[middle + 1:]
            for bad in (good[:middle], flipped):
                file.write_bytes(bad)
                assert_refused(file.name)
            self.assertIn(file.name, skiff("backup", "verify", "--from", self.backups, backup.name,
                                           code=1))
            file.write_bytes(good)
        good = (backup / volume).read_bytes()
        outside = self.directory / "outside"
        link = ("link", {"type": tarfile.SYMTYPE, "linkname": str(self.directory)})
        for entries in ([("../../../outside", {})], [(str(outside), {})],
                        [link, ("link/outside", {})], [link, ("link", {})],
                        [("hard", {"type": tarfile.LNKTYPE, "linkname": "../snapshot"})]):
            packed = io.BytesIO()
            with tarfile.open(fileobj=packed, mode="w") as archive:
                for name, fields in entries:
                    image.add_entry(archive, name, **fields)
            replace_file(backup, volume, gzip.compress(packed.getvalue()))
            assert_refused("claim default/db")
            self.assertFalse(outside.exists())
        replace_file(backup, volume, good)
        self.assertIn("skiff dev", self.restore("new"))

    def test_failures_are_reported_and_prune_nothing(self):
        self.mount(self.backups, "4m")
        self.configure(keep=1, images=False)
        server = self.server_with_image()
        data = self.run_pod(server, "db", annotations={
            "pre-hook": "echo > /data/frozen; sh /data/hook", "post-hook": "rm /data/frozen"})
        (data / "hook").write_text("")
        self.create(server)
        first, success = self.listed(), self.metric(server, LAST_SUCCESS)

        (data / "large").write_bytes(os.urandom(5 << 20))
        self.assertIn("No space left", self.create(server, code=1))
        self.assertEqual(self.listed(), first)
        self.assertFalse((data / "frozen").exists())
        eventually(lambda: "No space left" in self.events(server, "BackupFailed"))
        (data / "large").unlink()

        def set_timeout(value):
            server.api.call("PATCH", f"{machines.PODS}/db",
                            {"metadata": {"annotations": {"backup.skiff.dev/hook-timeout": value}}})

        (data / "hook").write_text("echo locked; exit 3")
        self.assertIn("exit code 3: locked", self.create(server, code=1))
        self.assertFalse((data / "frozen").exists())
        (data / "hook").write_text("sleep 1000")
        set_timeout("1s")
        self.assertIn("pre-hook of pod default/db: it did not end", self.create(server, code=1))
        set_timeout("5m")
        self.assertEqual(list(self.listed().values()), ["complete", "partial"])
        self.assertEqual(self.metric(server, 'skiff_backups_total{result="failure"}'), 3)
        self.assertEqual(self.metric(server, LAST_SUCCESS), success)

        (data / "hook").write_text("echo > /data/waiting; sleep 1000")
        with subprocess.Popen([support.SKIFF, "backup", "create", "--data-dir", server.data],
                              stderr=subprocess.DEVNULL):
            eventually((data / "waiting").exists)
            server.stop(signal.SIGKILL)
        self.assertIn("unfinished", self.listed().values())
        server.start()
        eventually((data / "frozen").exists, False)
        (data / "hook").write_text("")
        self.create(server)
        self.assertEqual(list(self.listed().values()), ["complete"])
        self.assertNotEqual(self.listed(), first)

    def test_only_the_leader_follows_the_schedule(self):
        self.configure(schedule="@every 1s", keep=2)
        a, b = (self.server("--runtime", "fake", name=name) for name in "ab")
        a.start().add_member(b)
        foreign = self.backups / "20200101T000000.000Z-00000000-a"
        eventually(self.backups.exists)
        foreign.mkdir()
        for leader in "ab":
            a.skiff("member", "lead", leader)
            eventually(lambda: [name[-1] for name, state in self.listed().items()
                                if state == "complete"], [leader] * 2, interval=0.2)
            if leader == "a":
                self.assertEqual(self.metric(b, 'skiff_backups_total{result="success"}'), 0)
        self.assertTrue(foreign.exists())

    def test_claims_of_workers(self):
        self.configure()
        server = self.server()
        server.words[server.words.index("--nodes") + 1] = "0"
        server.start()
        worker = machines.Worker(self.directory, "w", self.addCleanup, "--runtime", "fake",
                                 "--name", "w", "--node-ip", "192.0.2.1", host=self.host)
        worker.join(server)
        volume = self.simulated_claim(server)
        data = worker.data / "nodes/w/local-path" / volume
        data.mkdir(parents=True)
        (data / "rows").write_bytes(rows := os.urandom(5 << 20))
        self.assertIn("claims: 1", self.create(server))
        worker.stop()
        self.assertIn("claim default/db is not included: node w", self.create(server, code=1))
        shutil.rmtree(worker.data)
        self.assertIn("--node w", self.restore("new"))
        self.assertIn("is partial", self.restore("w", "--node", "w"))
        self.assertEqual((data / "rows").read_bytes(), rows)
        self.assertIn("already has data", self.restore("w", "--node", "w", code=1))

    def test_bad_configuration_is_refused(self):
        (self.directory / "ca").touch()
        empty_ca = {"endpoint": "https://127.0.0.1:1", "bucket": "b",
                    "caFile": str(self.directory / "ca")}
        for fields, message in (({"keep": 0}, "keep must be"), ({"schedul": "x"}, "unknown field"),
                                ({"schedule": "0 0 30 2 *"}, "never due"),
                                ({"mountPoint": "/elsewhere"}, "mountPoint must"),
                                ({"directory": "here"}, "absolute path"),
                                ({"s3": empty_ca}, "s3.caFile must"),
                                ({"s3": {"endpoint": "ftp://x"}}, "s3.endpoint")):
            self.configure(**fields)
            self.assertIn(message, skiff("backup", "list", "--backup-config", self.config, code=1))
        self.assertIn("s3.endpoint", self.server().refusal())


if __name__ == "__main__":
    support.require("mke2fs", root=True)
    support.main()
