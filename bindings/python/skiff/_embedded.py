"""The operations of Client that an embedded cluster builds from the C API."""
from __future__ import annotations

import builtins
import contextlib
import os

from . import errors
from ._arguments import Manifest, Manifests, text
from ._arguments import manifest as encode
from ._backend import Object, Stream
from ._library import lib
from ._manifests import (
    checked_patch,
    from_model,
    is_model,
    merge_patch,
    parse,
    read_file,
    set_process_runtime,
)
from .client import Client
from .harness import Harness

_SCALABLE = {("apps/v1", "Deployment"), ("apps/v1", "ReplicaSet"), ("apps/v1", "StatefulSet"),
             ("v1", "ReplicationController")}


class Embedded(Harness, Client):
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

    def patch(self, kind: str, name: str, patch: Object, namespace: str = "") -> Object:
        """Applies a JSON merge patch: None removes a key, and a list replaces the whole list.
        Returns the object as stored."""
        patch = checked_patch(patch)
        while True:
            live = self.get(kind, name, namespace)
            patched = merge_patch(live, patch)
            meta = patched.get("metadata", {})
            if (any(patched.get(key) != live[key] for key in ("apiVersion", "kind"))
                    or any(meta.get(key) != live["metadata"].get(key)
                           for key in ("name", "namespace"))):
                raise errors.InvalidError(f"cannot patch {kind}/{name}: a patch must not change "
                                          "apiVersion, kind, name or namespace")
            version = live["metadata"]["resourceVersion"]
            pinned = patch.get("metadata", {}).get("resourceVersion")
            meta["resourceVersion"] = pinned or version
            try:
                return self.update(patched, namespace)
            except errors.ConflictError:
                if pinned or self.get(kind, name, namespace)["metadata"][
                        "resourceVersion"] == version:
                    raise

    def _apply(self, manifest: Manifest, namespace: str) -> builtins.list[dict[str, str]]:
        return Harness.apply(self, self._with_runtime_class(manifest), namespace)

    def _normalize(self, manifest: Manifest) -> Manifest:
        if isinstance(manifest, os.PathLike):
            return read_file(manifest)
        return from_model(manifest) if is_model(manifest) else manifest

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

    def _scale(self, kind: str, name: str, replicas: int, namespace: str) -> None:
        live = self.get(kind, name, namespace)
        path = self._replicas_path(live["apiVersion"], live["kind"])
        if path is None:
            raise errors.InvalidError(f"cannot scale {kind}/{name}: it has no scale subresource")
        *parents, last = path.strip(".").split(".")
        patch: Object = {last: replicas}
        for key in reversed(parents):
            patch = {key: patch}
        self.patch(kind, name, patch, namespace)

    def _replicas_path(self, api_version: str, kind: str) -> str | None:
        if (api_version, kind) in _SCALABLE:
            return ".spec.replicas"
        for definition in self.list("customresourcedefinitions"):
            spec = definition["spec"]
            for version in spec["versions"]:
                scale = version.get("subresources", {}).get("scale")
                if (scale and spec["names"]["kind"] == kind
                        and f"{spec['group']}/{version['name']}" == api_version):
                    return str(scale["specReplicasPath"])
        return None

    def _open_exec(self, pod: str, container: str, namespace: str,
                   command: builtins.list[str]) -> Stream[bytes]:
        if not self._url:
            raise errors.UnsupportedError(
                f"cannot exec in pod {pod}: exec uses the HTTP API, which this cluster does not "
                'serve; open it with listen="127.0.0.1:0"')
        from . import _kubeconfig
        from ._discovery import PODS
        from ._http import Transport
        from ._remote_streams import ExecStream

        return ExecStream(Transport(_kubeconfig.load(self._kubeconfig, None)),
                          PODS.path(namespace or self.namespace, pod), container, command)

    def _check(self, kind: str, name: str, condition: str, namespace: str) -> None:
        self._call(lib.skiff_wait, text(kind), text(namespace), text(name), text(condition), 0)

    def _is_open(self) -> bool:
        return self._handle.is_open

    def _simulates_pods(self) -> bool:
        return self._runtime == "fake"

    def _virtual_seed(self) -> int | None:
        return self.seed if self._clock == "virtual" else None

    def _advance(self, seconds: float) -> None:
        self.advance(seconds)
