"""Backups and the image list through the library. tests/backups/ covers the commands in depth."""
import asyncio
import os
import pathlib
import tempfile
import unittest

import skiff
import skiff.aio
import support
from support import image

SETTINGS = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "settings"}}
CLAIM = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data"},
         "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}}}


def tags(images):
    return sorted(name.rpartition("/")[2] for one in images for name in one.references)


class BackupsTest(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.backups, self.config = self.root / "backups", self.root / "backup.yaml"
        self.config.write_text(f"directory: {self.backups}")
        self.archive = self.root / "image.tar"
        image.write_image(self.archive)

    def test_a_backup_is_listed_verified_and_restored(self):
        with skiff.Cluster(self.root / "old", nodes=0, backup_config=self.config) as cluster:
            cluster.apply(SETTINGS)
            cluster.load_image(self.archive)
            backup = cluster.create_backup()
        self.assertEqual((backup.state, backup.errors), ("complete", []))
        self.assertEqual(skiff.list_backups(config=self.config), [backup])
        self.assertEqual(skiff.verify_backup(directory=self.backups), backup)
        with self.assertRaisesRegex(skiff.NotFoundError, "no backup other"):
            skiff.verify_backup("other", directory=self.backups)
        with self.assertRaises(skiff.ConflictError):
            skiff.restore_backup(self.root / "old", config=self.config)

        restored = skiff.restore_backup(self.root / "new", config=self.config)
        self.assertEqual((restored.backup, restored.images), (backup, 1))
        member = skiff.Member(restored.member, "127.0.0.1:0") if restored.member else None
        with skiff.Cluster(self.root / "new", nodes=0, member=member) as cluster:
            self.assertEqual(cluster.get("configmap", "settings")["kind"], "ConfigMap")
            self.assertEqual(tags(cluster.list_images()), ["busybox:same", "busybox:test"])

        snapshot = self.backups / backup.name / "snapshot"
        snapshot.write_bytes(snapshot.read_bytes()[::-1])
        with self.assertRaises(skiff.DataLossError):
            skiff.verify_backup(directory=self.backups)

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_a_claim_is_extracted_and_restored_in_place(self):
        with skiff.Cluster(self.root / "data", backup_config=self.config) as cluster:
            cluster.load_image(self.archive)
            cluster.apply(CLAIM)
            job = cluster.run(image.IMAGE, ["sh", "-c", "echo first > /data/file"],
                              volumes={"/data": "claim:data"})
            self.assertTrue(job.wait(timeout=60).succeeded)
            backup = cluster.create_backup()
            self.assertEqual(backup.claims, [skiff.BackupClaim("default/data", "node-0", "copied")])
            copy = skiff.extract_claim("data", self.root / "copy", config=self.config)
            self.assertEqual(pathlib.Path(copy.path, "file").read_text(), "first\n")

            [file] = (self.root / "data/nodes/node-0/local-path").rglob("file")
            file.write_text("second")
            restored = cluster.restore_claim("data", config=self.config)
            self.assertEqual(file.read_text(), "first\n")
            self.assertEqual(pathlib.Path(restored.old_files, "file").read_text(), "second")
            with self.assertRaises(skiff.NotFoundError):
                cluster.restore_claim("other", config=self.config)

    def test_an_image_goes_with_its_last_reference(self):
        async def scenario():
            async with skiff.aio.Cluster(nodes=0) as cluster:
                await cluster.load_image(self.archive)
                await cluster.remove_image(image.SAME_IMAGE)
                [left] = await cluster.list_images()
                self.assertEqual((tags([left]), left.pulled), (["busybox:test"], False))
                self.assertGreater(left.size_bytes, 0)
                await cluster.remove_image(left.id)
                self.assertEqual(await cluster.list_images(), [])

        asyncio.run(scenario())


if __name__ == "__main__":
    support.main()
