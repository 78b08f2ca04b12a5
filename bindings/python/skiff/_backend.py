"""What the waits and the image builds need from a cluster, embedded or connected."""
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


class Pollable(Protocol):
    def fileno(self) -> int: ...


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

    @abstractmethod
    def _call(self, function: Any, *arguments: Any) -> None:
        """Calls a function of the C API with the cluster's handle, and raises its error."""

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
    def open_logs(self, pod: str, container: str | None = None, namespace: str = "",
                  offset: int = 0) -> Stream[bytes]: ...

    def _continue(self, function: Any, *arguments: Any) -> None:
        """As _call, for a step of an operation that is open."""
        self._call(function, *arguments)

    def _offset(self, offset: int) -> int:
        """Returns an offset in a log as the C API takes it."""
        return offset

    def _open_build(self, definition: Object, namespace: str) -> Stream[bytes]:
        """Starts an image build. _image_builds.py describes the stream."""
        raise errors.UnsupportedError("this client cannot build images")

    def _save_container(self, pod: str, container: str | None, namespace: str,
                        name: str | None) -> str:
        raise errors.UnsupportedError("this client cannot save containers")


def name_selector(name: str, field: str = "metadata.name") -> str:
    return field + "=" + "".join("\\" + c if c in "\\,=" else c for c in name)


def failure(cls: type[errors.SkiffError], code: int, reason: str,
            message: str) -> errors.SkiffError:
    """Returns an exception with the Status object that an API server would send."""
    return cls(message, {"apiVersion": "v1", "kind": "Status", "status": "Failure", "code": code,
                         "reason": reason, "message": message})
