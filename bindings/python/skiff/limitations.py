"""Features that the host cannot provide, and the warning for a program that asks for one."""
from __future__ import annotations

import ctypes
import dataclasses
import json
import sys
import threading
import warnings
from types import FrameType

from . import errors
from ._library import Handle, lib, take


@dataclasses.dataclass(frozen=True)
class HostLimitation:
    """`request` names the first object that asked for the feature, and is "" if none has."""

    feature: str
    detail: str
    remedy: str
    request: str


class HostLimitationWarning(RuntimeWarning):
    """A pod or another object has asked for a feature that this host cannot provide."""


def _level_of_caller() -> int:
    """Returns the stacklevel that attributes a warning to the first frame outside this package."""
    frame: FrameType | None = sys._getframe(1)
    level = 1
    while frame is not None and frame.f_globals.get("__package__") == __package__:
        frame, level = frame.f_back, level + 1
    return level


class Limitations:
    """Reads the limitations of one cluster, and warns once of each that has been asked for."""

    def __init__(self, handle: Handle) -> None:
        self._handle = handle
        self._warned: set[str] = set()
        self._lock = threading.Lock()

    def read(self) -> list[HostLimitation]:
        out, error = ctypes.c_void_p(), ctypes.c_void_p()
        with self._handle as pointer:
            code = lib.skiff_host_limitations(pointer, ctypes.byref(out), ctypes.byref(error))
        errors.check(code, error)
        return [HostLimitation(**row) for row in json.loads(take(out))]

    def warn(self) -> None:
        with self._handle as pointer:
            if lib.skiff_host_limitations_requested(pointer) == len(self._warned):
                return
        for one in self.read():
            with self._lock:
                if not one.request or one.feature in self._warned:
                    continue
                self._warned.add(one.feature)
            warnings.warn(f"{one.request}: {one.detail}; to fix it: {one.remedy}",
                          HostLimitationWarning, stacklevel=_level_of_caller())
