"""IPv6 traffic of real pods: on one host with two nodes, and between two hosts."""

import ipaddress
import os
import signal
import socket
import unittest

from support import hosts, image, lan, machines, temporary_directory
from support.hosts import TCP, UDP, EchoServer, eventually, exchange, server_of
from support.real_cluster import PODS, SERVICES, Cluster, host_on_a_lan

DUAL_STACK = ["--cluster-cidr", "10.244.0.0/16,fd00:10:244::/56"]
IPV6_ONLY = ["--cluster-cidr", "fd00:10:244::/56"]
HOST, GATEWAY = "2001:db8::1", "2001:db8::2"
BOTH = {"ipFamilyPolicy": "RequireDualStack"}
IP_FREEBIND = 15


def reaches(client, address, port, name, kind=TCP):
    eventually(lambda: server_of(client.ask(address, port, kind, timeout=0.5)), name,
               what=f"{address} port {port}")


def add_ipv6(host, address):
    host.sh(f"ip address add {address}/64 dev eth0 nodad")


def host_with_ipv6(cleanup):
    host, gateway = host_on_a_lan(cleanup)
    add_ipv6(host, HOST)
    add_ipv6(gateway, GATEWAY)
    cleanup(EchoServer(gateway, "gateway", address="::").close)
    return host, gateway


def serve_ipv6(pod, status, cleanup):
    pod.ipv6 = next(one["ip"] for one in status["podIPs"] if ":" in one["ip"])
    cleanup(EchoServer(pod, pod.name, address="::").close)
    return pod


def start_pod(cluster, name, **options):
    pod = cluster.pod(name, {"app": "web", "at": name}, **options)
    return serve_ipv6(pod, cluster.call("GET", f"{PODS}/{name}")["status"], cluster.cleanup)


