"""A skiff_operation of the C API: a long wait that the library carries out step by step."""
from __future__ import annotations

import ctypes
import json
import math
import threading
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from . import errors
from ._arguments import number, text
from ._backend import Backend
from ._io import IO
from ._library import Deadline, lib, run_apart

if TYPE_CHECKING:
    from typing_extensions import Self

PENDING, ITEM, DONE, NEEDS_INPUT = range(4)  # skiff_step_state
STDOUT, STDERR, FILE, FILE_ERROR, LOG = range(1, 6)  # skiff_output_kind


class _Output(ctypes.Structure):
    _fields_ = (("kind", ctypes.c_int), ("path", ctypes.c_char_p), ("data", ctypes.c_void_p),
                ("size", ctypes.c_size_t))


class _Step(ctypes.Structure):
    _fields_ = (("state", ctypes.c_int), ("json", ctypes.c_char_p),
                ("outputs", ctypes.POINTER(_Output)), ("output_count", ctypes.c_size_t))


class Step(NamedTuple):
    state: int
    item: dict[str, Any]
    outputs: dict[tuple[int, str], bytes]  # By kind and path.

    def stream(self, kind: int) -> bytes:
        return self.outputs[kind, ""]

    def by_path(self, kind: int) -> dict[str, bytes]:
        return {path: data for (each, path), data in self.outputs.items() if each == kind}


def strings(words: Sequence[str]) -> ctypes.Array[ctypes.c_char_p]:
    """Returns an array that ends with NULL."""
    if None in words:
        raise TypeError("want a string, not None")
    return (ctypes.c_char_p * (len(words) + 1))(*map(text, words), None)


def timeout_ms(deadline: Deadline) -> int:
    left = deadline.left()
    return -1 if left is None else number(math.ceil(left * 1000), 64)


class Operation:
    """`opener` is a function such as skiff_wait_open, which does not block."""

    def __init__(self, backend: Backend, io: IO, opener: Any, *arguments: Any) -> None:
        self._backend, self._io = backend, io
        self._pointer = ctypes.c_void_p()
        self._lock = threading.Lock()  # A cancelled task leaves its call running in the pool.
        backend._call(opener, *arguments, ctypes.byref(self._pointer))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        if self._lock.locked():
            run_apart(self.close)
        else:
            self.close()

    def close(self) -> None:
        with self._lock:
            lib.skiff_operation_free(ctypes.byref(self._pointer))

    def fileno(self) -> int:
        return int(lib.skiff_operation_fd(self._pointer))

    def _call_locked(self, call: Any, function: Any, *arguments: Any) -> None:
        if not self._pointer.value:
            raise errors.UnavailableError("the operation is closed")
        # The backend rejects the call if it is closed, and emits its pending warnings.
        call(lambda _, *rest: function(self._pointer, *rest), *arguments)

    def call(self, function: Any, *arguments: Any) -> None:
        """Calls a function such as skiff_map_skip."""
        with self._lock:
            self._call_locked(self._backend._call, function, *arguments)

    def _step(self) -> Step:
        step = _Step()
        with self._lock:
            self._call_locked(self._backend._continue, lib.skiff_operation_next, 0,
                              ctypes.byref(step))
            outputs = {(each.kind, each.path.decode(errors="replace")):
                       ctypes.string_at(each.data, each.size)
                       for each in step.outputs[:step.output_count]}
            return Step(step.state, json.loads(step.json.decode(errors="replace") or "{}"), outputs)

    async def next(self) -> Step:
        """Returns the next step that is not pending. Python does the waiting, so that Ctrl-C and
        the cancellation of a task end it at once."""
        while (step := await self._io.call(self._step)).state == PENDING:
            await self._io.readable(self)
        return step
