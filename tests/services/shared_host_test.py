"""Skiff beside other things on one host: other clusters, firewalls, routes, an earlier version."""

import ipaddress
import signal
import subprocess
import unittest

from support import SKIFF, hosts
from support.hosts import Namespace, eventually, exchange, server_of
from support.real_cluster import Cluster, host_on_a_lan

STATE = "ip -br link; ip route show table all; ip rule; nft list ruleset"


def fnv1a(text):
    value = 0xcbf29ce484222325
    for byte in text.encode():
        value = (value ^ byte) * 0x100000001b3 % 2**64
    return value


class SharedHost(unittest.TestCase):
    def setUp(self):
        self.host, self.outside = host_on_a_lan(self.addCleanup)

    def test_two_clusters_with_the_same_cluster_ip_do_not_interfere(self):
        clusters = {name: Cluster(self.host, self.addCleanup) for name in ("one", "two")}
        for name, cluster in clusters.items():
            pod = cluster.pod(name, {"app": "web"})
            cluster.service("web", {"app": "web"}, clusterIP="10.96.0.50", type="NodePort",
                            ports=[{"port": 80, "targetPort": 8080, "nodePort": 30050}])
            eventually(lambda p=pod: server_of(p.ask("10.96.0.50", 80)), name)
        script = "(echo; sleep 0.5) | /bin/busybox nc 10.96.0.50 80"
        for name, cluster in clusters.items():
            self.assertEqual(cluster.output_of("host", script, hostNetwork=True).split()[0], name)
            said = cluster.output_of("process", script, runtimeClassName="process")
            self.assertEqual(said.split()[0], name)
            self.assertEqual(self.host.ask(cluster.node_address(), 30050).server, name)
        self.assertEqual(self.host.ask("10.96.0.50", 80).server, "one")
        clusters["one"].stop()
        self.assertEqual(self.host.ask("10.96.0.50", 80).server, "two")
        eventually(lambda: server_of(self.outside.ask("192.0.2.1", 30050)), "two")

    def test_a_forward_drop_policy_costs_only_what_check_names(self):
        self.host.sh("iptables-nft -P FORWARD DROP")
        cluster = Cluster(self.host, self.addCleanup, "--nodes", "2")
        client = cluster.pod("client", nodeName="node-0")
        cluster.pod("far", {"app": "web"}, nodeName="node-1")
        spec = cluster.service("web", {"app": "web"}, type="NodePort")
        eventually(lambda: client.ask(spec["clusterIP"], 80), ("far", client.ip))
        self.assertEqual(self.host.ask("127.0.0.1", spec["ports"][0]["nodePort"]).server, "far")
        self.assertEqual(client.ask("192.0.2.2", 8080, timeout=0.5), "timeout")
        self.assertIn("FORWARD", cluster.log())
        lines = self.host.sh(f"{SKIFF} check || true").splitlines()
        (remedy,) = [line.split("remedy: ")[1] for line in lines if "iptables -I FORWARD" in line]
        self.host.sh(remedy.replace("iptables", "iptables-nft"))
        self.assertEqual(client.ask("192.0.2.2", 8080).server, "gateway")
        self.assertEqual(self.outside.ask("192.0.2.1", spec["ports"][0]["nodePort"]).server, "far")
        self.assertNotIn("iptables -I", self.host.sh(f"{SKIFF} check || true"))

    def test_stopping_leaves_the_host_as_it_was(self):
        self.host.sh("sysctl -qw net.ipv6.conf.all.disable_ipv6=1")
        before = self.host.sh(STATE)
        cluster = Cluster(self.host, self.addCleanup, "--nodes", "2")
        cluster.pod("web", {"app": "web"})
        port = cluster.service("web", {"app": "web"}, type="NodePort")["ports"][0]["nodePort"]
        eventually(lambda: server_of(self.outside.ask("192.0.2.1", port)), "web")
        self.assertNotEqual(self.host.sh(STATE), before)
        self.assertEqual(cluster.stop(), 0)
        self.assertEqual(self.host.sh(STATE), before)

    def test_the_ranges_are_options(self):
        cluster = Cluster(self.host, self.addCleanup, "--cluster-cidr", "172.30.4.0/22",
                          "--service-cidr", "172.31.0.0/24")
        pod = cluster.pod("web", {"app": "web"})
        self.assertEqual(pod.ip, "172.30.4.2")
        address = cluster.service("web", {"app": "web"})["clusterIP"]
        self.assertIn(ipaddress.ip_address(address), ipaddress.ip_network("172.31.0.0/24"))
        eventually(lambda: server_of(self.host.ask(address, 80)), "web")

    def test_a_pod_range_that_overlaps_the_lan_is_refused(self):
        self.host.sh("sysctl -qw net.ipv6.conf.all.disable_ipv6=1")
        before = self.host.sh(STATE)
        with self.host.entered():
            refused = subprocess.run(
                [SKIFF, "dev", "--cluster-cidr", "192.0.0.0/16", "--listen", "127.0.0.1:0",
                 "--kubeconfig", "/dev/null"], capture_output=True, text=True, timeout=30,
                check=False)
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("overlaps the host's route to 192.0.2.0/24 on eth0", refused.stderr)
        self.assertEqual(self.host.sh(STATE), before)

    def test_a_host_without_a_default_route_reaches_cluster_ips(self):
        alone = Namespace.new()
        self.addCleanup(alone.close)
        cluster = Cluster(alone, self.addCleanup)
        cluster.pod("web", {"app": "web"})
        address = cluster.service("web", {"app": "web"})["clusterIP"]
        eventually(lambda: server_of(alone.ask(address, 80)), "web")

    def test_pods_on_the_bridge_of_version_0_1_keep_their_addresses_and_connections(self):
        cluster = Cluster(self.host, self.addCleanup)
        pod = cluster.pod("old", {"app": "web"})
        gateway = cluster.node_address()
        link = self.host.sh(f"ip -o route get {pod.ip}").split(" dev ")[1].split()[0]
        cluster.stop(signal.SIGKILL)
        # What version 0.1 leaves in the kernel and in the node's directory.
        bridge = f"s{fnv1a(str(cluster.directory / 'data')) & 0xfffff:05x}n0"
        pod.sh("ip link del eth0")
        self.host.sh(f"""
            ip link del {link}; nft flush ruleset; umount /run/{link}.netns
            rm /run/{link}.* {cluster.directory}/data/nodes/node-0/pod-subnet
            ip link add {bridge} up type bridge; ip address add {gateway}/24 dev {bridge}
            ip link add {bridge}p2 up master {bridge} type veth peer name eth0 netns {pod.path}""")
        pod.sh(f"ip address add {pod.ip}/24 dev eth0; ip link set eth0 up; "
               f"ip route add default via {gateway}")
        with self.host.socket(timeout=10) as stream:
            stream.connect((pod.ip, 8080))
            cluster.start()
            self.assertEqual(exchange(stream), ("old", gateway))
        self.assertNotIn(bridge, self.host.sh("ip link"))
        address = cluster.service("web", {"app": "web"})["clusterIP"]
        eventually(lambda: server_of(pod.ask(address, 80)), "old")


if __name__ == "__main__":
    hosts.main()
