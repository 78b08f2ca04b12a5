"""One client's GET latency while another floods the API server. Prints "NAME VALUE" lines.

    python3 flood.py SKIFF DIRECTORY SECONDS [PODS [CASE...]]

The flooding client is a process of its own. It keeps all its HTTP/2 streams or HTTP/1.1 connections
busy, and ignores Retry-After. The other client has a connection to every API thread.
"""
from __future__ import annotations

import http.client
import itertools
import json
import multiprocessing
import selectors
import socket
import ssl
import struct
import subprocess
import sys
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any

PODS = "/api/v1/namespaces/default/pods"
MAPS = "/api/v1/namespaces/default/configmaps"
TOKENS = "admin,admin,1,system:masters\nflood,flood,2,users\nother,other,3,users\nnobody,nobody,4\n"
API_THREADS = 4  # At most.
WARM_UP_S, PAUSE_S = 1.0, 0.002
FLOOR_RATIO, FLOOR_MS = 5, 50
DATA, HEADERS, SETTINGS, WINDOW_UPDATE = 0, 1, 4, 8
END_STREAM, END_HEADERS, ACK = 1, 4, 1
MAX_WINDOW = (1 << 31) - 1


@dataclass
class Flood:
    path: str
    user: str = "flood"
    method: str = "GET"
    body: bytes = b""
    accept: str = "application/json"
    connections: int = 8
    streams: int = 250  # For each connection; 0 means HTTP/1.1.
    gzip: bool = True


SMALL_MAP = json.dumps({"metadata": {"generateName": "m-"}, "data": {"a": "b" * 200}}).encode()
CASES = {
    "get": Flood(f"{PODS}/p0"),
    "list": Flood(PODS),
    "list_http1": Flood(PODS, connections=64, streams=0, gzip=False),
    "list_yaml": Flood(PODS, accept="application/yaml"),
    "watch": Flood(f"{PODS}?watch=1&timeoutSeconds=1"),
    "forbidden": Flood(PODS, user="nobody"),
    "admin_get": Flood(f"{PODS}/p0", user="admin"),
    "admin_list": Flood(PODS, user="admin"),
    "create": Flood(MAPS, method="POST", body=SMALL_MAP),
    "admin_create": Flood(MAPS, user="admin", method="POST", body=SMALL_MAP),
}


def tls_context(protocol: str) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    context.set_alpn_protocols([protocol])
    return context


def frame(kind: int, flags: int, stream: int, payload: bytes = b"") -> bytes:
    return struct.pack(">IBI", len(payload) << 8 | kind, flags, stream) + payload


class Flooder:
    """A connection that sends a new request for each response."""

    def __init__(self, port: int, flood: Flood) -> None:
        self.flood, self.buffer, self.unread = flood, b"", 0
        self.ids = itertools.count(1, 2)
        self.socket = tls_context("h2" if flood.streams else "http/1.1").wrap_socket(
            socket.create_connection(("127.0.0.1", port)))
        headers = {"authorization": f"Bearer {flood.user}", "accept": flood.accept,
                   "accept-encoding": "gzip" if flood.gzip else "identity",
                   "content-type": "application/json"}
        if not flood.streams:
            lines = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
            self.head = f"GET {flood.path} HTTP/1.1\r\nhost: localhost\r\n{lines}\r\n".encode()
            self.socket.sendall(self.head)
            return
        headers = {":method": flood.method, ":scheme": "https", ":path": flood.path,
                   ":authority": "localhost", **headers}
        self.head = b"".join(bytes([0, len(name)]) + name.encode() + bytes([len(value)]) +
                             value.encode() for name, value in headers.items())  # HPACK literals.
        self.socket.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" +
                            frame(SETTINGS, 0, 0, struct.pack(">HI", 4, MAX_WINDOW)) +
                            frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", MAX_WINDOW - 65535)) +
                            b"".join(self.request() for _ in range(flood.streams)))

    def request(self) -> bytes:
        stream = next(self.ids)
        if not self.flood.body:
            return frame(HEADERS, END_HEADERS | END_STREAM, stream, self.head)
        return (frame(HEADERS, END_HEADERS, stream, self.head) +
                frame(DATA, END_STREAM, stream, self.flood.body))

    def read(self) -> int:
        """Returns the number of responses that have ended."""
        data = self.socket.recv(1 << 16)
        if not data:
            raise ConnectionError("the server closed a flooding connection")
        return self.read_frames(data) if self.flood.streams else self.read_http1(data)

    def read_http1(self, data: bytes) -> int:
        if self.unread == 0:
            head, _, data = data.partition(b"\r\n\r\n")
            self.unread = int(head.partition(b"Content-Length: ")[2].split()[0])
        self.unread -= len(data)
        if self.unread > 0:
            return 0
        self.socket.sendall(self.head)
        return 1

    def read_frames(self, data: bytes) -> int:
        self.buffer += data
        offset, ended, out = 0, 0, b""
        while len(self.buffer) - offset >= 9:
            word, flags, _ = struct.unpack_from(">IBI", self.buffer, offset)
            size, kind = word >> 8, word & 255
            if len(self.buffer) - offset < 9 + size:
                break
            offset += 9 + size
            self.unread += size if kind == DATA else 0
            if kind in (DATA, HEADERS) and flags & END_STREAM:
                ended += 1
            elif kind == SETTINGS and not flags & ACK:
                out += frame(SETTINGS, ACK, 0)
        self.buffer = self.buffer[offset:]
        if self.unread > 1 << 20:
            out += frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", self.unread))
            self.unread = 0
        self.socket.sendall(out + b"".join(self.request() for _ in range(ended)))
        return ended


