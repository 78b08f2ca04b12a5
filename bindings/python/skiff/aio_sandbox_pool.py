"""The SandboxPool of skiff.aio, with the arguments of its blocking namesake."""
from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from . import sandbox_pool
from ._async_io import AsyncIO
from ._library import Deadline
from ._opening import Opening
from ._sandbox_lifecycle import START_TIMEOUT
from .aio_sandbox import Sandbox
from .sandbox_pool import SandboxPoolStatus

if TYPE_CHECKING:
    from typing_extensions import Self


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
