"""A call of the library that streams files, with its sources and callbacks.

The call runs on a thread of its own while the caller waits in Python. Ctrl-C and the cancellation
of a task therefore take effect at once, and the next callback ends the call. The user's progress
callback runs where the caller waits, and for a blocking caller so do the reads of streams.
"""
from __future__ import annotations

import contextlib
import ctypes
import errno
import os
import queue
import sys
import threading
import time
from collections.abc import Callable
from typing import Any, Literal, Optional, Protocol, Union

from . import errors
from ._library import PROGRESS_FN, READ_FN, lib, take

Progress = Union[Callable[[int, Optional[int]], object], Literal[False], None]
Request = Optional[Callable[[], Any]]  # None: the call has ended.

_CANCELLED = object()
_CLEANUP_SECONDS = 5  # After Ctrl-C. A call that is blocked on a FIFO ends later.


class Readable(Protocol):
    def read(self, size: int, /) -> bytes: ...


class _Bar:
    """Shows a slow transfer on standard error."""

    def __init__(self) -> None:
        self._began = time.monotonic()
        self._drawn = False

    def update(self, done: int, total: int) -> None:
        elapsed_ms = int((time.monotonic() - self._began) * 1000)
        with contextlib.suppress(AttributeError, OSError, ValueError):  # It is no terminal.
            columns = os.get_terminal_size(sys.stderr.fileno()).columns or 80
            out = ctypes.c_void_p()
            if lib.skiff_progress_line(done, total, elapsed_ms, columns, ctypes.byref(out), None):
                return
            if line := take(out).decode():
                self._drawn = True
                print(f"\r{line}\033[K", end="", file=sys.stderr, flush=True)

    def erase(self) -> None:
        if self._drawn:
            with contextlib.suppress(OSError, ValueError):
                print("\r\033[K", end="", file=sys.stderr, flush=True)


class Transfer:
    """Serves one call. An exception of a class in `reported` that a stream raises becomes the
    library's error; any other is raised as it is."""

    def __init__(self, progress: Progress = None,
                 reported: tuple[type[Exception], ...] = ()) -> None:
        if progress is not None and progress is not False and not callable(progress):
            raise TypeError(f"progress: want a function or False, not {type(progress).__name__}")
        self.is_brief = not callable(progress)  # The call then needs no thread and no callbacks.
        self._progress, self._reported = progress, reported
        self._post: Callable[[Request], object] = lambda _: None
        self._reads_on_caller = False
        self._replies: queue.SimpleQueue[Any] = queue.SimpleQueue()
        self._cancelled = False
        self._failure: BaseException | None = None
        self._bar = _Bar()

    def _ask_caller(self, request: Callable[[], Any]) -> Any:
        self._post(request)
        if (reply := self._replies.get()) is _CANCELLED:
            raise errors.ConflictError("the transfer was cancelled")
        return reply

    def _guard(self, callback: Callable[..., None]) -> Callable[..., int | None]:
        def guarded(_: int, *arguments: Any) -> int | None:
            message = "the transfer was cancelled"
            try:
                if not self._cancelled and self._failure is None:
                    callback(*arguments)
                    return None
            except BaseException as error:  # noqa: BLE001 - None can pass through C.
                message = f"cannot read an input: {error}".replace("\0", "")
                if not isinstance(error, self._reported):
                    self._failure = error
            return int(lib.skiff_error_new(errors.InvalidError.code,
                                           message.encode(errors="backslashreplace")))

        return guarded

    def read_callback(self, stream: Readable) -> Any:
        """Returns a skiff_read_fn, which the caller keeps alive."""
        def attempt(size: int) -> Any:
            try:
                return stream.read(size)
            except Exception as error:  # noqa: BLE001 - `read` raises it on its own thread.
                return error

        def read(buffer: int, size: int, count: Any) -> None:
            data = (self._ask_caller(lambda: attempt(size)) if self._reads_on_caller
                    else attempt(size))
            if isinstance(data, Exception):
                raise data
            if data is None:
                raise BlockingIOError(errno.EAGAIN, "an input stream must be blocking")
            if not isinstance(data, (bytes, bytearray, memoryview)):
                raise TypeError("an input stream must be binary; it returned "
                                + type(data).__name__)
            data = bytes(data)
            if len(data) > size:
                raise ValueError(f"an input stream returned {len(data)} bytes for read({size})")
            ctypes.memmove(buffer, data, len(data))
            count[0] = len(data)

        self.is_brief = False
        return READ_FN(self._guard(read))

    def progress_arguments(self) -> tuple[Any, None]:
        """Returns the arguments `progress` and `context`. Call it after the sources are added."""
        def report(done: int, total: int) -> None:
            if callable(progress := self._progress):
                self._ask_caller(lambda: progress(done, None if total < 0 else total))
            elif progress is None:
                self._bar.update(done, total)

        return PROGRESS_FN() if self.is_brief else PROGRESS_FN(self._guard(report)), None

    def start(self, call: Callable[[], object], post: Callable[[Request], object],
              reads_on_caller: bool) -> threading.Thread:
        """Starts the call. The caller passes each request that `post` gets to `serve`, and calls
        `cancel` if it stops before the end."""
        def work() -> None:
            try:
                call()
            except BaseException as error:  # noqa: BLE001 - `serve` raises it for the caller.
                self._failure = self._failure or error
            self._bar.erase()
            with contextlib.suppress(RuntimeError):  # The caller's event loop is closed.
                post(None)

        self._post, self._reads_on_caller = post, reads_on_caller
        thread = threading.Thread(target=work, name="skiff-transfer", daemon=True)
        thread.start()
        return thread

    def serve(self, request: Request) -> bool:
        """Returns whether more requests follow, or raises the call's error."""
        if request is not None:
            self._replies.put(request())
        elif self._failure is not None:
            raise self._failure
        return request is not None

    def cancel(self) -> None:
        self._cancelled = True
        self._replies.put(_CANCELLED)

    def run(self, call: Callable[[], object]) -> None:
        """Makes the call for a blocking caller."""
        requests: queue.SimpleQueue[Request] = queue.SimpleQueue()
        thread = None
        try:
            thread = self.start(call, requests.put, reads_on_caller=True)
            while self.serve(requests.get()):
                pass
        except BaseException:
            self.cancel()
            if thread is not None:
                thread.join(_CLEANUP_SECONDS)
            raise
