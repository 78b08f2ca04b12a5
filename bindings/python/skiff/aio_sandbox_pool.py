"""The SandboxPool of skiff.aio, with the arguments of its blocking namesake."""
from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Generator
from typing import TYPE_CHECKING, Any, Generic, Protocol, TypeVar

from . import sandbox_pool
from ._async_io import AsyncIO
from ._library import Deadline
from ._sandbox_lifecycle import START_TIMEOUT
from .aio_sandbox import Sandbox
from .sandbox_pool import SandboxPoolStatus

if TYPE_CHECKING:
    from typing_extensions import Self


class _Exitable(Protocol):
    async def __aexit__(self, *_: object) -> None: ...


T = TypeVar("T", bound=_Exitable)


class Opening(Generic[T]):
    """Await it, or enter it with `async with`, which also ends the result afterwards."""

    def __init__(self, open_result: Callable[[], Awaitable[T]]) -> None:
        self._open_result = open_result
        self._result: T | None = None

    async def __aenter__(self) -> T:
        if self._result is None:
            self._result = await self._open_result()
        return self._result

    async def __aexit__(self, *_: object) -> None:
        if self._result is not None:
            await self._result.__aexit__()

    def __await__(self) -> Generator[Any, None, T]:
        return self.__aenter__().__await__()


class SandboxPool:
    """As skiff.SandboxPool. A wait holds no thread, and a cancelled `acquire` leaves no sandbox."""

    def __init__(self, sync: sandbox_pool.SandboxPool, io: AsyncIO) -> None:
        self.sync = sync
        self._io = io
        self.size = sync.size
        self.namespace = sync.namespace

    def __repr__(self) -> str:
        return f"<skiff.aio.SandboxPool of {self.size} in {self.namespace}>"

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await asyncio.shield(self.close())

    async def close(self) -> None:
        # The threads of the IO end with the cluster, which may have been closed first.
        await asyncio.to_thread(self.sync.close)

    def acquire(self, timeout: float | None = START_TIMEOUT) -> Opening[Sandbox]:
        async def take() -> Sandbox:
            return Sandbox(await self.sync._acquire(self._io, Deadline(timeout)), self._io)

        return Opening(take)

    async def wait_full(self, timeout: float | None = START_TIMEOUT) -> None:
        await self.sync._wait(self._io, self.size, Deadline(timeout))

    async def status(self) -> SandboxPoolStatus:
        return self.sync.status()
