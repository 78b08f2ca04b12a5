"""The web dashboard, served from this process."""
from __future__ import annotations

import ctypes
import weakref

from . import errors
from ._arguments import text
from ._library import Handle, lib, take


def _close(handle: Handle) -> None:
    handle.close(lambda pointer: lib.skiff_dashboard_free(ctypes.byref(pointer)))


class Dashboard:
    """Serves the dashboard until it is closed. Use it in a with statement, or close it.

    kubeconfig is the text of one, such as `cluster.kubeconfig` of a cluster that has `listen`; the
    page acts as its user. listen is the page's "IP:PORT"; the default is a free port on loopback.
    """

    def __init__(self, kubeconfig: str, listen: str | None = None) -> None:
        pointer, error = ctypes.c_void_p(), ctypes.c_void_p()
        errors.check(lib.skiff_dashboard_open(text(kubeconfig), text(listen), ctypes.byref(pointer),
                                              ctypes.byref(error)), error)
        self._handle = Handle(pointer, lambda: errors.UnavailableError("the dashboard is closed"))
        weakref.finalize(self, _close, self._handle)

    def login_link(self) -> str:
        """Returns a URL that signs in one browser, once, within 15 minutes."""
        out, error = ctypes.c_void_p(), ctypes.c_void_p()
        with self._handle as pointer:
            errors.check(lib.skiff_dashboard_login_link(pointer, ctypes.byref(out),
                                                        ctypes.byref(error)), error)
        return take(out).decode()

    def close(self) -> None:
        """Stops serving and ends all sessions. Idempotent."""
        _close(self._handle)

    def __enter__(self) -> Dashboard:  # noqa: PYI034 (typing.Self needs Python 3.11)
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
