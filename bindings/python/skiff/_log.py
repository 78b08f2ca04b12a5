"""Forwards the log of a cluster or a worker to the logger "libskiff".

It is not below "skiff", whose handlers get only the package's own records, such as the exceptions
of callbacks. The library logs those failures as well.

The library's threads never enter the interpreter: they fill a queue in C, which a Python thread
empties. They therefore cannot wait for the GIL or a handler's lock during a fork or at exit.
"""
from __future__ import annotations

import ctypes
import logging
import sys
import threading
from signal import SIG_BLOCK, SIG_SETMASK, pthread_sigmask, valid_signals
from typing import Any

from . import errors
from ._library import Signal, lib, take

_LEVELS = {1: logging.ERROR, 2: logging.WARNING, 3: logging.INFO, 4: logging.DEBUG}
_FLUSH_SECONDS = 2


def _configured_logger() -> logging.Logger | None:
    """Returns the logger if the program has a handler for it. Otherwise no thread is needed."""
    logger = logging.getLogger("libskiff")
    current: logging.Logger | None = logger
    while current is not None:
        if any(not isinstance(handler, logging.NullHandler) for handler in current.handlers):
            return logger
        current = current.parent if current.propagate else None
    return None


def _start_without_signals(thread: threading.Thread) -> None:
    """As the library's own threads, it must not take a signal that the program has blocked."""
    mask = pthread_sigmask(SIG_BLOCK, ())
    try:
        pthread_sigmask(SIG_BLOCK, valid_signals())
        thread.start()
    finally:
        pthread_sigmask(SIG_SETMASK, mask)


class LogForwarder:
    """Serves one cluster or worker, from open() until close()."""

    def __init__(self) -> None:
        self._running: tuple[threading.Thread, Signal] | None = None
        self._closing = False

    def open(self, function: Any, options: ctypes.c_void_p, *outputs: Any) -> int:
        """Calls skiff_cluster_open or skiff_worker_open, and returns its code."""
        code: int = -1
        try:
            if (logger := _configured_logger()) is not None:
                self._start(logger, options)
            code = int(function(options, *outputs))
        finally:
            if code != 0:
                self.close()
        return code

    def close(self) -> None:
        """Delivers the remaining records. The wait is limited, because a finalizer may call this
        while its thread holds the lock of a handler."""
        running, self._running = self._running, None
        if running is None:
            return
        thread, signal = running
        self._closing = True
        signal.close()
        if thread is not threading.current_thread():
            thread.join(_FLUSH_SECONDS)

    def _start(self, logger: logging.Logger, options: ctypes.c_void_p) -> None:
        queue, error = ctypes.c_void_p(), ctypes.c_void_p()
        errors.check(lib.skiff_logger_new_queue(max(_LEVELS), ctypes.byref(queue),
                                                ctypes.byref(error)), error)
        lib.skiff_options_set_logger(options, queue)
        signal = None
        try:
            signal = Signal(lib.skiff_logger_fd(queue), RuntimeError)
            thread = threading.Thread(target=self._run, args=(logger, queue, signal),
                                      name="skiff-log", daemon=True)
            _start_without_signals(thread)
        except (OSError, RuntimeError) as cause:
            if signal is not None:
                signal.close()
            lib.skiff_logger_free(ctypes.byref(queue))
            raise errors.ExhaustedError(f"cannot forward the log to logging: {cause}") from cause
        self._running = thread, signal

    def _run(self, logger: logging.Logger, queue: ctypes.c_void_p, signal: Signal) -> None:
        try:
            while not self._closing:
                signal.wait(None)
                _deliver(logger, queue)
            _deliver(logger, queue)
        finally:
            lib.skiff_logger_free(ctypes.byref(queue))


def _deliver(logger: logging.Logger, queue: ctypes.c_void_p) -> None:
    level, name, text = ctypes.c_int(), ctypes.c_void_p(), ctypes.c_void_p()
    while lib.skiff_logger_next(queue, 0, ctypes.byref(level), ctypes.byref(name),
                                ctypes.byref(text), None) == 0:
        component, message = take(name).decode(), take(text).decode(errors="replace")
        try:
            logger.log(_LEVELS[level.value], "%s%s", component and component + ": ", message,
                       extra={"skiff_component": component})
        except Exception:  # noqa: BLE001 - A failing filter or handler must not end the forwarding.
            sys.excepthook(*sys.exc_info())
