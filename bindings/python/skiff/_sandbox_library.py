"""The sandbox functions of the C interface: their declarations, errors and handles."""
from __future__ import annotations

import ctypes
import errno
import functools
import json
import math
import weakref
from typing import Any

from . import errors
from ._backend import Object
from ._library import READ_FN, Handle, lib, take


class CommandEvent(ctypes.Structure):
    """skiff_command_event, with the fields of its skiff_command_exit."""

    _fields_ = (("type", ctypes.c_int), ("data", ctypes.c_void_p), ("size", ctypes.c_size_t),
                ("exit_code", ctypes.c_int), ("signal", ctypes.c_int), ("timed_out", ctypes.c_int),
                ("oom_killed", ctypes.c_int))


class CellEvent(ctypes.Structure):
    """skiff_cell_event."""

    _fields_ = (("type", ctypes.c_int), ("data", ctypes.c_void_p), ("size", ctypes.c_size_t),
                ("fd", ctypes.c_int), ("due_in_ms", ctypes.c_int64))


_V, _S, _I, _L = ctypes.c_void_p, ctypes.c_char_p, ctypes.c_int, ctypes.c_int64
_Z, _H, _PV = ctypes.c_size_t, ctypes.c_uint16, ctypes.POINTER(ctypes.c_void_p)
# Each returns a code, and takes an error after these arguments.
_FALLIBLE: dict[str, tuple[Any, ...]] = {
    "sandbox_manifest": (_S, _S, _I, _PV),
    "sandbox_find": (_V, _S, _S, _L, _PV),
    "sandbox_start": (_V, ctypes.POINTER(_S), _S, _PV),
    "sandbox_commands": (_V, _PV),
    "sandbox_attach": (_V, _L, _PV),
    "sandbox_read_file": (_V, _S, _S, _PV, ctypes.POINTER(_Z)),
    "sandbox_write_file": (_V, _S, _S, _Z, _S),
    "sandbox_write_stream": (_V, _S, READ_FN, _V, _S),
    "sandbox_open_file": (_V, _S, _S, _PV),
    "sandbox_stat": (_V, _S, _S, _PV),
    "sandbox_list_files": (_V, _S, _S, _PV),
    "sandbox_make_directory": (_V, _S, _S),
    "sandbox_remove": (_V, _S, _S),
    "sandbox_copy_in": (_V, _S, _S, _S, _PV),
    "sandbox_copy_out": (_V, _S, _S, _S, _PV),
    "sandbox_connect": (_V, _H, ctypes.POINTER(_I)),
    "sandbox_list": (_V, _S, _S, _PV),
    "sandbox_set_lifetime": (_V, _L),
    "sandbox_stop": (_V,),
    "sandbox_pause": (_V,),
    "sandbox_snapshot": (_V, _S, _PV),
    "sandbox_terminate": (_V,),
    "sandbox_resume": (_V, _L),
    "sandbox_usage": (_V, _PV),
    "sandbox_set_network": (_V, _S),
    "sandbox_refusals": (_V, _PV),
    "sandbox_wait_for_port": (_V, _H, _L),
    "sandbox_forward": (_V, _H, ctypes.POINTER(_H), _PV),
    "forward_last_error": (_V,),
    "sandbox_open_session": (_V, _S, _S, _PV, ctypes.POINTER(_I)),
    "session_start": (_V, _S, _Z, _S, _PV),
    "session_interrupt": (_V,),
    "session_close": (_V,),
    "cell_next": (_V, _L, ctypes.POINTER(CellEvent)),
    "sandbox_pool_open": (_V, _S, _S, _S, _Z, _L, _PV),
    "sandbox_pool_acquire": (_V, _L, _PV, _PV),
    "sandbox_pool_wait_open": (_V, _Z, _L, _PV),
    "sandbox_pool_status": (_V, _PV),
    "sandbox_pool_close": (_V,),
    "command_next": (_V, _L, ctypes.POINTER(CommandEvent)),
    "command_write": (_V, _S, _Z),
    "command_close_input": (_V,),
    "command_resize": (_V, _H, _H),
    "command_signal": (_V, _I),
}
for _name, (_result, *_arguments) in {
        **{name: (_I, *arguments, _PV) for name, arguments in _FALLIBLE.items()},
        "sandbox_free": (None, _PV), "command_free": (None, _PV),
        "sandbox_pool_free": (None, _PV), "sandbox_name": (_S, _V),
        "forward_free": (None, _PV), "session_free": (None, _PV), "cell_free": (None, _PV),
        "cell_output": (_V, _V, _Z, ctypes.POINTER(_Z)),
        "command_id": (_L, _V), "command_fd": (_I, _V)}.items():
    _function = getattr(lib, f"skiff_{_name}")
    _function.restype, _function.argtypes = _result, _arguments

