"""Lets one implementation serve blocking callers and asyncio.

The waits are written as coroutines that wait only through an `IO`. The methods of this blocking
`IO` never suspend, so `complete` and `iterate` run such coroutines without an event loop.
"""
from __future__ import annotations

import select
import time
from collections.abc import AsyncGenerator, Awaitable, Callable, Generator
from typing import Any, TypeVar, cast

from ._backend import Pollable, Stream
from ._transfer import Transfer

T = TypeVar("T")


class IO:
    """Waits by blocking the calling thread."""

    # How long a function that is passed to `call` may wait by itself. Ctrl-C takes that long.
    call_wait_ms = 100

    async def call(self, function: Callable[..., T], *arguments: Any) -> T:
        """Calls a function that blocks briefly."""
        return function(*arguments)

    async def transfer(self, transfer: Transfer, call: Callable[[], object]) -> None:
        """Makes a call that has the callbacks of `transfer`."""
        if transfer.is_brief:
            call()
        else:
            transfer.run(call)

    async def acquire(self, function: Callable[..., T], *arguments: Any) -> T:
        """Calls a function whose result has a `close` method."""
        return function(*arguments)

    async def open(self, function: Callable[..., Stream[T]], *arguments: Any) -> Stream[T]:
        """Calls a function that opens a stream."""
        return function(*arguments)

    async def next(self, stream: Stream[T], timeout: float | None) -> T | None:
        return stream.next() if timeout is None else stream.next(timeout)

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)  # noqa: ASYNC251 - This class blocks.

    async def readable(self, source: Pollable, timeout: float | None = None) -> None:
        """Waits until the descriptor is readable, or `timeout` seconds have passed."""
        poll = select.poll()
        poll.register(source.fileno(), select.POLLIN)
        poll.poll(None if timeout is None else min(timeout, 86400) * 1000)


def complete(work: Awaitable[T]) -> T:
    """Runs a coroutine that uses the blocking IO, and returns its result."""
    try:
        next(work.__await__())
    except StopIteration as stop:
        return cast(T, stop.value)
    raise AssertionError("a coroutine on the blocking IO was suspended")


def iterate(items: AsyncGenerator[T, None]) -> Generator[T, None, None]:
    """Iterates over an asynchronous generator that uses the blocking IO."""
    try:
        while True:
            try:
                item = complete(items.__anext__())
            except StopAsyncIteration:
                return
            yield item
    finally:
        complete(items.aclose())
