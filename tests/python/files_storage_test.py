"""Where the files of Jobs are kept: quotas, a full disk, rights, encryption, and their removal."""
import base64
import io
import os
import pathlib
import signal
import subprocess
import sys
import unittest

import skiff
import support
from file_cases import MIB, Endless
from simulated import SOON
from support import eventually

KILLED = """
import os, sys, skiff
class Fatal:
    sent = 0
    def read(self, size):
        if self.sent > 24 << 20:
            os.kill(os.getpid(), 9)
        self.sent += size
        return bytes(size)
cluster = skiff.Cluster(sys.argv[1], runtime="process")
cluster.upload(b"k" * (2 << 20), name="kept")
cluster.upload(Fatal(), name="lost")
"""
# The rights that docs/run.md prescribes.
ROLE = """
{apiVersion: v1, kind: Namespace, metadata: {name: NAME}}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: run, namespace: NAME},
 rules: [{apiGroups: [batch], resources: [jobs], verbs: [create, patch, get, list, watch]},
         {apiGroups: [""], resources: [pods, pods/log], verbs: [get, list, watch]},
         {apiGroups: [""], resources: [secrets], verbs: [create, list]}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding,
 metadata: {name: run, namespace: NAME},
 roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: run},
 subjects: [{kind: User, name: NAME}]}
"""


def contents(directory):
    """Returns what the files below a directory hold, without those that go meanwhile."""
    found = []
    for parent, _, names in os.walk(directory):
        for name in names:
            try:
                with open(os.path.join(parent, name), "rb") as file:
                    found.append(file.read())
            except FileNotFoundError:
                continue
    return found


