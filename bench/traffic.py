"""NetworkPolicy and load balancer failover on workers, for skiff-bench. Prints "NAME VALUE" lines.

    unshare --net --mount python3 traffic.py SKIFF DIRECTORY policy|failover ROUNDS
"""
from __future__ import annotations

import base64
import contextlib
import http.client
import json
import os
import re
import socket
import ssl
import statistics
import struct
import sys
import threading
import time
from pathlib import Path

from workers import SERVER, Cluster, network_of, sh, wait_for

POLICIES = "/apis/networking.k8s.io/v1/namespaces/default/networkpolicies"
PODS = "/api/v1/namespaces/default/pods"
POLICY_COUNT = 1000
CHANGES = 200
SECONDS = 1.0
STREAM_PORT, PROBE_PORT = 9000, 9001
POOL_ADDRESS = "198.18.1.200"


class Api:
    """One kept-alive connection as the administrator."""

    def __init__(self, directory: Path) -> None:
        config, identity = (directory / "kubeconfig").read_text(), directory / "identity.pem"
        parts = re.findall(r"client-(?:certificate|key)-data: \"?([\w+/=]+)", config)
        identity.write_bytes(b"".join(base64.b64decode(part) for part in parts))
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
        tls.load_cert_chain(identity)
        self.connection = http.client.HTTPSConnection(SERVER, 6443, context=tls)

    def send(self, method: str, path: str, body: object = None) -> None:
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        self.connection.request(method, path, json.dumps(body).encode() if body else None,
                                {"Content-Type": kind})

    def finish(self) -> None:
        response = self.connection.getresponse()
        text = response.read()
        if response.status >= 300:
            raise RuntimeError(text)

    def call(self, method: str, path: str, body: object = None) -> None:
        self.send(method, path, body)
        self.finish()


class PodPair:
    """A client pod and a server pod on the worker w1."""

    def __init__(self, cluster: Cluster, api: Api) -> None:
        for name in "client", "server":
            env = [{"name": "BENCH_IP", "valueFrom": {"fieldRef": {"fieldPath": "status.podIP"}}},
                   {"name": "BENCH_NODE", "value": name},
                   {"name": "BENCH_RUN", "value": str(os.getpid())}]
            api.call("POST", PODS, {"metadata": {"name": name, "labels": {"role": name}}, "spec": {
                "terminationGracePeriodSeconds": 0, "containers": [
                    {"name": "main", "image": "bench:v1", "command": ["sleep", "600"],
                     "env": env}]}})
        wait_for(lambda: not cluster.has_pod(1) and len(cluster.pods) == 2)
        self.client_pid = cluster.pods["client"][0]
        server_pid, self.address = cluster.pods["server"]
        with network_of(server_pid):
            self.listener = socket.create_server(("", STREAM_PORT))
            self.sink = socket.socket(type=socket.SOCK_DGRAM)
        self.sink.bind(("", PROBE_PORT))
        self.sink.setblocking(False)
        with network_of(self.client_pid):
            self.probe = socket.socket(type=socket.SOCK_DGRAM)

    def probe_passes(self) -> bool:
        """The kernel delivers within sendto. Without a reply, every datagram meets the rules."""
        self.probe.sendto(b"?", (self.address, PROBE_PORT))
        passed = False
        with contextlib.suppress(BlockingIOError):
            while self.sink.recv(1):
                passed = True
        return passed

    def gbit_per_s(self) -> float:
        with network_of(self.client_pid):
            sender = socket.create_connection((self.address, STREAM_PORT))

        def send() -> None:
            block = bytes(1 << 20)
            with sender, contextlib.suppress(OSError):
                while True:
                    sender.sendall(block)

        thread = threading.Thread(target=send)
        thread.start()
        buffer, received, began = bytearray(1 << 20), 0, time.monotonic()
        with self.listener.accept()[0] as receiver:
            while (elapsed := time.monotonic() - began) < SECONDS:
                received += receiver.recv_into(buffer)
        thread.join()
        return received * 8 / elapsed / 1e9

    def connections_per_s(self) -> float:
        count, began = 0, time.monotonic()
        with network_of(self.client_pid):
            while (elapsed := time.monotonic() - began) < SECONDS:
                with socket.socket() as client:
                    client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                    client.connect((self.address, STREAM_PORT))
                    accepted = self.listener.accept()[0]
                accepted.close()
                count += 1
        return count / elapsed


def rules(peers: list[object], ports: list[object]) -> object:
    """A spec that isolates both pods in both directions."""
    return {"podSelector": {}, "policyTypes": ["Ingress", "Egress"],
            "ingress": [{"from": peers, "ports": ports}], "egress": [{"to": peers, "ports": ports}]}


def create_policies(api: Api) -> None:
    for number in range(POLICY_COUNT - 1):
        peers: list[object] = [
            {"ipBlock": {"cidr": f"172.{16 + number // 250}.{number % 250}.0/24"}},
            {"podSelector": {"matchLabels": {"tenant": str(number)}}}]
        api.call("POST", POLICIES, {"metadata": {"name": f"p{number}"},
                                    "spec": rules(peers, [{"port": 10000 + number}])})
    api.call("POST", POLICIES, {"metadata": {"name": "used"},
                                "spec": rules([{"podSelector": {}}], [{"port": STREAM_PORT}])})


