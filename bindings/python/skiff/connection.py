"""A running cluster, Skiff or any other Kubernetes, with the calls of an embedded one."""
from __future__ import annotations

import builtins
import contextlib
import json
import math
import os
from typing import Any

from . import _kubeconfig, _remote_images, errors
from ._arguments import Manifest
from ._arguments import manifest as encode
from ._backend import Object, failure
from ._conditions import Condition
from ._discovery import Discovery, Resource
from ._http import Query, Transport
from ._manifests import checked_patch, parse
from ._plain_sandbox import PlainLink, PlainSandbox
from ._remote_sandbox import PodLink
from ._remote_streams import ExecStream, RemoteLogStream, RemoteWatch
from ._sandbox_library import SandboxHandle
from .client import Client
from .sandbox import Sandbox

_WRITE = {"fieldManager": "skiff", "fieldValidation": "Strict"}
_MERGE_PATCH = "application/merge-patch+json"


def _desired_state(item: Object) -> Object:
    """Returns an object without the parts that change when no one applies it."""
    meta = {key: value for key, value in item["metadata"].items()
            if key not in ("resourceVersion", "managedFields")}
    return {**item, "metadata": meta, "status": None}


def _log_error(error: errors.InvalidError) -> errors.SkiffError:
    """Returns the class that an embedded cluster raises; HTTP has 400 for all of these."""
    if any(phrase in str(error) for phrase in
           ("waiting to start", "does not have a host assigned", "its log went with its sandbox")):
        return errors.ConflictError(str(error), error.status)
    if "is not valid for pod" in str(error):
        return errors.NotFoundError(str(error), error.status)
    return error


