"""What an embedded cluster adds to the operations of Client: the defaults of its runtime."""
from __future__ import annotations

import builtins
import contextlib

from . import errors
from ._arguments import Manifest, Manifests
from ._arguments import manifest as encode
from ._backend import Object
from ._library_client import LibraryClient
from ._manifests import parse, set_process_runtime
from .client import Client
from .harness import Harness


class Embedded(Harness, LibraryClient):
    _runtime: str | None
    _url: str
    _kubeconfig: str

    def apply(self, manifest: Manifests,
              namespace: str = "default") -> builtins.list[dict[str, str]]:
        return Client.apply(self, manifest, namespace)

    apply.__doc__ = Client.apply.__doc__

    def create(self, manifest: Manifest, namespace: str = "default") -> Object:
        """Creates one object, and returns it as stored."""
        return super().create(self._with_runtime_class(manifest), namespace)

    def _apply(self, manifest: Manifest, namespace: str) -> builtins.list[dict[str, str]]:
        return Harness.apply(self, self._with_runtime_class(manifest), namespace)

    def _with_runtime_class(self, manifest: Manifest) -> Manifest:
        """With runtime="process", names that class in objects that have no image."""
        if self._runtime != "process" or (encoded := encode(manifest)) is None:
            return manifest
        # The library reports malformed text, and YAML is left as it is without PyYAML.
        with contextlib.suppress(ImportError, errors.InvalidError):
            objects = parse(encoded)
            if sum(set_process_runtime(item) for item in objects):
                return objects[0] if len(objects) == 1 else objects
        return encoded
