"""NetworkPolicy on two nodes of one host, and on a worker."""

import concurrent.futures
import signal
import unittest

from support import image, lan
from support.hosts import TCP, UDP, Answer, EchoServer, eventually, exchange
from support.real_cluster import PODS, Cluster, host_on_a_lan

POLICIES = "/apis/networking.k8s.io/v1/namespaces/default/networkpolicies"
BOTH = ["Ingress", "Egress"]
DROPPED_AFTER = 0.25  # Seconds. A slow answer only makes `expect` try again.


def labels(**wanted):
    return {"matchLabels": wanted}


def namespace(name):
    return {"matchLabels": {"kubernetes.io/metadata.name": name}}


def expect(allowed=(), dropped=()):
    """Waits until only the allowed probes, (client, address, port[, kind]), get an answer."""
    probes = [*allowed, *dropped]

    def wrong():
        with concurrent.futures.ThreadPoolExecutor(len(probes)) as pool:
            answers = pool.map(lambda p: p[0].ask(*p[1:], timeout=DROPPED_AFTER), probes)
        return [(getattr(probe[0], "name", "host"), *probe[1:], answer)
                for probe, answer in zip(probes, answers)
                if not (isinstance(answer, Answer) if probe in allowed else answer == "timeout")]

    eventually(wrong, [])


def resolves(pod):
    return [lan.resolve(pod, "kubernetes.default.svc.cluster.local", kind) for kind in (UDP, TCP)]


def connects(client, address, port):
    with client.socket(timeout=DROPPED_AFTER) as probe:
        return probe.connect_ex((address, port)) == 0


