"""Network namespaces that stand for hosts or belong to pods, and echo servers inside them."""

import collections
import contextlib
import ctypes
import os
import selectors
import socket
import subprocess
import sys
import threading
import time
import unittest

CLONE_NEWNET = 0x40000000
LIBC = ctypes.CDLL(None, use_errno=True)
PATIENCE = 30  # Seconds, for what should happen at once.
TCP, UDP = socket.SOCK_STREAM, socket.SOCK_DGRAM

Answer = collections.namedtuple("Answer", "server client")


def _checked(result):
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


class Namespace:
    """A network namespace. Sockets and processes made through it live there."""

    def __init__(self, path="/proc/thread-self/ns/net"):
        self.fd = os.open(path, os.O_RDONLY)

    @classmethod
    def new(cls):
        """A host that has only loopback."""
        own = cls()
        _checked(LIBC.unshare(CLONE_NEWNET))
        made = cls()
        _checked(LIBC.setns(own.fd, CLONE_NEWNET))
        own.close()
        made.sh("ip link set lo up")
        return made

    @property
    def path(self):
        return f"/proc/{os.getpid()}/fd/{self.fd}"

    def close(self):
        os.close(self.fd)

    @contextlib.contextmanager
    def entered(self):
        own = Namespace()
        _checked(LIBC.setns(self.fd, CLONE_NEWNET))
        try:
            yield
        finally:
            _checked(LIBC.setns(own.fd, CLONE_NEWNET))
            own.close()

    def sh(self, script):
        with self.entered():
            done = subprocess.run(["sh", "-ec", script], capture_output=True, text=True,
                                  check=False)
        assert done.returncode == 0, f"{script}: {done.returncode}: {done.stdout}{done.stderr}"
        return done.stdout

    def socket(self, kind=TCP, timeout=2):
        with self.entered():
            made = socket.socket(socket.AF_INET, kind)
        made.settimeout(timeout)
        return made

    def link(self, address, other, other_address, name="eth0"):
        """Joins two hosts by a veth pair. The addresses have a prefix length."""
        self.sh(f"ip link add {name} type veth peer name {name} netns {other.path}")
        for host, own in (self, address), (other, other_address):
            host.sh(f"ip address add {own} dev {name}; ip link set {name} up")

    def ask(self, address, port, kind=TCP, timeout=2):
        """The answer of the echo server there, or "refused", "timeout" or "unreachable"."""
        with self.socket(kind, timeout) as client:
            try:
                client.connect((address, port))
            except OSError as error:
                return _failure(error)
            return exchange(client)


def _failure(error):
    if isinstance(error, TimeoutError):
        return "timeout"
    return "refused" if isinstance(error, ConnectionError) else "unreachable"


def exchange(client):
    """One request on a connected socket."""
    try:
        client.send(b"?")
        words = client.recv(200).decode().split()
    except OSError as error:
        return _failure(error)
    return Answer(*words) if words else "refused"


class EchoServer:
    """Answers every TCP or UDP request with its name and the client's address."""

    def __init__(self, namespace, name, ports=(8080,), address="0.0.0.0"):
        self.name = name
        self.selector = selectors.DefaultSelector()
        for port in ports:
            for kind in TCP, UDP:
                server = namespace.socket(kind)
                server.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                server.bind((address, port))
                if kind == TCP:
                    server.listen(128)
                self.selector.register(server, selectors.EVENT_READ,
                                       self._accept if kind == TCP else self._datagram)
        self.running = True
        self.thread = threading.Thread(target=self._serve, daemon=True)
        self.thread.start()

    def close(self):
        self.running = False
        self.thread.join()
        for key in list(self.selector.get_map().values()):
            key.fileobj.close()
        self.selector.close()

    def _serve(self):
        while self.running:
            for key, _ in self.selector.select(0.05):
                with contextlib.suppress(OSError):
                    key.data(key.fileobj)

    def _accept(self, server):
        self.selector.register(server.accept()[0], selectors.EVENT_READ, self._stream)

    def _stream(self, connection):
        with contextlib.suppress(OSError):
            if connection.recv(65536):
                connection.send(f"{self.name} {connection.getpeername()[0]}\n".encode())
                return
        self.selector.unregister(connection)
        connection.close()

    def _datagram(self, server):
        _, client = server.recvfrom(65536)
        server.sendto(f"{self.name} {client[0]}\n".encode(), client)


def eventually(probe, wanted=True):
    """Waits until `probe()` equals `wanted`, or is true if none is given. Returns the value."""
    deadline = time.monotonic() + PATIENCE
    while True:
        got = probe()
        if got if wanted is True else got == wanted:
            return got
        assert time.monotonic() < deadline, f"got {got!r}, want {wanted!r}"
        time.sleep(0.02)


def server_of(answer):
    """The name in an answer, or the failure."""
    return answer.server if isinstance(answer, Answer) else answer


def main():
    """Runs the calling module's tests in a network namespace with no route out."""
    if os.geteuid() != 0 or not os.path.exists("/bin/busybox"):
        print("SKIPPED: the pod network is NOT tested: it needs root and busybox-static")
        sys.exit(77)
    _checked(LIBC.unshare(CLONE_NEWNET))
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    unittest.main()
