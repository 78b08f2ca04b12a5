"""The operations of Client that an embedded cluster builds from the C API."""
from __future__ import annotations

import builtins
import contextlib
import ctypes
import json
import os
from collections.abc import Mapping

from . import errors
from ._arguments import Manifest, Manifests, number, text
from ._arguments import manifest as encode
from ._backend import Object, Stream
from ._library import lib, take
from ._manifests import (
    checked_patch,
    from_model,
    is_model,
    parse,
    read_file,
    set_process_runtime,
)
from ._sandbox_library import SandboxHandle
from .client import Client
from .harness import Harness
from .sandbox import Sandbox
from .streams import LogStream, Watch


class _ExecStream(LogStream):
    """Ends with the Status object that an API server would send for the exit code."""

    def next(self, timeout: float | None = None) -> bytes | None:
        piece = super().next(timeout)
        if not piece or piece[0] != 3:
            return piece
        cause = {"reason": "ExitCode", "message": piece[1:].decode()}
        return piece[:1] + json.dumps({"details": {"causes": [cause]}}).encode()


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
        stored: Object = self._ask(lib.skiff_patch, text(kind), text(namespace), text(name), None,
                                   json.dumps(checked_patch(patch)).encode())
        return stored

    def publish_metric(self, name: str, value: float, namespace: str = "default",
                       labels: Mapping[str, str] | None = None, object: str | None = None) -> None:
        """Sets the current value of an External metric, or with object="KIND/NAME" of an Object or
        Pods metric. HorizontalPodAutoscalers that use it act at once."""
        self._call(lib.skiff_metric_publish, text(name), ctypes.c_double(value), text(namespace),
                   text(json.dumps(dict(labels or {}))), text(object))

    def watch(self, kind: str, namespace: str | None = None, labels: str | None = None,
              fields: str | None = None) -> Watch:
        """Events of what the selectors choose, beginning with ADDED for what is there."""
        out = ctypes.c_void_p()
        self._call(lib.skiff_watch_open, text(kind), text(namespace), text(labels),
                   text(fields), ctypes.byref(out))
        return Watch(self, out)

    def _read_logs(self, pod: str, container: str | None, namespace: str, offset: int) -> bytes:
        out, size = ctypes.c_void_p(), ctypes.c_size_t()
        self._call(lib.skiff_logs, text(namespace), text(pod), text(container),
                   number(offset, 64), ctypes.byref(out), ctypes.byref(size))
        return take(out, size.value)

    def open_logs(self, pod: str, container: str | None = None, namespace: str = "default",
                  offset: int = 0) -> LogStream:
        """The output from byte `offset` on, for event loops; follow_logs is simpler."""
        out = ctypes.c_void_p()
        self._call(lib.skiff_logs_open, text(namespace), text(pod), text(container),
                   number(offset, 64), ctypes.byref(out))
        return LogStream(self, out)

    def _start_job(self, manifest: Manifest, namespace: str) -> Object:
        created: Object = self._ask(lib.skiff_job_start, encode(manifest), text(namespace))
        return created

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
        self._call(lib.skiff_scale, text(kind), text(namespace), text(name), number(replicas, 32))

    def _queue_status(self, name: str, namespace: str) -> Object:
        report: Object = self._ask(lib.skiff_queue_status, text(namespace), text(name))
        return report

    def _why_queued(self, name: str, job: str, namespace: str) -> str:
        report = self._ask(lib.skiff_queue_job_status, text(namespace), text(name), text(job))
        return str(report["reason"])

    def _queue_position(self, name: str, job: str, namespace: str) -> int:
        out = ctypes.c_int64()
        self._call(lib.skiff_queue_position, text(namespace), text(name), text(job),
                   ctypes.byref(out))
        return out.value

    def _open_exec(self, pod: str, container: str, namespace: str,
                   command: builtins.list[str]) -> Stream[bytes]:
        words = (ctypes.c_char_p * (len(command) + 1))(*map(text, command), None)
        out = ctypes.c_void_p()
        self._call(lib.skiff_exec_open, text(namespace), text(pod), text(container), words,
                   ctypes.byref(out))
        return _ExecStream(self, out)

    def _read_stream(self, pod: str, container: str, namespace: str, stream: int) -> bytes:
        out, size = ctypes.c_void_p(), ctypes.c_size_t()
        self._call(lib.skiff_logs_select, text(namespace), text(pod), text(container), stream,
                   ctypes.byref(out), ctypes.byref(size))
        return take(out, size.value)

    def _open_build(self, definition: Object, namespace: str, with_inputs: bool) -> Stream[bytes]:
        out = ctypes.c_void_p()
        self._call(lib.skiff_image_build_open, text(namespace), json.dumps(definition).encode(),
                   ctypes.byref(out))
        return LogStream(self, out)

    def _save_container(self, pod: str, container: str | None, namespace: str,
                        name: str | None) -> str:
        out = ctypes.c_void_p()
        self._call(lib.skiff_image_save_container, text(namespace), text(pod), text(container),
                   text(name), ctypes.byref(out))
        return take(out).decode()

    def _open_sandbox(self, pod: Object) -> Sandbox:
        meta, out = pod["metadata"], ctypes.c_void_p()
        self._call(lib.skiff_sandbox_find, text(meta["namespace"]), text(meta["name"]), 0,
                   ctypes.byref(out))
        return Sandbox(self, pod, SandboxHandle(out, self))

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
