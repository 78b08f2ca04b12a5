"""The operations that the Job logic needs from a cluster, embedded or remote."""
from __future__ import annotations

import builtins
from abc import ABC, abstractmethod
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any, Protocol, TypeVar

from . import errors

if TYPE_CHECKING:
    from typing_extensions import Self

    from ._arguments import Manifest
    from .streams import Event

T_co = TypeVar("T_co", covariant=True)
Object = dict[str, Any]


class Stream(Protocol[T_co]):
    """A watch or a log stream. `fileno()` becomes readable after `next(0)` has returned None."""

    def next(self, timeout: float | None = None) -> T_co | None: ...
    def fileno(self) -> int: ...
    def close(self) -> None: ...
    def __enter__(self) -> Self: ...
    def __exit__(self, *_: object) -> None: ...


class EventStream(Stream["Event"], Protocol):
    def __iter__(self) -> Iterator[Event]: ...


class Reconnecting(ABC):
    """A stream whose `next` may block to reconnect. An event loop does those steps separately."""

    @abstractmethod
    def poll(self) -> Any:
        """As `next(0)`, but never reconnects."""

    @abstractmethod
    def reconnect_in(self) -> float | None:
        """Returns the seconds until `reconnect` is due, or None while the stream is connected."""

    @abstractmethod
    def reconnect(self) -> None: ...


class Backend(ABC):
    """Each method blocks for one request at most. Any thread may call."""

    namespace = "default"  # Used by calls that name no namespace.
    _has_pod_rules = False  # Whether simulated pods may end without an annotation.
    _auto_advance = False

    @abstractmethod
    def get(self, kind: str, name: str, namespace: str = "") -> Object: ...

    @abstractmethod
    def list(self, kind: str, namespace: str | None = None, labels: str | None = None,
             fields: str | None = None) -> builtins.list[Object]: ...

    @abstractmethod
    def create(self, manifest: Manifest, namespace: str = "") -> Object: ...

    @abstractmethod
    def patch(self, kind: str, name: str, patch: Object, namespace: str = "") -> Object: ...

    @abstractmethod
    def delete(self, kind: str, name: str, namespace: str = "",
               grace: float | None = None) -> None: ...

    @abstractmethod
    def watch(self, kind: str, namespace: str | None = None, labels: str | None = None,
              fields: str | None = None) -> EventStream: ...

    @abstractmethod
    def _why_queued(self, name: str, job: str, namespace: str) -> str:
        """Returns why the queue `name` has not admitted the Job."""

    @abstractmethod
    def open_logs(self, pod: str, container: str | None = None, namespace: str = "",
                  offset: int = 0) -> Stream[bytes]: ...

    @abstractmethod
    def _read_logs(self, pod: str, container: str | None, namespace: str, offset: int) -> bytes: ...

    @abstractmethod
    def _read_stream(self, pod: str, container: str, namespace: str, stream: int) -> bytes:
        """Returns a container's standard output (1) or standard error (2)."""

    @abstractmethod
    def _open_exec(self, pod: str, container: str, namespace: str,
                   command: builtins.list[str]) -> Stream[bytes]:
        """Starts a command. Each item of the stream begins with the number of its channel."""

    @abstractmethod
    def _check(self, kind: str, name: str, condition: str, namespace: str) -> None:
        """Raises TimeoutError unless the condition of `wait` holds now."""

    @abstractmethod
    def _is_open(self) -> bool: ...

    def _normalize(self, manifest: Manifest) -> Manifest:
        """Returns the manifest of one object as `create` will send it."""
        return manifest

    def _start_job(self, manifest: Manifest, namespace: str) -> Object:
        """Creates a Job that the caller will wait for."""
        return self.create(manifest, namespace)

    def _open_build(self, definition: Object, namespace: str) -> Stream[bytes]:
        """Starts an image build. _image_builds.py describes the stream."""
        raise errors.UnsupportedError("this client cannot build images")

    def _save_container(self, pod: str, container: str | None, namespace: str,
                        name: str | None) -> str:
        raise errors.UnsupportedError("this client cannot save containers")

    def _simulates_pods(self) -> bool:
        """Returns whether pods without a runtime class are known to be simulated."""
        return False

    def _run_target(self) -> str:
        """Returns the `target` of skiff_job_plan. The first call may send a request."""
        return "simulated" if self._simulates_pods() else "skiff"

    def _virtual_seed(self) -> int | None:
        """Returns the seed of the virtual clock, or None on a real clock."""
        return None

    def _advance(self, seconds: float) -> None:
        raise errors.ConflictError("cannot advance the clock: the cluster has a real clock")


def name_selector(name: str, field: str = "metadata.name") -> str:
    return field + "=" + "".join("\\" + c if c in "\\,=" else c for c in name)


def pod_selector(owner: Object) -> str | None:
    """Returns the label selector for the pods of a workload or Service, if it has one."""
    selector = owner.get("spec", {}).get("selector")
    if not selector or not isinstance(selector, dict):
        return None
    if "matchLabels" not in selector and "matchExpressions" not in selector:
        selector = {"matchLabels": selector}
    terms = [f"{key}={value}" for key, value in selector.get("matchLabels", {}).items()]
    for term in selector.get("matchExpressions", []):
        key, operator = term["key"], term["operator"]
        if operator in ("In", "NotIn"):
            terms.append(f"{key} {operator.lower()} ({','.join(term['values'])})")
        else:
            terms.append(key if operator == "Exists" else f"!{key}")
    return ",".join(terms) or None


def pods_of(backend: Backend, owner: Object) -> list[Object]:
    """Returns the pods that a workload selects, oldest first."""
    selector = pod_selector(owner)
    if selector is None:
        return []
    pods = backend.list("pods", owner["metadata"].get("namespace"), selector)
    return sorted(pods, key=lambda pod: pod["metadata"]["creationTimestamp"])


def container_statuses(pod: Object) -> list[Object]:
    status = pod.get("status", {})
    return [*status.get("initContainerStatuses", []), *status.get("containerStatuses", [])]


def failure(cls: type[errors.SkiffError], code: int, reason: str,
            message: str) -> errors.SkiffError:
    """Returns an exception with the Status object that an API server would send."""
    return cls(message, {"apiVersion": "v1", "kind": "Status", "status": "Failure", "code": code,
                         "reason": reason, "message": message})
