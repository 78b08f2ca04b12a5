"""Files of any size: uploads, the outputs of Jobs as inputs, and readers. See docs/files.md."""
from __future__ import annotations

import ctypes
import errno
import io
import json
import os
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from ._arguments import text
from ._backend import Backend, Object
from ._library import Handle, lib, take
from ._sandbox_library import call, free_handle

_PIECE_BYTES = 1 << 20


@dataclass(frozen=True)
class UploadInfo:
    """What the Upload of skiff and that of skiff.aio have in common. `size` is what it takes of
    the namespace's quota, and `digest` is "sha256:HEX" of the file or of the tree's archive."""

    name: str
    namespace: str
    digest: str
    size: int
    is_directory: bool

    def _json(self) -> Object:
        return {"name": self.name, "namespace": self.namespace, "digest": self.digest,
                "size": self.size, "isDirectory": self.is_directory}


@dataclass(frozen=True)
class Upload(UploadInfo):
    """A file or tree that the cluster stores, for the `files` and `stdin` of Jobs and the `files`
    of sandboxes in its namespace."""

    _backend: Backend = field(repr=False, compare=False)

    def delete(self) -> None:
        """Jobs and sandboxes that were created with the upload keep its content. Raises
        NotFoundError if it is gone."""
        self._backend._call(lib.skiff_upload_delete, text(self.namespace), text(self.name))


def upload_of(backend: Backend, fields: Object) -> Upload:
    return Upload(fields["name"], fields["namespace"], fields["digest"], fields["size"],
                  fields["isDirectory"], backend)


def ask(backend: Backend, function: Any, *arguments: Any) -> Any:
    """Makes a call whose last output is a JSON text."""
    out = ctypes.c_void_p()
    backend._call(function, *arguments, ctypes.byref(out))
    return json.loads(take(out).decode(errors="replace"))


@dataclass(frozen=True)
class OutputRef:
    """From Job.output: a file or directory among a Job's outputs, as an input of another Job."""

    job: str
    namespace: str
    path: str


@dataclass
class SavedOutputs:
    """From Job.save_outputs: the number of regular files that were written, and their size.
    `errors` says, by path, why an output is absent or incomplete."""

    files: int
    bytes: int
    errors: dict[str, str]


class _RawReader(io.RawIOBase):
    """A skiff_reader only goes forward. After a seek, a read skips bytes or opens it again."""

    mode = "rb"

    def __init__(self, open_reader: Callable[[], ctypes.c_void_p], name: str) -> None:
        self.name = name
        self._open_reader = open_reader
        self._handle: Handle | None = None
        self._wanted = 0  # The position that `tell` reports.
        self._reopen()

    def _reopen(self) -> None:
        pointer = self._open_reader()
        self._free()
        self._handle = Handle(pointer, lambda: ValueError("I/O operation on closed file"))
        self._size = int(lib.skiff_reader_size(pointer))
        self._position = 0

    def _free(self) -> None:
        if self._handle is not None:
            free_handle(self._handle, lib.skiff_reader_free)

    def close(self) -> None:
        self._free()
        super().close()

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return self._size >= 0

    def tell(self) -> int:
        return self._wanted

    def seek(self, offset: int, whence: int = os.SEEK_SET) -> int:
        starts = {os.SEEK_SET: 0, os.SEEK_CUR: self._wanted, os.SEEK_END: self._size}
        if whence not in starts or starts[whence] + offset < 0:
            raise OSError(errno.EINVAL, f"cannot seek to {offset} from {whence}")
        self._wanted = starts[whence] + offset
        return self._wanted

    def _fill(self, view: memoryview) -> int:
        assert self._handle is not None
        count = ctypes.c_size_t()
        with self._handle as pointer:
            try:
                call(lib.skiff_reader_read, pointer,
                     ctypes.addressof(ctypes.c_char.from_buffer(view)),
                     min(len(view), _PIECE_BYTES), ctypes.byref(count))
            finally:
                self._position += count.value
        return count.value

    def readinto(self, buffer: Any) -> int:
        if not (view := memoryview(buffer).cast("B")):
            return 0
        if self._wanted < self._position:
            self._reopen()
        while (gap := self._wanted - self._position) > 0:
            if not self._fill(memoryview(bytearray(min(gap, _PIECE_BYTES)))):
                return 0
        count = self._fill(view)
        self._wanted += count
        return count

    def readall(self) -> bytes:
        whole, piece = io.BytesIO(), memoryview(bytearray(_PIECE_BYTES))
        while count := self.readinto(piece):
            whole.write(piece[:count])
        return whole.getvalue()


def open_file(open_reader: Callable[[], ctypes.c_void_p], name: str) -> io.BufferedReader:
    """`open_reader` returns a new skiff_reader each time."""
    return io.BufferedReader(_RawReader(open_reader, name), 64 << 10)


def open_output(backend: Backend, job: str, namespace: str,
                path: str | os.PathLike[str]) -> io.BufferedReader:
    def open_reader() -> ctypes.c_void_p:
        out = ctypes.c_void_p()
        backend._call(lib.skiff_job_open_output, text(namespace), text(job), text(os.fspath(path)),
                      ctypes.byref(out))
        return out

    return open_file(open_reader, os.fspath(path))