class StorageTest(unittest.TestCase):
    def setUp(self):
        self.directory = support.temporary_directory(self.addCleanup)
        self.data = self.directory / "data"

    def open(self, **options):
        return self.enterContext(skiff.Cluster(self.data, runtime="process", **options))

    def stored(self, folder=""):
        return sum(map(len, contents(self.data / "blobs" / folder))) // MIB

    def test_content_is_stored_once_and_its_space_comes_back(self):
        cluster, data = self.open(), os.urandom(4 * MIB)
        uploads = [cluster.upload(data), cluster.upload(io.BytesIO(data), ttl=2)]
        jobs = [cluster.run(None, "head -c 2097152 in > out", files={"in": source}, outputs=["out"])
                for source in (uploads[0], uploads[0], data)]
        self.assertEqual([job.wait(SOON).succeeded for job in jobs], [True] * 3)
        self.assertEqual(self.stored("objects"), 6)
        for handle in (uploads[0], *jobs):
            handle.delete()
        eventually(self.stored, 0)
        self.assertEqual(cluster.list_uploads(), [])

    def test_a_quota_refuses_inputs_and_reports_outputs(self):
        cluster = self.open()
        cluster.apply("{apiVersion: v1, kind: ResourceQuota, metadata: {name: files}, "
                      "spec: {hard: {skiff.dev/blob-bytes: 4Mi}}}")
        cluster.settle()
        data = os.urandom(3 * MIB)
        first = cluster.upload(data)
        cluster.upload(data).delete()
        for source in (os.urandom(2 * MIB), Endless()):
            with self.assertRaisesRegex(skiff.ExhaustedError, "quota"):
                cluster.upload(source)
            with self.assertRaisesRegex(skiff.ExhaustedError, "quota"):
                cluster.run(None, "true", stdin=source)
        self.assertEqual((cluster.list("jobs"), cluster.list_uploads(), self.stored()),
                         ([], [first], 3))
        result = cluster.run(None, "head -c 2000000 /dev/urandom > o", outputs=["o"]).result(SOON)
        self.assertEqual((result.succeeded, result.cause), (False, "OutputLost"))
        self.assertIn("quota", result.message)
        cluster.upload(os.urandom(5 * MIB), namespace="kube-public")

    def test_a_full_disk_refuses_an_upload_and_keeps_nothing_of_it(self):
        small = self.directory / "small"
        for path, size in ((self.data, "96m"), (small, "1m")):
            path.mkdir()
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size}", "tmpfs", path],
                           check=True)
            self.addCleanup(subprocess.run, ["umount", "-l", path], check=True)
        cluster = self.open()
        with open(self.directory / "sparse", "wb") as sparse:
            sparse.truncate(1 << 40)
        for source in (self.directory / "sparse", Endless()):
            with self.assertRaisesRegex(skiff.ExhaustedError, "disk|space"):
                cluster.upload(source)
        self.assertEqual((cluster.list_uploads(), self.stored()), ([], 0))
        job = cluster.run(None, "cat > out", stdin=bytes(2 * MIB), outputs=["out"])
        self.assertTrue(job.wait(SOON).succeeded)
        with self.assertRaises(skiff.ExhaustedError):
            job.save_outputs(small)
        self.assertEqual(os.listdir(small), [])
        result = cluster.run(None, "truncate -s 1G out", outputs=["out"]).result(SOON)
        self.assertEqual(result.cause, "OutputLost")
        self.assertRegex(result.message, "disk|space")

    def test_the_documented_role_suffices_and_ends_at_its_namespace(self):
        cluster, data = self.open(listen="127.0.0.1:0"), os.urandom(2 * MIB)
        for name in ("ann", "bob"):
            cluster.apply(ROLE.replace("NAME", name))
        cluster.settle()

        def connect(name):
            config = cluster.kubeconfig.replace("  user:\n", f"  user:\n    as: {name}\n")
            self.assertNotEqual(config, cluster.kubeconfig)
            return self.enterContext(skiff.connect(config))

        for client_of in (cluster.as_user, connect):
            ann, bob = client_of("ann"), client_of("bob")
            upload = ann.upload(data, namespace="ann")
            job = ann.run(None, "cat in - > out", files={"in": upload}, stdin=data, outputs=["out"],
                          namespace="ann")
            self.assertTrue(job.result(SOON).files == {"out": data * 2})
            with job.open("out") as file:
                self.assertTrue(file.read() == data * 2)
            self.assertEqual(ann.find_upload(upload.name, "ann"), upload)
            self.assertRaises(skiff.ForbiddenError, bob.job(job.name, "ann").open, "out")
            self.assertRaises(skiff.ForbiddenError, bob.list_uploads, "ann")
            self.assertRaises(skiff.ForbiddenError, bob.upload, data, namespace="ann")
            for source in (upload, job.output("out")):
                with self.assertRaisesRegex(skiff.InvalidError, "namespace"):
                    bob.run(None, "cat", stdin=source, namespace="bob")
        # Naming the digest in one's own namespace does not reach the content.
        copy = cluster.get("secret", upload.name, "ann")
        copy["metadata"] = {"name": "copy", "labels": copy["metadata"]["labels"]}
        bob.create(copy, "bob")
        result = bob.run(None, "cat", stdin=bob.find_upload("copy", "bob"),
                         namespace="bob").result(SOON)
        self.assertEqual((result.cause, result.stdout), ("InputUnavailable", b""))

    def test_blobs_are_encrypted_also_those_from_before(self):
        def plain(marker):
            return any(marker in content for content in contents(self.data / "blobs/objects"))

        old, new = b"from before, ", b"from afterwards, "
        with self.open() as cluster:
            cluster.upload(old * 100000, name="old")
        self.assertTrue(plain(old))
        (key := self.directory / "key").write_bytes(base64.b64encode(os.urandom(32)))
        key.chmod(0o600)
        with self.open(encryption_key_file=key) as cluster:
            job = cluster.run(None, "cat new; cat old new > out", outputs=["out"],
                              files={"old": cluster.find_upload("old"), "new": new * 100000})
            self.assertTrue(job.wait(SOON).succeeded)
            self.assertFalse(plain(new))
            eventually(lambda: not plain(old))
        result = self.open(encryption_key_file=key).job(job.name).result(SOON)
        self.assertTrue(result.files == {"out": old * 100000 + new * 100000})
        self.assertTrue(result.stdout == new * 100000)

    def test_a_back_end_that_is_killed_leaves_no_partial_upload(self):
        killed = subprocess.run([sys.executable, "-B", "-c", KILLED, self.data], check=False)
        self.assertEqual(killed.returncode, -signal.SIGKILL)
        self.assertGreater(self.stored(), 2)
        cluster = self.open()
        kept, = cluster.list_uploads()
        eventually(self.stored, 2)
        self.assertEqual(cluster.run(None, "wc -c", stdin=kept).result(SOON).stdout, b"2097152\n")
        self.assertEqual(cluster.upload(bytes(MIB), name="lost").size, MIB)


class WithoutBlobsTest(unittest.TestCase):
    def test_the_older_limits_hold(self):
        with skiff.Cluster(runtime="fake", clock="virtual", members=3) as cluster:
            with self.assertRaises(skiff.UnsupportedError):
                cluster.upload(b"a")
            for options in ({"files": {"a": bytes(skiff.MAX_INPUT_BYTES)}, "stdin": "1"},
                            {"stdin": Endless()}, {"stdin": pathlib.Path("/dev/zero")}):
                with self.assertRaisesRegex(skiff.InvalidError, "32 MiB"):
                    cluster.run("x", **options)
            self.assertEqual(cluster.list("jobs") + cluster.list("secrets"), [])
            directory = support.temporary_directory(self.addCleanup)
            (directory / "file").write_bytes(bytes(2 * MIB))
            result, = cluster.map("true", [1], image="x", files={"tree": directory},
                                  stdin=io.BytesIO(bytes(2 * MIB)))
            self.assertIsNone(result.error)


if __name__ == "__main__":
    support.require(root=True)
    support.isolate(mounts=True)
    support.main()