class TwoNodes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.host, cls.outside = host_on_a_lan(cls.addClassCleanup)
        cls.cluster = cluster = Cluster(cls.host, cls.addClassCleanup, "--nodes", "2")
        cluster.call("POST", "/api/v1/namespaces",
                     {"metadata": {"name": "other", "labels": {"team": "blue"}}})
        served = (8080, 8081, 8300, 8301)
        cls.web = cluster.pod("web", {"app": "web"}, [{"name": "http", "containerPort": 8081}],
                              served, nodeName="node-0")
        cls.near = cluster.pod("near", {"app": "client"}, nodeName="node-0")
        cls.far = cluster.pod("far", {"app": "client"}, [{"name": "http", "containerPort": 8300}],
                              served, nodeName="node-1")
        cls.alien = cluster.pod("alien", {"app": "client"}, name_space="other", nodeName="node-1",
                                automountServiceAccountToken=False)
        cls.service = cluster.service("web", {"app": "web"}, type="NodePort")
        cls.node_port = cls.service["ports"][0]["nodePort"]

    def tearDown(self):
        self.cluster.call("DELETE", POLICIES)
        expect([(self.near, self.web.ip, 8080), (self.web, self.far.ip, 8080)])

    def policy(self, name, selected, **spec):
        self.cluster.call("POST", POLICIES, {"metadata": {"name": name},
                                             "spec": {"podSelector": selected, **spec}})

    def test_deny_all_blocks_everything_but_the_node_and_the_pod_itself(self):
        self.policy("deny", labels(app="web"), policyTypes=BOTH)
        web, cluster_ip = self.web.ip, self.service["clusterIP"]
        expect(allowed=[(self.host, web, 8080), (self.web, cluster_ip, 80),
                        (self.near, self.far.ip, 8080), (self.near, "192.0.2.2", 8080)],
               dropped=[(self.near, web, 8080), (self.far, web, 8080, UDP),
                        (self.far, cluster_ip, 80), (self.outside, "192.0.2.1", self.node_port),
                        (self.near, "192.0.2.1", self.node_port),  # Masqueraded as the node.
                        (self.web, self.near.ip, 8080), (self.web, "192.0.2.2", 8080, UDP)])
        self.assertFalse(connects(self.web, "10.96.0.1", 443))
        self.assertFalse(connects(self.web, "10.96.0.10", 53))

    def test_a_pod_is_not_taken_for_the_ingress_proxy_at_a_published_port(self):
        self.host.sh("ip address replace 198.51.100.1/32 dev lo")
        self.cluster.service("balanced", {"app": "web"}, type="LoadBalancer",
                             ports=[{"port": 7100, "targetPort": 8080}])
        self.cluster.pod("published", {"role": "published"}, nodeName="node-0",
                         ports=[{"containerPort": 8080, "hostPort": 7101}])
        ports = [(address, port) for address in ("192.0.2.1", "198.51.100.1")
                 for port in (self.node_port, 7100, 7101)]
        probes = [(client, *port) for client in (self.near, self.alien) for port in ports]
        expect(probes)
        self.policy("proxy", {}, ingress=[{"from": [{
            "namespaceSelector": namespace("kube-system"),
            "podSelector": labels(**{"k8s-app": "skiff-ingress"})}]}])
        expect([(self.host, self.far.ip, 8080)], probes)

    def test_selectors_follow_labels(self):
        self.policy("clients", labels(app="web"),
                    ingress=[{"from": [{"podSelector": labels(app="client")}]}])
        self.policy("blue", labels(app="web"), ingress=[{
            "ports": [{"port": 8081}],
            "from": [{"namespaceSelector": labels(team="blue"), "podSelector": {}}]}])
        web = self.web.ip
        expect([(self.near, web, 8080), (self.far, self.service["clusterIP"], 80, UDP),
                (self.alien, web, 8081)], [(self.alien, web, 8080), (self.alien, web, 8081, UDP)])
        self.cluster.relabel(self.far, app="stranger")
        self.addCleanup(self.cluster.relabel, self.far, app="client")
        self.cluster.call("PATCH", "/api/v1/namespaces/other",
                          {"metadata": {"labels": {"team": "red"}}})
        expect([(self.near, web, 8080)], [(self.far, web, 8080), (self.alien, web, 8081)])

    def test_named_ports_and_ranges(self):
        self.policy("out", labels(app="client"), policyTypes=["Egress"], egress=[
            {"ports": [{"port": "http"}, {"protocol": "UDP", "port": 8081, "endPort": 8300}]}])
        web, far = self.web.ip, self.far.ip
        expect([(self.near, web, 8081), (self.near, far, 8300), (self.near, web, 8081, UDP),
                (self.near, web, 8300, UDP)],
               [(self.near, web, 8300), (self.near, far, 8081), (self.near, web, 8080, UDP),
                (self.near, web, 8301, UDP)])
        self.policy("in", {}, ingress=[{"ports": [{"port": "http"}]}])
        expect([(self.alien, web, 8081), (self.alien, far, 8300)],
               [(self.alien, web, 8300), (self.alien, far, 8081)])

    def test_an_exception_belongs_to_its_own_block(self):
        def block(cidr, *holes):
            return {"ipBlock": {"cidr": cidr, "except": holes}}

        self.policy("blocks", labels(app="web"), policyTypes=["Egress"], egress=[
            {"to": [block("0.0.0.0/0", "10.0.0.0/8", "10.0.0.0/9", "192.0.2.2/31"), block("::/0")]},
            {"to": [block("192.0.2.0/24"), block("192.0.2.0/25"), block(f"{self.far.ip}/32")],
             "ports": [{"port": 8080}]}])
        expect([(self.web, "192.0.2.2", 8080), (self.web, self.far.ip, 8080)],
               [(self.web, "192.0.2.2", 8080, UDP), (self.web, self.far.ip, 8081),
                (self.web, self.near.ip, 8080)])
        listed = self.cluster.node_namespace().sh("nft list table ip skiff-policy")
        self.assertIn(self.far.ip, listed)

    def test_dns_and_the_api_can_be_allowed(self):
        self.policy("dns", labels(app="web"), policyTypes=["Egress"], egress=[{
            "to": [{"namespaceSelector": namespace("kube-system"),
                    "podSelector": labels(**{"k8s-app": "kube-dns"})}],
            "ports": [{"port": 53, "protocol": "UDP"}, {"port": "dns-tcp"}]}])
        expect(dropped=[(self.web, self.near.ip, 8080)])
        self.assertFalse(connects(self.web, "10.96.0.1", 443))
        eventually(lambda: resolves(self.web), ["10.96.0.1"] * 2)
        self.policy("api", labels(app="web"), policyTypes=["Egress"], egress=[
            {"to": [{"ipBlock": {"cidr": "10.96.0.1/32"}}], "ports": [{"port": 443}]}])
        eventually(lambda: connects(self.web, "10.96.0.1", 443))

    def test_established_connections_outlive_a_deny(self):
        with self.far.socket() as stream:
            stream.connect((self.web.ip, 8080))
            self.policy("deny", {}, policyTypes=BOTH)
            expect(dropped=[(self.far, self.web.ip, 8080), (self.near, self.web.ip, 8080)])
            self.assertEqual(exchange(stream).server, "web")

    def test_the_first_packet_of_a_pod_meets_its_policy(self):
        with self.near.socket(UDP, timeout=30) as sink:
            sink.bind(("0.0.0.0", 9001))
            blocked = self.near.socket(UDP, timeout=0)
            self.addCleanup(blocked.close)
            blocked.bind(("0.0.0.0", 9000))
            self.policy("both", {}, policyTypes=BOTH,
                        ingress=[{"from": [{"podSelector": labels(app="new")}]}],
                        egress=[{"ports": [{"protocol": "UDP", "port": 9001}]}])
            # Each of the two commands sends one datagram and does not repeat it.
            script = "; ".join(f"nslookup -retry=1 -timeout=1 -type=a x. {self.near.ip}:{port}"
                               for port in (9000, 9001))
            made = image.pod("new", script, nodeName="node-0")
            made["metadata"]["labels"] = {"app": "new"}
            self.cluster.call("POST", PODS, made)
            self.assertTrue(sink.recv(100))
            self.assertRaises(BlockingIOError, blocked.recv, 100)

    def test_a_deleted_table_is_restored(self):
        self.policy("deny", labels(app="web"))
        probes = [(self.near, self.far.ip, 8080)], [(self.near, self.web.ip, 8080)]
        expect(*probes)
        self.cluster.node_namespace().sh("nft delete table ip skiff-policy")
        expect(*probes)


