"""A backup has the images of every machine, and says what it lacks."""

import os
import pathlib
import tarfile

import support
from backups.backup_case import CLAIMS, BackupCase, skiff
from support import eventually, machines

STATUS = "/api/v1/namespaces/kube-system/configmaps/skiff-backup-status"


class CompletenessTest(BackupCase):
    def missing(self, server, kind):
        return self.metric(server, f'skiff_backup_missing_items{{kind="{kind}"}}')

    def payloads(self, data):
        return {path.read_bytes() for path in (self.directory / data).rglob("payload")}

    def test_inline_volumes_and_absent_images_are_named(self):
        self.configure(keep=1)
        server = self.server("--runtime", "fake").start()
        pod = machines.pod("wiki", "absent", volumes=[
            {"name": "pages", "hostPath": {"path": "/srv/pages"}},
            {"name": "share", "csi": {"driver": "smb.test"}},
            {"name": "cache", "hostPath": {"path": "/srv/cache"}},
            {"name": "proc", "hostPath": {"path": "/proc"}}])
        pod["spec"].update(nodeName="", nodeSelector={"no": "node"})
        pod["metadata"]["annotations"] = {"backup.skiff.dev/exclude-volumes": "other, cache"}
        server.api.call("POST", machines.PODS, pod)
        cron_jobs = "/apis/batch/v1/namespaces/default/cronjobs"
        server.api.call("POST", cron_jobs, {"metadata": {"name": "report"}, "spec": {
            "schedule": "@yearly", "suspend": True, "jobTemplate": {"spec": {"template": {"spec": {
                "restartPolicy": "Never", "containers": [{"name": "c", "image": "skiff.local/x:1"}],
                "volumes": [{"name": "out", "nfs": {"server": "nas.test", "path": "/out"}}]}}}}}})
        self.assertIn("incomplete", self.create(server))
        for text in (self.create(server), self.verify(server), self.restore("new"),
                     eventually(lambda: self.events(server, "BackupSkipped")),
                     server.api.get(STATUS)["data"]["lastAttemptMessage"]):
            for item in "/srv/pages", "smb.test", "nas.test:/out", "image skiff.local/x:1":
                self.assertIn(item, text)
        self.assertEqual(list(self.listed().values()), ["incomplete"])
        server.stop()
        server.start()
        eventually(lambda: [self.missing(server, kind) for kind in ("volume", "image")], [3, 1])

        server.api.call("DELETE", f"{machines.PODS}/wiki")
        server.api.call("DELETE", f"{cron_jobs}/report")
        self.assertNotIn("Warning", self.create(server))
        self.assertIn("is complete", self.verify(server))
        self.assertEqual(self.missing(server, "volume"), 0)

    def test_images_of_other_machines(self):
        self.configure(keep=1)
        a, b = (self.server(name=name, nodes=0) for name in "ab")
        a.start()
        b.start("--join", a.skiff("member", "add", "b", b.peer))
        self.addCleanup(skiff, "reset", "--data-dir", self.directory / "w")
        worker = machines.Worker(self.directory, "w", self.addCleanup, "--name", "w", "--node-ip",
                                 "192.0.2.1", "--eviction-hard", "none", host=self.host).join(a)
        contents = {machine: os.urandom(1 << 20) for machine in (a, b, worker)}
        for machine, content in contents.items():
            self.load_small_image(machine.data, f"only-{machine.name}:1", content)
            self.load_small_image(machine.data, "everywhere:1")
        self.assertNotIn("Warning", self.create(b))
        self.assertIn("images: 4", self.restore("new"))
        self.assertTrue(self.payloads("new") == {b"content", *contents.values()})
        new = self.server(name="b", data="new", nodes=0).start()
        machines.Api(new.address, a.admin_pem, enter=self.host.entered).get(machines.PODS)

        self.load_small_image(b.data, "only-a:1", b"other")
        self.assertIn("only-a:1 of server b is not included", self.create(a))
        with_more_images = list(self.listed())
        b.stop()
        worker.stop()
        a.api.call("POST", machines.PODS, machines.pod(
            "app", "", containers=[{"name": "c", "image": "only-w:1"}]))
        created = self.create(a)
        self.assertIn("loaded only on server b", created)
        self.assertIn("image only-w:1 is not included", created)
        self.create(a)
        self.assertEqual(list(self.listed())[:-1], with_more_images)
        self.assertEqual(list(self.listed().values()), ["complete", "incomplete", "incomplete"])

    def test_backups_of_release_2dbcdbce(self):
        """Both have a claim and an image. The second also has a hostPath PersistentVolume."""
        self.configure()
        with tarfile.open(pathlib.Path(__file__).parent / "data/2dbcdbce.tar.gz") as archive:
            archive.extractall(self.backups)
        self.assertEqual(list(self.listed().values()), ["complete", "incomplete"])
        for name in self.listed():
            self.assertIn("undamaged", skiff("backup", "verify", "--from", self.backups, name))
        self.assertIn("claims: 1, images: 1", self.restore("a"))
        self.assertEqual(self.payloads("a"), {b"content", b"rows"})
        server = self.server("--runtime", "fake").start()
        self.assertEqual(server.api.get(f"{CLAIMS}/db")["status"]["phase"], "Bound")


if __name__ == "__main__":
    support.require(root=True)
    support.main()
