"""Egress rules of real pods in both IP families. The pods only sleep: the tests open sockets in
their network namespaces, as root."""

import contextlib
import hashlib
import http.client
import json
import os
import signal
import socket
import ssl
import struct
import subprocess
import unittest
import uuid

import skiff
from support import hosts, image, internet
from support.hosts import PATIENCE, TCP, UDP, EchoServer, eventually, exchange, server_of
from support.internet import AAAA, HOST, HOST6, NXDOMAIN, A
from support.real_cluster import Cluster, Pod, pid_with

SITE, SITE6, OTHER, OTHER6 = "203.0.113.10", "2001:db8:5::10", "203.0.113.20", "2001:db8:5::20"
PRIVATE = ["10.9.8.7", "100.64.0.7", "169.254.77.7", "172.16.0.7", "192.168.0.7", "fd77::7"]
CLUSTER_DNS, ECHO = "10.96.0.10", 8080
LARGE = os.urandom(8 << 20)
RULES, REQUEST, REPORT = "skiff.dev/egress", "skiff.dev/egress-request", "skiff.dev/egress-report"


class Pages(internet.QuietFiles):
    """Answers with the site's name, and notes it."""

    def answer(self, body):
        SEEN.append(self.headers["Host"])
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        if self.path == "/socket":
            self.wfile.write(b"HTTP/1.1 101 Switching Protocols\r\n\r\n")
            self.wfile.write(self.rfile.read(4))
        else:
            self.answer(LARGE if self.path == "/large" else self.headers["Host"].encode())

    def do_POST(self):
        self.answer(hashlib.sha256(self.rfile.read(int(self.headers["Content-Length"]))).digest())


def setUpModule():
    global NET, SEEN, TRUST, CLUSTER
    cleanup = unittest.addModuleCleanup
    NET, SEEN = internet.Internet(cleanup), []
    names = ["a.example", "b.example", "x.files.example"]
    for name in names:
        NET.site(name, SITE, SITE6)
    NET.add_addresses(OTHER, OTHER6, *PRIVATE)
    tls, certificate = NET.certify(*names)
    TRUST = ssl.create_default_context(cafile=certificate)
    NET.serve(Pages)
    NET.serve(Pages, 443, tls)
    for address in SITE, SITE6, OTHER, OTHER6, *PRIVATE:
        cleanup(EchoServer(NET.namespace, "far", (ECHO, ECHO + 1), address).close)
    for address in "0.0.0.0", "::":
        cleanup(EchoServer(NET.host, "node", (ECHO, 80), address).close)
    CLUSTER = Cluster(NET.host, cleanup, "--cluster-cidr", "10.244.0.0/16,2001:db8:244::/56")
    connect()
    cleanup(lambda: CLIENT.close())


def connect():
    global CLIENT
    CLIENT = skiff.connect(kubeconfig=CLUSTER.directory / "kubeconfig")


def lookup(pod, name, kind=A, transport=UDP, server=CLUSTER_DNS):
    """The last address of the answer, or else its response code."""
    query = struct.pack(">6H", 1, 0x100, 1, 0, 0, 0) + b"".join(
        bytes([len(label)]) + label.encode() for label in name.split(".")) + \
        struct.pack(">BHH", 0, kind, 1)
    with pod.socket(transport, PATIENCE, hosts.family_of(server)) as client:
        client.connect((server, 53))
        client.send(struct.pack(">H", len(query)) + query if transport == TCP else query)
        answer = client.recv(4096)[2 if transport == TCP else 0:]
    if answer[6:8] == b"\0\0":
        return answer[3] & 15
    return (socket.inet_ntop(socket.AF_INET6, answer[-16:]) if kind == AAAA
            else socket.inet_ntoa(answer[-4:]))


def ask(pod, address, port=ECHO, kind=TCP):
    return server_of(pod.ask(address, port, kind, PATIENCE))