class Restarts(unittest.TestCase):
    def test_rules_outlive_the_process_and_do_not_pass_to_the_next_holder_of_an_address(self):
        host, _ = host_on_a_lan(self.addCleanup)
        cluster = Cluster(host, self.addCleanup)
        old, client = cluster.pod("old", {"app": "open"}), cluster.pod("client")
        cluster.call("POST", POLICIES, {"metadata": {"name": "deny"}, "spec": {"podSelector": {
            "matchExpressions": [{"key": "app", "operator": "NotIn", "values": ["open"]}]}}})
        probes = [(client, old.ip, 8080)], [(old, client.ip, 8080)]
        expect(*probes)
        cluster.stop(signal.SIGKILL)
        expect(*probes)
        cluster.start()
        self.assertEqual(old.ask(client.ip, 8080, timeout=DROPPED_AFTER), "timeout")

        with client.socket(UDP, DROPPED_AFTER) as flow:
            flow.connect((old.ip, 8080))
            eventually(lambda: exchange(flow) != "timeout")
            cluster.call("DELETE", f"{PODS}/old")
            leases = cluster.directory / "data/nodes/node-0/leases"
            eventually(lambda: len(list(leases.iterdir())), 1)
            new = cluster.pod("new")
            self.assertEqual(new.ip, old.ip)
            self.assertEqual(exchange(flow), "timeout")

        cluster.stop(signal.SIGKILL)
        cluster.flags = ("--disable", "network-policy")
        cluster.start()
        expect([(client, new.ip, 8080)])


class OnAWorker(unittest.TestCase):
    def test_the_ingress_proxy_the_api_and_a_start_without_a_server(self):
        network = lan.Lan(self.addCleanup)
        server = network.server("s1", "--nodes", "1").start()
        image.write_image(network.directory / "image.tar")
        server.skiff("image", "load", network.directory / "image.tar")
        worker = network.worker("w1").join(server)
        self.addCleanup(EchoServer(server.host, "server", address=server.host.ip).close)
        server.api.call("POST", POLICIES, {"metadata": {"name": "web"},
                                           "spec": {"podSelector": {}, "policyTypes": BOTH}})
        web = network.pod(server.api, "web", "w1")
        # The Ingress proxy connects from its host, as these probes do.
        own, proxy = (worker.host, web.ip, 8080), (server.host, web.ip, 8080)
        nginx = labels(**{"app.kubernetes.io/name": "ingress-nginx"})
        for peer in ({"namespaceSelector": namespace("kube-system")},
                     {"namespaceSelector": namespace("ingress-nginx"), "podSelector": nginx}):
            expect([own], [proxy])
            self.assertFalse(connects(web, "10.96.0.1", 443))
            server.api.call("PATCH", f"{POLICIES}/web", {"spec": {
                "ingress": [{"from": [peer]}],
                "egress": [{"to": [peer, {"ipBlock": {"cidr": "10.96.0.1/32"}}]}]}})
            expect([own, proxy], [(web, server.host.ip, 8080)])
            eventually(lambda: connects(web, "10.96.0.1", 443))
            server.api.call("PATCH", f"{POLICIES}/web", {"spec": {"ingress": None, "egress": None}})

        worker.kill()
        server.api.call("PATCH", f"{POLICIES}/web", {"spec": {"egress": [{}]}})
        worker.start()
        expect([own, (web, server.host.ip, 8080)], [proxy])

        # The worker loses its table and starts without a server, as after a reboot.
        server.kill()
        worker.kill()
        worker.host.sh("for pin in /run/skiff*.netns; do"
                       " nsenter --net=$pin nft delete table ip skiff-policy || true; done")
        expect([proxy])
        worker.start()
        expect([own, (web, server.host.ip, 8080)], [proxy])


if __name__ == "__main__":
    lan.main()
