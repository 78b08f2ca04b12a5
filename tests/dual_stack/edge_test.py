"""The kubelet, cluster DNS, NetworkPolicy and Ingress in dual-stack and IPv6-only clusters."""

import concurrent.futures
import contextlib
import http.client
import http.server
import ipaddress
import signal
import socket
import threading
import unittest

from support import image, lan
from support.hosts import TCP, UDP, Answer, EchoServer, eventually, family_of
from support.real_cluster import PODS, SERVICES, Cluster, host_on_a_lan

NETWORKING = "/apis/networking.k8s.io/v1/namespaces/default"
POLICIES, INGRESSES = f"{NETWORKING}/networkpolicies", f"{NETWORKING}/ingresses"
HOST6, OUTSIDE6, BALANCER6 = "2001:db8::1", "2001:db8::2", "2001:db8::b"
DROPPED_AFTER = 0.25  # Seconds. A slow answer only makes `expect` try again.


def version(address):
    return ipaddress.ip_address(address).version


def bracketed(address):
    return f"[{address}]" if ":" in address else address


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


class Backend(http.server.BaseHTTPRequestHandler):
    """Answers with the IP version of the connection and the client that the proxy names."""

    def do_GET(self):
        own = ipaddress.ip_address(self.connection.getsockname()[0])
        body = f"{4 if own.ipv4_mapped else 6} {self.headers['X-Forwarded-For']}".encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class BackendServer(http.server.ThreadingHTTPServer):
    address_family = socket.AF_INET6

    def server_bind(self):  # The base class would look up the host's name.
        self.socket.bind(self.server_address)


