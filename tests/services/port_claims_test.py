"""Published ports take neither another's traffic nor all of Skiff's open files."""

import contextlib
import os
import resource
import unittest

from support import hosts, lan
from support.hosts import TCP, UDP, EchoServer, eventually, server_of
from support.real_cluster import PODS, SERVICES, Cluster, host_on_a_lan

OPEN_FILES = 512


def reaches(client, address, port, name, kind=TCP):
    eventually(lambda: server_of(client.ask(address, port, kind, timeout=0.5)), name)


def host_port(port, address="", protocol="TCP"):
    return {"containerPort": 8080, "hostPort": port, "hostIP": address, "protocol": protocol}


class PortClaims(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.host, cls.outside = host_on_a_lan(cls.addClassCleanup)
        cls.host.sh("echo 1 > /proc/sys/net/ipv4/ip_nonlocal_bind")
        cls.cluster = cluster = Cluster(cls.host, cls.addClassCleanup, "--nodes", "2")
        resource.prlimit(cluster.process.pid, resource.RLIMIT_NOFILE, (OPEN_FILES, OPEN_FILES))
        cls.client = cluster.pod("client", nodeName="node-0")
        cls.near = cluster.pod("near", {"app": "near"}, nodeName="node-0")
        cls.far = cluster.pod("far", nodeName="node-1")
        cls.service = cluster.service("near", {"app": "near"}, type="NodePort")

    def await_event(self, reason, *parts):
        eventually(lambda: any(all(part in message for part in parts)
                               for message in self.cluster.events(reason)))

    def publish(self, name, *ports):
        self.cluster.pod(name, nodeName="node-0", ports=ports)
        self.addCleanup(self.cluster.call, "DELETE", f"{PODS}/{name}")

    def open_files(self):
        return len(os.listdir(f"/proc/{self.cluster.process.pid}/fd"))

    def test_a_host_ip_must_be_the_nodes(self):
        self.addCleanup(EchoServer(self.host, "host").close)
        other_node = self.cluster.node_address("node-1")
        taken = {(self.near.ip, 8080): "near", (self.far.ip, 8080): "far",
                 ("192.0.2.2", 8080): "gateway", (other_node, 8080): "host",
                 ("192.0.2.1", 8080): "host", (self.service["clusterIP"], 81): "refused"}
        for index, (address, port) in enumerate(taken):
            self.publish(f"taker{index}", host_port(port, address))
            self.await_event("PortUnavailable", f"{address}:{port}/TCP")
        for (address, port), name in taken.items():
            for client in self.client, self.host:
                self.assertEqual(server_of(client.ask(address, port)), name, address)

    def test_a_host_port_follows_its_address(self):
        self.publish("late", host_port(7000, "192.0.2.9"))
        self.await_event("PortUnavailable", "192.0.2.9:7000", "does not have that address")
        self.host.sh("ip address add 192.0.2.9/32 dev eth0")
        for client in self.outside, self.client:
            reaches(client, "192.0.2.9", 7000, "late")
        self.host.sh("ip address del 192.0.2.9/32 dev eth0")
        self.outside.sh("ip address add 192.0.2.9/32 dev eth0")
        reaches(self.client, "192.0.2.9", 7000, "refused")

    def test_a_host_port_does_not_take_a_node_port(self):
        node = self.cluster.node_address()
        tcp, udp = (port["nodePort"] for port in self.service["ports"])
        reaches(self.client, node, tcp, "near")
        self.publish("second", host_port(tcp), host_port(udp, node, "UDP"))
        for frontend in f"0.0.0.0:{tcp}/TCP", f"{node}:{udp}/UDP":
            self.await_event("PortUnavailable", frontend, "services/default/near")
        for client in self.client, self.host:
            for port, kind in (tcp, TCP), (udp, UDP):
                self.assertEqual(server_of(client.ask(node, port, kind)), "near")

    def test_an_external_ip_does_not_take_a_pods_address(self):
        self.cluster.service("taker", {"app": "near"}, externalIPs=[self.far.ip],
                             ports=[{"port": 8080}])
        self.addCleanup(self.cluster.call, "DELETE", f"{SERVICES}/taker")
        self.await_event("PortUnavailable", f"{self.far.ip}:8080", "range of pods")
        self.assertEqual(server_of(self.client.ask(self.far.ip, 8080)), "far")

    def test_more_ports_than_open_files(self):
        ports = range(10000, 10000 + 2 * OPEN_FILES)
        self.publish("range", *(host_port(port, protocol="UDP") for port in ports))
        self.await_event("PortNotReserved", "ulimit -n")
        self.publish("small", host_port(7001))
        for port in ports[0], ports[-1]:
            reaches(self.outside, "192.0.2.1", port, "range", UDP)
        reaches(self.outside, "192.0.2.1", 7001, "small")
        with self.host.socket() as other:
            self.assertRaises(OSError, other.bind, ("0.0.0.0", 7001))
        self.assertLess(self.open_files(), OPEN_FILES // 2)

    def test_more_health_checks_than_their_share_of_files(self):
        for index in range(6):
            self.cluster.service(f"checked{index}", {"app": "near"}, type="LoadBalancer",
                                 externalTrafficPolicy="Local", ports=[{"port": 9000 + index}])
            self.addCleanup(self.cluster.call, "DELETE", f"{SERVICES}/checked{index}")
        self.await_event("PortUnavailable", "health check", "ulimit -n")

    def test_more_dns_connections_than_open_files(self):
        with contextlib.ExitStack() as stack:
            for _ in range(OPEN_FILES):
                stack.enter_context(self.client.socket(timeout=30)).connect(("10.96.0.10", 53))
            eventually(lambda: lan.resolve(self.client, "near.default.svc.cluster.local", TCP),
                       self.service["clusterIP"])
            self.assertLess(self.open_files(), OPEN_FILES // 2)


if __name__ == "__main__":
    hosts.main()
