"""Network namespaces that stand for hosts or belong to pods, and echo servers inside them."""

import collections
import contextlib
import functools
import os
import selectors
import socket
import subprocess
import threading

import support
from support.image import BUSYBOX
from support.running import CLONE_NEWNET, CLONE_NEWPID, CLONE_NEWUTS, LIBC, checked

PATIENCE = 30  # Seconds, for what should happen at once.
TCP, UDP = socket.SOCK_STREAM, socket.SOCK_DGRAM

Answer = collections.namedtuple("Answer", "server client")
eventually = functools.partial(support.eventually, patience=PATIENCE)


def family_of(address):
    return socket.AF_INET6 if ":" in address else socket.AF_INET


class Namespace:
    """A network namespace. Sockets and processes made through it live there."""

    def __init__(self, path="/proc/thread-self/ns/net"):
        self.fd = os.open(path, os.O_RDONLY)

    @classmethod
    def new(cls):
        """A host that has only loopback."""
        own = cls()
        checked(LIBC.unshare(CLONE_NEWNET))
        made = cls()
        checked(LIBC.setns(own.fd, CLONE_NEWNET))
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
        checked(LIBC.setns(self.fd, CLONE_NEWNET))
        try:
            yield
        finally:
            checked(LIBC.setns(own.fd, CLONE_NEWNET))
            own.close()

    @contextlib.contextmanager
    def spawning(self, _daemon=None):
        """A process that starts in this context, behind the words it yields, runs on the host."""
        with self.entered():
            yield []

    def sh(self, script):
        with self.spawning() as prefix:
            done = subprocess.run([*prefix, "sh", "-ec", script], capture_output=True, text=True,
                                  check=False)
        assert done.returncode == 0, f"{script}: {done.returncode}: {done.stdout}{done.stderr}"
        return done.stdout

    def socket(self, kind=TCP, timeout=2, family=socket.AF_INET):
        with self.entered():
            made = socket.socket(family, kind)
        made.settimeout(timeout)
        return made

    def link(self, address, other, other_address, name="eth0"):
        """Joins two hosts by a veth pair. The addresses have a prefix length."""
        self.sh(f"ip link add {name} type veth peer name {name} netns {other.path}")
        for host, own in (self, address), (other, other_address):
            host.sh(f"ip address add {own} dev {name}; ip link set {name} up")

    def ask(self, address, port, kind=TCP, timeout=2):
        """The answer of the echo server there, or "refused", "timeout" or "unreachable"."""
        with self.socket(kind, timeout, family_of(address)) as client:
            try:
                client.connect((address, port))
            except OSError as error:
                return _failure(error)
            return exchange(client)


class Host(Namespace):
    """A host that also has its own processes, mounts, /run and host name, and can lose power.

    It shares files and cgroups with the machine. Its network namespace outlives `power_off`.
    """

    # The init process reaps orphans by ignoring SIGCHLD, and ends when its input is closed.
    INIT = "mount -t tmpfs run /run; echo up; exec env --ignore-signal=CHLD cat"

    def __init__(self, path="/proc/thread-self/ns/net"):
        super().__init__(path)
        self.init, self.daemons = None, []

    def boot(self, name):
        with self.entered():
            self.init = subprocess.Popen(
                ["unshare", "--uts", "--mount", "--pid", "--kill-child", "--mount-proc", "sh",
                 "-ec", f"hostname {name}; {self.INIT}"],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert self.init.stdout.readline() == b"up\n", f"the host {name} did not boot"

    def power_off(self):
        """Kills every process of the host at once. `boot` starts it again, with an empty /run."""
        if self.init is None:
            return
        self.init.stdin.close()
        for daemon in self.daemons:  # A PID namespace ends only when its processes are reaped.
            daemon.wait(PATIENCE)
        self.init.wait(PATIENCE)
        self.init.stdout.close()
        self.init, self.daemons = None, []

    def close(self):
        self.power_off()
        super().close()

    @contextlib.contextmanager
    def spawning(self, daemon=None):
        with self.entered(), contextlib.ExitStack() as stack:
            if self.init is None:
                assert daemon is None, "the host is off"
                yield []
                return
            theirs = f"/proc/{self.init.pid}/ns"
            for name, kind in ("pid_for_children", CLONE_NEWPID), ("uts", CLONE_NEWUTS):
                own = stack.enter_context(open(f"/proc/thread-self/ns/{name}", "rb"))
                with open(f"{theirs}/{name}", "rb") as other:
                    checked(LIBC.setns(other.fileno(), kind))
                stack.callback(LIBC.setns, own.fileno(), kind)
            # Only a process with one thread can change its mount namespace.
            yield ["nsenter", f"--mount={theirs}/mnt", "env", "--chdir", os.getcwd()]
            if daemon:
                self.daemons.append(daemon)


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
                server = namespace.socket(kind, family=family_of(address))
                if ":" in address:
                    server.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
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


def server_of(answer):
    """The name in an answer, or the failure."""
    return answer.server if isinstance(answer, Answer) else answer


def main():
    """Runs the calling module's tests in a network namespace with no route out."""
    support.require(BUSYBOX, root=True)
    support.isolate()
    support.main()