def get(connection, host, path="/"):
    connection.request("GET", path, headers={"Host": host})
    response = connection.getresponse()
    body = response.read()
    return body if response.status == 200 else response.status


def request_report(pod, rules=None):
    """Does by hand what set_network and refusals do."""
    def annotations():
        return CLIENT.get("pod", pod.name)["metadata"].get("annotations", {})

    number = int(annotations().get(REQUEST, 0)) + 1
    changes = {REQUEST: str(number), **({RULES: rules} if rules else {})}
    CLIENT.patch("pod", pod.name, {"metadata": {"annotations": changes}})
    eventually(lambda: json.loads(annotations().get(REPORT, "{}")).get("request"), number)
    report = json.loads(annotations()[REPORT])
    assert "error" not in report, report
    return report


def refused(pod):
    return {(each["kind"], each["destination"]) for each in request_report(pod)["refusals"]}


class Case(unittest.TestCase):
    def pod(self, network):
        """The pod of a Job, with echo servers."""
        marker = uuid.uuid4().hex
        job = CLIENT.run(image.IMAGE, "trap exit TERM; sleep 1000 & wait", network=network,
                         env={"MARKER": marker}, labels={"app": marker})
        pid = eventually(lambda: pid_with(marker))
        made = eventually(lambda: [each for each in CLIENT.list("pods", labels=f"app={marker}")
                                   if each["status"]["phase"] == "Running"])[0]
        pod = Pod(made["metadata"]["name"], pid, made["status"]["podIP"])
        pod.ipv6, pod.marker, pod.job = made["status"]["podIPs"][1]["ip"], marker, job.name
        self.addCleanup(lambda: CLIENT.job(job.name).delete())
        self.addCleanup(pod.close)
        for address in "0.0.0.0", "::":
            self.addCleanup(EchoServer(pod, "pod", address=address).close)
        return pod

    def connect(self, pod, address, port):
        client = self.enterContext(pod.socket(TCP, PATIENCE, hosts.family_of(address)))
        client.connect((address, port))
        return client

    def http(self, pod, address, server_name=None):
        connection = http.client.HTTPConnection(address)
        connection.auto_open = False
        connection.sock = self.connect(pod, address, 443 if server_name else 80)
        if server_name:
            connection.sock = TRUST.wrap_socket(connection.sock, server_hostname=server_name)
        self.addCleanup(connection.close)
        return connection

    def assert_refused(self, pod, *addresses, port=ECHO):
        for address in addresses:
            for kind in TCP, UDP:
                self.assertEqual(ask(pod, address, port, kind), "refused", (address, kind))

    def assert_reaches(self, pod, name, *addresses, port=ECHO):
        for address in addresses:
            for kind in TCP, UDP:
                self.assertEqual(ask(pod, address, port, kind), name, (address, kind))

    def assert_is_reset(self, client):
        """Without sending anything."""
        with self.assertRaises(ConnectionResetError):
            client.recv(1)


