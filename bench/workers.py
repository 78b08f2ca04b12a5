"""Workers as hosts in network namespaces, for skiff-bench. Prints one "NAME VALUE" line a figure.

    unshare --net --mount python3 workers.py SKIFF DIRECTORY join|idle|mesh COUNT

The variable SKIFF_BINARY overrides SKIFF, to measure build/dist/skiff for example.

Every host has its own link to one router, because 50 hosts on one link would overflow the kernel's
neighbour table, which all namespaces share.
"""
from __future__ import annotations

import contextlib
import ctypes
import glob
import json
import os
import socket
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path

CLONE_NEWNET = 0x40000000
LIBC = ctypes.CDLL(None, use_errno=True)
SERVER = "198.18.0.1"
DAEMON_SET = {
    "apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": "web"},
    "spec": {"selector": {"matchLabels": {"app": "web"}}, "template": {
        "metadata": {"labels": {"app": "web"}},
        "spec": {"terminationGracePeriodSeconds": 0, "containers": [{
            "name": "web", "image": "bench:v1", "command": ["httpd", "-f"], "env": [
                {"name": "BENCH_IP", "valueFrom": {"fieldRef": {"fieldPath": "status.podIP"}}},
                {"name": "BENCH_NODE", "valueFrom": {"fieldRef": {"fieldPath": "spec.nodeName"}}},
                {"name": "BENCH_RUN", "value": str(os.getpid())}]}]}}}}


def sh(script: str) -> str:
    return subprocess.run(["sh", "-ec", script], check=True, stdout=subprocess.PIPE,
                          text=True).stdout


