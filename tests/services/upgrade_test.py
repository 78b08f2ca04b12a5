"""What version 0.1 (b2778ff) has stored or left running works with this version.

data/b2778ff.tar.gz is the data directory that `write_objects` left when that version was killed.
Its CA key belongs to no cluster but this test's.
With SKIFF_RELEASED_BINARY naming that version's program, its running pods are upgraded too.
"""

import os
import pathlib
import shutil
import signal
import tarfile
import unittest

import hosts
from hosts import eventually, exchange, server_of
from real_cluster import PODS, SERVICES, Cluster, host_on_a_lan

RELEASED = os.environ.get("SKIFF_RELEASED_BINARY")
STORED = pathlib.Path(__file__).resolve().parent / "data/b2778ff.tar.gz"
NODE = "/api/v1/nodes/node-0"


def write_objects(cluster):
    cluster.service("web", {"app": "web"}, clusterIP="10.96.0.10")
    cluster.output_of("done", "echo finished", runtimeClassName="process")


class Upgrade(unittest.TestCase):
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

    @unittest.skipUnless(RELEASED, "SKIFF_RELEASED_BINARY is not set")
    def test_running_pods_of_the_release_keep_their_processes_and_connections(self):
        cluster = Cluster(self.host, self.addCleanup, "--nodes", "2", binary=RELEASED)
        client = cluster.pod("client", nodeName="node-0")
        server = cluster.pod("server", {"app": "web"}, nodeName="node-1")
        with client.socket(timeout=20) as stream:
            stream.connect((server.ip, 8080))
            self.assertEqual(exchange(stream), ("server", client.ip))
            cluster.stop(signal.SIGKILL)
            cluster.start()
            self.assertEqual(exchange(stream), ("server", client.ip))
        node = cluster.node_namespace()
        eventually(lambda: "vxlan0" in node.sh(f"ip route get {server.ip}"))
        address = cluster.service("web", {"app": "web"})["clusterIP"]
        eventually(lambda: client.ask(address, 80), ("server", client.ip))
        for pod in client, server:
            status = cluster.call("GET", f"{PODS}/{pod.name}")["status"]
            self.assertEqual((status["phase"], status["podIP"]), ("Running", pod.ip))
            self.assertEqual(status["containerStatuses"][0]["restartCount"], 0)
            os.kill(pod.pid, 0)


if __name__ == "__main__":
    hosts.main()
