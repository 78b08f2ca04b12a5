"""Sysctls that another program resets, and the warning about a shared Service range."""

import signal
import unittest

from support import hosts, lan, real_cluster
from support.hosts import eventually, server_of

WARNING = "Service range"


class Sysctls(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.host, cls.gateway = real_cluster.host_on_a_lan(cls.addClassCleanup)
        cls.cluster = real_cluster.Cluster(cls.host, cls.addClassCleanup)
        cls.pod = cls.cluster.pod("a", {"app": "a"})
        cls.port = cls.cluster.service("a", {"app": "a"}, type="NodePort")["ports"][0]["nodePort"]
        cls.uplink = cls.host.sh("cd /proc/sys/net/ipv4/conf; echo skiff*").strip()
        cls.first_log = cls.cluster.log()

    def assert_restored(self, name, wrong):
        path = f"/proc/sys/net/ipv4/{name}"
        right = self.host.sh(f"cat {path}")
        logged = self.cluster.log().count(path)
        self.host.sh(f"echo {wrong} > {path}")
        eventually(lambda: self.host.sh(f"cat {path}"), right)
        eventually(lambda: self.cluster.log().count(path), logged + 1)
        eventually(lambda: server_of(self.pod.ask("192.0.2.2", 8080)), "gateway")
        eventually(lambda: server_of(self.gateway.ask("192.0.2.1", self.port)), "a")
        eventually(lambda: server_of(self.host.ask("127.0.0.1", self.port)), "a")

    def test_the_settings_of_a_start_are_not_reported(self):
        self.assertNotIn("/proc/sys", self.first_log)

    def test_ip_forward(self):
        for _ in range(2):
            self.assert_restored("ip_forward", 0)

    def test_forwarding_of_the_hosts_link(self):
        self.assert_restored("conf/eth0/forwarding", 0)

    def test_the_settings_of_the_nodes_link(self):
        for name, wrong in ("forwarding", 0), ("rp_filter", 1), ("route_localnet", 0):
            self.assert_restored(f"conf/{self.uplink}/{name}", wrong)


class SharedServiceRange(unittest.TestCase):
    def setUp(self):
        self.host = hosts.Namespace.new()
        self.addCleanup(self.host.close)

    def test_only_another_cluster_is_reported(self):
        first = real_cluster.Cluster(self.host, self.addCleanup, "--nodes", "2")
        first.pod("a")
        first.stop(signal.SIGKILL)
        first.start()
        second = real_cluster.Cluster(self.host, self.addCleanup)
        eventually(lambda: WARNING in second.log())
        self.assertNotIn(WARNING, first.log())
        first.stop(signal.SIGKILL)
        first.start()
        eventually(lambda: WARNING in first.log())

    def test_a_worker_on_the_servers_machine_is_not_reported(self):
        site = lan.Lan(self.addCleanup)
        server = site.server("s", "--nodes", "1").start()
        server.host.sh("ip address add 192.0.2.9/24 dev eth0")
        worker = site.worker("w")
        worker.host = server.host
        worker.join(server, "--node-ip", "192.0.2.9")
        server.stop()
        server.start()
        worker.stop()
        server.stop()
        self.assertNotIn(WARNING, server.log() + worker.log())


if __name__ == "__main__":
    lan.main()
