"""`skiff backup restore-claim`."""

import support
from backups.backup_case import CLAIMS, BackupCase, skiff
from support import eventually, image, machines


class ClaimTest(BackupCase):
    def setUp(self):
        super().setUp()
        self.configure(images=False)
        self.a = self.server_with_image()

    def restore_claim(self, *words, code=0):
        return skiff("backup", "restore-claim", "--data-dir", self.a.data, *words, code=code)

    def restore_db(self, code=0):
        with self.host.entered():
            return self.restore_claim("default/db", "--kubeconfig", self.a.kubeconfig, code=code)

    def delete(self, path):
        self.a.api.call("DELETE", path)
        eventually(lambda: self.a.api.ask("GET", path)[0], 404)

    def test_into_its_own_volume(self):
        db, other = (self.run_pod(self.a, name) for name in ("db", "other"))
        (db / "rows").write_text("good")
        self.create(self.a)
        for path in db / "rows", db / "later", other / "rows":
            path.write_text("new")
        self.assertIn("default/other", self.restore_claim("typo", code=1))
        self.assertIn("pod db uses it", self.restore_db(code=1))
        self.assertIn("a pod has mounted it", self.restore_claim("db", code=1))
        self.restore("trial")
        skiff("backup", "restore-claim", "db", "--from", self.backups, "--data-dir",
              self.directory / "trial")
        self.restore_claim("db", "--to", self.directory / "files")
        self.assertEqual((self.directory / "files/rows").read_text(), "good")
        self.assertIn("exists", self.restore_claim("db", "--to", other, code=1))

        self.delete(f"{machines.PODS}/db")
        tar, = self.backups.glob(f"*/{db.name}.tar.gz")
        whole = tar.read_bytes()
        tar.write_bytes(whole[:-1])
        eventually(lambda: "truncated" in self.restore_db(code=1))
        self.assertEqual(set(db.parent.iterdir()), {db, other})
        self.assertEqual((db / "rows").read_text(), "new")
        tar.write_bytes(whole)
        former = db.parent / self.restore_db().split()[-1]
        self.assertEqual({path.name: path.read_text() for path in db.iterdir()}, {"rows": "good"})
        for path in former / "later", other / "rows":
            self.assertEqual(path.read_text(), "new")

    def test_into_a_claim_that_was_deleted_and_created_again(self):
        (self.run_pod(self.a, "db") / "rows").write_text("good\n")
        self.create(self.a)
        self.delete(f"{machines.PODS}/db")
        self.delete(f"{CLAIMS}/db")
        self.assertIn("create it first", self.restore_db(code=1))
        self.a.api.call("POST", CLAIMS, {"metadata": {"name": "db"}, "spec": {
            "storageClassName": self.sized_class(self.a), "accessModes": ["ReadWriteOnce"],
            "resources": {"requests": {"storage": "16Mi"}}}})
        self.restore_db()
        pod = image.pod("reader", "cat /data/rows",
                        volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "db"}}])
        pod["spec"]["containers"][0]["volumeMounts"] = [{"name": "data", "mountPath": "/data"}]
        self.a.api.call("POST", machines.PODS, pod)
        eventually(lambda: self.a.api.ask("GET", f"{machines.PODS}/reader/log")[1], "good\n")


if __name__ == "__main__":
    support.require("mke2fs", root=True)
    support.main()