def run_flood(port: int, flood: Flood, responses: Any) -> None:
    selector = selectors.DefaultSelector()
    for _ in range(flood.connections):
        flooder = Flooder(port, flood)
        selector.register(flooder.socket, selectors.EVENT_READ, flooder)
    while True:
        responses.value += sum(key.data.read() for key, _ in selector.select())


class Client:
    def __init__(self, port: int, user: str) -> None:
        self.connection = http.client.HTTPSConnection("127.0.0.1", port,
                                                      context=tls_context("http/1.1"))
        self.headers = {"Authorization": f"Bearer {user}", "Content-Type": "application/json"}
        self.call("GET", "/version")

    def call(self, method: str, path: str, body: object = None) -> float:
        """Returns the request's milliseconds."""
        began = time.monotonic()
        self.connection.request(method, path, None if body is None else json.dumps(body),
                                self.headers)
        response = self.connection.getresponse()
        text = response.read()
        if response.status >= 300:
            raise RuntimeError(f"{method} {path}: {text!r}")
        return 1000 * (time.monotonic() - began)


def populate(port: int, pods: int) -> None:
    admin = Client(port, "admin")
    admin.call("POST", "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", {
        "metadata": {"name": "users"}, "subjects": [{"kind": "Group", "name": "users"}],
        "roleRef": {"kind": "ClusterRole", "name": "cluster-admin"}})
    for index in range(pods):
        admin.call("POST", PODS, {"metadata": {"name": f"p{index}"}, "spec": {
            "schedulerName": "none", "containers": [{"name": "main", "image": "app:1"}]}})
    admin.connection.close()


def get_p99_ms(clients: list[Client], seconds: float) -> float:
    samples: list[float] = []
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        for client in clients:
            samples.append(client.call("GET", f"{PODS}/p1"))
            time.sleep(PAUSE_S)
    return sorted(samples)[int(0.99 * len(samples))]


def measure(port: int, seconds: float, cases: list[str]) -> dict[str, float]:
    clients = [Client(port, "other") for _ in range(API_THREADS)]
    idle = get_p99_ms(clients, seconds)
    figures = {"idle_p99_ms": idle, "floor_ms": max(FLOOR_RATIO * idle, FLOOR_MS)}
    for name in cases:
        responses = multiprocessing.RawValue("q", 0)
        flooder = multiprocessing.Process(target=run_flood, args=(port, CASES[name], responses))
        flooder.start()
        try:
            # The first requests of all streams arrive at once, which is not the steady state.
            while responses.value == 0 and flooder.is_alive():
                time.sleep(PAUSE_S)
            time.sleep(WARM_UP_S)
            before, began = responses.value, time.monotonic()
            figures[f"{name}_p99_ms"] = get_p99_ms(clients, seconds)
            figures[f"{name}_flood_per_s"] = (responses.value - before) / (time.monotonic() - began)
            if not flooder.is_alive():
                raise RuntimeError(f"the flood {name} ended early")
        finally:
            flooder.kill()
            flooder.join()
    figures["worst_p99_ms"] = max(figures[f"{name}_p99_ms"] for name in cases)
    return figures


def main(skiff: str, directory: str, seconds: str, pods: str = "2000", *cases: str) -> None:
    home = Path(directory)
    (home / "tokens").write_text(TOKENS)
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    with subprocess.Popen([skiff, "dev", "--runtime", "fake", "--listen", f"127.0.0.1:{port}",
                           "--data-dir", home / "data", "--kubeconfig", home / "kubeconfig",
                           "--token-auth-file", home / "tokens"], stdout=subprocess.PIPE,
                          stderr=subprocess.DEVNULL, env={"HOME": directory}) as server:
        try:
            if server.stdout is None or not any(b"ready" in line for line in server.stdout):
                raise RuntimeError("skiff dev did not start")
            populate(port, int(pods))
            figures = measure(port, float(seconds), list(cases or CASES))
        finally:
            server.terminate()
    for name, value in figures.items():
        print(name, round(value, 1))


if __name__ == "__main__":
    main(*sys.argv[1:])
