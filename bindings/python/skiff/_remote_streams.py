"""Watches, log streams and exec sessions of a Connection."""
from __future__ import annotations

import collections
import json
import socket
import time
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any, Generic, TypeVar

from . import errors
from ._backend import Object, Reconnecting
from ._http import (
    WOULD_BLOCK,
    Body,
    Query,
    Transport,
    clear_tls_errors,
    shut_down,
    status_error,
    wait_readable,
)
from ._library import Deadline
from .streams import Event, iterate_events

if TYPE_CHECKING:
    from typing_extensions import Self

T = TypeVar("T")
_OUTAGE_SECONDS = 60  # A watch reconnects for this long before it fails.
_RETRIED = (errors.UnavailableError, errors.ExhaustedError, errors.InternalError,
            errors.ExpiredError)


class _Closing:
    closed = False

    def close(self) -> None:
        raise NotImplementedError

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class _Polled(_Closing, Generic[T]):
    """One thread at a time may read. Closing it from another thread wakes the reader."""

    def __init__(self, transport: Transport) -> None:
        self._transport = transport

    def _check_open(self) -> None:
        if self.closed:
            raise ValueError("the stream is closed")
        self._transport.check_open()

    def fileno(self) -> int:
        raise NotImplementedError

    def _read(self) -> T | None:
        raise NotImplementedError

    def _pause(self, seconds: float | None) -> None:
        if (fd := self.fileno()) >= 0:
            wait_readable(fd, seconds)

    def poll(self) -> T | None:
        self._check_open()
        try:
            return self._read()
        except errors.UnavailableError:
            self._check_open()
            raise

    def next(self, timeout: float | None = None) -> T | None:
        """Returns the next item, or None if none comes within `timeout` seconds."""
        deadline = Deadline(timeout)
        while (item := self.poll()) is None:
            passed = deadline.passed()
            self._pause(deadline.left())
            if passed:
                break
        return item


class RemoteLogStream(_Polled[bytes]):
    """A container's log as it grows; b"" is its end. The API has no offset, so the first bytes
    are read and dropped."""

    def __init__(self, transport: Transport, body: Body, offset: int) -> None:
        super().__init__(transport)
        self._body = body
        self._skip = offset

    def fileno(self) -> int:
        return self._body.socket.fileno()

    def close(self) -> None:
        self.closed = True
        self._body.close()

    def _read(self) -> bytes | None:
        while (piece := self._body.poll()) and len(piece) <= self._skip:
            self._skip -= len(piece)
        if piece:
            piece, self._skip = piece[self._skip:], 0
        return piece


