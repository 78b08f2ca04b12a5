"""Queues that admit suspended Jobs up to a limit."""
from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Protocol

from . import errors
from ._arguments import number, text
from ._library import lib

if TYPE_CHECKING:
    from ._async_io import AsyncIO
    from .client import Client

_NAME = re.compile(r"[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*")


class _Named(Protocol):
    name: str


@dataclass(frozen=True)
class QueueStatus:
    """Amounts are Kubernetes quantities by resource, such as {"cpu": "1500m"}."""

    running: int  # Admitted Jobs that have not ended.
    waiting: int
    oversized: int  # Waiting Jobs that exceed the limits even alone.
    used: dict[str, str]  # What the running Jobs request.
    max_running: int | None
    resources: dict[str, str]


class Queue:
    """A handle to a queue, from `queue`. It holds only the name."""

    def __init__(self, client: Client, name: str, namespace: str) -> None:
        if not isinstance(name, str):
            raise TypeError(f"the queue name: want a string, not {type(name).__name__}")
        if len(name) > 63 or not _NAME.fullmatch(name):
            raise errors.InvalidError(
                f"the queue name {name!r} is invalid: choose at most 63 lower-case letters, "
                "digits, '-' and '.', with a letter or digit at both ends")
        self._client = client
        self.name = name
        self.namespace = namespace

    def __repr__(self) -> str:
        return f"<skiff.Queue {self.namespace}/{self.name}>"

    def _define(self, max_running: int | None, cpu: float | str | None, memory: int | str | None,
                resources: Mapping[str, float | str] | None) -> None:
        if isinstance(max_running, bool) or not isinstance(max_running, (int, type(None))):
            raise TypeError(f"max_running: want an int, not {type(max_running).__name__}")
        if max_running is not None and max_running < 0:
            raise errors.InvalidError(f"max_running is {max_running}; it must not be negative")
        limits = [("cpu", cpu), ("memory", memory), *dict(resources or {}).items()]
        amounts = ",".join(f"{name}={amount}" for name, amount in limits if amount is not None)
        self._client._call(lib.skiff_queue_define, text(self.namespace), text(self.name),
                           -1 if max_running is None else number(max_running, 64), text(amounts))

    def status(self) -> QueueStatus:
        """Raises NotFoundError if the queue is not defined."""
        report = self._client._queue_status(self.name, self.namespace)
        return QueueStatus(report["running"], report["waiting"], report["oversized"],
                           report["used"], report["maxRunning"], report["resources"])

    def position(self, job: str | _Named) -> int | None:
        """Returns 1 for the Job that is next, and None for one that has been admitted. `job` is a
        handle or a name. Raises NotFoundError if the queue is not defined or has no such Job."""
        name = job if isinstance(job, str) else job.name
        if not name:
            raise errors.InvalidError("a position needs the name of a Job")
        return self._client._queue_position(self.name, name, self.namespace) or None

    def delete(self) -> None:
        """Running Jobs continue, and waiting ones stay suspended. The queue need not exist."""
        self._client._call(lib.skiff_queue_delete, text(self.namespace), text(self.name))


class AsyncQueue:
    """As skiff.Queue. Its public name is skiff.aio.Queue."""

    def __init__(self, io: AsyncIO, queue: Queue) -> None:
        self._io = io
        self._queue = queue
        self.name = queue.name
        self.namespace = queue.namespace

    def __repr__(self) -> str:
        return f"<skiff.aio.Queue {self.namespace}/{self.name}>"

    async def status(self) -> QueueStatus:
        return await self._io.call(self._queue.status)

    async def position(self, job: str | _Named) -> int | None:
        return await self._io.call(self._queue.position, job)

    async def delete(self) -> None:
        await self._io.call(self._queue.delete)
