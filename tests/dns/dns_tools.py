"""dig, raw DNS packets, and an upstream resolver that a test controls."""

import collections
import dataclasses
import functools
import re
import socket
import struct
import subprocess
import threading

import support

SOON = 30  # A generous bound for what should happen at once, in seconds.
A, SOA, SRV = 1, 6, 33
eventually = functools.partial(support.eventually, patience=SOON)


@dataclasses.dataclass
class Answer:
    status: str
    flags: set
    size: int
    sections: dict  # Name -> list of [owner, ttl, class, type, data].

    @property
    def data(self):
        return [record[4] for record in self.sections["ANSWER"]]


def dig(port, *words):
    done = subprocess.run(["dig", "-r", "@127.0.0.1", "-p", str(port), f"+time={SOON}", "+tries=1",
                           *words], capture_output=True, text=True, check=True)
    assert "malformed" not in done.stdout, done.stdout
    sections, current = collections.defaultdict(list), None
    for line in done.stdout.splitlines():
        if heading := re.match(r";; (\w+) SECTION", line):
            current = heading[1]
        elif line and not line.startswith(";"):
            sections[current].append(line.split(None, 4))
    return Answer(re.search(r"status: (\w+)", done.stdout)[1],
                  set(re.search(r";; flags: ([\w ]*);", done.stdout)[1].split()),
                  int(re.search(r"rcvd: (\d+)", done.stdout)[1]), sections)


def query(name, kind=A, number=7):
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
    return struct.pack(">6H", number, 0x100, 1, 0, 0, 0) + labels + struct.pack(">BHH", 0, kind, 1)


def framed(packet):
    return struct.pack(">H", len(packet)) + packet


def read_framed(stream):
    prefix = stream.read(2)
    return stream.read(struct.unpack(">H", prefix)[0]) if prefix else b""


def bind_pair(host="127.0.0.1", port=0):
    """Returns a UDP and a TCP socket that are bound to the same port."""
    while True:
        tcp = socket.create_server((host, port))
        udp = socket.socket(type=socket.SOCK_DGRAM)
        try:
            udp.bind(tcp.getsockname())
            return udp, tcp
        except OSError:
            tcp.close()
            udp.close()
            if port:
                raise


class Upstream:
    """The first label of a name selects the behaviour; other names get the address 192.0.2.1."""

    def __init__(self, host="127.0.0.1", port=0, rcode=0):
        self.udp, self.tcp = bind_pair(host, port)
        self.address = "{}:{}".format(*self.udp.getsockname())
        self.rcode = rcode
        self.seen = []  # (name, transport)
        for target in (self._serve_udp, self._serve_tcp):
            threading.Thread(target=target, daemon=True).start()

    def count(self, name):
        return sum(seen == name for seen, _ in self.seen)

    def _replies(self, packet, transport):
        labels, at = [], 12
        while packet[at]:
            labels.append(packet[at + 1:at + 1 + packet[at]].decode("latin-1"))
            at += 1 + packet[at]
        self.seen.append((".".join(labels), transport))
        question, kind = packet[12:at + 5], "".join(labels[:1])

        def reply(addresses=(), flags=0, ttl=300, soa=False, number=packet[:2], asked=question):
            out = number + struct.pack(">5H", 0x8180 | flags, 1, len(addresses), soa, 0) + asked
            for last in addresses:
                out += struct.pack(">HHHIH4B", 0xc00c, A, 1, ttl, 4, 192, 0, 2, last)
            if soa:
                out += struct.pack(">BHHIHBB5I", 0, SOA, 1, ttl, 22, 0, 0, 1, 1, 1, 1, 20)
            return out

        udp, has_edns = transport == "udp", packet[11] != 0
        return {
            "missing": [reply(flags=3, soa=True)],
            "no-soa": [reply(flags=3)],
            "zero-ttl": [reply([1], ttl=0)],
            "short-ttl": [reply([1], ttl=1)],
            "truncated": [reply(flags=0x200) if udp else reply(range(200))],
            "oversized": [reply(range(200))],
            "cut": [reply([1])[:-3] if udp else reply([1])],
            "garbage": [reply([1])[:-3]],
            "no-edns": [reply(flags=1) if has_edns else reply([1])],
            "spoofed": [reply([66], number=bytes([packet[0] ^ 1, packet[1]])),
                        reply([66], asked=query("other.test")[12:]), reply([1])],
            "silent": [],
        }.get(kind, [reply(flags=self.rcode) if self.rcode else reply([1])])

    def _serve_udp(self):
        while True:
            packet, peer = self.udp.recvfrom(4096)
            for reply in self._replies(packet, "udp"):
                self.udp.sendto(reply, peer)

    def _serve_tcp(self):
        while True:
            with self.tcp.accept()[0] as connection, connection.makefile("rb") as stream:
                for reply in self._replies(read_framed(stream), "tcp"):
                    connection.sendall(framed(reply))
