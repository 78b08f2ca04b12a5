"""HTTP requests to an API server, on http.client, and response bodies that can be polled."""
from __future__ import annotations

import contextlib
import http.client
import io
import json
import os
import select
import socket
import ssl
import threading
import time
import urllib.parse
import weakref
from collections.abc import Iterator, Mapping
from typing import IO, Any

from . import errors
from ._backend import Object
from ._kubeconfig import Endpoint
from ._library import Deadline

Query = Mapping[str, Any]
WOULD_BLOCK = (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError)
_CONNECT_SECONDS = 10
_REQUEST_SECONDS = 70  # An API server ends a request after 60 seconds.
_IDLE_CONNECTIONS = 8
_CLASSES: dict[int, type[errors.SkiffError]] = {
    400: errors.InvalidError, 401: errors.ForbiddenError, 403: errors.ForbiddenError,
    404: errors.NotFoundError, 405: errors.UnsupportedError, 409: errors.ConflictError,
    410: errors.ExpiredError, 413: errors.InvalidError, 415: errors.UnsupportedError,
    422: errors.InvalidError, 429: errors.ExhaustedError, 502: errors.UnavailableError,
    503: errors.UnavailableError, 504: errors.UnavailableError, 507: errors.ExhaustedError}


def status_error(code: int, body: bytes) -> errors.SkiffError:
    """Returns the exception for an error response."""
    status: Object = {"code": code,
                      "message": f"HTTP {code}: {body[:300].decode(errors='replace').strip()}"}
    with contextlib.suppress(ValueError, TypeError):
        status.update(json.loads(body))
    if status.get("reason") == "AlreadyExists":
        return errors.AlreadyExistsError(status["message"], status)
    return _CLASSES.get(code, errors.InternalError)(status["message"], status)


def wait_readable(fd: int, seconds: float | None) -> bool:
    poll = select.poll()
    poll.register(fd, select.POLLIN)
    return bool(poll.poll(None if seconds is None else min(86400, seconds) * 1000))


def clear_tls_errors() -> None:
    """Empties OpenSSL's error queue of this thread. Python 3.13 leaves a socket's error there, and
    then raises it for every later read that would block, on any connection."""
    with contextlib.suppress(ssl.SSLError):
        # The ssl module has no call for this, but it clears the queue after an unknown cipher.
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).set_ciphers("unknown")


def shut_down(sock: socket.socket) -> None:
    """Wakes whoever waits on a socket, and leaves its descriptor and its TLS state alone."""
    with contextlib.suppress(OSError):
        socket.socket.shutdown(sock, socket.SHUT_RDWR)


class _UnbufferedResponse(http.client.HTTPResponse):
    """Reads nothing beyond the headers, so that the socket can be read directly afterwards."""

    def __init__(self, sock: socket.socket, method: str) -> None:
        super().__init__(sock, method=method)
        self.fp = io.BufferedReader(self.fp.detach(), 1)


class Body:
    """A streamed response body. http.client cannot decode chunks without blocking."""

    def __init__(self, sock: socket.socket, chunked: bool, length: int | None) -> None:
        sock.setblocking(False)
        self.socket = sock
        self._chunked = chunked
        self._left = 0 if chunked else length  # Of the chunk or the body; None: until EOF.
        self._buffer = b""
        self._ended = not chunked and length == 0

    def _decode(self) -> bytes:
        while self._chunked and self._left == 0 and not self._ended and b"\n" in self._buffer:
            line, _, self._buffer = self._buffer.partition(b"\n")
            if line.strip():  # An empty line ends the previous chunk.
                self._left = int(line.partition(b";")[0], 16)
                self._ended = self._left == 0
        data = self._buffer[:self._left]
        self._buffer = self._buffer[len(data):]
        if self._left is not None and data:
            self._left -= len(data)
            self._ended = self._left == 0 and not self._chunked
        return data

    def poll(self) -> bytes | None:
        """Returns the next piece, b"" at the end, or None if nothing has arrived. Raises
        UnavailableError if the connection breaks."""
        try:
            while not (data := self._decode()) and not self._ended:
                received = self.socket.recv(1 << 16)
                if not received and self._left is not None:
                    raise ConnectionError("it was closed before the response ended")
                self._ended = not received
                self._buffer += received
        except WOULD_BLOCK:
            return None
        except (OSError, ValueError) as error:
            clear_tls_errors()
            raise errors.UnavailableError(
                f"the connection to the API server broke: {error}") from error
        return data

    def close(self) -> None:
        shut_down(self.socket)
        self.socket.close()


