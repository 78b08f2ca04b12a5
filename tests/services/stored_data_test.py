"""What version 0.1 (b2778ff) has stored works with this version.

data/b2778ff.tar.gz is the data directory that `write_objects` left when that version was killed.
Its CA key belongs to no cluster but this test's.
"""

import pathlib
import shutil
import tarfile
import unittest

from support import hosts
from support.hosts import eventually, server_of
from support.real_cluster import PODS, SERVICES, Cluster, host_on_a_lan

STORED = pathlib.Path(__file__).resolve().parent / "data/b2778ff.tar.gz"
NODE = "/api/v1/nodes/node-0"


def write_objects(cluster):
    cluster.service("web", {"app": "web"}, clusterIP="10.96.0.10")
    cluster.output_of("done", "echo finished", runtimeClassName="process")


class StoredData(unittest.TestCase):
    def setUp(self):
        self.host, _ = host_on_a_lan(self.addCleanup)

    def test_a_data_directory_of_the_release_opens_whole(self):
        cluster = Cluster(self.host, self.addCleanup)
        cluster.stop()
        data = cluster.directory / "data"
        for entry in data.iterdir():
            if entry.name != "images":
                shutil.rmtree(entry) if entry.is_dir() else entry.unlink()
        with tarfile.open(STORED) as archive:
            archive.extractall(data)
        subnet = f"10.{(data / 'pod-network').read_text()}.0."
        cluster.start()
        self.assertEqual(cluster.call("GET", f"{PODS}/done")["status"]["phase"], "Succeeded")
        self.assertEqual(cluster.call("GET", f"{PODS}/done/log"), "finished\n")
        self.assertEqual(cluster.call("GET", NODE)["spec"]["podCIDR"], f"{subnet}0/24")
        self.assertEqual(cluster.call("GET", f"{SERVICES}/web")["spec"]["clusterIP"], "10.96.0.10")
        self.assertEqual(cluster.pod("new", {"app": "web"}).ip, f"{subnet}2")
        eventually(lambda: server_of(self.host.ask("10.96.0.10", 80)), "new")
        said = cluster.output_of("asker", "(echo; sleep 1) | busybox nc web 80")
        self.assertEqual(said.split()[0], "new")


if __name__ == "__main__":
    hosts.main()
