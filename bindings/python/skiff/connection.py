"""A running cluster, Skiff or any other Kubernetes, with the calls of an embedded one."""
from __future__ import annotations

import builtins
import ctypes
import os
import weakref

from . import errors
from ._arguments import Manifest, text
from ._backend import Object
from ._library import Handle, lib, run_apart
from ._library_client import LibraryClient
from .objects import Objects

_TEXT, _LENIENT = 1, 2  # The flags of skiff_connect.


class _SharedHandle(Handle):
    """A connection's handle, which a forked child may go on using."""

    def __init__(self, pointer: ctypes.c_void_p) -> None:
        super().__init__(pointer, lambda: errors.UnavailableError("the connection is closed"))
        _HANDLES.add(self)

    def adopt(self) -> None:
        """Forgets the parent's threads, which may have held the lock."""
        was_open = self.is_open
        Handle.__init__(self, self._pointer, self._closed)
        self._open = was_open

    def disconnect(self) -> None:
        self.close(lambda pointer: lib.skiff_cluster_close(ctypes.byref(pointer), 0, None))


_HANDLES: weakref.WeakSet[_SharedHandle] = weakref.WeakSet()


def _adopt_handles() -> None:
    for handle in _HANDLES:
        handle.adopt()


os.register_at_fork(after_in_child=_adopt_handles)


class Connection(LibraryClient):
    """The result of skiff.connect. Any thread may call, and so may a forked child. Calls that name
    no namespace use `namespace`, which is that of the kubeconfig's context or of the pod."""

    _handle: _SharedHandle

    def __init__(self, kubeconfig: str | os.PathLike[str] | None = None,
                 context: str | None = None) -> None:
        source, flags = None, _LENIENT
        if isinstance(kubeconfig, str) and ("\n" in kubeconfig or kubeconfig.startswith("{")):
            source, flags = text(kubeconfig), _LENIENT | _TEXT
        elif kubeconfig is not None:
            source = text(os.fsencode(os.path.expanduser(kubeconfig) or "."))
        pointer, error = ctypes.c_void_p(), ctypes.c_void_p()
        errors.check(lib.skiff_connect(source, text(context), flags, ctypes.byref(pointer),
                                       ctypes.byref(error)), error)
        self._handle = _SharedHandle(pointer)
        weakref.finalize(self, run_apart, self._handle.disconnect).atexit = False
        self.url: str = lib.skiff_cluster_url(pointer).decode()
        self.namespace = lib.skiff_cluster_namespace(pointer).decode()
        self._version: Object | None = None

    def close(self) -> None:
        """Ends this connection's watches and waits with UnavailableError. Jobs continue."""
        self._handle.disconnect()

    def _offset(self, offset: int) -> int:
        return max(0, offset)

    def _apply(self, manifest: Manifest, namespace: str) -> builtins.list[dict[str, str]]:
        return Objects.apply(self, manifest, namespace or self.namespace)

    def get(self, kind: str, name: str, namespace: str = "") -> Object:
        return super().get(kind, name, namespace or self.namespace)

    def create(self, manifest: Manifest, namespace: str = "") -> Object:
        return super().create(manifest, namespace or self.namespace)

    def update(self, manifest: Manifest, namespace: str = "") -> Object:
        return super().update(manifest, namespace or self.namespace)

    def update_status(self, manifest: Manifest, namespace: str = "") -> Object:
        return super().update_status(manifest, namespace or self.namespace)

    def delete(self, kind: str, name: str, namespace: str = "",
               grace: float | None = None) -> None:
        """Begins to delete an object and what it owns. It is no error if the object is gone."""
        super().delete(kind, name, namespace or self.namespace, grace)

    def _is_skiff(self) -> bool:
        if self._version is None:
            response = self.request("GET", "/version")
            if response.status != 200:
                error = errors.ForbiddenError if response.status in (401, 403) else \
                    errors.UnavailableError
                raise error(f"{self.url}/version answered {response.status}")
            self._version = response.json()
        return self._version.get("gitCommit") == "skiff"
