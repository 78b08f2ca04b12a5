"""The objects of a cluster: what the API does, without HTTP."""
from __future__ import annotations

import ctypes
import json
import weakref
from typing import Any, Dict, List

from . import errors
from ._arguments import Manifest, grace_ms
from ._arguments import manifest as _manifest
from ._arguments import text as _text
from ._library import Handle, lib, take


class Objects:
    """Any thread may call, any number at once. Failures are SkiffErrors, one class a code."""

    _handle: Handle

    def _call(self, function: Any, *arguments: Any) -> None:
        error = ctypes.c_void_p()
        with self._handle as pointer:
            code = function(pointer, *arguments, ctypes.byref(error))
        errors.check(code, error)

    def _ask(self, function: Any, *arguments: Any) -> Any:
        """A call whose last output is a JSON text."""
        out = ctypes.c_void_p()
        self._call(function, *arguments, ctypes.byref(out))
        return json.loads(take(out))

    def apply(self, manifest: Manifest, namespace: str = "default") -> List[Dict[str, str]]:
        """As `kubectl apply`: YAML or JSON text, an object, or several. What became of each: kind,
        namespace, name, outcome."""
        return self._ask(lib.skiff_apply, _manifest(manifest), _text(namespace))

    def create(self, manifest: Manifest, namespace: str = "default") -> Dict[str, Any]:
        """Creates one object; as it is stored."""
        return self._ask(lib.skiff_create, _manifest(manifest), _text(namespace))

    def update(self, manifest: Manifest, namespace: str = "default") -> Dict[str, Any]:
        """Replaces one object. ConflictError: its resourceVersion, if it has one, is not the
        latest."""
        return self._ask(lib.skiff_update, _manifest(manifest), _text(namespace))

    def update_status(self, manifest: Manifest, namespace: str = "default") -> Dict[str, Any]:
        """Replaces the status of one object; of all but custom resources labels, annotations and
        finalizers come with it, as in Kubernetes."""
        return self._ask(lib.skiff_update_status, _manifest(manifest), _text(namespace))

    def get(self, kind: str, name: str, namespace: str = "default") -> Dict[str, Any]:
        return self._ask(lib.skiff_get, _text(kind), _text(namespace), _text(name))

    def list(self, kind: str, namespace: str | None = None, labels: str | None = None,
             fields: str | None = None) -> List[Dict[str, Any]]:
        """What the selectors choose, in all namespaces if none is given."""
        return self._ask(lib.skiff_list, _text(kind), _text(namespace), _text(labels),
                         _text(fields))["items"]

    def delete(self, kind: str, name: str, namespace: str = "default",
               grace: float | None = None) -> None:
        """Begins to delete an object; fine as well if it is gone already. Cluster.wait(...,
        "delete") waits until it is."""
        self._call(lib.skiff_delete, _text(kind), _text(namespace), _text(name), grace_ms(grace))


def _free(handle: Handle) -> None:
    handle.close(lambda pointer: lib.skiff_cluster_close(ctypes.byref(pointer), 0, None))


class UserObjects(Objects):
    """Owns the handle of a UserClient."""

    def __init__(self, pointer: ctypes.c_void_p):
        self._handle = Handle(pointer, lambda: errors.UnavailableError("it is closed"))
        weakref.finalize(self, _free, self._handle)