class Connection(Client):
    """The result of skiff.connect. Any thread may call, and so may a forked child. Calls that name
    no namespace use `namespace`, which is that of the kubeconfig's context or of the pod."""

    def __init__(self, kubeconfig: str | os.PathLike[str] | None = None,
                 context: str | None = None) -> None:
        endpoint = _kubeconfig.load(kubeconfig, context)
        self.url = endpoint.url
        self.namespace = endpoint.namespace
        self._transport = Transport(endpoint)
        self._discovery = Discovery(self._transport)
        self._features: builtins.list[str] | None = None
        self._version: Object | None = None
        try:
            self._discovery.named("pods")  # Reports a wrong address or credential at once.
        except BaseException:
            self.close()
            raise

    def close(self) -> None:
        """Ends this connection's watches and waits with UnavailableError. Jobs continue."""
        self._transport.close()

    def _json(self, method: str, path: str, query: Query | None = None, body: Any = None,
              content_type: str = "application/json") -> Object:
        answer: Object = json.loads(self._transport.request(method, path, query, body,
                                                            content_type))
        return answer

    def _path(self, kind: str, name: str, namespace: str) -> str:
        return self._discovery.named(kind).path(namespace or self.namespace, name)

    def _normalize(self, manifest: Manifest) -> Object:
        objects = parse(encode(manifest) or b"")
        if len(objects) != 1:
            raise errors.InvalidError(f"the manifest must hold one object, not {len(objects)}")
        return objects[0]

    def _locate(self, item: Object, namespace: str) -> tuple[Resource, str, str]:
        """Returns the resource, namespace and name of an object of a manifest."""
        resource, meta = self._discovery.of(item), item.get("metadata") or {}
        if not isinstance(meta, dict):
            raise errors.InvalidError(f"{resource.kind}: metadata must be an object")
        namespace = meta.get("namespace") or namespace or self.namespace
        return resource, namespace if resource.namespaced else "", meta.get("name") or ""

    def get(self, kind: str, name: str, namespace: str = "") -> Object:
        return self._json("GET", self._path(kind, name, namespace))

    def list(self, kind: str, namespace: str | None = None, labels: str | None = None,
             fields: str | None = None) -> builtins.list[Object]:
        """Returns what the selectors choose, in all namespaces if none is given."""
        resource = self._discovery.named(kind)
        listed = self._json("GET", resource.collection(namespace),
                            {"labelSelector": labels, "fieldSelector": fields})
        return [{**resource.type_meta, **item} for item in listed.get("items") or []]

    def watch(self, kind: str, namespace: str | None = None, labels: str | None = None,
              fields: str | None = None) -> RemoteWatch:
        """Yields ADDED for each existing object and then every change; reconnects by itself."""
        resource = self._discovery.named(kind)
        return RemoteWatch(self._transport, resource.collection(namespace),
                           {"labelSelector": labels, "fieldSelector": fields}, resource.type_meta)

    def create(self, manifest: Manifest, namespace: str = "") -> Object:
        item = self._normalize(manifest)
        resource, namespace, _ = self._locate(item, namespace)
        return self._json("POST", resource.collection(namespace), _WRITE, item)

    def _replace(self, manifest: Manifest, namespace: str, subresource: str) -> Object:
        item = self._normalize(manifest)
        resource, namespace, name = self._locate(item, namespace)
        return self._json("PUT", resource.path(namespace, name) + subresource, _WRITE, item)

    def update(self, manifest: Manifest, namespace: str = "") -> Object:
        return self._replace(manifest, namespace, "")

    def update_status(self, manifest: Manifest, namespace: str = "") -> Object:
        return self._replace(manifest, namespace, "/status")

    def patch(self, kind: str, name: str, patch: Object, namespace: str = "") -> Object:
        """Applies a JSON merge patch, and returns the object as stored."""
        return self._json("PATCH", self._path(kind, name, namespace), _WRITE, checked_patch(patch),
                          _MERGE_PATCH)

    def delete(self, kind: str, name: str, namespace: str = "",
               grace: float | None = None) -> None:
        """Begins to delete an object and what it owns. It is no error if the object is gone."""
        path = self._path(kind, name, namespace)
        seconds = None if grace is None else math.ceil(max(0, min(grace, 1e9)))
        try:
            self._transport.request("DELETE", path, {"propagationPolicy": "Background",
                                                     "gracePeriodSeconds": seconds})
        except errors.NotFoundError:
            pass

    def _apply(self, manifest: Manifest, namespace: str) -> builtins.list[dict[str, str]]:
        return [self._apply_one(item, namespace) for item in parse(encode(manifest) or b"")]

    def _apply_one(self, item: Object, namespace: str) -> dict[str, str]:
        resource, namespace, name = self._locate(item, namespace)
        if not name:
            raise errors.InvalidError(f"{resource.kind}: metadata.name is required to apply it")
        path = resource.path(namespace, name)
        try:
            before = _desired_state(self._json("GET", path))
        except errors.NotFoundError:
            before = None
        after = _desired_state(self._json("PATCH", path, {**_WRITE, "force": "true"}, item,
                                          "application/apply-patch+yaml"))
        outcome = "created" if before is None else "unchanged" if before == after else "configured"
        return {"kind": resource.kind, "namespace": namespace, "name": name, "outcome": outcome}

    def _scale(self, kind: str, name: str, replicas: int, namespace: str) -> None:
        if not self._discovery.named(kind).scalable:
            raise errors.InvalidError(f"cannot scale {kind}/{name}: it has no scale subresource")
        self._json("PATCH", self._path(kind, name, namespace) + "/scale", _WRITE,
                   {"spec": {"replicas": replicas}}, _MERGE_PATCH)

    def _queue_status(self, name: str, namespace: str, job: str | None = None) -> Object:
        report = self._json("GET", self._discovery.named("jobs.batch").collection(namespace),
                            {"skiffQueue": name, "skiffJob": job, "limit": 1})
        if report.get("kind") != "QueueStatus":  # Other servers ignore the parameters.
            raise errors.UnsupportedError(f"the cluster at {self.url} has no queues: they need "
                                          "Skiff's controller, in a version that has it")
        return report

    def _why_queued(self, name: str, job: str, namespace: str) -> str:
        report = self._queue_status(name, namespace, job)
        return str(report.get("reason", f"it is at position {report['position']}"))

    def _queue_position(self, name: str, job: str, namespace: str) -> int:
        return int(self._queue_status(name, namespace, job)["position"])

    def _require_queues(self, namespace: str) -> None:
        with contextlib.suppress(errors.NotFoundError):
            self._queue_status("any", namespace)

    def _check(self, kind: str, name: str, condition: str, namespace: str) -> None:
        wanted, path = Condition(condition), self._path(kind, name, namespace)
        try:
            state = wanted.unmet(self._json("GET", path))
        except errors.NotFoundError:
            if condition not in ("create", "delete"):
                raise
            state = "it does not exist" if condition == "create" else None
        if state is not None:
            raise failure(errors.TimeoutError, 504, "Timeout",
                          f"timed out waiting for {condition} on {kind}/{name}: {state}")

    def _open_build(self, definition: Object, namespace: str,
                    with_inputs: bool) -> _remote_images.RemoteBuild:
        return _remote_images.open_build(self._transport, definition, namespace or self.namespace,
                                         with_inputs)

    def _save_container(self, pod: str, container: str | None, namespace: str,
                        name: str | None) -> str:
        return _remote_images.save_container(self._transport, self._path("pods", pod, namespace),
                                             container, name)

    def _is_skiff(self) -> bool:
        if self._version is None:
            self._version = self._json("GET", "/version")
        return self._version.get("gitCommit") == "skiff"

    def _open_sandbox(self, pod: Object) -> Sandbox:
        if pod["spec"]["containers"][0].get("command", [])[:1] == ["sleep"]:
            return PlainSandbox(self, pod, SandboxHandle.over(PlainLink(self._transport, pod), pod))
        return Sandbox(self, pod, SandboxHandle.over(PodLink(self._transport, pod), pod))

    def _is_open(self) -> bool:
        return self._transport.is_open

    def _read_logs(self, pod: str, container: str | None, namespace: str, offset: int) -> bytes:
        try:
            return self._transport.request("GET", self._path("pods", pod, namespace) + "/log",
                                           {"container": container})[max(0, offset):]
        except errors.InvalidError as error:
            raise _log_error(error) from None

    def _read_stream(self, pod: str, container: str, namespace: str, stream: int) -> bytes:
        omitted = "omitStderr" if stream == 1 else "omitStdout"
        try:
            return self._transport.request("GET", self._path("pods", pod, namespace) + "/log",
                                           {"container": container, omitted: "true"})
        except errors.InvalidError as error:
            raise _log_error(error) from None

    def _run_target(self) -> str:
        if self._features is None:
            try:
                version = self._json("GET", "/version", {"skiffFeatures": "true"})
            except (errors.ForbiddenError, errors.NotFoundError):
                version = {}
            self._features = version.get("skiffFeatures", [])
        return "skiff" if "run" in self._features else "kubernetes"

    def open_logs(self, pod: str, container: str | None = None, namespace: str = "",
                  offset: int = 0) -> RemoteLogStream:
        """Opens a log from byte `offset`, for event loops; follow_logs is simpler."""
        try:
            body = self._transport.stream(self._path("pods", pod, namespace) + "/log",
                                          {"container": container, "follow": "true"})
        except errors.InvalidError as error:
            raise _log_error(error) from None
        return RemoteLogStream(self._transport, body, max(0, offset))

    def _open_exec(self, pod: str, container: str, namespace: str,
                   command: builtins.list[str]) -> ExecStream:
        return ExecStream(self._transport, self._path("pods", pod, namespace), container, command)
