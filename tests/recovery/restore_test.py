"""Follows the recovery steps of docs/members.md as written, with SQLite on a claim."""

import io
import os
import pathlib
import re
import shlex
import shutil
import signal
import subprocess
import tarfile
import unittest

from support import ROOT, SKIFF, eventually, image, lan, machines, require

SQLITE = "/usr/bin/sqlite3"
SERVE = """(echo 'pragma journal_mode=wal; create table if not exists t(row);'; sleep 9999) |
    sqlite3 /data/db"""
DATABASE = {"metadata": {"name": "db"}, "spec": {
    "serviceName": "db", "selector": {"matchLabels": {"app": "db"}},
    "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": {
        "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}}}],
    "template": {"metadata": {"labels": {"app": "db"}}, "spec": {
        "terminationGracePeriodSeconds": 1, "nodeSelector": {"kubernetes.io/hostname": "b-node-0"},
        "containers": [{
            "name": "db", "image": "sqlite:test",
            "volumeMounts": [{"name": "data", "mountPath": "/data"}],
            "command": ["sh", "-c", SERVE]}]}}}}


def write_sqlite_image(path):
    libraries = re.findall(r"/\S+", subprocess.check_output(["ldd", SQLITE], text=True))
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as archive:
        for file in (SQLITE, str(image.BUSYBOX), *libraries):
            image.add_entry(archive, file[1:], pathlib.Path(file).read_bytes(), mode=0o755)
        for applet in ("sh", "sleep"):
            image.add_entry(archive, f"bin/{applet}", type=tarfile.SYMTYPE, linkname="busybox")
    image.write_archive(path, layer.getvalue(),
                        [(["sqlite:test"], {"Env": ["PATH=/bin:/usr/bin"]})])


class Recovery(unittest.TestCase):
    def form(self, *names):
        self.lan = lan.Lan(self.addCleanup, booted=True)
        self.servers = {}
        for name in names:
            server = self.servers[name] = self.lan.server(name, *(["--nodes", "1"] * (name == "b")))
            server.address, server.peer = f"{server.host.ip}:6443", f"{server.host.ip}:2380"
            server.words += ["--listen", server.address, "--peer-listen", server.peer]
            for flag in ("--listen", "--peer-listen"):
                at = server.words.index(flag)
                del server.words[at:at + 2]
        self.b = self.servers["b"]
        write_sqlite_image(self.lan.directory / "sqlite.tar")
        self.b.skiff("image", "load", self.lan.directory / "sqlite.tar")
        first, *others = self.servers.values()
        first.start()
        for other in others:
            first.add_member(other)
        self.b.api.call("POST", "/apis/apps/v1/namespaces/default/statefulsets", DATABASE)
        self.sql("create table if not exists t(row); insert into t values ('precious')")
        self.kubeconfig_before = self.b.kubeconfig.read_text()

    def sql(self, statement):
        command = shlex.join(["kubectl", "--kubeconfig", str(self.b.kubeconfig), "exec",
                              "db-0", "--", "sqlite3", "-cmd", ".timeout 9000", "/data/db",
                              statement])
        printed = eventually(lambda: self.b.host.sh(f"{command} 2>&- && echo done || true"))
        return printed.split()[:-1]

    def processes(self):
        return self.b.host.sh("pgrep -f '^sqlite3 /data/db' || true").split()

    def follow(self, heading):
        """Runs the commands under a heading, each on the machine that its comment names."""
        section = (ROOT / "docs/members.md").read_text().split(f"### {heading}\n")[1]
        for line in section.split("```")[1].splitlines()[1:]:
            command, name = re.fullmatch(r"skiff (.*?) +# on (\w)", line).groups()
            server = self.servers[name]
            if command.startswith("server"):
                command = command.replace("--data-dir /var/lib/skiff", "")
                server.launch(*command.replace("@", f"@{self.lan.directory}/").split())
                server.await_ready()
            else:
                command = command.replace("/var/lib/skiff", str(server.data))
                server.host.sh(f"cd {self.lan.directory}; {SKIFF} {command}")

    def test_the_manuals_steps_keep_the_claim_and_adopt_its_pod(self):
        self.form("a", "b", "c")
        (process,) = eventually(self.processes)

        self.b.stop()
        (self.b.data / "store/CURRENT").write_text("damaged")
        self.assertIn("skiff member clear", self.b.refusal())
        self.follow("Adding a member again")
        self.assertEqual(self.sql("insert into t values ('second'); select * from t"),
                         ["precious", "second"])
        self.assertEqual(self.processes(), [process])

        for lost in "ac":
            self.servers[lost].host.power_off()
        self.b.stop()
        self.follow("Restoring in place")
        self.assertEqual(self.sql("select * from t"), ["precious", "second"])
        self.assertEqual(self.processes(), [process])
        self.assertEqual(self.b.kubeconfig.read_text(), self.kubeconfig_before)
        self.assertEqual(len(self.b.skiff("member", "list").splitlines()), 2)

        self.b.api.call("DELETE", f"{machines.PODS}/db-0")
        eventually(lambda: self.processes() not in ([], [process]))
        self.assertEqual(self.sql("pragma integrity_check; select * from t"),
                         ["ok", "precious", "second"])

    def test_a_pod_waits_for_a_volume_that_was_left_in_the_old_directory(self):
        self.form("b")
        b, old, snapshot = self.b, self.lan.directory / "old", self.lan.directory / "snapshot"
        eventually(lambda: "local-path.skiff.dev/used"
                   in str(b.api.get("/api/v1/persistentvolumes")))
        b.skiff("snapshot", "save", snapshot)
        with self.assertRaises(subprocess.CalledProcessError):  # It is running.
            b.skiff("snapshot", "restore", "--replace", snapshot)
        b.stop()
        for wrong in (["--name", "other", snapshot], [b.kubeconfig]):
            with self.assertRaises(subprocess.CalledProcessError):
                b.skiff("snapshot", "restore", "--replace", *wrong)
        subprocess.run(["mount", "--bind", b.data / "store", b.data / "store"], check=True)
        with self.assertRaises(subprocess.CalledProcessError):
            b.skiff("snapshot", "restore", "--replace", snapshot)
        subprocess.run(["umount", b.data / "store"], check=True)
        self.assertEqual([*b.data.glob("replaced-*"), *b.data.glob("store.*")], [])
        b.skiff("member", "clear")
        self.assertIn("a new cluster would not know its volumes", b.refusal())

        b.data.rename(old)
        b.skiff("snapshot", "restore", "--name", "b", "--peer-listen", b.peer, snapshot)
        b.skiff("image", "load", self.lan.directory / "sqlite.tar")
        b.start()
        self.assertEqual(self.processes(), [])
        self.assertIn("killed 1 pods", b.log())

        def blocked():
            events = b.api.get("/api/v1/events?fieldSelector=reason=FailedMount")["items"]
            return next((event["message"] for event in events), None)

        self.assertRegex(eventually(blocked), r"has been used, .* is missing.*mkdir -m 777 /")
        # A new pod has no status that shows the earlier use.
        b.api.call("DELETE", f"{machines.PODS}/db-0")
        eventually(lambda: len({event["involvedObject"]["uid"] for event in b.api.get(
            "/api/v1/events?fieldSelector=reason=FailedMount")["items"]}), 2)
        self.assertEqual(self.processes(), [])
        (volume,) = old.glob("nodes/b-node-0/local-path/pvc-*")
        shutil.move(volume, b.data / volume.relative_to(old))
        self.assertEqual(self.sql("select * from t"), ["precious"])

    def test_an_unmounted_data_directory_does_not_become_a_new_cluster(self):
        home = lan.Lan(self.addCleanup).directory
        for name, command in (("disk", "server"), ("parent/data", "dev")):
            disk, kept = home / name.split("/")[0], home / f"{command}-device"
            for directory in (disk, kept):
                directory.mkdir()
            server = machines.Server(home, "a", self.addCleanup, "--runtime", "fake",
                                     command=command)
            server.data, mount = home / name, ["mount", "--bind", kept, disk]
            subprocess.run(mount, check=True)
            server.start().api.call("POST", "/api/v1/namespaces", {"metadata": {"name": "mine"}})
            server.stop(signal.SIGKILL)
            subprocess.run(["umount", disk], check=True)
            refusal = server.refusal()
            self.assertIn(f"{disk}, which is not mounted", refusal)
            self.assertFalse((server.data / "store").exists())

            subprocess.run(mount, check=True)
            server.start().api.get("/api/v1/namespaces/mine")
            server.stop()
            subprocess.run(["umount", disk], check=True)
            os.unlink(refusal.split()[-1])
            self.assertEqual(server.start().api.ask("GET", "/api/v1/namespaces/mine")[0], 404)
            server.stop()


if __name__ == "__main__":
    require("kubectl", SQLITE)
    os.environ.pop("XDG_STATE_HOME", None)
    lan.main()
