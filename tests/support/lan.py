"""Hosts on one LAN, each a network namespace with its own `skiff` process and data directory."""

import contextlib
import os
import pathlib
import socket
import struct
import subprocess
import threading
import uuid

import support
from support import PATIENCE, eventually, hosts, image, machines, real_cluster

CLUSTER_DNS = "10.96.0.10"
IP_MTU_DISCOVER, IP_PMTUDISC_DO, IP_MTU = 10, 2, 14


class Lan:
    """With `booted`, each host is a hosts.Host; otherwise it is only a network namespace."""

    def __init__(self, cleanup, booted=False):
        self.cleanup, self.booted = cleanup, booted
        self.directory = support.temporary_directory(cleanup)
        self.switch = hosts.Namespace.new()
        cleanup(self.switch.close)
        self.switch.sh("ip link add lan type bridge; ip link set lan up")
        self.count = 0

    def host(self, name):
        """A new host at the next address of 192.0.2.0/24, which is its `ip`."""
        self.count += 1
        self.cleanup(remove_cgroups, self.directory / name)
        host = (hosts.Host if self.booted else hosts.Namespace).new()
        self.cleanup(host.close)
        host.ip = f"192.0.2.{self.count}"
        self.switch.sh(f"ip link add name {name} up master lan "
                       f"type veth peer eth0 netns {host.path}")
        host.sh(f"ip address add {host.ip}/24 dev eth0; ip link set eth0 up")
        if self.booted:
            host.boot(name)
        return host

    def server(self, name, *flags):
        host = self.host(name)
        return machines.Server(self.directory, name, self.cleanup, *flags, ip=host.ip, host=host)

    def worker(self, name):
        return machines.Worker(self.directory, name, self.cleanup, "--name", name,
                               host=self.host(name))

    @contextlib.contextmanager
    def unplugged(self, machine):
        """The switch drops the machine's packets; its link stays up."""
        self.switch.sh(f"ip link set {machine.name} nomaster")
        try:
            yield
        finally:
            self.switch.sh(f"ip link set {machine.name} master lan")

    def pod(self, api, name, node, container=(), **spec):
        """A running pod labelled app=NAME with an echo server on port 8080."""
        marker = uuid.uuid4().hex
        made = image.pod(name, f"echo I am {name}; exec sleep 1000",
                         nodeName=node, restartPolicy="Always", **spec)
        made["metadata"]["labels"] = {"app": name}
        made["spec"]["containers"][0].update(container, env=[{"name": "MARKER", "value": marker}])
        api.call("POST", machines.PODS, made)
        eventually(lambda: api.phase(name), "Running")
        pod = real_cluster.Pod(name, eventually(lambda: real_cluster.pid_with(marker)),
                               api.get(f"{machines.PODS}/{name}")["status"]["podIP"])
        pod.marker = marker
        self.cleanup(pod.close)
        self.cleanup(hosts.EchoServer(pod, name).close)
        return pod


def cgroups_of(data_dir):
    """The top cgroup of the directory's first node, in each hierarchy."""
    digest = 0xcbf29ce484222325
    for byte in str(data_dir).encode():
        digest = (digest ^ byte) * 0x100000001b3 % 2**64
    root, name = pathlib.Path("/sys/fs/cgroup"), f"skiff/{digest % 2**32:08x}-0"
    return [*root.glob(name), *root.glob(f"*/{name}")]


def remove_cgroups(data_dir):
    """Kills what a stopped process has left running, and removes its cgroups."""

    def removed():
        for top in cgroups_of(data_dir):
            for group, _, _ in os.walk(top, topdown=False):
                with contextlib.suppress(OSError):
                    for pid in pathlib.Path(group, "cgroup.procs").read_text().split():
                        os.kill(int(pid), 9)
                    os.rmdir(group)
        return not cgroups_of(data_dir)

    eventually(removed)


def resolve(pod, name, kind):
    """The A record from the cluster's DNS server, or None."""
    query = struct.pack(">6H", 1, 0x100, 1, 0, 0, 0) + b"".join(
        bytes([len(label)]) + label.encode() for label in name.split(".")) + b"\0\0\1\0\1"
    with pod.socket(kind) as client, contextlib.suppress(OSError):
        client.connect((CLUSTER_DNS, 53))
        client.send(struct.pack(">H", len(query)) + query if kind == hosts.TCP else query)
        answer = client.recv(4096)[2 if kind == hosts.TCP else 0:]
        if answer[6:8] == b"\0\1":
            return socket.inet_ntoa(answer[-4:])
    return None


def send_full_size(pod, address, port):
    """Sends the largest UDP packet that the pod's link takes, unfragmented; returns who answers."""
    with pod.socket(hosts.UDP) as client, contextlib.suppress(OSError):
        client.setsockopt(socket.IPPROTO_IP, IP_MTU_DISCOVER, IP_PMTUDISC_DO)
        client.connect((address, port))
        mtu = client.getsockopt(socket.IPPROTO_IP, IP_MTU)
        assert mtu >= 1450, mtu
        client.send(bytes(mtu - 28))
        return client.recv(200).split()[0].decode()
    return None


class LongStream:
    """One TCP connection between two pods that carries numbered blocks there and back."""

    def __init__(self, source, target):
        with target.socket(timeout=PATIENCE) as listener:
            listener.bind((target.ip, 9000))
            listener.listen()
            self.near = source.socket(timeout=PATIENCE)
            self.near.connect((target.ip, 9000))
            self.far = listener.accept()[0]
        self.far.settimeout(PATIENCE)
        self.blocks, self.failure, self.stopping = 0, None, threading.Event()
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    def _run(self):
        try:
            while not self.stopping.wait(0.02):
                block = struct.pack(">Q", self.blocks) * 1024
                for sender, receiver in (self.near, self.far), (self.far, self.near):
                    sender.sendall(block)
                    got = b""
                    while len(got) < len(block):
                        got += receiver.recv(len(block) - len(got)) or b"closed" * len(block)
                    if got != block:
                        raise OSError(f"block {self.blocks} is wrong")
                self.blocks += 1
        except OSError as error:
            self.failure = error

    def assert_flows(self):
        before = self.blocks
        eventually(lambda: self.failure or self.blocks > before + 1)
        assert self.failure is None, self.failure

    def close(self):
        self.stopping.set()
        self.thread.join()
        self.near.close()
        self.far.close()


def main():
    """As hosts.main, with a /run of its own: the nodes' pinned namespaces end with the test."""
    support.require(image.BUSYBOX, root=True)
    support.isolate(mounts=True)
    subprocess.run(["mount", "-t", "tmpfs", "run", "/run"], check=True)
    support.main()
