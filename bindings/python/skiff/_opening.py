"""The result of an asyncio call that can be awaited or entered."""
from __future__ import annotations

from collections.abc import Awaitable, Callable, Generator
from typing import Any, Generic, Protocol, TypeVar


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
