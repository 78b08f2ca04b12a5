"""The DNS server alone, asked by dig and with raw packets."""

import json
import os
import random
import socket
import struct
import subprocess
import unittest

from dns_tools import SOON, SRV, Upstream, bind_pair, dig, eventually, framed, query, read_framed
from support import require

SERVER = os.environ.get("SKIFF_DNS_TEST_SERVER", "build/dns_test_server")
SVC = "default.svc.cluster.local"
API_QUERY = query(f"kubernetes.{SVC}")


def service(name, namespace="default", **spec):
    return {"apiVersion": "v1", "kind": "Service",
            "metadata": {"name": name, "namespace": namespace},
            "spec": {"ports": [{"name": "http", "port": 80}], **spec}}


def alias(name, target):
    return service(name, type="ExternalName", externalName=target)


def endpoint(ip, ready=True, **fields):
    return {"addresses": [ip], "conditions": {"ready": ready}, **fields}


def endpoint_slice(name, owner, endpoints, family="IPv4"):
    return {"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "addressType": family,
            "metadata": {"name": name, "namespace": "default",
                         "labels": {"kubernetes.io/service-name": owner}},
            "endpoints": endpoints, "ports": [{"name": "http", "port": 8080}]}


class Server:
    def __init__(self, *upstreams):
        udp, tcp = bind_pair()
        with udp, tcp:
            self.address = udp.getsockname()
            descriptors = [udp.fileno(), tcp.fileno()]
            self.process = subprocess.Popen(
                [SERVER, *map(str, descriptors), "/dev/null", *upstreams], pass_fds=descriptors,
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.communicate(timeout=SOON)
        assert self.process.returncode == 0

    def write(self, verb, *objects):
        for one in objects:
            print(verb, json.dumps(one), file=self.process.stdin, flush=True)
            status = self.process.stdout.readline()
            assert status == "OK\n", status

    def dig(self, *words):
        return dig(self.address[1], *words)

    def wait_for(self, name, data, kind="A"):
        eventually(lambda: sorted(self.dig(name, kind).data) == sorted(data))

    def udp(self):
        client = socket.socket(type=socket.SOCK_DGRAM)
        client.settimeout(SOON)
        client.connect(self.address)
        return client

    def tcp(self):
        return socket.create_connection(self.address, timeout=SOON)


class SharedServer(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.upstream = Upstream()
        cls.dns = cls.enterClassContext(Server(cls.upstream.address))


class ClusterNames(SharedServer):
    def check_negative(self, name, kind, status):
        answer = self.dns.dig(name, kind)
        self.assertEqual((answer.status, answer.data), (status, []), (name, kind))
        soa = answer.sections["AUTHORITY"][0]
        self.assertEqual((soa[0], soa[1], soa[3]), ("cluster.local.", "1", "SOA"))

    def test_service_has_a_srv_and_ptr_records(self):
        self.dns.write("create", service("web", clusterIP="10.96.0.50", ports=[
            {"name": "http", "port": 80}, {"name": "log", "port": 514, "protocol": "UDP"}]))
        self.dns.wait_for(f"web.{SVC}", ["10.96.0.50"])
        for transport in ("+notcp", "+tcp"):
            answer = self.dns.dig(f"WeB.{SVC}", transport)
            self.assertEqual(answer.sections["ANSWER"],
                             [[f"WeB.{SVC}.", "5", "IN", "A", "10.96.0.50"]])
            self.assertEqual(answer.flags, {"qr", "aa", "rd", "ra"})
        answer = self.dns.dig(f"_log._udp.web.{SVC}", "SRV")
        self.assertEqual(answer.data, [f"0 100 514 web.{SVC}."])
        self.assertEqual(answer.sections["ADDITIONAL"][0][4], "10.96.0.50")
        self.assertEqual(self.dns.dig("-x", "10.96.0.50").data, [f"web.{SVC}."])

    def test_zone_records(self):
        self.assertEqual(self.dns.dig("dns-version.cluster.local", "TXT").data, ['"1.1.0"'])
        self.assertEqual(self.dns.dig("cluster.local", "NS").data, ["ns.dns.cluster.local."])
        self.assertEqual(self.dns.dig("ns.dns.cluster.local").data, ["10.96.0.10"])
        self.assertEqual(self.dns.dig("10-1-2-3.team.pod.cluster.local").data, ["10.1.2.3"])

    def test_nodata_exactly_when_the_name_or_one_below_exists(self):
        for name in (f"kubernetes.{SVC}", f"_tcp.kubernetes.{SVC}", SVC, "svc.cluster.local",
                     "cluster.local", "10-1-2-3.team.pod.cluster.local", "pod.cluster.local"):
            for kind in ("AAAA", "MX"):
                self.check_negative(name, kind, "NOERROR")
        for name in (f"nothing.{SVC}", f"_udp.kubernetes.{SVC}", f"example.com.{SVC}",
                     "empty.svc.cluster.local", "example.cluster.local",
                     "1-2-3.team.pod.cluster.local", "kubernetes\\.default.svc.cluster.local"):
            for kind in ("A", "AAAA", "TXT"):
                self.check_negative(name, kind, "NXDOMAIN")
        self.assertFalse([name for name, _ in self.upstream.seen if "cluster.local" in name])

    def test_identical_queries_follow_the_live_state(self):
        def rcode():
            client.send(query(f"late.{SVC}"))
            return client.recv(512)[3] & 15

        with self.dns.udp() as client:
            self.assertEqual([rcode(), rcode()], [3, 3])
            self.dns.write("create", service("late"))
            eventually(lambda: rcode() == 0)
            client.send(query(f"late.{SVC}", number=0x1234))
            self.assertEqual(client.recv(512)[:2], b"\x12\x34")
            self.dns.write("delete", service("late"))
            eventually(lambda: rcode() == 3)

    def test_headless_service(self):
        name = f"db.{SVC}"
        first = endpoint_slice("db-1", "db", [endpoint("10.1.0.1", hostname="db-0"),
                                              endpoint("10.1.0.2"),
                                              endpoint("10.1.0.3", False, hostname="db-2")])
        second = endpoint_slice("db-2", "db", [endpoint("10.1.0.2")])
        self.dns.write("create", first, second, service("db", clusterIP="None"),
                       endpoint_slice("db-6", "db", [endpoint("fd00::1")], "IPv6"))
        self.dns.wait_for(name, ["10.1.0.1", "10.1.0.2"])
        self.dns.wait_for(name, ["fd00::1"], "AAAA")
        eventually(lambda: self.dns.dig(name).data[0] == "10.1.0.1")
        eventually(lambda: self.dns.dig(name).data[0] == "10.1.0.2")
        self.assertEqual(self.dns.dig(f"db-0.{name}").data, ["10.1.0.1"])
        self.assertEqual(self.dns.dig(f"10-1-0-2.{name}").data, ["10.1.0.2"])
        self.assertEqual(self.dns.dig("-x", "10.1.0.1").data, [f"db-0.{name}."])
        targets = [f"0 100 8080 {host}.{name}." for host in ("db-0", "10-1-0-2", "fd00--1")]
        self.assertCountEqual(self.dns.dig(f"_http._tcp.{name}", "SRV").data, targets)
        self.assertCountEqual(self.dns.dig(name, "SRV").data, targets)
        self.check_negative(f"db-2.{name}", "A", "NXDOMAIN")

        self.dns.write("update", service("db", clusterIP="None", publishNotReadyAddresses=True))
        self.dns.wait_for(f"db-2.{name}", ["10.1.0.3"])
        self.dns.write("update", endpoint_slice("db-1", "other", first["endpoints"]))
        self.dns.wait_for(name, ["10.1.0.2"])
        self.dns.write("delete", second, endpoint_slice("db-6", "db", []))
        eventually(lambda: self.dns.dig(name).status == "NXDOMAIN")

    def test_external_name(self):
        self.dns.write("create", alias("inner", f"kubernetes.{SVC}"), alias("loop", f"loop.{SVC}"),
                       alias("broken", f"nothing.{SVC}"), alias("number", "192.0.2.9"),
                       alias("outer", "www.example.test."))
        self.dns.wait_for(f"outer.{SVC}", ["www.example.test."], "CNAME")
        self.assertEqual(self.dns.dig(f"outer.{SVC}").data, ["www.example.test.", "192.0.2.1"])
        self.assertEqual(self.dns.dig(f"inner.{SVC}").data, [f"kubernetes.{SVC}.", "10.96.0.1"])
        self.assertEqual(self.dns.dig(f"number.{SVC}").data, ["192.0.2.9"])
        self.assertEqual(self.dns.dig(f"broken.{SVC}").status, "NXDOMAIN")
        self.assertEqual(self.dns.dig(f"loop.{SVC}").status, "SERVFAIL")

    def test_longest_names(self):
        name, space, port = "s" * 63, "n" * 63, "p" * 63
        self.dns.write("create", {"apiVersion": "v1", "kind": "Namespace",
                                  "metadata": {"name": space}},
                       service(name, space, clusterIP="10.96.0.51", ports=[
                           {"name": port, "port": 1}, {"name": port[1:], "port": 2}]))
        full = f"{name}.{space}.svc.cluster.local"
        self.dns.wait_for(full, ["10.96.0.51"])
        self.assertEqual(self.dns.dig(f"_{port[1:]}._tcp.{full}", "SRV").data,
                         [f"0 100 2 {full}."])

    def test_large_answers_are_truncated(self):
        name = f"big.{SVC}"
        addresses = [f"10.2.{i // 250}.{i % 250 + 1}" for i in range(1500)]
        self.dns.write("create", service("big", clusterIP="None"), *(
            endpoint_slice(f"big-{at}", "big", [endpoint(ip) for ip in addresses[at:at + 500]])
            for at in (0, 500, 1000)))
        self.dns.wait_for(name, addresses)  # dig repeats the query over TCP.
        for option, limit in (("+noedns", 512), ("+bufsize=100", 512), ("+bufsize=900", 900),
                              ("+bufsize=4096", 1232)):
            answer = self.dns.dig(name, "+ignore", option)
            self.assertIn("tc", answer.flags)
            self.assertIn(limit - answer.size, range(16))  # A compressed A record has 16 bytes.
        answer = self.dns.dig(name, "SRV", "+tcp")
        self.assertIn("tc", answer.flags)
        self.assertGreater(answer.size, 65400)
        self.assertEqual({record[0] for record in answer.sections["ANSWER"]}, {f"{name}."})

        # A client that does not read holds up neither the server nor other clients.
        with self.dns.tcp() as slow:
            slow.sendall(framed(query(name, SRV)) * 3)
            self.assertEqual(self.dns.dig(f"kubernetes.{SVC}", "+tcp").data, ["10.96.0.1"])


class Forwarding(SharedServer):
    def test_answers_are_cached_as_long_as_their_ttl_allows(self):
        for name, status, upstream_queries in (
                ("www.test", "NOERROR", 1), ("missing.test", "NXDOMAIN", 1),
                ("no-soa.test", "NXDOMAIN", 2), ("zero-ttl.test", "NOERROR", 2)):
            for spelling in (name, name.upper()):
                answer = self.dns.dig(spelling)
                self.assertEqual(answer.status, status)
                self.assertNotIn("aa", answer.flags)
            self.assertEqual(self.upstream.count(name), upstream_queries, name)
        self.assertLess(int(self.dns.dig("www.test").sections["ANSWER"][0][1]), 30)
        eventually(lambda: self.dns.dig("short-ttl.test").data and
                   self.upstream.count("short-ttl.test") == 2)

    def test_unknown_reverse_names_are_forwarded(self):
        self.dns.dig("-x", "192.0.2.1")
        self.assertEqual(self.upstream.count("1.2.0.192.in-addr.arpa"), 1)

    def test_large_upstream_answers(self):
        for name in ("truncated.test", "oversized.test"):
            answer = self.dns.dig(name, "+noedns", "+ignore")
            self.assertIn("tc", answer.flags)
            self.assertLessEqual(answer.size, 512)
            self.assertEqual(len(self.dns.dig(name).data), 200)
        self.assertIn(("truncated.test", "tcp"), self.upstream.seen)

    def test_faulty_upstream_replies(self):
        for name in ("cut.test", "no-edns.test", "spoofed.test"):
            self.assertEqual(self.dns.dig(name).data, ["192.0.2.1"], name)
        self.assertEqual(self.dns.dig("garbage.test").status, "SERVFAIL")

    def test_silent_upstream_delays_only_its_own_queries(self):
        with self.dns.udp() as client:
            for number in (1, 2):
                client.send(query("silent.test", number=number))
            client.send(query(f"kubernetes.{SVC}", number=3))
            replies = [client.recv(512) for _ in range(3)]
        self.assertEqual([(reply[1], reply[3] & 15) for reply in replies], [(3, 0), (1, 2), (2, 2)])
        self.assertEqual(self.upstream.count("silent.test"), 2)  # One lookup with one retry.

    def test_next_upstream_is_tried(self):
        udp, tcp = bind_pair()
        with udp, tcp:
            closed = "{}:{}".format(*udp.getsockname())
        refusing = Upstream(rcode=5)
        with Server(closed, refusing.address, self.upstream.address) as dns:
            for name in ("first.test", "second.test"):
                self.assertEqual(dns.dig(name).data, ["192.0.2.1"])
        self.assertEqual(refusing.seen, [("first.test", "udp"), ("second.test", "udp")])

    def test_cluster_names_work_without_upstreams(self):
        with Server() as dns:
            self.assertEqual(dns.dig("www.test").status, "SERVFAIL")
            self.assertEqual(dns.dig(f"kubernetes.{SVC}").data, ["10.96.0.1"])


class BadInput(SharedServer):
    def test_unsupported_queries(self):
        for words, status in ((["+opcode=update"], "NOTIMP"), (["TXT", "CH"], "REFUSED"),
                              (["+edns=1", "+noednsnegotiation"], "BADVERS")):
            self.assertEqual(self.dns.dig("cluster.local", *words).status, status)

    def test_malformed_packets(self):
        header, tail = API_QUERY[:12], API_QUERY[-4:]
        with self.dns.udp() as client:
            for packet in (header, API_QUERY[:-1], header + b"\xc0\x0c" + tail,
                           header + b"\xff\xff" + tail, header + b"\x40" + b"a" * 64 + b"\0" + tail,
                           header + b"\x01a" * 200 + b"\0" + tail,
                           struct.pack(">6H", 7, 0, 0, 0, 0, 0),
                           struct.pack(">6H", 7, 0, 2, 0, 0, 0) + API_QUERY[12:] * 2,
                           struct.pack(">6H", 7, 0, 1, 0, 0, 1) + API_QUERY[12:]):
                client.send(packet)
                reply = client.recv(512)
                self.assertEqual((reply[:2], reply[3] & 15), (b"\0\7", 1), packet)
            for ignored in (b"", header[:11], b"\0\1\x80" + API_QUERY[3:]):
                client.send(ignored)
            client.send(API_QUERY)
            self.assertTrue(client.recv(512).endswith(bytes([10, 96, 0, 1])))

    def test_mutated_packets(self):
        rng = random.Random(1)
        seed = bytearray(API_QUERY + struct.pack(">BHHIHHH8x", 0, 41, 1232, 0, 12, 10, 8))
        seed[11] = 1
        with self.dns.tcp() as client, client.makefile("rb") as stream:
            for _ in range(3000):
                packet = seed[:rng.choice([len(seed), rng.randrange(12, len(seed))])]
                for _ in range(rng.randrange(1, 4)):
                    # The last labels stay, so that few queries are forwarded.
                    at = rng.choice([rng.randrange(3, 23), rng.randrange(48, len(seed))])
                    packet[at % len(packet) or 3] = rng.choice([0, 1, 0xc0, rng.randrange(256)])
                packet[2] &= 0x7f
                client.sendall(framed(packet))
                self.assertEqual(read_framed(stream)[:2], packet[:2], packet)

    def test_tcp_framing(self):
        packets = [query(f"kubernetes.{SVC}", number=number) for number in range(200)]
        data = b"".join(map(framed, [b"", *packets, query("tcp.test", number=200)]))
        with self.dns.tcp() as client, client.makefile("rb") as stream:
            client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            for byte in data[:80]:
                client.send(bytes([byte]))
            client.sendall(data[80:] + b"\xff\xffcut off")
            client.shutdown(socket.SHUT_WR)
            numbers = [reply[1] for reply in iter(lambda: read_framed(stream), b"")]
        self.assertEqual(numbers, list(range(201)))

    def test_idle_connections_do_not_lock_out_new_ones(self):
        idle = [self.enterContext(self.dns.tcp()) for _ in range(300)]
        self.assertEqual(self.dns.dig(f"kubernetes.{SVC}", "+tcp").data, ["10.96.0.1"])
        self.assertEqual(idle[0].recv(1), b"")


if __name__ == "__main__":
    require("dig")
    unittest.main()
