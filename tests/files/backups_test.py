"""Backups hold the files of Jobs and uploads."""

import base64
import json
import os

import skiff
from file_case import FileCase, SimulatedBucket, blob_bytes
from support import eventually, lan


class BackupsTest(FileCase):
    def setUp(self):
        super().setUp()
        self.backups, self.config = self.directory / "backups", self.directory / "backup.yaml"
        self.config.write_text(json.dumps({"directory": str(self.backups)}))

    def back_up(self, server):
        server.skiff("backup", "create")
        return skiff.verify_backup(directory=self.backups)

    def restore(self, server, **options):
        server.stop()
        server.skiff("reset", "--delete-data")
        skiff.restore_backup(data_dir=server.data, directory=self.backups, **options)

    def test_encrypted_files_are_verified_and_restored(self):
        key = self.directory / "key"
        key.write_bytes(base64.b64encode(os.urandom(32)))
        key.chmod(0o600)
        server = self.server("a", "--backup-config", self.config, "--encryption-key-file", key)
        with skiff.connect(server.start().kubeconfig) as cluster:
            data, output = self.store_files(cluster)
        self.assertEqual(self.back_up(server).state, "complete")
        copies = sorted(self.backups.glob("*/blob-*"), key=lambda path: path.stat().st_size)
        self.assertEqual([data[1000:1100] in path.read_bytes() for path in copies], [False, False])
        self.restore(server, encryption_key_file=key)
        self.assert_files(self.connect(server.start()), data, output)

        copies[-1].write_bytes(copies[-1].read_bytes()[::-1])
        with self.assertRaisesRegex(skiff.SkiffError, f"{copies[-1].name} is damaged"):
            skiff.verify_backup(directory=self.backups)
        with self.assertRaisesRegex(skiff.SkiffError, f"{copies[-1].name} is damaged"):
            skiff.restore_backup(data_dir=self.directory / "other", directory=self.backups,
                                 encryption_key_file=key)
        self.assertEqual(list((self.directory / "other").glob("blobs/objects/*/*")), [])

    def test_a_restored_cluster_leaves_the_objects_of_its_original_alone(self):
        server = self.server("a", "--backup-config", self.config)
        bucket = SimulatedBucket(server.host, self.directory, self.addCleanup)
        with skiff.connect(server.start("--blob-config", bucket.config).kubeconfig) as cluster:
            data, output = self.store_files(cluster)
            cluster.upload(b"", name="empty")
        self.assertEqual(self.back_up(server).state, "complete")
        self.restore(server)
        original = dict(bucket.s3.objects)
        cluster = self.connect(server.start("--blob-config", bucket.config))
        eventually(lambda: blob_bytes(server, "objects"), 0)
        self.assert_files(cluster, data, output)
        self.assert_job_reads(cluster, cluster.find_upload("empty"), b"")
        self.assertGreater(bucket.stored_bytes(), 2 * len(data))
        for job in cluster.list("jobs"):
            cluster.job(job["metadata"]["name"]).delete()
        for upload in cluster.list_uploads():
            upload.delete()
        eventually(lambda: sorted(bucket.s3.objects), sorted(original))

    def test_a_backup_names_the_file_that_it_lacks(self):
        server = self.server("a", "--backup-config", self.config).start()
        self.connect(server).upload(os.urandom(1 << 20), name="data")
        (stored,) = server.data.glob("blobs/objects/default/*")
        stored.unlink()
        backup = self.back_up(server)
        self.assertEqual((backup.state, backup.missing), ("incomplete", {"blob": 1}))
        self.assertIn("a file of Secret default/data", " ".join(backup.warnings))
        self.assertIn('skiff_backup_missing_items{kind="blob"} 1', server.api.get("/metrics"))


if __name__ == "__main__":
    lan.main()
