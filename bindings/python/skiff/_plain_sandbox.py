"""Sandboxes on a Kubernetes other than Skiff, as far as plain exec and the image's tools allow."""
from __future__ import annotations

import errno
import json
import math
import os
import struct
import time

from . import errors
from ._operations import _exit_code
from ._remote_sandbox import CLOSE, PIECE, REPORT, RESIZE, STDERR, STDIN, PodLink, Relay, frame
from ._sandbox_library import specific
from .sandbox import MAX_BYTES, Path, Sandbox
from .sandbox_results import CommandResult

_WRITE = 'mkdir -p -- "$(dirname -- "$0")" && cat > "$0" && { [ -z "$1" ] || chmod "$1" -- "$0"; }'
_FILE_ERRORS = {"ENOENT": errors.NotFoundError, "EACCES": errors.ForbiddenError,
                "EROFS": errors.ForbiddenError, "ENOSPC": errors.ExhaustedError,
                "EISDIR": errors.InvalidError, "ENOTDIR": errors.InvalidError}


class PlainLink(PodLink):
    def open_session(self) -> int:
        # Plain exec goes by the name alone.
        pod = self.get_pod()
        if pod["metadata"]["uid"] != self.uid or pod["status"].get("phase") != "Running":
            raise errors.UnavailableError("its pod is not running")
        return _Translator(self).start()


def _wrapped_command(request: dict[bytes, list[bytes]]) -> list[bytes]:
    command = request[b"arg"]
    if b"timeout" in request:
        seconds = math.ceil(int(request[b"timeout"][0]) / 1000)
        command = [b"timeout", b"-s", b"KILL", b"%d" % seconds, *command]
    if b"env" in request:
        command = [b"env", *request[b"env"], *command]
    if b"cwd" in request:
        command = [b"sh", b"-c", b'cd -- "$0" && exec "$@"', *request[b"cwd"], *command]
    return command


class _Translator(Relay):
    """Serves the session request "exec" by a plain exec, and refuses the others."""

    def __init__(self, link: PodLink) -> None:
        super().__init__()
        self._link = link
        self._frames = b""
        self._deadline = math.inf
        self._terminal = False

    def _fail(self, number: int, message: str) -> None:
        self.to_client += frame(b"F", f"{number} {message}".encode()[:PIECE])

    def begin(self) -> None:
        with self.client.makefile("rb") as reader:
            header = reader.read(5)
            words = reader.read(int.from_bytes(header[1:], "big")).split(b"\0")
        request: dict[bytes, list[bytes]] = {}
        for key, _, value in (word.partition(b"=") for word in words):
            if value or key == b"arg":
                request.setdefault(key, []).append(value)
        if request.get(b"op") != [b"exec"] or request.keys() & {b"user", b"background"}:
            self._fail(errno.EOPNOTSUPP, "this cluster is not Skiff, and can only run foreground "
                       "commands and read and write files, all as the sandbox's own user")
            return
        self._terminal = b"tty" in request
        if b"timeout" in request:
            self._deadline = time.monotonic() + int(request[b"timeout"][0]) / 1000
        try:
            self.websocket = self._link.open_exec(
                _wrapped_command(request), stdin=self._terminal or b"stdin" in request,
                stderr=not self._terminal, tty=self._terminal)
        except errors.SkiffError as error:
            self._fail(errno.EACCES if isinstance(error, errors.ForbiddenError) else 0, str(error))
            return
        if self._terminal:
            self._resize(request[b"tty"][0])
        self.to_client += frame(b"S", b"0")

    def _resize(self, size: bytes) -> None:
        self.send(RESIZE, b'{"Width":%s,"Height":%s}' % tuple(size.split()))

    def from_client(self, data: bytes) -> None:
        self._frames += data
        while len(self._frames) >= 5:
            kind, size = struct.unpack_from("!cI", self._frames)
            if len(self._frames) < 5 + size:
                return
            payload, self._frames = self._frames[5:5 + size], self._frames[5 + size:]
            if kind == b"D":
                self.send(STDIN, payload)
                self.to_client += frame(b"C", b"%d" % size)
            elif kind == b"Z":
                self.send(*((STDIN, b"\x04") if self._terminal else (CLOSE, bytes([STDIN]))))
            elif kind == b"W":
                self._resize(payload)
            else:
                self._fail(errno.EOPNOTSUPP, "this cluster is not Skiff, and cannot send signals")

    def from_server(self, channel: int, data: bytes) -> None:
        if channel != REPORT:
            for at in range(0, len(data), PIECE):
                self.to_client += frame(b"E" if channel == STDERR else b"D", data[at:at + PIECE])
            return
        try:
            code = _exit_code(json.loads(data), "of the sandbox")
        except errors.InvalidError as error:
            self._fail(errno.ENOENT if "executable file not found" in str(error) else 0, str(error))
            return
        timed_out = code == 137 and time.monotonic() >= self._deadline
        self.to_client += frame(b"X", b"%d %d %d 0" % (code, 9 * timed_out, timed_out))


def _check(done: CommandResult, what: str) -> None:
    said = done.stderr.decode(errors="replace").strip()
    if done.exit_code == 0:
        return
    for name, cls in _FILE_ERRORS.items():
        if said.lower().endswith(os.strerror(getattr(errno, name)).lower()):
            raise specific(cls(f"cannot {what}: {said}", {"reason": name}))
    raise errors.InvalidError(f"cannot {what}: {said}")


class PlainSandbox(Sandbox):
    def read_file(self, path: Path, *, user: int | str | None = None,
                  max_bytes: int | None = MAX_BYTES) -> bytes:
        most = 1 << 62 if max_bytes is None else max_bytes
        done = self.exec(["head", "-c", str(most + 1), "--", os.fsdecode(path)], user=user,
                         max_output=most + PIECE)
        _check(done, f"read {path!r}")
        if len(done.stdout) > most:
            raise specific(errors.ExhaustedError(
                f"cannot read {path!r}: it exceeds {most} bytes", {"reason": "EFBIG"}))
        return done.stdout

    def write_file(self, path: Path, data: str | bytes, *, mode: int | None = None,
                   user: int | str | None = None) -> None:
        command = ["sh", "-c", _WRITE, os.fsdecode(path), "" if mode is None else f"{mode:o}"]
        _check(self.exec(command, input=data, user=user), f"write {path!r}")
