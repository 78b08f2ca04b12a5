"""A command that runs in a sandbox."""
from __future__ import annotations

import contextlib
import ctypes
import os
import select
import socket
import warnings
import weakref
from collections.abc import Iterator
from typing import TYPE_CHECKING, Union

from . import errors
from ._backend import Reconnecting, failure
from ._io import IO, complete
from ._library import Deadline, Handle, lib, take
from ._sandbox_library import CommandEvent, call, free_handle
from .sandbox_results import CommandExit, CommandResult, Output

if TYPE_CHECKING:
    from typing_extensions import Self

Event = Union[Output, CommandExit]
MAX_OUTPUT = 64 << 20
_STDOUT, _STDERR, _LOST = range(3)


def content(data: str | bytes | bytearray | memoryview) -> bytes:
    if isinstance(data, bytes):
        return data
    return data.encode() if isinstance(data, str) else bytes(memoryview(data))


def _release(handle: Handle, connection: socket.socket, process: int) -> None:
    if os.getpid() == process:
        with contextlib.suppress(OSError):
            connection.shutdown(socket.SHUT_RDWR)  # Wakes a thread that waits.
    free_handle(handle, lib.skiff_command_free)
    connection.close()


def _warn_if_running(connection: socket.socket, process: int, command: str) -> None:
    poll = select.poll()
    if os.getpid() == process and connection.fileno() >= 0:
        poll.register(connection, select.POLLRDHUP)
        if not poll.poll(0):  # The sandbox hangs up once the command has ended.
            warnings.warn(f"the handle of the sandbox command {command} was dropped, which kills "
                          "the command: keep the handle, or pass background=True", RuntimeWarning,
                          stacklevel=4)


class EventStream(Reconnecting):
    """A command's events. After a broken session the library asks the cluster for the cause, which
    an event loop leaves to `reconnect`, on a thread."""

    def __init__(self, pointer: ctypes.c_void_p, keep: object) -> None:
        self._keep = keep
        self.handle = Handle(pointer, lambda: ValueError("the command's handle is closed"))
        self._socket = socket.socket(fileno=os.dup(lib.skiff_command_fd(pointer)))
        self._socket.setblocking(False)
        self._close = weakref.finalize(self, _release, self.handle, self._socket, os.getpid())
        self._close.atexit = False
        self._at_end = False
        self._end: CommandExit | errors.SkiffError | None = None
        self.lost_bytes = 0

    def warn_if_dropped(self, owner: object, command: str) -> None:
        """Warns if `owner` is collected while the command runs and this stream is open."""
        weakref.finalize(owner, self._check_dropped, command, os.getpid()).atexit = False

    def _check_dropped(self, command: str, process: int) -> None:
        if self._end is None:
            _warn_if_running(self._socket, process, command)

    def fileno(self) -> int:
        return self._socket.fileno()

    def close(self) -> None:
        self._close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _take(self) -> Event | None:
        event = CommandEvent()
        try:
            with self.handle as pointer:
                call(lib.skiff_command_next, pointer, 0, ctypes.byref(event))
        except errors.TimeoutError:
            return None
        except errors.SkiffError as error:
            self._end = error
            raise
        if event.type in (_STDOUT, _STDERR):
            return Output("stdout" if event.type == _STDOUT else "stderr",
                          take(ctypes.c_void_p(event.data), event.size))
        if event.type == _LOST:
            self.lost_bytes += event.size
            return None
        self._end = CommandExit(event.exit_code, event.signal, bool(event.timed_out),
                                bool(event.oom_killed))
        return self._end

    def poll(self) -> Event | None:
        if isinstance(self._end, errors.SkiffError):
            raise self._end
        if self._end is not None:
            return self._end
        with self.handle:
            try:
                self._at_end = not self._socket.recv(1, socket.MSG_PEEK)
            except BlockingIOError:
                return None
            except OSError:
                self._at_end = True
        return None if self._at_end else self._take()

    def reconnect_in(self) -> float | None:
        return 0 if self._at_end else None

    def reconnect(self) -> None:
        self._take()

    def next(self, timeout: float | None = None) -> Event | None:
        deadline = Deadline(timeout)
        while (event := self.poll()) is None:
            if self._at_end:
                self.reconnect()
            elif (left := deadline.left()) == 0:
                break
            else:
                with self.handle:
                    poll = select.poll()
                    poll.register(self._socket, select.POLLIN)
                    poll.poll(None if left is None else min(left, 86400) * 1000)
        return event