class DualStack(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.host, cls.outside = host_with_ipv6(cls.addClassCleanup)
        cls.cluster = Cluster(cls.host, cls.addClassCleanup, "--nodes", "2", *DUAL_STACK)
        cls.near = start_pod(cls.cluster, "near", nodeName="node-0",
                             ports=[{"containerPort": 8080, "hostPort": 8181}])
        cls.far = start_pod(cls.cluster, "far", nodeName="node-1")

    def test_pods_keep_their_address_inside_and_are_masqueraded_outside(self):
        self.assertNotIn("tentative", self.near.sh("ip -6 address show scope global"))
        eventually(lambda: self.near.ask(self.far.ipv6, 8080), ("far", self.near.ipv6))
        eventually(lambda: self.near.ask(self.far.ip, 8080), ("far", self.near.ip))
        eventually(lambda: self.near.ask(GATEWAY, 8080), ("gateway", HOST))
        self.outside.sh(f"ip route add {self.near.ipv6} via {HOST}")
        self.assertEqual(self.outside.ask(self.near.ipv6, 8080, timeout=0.3), "timeout")

    def test_router_advertisements_stay_accepted(self):
        settings = "cd /proc/sys/net/ipv6/conf; cat all/forwarding eth0/accept_ra"
        self.assertEqual(self.host.sh(settings).split(), ["1", "2"])
        self.host.sh("echo 0 > /proc/sys/net/ipv6/conf/all/forwarding")
        eventually(lambda: self.host.sh(settings).split(), ["1", "2"])

    def test_services_and_node_ports_answer_in_both_families(self):
        for name in "near", "far":
            spec = self.cluster.service(name, {"at": name}, type="NodePort", **BOTH)
            self.assertEqual([":" in address for address in spec["clusterIPs"]], [False, True])
            for kind, port in zip((TCP, UDP), spec["ports"], strict=True):
                for address in spec["clusterIPs"]:
                    for client in self.near, self.host:
                        reaches(client, address, 80, name, kind)
                for address in "192.0.2.1", HOST:
                    for client in self.outside, self.host, self.near:
                        reaches(client, address, port["nodePort"], name, kind)
                self.assertEqual(self.near.ask(spec["clusterIPs"][1], 81, kind), "refused")
                # A datagram that the output hook rejects fails in send, with EPERM.
                self.assertEqual(self.host.ask("::1", port["nodePort"], kind),
                                 "refused" if kind == TCP else "unreachable")

    def test_a_host_port_answers_in_both_families(self):
        eventually(lambda: self.outside.ask(HOST, 8181), ("near", GATEWAY))
        eventually(lambda: self.outside.ask("192.0.2.1", 8181), ("near", "192.0.2.2"))

    def test_affinity_and_udp_flows_follow_the_endpoints(self):
        address = self.cluster.service("sticky", {"app": "web"}, sessionAffinity="ClientIP",
                                       ipFamilies=["IPv6"])["clusterIP"]
        eventually(lambda: server_of(self.near.ask(address, 80, UDP, 0.5)) in ("near", "far"))
        chosen = {server_of(self.near.ask(address, 80, UDP)) for _ in range(20)}
        self.assertEqual(len(chosen), 1, chosen)
        other = ({"near", "far"} - chosen).pop()
        with self.near.socket(UDP, 0.5, socket.AF_INET6) as client:
            client.connect((address, 80))
            eventually(lambda: {server_of(exchange(client))}, chosen)
            self.cluster.call("PATCH", f"{SERVICES}/sticky", {"spec": {"selector": {"at": other}}})
            eventually(lambda: server_of(exchange(client)), other)

    def test_a_pod_cannot_use_another_source_address(self):
        with self.far.socket(UDP, 0.5, socket.AF_INET6) as sink:
            sink.bind(("::", 9000))
            reaches(self.near, self.far.ipv6, 8080, "far", UDP)
            # The second is the address of the node's next pod link.
            neighbour = str(ipaddress.ip_address(self.near.ipv6) + 1)
            for source in "fd00:10:244::77", neighbour, self.near.ipv6:
                with self.near.socket(UDP, family=socket.AF_INET6) as client:
                    client.setsockopt(socket.IPPROTO_IP, IP_FREEBIND, 1)
                    client.bind((source, 0))
                    client.sendto(b"?", (self.far.ipv6, 9000))
            self.assertEqual(sink.recvfrom(10)[1][0], self.near.ipv6)
            self.assertRaises(TimeoutError, sink.recv, 10)

    def test_foreign_changes_are_repaired(self):
        address = self.cluster.service("repair", {"at": "far"}, ipFamilies=["IPv6"])["clusterIP"]
        link = self.host.sh(f"ip route get {self.near.ipv6}").split(" dev ")[1].split()[0]
        for damage in ("nft flush ruleset ip6", f"ip -6 route flush dev {link}",
                       f"ip link set {link} down"):
            self.host.sh(damage)
            reaches(self.host, address, 80, "far")
            eventually(lambda: self.near.ask(GATEWAY, 8080, timeout=0.5), ("gateway", HOST))


class OneHost(unittest.TestCase):
    def test_an_ipv6_only_cluster_survives_a_restart_and_leaves_nothing(self):
        host, gateway = host_with_ipv6(self.addCleanup)
        gateway.sh(f"ip route add fd00:10:244::/56 via {HOST}")
        cluster = Cluster(host, self.addCleanup, "--nodes", "2", "--ipv6-routed",
                          "--direct-routing", *IPV6_ONLY)
        self.assertIn("IPv6 pods use the overlay", cluster.log())
        near = start_pod(cluster, "near", nodeName="node-0", serve=())
        far = start_pod(cluster, "far", nodeName="node-1", serve=())
        self.assertEqual(near.sh("ip -4 address show dev eth0"), "")
        address = cluster.service("far", {"at": "far"})["clusterIP"]
        eventually(lambda: near.ask(address, 80), ("far", near.ip))
        eventually(lambda: near.ask(GATEWAY, 8080), ("gateway", near.ip))
        cluster.stop(signal.SIGKILL)
        self.assertEqual(near.ask(address, 80), ("far", near.ip))
        cluster.start()
        address = cluster.service("near", {"at": "near"})["clusterIP"]
        eventually(lambda: far.ask(address, 80), ("near", far.ip))
        self.assertEqual(cluster.call("GET", f"{PODS}/near")["status"]["podIP"], near.ip)
        cluster.stop()
        state = host.sh("nft list tables; ip -6 rule; ip -6 route show table all; ip link")
        self.assertNotRegex(state, "skiff|fwmark|fd00")

    def test_unsuitable_hosts_are_refused(self):
        directory = temporary_directory(self.addCleanup)
        for name, setup, cause in [
                ("off", "echo 1 > /proc/sys/net/ipv6/conf/all/disable_ipv6", "IPv6 is disabled"),
                ("used", "ip route add fd00:10:244:7::/64 dev eth0", "overlaps the host's route")]:
            host, _ = host_on_a_lan(self.addCleanup)
            host.sh(setup)
            server = machines.Server(directory, name, self.addCleanup, command="dev", host=host)
            self.assertIn(cause, server.refusal(*DUAL_STACK))


class TwoHosts(unittest.TestCase):
    def connect(self, ranges, underlay, mtu):
        network = lan.Lan(self.addCleanup)
        a, b = network.host("a"), network.host("b")
        add_ipv6(a, "2001:db8::a")
        add_ipv6(b, "2001:db8::b")
        server = machines.Server(network.directory, "a", self.addCleanup, *ranges, command="dev",
                                 ip=underlay, host=a)
        image.write_image(network.directory / "image.tar")
        server.skiff("image", "load", network.directory / "image.tar")
        api = server.start().api
        self.addCleanup(server.stop)
        worker = machines.Worker(network.directory, "b", self.addCleanup, "--name", "b",
                                 "--stop-pods", host=b).join(server)
        self.addCleanup(worker.stop)
        near, far = (serve_ipv6(network.pod(api, name, node),
                                api.get(f"{PODS}/{name}")["status"], self.addCleanup)
                     for name, node in (("near", "node-0"), ("far", "b")))
        for client, target in (near, far), (far, near):
            eventually(lambda c=client, t=target: c.ask(t.ipv6, 8080), (target.name, client.ipv6))
            eventually(lambda c=client, t=target: c.ask(t.ip, 8080), (target.name, client.ip))
        self.assertIn(f"mtu {mtu} ", far.sh("ip link show eth0"))
        with near.socket(UDP, hosts.PATIENCE, socket.AF_INET6) as client:
            client.sendto(os.urandom(mtu - 48), (far.ipv6, 8080))
            self.assertEqual(client.recv(100).split()[0], b"far")
        spec = api.call("POST", SERVICES, {"metadata": {"name": "far"}, "spec": {
            "type": "NodePort", "selector": {"app": "far"}, "ipFamilies": ["IPv6"],
            "ports": [{"port": 80, "targetPort": 8080, "nodePort": 30080}]}})["spec"]
        for client in near, a:
            reaches(client, spec["clusterIP"], 80, "far")
        reaches(b, "2001:db8::a", 30080, "far")
        reaches(near, "2001:db8::b", 30080, "far")
        addresses = [one["address"] for one in api.get("/api/v1/nodes/b")["status"]["addresses"]]
        self.assertIn("2001:db8::b", addresses)
        with far.socket(TCP, hosts.PATIENCE, hosts.family_of(far.ip)) as client:
            client.connect((api.get(f"{SERVICES}/kubernetes")["spec"]["clusterIP"], 443))

        worker.stop()
        self.assertNotIn("skiff", b.sh("nft list tables"))
        self.assertIn("fd00:10:244:1::/64", a.sh("ip -6 route"))
        api.call("DELETE", "/api/v1/nodes/b")
        eventually(lambda: "fd00:10:244:1::/64" in a.sh("ip -6 route"), False)

    def test_dual_stack_pods_over_ipv4(self):
        self.connect(DUAL_STACK, "192.0.2.1", 1450)

    def test_ipv6_pods_over_ipv6(self):
        self.connect(IPV6_ONLY, "[2001:db8::a]", 1430)


if __name__ == "__main__":
    lan.main()