class Public(Case):
    def test_it_reaches_the_internet_and_nothing_of_the_cluster(self):
        pod, other = self.pod("public"), self.pod(True)
        NET.add_addresses("203.0.113.30")
        service = CLUSTER.service("web", {"app": other.marker}, externalIPs=["203.0.113.30"])
        self.addCleanup(CLIENT.delete, "service", "web")
        for address in service["clusterIP"], "203.0.113.30":
            eventually(lambda address=address: server_of(other.ask(address, 80)), "pod")
        node = [HOST, HOST6, CLUSTER.node_address()]
        self.assertEqual([ask(other, each) for each in node], ["node"] * 3)
        self.assert_reaches(other, "far", *PRIVATE)

        self.assert_reaches(pod, "far", SITE, SITE6)
        self.assert_refused(pod, other.ip, other.ipv6, *node, *PRIVATE)
        self.assert_refused(pod, service["clusterIP"], "203.0.113.30", port=80)
        self.assertEqual(ask(pod, "10.96.0.1", 443), "refused")
        for client in other, NET.host:
            self.assert_refused(client, pod.ip, pod.ipv6)
        self.assertEqual(ask(pod, "127.0.0.1"), "pod")

        name = "web.default.svc.cluster.local"
        self.assertEqual(lookup(other, name), service["clusterIP"])
        for transport in TCP, UDP:
            self.assertEqual(lookup(pod, name, transport=transport), NXDOMAIN)
            self.assertEqual(lookup(pod, "b.example", transport=transport), SITE)
        self.assertEqual(lookup(pod, name, server="10.244.0.0"), NXDOMAIN)
        self.assertNotIn(name, NET.queries)
        self.assertLessEqual({("tcp", f"{HOST}:{ECHO}"), ("udp", f"[{other.ipv6}]:{ECHO}"),
                              ("tcp", f"{service['clusterIP']}:80"), ("dns", name)}, refused(pod))

    def test_new_addresses_of_this_machine_and_of_other_nodes_are_closed(self):
        pod = self.pod("public")
        NET.host.sh("ip address add 198.51.100.1 dev lo")
        self.addCleanup(NET.host.sh, "ip address del 198.51.100.1/32 dev lo")
        eventually(lambda: ask(pod, "198.51.100.1"), "refused")
        self.assertEqual(ask(NET.host, "198.51.100.1"), "node")
        key = "skiff.dev/public-addresses"
        self.assertEqual(CLIENT.get("node", "node-0")["metadata"]["annotations"][key],
                         f"{HOST},{HOST6}")
        CLIENT.create({"apiVersion": "v1", "kind": "Node", "spec": {"unschedulable": True},
                       "metadata": {"name": "far", "annotations": {key: f"{OTHER},{OTHER6}"}}})
        eventually(lambda: [ask(pod, OTHER), ask(pod, OTHER6)], ["refused"] * 2)
        CLIENT.delete("node", "far")
        eventually(lambda: ask(pod, OTHER), "far")


