"""The load generator: HTTP/1.1 over TLS connections that one thread serves."""
from __future__ import annotations

import json
import select
import socket
import ssl
import time
from collections.abc import Callable, Iterable, Iterator
from typing import Any

TOKEN = "bench-token"
CONNECTIONS = 64
SILENCE_LIMIT_S = 120


class Connection:
    """Passes the body of each response to `on_body` piece by piece, then calls `on_end`."""

    def __init__(self, port: int) -> None:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = False  # The server is our own child process on loopback.
        context.verify_mode = ssl.CERT_NONE
        plain = socket.create_connection(("127.0.0.1", port))
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket = context.wrap_socket(plain)
        self.socket.setblocking(False)
        self.status = 0  # Zero until the response's header has arrived.
        self.on_body: Callable[[bytes], None] = lambda _: None
        self.on_end: Callable[[], None] = lambda: None
        self._unparsed = b""
        self._chunked = False
        self._left = 0  # Of the body, or of the current chunk.

    def send(self, request: bytes) -> None:
        self.status = 0
        self.socket.sendall(request)

    def receive(self) -> None:
        try:
            data = self.socket.recv(65536)
        except ssl.SSLWantReadError:
            return
        if not data:
            raise ConnectionError("the server closed a connection")
        data = self._unparsed + data
        self._unparsed = b""
        if self.status == 0:
            header, separator, body = data.partition(b"\r\n\r\n")
            if not separator:
                self._unparsed = data
                return
            self.status = int(header[9:12])
            _, sized, rest = header.lower().partition(b"content-length: ")
            self._chunked = not sized
            self._left = int(rest.partition(b"\r")[0]) if sized else 0
            data = body
        if self._chunked:
            self._read_chunks(data)
            return
        self._left -= len(data)
        self.on_body(data)
        if self._left == 0:
            self.on_end()

    def _read_chunks(self, data: bytes) -> None:
        at = 0
        while at < len(data):
            if self._left > 0:
                piece = data[at:at + self._left]
                self._left -= len(piece)
                at += len(piece)
                self.on_body(piece)
                continue
            # The search skips the line break that ends the previous chunk.
            end = data.find(b"\r\n", at + 1)
            if end >= 0:
                self._left = int(data[at:end], 16)
            if end < 0 or (self._left == 0 and len(data) < end + 4):
                self._unparsed = data[at:]
                return
            if self._left == 0:
                self.on_end()
                return
            at = end + 2


def encode(method: str, path: str, body: Any = None) -> bytes:
    text = b"" if body is None else json.dumps(body, separators=(",", ":")).encode()
    content_type = "application/merge-patch+json" if method == "PATCH" else "application/json"
    return (f"{method} {path} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {TOKEN}\r\n"
            f"Content-Type: {content_type}\r\nContent-Length: {len(text)}\r\n\r\n").encode() + text


class Watch:
    """Counts the occurrences of a pattern in a watch stream."""

    def __init__(self, connection: Connection, pattern: bytes) -> None:
        self.connection = connection
        self.count = 0
        self.may_end = False  # Whether the server may end it without an error.
        self.ended = False
        self._pattern = pattern
        self._tail = b""
        connection.on_body = self._search
        connection.on_end = self._end

    def _search(self, piece: bytes) -> None:
        text = self._tail + piece
        self.count += text.count(self._pattern)
        self._tail = text[1 - len(self._pattern):]

    def _end(self) -> None:
        if not self.may_end or self.connection.status != 200:
            raise ConnectionError(f"a watch ended early, with status {self.connection.status}")
        self.ended = True


class Client:
    def __init__(self, port: int) -> None:
        self._port = port
        self._poll = select.epoll()
        self._by_descriptor: dict[int, Connection] = {}
        self._idle = [self._connect() for _ in range(CONNECTIONS)]

    def _connect(self) -> Connection:
        connection = Connection(self._port)
        self._by_descriptor[connection.socket.fileno()] = connection
        self._poll.register(connection.socket, select.EPOLLIN)
        return connection

    def close(self) -> None:
        for connection in self._by_descriptor.values():
            connection.socket.close()
        self._poll.close()

    def run_until(self, done: Callable[[], bool]) -> None:
        while not done():
            ready = self._poll.poll(SILENCE_LIMIT_S)
            if not ready:
                raise TimeoutError(f"the server sent nothing for {SILENCE_LIMIT_S} s")
            for descriptor, _ in ready:
                self._receive(self._by_descriptor[descriptor])

    def _receive(self, connection: Connection) -> None:
        try:
            connection.receive()
        except (ConnectionError, ssl.SSLEOFError):
            if connection not in self._idle:
                raise
            # Servers close connections that stay idle while a slow case runs.
            self._idle[self._idle.index(connection)] = self._connect()
            self._disconnect(connection)

    def send_all(self, requests: Iterable[bytes]) -> float:
        """Keeps one request in flight per connection; returns the seconds that all took."""
        begin = time.monotonic()
        waiting = iter(requests)
        for connection in self._idle[:]:
            self._idle.remove(connection)
            self._send_next(connection, waiting)
        self.run_until(lambda: len(self._idle) == CONNECTIONS)
        return time.monotonic() - begin

    def _send_next(self, connection: Connection, waiting: Iterator[bytes]) -> None:
        request = next(waiting, None)
        if request is None:
            self._idle.append(connection)
            return
        pieces: list[bytes] = []

        def finish() -> None:
            if connection.status >= 300:
                line = request.partition(b" HTTP")[0].decode()
                raise RuntimeError(f"{line}: {connection.status} {b''.join(pieces)[:500]!r}")
            self._send_next(connection, waiting)

        connection.on_body = pieces.append
        connection.on_end = finish
        connection.send(request)

    def fetch(self, path: str) -> bytes:
        connection = self._idle.pop()
        pieces: list[bytes] = []
        ended: list[bool] = []
        connection.on_body = pieces.append
        connection.on_end = lambda: ended.append(True)
        connection.send(encode("GET", path))
        self.run_until(lambda: bool(ended))
        self._idle.append(connection)
        if connection.status != 200:
            raise RuntimeError(f"GET {path}: {connection.status} {b''.join(pieces)[:500]!r}")
        return b"".join(pieces)

    def get(self, path: str) -> Any:
        return json.loads(self.fetch(path))

    def watch(self, path: str, query: str = "", pattern: bytes = b'{"type":"ADDED"') -> Watch:
        """Starts a watch of changes from now on, on a connection of its own."""
        version = self.get(f"{path}?limit=1")["metadata"]["resourceVersion"]
        watch = Watch(self._connect(), pattern)
        watch.connection.send(encode("GET", f"{path}?watch=1&resourceVersion={version}&{query}"))
        self.run_until(lambda: watch.connection.status != 0)
        return watch

    def stop(self, watch: Watch) -> None:
        self._disconnect(watch.connection)

    def _disconnect(self, connection: Connection) -> None:
        self._poll.unregister(connection.socket)
        del self._by_descriptor[connection.socket.fileno()]
        connection.socket.close()
