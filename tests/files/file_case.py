"""What the tests of Jobs' files on several machines share."""

import hashlib
import json
import os
import threading
import unittest

import skiff
from backups.faulty_s3 import FaultyS3
from support import hosts, image, lan

SOON = 120
KEYS = {"accessKeyID": "id", "secretAccessKey": "secret/+"}


def file_sizes(directory):
    """Returns the sizes by path, without the files of mounts and those that vanish meanwhile."""
    sizes = {}
    for parent, folders, names in os.walk(directory):
        folders[:] = [name for name in folders if not os.path.ismount(f"{parent}/{name}")]
        for name in names:
            try:
                sizes[f"{parent}/{name}"] = os.lstat(f"{parent}/{name}").st_size
            except FileNotFoundError:
                continue
    return sizes


def blob_bytes(machine, part=""):
    return sum(file_sizes(machine.data / "blobs" / part).values())


class SimulatedBucket:
    """A bucket on the loopback interface of one host, which no other host can reach."""

    def __init__(self, host, directory, cleanup):
        with host.entered():
            self.s3 = FaultyS3()
        threading.Thread(target=self.s3.serve_forever, daemon=True).start()
        cleanup(self.s3.server_close)
        cleanup(self.s3.shutdown)
        self.endpoint = f"http://127.0.0.1:{self.s3.server_port}"
        self.config = write_blob_config(directory, self.endpoint)

    def stored_bytes(self):
        parts = [part for each in list(self.s3.uploads.values()) for part in list(each.values())]
        return sum(map(len, [*list(self.s3.objects.values()), *parts]))


def write_blob_config(directory, endpoint):
    path = directory / "blobs.yaml"
    path.write_text(json.dumps({"s3": {"endpoint": endpoint, "bucket": "bucket", "prefix": "site",
                                       "partSizeMiB": 5, **KEYS}}))
    return path


class FileCase(unittest.TestCase):
    """The test's own process is on the LAN too, so that it can be the back end."""

    def setUp(self):
        self.lan = lan.Lan(self.addCleanup)
        self.directory = self.lan.directory
        own = hosts.Namespace()
        self.addCleanup(own.close)
        self.lan.switch.sh("ip link add name backend up master lan "
                           f"type veth peer eth0 netns {own.path}")
        self.addCleanup(own.sh, "ip link delete eth0")
        own.sh("ip address add 192.0.2.200/24 dev eth0; ip link set eth0 up")

    def server(self, name, *flags):
        """Returns a server with one node and the test image. It has not been started."""
        server = self.lan.server(name, "--nodes", "1", "--eviction-hard", "none", *flags)
        image.load_image(server.data, self.directory / "image.tar")
        return server

    def connect(self, server):
        return self.enterContext(skiff.connect(server.kubeconfig))

    def finish(self, job):
        result = job.result(SOON)
        self.assertTrue(result.succeeded, result)
        return result

    def assert_job_reads(self, cluster, source, content):
        result = self.finish(cluster.run(image.IMAGE, "md5sum < in", files={"in": source}))
        self.assertEqual(result.stdout.decode().split()[0], hashlib.md5(content).hexdigest())

    def store_files(self, cluster):
        """Stores the upload "data" and the output "out" of the Job "train", and returns both."""
        data = os.urandom(6 << 20)
        upload = cluster.upload(data, name="data")
        self.finish(cluster.run(image.IMAGE, "head -c 300000 in > out", name="train",
                                files={"in": upload}, outputs=["out"]))
        return data, data[:300000]

    def assert_files(self, cluster, data, output):
        with cluster.job("train").open("out") as file:
            self.assertTrue(file.read() == output)
        self.assert_job_reads(cluster, cluster.find_upload("data"), data)
        self.assert_job_reads(cluster, cluster.job("train").output("out"), output)
