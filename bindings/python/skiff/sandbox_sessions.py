"""An interpreter in a sandbox that keeps its state between cells. See docs/sandbox-sessions.md."""
from __future__ import annotations

import contextlib
import ctypes
import inspect
import json
import os
import threading
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, TypedDict

from . import errors
from ._arguments import number
from ._io import IO, complete
from ._library import lib
from ._sandbox_library import CellEvent, SandboxHandle, call, milliseconds, options
from .sandbox_commands import MAX_OUTPUT, content
from .sandbox_results import CellResult, ErrorInfo, Output

if TYPE_CHECKING:
    from typing_extensions import Self

_STDOUT, _STDERR, _PENDING, _END = range(4)


class SessionOptions(TypedDict, total=False):
    """The keyword arguments of Sandbox.python and Sandbox.shell."""

    program: str | None
    env: Mapping[str, str] | None
    working_dir: str | None
    user: int | str | None


class _Cell:
    """A skiff_cell. A cancelled task closes it while a thread may still be in `next`."""

    def __init__(self, session: SandboxHandle, code: bytes, encoded_options: bytes) -> None:
        self._pointer = session.open(lib.skiff_session_start, code, len(code), encoded_options)
        self._lock = threading.Lock()
        self._event = CellEvent()
        self._is_closed = False

    def close(self) -> None:
        """Does not wait for a thread in `next`, which frees the cell when it returns."""
        self._is_closed = True
        if self._lock.acquire(blocking=False):
            try:
                lib.skiff_cell_free(ctypes.byref(self._pointer))
            finally:
                self._lock.release()

    def fileno(self) -> int:
        return int(self._event.fd)

    def due_in(self) -> float | None:
        return None if self._event.due_in_ms < 0 else self._event.due_in_ms / 1000

    def _output(self, index: int) -> bytes:
        size = ctypes.c_size_t()
        data = lib.skiff_cell_output(self._pointer, index, ctypes.byref(size))
        return ctypes.string_at(data, size.value)

    def next(self, timeout_ms: int) -> Output | CellResult | None:
        try:
            return self._next(timeout_ms)
        finally:
            if self._is_closed:
                self.close()

    def _next(self, timeout_ms: int) -> Output | CellResult | None:
        with self._lock:
            event = self._event
            call(lib.skiff_cell_next, self._pointer, timeout_ms, ctypes.byref(event))
            if event.type == _PENDING:
                return None
            data = ctypes.string_at(event.data, event.size)
            if event.type != _END:
                return Output("stdout" if event.type == _STDOUT else "stderr", data)
            end = json.loads(data)
            return CellResult(end["value"], self._output(0), self._output(1),
                              end["error"] and ErrorInfo(**end["error"]),
                              [self._output(2 + index) for index in range(end["figures"])],
                              end["exitCode"], end["timedOut"], end["stateLost"], end["truncated"])


class Session:
    """From Sandbox.python or Sandbox.shell. Any thread may call; the cells of all handles run one
    at a time. The interpreter outlives this object and this process. Leaving a `with` block closes
    it. `is_new` tells whether opening this handle started the interpreter."""

    def __init__(self, sandbox: SandboxHandle, language: str, name: str,
                 given: SessionOptions) -> None:
        if unknown := given.keys() - SessionOptions.__annotations__.keys():
            raise TypeError(f"{language}() got an unexpected keyword argument {min(unknown)!r}")
        directory = given.get("working_dir")
        encoded = options(name=name, program=given.get("program"), env=dict(given.get("env") or {}),
                          workingDir=directory and os.fspath(directory), user=given.get("user"))
        pointer, is_new = ctypes.c_void_p(), ctypes.c_int()
        sandbox.call(lib.skiff_sandbox_open_session, language.encode(), encoded,
                     ctypes.byref(pointer), ctypes.byref(is_new))
        self._handle = SandboxHandle(pointer, sandbox, lib.skiff_session_free)
        self.language = language
        self.name = name
        self.is_new = bool(is_new.value)

    def __repr__(self) -> str:
        return f"<skiff.Session {self.language}:{self.name}>"

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def run(self, code: str | bytes, *, timeout: float | None = None,
            on_output: Callable[[Output], object] | None = None,
            max_output: int = MAX_OUTPUT) -> CellResult:
        """Runs code and waits for it. `on_output` gets both streams as they are written. After
        `timeout` seconds the code is interrupted, and the state is kept unless it does not react.
        Raises SessionLostError if the interpreter has ended since the last cell."""
        return complete(self._run(IO(), code, timeout, on_output, max_output))

    async def _run(self, io: IO, code: str | bytes, timeout: float | None,
                   on_output: Callable[[Output], object] | None, max_output: int) -> CellResult:
        encoded = options(timeoutMs=milliseconds(timeout), maxOutputBytes=number(max_output, 64))
        cell = await io.acquire(_Cell, self._handle, content(code), encoded)
        try:
            while not isinstance(event := await io.call(cell.next, io.call_wait_ms), CellResult):
                if event is None:
                    await io.readable(cell, cell.due_in())
                elif on_output is not None and inspect.isawaitable(called := on_output(event)):
                    await called
            return event
        finally:
            cell.close()

    def interrupt(self) -> None:
        """Sends SIGINT to the cell that is running, whichever handle started it."""
        self._handle.call(lib.skiff_session_interrupt)

    def close(self) -> None:
        """Kills the interpreter and its descendants. A later `run` starts a new one."""
        with contextlib.suppress(errors.SandboxEndedError, errors.SandboxStoppedError):
            self._handle.call(lib.skiff_session_close)
