"""The IO of asyncio: streams are awaited on their descriptors, and requests use a small pool."""
from __future__ import annotations

import asyncio
import concurrent.futures
from collections.abc import Callable
from typing import Any, TypeVar

from . import errors
from ._backend import Pollable, Reconnecting, Stream
from ._io import IO
from ._library import Deadline
from ._transfer import Request, Transfer

T = TypeVar("T")
_THREADS = 8  # For requests only; a wait holds no thread.


def close_when_done(opening: concurrent.futures.Future[Any]) -> None:
    """Closes what a cancelled task was opening, once it is open."""
    def close(done: concurrent.futures.Future[Any]) -> None:
        if not done.cancelled() and done.exception() is None:
            done.result().close()

    opening.add_done_callback(close)


class AsyncIO(IO):
    call_wait_ms = 0

    def __init__(self) -> None:
        self._pool = concurrent.futures.ThreadPoolExecutor(_THREADS, "skiff-aio")
        self._waiting: dict[Pollable, Callable[[], None]] = {}

    def shutdown(self) -> None:
        self._pool.shutdown(wait=False)

    def _submit(self, function: Callable[..., T], *arguments: Any) -> concurrent.futures.Future[T]:
        try:
            return self._pool.submit(function, *arguments)
        except RuntimeError:
            raise errors.UnavailableError("the cluster is closed") from None

    async def call(self, function: Callable[..., T], *arguments: Any) -> T:
        return await asyncio.wrap_future(self._submit(function, *arguments))

    async def transfer(self, transfer: Transfer, call: Callable[[], object]) -> None:
        if transfer.is_brief:
            await self.call(call)
            return
        loop = asyncio.get_running_loop()
        requests: asyncio.Queue[Request] = asyncio.Queue()
        try:
            transfer.start(call, lambda each: loop.call_soon_threadsafe(requests.put_nowait, each),
                           reads_on_caller=False)
            while transfer.serve(await requests.get()):
                pass
        except BaseException:
            transfer.cancel()
            raise

    async def acquire(self, function: Callable[..., T], *arguments: Any) -> T:
        """Calls a function whose result must be closed, also if this task is cancelled."""
        opening = self._submit(function, *arguments)
        try:
            return await asyncio.wrap_future(opening)
        except asyncio.CancelledError:
            close_when_done(opening)
            raise

    async def open(self, function: Callable[..., Stream[T]], *arguments: Any) -> Stream[T]:
        return await self.acquire(function, *arguments)

    async def next(self, stream: Stream[T], timeout: float | None) -> T | None:
        deadline = Deadline(timeout)
        await asyncio.sleep(0)  # A stream that always has data must not starve other tasks.
        while True:
            item: T | None = stream.poll() if isinstance(stream, Reconnecting) else stream.next(0)
            if item is not None:
                return item
            left = deadline.left()
            if isinstance(stream, Reconnecting) and (delay := stream.reconnect_in()) is not None:
                if left is not None and left < delay:
                    await asyncio.sleep(left)
                    return None
                await asyncio.sleep(delay)
                await self.call(stream.reconnect)
            elif left == 0:
                return None
            else:
                await self._readable(stream, left)

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def readable(self, source: Pollable, timeout: float | None = None) -> None:
        await self._readable(source, timeout)

    async def _readable(self, stream: Pollable, seconds: float | None) -> None:
        if stream in self._waiting:
            raise RuntimeError("another task is already waiting on this stream")
        loop, fd = asyncio.get_running_loop(), stream.fileno()
        ready = loop.create_future()

        def wake() -> None:
            # The reader is removed here, before the descriptor can be closed and reused.
            if self._waiting.get(stream) is wake:
                del self._waiting[stream]
                loop.remove_reader(fd)
            if not ready.done():
                ready.set_result(None)

        loop.add_reader(fd, wake)
        self._waiting[stream] = wake
        timer = None if seconds is None else loop.call_later(seconds, wake)
        try:
            await ready
        finally:
            wake()
            if timer is not None:
                timer.cancel()

    def close(self, stream: Stream[Any]) -> None:
        """Closes a stream, and wakes the task that waits on it."""
        if wake := self._waiting.get(stream):
            wake()
        stream.close()
