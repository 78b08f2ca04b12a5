"""Cluster DNS asks the name servers of the host's resolv.conf in their order."""

import itertools
import socket
import struct
import subprocess
import threading
import unittest

import support
from support import hosts, lan, real_cluster
from support.hosts import PATIENCE, eventually

NOERROR, SERVFAIL, NXDOMAIN, REFUSED = 0, 2, 3, 5
INSIDE, OUTSIDE = "192.0.2.77", "192.0.2.88"


class NameServer:
    """Gives every name the address `answer`, unless the name's first label is in `codes`.

    The code None stands for no reply. While `dead` is set, nothing gets a reply.
    """

    def __init__(self, namespace, address, answer, cleanup, codes=()):
        self.answer, self.codes, self.dead, self.seen = answer, dict(codes), False, []
        with namespace.entered():
            family, kind, _, _, place = socket.getaddrinfo(address, 53, type=hosts.UDP)[0]
            self.socket = socket.socket(family, kind)
        self.socket.bind(place)
        self.socket.settimeout(0.05)
        self.stopping = threading.Event()
        thread = threading.Thread(target=self._serve, daemon=True)
        thread.start()
        for step in self.socket.close, thread.join, self.stopping.set:
            cleanup(step)

    def _serve(self):
        while not self.stopping.is_set():
            try:
                query, peer = self.socket.recvfrom(512)
            except TimeoutError:
                continue
            label = query[13:13 + query[12]].decode()
            self.seen.append(label)
            code = self.codes.get(label, NOERROR)
            if self.dead or code is None:
                continue
            reply = query[:2] + struct.pack(">5H", 0x8180 | code, 1, code == NOERROR, 0, 0)
            reply += query[12:query.index(0, 12) + 5]
            if code == NOERROR:
                reply += struct.pack(">HHHIH", 0xc00c, 1, 1, 300, 4) + socket.inet_aton(self.answer)
            self.socket.sendto(reply, peer)


class NameServers(unittest.TestCase):
    def setUp(self):
        self.host, self.gateway = real_cluster.host_on_a_lan(self.addCleanup)
        self.numbers = itertools.count()

    def start(self, *servers):
        """Starts a cluster on a host whose resolv.conf lists `servers`."""
        path = support.temporary_directory(self.addCleanup) / "resolv.conf"
        path.write_text("".join(f"nameserver {server}\n" for server in servers))
        subprocess.run(["mount", "--bind", path, "/etc/resolv.conf"], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", "/etc/resolv.conf"], check=True)
        self.cluster = real_cluster.Cluster(self.host, self.addCleanup)
        self.pod = self.cluster.pod("client")

    def start_with_two(self, codes=()):
        first = NameServer(self.host, "127.0.0.11", INSIDE, self.addCleanup, codes)
        NameServer(self.host, "127.0.0.12", OUTSIDE, self.addCleanup)
        self.start("127.0.0.11", "127.0.0.12")
        self.assertEqual(self.resolve(), INSIDE)
        return first

    def resolve(self, label=None):
        """Returns the address of LABEL.test. The default is a name that no cache has."""
        label = (label or f"name{next(self.numbers)}").encode()
        with self.pod.socket(hosts.UDP, PATIENCE) as client:
            client.connect((lan.CLUSTER_DNS, 53))
            client.send(struct.pack(">6HB", 1, 0x100, 1, 0, 0, 0, len(label)) + label +
                        b"\4test\0\0\1\0\1")
            reply = client.recv(512)
        return socket.inet_ntoa(reply[-4:]) if reply[7] == 1 else None

    def test_a_failure_for_one_name_does_not_affect_others(self):
        codes = {"broken": SERVFAIL, "refused": REFUSED, "silent": None}
        self.start_with_two({**codes, "missing": NXDOMAIN})
        for label in codes:
            with self.subTest(label):
                self.assertEqual(self.resolve(label), OUTSIDE)
                self.assertEqual(self.resolve(), INSIDE)
        self.assertIsNone(self.resolve("missing"))

    def check_outage(self, first):
        first.dead = True
        self.assertEqual(self.resolve("cached"), OUTSIDE)

        def skips_the_first_server():
            label = f"name{next(self.numbers)}"
            return self.resolve(label) == OUTSIDE and label not in first.seen

        eventually(skips_the_first_server)
        self.assertIn("resolver 127.0.0.11 does not answer", self.cluster.log())
        first.dead = False
        eventually(self.resolve, INSIDE)
        self.assertEqual(self.resolve("cached"), INSIDE)

    def test_a_dead_server_is_skipped_until_it_returns(self):
        self.check_outage(self.start_with_two())

    def test_a_server_that_ignores_queries_for_the_root_returns_too(self):
        self.check_outage(self.start_with_two({"": None}))

    def test_a_scoped_ipv6_server(self):
        self.gateway.sh("ip address add fe80::1/64 dev eth0 nodad")
        self.host.sh("ip address add fe80::2/64 dev eth0 nodad")
        NameServer(self.gateway, "fe80::1%eth0", INSIDE, self.addCleanup, {"broken": SERVFAIL})
        NameServer(self.gateway, "192.0.2.2", OUTSIDE, self.addCleanup)
        self.start("fe80::1%eth0", "192.0.2.2")
        self.assertEqual([self.resolve(), self.resolve("broken"), self.resolve()],
                         [INSIDE, OUTSIDE, INSIDE])
        for name, spec, first in (("own", {}, lan.CLUSTER_DNS),
                                  ("shared", {"hostNetwork": True}, "fe80::1%eth0")):
            self.assertEqual(
                self.cluster.output_of(name, "cat /etc/resolv.conf", dnsPolicy="Default", **spec),
                f"nameserver {first}\nnameserver 192.0.2.2\n")


if __name__ == "__main__":
    lan.main()
