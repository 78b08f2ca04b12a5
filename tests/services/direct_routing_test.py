"""`--direct-routing` between hosts in namespaces: a server and a worker on one link, and workers
that must use the overlay."""

import os
import re
import signal
import unittest
import uuid

from support import hosts, image, machines, temporary_directory
from support.hosts import TCP, UDP, EchoServer, Namespace, eventually, exchange, server_of
from support.real_cluster import PODS, SERVICES, Pod, pid_with

STATE = "ip -br link; ip route show table all; ip rule; nft list ruleset"
COUNT_VXLAN = """nft -f - <<END
table ip probe {
  chain in { type filter hook input priority -10; udp dport 4789 counter; }
}
END"""


class DirectRouting(unittest.TestCase):
    def setUp(self):
        self.directory = temporary_directory(self.addCleanup)
        self.router = self.new_host()
        self.router.sh("ip link add lan type bridge; ip address add 192.0.2.254/24 dev lan; "
                       "ip link set lan up; echo 1 > /proc/sys/net/ipv4/ip_forward")
        self.a, self.b = self.host_on_the_lan(1), self.host_on_the_lan(2)
        self.server = machines.Server(self.directory, "a", self.addCleanup, "--direct-routing",
                                      command="dev", ip="192.0.2.1", host=self.a)
        image.write_image(self.directory / "image.tar")
        self.server.skiff("image", "load", self.directory / "image.tar")
        self.api = self.server.start().api
        self.addCleanup(self.server.stop)
        self.untouched = self.b.sh(STATE)
        self.worker = self.join("b", self.b, "--direct-routing")
        self.near, self.far = self.pod("near", "node-0"), self.pod("far", "b")
        eventually(lambda: self.is_direct(self.a, self.far) and self.is_direct(self.b, self.near))

    def new_host(self):
        host = Namespace.new()
        self.addCleanup(host.close)
        host.sh("echo 1 > /proc/sys/net/ipv4/conf/all/rp_filter; "
                "echo 1 > /proc/sys/net/ipv6/conf/default/disable_ipv6")
        return host

    def host_on_the_lan(self, number):
        host = self.new_host()
        self.router.sh(f"ip link add port{number} type veth peer name eth0 netns {host.path}; "
                       f"ip link set port{number} master lan up")
        host.sh(f"ip address add 192.0.2.{number}/24 dev eth0; ip link set eth0 up; "
                "ip route add default via 192.0.2.254")
        eventually(lambda: "state UP" in host.sh("ip link show eth0"))
        return host

    def join(self, name, host, *flags):
        worker = machines.Worker(self.directory, name, self.addCleanup, "--name", name,
                                 "--stop-pods", host=host).join(self.server, *flags)
        self.addCleanup(worker.stop)
        return worker

    def pod(self, name, node):
        marker = uuid.uuid4().hex
        made = image.pod(name, "trap exit TERM; sleep 1000 & wait", nodeName=node)
        made["metadata"]["labels"] = {"app": name}
        made["spec"]["containers"][0]["env"] = [{"name": "MARKER", "value": marker}]
        self.api.call("POST", PODS, made)
        eventually(lambda: self.api.phase(name), "Running")
        pod = Pod(name, eventually(lambda: pid_with(marker)),
                  self.api.get(f"{PODS}/{name}")["status"]["podIP"])
        self.addCleanup(pod.close)
        self.addCleanup(EchoServer(pod, name).close)
        return pod

    @staticmethod
    def is_direct(host, pod):
        return bool(re.search(r"via 192\.0\.2\.\d dev eth0",
                              host.sh(f"ip route get {pod.ip} || true")))

    def assert_connected(self, one, other):
        for client, server in (one, other), (other, one):
            for kind in TCP, UDP:
                eventually(lambda c=client, s=server, k=kind: c.ask(s.ip, 8080, k),
                           (server.name, client.ip))

    def test_a_closed_vxlan_port_is_reported_with_the_remedy(self):
        closed = self.host_on_the_lan(3)
        closed.sh("nft 'add table ip wall; add chain ip wall in { type filter hook input "
                  "priority 0; }; add rule ip wall in udp dport 4789 drop'")
        self.join("c", closed)
        remedy = "Allow UDP port 4789 in both directions between 192.0.2.1 and 192.0.2.3"
        events = "/api/v1/events?fieldSelector=reason=PeerUnreachable"
        eventually(lambda: any(remedy in one["message"] for one in self.api.get(events)["items"]))
        self.assertNotIn("Node b does not answer", self.server.log())

    def test_pods_services_and_node_ports_need_no_encapsulation(self):
        self.assert_connected(self.near, self.far)
        for host in self.a, self.b:
            host.sh(COUNT_VXLAN)
        spec = self.api.call("POST", SERVICES, {"metadata": {"name": "far"}, "spec": {
            "type": "NodePort", "selector": {"app": "far"},
            "ports": [{"name": protocol.lower(), "protocol": protocol, "port": 80,
                       "targetPort": 8080, "nodePort": 30080}
                      for protocol in ("TCP", "UDP")]}})["spec"]
        self.assert_connected(self.near, self.far)
        for kind in TCP, UDP:
            eventually(lambda k=kind: self.near.ask(spec["clusterIP"], 80, k),
                       ("far", self.near.ip))
            for client, address, port in [
                    (self.a, self.far.ip, 8080), (self.a, spec["clusterIP"], 80),
                    (self.router, "192.0.2.1", 30080), (self.router, "192.0.2.2", 30080),
                    (self.near, "192.0.2.2", 30080), (self.far, "192.0.2.1", 30080)]:
                eventually(lambda c=client, to=(address, port, kind): server_of(c.ask(*to)), "far")
        with self.near.socket(UDP) as client:
            client.sendto(os.urandom(8000), (self.far.ip, 8080))  # Fragments of the full size.
            self.assertEqual(client.recv(100).split(), [b"far", self.near.ip.encode()])
        for host in self.a, self.b:
            self.assertIn("packets 0 ", host.sh("nft list table ip probe"))

        # Other traffic is still masqueraded, and other machines still do not reach pods.
        self.addCleanup(EchoServer(self.router, "router").close)
        self.assertEqual(self.far.ask("192.0.2.254", 8080), ("router", "192.0.2.2"))
        self.router.sh(f"ip route add {self.far.ip} via 192.0.2.2")
        self.assertEqual(self.router.ask(self.far.ip, 8080, timeout=0.3), "timeout")

    def test_other_peers_use_the_overlay(self):
        plain, remote = self.host_on_the_lan(3), self.new_host()
        remote.link("198.51.100.1/24", self.router, "198.51.100.254/24")
        remote.sh("ip route add default via 198.51.100.254")
        for name, host, flags in ("plain", plain, []), ("remote", remote, ["--direct-routing"]):
            self.join(name, host, *flags)
            pod = self.pod(name, name)
            self.assert_connected(self.far, pod)
            self.assertIn("dev skiff", self.b.sh(f"ip route get {pod.ip}"))
            self.assertIn("dev skiff", host.sh(f"ip route get {self.far.ip}"))
        self.assertTrue(self.is_direct(self.b, self.near))

    def test_routes_and_rules_are_repaired_and_removed(self):
        subnet = self.api.get("/api/v1/nodes/node-0")["spec"]["podCIDR"]
        flap = "ip link set eth0 down; ip link set eth0 up; ip route add default via 192.0.2.254"
        for damage in f"ip route del {subnet}", "nft flush ruleset", flap:
            self.b.sh(damage)
            self.assert_connected(self.near, self.far)
            self.assertTrue(self.is_direct(self.b, self.near))

        self.worker.stop()
        eventually(lambda: self.b.sh(STATE), self.untouched)
        self.assertIn(self.far.ip.rpartition(".")[0], self.a.sh("nft list sets ip"))
        self.api.call("DELETE", "/api/v1/nodes/b")
        eventually(lambda: self.is_direct(self.a, self.far), False)
        self.assertNotIn(self.far.ip.rpartition(".")[0], self.a.sh("nft list sets ip"))

    def test_a_connection_survives_restarts_that_change_the_option(self):
        self.assert_connected(self.near, self.far)
        stream = self.enterContext(self.near.socket(timeout=hosts.PATIENCE))
        stream.connect((self.far.ip, 8080))
        for flags in ["--direct-routing"], [], ["--direct-routing"]:
            self.worker.stop(signal.SIGKILL)
            self.assertEqual(self.near.ask(self.far.ip, 8080), ("far", self.near.ip))
            self.worker.start(*flags)
            eventually(lambda: self.is_direct(self.a, self.far), bool(flags))
            eventually(lambda: self.is_direct(self.b, self.near), bool(flags))
            self.assert_connected(self.near, self.far)
            self.assertEqual(exchange(stream), ("far", self.near.ip))


if __name__ == "__main__":
    hosts.main()