class Transport:
    """Keeps a few idle connections. Any thread may call, and so may a forked child."""

    def __init__(self, endpoint: Endpoint) -> None:
        self.endpoint = endpoint
        self.is_open = True
        self._reset()

    def _reset(self) -> None:
        self._process = os.getpid()
        self._lock = threading.Lock()
        self._idle: list[socket.socket] = []
        self._sockets: weakref.WeakSet[socket.socket] = weakref.WeakSet()

    def _leave_parent(self) -> None:
        if self._process != os.getpid():
            for sock in self._idle:
                sock.close()  # The parent keeps using its copy.
            self._reset()

    def check_open(self) -> None:
        if not self.is_open:
            raise errors.UnavailableError("the connection is closed")

    def close(self) -> None:
        self._leave_parent()
        with self._lock:
            self.is_open = False
            for sock in self._sockets:
                shut_down(sock)
            while self._idle:
                self._idle.pop().close()

    def _dial(self) -> socket.socket:
        endpoint = self.endpoint
        sock = socket.create_connection((endpoint.host, endpoint.port), _CONNECT_SECONDS)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        # Keepalive ends a watch or log stream whose server has gone silent, after a minute.
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        for option, value in ((socket.TCP_KEEPIDLE, 30), (socket.TCP_KEEPINTVL, 10),
                              (socket.TCP_KEEPCNT, 3)):
            sock.setsockopt(socket.IPPROTO_TCP, option, value)
        if endpoint.tls is not None:
            sock = endpoint.tls.wrap_socket(sock, server_hostname=endpoint.server_name)
        sock.settimeout(_REQUEST_SECONDS)
        with self._lock:
            self._sockets.add(sock)
        return sock

    def _take_idle(self) -> socket.socket | None:
        with self._lock:
            while self._idle:
                sock = self._idle.pop()
                if not wait_readable(sock.fileno(), 0):  # Otherwise the server has closed it.
                    return sock
                sock.close()
        return None

    @contextlib.contextmanager
    def connection(self) -> Iterator[socket.socket]:
        """Yields a connection. A failure closes it, and a network failure is UnavailableError."""
        self._leave_parent()
        self.check_open()
        sock = None
        try:
            sock = self._take_idle() or self._dial()
            self.check_open()
            yield sock
        except BaseException as error:
            if sock is not None:
                sock.close()
            if isinstance(error, (OSError, http.client.HTTPException)):
                clear_tls_errors()
                self.check_open()
                raise errors.UnavailableError(
                    f"cannot reach the API server at {self.endpoint.url}: {error}") from error
            raise

    def target(self, path: str, query: Query) -> str:
        given = {key: value for key, value in query.items() if value not in (None, "")}
        return (self.endpoint.prefix + path
                + ("?" + urllib.parse.urlencode(given, doseq=True) if given else ""))

    def _send(self, sock: socket.socket, method: str, target: str, body: bytes | None = None,
              content_type: str | None = None) -> None:
        headers = {"Accept": "application/json, */*", "User-Agent": "skiff-python",
                   **self.endpoint.credentials()}
        if body is not None and content_type is not None:
            headers["Content-Type"] = content_type
        writer = http.client.HTTPConnection(self.endpoint.host, self.endpoint.port)
        writer.sock = sock
        writer.request(method, target, body, headers)

    def request(self, method: str, path: str, query: Query | None = None, body: Any = None,
                content_type: str = "application/json") -> bytes:
        """Returns the body of a successful response. Repeats a request that was throttled."""
        encoded = None if body is None else json.dumps(body, allow_nan=False).encode()
        patience = Deadline(10)
        while True:
            with self.connection() as sock:
                self._send(sock, method, self.target(path, query or {}), encoded, content_type)
                with http.client.HTTPResponse(sock, method=method) as response:
                    response.begin()
                    data = response.read()
            with self._lock:
                if response.will_close or not self.is_open or len(self._idle) >= _IDLE_CONNECTIONS:
                    sock.close()
                else:
                    self._idle.append(sock)
            if 200 <= response.status < 300:
                return data
            if response.status != 429 or patience.passed():
                raise status_error(response.status, data)
            time.sleep(1)

    def post(self, path: str, query: Query, head: bytes = b"",
             rest: IO[bytes] | None = None) -> Body:
        """Sends `head` and the file `rest` as a POST, and waits for the response indefinitely."""
        size = len(head) + (0 if rest is None else rest.seek(0, os.SEEK_END))
        with self.connection() as sock:
            writer = http.client.HTTPConnection(self.endpoint.host, self.endpoint.port)
            writer.sock = sock
            writer.request("POST", self.target(path, query), head,
                           {"Accept": "application/json, */*", "User-Agent": "skiff-python",
                            "Content-Length": str(size), **self.endpoint.credentials()})
            if rest is not None:
                rest.seek(0)
                # A server that rejects the upload stops reading, and its response says why.
                with contextlib.suppress(ConnectionError, ssl.SSLError):
                    while piece := rest.read(1 << 20):
                        sock.sendall(piece)
            sock.settimeout(None)
            with _UnbufferedResponse(sock, "POST") as response:
                response.begin()
                if not 200 <= response.status < 300:
                    raise status_error(response.status, response.read())
                return Body(sock, bool(response.chunked), response.length)

    def stream(self, path: str, query: Query) -> Body:
        """Sends a GET, and returns once the headers of a successful response have arrived."""
        with self.connection() as sock:
            self._send(sock, "GET", self.target(path, query))
            with _UnbufferedResponse(sock, "GET") as response:
                response.begin()
                if not 200 <= response.status < 300:
                    raise status_error(response.status, response.read())
                return Body(sock, bool(response.chunked), response.length)
