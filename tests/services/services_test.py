"""Service traffic on a cluster with two nodes on one host."""

import signal
import unittest

from support import hosts
from support.hosts import TCP, UDP, EchoServer, eventually, exchange, server_of
from support.real_cluster import PODS, SERVICES, Cluster, host_on_a_lan


def node_port(spec, kind):
    return spec["ports"][0 if kind == TCP else 1]["nodePort"]


def reaches(client, address, port, name, kind=TCP):
    eventually(lambda: server_of(client.ask(address, port, kind, timeout=0.5)), name)


def servers(client, address, port, kind=TCP, tries=40):
    return {server_of(client.ask(address, port, kind)) for _ in range(tries)}


class Services(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.host, cls.outside = host_on_a_lan(cls.addClassCleanup)
        cls.cluster = cluster = Cluster(cls.host, cls.addClassCleanup, "--nodes", "2")
        cls.client = cluster.pod("client", nodeName="node-0")
        cls.near = cluster.pod("near", {"app": "web", "at": "near"}, nodeName="node-0",
                               ports=[{"name": "http", "containerPort": 8080}])
        cls.far = cluster.pod("far", {"app": "web", "at": "far"}, nodeName="node-1",
                              ports=[{"name": "http", "containerPort": 9090}], serve=(8080, 9090))

    def test_connections_are_spread_over_the_endpoints(self):
        address = self.cluster.service("web", {"app": "web"})["clusterIP"]
        for client in self.client, self.host:
            for kind in TCP, UDP:
                eventually(lambda c=client, k=kind: servers(c, address, 80, k), {"near", "far"})

    def test_servers_see_the_address_of_the_client_pod(self):
        for name in "near", "far":
            address = self.cluster.service(name, {"at": name})["clusterIP"]
            eventually(lambda a=address: self.client.ask(a, 80), (name, self.client.ip))
        self.assertEqual(self.client.ask(self.far.ip, 8080), ("far", self.client.ip))

    def test_the_nodes_of_one_host_are_joined_by_vxlan(self):
        node = self.cluster.node_namespace()
        self.assertIn("dev vxlan0", node.sh(f"ip route get {self.far.ip}"))
        with self.client.socket(UDP) as client:
            client.connect((self.far.ip, 8080))
            client.send(b"x" * 1472)
            self.assertEqual(client.recv(100).split()[0], b"far")

    def test_a_named_port_differs_from_pod_to_pod(self):
        spec = self.cluster.service("named", {"app": "web"},
                                    ports=[{"port": 81, "targetPort": "http"}])
        eventually(lambda: servers(self.client, spec["clusterIP"], 81), {"near", "far"})

    def test_a_pod_reaches_itself_through_its_service(self):
        address = self.cluster.service("hairpin", {"at": "near"})["clusterIP"]
        for kind in TCP, UDP:
            reaches(self.near, address, 80, "near", kind)

    def test_no_endpoints_and_wrong_ports_are_refused(self):
        empty = self.cluster.service("empty", {"app": "none"}, type="NodePort")
        for kind in TCP, UDP:
            for client in self.client, self.host:
                reaches(client, empty["clusterIP"], 80, "refused", kind)
                self.assertEqual(client.ask(empty["clusterIP"], 81, kind), "refused")
            reaches(self.outside, "192.0.2.1", node_port(empty, kind), "refused", kind)

    def test_a_node_port_answers_on_every_address_of_the_host(self):
        for name in "near", "far":
            spec = self.cluster.service(f"port-{name}", {"at": name}, type="NodePort")
            nodes = [self.cluster.node_address(node) for node in ("node-0", "node-1")]
            for kind in TCP, UDP:
                port = node_port(spec, kind)
                reaches(self.outside, "192.0.2.1", port, name, kind)
                for address in "127.0.0.1", "192.0.2.1", *nodes:
                    reaches(self.host, address, port, name, kind)
                for address in "192.0.2.1", *nodes:
                    reaches(self.client, address, port, name, kind)

    def test_a_node_port_that_is_taken_is_reported_and_retried(self):
        # The Services of the other tests have random node ports.
        allocated = {port.get("nodePort")
                     for service in self.cluster.call("GET", "/api/v1/services")["items"]
                     for port in service["spec"].get("ports", [])}
        free = next(port for port in range(30077, 30200) if port not in allocated)
        other = EchoServer(self.host, "other", [free])
        self.cluster.service("taken", {"at": "near"}, type="NodePort",
                             ports=[{"port": 80, "targetPort": 8080, "nodePort": free}])
        self.assertIn(f"0.0.0.0:{free}/TCP",
                      eventually(lambda: self.cluster.events("PortUnavailable"))[0])
        self.assertEqual(self.outside.ask("192.0.2.1", free).server, "other")
        other.close()
        reaches(self.outside, "192.0.2.1", free, "near")

    def test_local_traffic_policies_use_the_nodes_own_endpoints(self):
        local = {"type": "NodePort", "externalTrafficPolicy": "Local",
                 "internalTrafficPolicy": "Local"}
        both = self.cluster.service("local", {"app": "web"}, **local)
        eventually(lambda: self.outside.ask("192.0.2.1", node_port(both, TCP)),
                   ("near", "192.0.2.2"))
        reaches(self.far, both["clusterIP"], 80, "far")
        self.assertEqual(servers(self.client, both["clusterIP"], 80), {"near"})
        self.assertEqual(servers(self.outside, "192.0.2.1", node_port(both, TCP)), {"near"})
        remote = self.cluster.service("local-far", {"at": "far"}, **local)
        reaches(self.far, remote["clusterIP"], 80, "far")
        reaches(self.client, remote["clusterIP"], 80, "timeout")
        reaches(self.outside, "192.0.2.1", node_port(remote, TCP), "timeout")

    def test_an_external_ip_is_served(self):
        self.outside.sh("ip route add 198.51.100.7 via 192.0.2.1")
        self.cluster.service("external", {"at": "far"}, externalIPs=["198.51.100.7"])
        for client in self.outside, self.host, self.client:
            reaches(client, "198.51.100.7", 80, "far")

    def test_an_endpoint_on_the_host_may_listen_at_the_external_ip(self):
        self.addCleanup(EchoServer(self.host, "host", [8081]).close)
        spec = self.cluster.service("on-host", externalIPs=["192.0.2.1"], ports=[{"port": 8081}])
        self.cluster.call("POST", "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices", {
            "metadata": {"name": "on-host", "labels": {"kubernetes.io/service-name": "on-host"}},
            "addressType": "IPv4", "ports": [{"name": "", "port": 8081}],
            "endpoints": [{"addresses": ["192.0.2.1"]}]})
        reaches(self.client, spec["clusterIP"], 8081, "host")
        for client in self.outside, self.host, self.client:
            reaches(client, "192.0.2.1", 8081, "host")

    def test_host_ports_come_and_go_with_their_pod(self):
        self.cluster.pod("published", nodeName="node-0", ports=[
            {"containerPort": 8080, "hostPort": 7001},
            {"containerPort": 8080, "hostPort": 7001, "protocol": "UDP"},
            {"containerPort": 8080, "hostPort": 7002, "hostIP": "127.0.0.1"}])
        for kind in TCP, UDP:
            reaches(self.outside, "192.0.2.1", 7001, "published", kind)
        reaches(self.host, "127.0.0.1", 7002, "published")
        self.assertEqual(self.outside.ask("192.0.2.1", 7002), "refused")
        self.cluster.call("DELETE", f"{PODS}/published")
        reaches(self.outside, "192.0.2.1", 7001, "refused")

    def test_affinity_holds_until_its_endpoint_leaves_and_across_a_restart(self):
        pods = {name: self.cluster.pod(name, {"app": "sticky"}) for name in ("s1", "s2", "s3")}
        address = self.cluster.service("sticky", {"app": "sticky"})["clusterIP"]
        eventually(lambda: servers(self.client, address, 80), set(pods))
        self.cluster.call("PATCH", f"{SERVICES}/sticky", {"spec": {"sessionAffinity": "ClientIP"}})
        eventually(lambda: len(servers(self.client, address, 80)), 1)
        (first,) = servers(self.client, address, 80)
        self.cluster.relabel(pods[first], app="gone")
        eventually(lambda: first not in servers(self.client, address, 80))
        (second,) = servers(self.client, address, 80)
        self.cluster.stop(signal.SIGKILL)
        self.assertEqual(servers(self.client, address, 80), {second})
        self.cluster.start()
        listed = self.cluster.node_namespace().sh("nft list table ip skiff")
        self.assertRegex(listed, rf"{self.client.ip} \. {address} \. tcp \. 80 .*{pods[second].ip}")
        self.assertEqual(servers(self.client, address, 80), {second})

    def test_affinity_to_the_only_endpoint_holds_when_another_is_added(self):
        first = self.cluster.pod("a1", {"app": "grown"})
        second = self.cluster.pod("a2")
        address = self.cluster.service("grown", {"app": "grown"},
                                       sessionAffinity="ClientIP")["clusterIP"]
        # Each port has its own affinity, so without it one of them would move.
        ports = range(100, 120)
        self.cluster.call("PATCH", f"{SERVICES}/grown", {"spec": {"ports": [
            {"name": f"p{port}", "port": port, "targetPort": 8080} for port in ports]}})
        for port in ports:
            reaches(self.client, address, port, first.name)
        self.cluster.relabel(second, app="grown")
        node = self.cluster.node_namespace()
        eventually(lambda: f": {second.ip} . 8080" in node.sh("nft list map ip skiff endpoints"))
        self.assertEqual({self.client.ask(address, port).server for port in ports}, {first.name})

    def test_a_udp_client_that_keeps_its_socket_follows_the_endpoints(self):
        one, two = (self.cluster.pod(name) for name in ("u1", "u2"))
        clients = [self.client.socket(UDP, 0.2), self.outside.socket(UDP, 0.2)]
        for client, target in zip(clients, [("10.96.0.77", 80), ("192.0.2.1", 30078)]):
            self.addCleanup(client.close)
            client.connect(target)
            exchange(client)
        self.cluster.service("udp", {"app": "udp"}, type="NodePort", clusterIP="10.96.0.77", ports=[
            {"protocol": "UDP", "port": 80, "targetPort": 8080, "nodePort": 30078}])

        def all_get(wanted):
            for client in clients:
                eventually(lambda c=client: server_of(exchange(c)), wanted)

        self.cluster.relabel(one, app="udp")
        all_get("u1")
        self.cluster.relabel(two, app="udp")
        self.cluster.relabel(one, app="gone")
        all_get("u2")
        self.cluster.call("DELETE", f"{SERVICES}/udp")
        all_get("refused")

    def test_a_terminating_endpoint_serves_when_no_other_is_ready(self):
        address = self.cluster.service("manual")["clusterIP"]
        slices = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices"
        leaving = {"addresses": [self.near.ip],
                   "conditions": {"ready": False, "serving": True, "terminating": True}}
        self.cluster.call("POST", slices, {
            "metadata": {"name": "manual", "labels": {"kubernetes.io/service-name": "manual"}},
            "addressType": "IPv4", "ports": [{"name": "tcp", "port": 8080}],
            "endpoints": [leaving, {"addresses": ["192.0.2.2"]}]})
        reaches(self.client, address, 80, "gateway")
        self.assertEqual(servers(self.client, address, 80), {"gateway"})
        self.cluster.call("PATCH", f"{slices}/manual", {"endpoints": [leaving]})
        reaches(self.client, address, 80, "near")

    def test_the_longest_names_work(self):
        spec = self.cluster.service("n" * 63, {"at": "near"},
                                    ports=[{"name": "p" * 63, "port": 80, "targetPort": 8080}])
        reaches(self.client, spec["clusterIP"], 80, "near")

    def test_pods_reach_what_the_host_reaches_but_not_the_reverse(self):
        for pod in self.client, self.far:
            for kind in TCP, UDP:
                self.assertEqual(pod.ask("192.0.2.2", 8080, kind), ("gateway", "192.0.2.1"))
        self.outside.sh(f"ip route add {self.near.ip} via 192.0.2.1")
        self.assertEqual(self.outside.ask(self.near.ip, 8080, timeout=0.5), "timeout")

    def test_a_pod_finds_a_service_by_name(self):
        address = self.cluster.service("by-name", {"at": "far"})["clusterIP"]
        reaches(self.client, address, 80, "far")
        said = self.cluster.output_of("asker", "(echo; sleep 1) | busybox nc by-name 80")
        self.assertEqual(said.split()[0], "far")

    def test_the_host_and_pods_reach_the_api_service(self):
        for client in self.host, self.client, self.far:
            with client.socket() as plain:
                plain.connect(("10.96.0.1", 443))
                self.cluster.tls.wrap_socket(plain, server_hostname="kubernetes.default").close()

    def test_deleted_rules_links_and_routes_come_back(self):
        spec = self.cluster.service("repaired", {"at": "far"}, type="NodePort")
        node = self.cluster.node_namespace()
        link = self.host.sh("ip -o route get 10.96.0.1").split(" dev ")[1].split()[0]
        for place, damage in [(self.host, "nft flush ruleset"), (node, "nft flush ruleset"),
                              (node, "nft flush map ip skiff endpoints"),
                              (node, "ip link del vxlan0"), (node, "ip link set vxlan0 down"),
                              (self.host, f"ip route flush dev {link}"),
                              (self.host, f"ip link del {link}")]:
            with self.subTest(damage):
                reaches(self.outside, "192.0.2.1", node_port(spec, TCP), "far")
                place.sh(damage)
                reaches(self.outside, "192.0.2.1", node_port(spec, TCP), "far")
                reaches(self.client, spec["clusterIP"], 80, "far")
                reaches(self.client, "192.0.2.2", 8080, "gateway")

    def test_a_deleted_routing_rule_comes_back(self):
        before = set(self.host.sh("ip rule").splitlines())
        self.host.sh("ip rule del priority 32000")
        eventually(lambda: set(self.host.sh("ip rule").splitlines()), before)

    def test_traffic_flows_while_skiff_is_down(self):
        spec = self.cluster.service("durable", {"at": "far"}, type="NodePort")
        reaches(self.client, spec["clusterIP"], 80, "far")
        reaches(self.host, "127.0.0.1", node_port(spec, TCP), "far")
        with self.client.socket() as stream:
            stream.connect((spec["clusterIP"], 80))
            self.cluster.stop(signal.SIGKILL)
            try:
                self.assertEqual(self.client.ask(spec["clusterIP"], 80).server, "far")
                self.assertEqual(self.host.ask("127.0.0.1", node_port(spec, TCP)).server, "far")
                self.assertEqual(exchange(stream).server, "far")
            finally:
                self.cluster.start()
            self.assertEqual(exchange(stream).server, "far")


if __name__ == "__main__":
    hosts.main()
