"""Waits for the ports of a sandbox, and forwards local ports to them."""
from __future__ import annotations

import ctypes
from typing import TYPE_CHECKING

from . import errors
from ._io import IO
from ._library import Deadline, Handle, lib
from ._sandbox_library import SandboxHandle, call, free_handle

if TYPE_CHECKING:
    from typing_extensions import Self

_PORT_POLL_SECONDS = 0.05
# A caller may keep only the URL, so a forward stays open until it is closed.
_open: set[PortForward] = set()


def checked_port(port: int, lowest: int = 1) -> int:
    if not lowest <= port <= 0xffff:
        raise errors.InvalidError(f"the port is {port}; it must be from {lowest} to 65535")
    return port


async def wait_for_port(sandbox: SandboxHandle, io: IO, port: int, deadline: Deadline) -> None:
    while True:
        try:
            return await io.call(sandbox.call, lib.skiff_sandbox_wait_for_port, checked_port(port),
                                 io.call_wait_ms)
        except errors.TimeoutError:
            if deadline.passed():
                raise
        await io.sleep(_PORT_POLL_SECONDS)


def forwards_of(sandbox_id: str) -> list[PortForward]:
    return [forward for forward in _open.copy() if forward._sandbox_id == sandbox_id]


class PortForward:
    """From Sandbox.forward: `port` on 127.0.0.1 leads to a port of the sandbox. `url`, which is
    also the object's str, is "http://127.0.0.1:PORT". It lasts until it is closed, or until this
    process terminates the sandbox. Every process of this machine can connect."""

    def __init__(self, sandbox: SandboxHandle, sandbox_id: str, port: int, local_port: int) -> None:
        local = ctypes.c_uint16(checked_port(local_port, lowest=0))
        pointer = sandbox.open(lib.skiff_sandbox_forward, checked_port(port), ctypes.byref(local))
        self._handle = Handle(pointer, lambda: ValueError("the forward is closed"))
        self._sandbox, self._sandbox_id = sandbox, sandbox_id
        self.port: int = local.value
        self.url = f"http://127.0.0.1:{self.port}"
        _open.add(self)

    def __str__(self) -> str:
        return self.url

    def __repr__(self) -> str:
        return f"<skiff.PortForward {self.url}>"

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @property
    def last_error(self) -> errors.SkiffError | None:
        """Why the latest connection was reset instead of relayed."""
        try:
            with self._handle as pointer:
                call(lib.skiff_forward_last_error, pointer)
        except errors.SkiffError as error:
            return error
        return None

    def close(self) -> None:
        """Closes the listener and its connections. May be repeated."""
        _open.discard(self)
        free_handle(self._handle, lib.skiff_forward_free)
