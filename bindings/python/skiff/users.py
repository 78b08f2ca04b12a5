"""An embedded cluster as one user reaches it."""
from __future__ import annotations

import builtins
import ctypes
from typing import Any

from . import errors
from ._arguments import Manifests
from ._embedded import Embedded
from .objects import UserObjects


class UserClient(Embedded, UserObjects):
    """The result of Cluster.as_user. Each call needs the RBAC rights of the corresponding HTTP
    requests, and admission sees the user. It may read and advance the clock; faults, inspection,
    save and restore raise ForbiddenError. It needs no close(), and may outlive its cluster."""

    def __init__(self, pointer: ctypes.c_void_p, cluster: Embedded) -> None:
        super().__init__(pointer)
        self._clock = cluster._clock
        self._runtime = cluster._runtime
        self._closed = False

    def apply(self, manifest: Manifests,
              namespace: str = "default") -> builtins.list[dict[str, str]]:
        """As Client.apply, except that a str is always manifest text. It may come from the user,
        who must not read the host's files. Name a file with pathlib.Path."""
        items = manifest if isinstance(manifest, (list, tuple)) else [manifest]
        if any(isinstance(item, str) for item in items):
            return self._apply(manifest, namespace)  # type: ignore[arg-type]
        return super().apply(manifest, namespace)

    def close(self) -> None:
        """Makes later calls raise UnavailableError. The cluster and open watches continue."""
        # Another thread may be in a call, so the handle is freed only with this object.
        self._closed = True

    def _continue(self, function: Any, *arguments: Any) -> None:
        super()._call(function, *arguments)

    def _call(self, function: Any, *arguments: Any) -> None:
        if self._closed:
            raise errors.UnavailableError("this user's client is closed")
        super()._call(function, *arguments)