def change_times(api: Api, pair: PodPair, path: str, opening: object,
                 closing: object) -> list[float]:
    times = []
    for number in range(CHANGES):
        opens, began = number % 2 == 0, time.monotonic()
        api.send("PATCH", path, opening if opens else closing)
        while pair.probe_passes() != opens:
            if time.monotonic() - began > 30:
                raise TimeoutError(f"a change of {path} had no effect")
            time.sleep(0.0001)
        times.append(1000 * (time.monotonic() - began))
        api.finish()
    return times


def policy(cluster: Cluster, rounds: int) -> dict[str, float]:
    cluster.add_host(1)
    cluster.join(1)
    api = Api(cluster.directory)
    pair = PodPair(cluster, api)
    samples: dict[str, list[float]] = {}

    def measure(prefix: str) -> None:
        samples.setdefault(prefix + "gbit_per_s", []).append(pair.gbit_per_s())
        samples.setdefault(prefix + "connections_per_s", []).append(pair.connections_per_s())

    def connects() -> bool:
        with network_of(pair.client_pid), socket.socket() as client:
            client.settimeout(0.05)
            if client.connect_ex((pair.address, STREAM_PORT)) != 0:
                return False
        pair.listener.accept()[0].close()
        return True

    for _ in range(rounds):
        api.call("DELETE", POLICIES)
        wait_for(pair.probe_passes)
        measure("baseline_")
        create_policies(api)
        wait_for(lambda: not pair.probe_passes() and connects())
        measure("")
    figures = {name: statistics.median(values) for name, values in samples.items()}
    figures["throughput_ratio"] = figures["gbit_per_s"] / figures["baseline_gbit_per_s"]
    figures["connections_ratio"] = (figures["connections_per_s"] /
                                    figures["baseline_connections_per_s"])

    probe: list[object] = [{"protocol": "UDP", "port": PROBE_PORT}]
    known = {"matchExpressions": [{"key": "role", "operator": "Exists"}]}
    opened = {"spec": rules([{"podSelector": known}], probe)}
    closed = {"spec": rules([{"podSelector": known}], [{"port": STREAM_PORT}])}
    times = {"policy": change_times(api, pair, f"{POLICIES}/used", opened, closed)}
    absent = {"metadata": {"labels": {"role": None}}}
    api.call("PATCH", f"{PODS}/client", absent)
    api.call("PATCH", f"{POLICIES}/used", opened)
    wait_for(lambda: not pair.probe_passes())
    times["label"] = change_times(api, pair, f"{PODS}/client",
                                  {"metadata": {"labels": {"role": "client"}}}, absent)
    for name, values in times.items():
        figures[f"{name}_change_p50_ms"] = statistics.median(values)
        figures[f"{name}_change_p99_ms"] = statistics.quantiles(values, n=100)[98]
    return figures


def failover(cluster: Cluster, rounds: int) -> dict[str, float]:
    """This namespace is the client. A node dies by being taken off the bridge."""
    sh("ip link add lan up address 02:00:00:00:01:00 type bridge;"
       "ip address add 198.18.1.1/24 dev lan")
    cluster.run_pods()
    for number in 1, 2:
        name = f"w{number}"
        sh(f"ip netns add {name}; ip link add {name} up master lan type veth"
           f" peer eth0 address 02:00:00:00:00:0{number} netns {name};"
           f"ip -n {name} address add 198.18.1.1{number}/24 dev eth0;"
           f"ip -n {name} link set eth0 up;"
           f"ip -n {name} link set lo up; ip -n {name} route add default via 198.18.1.1")
        cluster.join(number)
    cluster.await_pair(1, 2)
    Api(cluster.directory).call("POST", "/api/v1/namespaces/default/services", {
        "metadata": {"name": "web"},
        "spec": {"type": "LoadBalancer", "externalTrafficPolicy": "Local",
                 "selector": {"app": "web"}, "ports": [{"port": 80}]}})

    def answers() -> bool:
        with socket.socket() as client:
            client.settimeout(0.02)
            return client.connect_ex((POOL_ADDRESS, 80)) == 0

    wait_for(answers)
    times = []
    for _ in range(rounds):
        time.sleep(3)  # The nodes hear each other again, and finish their announcements.
        wait_for(answers)
        owner = "w" + sh(f"ip neighbour show {POOL_ADDRESS}").split("02:00:00:00:00:0")[1][0]
        began = time.monotonic()
        sh(f"ip link set {owner} nomaster")
        if answers():
            raise RuntimeError(f"{owner} did not own the address")
        wait_for(answers)
        times.append(1000 * (time.monotonic() - began))
        sh(f"ip link set {owner} master lan")
    return {"failover_ms": statistics.median(times), "failover_max_ms": max(times)}


def main() -> None:
    skiff, directory, name, rounds = sys.argv[1:]
    with contextlib.ExitStack() as stack:
        cluster = Cluster(skiff, Path(directory), stack, "--load-balancer-pool",
                          f"{POOL_ADDRESS}/32")
        try:
            figures = {"policy": policy, "failover": failover}[name](cluster, int(rounds))
        finally:
            for worker in cluster.processes[1:]:
                worker.terminate()
    for figure, value in figures.items():
        print(figure, value)


if __name__ == "__main__":
    main()