_BY_REASON: dict[str, type[errors.SkiffError]] = {
    "SandboxEnded": errors.SandboxEndedError, "SandboxStopped": errors.SandboxStoppedError,
    "SandboxPaused": errors.SandboxPausedError, "SessionLost": errors.SessionLostError}


@functools.cache
def _os_error_class(code: int, number: int) -> type[Any]:
    ours, builtin = errors.BY_CODE[code], type(OSError(number, ""))
    return type(builtin.__name__, (ours, builtin), {"__module__": "skiff"})


def specific(error: errors.SkiffError) -> errors.SkiffError:
    """Returns a file's error as one that is also FileNotFoundError, PermissionError and so on."""
    if error.reason in _BY_REASON:
        return _BY_REASON[error.reason](str(error), error.status)
    number = getattr(errno, error.reason, None)
    if not isinstance(number, int):
        return error
    both: errors.SkiffError = _os_error_class(error.code, number)(str(error), error.status)
    setattr(both, "errno", number)  # noqa: B010 - SkiffError itself has no such attribute.
    return both


def call(function: Any, *arguments: Any) -> None:
    error = ctypes.c_void_p()
    if code := function(*arguments, ctypes.byref(error)):
        raise specific(errors.of(code, error))


def options(**given: Any) -> bytes:
    """The C interface takes null for an option's default."""
    return json.dumps(given, allow_nan=False).encode()


def milliseconds(seconds: float | None) -> int:
    """None is no limit, and a negative time is 0."""
    return -1 if seconds is None else math.ceil(max(min(seconds, 1e12), 0) * 1000)


def manifest(image: bytes | None, encoded_options: bytes, portable: bool) -> Object:
    out = ctypes.c_void_p()
    call(lib.skiff_sandbox_manifest, image, encoded_options, portable, ctypes.byref(out))
    pod: Object = json.loads(take(out))
    return pod


def free_handle(handle: Handle, free: Any) -> None:
    handle.close(lambda pointer: free(ctypes.byref(pointer)))


class SandboxHandle:
    """A skiff_sandbox or skiff_session, which is freed with this object. `keep` lives as long."""

    def __init__(self, pointer: ctypes.c_void_p, keep: object,
                 free: Any = lib.skiff_sandbox_free) -> None:
        self._keep = keep
        self._handle = Handle(pointer, lambda: ValueError("the sandbox's handle is closed"))
        weakref.finalize(self, free_handle, self._handle, free).atexit = False

    def call(self, function: Any, *arguments: Any) -> None:
        with self._handle as pointer:
            call(function, pointer, *arguments)

    def open(self, function: Any, *arguments: Any) -> ctypes.c_void_p:
        """A call whose last output is a pointer."""
        out = ctypes.c_void_p()
        self.call(function, *arguments, ctypes.byref(out))
        return out

    def ask(self, function: Any, *arguments: Any) -> Any:
        """A call whose last output is a JSON text."""
        return json.loads(take(self.open(function, *arguments)))
