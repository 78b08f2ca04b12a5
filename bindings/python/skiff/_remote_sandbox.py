"""The sandboxes of a Connection to Skiff. The library speaks the session protocol on a socket, and
a thread relays that socket to an exec over WebSocket."""
from __future__ import annotations

import contextlib
import json
import select
import socket
import struct
import threading
from collections.abc import Sequence
from typing import Any

from ._backend import Object
from ._http import WOULD_BLOCK, Transport
from ._remote_streams import open_websocket

STDIN, STDOUT, STDERR, REPORT, RESIZE, CLOSE = 0, 1, 2, 3, 4, 255  # v5.channel.k8s.io
PIECE = 64 << 10
_BACKLOG = 4 * PIECE  # Reading pauses while this much waits for the other side.


def frame(kind: bytes, payload: bytes = b"") -> bytes:
    """A frame of src/runtime/linux/head/session_protocol.h."""
    return kind + struct.pack("!I", len(payload)) + payload


class PodLink:
    """The callbacks by which the library reaches one pod."""

    def __init__(self, transport: Transport, pod: Object) -> None:
        meta = pod["metadata"]
        self.transport = transport
        self.uid: str = meta["uid"]
        self._path = f"/api/v1/namespaces/{meta['namespace']}/pods/{meta['name']}"

    def get_pod(self) -> Object:
        pod: Object = json.loads(self.transport.request("GET", self._path))
        return pod

    def open_exec(self, command: Sequence[str | bytes], **streams: bool) -> Any:
        query = {"container": "main", "command": command, "stdout": "true",
                 **{name: "true" for name, wanted in streams.items() if wanted}}
        return open_websocket(self.transport, f"{self._path}/exec", query, "v5.channel.k8s.io")

    def open_session(self) -> int:
        relay = Relay()
        relay.websocket = self.open_exec(["skiff:session", self.uid], stdin=True)
        return relay.start()


class Relay:
    """Moves bytes between a local socket and the channels of `websocket`, until either closes."""

    def __init__(self) -> None:
        self.websocket: Any = None
        self.to_client = bytearray()
        self._to_server = bytearray()
        self._partial = b""  # Of a fragmented message.
        self._has_output = False
        self._server_open = True
        self._client_open = True

    def start(self) -> int:
        """Returns the client's socket."""
        theirs, self.client = socket.socketpair()
        with theirs:
            threading.Thread(target=self._run, name="skiff-session", daemon=True).start()
            return theirs.detach()

    def begin(self) -> None:
        """Runs first on the thread, and may block."""

    def send(self, channel: int, data: bytes) -> None:
        from websocket import ABNF

        self._to_server += ABNF.create_frame(bytes([channel]) + data, ABNF.OPCODE_BINARY).format()

    def from_client(self, data: bytes) -> None:
        """b"" is the end."""
        if data:
            self.send(STDIN, data)
        else:
            self.send(CLOSE, bytes([STDIN]))

    def from_server(self, channel: int, data: bytes) -> None:
        if channel == STDOUT:
            self._has_output = True
            self.to_client += data
        elif channel == REPORT and not self._has_output:
            self.to_client += frame(b"F", b"0 " + json.loads(data).get("message", "").encode())

    def _run(self) -> None:
        # The library reports a session that ends early, whatever the cause.
        with self.client, contextlib.suppress(OSError):
            try:
                self.begin()
                self.client.setblocking(False)
                self._server_open = self.websocket is not None
                while self._step():
                    pass
            finally:
                if self.websocket is not None:
                    self.websocket.shutdown()

    def _read_server(self) -> None:
        from websocket import ABNF, WebSocketException

        try:
            while self._server_open and len(self.to_client) < _BACKLOG:
                message = self.websocket.recv_frame()
                if message.opcode == ABNF.OPCODE_PING:
                    self._to_server += ABNF.create_frame(message.data, ABNF.OPCODE_PONG).format()
                elif message.opcode == ABNF.OPCODE_CLOSE:
                    self._server_open = False
                elif message.opcode != ABNF.OPCODE_PONG:
                    self._partial += message.data
                    if message.fin:
                        whole, self._partial = self._partial, b""
                        if len(whole) > 1:
                            self.from_server(whole[0], whole[1:])
        except WOULD_BLOCK:
            pass
        except (OSError, WebSocketException):
            self._server_open = False

    def _write_server(self) -> None:
        try:
            while self._server_open and self._to_server:
                del self._to_server[:self.websocket.sock.send(self._to_server[:PIECE])]
        except WOULD_BLOCK:
            pass
        except OSError:
            self._to_server.clear()  # What the server said last may still be waiting to be read.

    def _step(self) -> bool:
        """Moves what can move, and waits. Returns False at the end."""
        self._read_server()
        was_full = len(self.to_client) >= _BACKLOG  # TLS may hold more, which poll cannot see.
        with contextlib.suppress(BlockingIOError):
            while self.to_client:
                del self.to_client[:self.client.send(self.to_client, socket.MSG_NOSIGNAL)]
        with contextlib.suppress(BlockingIOError):
            while self._client_open and len(self._to_server) < _BACKLOG:
                data = self.client.recv(PIECE)
                self._client_open = bool(data)
                self.from_client(data)
        self._write_server()
        if not self._server_open and not self.to_client:
            return False
        has_space = len(self.to_client) < _BACKLOG
        reads_client = self._client_open and len(self._to_server) < _BACKLOG
        poll = select.poll()
        poll.register(self.client, select.POLLIN * reads_client
                      | select.POLLOUT * bool(self.to_client))
        if self._server_open and (has_space or self._to_server):
            poll.register(self.websocket.sock, select.POLLIN * has_space
                          | select.POLLOUT * bool(self._to_server))
        ready = dict(poll.poll(0 if was_full and has_space else None))
        has_left = ready.get(self.client.fileno(), 0) & select.POLLHUP
        # What the client sent before it left is still delivered, if the server takes it.
        return not has_left or reads_client or self._flush()

    def _flush(self) -> bool:
        if not self._server_open:
            return False
        self.websocket.sock.settimeout(10)
        self.websocket.sock.sendall(self._to_server)
        self.websocket.sock.settimeout(0)
        self._to_server.clear()
        return self._client_open
