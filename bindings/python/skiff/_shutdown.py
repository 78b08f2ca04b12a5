"""The wait for pods to stop when a cluster or a worker is closed."""
from __future__ import annotations

import ctypes
from typing import Any

from . import errors
from ._library import Deadline, Handle

_SLICE_MS = 50  # Between two slices, the interpreter can raise KeyboardInterrupt.
_REPORT_AFTER_SECONDS = 2


def stop_pods(handle: Handle, function: Any, deadline: Deadline) -> None:
    """Calls skiff_cluster_stop_pods or skiff_worker_stop_pods until the pods have stopped or the
    deadline has passed. Closing the handle afterwards kills the pods that remain."""
    report = Deadline(_REPORT_AFTER_SECONDS)
    while not handle.inherited:
        error = ctypes.c_void_p()
        try:
            with handle as pointer:
                code = function(pointer, 0 if deadline.passed() else _SLICE_MS, ctypes.byref(error))
            errors.check(code, error)
            return
        except errors.UnavailableError:  # It is closed already.
            return
        except errors.TimeoutError as waiting:
            if deadline.passed():
                return
            if report.passed():
                import logging  # It would slow down every `import skiff`.

                logging.getLogger("skiff").warning("skiff: %s; Ctrl-C kills them", waiting)
                report = Deadline(10)
