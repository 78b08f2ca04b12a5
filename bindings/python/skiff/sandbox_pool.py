"""A warm pool keeps sandboxes started, so that one can be had at once. See docs/sandboxes.md."""
from __future__ import annotations

import contextlib
import ctypes
import json
import weakref
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from . import errors
from ._arguments import number, text
from ._io import IO, complete
from ._library import Deadline, Handle, lib, run_apart, take
from ._pollable import Operation, timeout_ms
from ._sandbox_library import SandboxHandle, call, free_handle, milliseconds, specific
from ._sandbox_lifecycle import START_TIMEOUT, SandboxOptions, encode
from .sandbox import Sandbox

if TYPE_CHECKING:
    from typing_extensions import Self

    from .client import Client

MAX_IDLE = 600


@dataclass(frozen=True)
class SandboxPoolStatus:
    """`last_error` says why the latest start failed, and is empty once another has succeeded.
    `checks_nodes` is False once the user was denied to get a node."""

    ready: int
    starting: int
    last_error: str
    checks_nodes: bool


class _Acquired:
    """Closing it deletes the pod, which is how IO.acquire cleans up after a cancelled task."""

    def __init__(self, client: Client, namespace: str, pool: Handle) -> None:
        self._client = client
        out, uid = ctypes.c_void_p(), ctypes.c_void_p()
        with pool as pointer:
            call(lib.skiff_sandbox_pool_acquire, pointer, 0, ctypes.byref(out), ctypes.byref(uid))
        metadata = {"name": lib.skiff_sandbox_name(out).decode(), "namespace": namespace,
                    "uid": take(uid).decode()}
        self.sandbox = Sandbox(client, {"metadata": metadata}, SandboxHandle(out, client))

    def close(self) -> None:
        with contextlib.suppress(errors.SkiffError):
            self._client.delete("pods", self.sandbox.name, self.sandbox.namespace)


class SandboxPool:
    """From Client.sandbox_pool. Any thread may call. The sandboxes that wait in the pool end when
    it is closed or dropped, or when this process dies. Leaving a `with` block closes it."""

    def __init__(self, client: Client, image: str, size: int, max_idle: float,
                 given: SandboxOptions) -> None:
        self._client = client
        self.size = size
        self.namespace = given.get("namespace") or client.namespace
        out = ctypes.c_void_p()
        client._call(lib.skiff_sandbox_pool_open, text(self.namespace), text(image),
                     encode(client, given), max(number(size, 64), 0), milliseconds(max_idle),
                     ctypes.byref(out))
        self._handle = Handle(out, lambda: errors.UnavailableError("the sandbox pool is closed"))
        weakref.finalize(self, run_apart, free_handle, self._handle,
                         lib.skiff_sandbox_pool_free).atexit = False

    def __repr__(self) -> str:
        return f"<skiff.SandboxPool of {self.size} in {self.namespace}>"

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Deletes the sandboxes that were not acquired, and waits. May be repeated."""
        if not self._handle.inherited:
            with self._handle as pointer:
                call(lib.skiff_sandbox_pool_close, pointer)

    def acquire(self, timeout: float | None = START_TIMEOUT) -> Sandbox:
        """Returns a running sandbox that nobody has used, and waits if none is ready. Its lifetime
        begins now. It outlives the pool and never returns to it: terminate it, or use `with`."""
        return complete(self._acquire(IO(), Deadline(timeout)))

    def wait_full(self, timeout: float | None = START_TIMEOUT) -> None:
        """Waits until `size` sandboxes are ready. Like `acquire`, it raises the error of
        Client.sandbox if they cannot start."""
        complete(self._wait(IO(), self.size, Deadline(timeout)))

    def status(self) -> SandboxPoolStatus:
        out = ctypes.c_void_p()
        with self._handle as pointer:
            call(lib.skiff_sandbox_pool_status, pointer, ctypes.byref(out))
        now = json.loads(take(out))
        return SandboxPoolStatus(now["ready"], now["starting"], now["lastError"],
                                 now["checksNodes"])

    async def _acquire(self, io: IO, deadline: Deadline) -> Sandbox:
        while True:
            try:
                return (await io.acquire(_Acquired, self._client, self.namespace,
                                         self._handle)).sandbox
            except errors.TimeoutError:
                if deadline.passed():
                    raise
            await self._wait(io, 1, deadline)

    async def _wait(self, io: IO, count: int, deadline: Deadline) -> None:
        def open_wait(_cluster: object, *arguments: Any) -> Any:
            with self._handle as pointer:
                return lib.skiff_sandbox_pool_wait_open(pointer, *arguments)

        try:
            with Operation(self._client, io, open_wait, count, timeout_ms(deadline)) as operation:
                await operation.next()
        except errors.SkiffError as error:
            raise specific(error) from None
