"""Where the files of Jobs are stored: on several members, and in a bucket."""

import json
import os
import shutil
import time

import skiff
from file_case import KEYS, SOON, FileCase, SimulatedBucket, blob_bytes
from support import eventually, image, lan


class StorageTest(FileCase):
    def test_the_loss_of_the_member_that_acknowledged_a_file_loses_nothing(self):
        # The lost member has no node, so that no pod is scheduled to it afterwards.
        first = self.server("a").start()
        lost, third = self.lan.server("b"), self.lan.server("c")
        first.add_member(lost)
        first.add_member(third)
        with skiff.connect(lost.kubeconfig) as cluster:
            data, output = self.store_files(cluster)
            cluster.upload(last := os.urandom(3 << 20), name="last")
            lost.kill()
        shutil.rmtree(lost.data)
        eventually(lambda: third.api.ask("POST", "/api/v1/namespaces/default/configmaps",
                                         {"metadata": {"generateName": "probe-"}})[0], 201)
        cluster = self.connect(third)
        self.assert_job_reads(cluster, cluster.find_upload("last"), last)
        self.assert_files(cluster, data, output)
        for member in first, third:
            eventually(lambda member=member: blob_bytes(member, "objects") > len(data) + len(last))

    def test_files_move_to_a_bucket_that_is_configured_later(self):
        server = self.server("a").start()
        with skiff.connect(server.kubeconfig) as cluster:
            data, output = self.store_files(cluster)
        server.stop()
        bucket = SimulatedBucket(server.host, self.directory, self.addCleanup)
        server.start("--blob-config", bucket.config)
        eventually(lambda: blob_bytes(server, "objects"), 0)
        self.assertGreater(bucket.stored_bytes(), len(data) + len(output))
        self.assertEqual([key for key in bucket.s3.objects if not key.startswith("site/")], [])
        server.stop()
        shutil.rmtree(server.data / "blobs/cache")
        server.start("--blob-config", bucket.config)
        self.assert_files(self.connect(server), data, output)

    def test_the_parts_that_a_killed_server_left_in_the_bucket_are_discarded(self):
        server = self.lan.server("a")
        bucket = SimulatedBucket(server.host, self.directory, self.addCleanup)
        with skiff.connect(server.start("--blob-config", bucket.config).kubeconfig) as cluster:
            cluster.upload(os.urandom(1 << 20))
        server.kill()
        (stored,) = bucket.s3.objects
        days_old = {f"{stored}a": 0, f"{stored}b": 2, "site/other/c": 2}
        bucket.s3.uploads = {key: {1: b"part"} for key in days_old}
        bucket.s3.begun = {key: time.time() - days * 86400 for key, days in days_old.items()}
        bucket.s3.clock_offset = -3 * 86400  # By this machine's clock, all three are old.
        server.start("--blob-config", bucket.config)
        eventually(lambda: set(bucket.s3.uploads), {f"{stored}a", "site/other/c"})
        self.assertEqual(list(bucket.s3.objects), [stored])

    def test_a_bucket_that_is_down_is_named_in_the_error(self):
        server = self.server("a")
        bucket = SimulatedBucket(server.host, self.directory, self.addCleanup)
        cluster = self.connect(server.start("--blob-config", bucket.config))
        data = os.urandom(6 << 20)
        server.host.sh(f"nft 'add table ip down; add chain ip down out {{ type filter hook output "
                       f"priority 0; tcp dport {bucket.s3.server_port} reject with tcp reset; }}'")
        with self.assertRaisesRegex(skiff.UnavailableError, f"S3 bucket.*{bucket.endpoint}"):
            cluster.upload(data, name="data")
        self.assertEqual(cluster.list_uploads(), [])
        # A Job whose files fit into Secrets does not depend on the bucket.
        small = cluster.run(image.IMAGE, "cat in > out", files={"in": b"small"}, outputs=["out"])
        self.assertEqual(small.result(SOON).files, {"out": b"small"})
        eventually(lambda: blob_bytes(server), 0)
        server.host.sh("nft delete table ip down")
        self.assert_job_reads(cluster, cluster.upload(data, name="data"), data)

    def test_a_wrong_configuration_stops_the_start(self):
        server, config = self.lan.server("a"), self.directory / "blobs.yaml"
        s3 = {"endpoint": "http://127.0.0.1:1", "bucket": "b", **KEYS}
        for document, words in (({}, "needs s3"), ({"s3": s3, "keep": 1}, "keep"),
                                ({"s3": {**s3, "endpoint": "s3"}}, "s3.endpoint must be"),
                                ({"s3": {**s3, "partSizeMiB": 1}}, "s3.partSizeMiB must be")):
            config.write_text(json.dumps(document))
            refusal = server.refusal("--blob-config", config)
            self.assertIn(f"blob configuration {config}", refusal)
            self.assertIn(words, refusal)


if __name__ == "__main__":
    lan.main()
