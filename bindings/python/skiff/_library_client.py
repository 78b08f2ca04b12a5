"""The operations of Client on a handle of the C API, which is embedded or connected."""
from __future__ import annotations

import builtins
import ctypes
import json
from collections.abc import Mapping
from typing import Any

from ._arguments import Manifests, number, text
from ._backend import Object, Stream
from ._library import lib, take
from ._manifests import checked_patch, from_model
from ._sandbox_library import SandboxHandle, milliseconds
from .client import Client
from .objects import Objects
from .results import Response
from .sandbox import Sandbox
from .streams import LogStream, Watch


class LibraryClient(Objects, Client):
    def _in(self, namespace: str) -> bytes | None:
        """Encodes a namespace. The program may have assigned another default to `namespace`."""
        return text(namespace or self.namespace)

    def apply(self, manifest: Manifests, namespace: str = "") -> builtins.list[dict[str, str]]:
        return Client.apply(self, manifest, namespace)

    apply.__doc__ = Client.apply.__doc__

    def request(self, method: str, path: str, body: Any = None, *, content_type: str | None = None,
                timeout: float | None = 70) -> Response:
        if body is not None and not isinstance(body, (bytes, str)):
            body = json.dumps(body, allow_nan=False, default=from_model)
        sent = body.encode() if isinstance(body, str) else body or b""
        status, out, size = ctypes.c_int(), ctypes.c_void_p(), ctypes.c_size_t()
        self._call(lib.skiff_request, text(method), text(path), text(content_type), sent, len(sent),
                   milliseconds(timeout), ctypes.byref(status), ctypes.byref(out),
                   ctypes.byref(size))
        return Response(status.value, take(out, size.value))

    def patch(self, kind: str, name: str, patch: Object, namespace: str = "") -> Object:
        """Applies a JSON merge patch: None removes a key, and a list replaces the whole list.
        Returns the object as stored."""
        stored: Object = self._ask(lib.skiff_patch, text(kind), self._in(namespace), text(name),
                                   None, json.dumps(checked_patch(patch)).encode())
        return stored

    def publish_metric(self, name: str, value: float, namespace: str = "",
                       labels: Mapping[str, str] | None = None, object: str | None = None) -> None:
        """Sets the current value of an External metric, or with object="KIND/NAME" of an Object or
        Pods metric. HorizontalPodAutoscalers that use it act at once."""
        self._call(lib.skiff_metric_publish, text(name), ctypes.c_double(value),
                   self._in(namespace), text(json.dumps(dict(labels or {}))), text(object))

    def watch(self, kind: str, namespace: str | None = None, labels: str | None = None,
              fields: str | None = None) -> Watch:
        """Events of what the selectors choose, beginning with ADDED for what is there."""
        out = ctypes.c_void_p()
        self._call(lib.skiff_watch_open, text(kind), text(namespace), text(labels),
                   text(fields), ctypes.byref(out))
        return Watch(self, out)

    def open_logs(self, pod: str, container: str | None = None, namespace: str = "",
                  offset: int = 0) -> LogStream:
        """The output from byte `offset` on, for event loops; follow_logs is simpler."""
        out = ctypes.c_void_p()
        self._call(lib.skiff_logs_open, self._in(namespace), text(pod), text(container),
                   number(self._offset(offset), 64), ctypes.byref(out))
        return LogStream(self, out)

    def _scale(self, kind: str, name: str, replicas: int, namespace: str) -> None:
        self._call(lib.skiff_scale, text(kind), self._in(namespace), text(name),
                   number(replicas, 32))

    def _queue_status(self, name: str, namespace: str) -> Object:
        report: Object = self._ask(lib.skiff_queue_status, self._in(namespace), text(name))
        return report

    def _queue_position(self, name: str, job: str, namespace: str) -> int:
        out = ctypes.c_int64()
        self._call(lib.skiff_queue_position, self._in(namespace), text(name), text(job),
                   ctypes.byref(out))
        return out.value

    def _open_build(self, definition: Object, namespace: str) -> Stream[bytes]:
        out = ctypes.c_void_p()
        self._call(lib.skiff_image_build_open, self._in(namespace), json.dumps(definition).encode(),
                   ctypes.byref(out))
        return LogStream(self, out)

    def _save_container(self, pod: str, container: str | None, namespace: str,
                        name: str | None) -> str:
        out = ctypes.c_void_p()
        self._call(lib.skiff_image_save_container, self._in(namespace), text(pod), text(container),
                   text(name), ctypes.byref(out))
        return take(out).decode()

    def _open_sandbox(self, pod: Object) -> Sandbox:
        meta, out = pod["metadata"], ctypes.c_void_p()
        self._call(lib.skiff_sandbox_find, text(meta["namespace"]), text(meta["name"]), 0,
                   ctypes.byref(out))
        return Sandbox(self, pod, SandboxHandle(out, self))
