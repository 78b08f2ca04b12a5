"""The Session and PortForward of skiff.aio, with the arguments of their blocking namesakes."""
from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import TYPE_CHECKING

from . import errors, sandbox_ports, sandbox_sessions
from ._async_io import AsyncIO
from .sandbox_commands import MAX_OUTPUT
from .sandbox_results import CellResult, Output

if TYPE_CHECKING:
    from typing_extensions import Self


class Session:
    """As skiff.Session. A cell holds no thread while it waits, and cancelling `run` interrupts it.
    `on_output` may be a coroutine function."""

    def __init__(self, sync: sandbox_sessions.Session, io: AsyncIO) -> None:
        self.sync = sync
        self._io = io
        self.language = sync.language
        self.name = sync.name
        self.is_new = sync.is_new

    def __repr__(self) -> str:
        return f"<skiff.aio.Session {self.language}:{self.name}>"

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await asyncio.shield(self.close())

    async def run(self, code: str | bytes, *, timeout: float | None = None,
                  on_output: Callable[[Output], object] | None = None,
                  max_output: int = MAX_OUTPUT) -> CellResult:
        return await self.sync._run(self._io, code, timeout, on_output, max_output)

    async def interrupt(self) -> None:
        await self._io.call(self.sync.interrupt)

    async def close(self) -> None:
        await self._io.call(self.sync.close)


class PortForward:
    """As skiff.PortForward."""

    def __init__(self, sync: sandbox_ports.PortForward) -> None:
        self.sync = sync
        self.port = sync.port
        self.url = sync.url

    def __str__(self) -> str:
        return self.url

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await asyncio.shield(self.close())

    @property
    def last_error(self) -> errors.SkiffError | None:
        return self.sync.last_error

    async def close(self) -> None:
        # The threads of the IO end with the cluster, which may have been closed first.
        await asyncio.to_thread(self.sync.close)