def wait_for(done: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 120
    while not done():
        if time.monotonic() > deadline:
            raise TimeoutError("the pods did not reach each other within 120 s")
        time.sleep(0.002)


@contextlib.contextmanager
def network_of(pid: int) -> Iterator[None]:
    with open("/proc/self/ns/net", "rb") as own, open(f"/proc/{pid}/ns/net", "rb") as other:
        if LIBC.setns(other.fileno(), CLONE_NEWNET) != 0:
            raise OSError(ctypes.get_errno(), "setns")
        try:
            yield
        finally:
            LIBC.setns(own.fileno(), CLONE_NEWNET)


class Cluster:
    """One server without nodes in this namespace, which is also the router."""

    def __init__(self, skiff: str, directory: Path, stack: contextlib.ExitStack,
                 *flags: str) -> None:
        self.skiff, self.directory, self.stack = skiff, directory, stack
        self.pods: dict[str, tuple[int, str]] = {}  # Process and address, by node.
        self.seen: set[str] = set()
        self.processes: list[subprocess.Popen[bytes]] = []  # The server, then the workers.
        os.environ.update(HOME=str(directory), KUBECONFIG=str(directory / "kubeconfig"))
        sh(f"mount -t tmpfs run /run; ip link set lo up; ip address add {SERVER}/32 dev lo;"
           "echo 1 > /proc/sys/net/ipv4/ip_forward")
        data = directory / "server"
        self.start([skiff, "dev", "--nodes", "0", "--listen", f"{SERVER}:6443", "--data-dir",
                    str(data), "--kubeconfig", os.environ["KUBECONFIG"], *flags])
        self.token = sh(f"{skiff} token create --data-dir {data}").strip()
        sh(f"sh {Path(__file__).parent}/../examples/make-image.sh bench:v1 {directory}/image.tar;"
           f"{skiff} image load --data-dir {data} {directory}/image.tar")

    def start(self, words: list[str]) -> int:
        process = self.stack.enter_context(subprocess.Popen(
            ["setpriv", "--pdeathsig", "TERM", *words], stdout=subprocess.PIPE))
        self.stack.callback(process.terminate)
        self.processes.append(process)
        if process.stdout is None or not process.stdout.readline().startswith(b"ready"):
            raise RuntimeError(f"{words} did not start")
        return process.pid

    def run_pods(self) -> None:
        sh(f"echo '{json.dumps(DAEMON_SET)}' | {self.skiff} apply -f -")

    def add_host(self, number: int) -> None:
        name, net = f"w{number}", f"198.18.{number}"
        sh(f"ip netns add {name}; ip link add {name} up type veth peer eth0 netns {name};"
           f"ip address add {net}.1/24 dev {name}; ip -n {name} address add {net}.2/24 dev eth0;"
           f"ip -n {name} link set eth0 up; ip -n {name} link set lo up;"
           f"ip -n {name} route add default via {net}.1")

    def join(self, number: int) -> int:
        name = f"w{number}"
        return self.start(["nsenter", f"--net=/run/netns/{name}", self.skiff, "node", "--server",
                           SERVER, "--token", self.token, "--name", name, "--stop-pods",
                           "--data-dir", str(self.directory / name)])

    def has_pod(self, number: int) -> bool:
        """Finds pods by their environment, which loads the API server less than polling it."""
        for path in map(Path, glob.glob("/proc/[0-9]*/environ")):
            if path.parent.name in self.seen:
                continue
            with contextlib.suppress(OSError):
                words = path.read_bytes().decode(errors="replace").split("\0")
                env = dict(word.split("=", 1) for word in words if word.startswith("BENCH_"))
                if env.get("BENCH_RUN") == str(os.getpid()):
                    self.seen.add(path.parent.name)
                    pod = int(path.parent.name), env["BENCH_IP"]
                    self.pods.setdefault(env["BENCH_NODE"], pod)
        return f"w{number}" in self.pods

    def reaches(self, source: int, target: int) -> bool:
        with network_of(self.pods[f"w{source}"][0]), socket.socket() as client:
            client.settimeout(0.05)
            return client.connect_ex((self.pods[f"w{target}"][1], 80)) == 0

    def await_pair(self, source: int, target: int) -> None:
        wait_for(lambda: f"w{source}" in self.pods or self.has_pod(source))
        wait_for(lambda: f"w{target}" in self.pods or self.has_pod(target))
        wait_for(lambda: self.reaches(source, target))


def join(cluster: Cluster, rounds: int) -> dict[str, float]:
    cluster.run_pods()
    ready, reachable = [], []
    for number in range(1, rounds + 2):
        cluster.add_host(number)
        began = time.monotonic()
        cluster.join(number)
        ready.append(time.monotonic() - began)
        cluster.await_pair(1, number)
        reachable.append(time.monotonic() - began)
    return {"ready_ms": 1000 * statistics.median(ready[1:]),
            "pod_reachable_ms": 1000 * statistics.median(reachable[1:])}


def idle(cluster: Cluster, seconds: int) -> dict[str, float]:
    cluster.add_host(1)
    pid = cluster.join(1)
    time.sleep(seconds)
    lines = Path(f"/proc/{pid}/smaps_rollup").read_text().splitlines()[1:]
    kib = {line.split(":")[0]: int(line.split()[1]) for line in lines}
    return {"rss_mib": kib["Rss"] / 1024, "pss_mib": kib["Pss"] / 1024,
            "anonymous_mib": kib["Anonymous"] / 1024}


def mesh(cluster: Cluster, count: int) -> dict[str, float]:
    cluster.run_pods()
    numbers = range(1, count + 1)
    for number in numbers:
        cluster.add_host(number)
    began = time.monotonic()
    for number in numbers:
        cluster.join(number)
    joined = time.monotonic()

    def sweep() -> float:
        for source in numbers:
            for target in numbers:
                cluster.await_pair(source, target)
        return time.monotonic()

    reached = sweep()
    # The second sweep finds everything working, so it shows what the probes alone take.
    return {"workers": count, "all_joined_ms": 1000 * (joined - began),
            "all_pairs_ms": 1000 * (reached - joined), "probes_ms": 1000 * (sweep() - reached)}


def main() -> None:
    skiff, directory, name, count = sys.argv[1:]
    skiff = os.path.abspath(os.environ.get("SKIFF_BINARY", skiff))
    measure = {"join": join, "idle": idle, "mesh": mesh}[name]
    with contextlib.ExitStack() as stack:
        cluster = Cluster(skiff, Path(directory), stack)
        try:
            figures = measure(cluster, int(count))
        finally:
            for worker in cluster.processes[1:]:  # Together: each waits two seconds for its pod.
                worker.terminate()
    for figure, value in figures.items():
        print(figure, value)


if __name__ == "__main__":
    main()