class RemoteWatch(_Polled[Event], Reconnecting):
    """Lists, then watches. Resumes a broken watch, and relists when its history has expired."""

    def __init__(self, transport: Transport, path: str, query: Query, type_meta: Object) -> None:
        super().__init__(transport)
        self._path, self._query, self._type_meta = path, query, type_meta
        self._events: collections.deque[Event] = collections.deque()
        self._known: dict[str, Object] = {}  # By UID, to report differences after a relist.
        self._version = ""
        self._partial = b""
        self._body: Body | None = None
        self._retry = Deadline(0)
        self._outage: Deadline | None = None
        self._connect()

    def _connect(self) -> None:
        if not self._version:
            self._relist()
        self._body = self._transport.stream(self._path, {
            **self._query, "watch": "true", "allowWatchBookmarks": "true",
            "resourceVersion": self._version})
        self._partial = b""
        if self.closed:
            self.close()

    def _relist(self) -> None:
        listed = json.loads(self._transport.request("GET", self._path, self._query))
        now = {item["metadata"]["uid"]: {**self._type_meta, **item}
               for item in listed.get("items") or []}
        self._events += [Event("DELETED", old) for uid, old in self._known.items()
                         if uid not in now]
        for uid, item in now.items():
            old = self._known.get(uid)
            if old is None:
                self._events.append(Event("ADDED", item))
            elif old["metadata"]["resourceVersion"] != item["metadata"]["resourceVersion"]:
                self._events.append(Event("MODIFIED", item))
        self._known, self._version = now, listed["metadata"]["resourceVersion"]

    def _disconnect(self, error: errors.SkiffError | None) -> None:
        if self._body is not None:
            self._body.close()
        self._body, self._retry = None, Deadline(0.25)
        if isinstance(error, errors.ExpiredError):
            self._version = ""

    def reconnect_in(self) -> float | None:
        return self._retry.left() if self._body is None else None

    def reconnect(self) -> None:
        self._outage = self._outage or Deadline(_OUTAGE_SECONDS)
        try:
            self._connect()
            self._outage = None
        except _RETRIED as error:
            if self._outage and self._outage.passed():
                raise
            self._disconnect(error)

    def _take(self, line: bytes) -> None:
        event = json.loads(line)
        kind, item = event["type"], event["object"]
        if kind == "ERROR":
            raise status_error(item.get("code", 500), json.dumps(item).encode())
        self._version = item["metadata"]["resourceVersion"]
        if kind == "DELETED":
            self._known.pop(item["metadata"]["uid"], None)
        elif kind != "BOOKMARK":
            self._known[item["metadata"]["uid"]] = item
        if kind != "BOOKMARK":
            self._events.append(Event(kind, item))

    def _read(self) -> Event | None:
        try:
            while not self._events and self._body and (piece := self._body.poll()) is not None:
                *lines, self._partial = (self._partial + piece).split(b"\n")
                for line in filter(None, lines):
                    self._take(line)
                if not piece:
                    self._disconnect(None)
        except _RETRIED as error:
            self._check_open()
            self._disconnect(error)
        return self._events.popleft() if self._events else None

    def _pause(self, seconds: float | None) -> None:
        delay = self.reconnect_in()
        if delay is None:
            super()._pause(seconds)
        elif seconds is not None and seconds < delay:
            time.sleep(seconds)
        else:
            time.sleep(delay)
            self.reconnect()

    def fileno(self) -> int:
        """Returns the descriptor of the current connection, or -1 between two connections."""
        body = self._body
        return -1 if body is None else body.socket.fileno()

    def close(self) -> None:
        self.closed = True
        if (body := self._body) is not None:
            body.close()

    def __iter__(self) -> Iterator[Event]:
        return iterate_events(self)


def open_websocket(transport: Transport, path: str, query: Query, protocol: str) -> Any:
    """Returns a websocket.WebSocket that does not block."""
    import websocket

    host = transport.endpoint.host
    host = f"[{host}]" if ":" in host else host
    with transport.connection() as connected:
        try:
            # The socket is connected already, with TLS where the server has it.
            opened = websocket.create_connection(
                f"ws://{host}:{transport.endpoint.port}{transport.target(path, query)}",
                socket=connected, subprotocols=[protocol], suppress_origin=True,
                header=transport.endpoint.credentials(), redirect_limit=0)
        except websocket.WebSocketException as error:
            body = getattr(error, "resp_body", None) or f"cannot exec: {error}".encode()
            raise status_error(getattr(error, "status_code", 503), body) from None
    opened.settimeout(0)
    return opened


class ExecStream(_Polled[bytes]):
    """The messages of the protocol v4.channel.k8s.io, each led by its channel; b"" is the end."""

    def __init__(self, transport: Transport, pod_path: str, container: str,
                 command: list[str]) -> None:
        super().__init__(transport)
        query = {"container": container, "command": command, "stdout": "true", "stderr": "true"}
        self._websocket = open_websocket(transport, f"{pod_path}/exec", query, "v4.channel.k8s.io")
        self._socket: socket.socket = self._websocket.sock

    def fileno(self) -> int:
        return self._socket.fileno()

    def close(self) -> None:
        self.closed = True
        shut_down(self._socket)
        self._socket.close()

    def _read(self) -> bytes | None:
        import websocket

        try:
            while True:
                opcode, data = self._websocket.recv_data()
                if opcode == websocket.ABNF.OPCODE_CLOSE:
                    return b""
                if data:
                    return bytes(data)
        except WOULD_BLOCK:
            return None
        except (OSError, websocket.WebSocketException) as error:
            clear_tls_errors()
            raise errors.UnavailableError(f"the connection of the exec broke: {error}") from error
