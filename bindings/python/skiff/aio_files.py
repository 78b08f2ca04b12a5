"""The Upload and the files of skiff.aio."""
from __future__ import annotations

import io
import os
from collections.abc import AsyncGenerator, Callable, Generator
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from . import files
from ._io import IO
from ._library import run_apart

if TYPE_CHECKING:
    from typing_extensions import Self

_PIECE_BYTES = 1 << 20


@dataclass(frozen=True)
class Upload(files.UploadInfo):
    """As skiff.Upload."""

    sync: files.Upload = field(repr=False, compare=False)
    _io: IO = field(repr=False, compare=False)

    async def delete(self) -> None:
        await self._io.call(self.sync.delete)


def upload_of(sync: files.Upload, pool: IO) -> Upload:
    return Upload(sync.name, sync.namespace, sync.digest, sync.size, sync.is_directory, sync, pool)


class File:
    """From `open` of a Job or a sandbox. It opens when it is awaited or entered with `async with`,
    which also closes it. One task at a time may use it; a cancelled read loses its bytes."""

    def __init__(self, pool: IO, open_file: Callable[[], io.BufferedReader]) -> None:
        self._io = pool
        self._open_file = open_file
        self._file: io.BufferedReader | None = None

    async def _opened(self) -> io.BufferedReader:
        if self._file is None:
            self._file = await self._io.acquire(self._open_file)
        return self._file

    async def __aenter__(self) -> Self:
        await self._opened()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    def __await__(self) -> Generator[Any, None, Self]:
        return self.__aenter__().__await__()

    async def close(self) -> None:
        if self._file is not None:
            file, self._file = self._file, io.BufferedReader(io.BytesIO())
            self._file.close()  # Later calls raise ValueError.
            run_apart(file.close)  # It waits for a read whose task was cancelled.

    async def read(self, size: int | None = -1) -> bytes:
        """Returns `size` bytes, or fewer at the end; by default all that are left."""
        file, whole = await self._opened(), io.BytesIO()
        left = 1 << 63 if size is None or size < 0 else size
        while piece := await self._io.call(file.read, min(left, _PIECE_BYTES)):
            left -= whole.write(piece)
            if left == 0:
                break
        return whole.getvalue()

    async def readline(self, size: int = -1) -> bytes:
        return await self._io.call((await self._opened()).readline, size)

    async def seek(self, offset: int, whence: int = os.SEEK_SET) -> int:
        return await self._io.call((await self._opened()).seek, offset, whence)

    async def __aiter__(self) -> AsyncGenerator[bytes, None]:
        """Yields the lines."""
        while line := await self.readline():
            yield line
