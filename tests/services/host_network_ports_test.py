"""Nodes of one process share the machine's ports, and an event explains a clash."""

import unittest

from support import hosts, image
from support.hosts import Namespace, eventually
from support.real_cluster import PODS, Cluster


class HostNetworkPorts(unittest.TestCase):
    def test_both_pods_are_told_of_a_clash_between_nodes(self):
        host = Namespace()
        self.addCleanup(host.close)
        cluster = Cluster(host, self.addCleanup, "--nodes", "2")

        def create(name, node, port, protocol="TCP", command="sleep 1000", phase="Running"):
            made = image.pod(name, command, hostNetwork=True, nodeName=node)
            made["spec"]["containers"][0]["ports"] = [{"containerPort": port, "protocol": protocol}]
            cluster.call("POST", PODS, made)
            eventually(lambda: cluster.call("GET", f"{PODS}/{name}")["status"]["phase"], phase)

        create("ended", "node-1", 9100, command="true", phase="Succeeded")
        create("first", "node-0", 9100)
        create("udp", "node-1", 9100, "UDP")
        create("other", "node-1", 9101)
        create("second", "node-1", 9100)
        eventually(
            lambda: sorted(text.split(". ")[0] for text in cluster.events("HostPortConflict")),
            ["Port 9100/TCP is also declared by pod default/first on node node-0",
             "Port 9100/TCP is also declared by pod default/second on node node-1"])


if __name__ == "__main__":
    hosts.main()