class Allow(Case):
    def test_addresses_and_ports(self):
        other = self.pod(True)
        service = CLUSTER.service("one", {"app": other.marker})["clusterIP"]
        self.addCleanup(CLIENT.delete, "service", "one")
        pod = self.pod(skiff.Allow(f"{SITE}:{ECHO}", f"[{SITE6}]:{ECHO}", "192.168.0.0/16",
                                   f"{service}:80"))
        self.assert_reaches(pod, "far", SITE, SITE6, "192.168.0.7")
        eventually(lambda: ask(pod, service, 80), "pod")
        self.assert_refused(pod, SITE, SITE6, port=ECHO + 1)
        self.assert_refused(pod, OTHER, OTHER6, HOST, other.ip, "10.9.8.7")
        self.assert_refused(other, pod.ip, pod.ipv6)

    def test_other_names_do_not_resolve_or_leave_the_node(self):
        pod = self.pod(skiff.Allow("a.example", "*.files.example", "10.0.0.0/8"))
        del NET.queries[:]
        for server in CLUSTER_DNS, internet.GATEWAY, internet.GATEWAY6, "10.244.0.0":
            for transport in TCP, UDP:
                self.assertEqual(lookup(pod, "A.example", A, transport, server), SITE)
                for name in "b.example", "x.a.example", "files.example":
                    self.assertEqual(lookup(pod, name, A, transport, server), NXDOMAIN)
        self.assertEqual(lookup(pod, "x.files.example", AAAA), SITE6)
        self.assertEqual(lookup(pod, "kubernetes.default.svc.cluster.local"), NXDOMAIN)
        self.assertEqual(set(NET.queries), {"a.example", "x.files.example"})
        self.assertIn(("dns", "b.example"), refused(pod))

    def test_a_name_opens_only_its_own_site(self):
        pod = self.pod(skiff.Allow("a.example"))
        self.assertEqual(ask(pod, SITE, 80), "refused")
        del SEEN[:]
        for kind in A, AAAA:
            address = lookup(pod, "a.example", kind)
            self.assertEqual(get(self.http(pod, address, "a.example"), "a.example"), b"a.example")
            with self.assertRaisesRegex(ssl.SSLError, "ACCESS_DENIED"):
                self.http(pod, address, "b.example")
            self.assertEqual(get(self.http(pod, address), "b.example"), 403)
            kept = self.http(pod, address)
            self.assertEqual([get(kept, "a.example") for _ in range(2)], [b"a.example"] * 2)
            with self.assertRaises(ConnectionError):
                get(kept, "b.example")
            self.assert_refused(pod, address)  # The echo server speaks neither TLS nor HTTP.
        self.assertEqual(set(SEEN), {"a.example"})
        self.assertLessEqual({("tls", "b.example:443"), ("http", "b.example:80"),
                              ("tcp", f"{SITE}:{ECHO}"), ("udp", f"{SITE}:{ECHO}")}, refused(pod))

    def test_the_relay_carries_large_bodies_and_websockets(self):
        pod = self.pod(skiff.Allow("a.example:80", "a.example:443"))
        address = lookup(pod, "a.example")
        for connection in self.http(pod, address), self.http(pod, address, "a.example"):
            self.assertTrue(get(connection, "a.example", "/large") == LARGE)
            connection.request("POST", "/", LARGE, {"Host": "a.example"})
            self.assertEqual(connection.getresponse().read(), hashlib.sha256(LARGE).digest())
        client = self.connect(pod, address, 80)
        client.sendall(b"GET /socket HTTP/1.1\r\nHost: a.example\r\nConnection: Upgrade\r\n"
                       b"Upgrade: websocket\r\n\r\n\0\1\2\3")
        client.shutdown(socket.SHUT_WR)
        with client.makefile("rb") as stream:
            self.assertEqual(stream.read(), b"HTTP/1.1 101 Switching Protocols\r\n\r\n\0\1\2\3")
        with self.assertRaises(ConnectionRefusedError):
            self.connect(pod, address, ECHO)

    def test_the_relay_tries_the_other_addresses_of_a_site(self):
        NET.host.sh("ip route add unreachable 2001:db8:6::/64")
        NET.names["half.example"] = ["2001:db8:6::1", SITE]
        NET.site("down.example", "2001:db8:6::1")
        pod = self.pod(skiff.Allow("half.example", "down.example"))
        for name, answer in ("half.example", b"half.example"), ("down.example", 502):
            self.assertEqual(get(self.http(pod, lookup(pod, name, AAAA)), name), answer)

    def test_a_name_does_not_open_a_private_address_or_the_node(self):
        pod = self.pod(skiff.Allow("*.own.example"))
        del SEEN[:]
        for name, address in ("private.own.example", "10.9.8.7"), ("node.own.example", HOST):
            NET.names[name] = [address]
            with self.assertRaises(ConnectionRefusedError):
                self.connect(pod, lookup(pod, name), 80)
            NET.names[name] = [SITE]
            connection = self.http(pod, lookup(pod, name))
            NET.names[name] = [address]  # It changes before the relay looks it up.
            self.assertEqual(get(connection, name), 502)
        self.assertEqual(SEEN, [])
        request_report(pod, "allow *.own.example 10.9.8.7:80")
        name = "private.own.example"
        self.assertEqual(get(self.http(pod, lookup(pod, name)), name), name.encode())

    def test_refusals_are_bounded(self):
        pod, other = self.pod(skiff.Allow("a.example")), self.pod(skiff.Allow("a.example"))
        for port in range(1000, 1150):
            self.assertEqual(ask(pod, OTHER, port), "refused")
        listed = CLIENT.job(pod.job).refusals()
        self.assertEqual((len(listed), listed.unlisted), (100, 50))
        self.assertEqual({each.count for each in listed}, {1})
        self.assertEqual(CLIENT.job(other.job).refusals(), [])

    def test_urgent_data_does_not_stall_a_relayed_connection(self):
        pod = self.pod(skiff.Allow("a.example"))
        connection = self.connect(pod, lookup(pod, "a.example"), 80)
        connection.sendall(b"GET /socket HTTP/1.1\r\nHost: a.example\r\nConnection: Upgrade\r\n"
                           b"Upgrade: websocket\r\n\r\n")
        with connection.makefile("rb") as answer:
            self.assertIn(b" 101 ", answer.readline() + answer.readline())
            connection.send(b"!", socket.MSG_OOB)
            connection.sendall(b"ping")
            self.assertEqual(answer.read(4), b"ping")

    def test_connections_are_bounded_for_each_pod(self):
        pod, other = self.pod(skiff.Allow("a.example")), self.pod(skiff.Allow("a.example"))
        address = lookup(pod, "a.example")
        for _ in range(256):
            self.connect(pod, address, 80)
        with self.assertRaises(ConnectionResetError):
            self.connect(pod, address, 80).recv(1)
        self.assertIn("limit", {each.kind for each in CLIENT.job(pod.job).refusals()})
        address = lookup(other, "a.example")
        self.assertEqual(get(self.http(other, address), "a.example"), b"a.example")

    def test_root_in_the_pod_cannot_lift_the_rules(self):
        pod, other = self.pod(skiff.Allow()), self.pod(True)
        pod.sh(f"nft flush ruleset; ip address add {other.ip}/32 dev eth0")
        self.assert_refused(pod, SITE, SITE6)
        with pod.socket(UDP) as client, NET.namespace.socket(UDP, PATIENCE) as server:
            server.bind((SITE, 9000))
            client.bind((other.ip, 0))
            client.sendto(b"with another pod's address", (SITE, 9000))
            with other.socket(UDP) as allowed:
                allowed.sendto(b"allowed", (SITE, 9000))
            self.assertEqual(server.recv(100), b"allowed")

    def test_a_network_policy_still_holds(self):
        pod = self.pod(skiff.Allow("a.example", OTHER))
        address = lookup(pod, "a.example")
        CLIENT.create({"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy",
                       "metadata": {"name": "closed"},
                       "spec": {"podSelector": {"matchLabels": {"app": pod.marker}},
                                "policyTypes": ["Egress"]}})
        self.addCleanup(CLIENT.delete, "networkpolicy", "closed")
        eventually(lambda: (pod.ask(OTHER, ECHO, timeout=0.3), pod.ask(address, 80, timeout=0.3)),
                   ("timeout", "timeout"))


