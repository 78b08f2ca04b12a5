"""Pods that a released version has left running keep running under this version.

SKIFF_RELEASED_BINARY names the released program. `ninja -C build upgrade_suite` builds and sets it.
"""

import os
import signal
import unittest

from support import hosts
from support.hosts import eventually, exchange
from support.real_cluster import PODS, Cluster, host_on_a_lan

RELEASED = os.environ["SKIFF_RELEASED_BINARY"]


class Upgrade(unittest.TestCase):
    def setUp(self):
        self.host, _ = host_on_a_lan(self.addCleanup)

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