class Cases:
    """`versions` lists the IP versions of the cluster, the primary first."""

    @classmethod
    def setUpClass(cls):
        cls.host, cls.outside = host_on_a_lan(cls.addClassCleanup)
        cls.host.sh(f"ip address add {HOST6}/64 dev eth0 nodad")
        cls.outside.sh(f"ip address add {OUTSIDE6}/64 dev eth0 nodad")
        # A deprecated address is the source only of sockets that are bound to it.
        cls.outside.sh(f"ip address add {BALANCER6}/64 dev eth0 nodad preferred_lft 0")
        cls.host.sh(f"ip -6 route add default via {OUTSIDE6}")
        cls.addClassCleanup(EchoServer(cls.outside, "gateway", address="::").close)
        pods = {4: "10.244.0.0/16", 6: "fd00:10:244::/56"}
        services = {4: "10.96.0.0/16", 6: "fd00:10:96::/112"}
        cls.cluster = Cluster(
            cls.host, cls.addClassCleanup, "--nodes", "2",
            "--ingress-trusted-proxies", f"192.0.2.9,{BALANCER6},2001:db8:2::/48",
            "--cluster-cidr", ",".join(pods[each] for each in cls.versions),
            "--service-cidr", ",".join(services[each] for each in cls.versions))
        cls.web, cls.near, cls.far = (
            cls.pod(*each) for each in [("web", "node-0"), ("near", "node-0"), ("far", "node-1")])
        cls.dns = cls.cluster.call(
            "GET", "/api/v1/namespaces/kube-system/services/kube-dns")["spec"]["clusterIP"]

    @classmethod
    def pod(cls, name, node):
        pod = cls.cluster.pod(name, {"app": name}, nodeName=node, hostname=name, subdomain="peers")
        cls.addClassCleanup(EchoServer(pod, name, address="::").close)
        pod.ips = cls.addresses(name, "podIPs")
        pod.ip6 = pod.ips[cls.versions.index(6)]
        return pod

    @classmethod
    def addresses(cls, name, field):
        return [each["ip"] for each in cls.cluster.call("GET", f"{PODS}/{name}")["status"][field]]

    def dig(self, *words, pod=None):
        return (pod or self.near).sh(f"dig +time=1 +tries=1 @{self.dns} {' '.join(words)} || true")

    def policy(self, name, **spec):
        self.cluster.call("POST", POLICIES, {
            "metadata": {"name": name},
            "spec": {"podSelector": {"matchLabels": {"app": "web"}}, **spec}})
        self.addCleanup(self.cluster.call, "DELETE", f"{POLICIES}/{name}")

    def test_a_pod_sees_its_addresses_in_the_order_of_the_families(self):
        node = self.cluster.call("GET", "/api/v1/nodes/node-0")["status"]["addresses"]
        internal = [each["address"] for each in node if each["type"] == "InternalIP"]
        self.assertEqual([version(each) for each in internal], [*self.versions])
        self.assertEqual([version(each) for each in self.web.ips], [*self.versions])
        self.assertEqual(self.addresses("web", "hostIPs"), internal)
        self.cluster.pod("shared", serve=(), nodeName="node-0", hostNetwork=True)
        self.assertEqual(self.addresses("shared", "podIPs"), internal)

        made = image.pod(
            "own", "echo $POD $HOST $KUBERNETES_PORT; cat /etc/hosts /etc/resolv.conf",
            nodeName="node-0")
        made["spec"]["containers"][0]["env"] = [
            {"name": name, "valueFrom": {"fieldRef": {"fieldPath": f"status.{field}"}}}
            for name, field in [("POD", "podIPs"), ("HOST", "hostIPs")]]
        self.cluster.call("POST", PODS, made)
        eventually(lambda: self.cluster.call("GET", f"{PODS}/own")["status"]["phase"], "Succeeded")
        lines = self.cluster.call("GET", f"{PODS}/own/log").splitlines()
        own = self.addresses("own", "podIPs")
        api = self.cluster.call("GET", f"{SERVICES}/kubernetes")["spec"]["clusterIP"]
        self.assertEqual(lines[0].split(),
                         [",".join(own), ",".join(internal), f"tcp://{bracketed(api)}:443"])
        self.assertEqual([line.split()[0] for line in lines if line.endswith("\town")], own)
        self.assertIn(f"nameserver {self.dns}", lines)

    def test_probes_reach_the_primary_address(self):
        made = image.pod("probed", "exec busybox httpd -f -p 8000 -h /etc")
        made["spec"]["terminationGracePeriodSeconds"] = 0
        made["spec"]["containers"][0].update(
            startupProbe={"tcpSocket": {"port": 8000}, "periodSeconds": 1, "failureThreshold": 60},
            readinessProbe={"httpGet": {"port": 8000, "path": "/hosts"}, "periodSeconds": 1})
        self.cluster.call("POST", PODS, made)
        eventually(lambda: any(each["ready"] for each in self.cluster.call(
            "GET", f"{PODS}/probed")["status"].get("containerStatuses", [])))

    def test_dns_answers_in_the_families_of_a_service(self):
        ips = self.cluster.service("both", {"app": "web"},
                                   ipFamilyPolicy="PreferDualStack")["clusterIPs"]
        self.cluster.service("six", {"app": "web"}, ipFamilies=["IPv6"])
        self.cluster.service("peers", {"app": "web"}, clusterIP="None",
                             ipFamilyPolicy="PreferDualStack")
        self.assertEqual([version(each) for each in ips], [*self.versions])
        zone = "default.svc.cluster.local."
        for name, addresses in (f"both.{zone}", ips), (f"web.peers.{zone}", self.web.ips):
            for address in addresses:
                kind = "AAAA" if version(address) == 6 else "A"
                for query, wanted in [((name, kind), address), ((name, kind, "+tcp"), address),
                                      (("-x", address), name)]:
                    eventually(lambda q=query: self.dig("+short", *q).split(), [wanted])
        self.assertEqual(self.dig("+short", f"peers.{zone}", "AAAA").split(), [self.web.ip6])
        self.assertIn(self.web.ip6, self.dig(f"_tcp._tcp.peers.{zone}", "SRV"))
        self.assertRegex(self.dig(f"six.{zone}", "A"), r"(?s)status: NOERROR.*ANSWER: 0,")
        by_address = f"{self.web.ip6.replace(':', '-')}.default.pod.cluster.local."
        self.assertEqual(self.dig("+short", by_address, "AAAA").split(), [self.web.ip6])

    def test_policy_closes_every_family_and_survives_a_restart(self):
        clients = (self.near, self.far)
        inward = [(client, ip, 8080, kind) for client in clients for ip in self.web.ips
                  for kind in (TCP, UDP)]
        outward = [(self.web, ip, 8080) for ip in [*self.far.ips, OUTSIDE6]]
        expect(inward + outward)
        self.policy("deny", policyTypes=["Ingress", "Egress"])
        from_node = [(self.host, ip, 8080) for ip in self.web.ips]
        expect(from_node, inward + outward)
        self.assertNotIn("NOERROR", self.dig("kubernetes.default.svc.cluster.local", pod=self.web))
        self.cluster.stop(signal.SIGKILL)
        self.cluster.start()
        # Neighbour discovery must work for an isolated pod.
        self.web.sh("ip -6 neigh flush all")
        self.cluster.node_namespace().sh("ip -6 neigh flush all")
        self.policy("far", ingress=[{"from": [{"podSelector": {"matchLabels": {"app": "far"}}}]}])
        expect(from_node + [probe for probe in inward if probe[0] is self.far],
               outward + [probe for probe in inward if probe[0] is self.near])
        self.assertEqual(self.addresses("web", "podIPs"), self.web.ips)

    def test_policy_covers_link_local_addresses(self):
        node = self.cluster.node_namespace()
        self.addCleanup(EchoServer(node, "router", (8099,), "::").close)
        link = node.sh(f"ip -6 route get {self.web.ip6}").split(" dev ")[1].split()[0]
        for space, device, address in (node, link, "fe80::aa"), (self.web, "eth0", "fe80::bb"):
            space.sh(f"ip address add {address}/64 dev {device} nodad")
            self.addCleanup(space.sh, f"ip address del {address}/64 dev {device}")

        def connects():
            with self.web.entered(), socket.socket(socket.AF_INET6) as probe:
                probe.settimeout(DROPPED_AFTER)
                return probe.connect_ex(("fe80::aa", 8099, 0, socket.if_nametoindex("eth0"))) == 0

        eventually(connects)
        self.policy("deny", policyTypes=["Egress"])
        expect([(self.near, self.web.ip6, 8080)], [(self.web, self.near.ip6, 8080)])
        self.assertFalse(connects())

    def test_policy_blocks_belong_to_one_family(self):
        self.policy("four", policyTypes=["Egress"],
                    egress=[{"to": [{"ipBlock": {"cidr": "0.0.0.0/0"}}]}])
        near, far, outside = [(self.web, ip, 8080)
                              for ip in (self.near.ip6, self.far.ip6, OUTSIDE6)]
        expect([(self.web, ip, 8080) for ip in self.near.ips if version(ip) == 4],
               [near, far, outside])
        self.policy("six", policyTypes=["Egress"], egress=[{
            "to": [{"ipBlock": {"cidr": "::/0", "except": [f"{self.near.ip6}/128"]}}],
            "ports": [{"port": 8080}]}])
        expect([far, outside], [near, (*far, UDP)])

    def test_ingress_serves_clients_and_backends_of_both_families(self):
        with self.far.entered():
            server = BackendServer(("::", 8200), Backend)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        ports = [{"port": 80, "targetPort": 8200}]
        self.cluster.service("site", {"app": "far"}, ports=ports, ipFamilyPolicy="PreferDualStack")
        self.cluster.service("site6", {"app": "far"}, ports=ports, ipFamilies=["IPv6"])
        allow = "nginx.ingress.kubernetes.io/whitelist-source-range"
        for name, service, annotations in [("open", "site", {}),
                                           ("six", "site6", {allow: "2001:db8::/64"}),
                                           ("closed", "site", {allow: "2001:db8:1::/64"})]:
            backend = {"service": {"name": service, "port": {"number": 80}}}
            self.cluster.call("POST", INGRESSES, {
                "metadata": {"name": name, "annotations": annotations},
                "spec": {"rules": [{"host": f"{name}.test", "http": {"paths": [
                    {"path": "/", "pathType": "Prefix", "backend": backend}]}}]}})

        def get(address, name, source=""):
            connection = http.client.HTTPConnection(address)
            connection.sock = self.outside.socket(family=family_of(address))
            with contextlib.closing(connection), contextlib.suppress(OSError):
                connection.sock.bind((source, 0))
                connection.sock.connect((address, 80))
                connection.request("GET", "/", headers={
                    "Host": f"{name}.test", "X-Forwarded-For": "2001:db8:1::7, 2001:db8:2::7"})
                response = connection.getresponse()
                return response.read().decode() if response.status == 200 else response.status
            return None

        primary = self.versions[0]
        eventually(lambda: get(HOST6, "six"), f"6 {OUTSIDE6}")
        eventually(lambda: get(HOST6, "closed"), 403)
        eventually(lambda: get("192.0.2.1", "open"), f"{primary} 192.0.2.2")
        self.assertEqual({get(HOST6, "open") for _ in range(4)}, {f"{primary} {OUTSIDE6}"})
        self.assertEqual(get("192.0.2.1", "six"), 403)
        self.assertEqual(get(HOST6, "closed", BALANCER6), f"{primary} 2001:db8:1::7")
        self.assertEqual(get(HOST6, "six", BALANCER6), 403)


class DualStack(Cases, unittest.TestCase):
    versions = (4, 6)


class Ipv6Only(Cases, unittest.TestCase):
    versions = (6,)


if __name__ == "__main__":
    lan.main()