class Command:
    """From Sandbox.start or Sandbox.attach. One thread at a time may read; any may write or signal.
    Closing or dropping it kills the command and its descendants, unless it is in the background.
    Dropping one that runs also emits a RuntimeWarning."""

    def __init__(self, pointer: ctypes.c_void_p, keep: object, description: str = "") -> None:
        self.id: int = lib.skiff_command_id(pointer)  # 0 unless it is in the background.
        self._events = EventStream(pointer, keep)
        self._kept: dict[str, bytearray] = {"stdout": bytearray(), "stderr": bytearray()}
        self._truncated = False
        if self.id == 0:
            self._events.warn_if_dropped(self, description)

    def close(self) -> None:
        self._events.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @property
    def lost_bytes(self) -> int:
        """How much output of a background command was dropped before it could be read."""
        return self._events.lost_bytes

    def _call(self, function: object, *arguments: object) -> None:
        with self._events.handle as pointer:
            call(function, pointer, *arguments)

    def write(self, data: str | bytes) -> None:
        """Queues input without waiting. What exceeds 256 KiB is sent while output is read."""
        encoded = content(data)
        self._call(lib.skiff_command_write, encoded, len(encoded))

    def close_input(self) -> None:
        """Ends the input after what is queued. A terminal gets Ctrl-D."""
        self._call(lib.skiff_command_close_input)

    def resize(self, columns: int, rows: int) -> None:
        if not (0 <= columns <= 0xffff and 0 <= rows <= 0xffff):
            raise errors.InvalidError(f"a terminal cannot have the size {columns}x{rows}")
        self._call(lib.skiff_command_resize, columns, rows)

    def signal(self, number: int) -> None:
        """Signals the command's process group."""
        self._call(lib.skiff_command_signal, max(0, min(number, 1 << 30)))

    def kill(self) -> None:
        """Sends SIGKILL to the command and all its descendants."""
        self.signal(9)

    def next(self, timeout: float | None = None) -> Output | CommandExit | None:
        """Returns the next piece of output, at last the exit, or None if nothing comes in time."""
        return self._events.next(timeout)

    def __iter__(self) -> Iterator[Output]:
        """Yields the output until the command has ended."""
        while isinstance(event := self.next(), Output):
            yield event

    def wait(self, timeout: float | None = None, max_output: int = MAX_OUTPUT) -> CommandResult:
        """Waits for the end, and returns the output that has not been read, up to `max_output`
        bytes of each stream. After a TimeoutError the command continues, and nothing is lost."""
        return complete(self._collect(IO(), Deadline(timeout), max_output))

    async def _collect(self, io: IO, deadline: Deadline, max_output: int) -> CommandResult:
        while not isinstance(event := await io.next(self._events, deadline.left()), CommandExit):
            if event is not None:
                kept = self._kept[event.stream]
                remaining = max(0, max_output - len(kept))
                kept += event.data[:remaining]
                self._truncated |= len(event.data) > remaining
            if deadline.passed():
                raise failure(errors.TimeoutError, 504, "Timeout",
                              "timed out waiting for the command, which continues")
        return CommandResult(**vars(event), stdout=bytes(self._kept["stdout"]),
                             stderr=bytes(self._kept["stderr"]),
                             truncated=self._truncated or self.lost_bytes > 0)
