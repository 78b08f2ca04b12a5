"""A node's pod subnet when another cluster on the host has it, or its Node names another one."""

import shutil
import signal
import subprocess
import tempfile
import unittest

from support import SKIFF, hosts
from support.hosts import PATIENCE, eventually, server_of
from support.real_cluster import Cluster, host_on_a_lan

NODES = "/api/v1/nodes"


def skiff(*words):
    subprocess.run([SKIFF, *words], check=True, stdout=subprocess.DEVNULL)


class PodSubnets(unittest.TestCase):
    def setUp(self):
        self.host, _ = host_on_a_lan(self.addCleanup)

    def test_a_subnet_that_another_cluster_uses_is_refused(self):
        flags = "--cluster-cidr", "172.30.0.0/16"
        first = Cluster(self.host, self.addCleanup, *flags)
        before = self.host.sh("ip -4 route show table all; ip rule")
        with tempfile.TemporaryDirectory() as directory, self.host.entered():
            refused = subprocess.run(
                [SKIFF, "dev", *flags, "--data-dir", f"{directory}/data", "--listen", "127.0.0.1:0",
                 "--kubeconfig", f"{directory}/kubeconfig"], capture_output=True, text=True,
                timeout=PATIENCE, check=False)
        self.assertNotEqual(refused.returncode, 0)
        self.assertRegex(refused.stderr, f"172.30.0.0/24 .* in use .* {first.directory}/data")
        self.assertEqual(self.host.sh("ip -4 route show table all; ip rule"), before)

    def test_a_snapshot_runs_beside_the_cluster_that_it_was_taken_from(self):
        copy = Cluster(self.host, self.addCleanup)
        copy.stop()
        original = Cluster(self.host, self.addCleanup)
        original.call("PATCH", f"{NODES}/node-0", {"metadata": {"labels": {"rack": "7"}}})
        original.stop()
        data, saved = copy.directory / "data", copy.directory / "saved"
        skiff("snapshot", "save", "--offline", "--data-dir", original.directory / "data", saved)
        shutil.rmtree(data)
        skiff("snapshot", "restore", "--data-dir", data, saved)
        skiff("image", "load", "--data-dir", data, copy.directory / "image.tar")
        original.start()
        copy.start()
        self.assertEqual(copy.call("GET", f"{NODES}/node-0")["metadata"]["labels"]["rack"], "7")
        for name, cluster in ("original", original), ("copy", copy):
            pod = cluster.pod(name)
            self.assertEqual(server_of(self.host.ask(pod.ip, 8080)), name)
            self.assertEqual(server_of(pod.ask("192.0.2.2", 8080)), "gateway")

    def test_pods_of_version_0_1_keep_their_addresses_whatever_the_node_says(self):
        """That version ignored the pod CIDR of a Node from a snapshot or a simulated run."""
        cluster = Cluster(self.host, self.addCleanup)
        pod = cluster.pod("old")
        subnet = cluster.call("GET", f"{NODES}/node-0")["spec"]["podCIDR"]
        cluster.stop(signal.SIGKILL)
        (cluster.directory / "data/nodes/node-0/pod-subnet").unlink()
        cluster.flags = "--nodes", "0"
        cluster.start()
        cluster.call("DELETE", f"{NODES}/node-0")
        cluster.call("POST", NODES, {"metadata": {"name": "node-0"},
                                     "spec": {"podCIDR": "10.99.0.0/24"}})
        cluster.stop()
        cluster.flags = ()
        cluster.start()
        self.assertEqual(cluster.call("GET", f"{NODES}/node-0")["spec"]["podCIDR"], subnet)
        eventually(lambda: server_of(self.host.ask(pod.ip, 8080)), "old")
        # Without the label, which that version did not set, other nodes have no route to it.
        eventually(lambda: cluster.call("GET", f"{NODES}?labelSelector=skiff.dev/pod-network")
                   ["items"])


if __name__ == "__main__":
    hosts.main()