class Changes(Case):
    def test_new_rules_end_the_connections_that_they_do_not_allow(self):
        pod = self.pod(True)
        direct = {each: self.connect(pod, each, ECHO) for each in (SITE, OTHER6, HOST, "fd77::7")}
        with pod.socket(TCP, PATIENCE) as listener:
            listener.bind((pod.ip, 9000))
            listener.listen()
            visitor = self.connect(NET.host, pod.ip, 9000)
            inbound = self.enterContext(listener.accept()[0])
        inbound.settimeout(PATIENCE)
        datagrams = self.enterContext(pod.socket(UDP, PATIENCE))
        datagrams.connect(("10.9.8.7", ECHO))
        self.assertEqual(server_of(exchange(datagrams)), "far")

        request_report(pod, "public")
        for client in direct[HOST], direct["fd77::7"], inbound:
            self.assert_is_reset(client)
        self.assertEqual([exchange(visitor), exchange(datagrams)], ["refused"] * 2)
        self.assertEqual(server_of(exchange(direct[OTHER6])), "far")

        request_report(pod, f"allow {SITE}:{ECHO} a.example b.example")
        self.assert_is_reset(direct[OTHER6])
        relayed = {name: self.http(pod, lookup(pod, name)) for name in ("a.example", "b.example")}
        for name, connection in relayed.items():
            self.assertEqual(get(connection, name), name.encode())

        request_report(pod, f"allow {SITE}:{ECHO} a.example")
        self.assert_is_reset(relayed["b.example"].sock)
        self.assertEqual(get(relayed["a.example"], "a.example"), b"a.example")
        self.assertEqual(server_of(exchange(direct[SITE])), "far")

        request_report(pod, "none")
        self.assert_is_reset(relayed["a.example"].sock)
        self.assert_is_reset(direct[SITE])
        self.assertEqual(lookup(pod, "a.example"), NXDOMAIN)

        request_report(pod, "all")
        self.assert_reaches(pod, "far", SITE, "fd77::7")
        self.assert_reaches(NET.host, "pod", pod.ip)
        self.assertEqual(lookup(pod, "kubernetes.default.svc.cluster.local"), "10.96.0.1")

    def test_the_service_proxy_and_the_rules_leave_each_other_alone(self):
        node = CLUSTER.node_namespace()

        def tables():
            """A table's first line has its handle, which a rebuild changes."""
            return [node.sh(f"nft -a list table ip {name}").splitlines()[0]
                    for name in ("skiff", "skiff-egress")]

        pod, other = self.pod(skiff.Allow("a.example")), self.pod(True)
        before = tables()
        request_report(pod, "allow a.example " + " ".join(f"10.0.0.{n}:80" for n in range(255)))
        self.assertEqual(lookup(pod, "a.example"), SITE)
        service = CLUSTER.service("udp", {"app": other.marker})["clusterIP"]
        self.addCleanup(CLIENT.delete, "service", "udp")
        eventually(lambda: ask(other, service, 80, UDP), "pod")
        request_report(pod)
        self.assertIn("sport=1021", node.sh(f"conntrack -L -p udp -s {pod.ip}"))
        self.assertEqual(tables(), before)

    def test_the_node_restores_rules_that_were_deleted(self):
        pod = self.pod(skiff.Allow(SITE))
        CLUSTER.node_namespace().sh("nft delete table ip skiff-egress")
        eventually(lambda: ask(pod, OTHER), "refused")
        self.assert_reaches(pod, "far", SITE)

    def assert_closed(self, pods):
        for pod in pods:
            self.assert_refused(pod, HOST, HOST6, "10.9.8.7", "fd77::7")
            self.assert_refused(NET.host, pod.ip, pod.ipv6)

    def test_rules_hold_while_skiff_is_down_and_after_its_restart(self):
        pods = named, _ = self.pod(skiff.Allow("a.example")), self.pod("public")
        address = lookup(named, "a.example")
        connection = self.http(named, address)
        self.assertEqual(get(connection, "a.example"), b"a.example")
        self.assertEqual(lookup(named, "before.example"), NXDOMAIN)
        refused(named)
        CLIENT.close()
        CLUSTER.stop(signal.SIGKILL)
        try:
            self.assert_is_reset(connection.sock)
            self.assert_closed(pods)
            self.assert_refused(named, address, OTHER, port=80)
            self.assert_refused(named, CLUSTER_DNS, internet.GATEWAY, port=53)
        finally:
            CLUSTER.start()
            connect()
        self.assertEqual(get(self.http(named, address), "a.example"), b"a.example")
        self.assertEqual(lookup(named, "b.example"), NXDOMAIN)
        self.assert_closed(pods)
        self.assertLessEqual({("dns", "before.example"), ("tcp", f"{OTHER}:80")}, refused(named))

        # The node's namespace is lost too, so the next process connects the pods to a new one.
        CLIENT.close()
        CLUSTER.stop(signal.SIGKILL)
        subprocess.run("umount -l /run/skiff*.netns; rm /run/skiff*.netns", shell=True, check=True)
        with contextlib.suppress(AssertionError):
            named.sh("ip link del eth0")
        CLUSTER.start()
        connect()
        self.assert_closed(pods)
        self.assertEqual(get(self.http(named, lookup(named, "a.example")), "a.example"),
                         b"a.example")


if __name__ == "__main__":
    internet.main("nft", "conntrack")
