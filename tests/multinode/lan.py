"""Hosts on one LAN, each a network namespace with its own `skiff` process and data directory."""

import contextlib
import importlib.util
import os
import pathlib
import socket
import struct
import subprocess
import sys
import threading
import uuid

TESTS = pathlib.Path(__file__).resolve().parent.parent
sys.path += [str(TESTS / folder) for folder in ("services", "workers")]
import hosts
import machines
import real_cluster

CLONE_NEWNS = 0x20000
CLUSTER_DNS = "10.96.0.10"
IP_MTU_DISCOVER, IP_PMTUDISC_DO, IP_MTU = 10, 2, 14


class Lan:
    def __init__(self, cleanup):
        self.cleanup = cleanup
        self.directory = machines.temporary_directory(cleanup)
        self.switch = hosts.Namespace.new()
        cleanup(self.switch.close)
        self.switch.sh("ip link add lan type bridge; ip link set lan up")
        self.count = 0

    def _host(self, name):
        self.count += 1
        host = hosts.Namespace.new()
        self.cleanup(host.close)
        host.ip = f"192.0.2.{self.count}"
        self.switch.sh(f"ip link add {name} up master lan type veth peer eth0 netns {host.path}")
        host.sh(f"ip address add {host.ip}/24 dev eth0; ip link set eth0 up")
        self.cleanup(remove_cgroups, self.directory / name)
        return host

    def server(self, name, *flags):
        host = self._host(name)
        made = machines.Server(self.directory, name, self.cleanup, *flags, ip=host.ip,
                               enter=host.entered)
        made.host = host
        return made

    def worker(self, name):
        host = self._host(name)
        made = machines.Worker(self.directory, name, self.cleanup, "--name", name,
                               enter=host.entered)
        made.host = host
        return made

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
        made = real_cluster.kubectl_support.pod(name, f"echo I am {name}; exec sleep 1000",
                                                nodeName=node, restartPolicy="Always", **spec)
        made["metadata"]["labels"] = {"app": name}
        made["spec"]["containers"][0].update(container, env=[{"name": "MARKER", "value": marker}])
        api.call("POST", machines.PODS, made)
        machines.eventually(lambda: api.phase(name), "Running")
        pod = real_cluster.Pod(name, machines.eventually(lambda: pid_with(marker)),
                               api.get(f"{machines.PODS}/{name}")["status"]["podIP"])
        pod.marker = marker
        self.cleanup(pod.close)
        self.cleanup(hosts.EchoServer(pod, name).close)
        return pod


def load(path):
    """Imports a helper of another test folder, several of which are named support.py."""
    spec = importlib.util.spec_from_file_location(path, TESTS / path)
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def pids_with(marker):
    found = []
    for entry in pathlib.Path("/proc").glob("[0-9]*/environ"):
        with contextlib.suppress(OSError):
            if marker.encode() in entry.read_bytes():
                found.append(int(entry.parent.name))
    return found


def pid_with(marker):
    return min(pids_with(marker), default=None)


def remove_cgroups(data_dir):
    """Kills what a stopped process has left running, and removes its cgroups."""
    digest = 0xcbf29ce484222325
    for byte in str(data_dir).encode():
        digest = (digest ^ byte) * 0x100000001b3 % 2**64
    root, name = pathlib.Path("/sys/fs/cgroup"), f"skiff/{digest % 2**32:08x}-0"

    def removed():
        for top in [*root.glob(name), *root.glob(f"*/{name}")]:
            for group, _, _ in os.walk(top, topdown=False):
                with contextlib.suppress(OSError):
                    for pid in pathlib.Path(group, "cgroup.procs").read_text().split():
                        os.kill(int(pid), 9)
                    os.rmdir(group)
        return not [*root.glob(name), *root.glob(f"*/{name}")]

    machines.eventually(removed)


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
        with target.socket(timeout=machines.PATIENCE) as listener:
            listener.bind((target.ip, 9000))
            listener.listen()
            self.near = source.socket(timeout=machines.PATIENCE)
            self.near.connect((target.ip, 9000))
            self.far = listener.accept()[0]
        self.far.settimeout(machines.PATIENCE)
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
        machines.eventually(lambda: self.failure or self.blocks > before + 1)
        assert self.failure is None, self.failure

    def close(self):
        self.stopping.set()
        self.thread.join()
        self.near.close()
        self.far.close()


def main():
    """As hosts.main, with a /run of its own: the nodes' pinned namespaces end with the test."""
    if os.geteuid() == 0:
        assert hosts.LIBC.unshare(CLONE_NEWNS) == 0
        subprocess.run("mount --make-rprivate / && mount -t tmpfs run /run", shell=True, check=True)
    hosts.main()
