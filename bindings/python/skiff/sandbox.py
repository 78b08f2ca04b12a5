"""A sandbox is a pod for untrusted code that stays up between commands. See docs/sandboxes.md."""
from __future__ import annotations

import ctypes
import io
import mmap
import os
import socket
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Union

from . import _sandbox_lifecycle, errors
from ._arguments import number, text
from ._backend import Object
from ._io import IO, complete
from ._library import lib, take
from ._manifests import command_words
from ._sandbox_library import SandboxHandle, milliseconds, options
from ._transfer import Readable, Transfer
from .files import open_file
from .sandbox_commands import MAX_OUTPUT, Command, content
from .sandbox_results import BackgroundCommand, CommandExit, CommandResult, FileInfo

if TYPE_CHECKING:
    from typing_extensions import Self

    from .client import Client

Path = Union[str, bytes, os.PathLike[str]]
Terminal = Union[bool, tuple[int, int]]
MAX_BYTES = 1 << 30


def _path(path: Path) -> bytes | None:
    return text(os.fsencode(path))


def _file_info(entry: Object) -> FileInfo:
    return FileInfo(*(entry[key] for key in
                      ("name", "mode", "size", "modified", "uid", "gid", "linkTarget")))


def _exit(end: Object | None) -> CommandExit | None:
    if end is None:
        return None
    return CommandExit(end["exitCode"], end["signal"], end["timedOut"], end["oomKilled"])


def _limit(max_bytes: int | None) -> int:
    return number(1 << 63 if max_bytes is None else max_bytes, 64)


class Sandbox:
    """From Client.sandbox or Client.find_sandbox. Any thread may call. Leaving a `with` block
    terminates the sandbox; dropping the object does not.

    Once the sandbox has ended, calls raise SandboxEndedError. The errors of files, and of programs
    that cannot start, are also FileNotFoundError, PermissionError, IsADirectoryError and so on. A
    relative path starts at the working directory. `user` is "USER" or "USER:GROUP", by name or
    number."""

    def __init__(self, client: Client, pod: Object, handle: SandboxHandle) -> None:
        self._client = client
        self._handle = handle
        self._uid: str = pod["metadata"]["uid"]
        self.name: str = pod["metadata"]["name"]
        self.namespace: str = pod["metadata"]["namespace"]

    def __repr__(self) -> str:
        return f"<skiff.Sandbox {self.namespace}/{self.name}>"

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.terminate()

    def terminate(self) -> None:
        """Kills every process, deletes the pod with its files, and waits. May be repeated."""
        complete(self._terminate(IO()))

    async def _terminate(self, io: IO) -> None:
        await _sandbox_lifecycle.terminate(self._client, io, self.name, self.namespace, self._uid)

    def exec(self, command: str | Sequence[str], *, input: str | bytes | None = None,
             env: Mapping[str, str] | None = None, working_dir: str | None = None,
             user: int | str | None = None, timeout: float | None = None,
             terminal: Terminal = False, max_output: int = MAX_OUTPUT) -> CommandResult:
        """Runs a command and waits for it. A str is passed to `sh -c`. After `timeout` seconds the
        command and all its descendants are killed, and the result has `timed_out` set."""
        with self._start_with_input(command, input, env=env, working_dir=working_dir, user=user,
                                    timeout=timeout, terminal=terminal) as running:
            return running.wait(max_output=max_output)

    def _start_with_input(self, command: str | Sequence[str], input: str | bytes | None,
                          **given: Any) -> Command:
        data = b"" if input is None else content(input)
        running = self.start(command, open_input=bool(data), **given)
        if data:
            running.write(data)
        running.close_input()
        return running

    def start(self, command: str | Sequence[str], *, env: Mapping[str, str] | None = None,
              working_dir: str | None = None, user: int | str | None = None,
              timeout: float | None = None, terminal: Terminal = False, open_input: bool = False,
              background: bool = False) -> Command:
        """Returns once the command runs. `terminal` may be (columns, rows). Without it or
        `open_input`, stdin is empty. A background command outlives its handle and this process."""
        words = [text(os.fsencode(word)) for word in command_words(command)]
        encoded = options(env=dict(env or {}), workingDir=working_dir and os.fspath(working_dir),
                          user=user, timeoutMs=milliseconds(timeout), openInput=open_input,
                          terminal=(80, 24) if terminal is True else terminal or None,
                          background=background)
        argv = (ctypes.c_char_p * (len(words) + 1))(*words, None)
        return Command(self._handle.open(lib.skiff_sandbox_start, argv, encoded), self._handle)

    def commands(self) -> list[BackgroundCommand]:
        """Returns the background commands that run, and those of the last 64 that have ended."""
        return [BackgroundCommand(each["id"], each["command"], _exit(each["exit"]))
                for each in self._handle.ask(lib.skiff_sandbox_commands)]

    def attach(self, id: int) -> Command:
        """Opens a background command. Its output begins with the last MiB that it has written."""
        return Command(self._handle.open(lib.skiff_sandbox_attach, number(id, 64)), self._handle)

    def read_file(self, path: Path, *, user: int | str | None = None,
                  max_bytes: int | None = MAX_BYTES) -> bytes:
        """Raises ExhaustedError for a file that is larger than `max_bytes`."""
        data, size = ctypes.c_void_p(), ctypes.c_size_t()
        self._handle.call(lib.skiff_sandbox_read_file, _path(path),
                          options(user=user, maxBytes=_limit(max_bytes)), ctypes.byref(data),
                          ctypes.byref(size))
        return take(data, size.value)

    def open(self, path: Path, *, user: int | str | None = None) -> io.BufferedReader:
        """Opens a file of any size for reading. Seeking back reads it again."""
        return open_file(lambda: self._handle.open(lib.skiff_sandbox_open_file, _path(path),
                                                   options(user=user)), os.fsdecode(path))

    def write_file(self, path: Path, data: str | bytes | Readable, *, mode: int | None = None,
                   user: int | str | None = None) -> None:
        """Replaces the content in place. Creates the file and its directories if needed. `data`
        may be a binary stream of any length."""
        complete(self._write_file(IO(), path, data, mode, user))

    async def _write_file(self, pool: IO, path: Path, data: Any, mode: int | None,
                          user: int | str | None) -> None:
        transfer, how = Transfer(), options(user=user, mode=mode)
        arguments: tuple[Any, Any]
        # An mmap is written whole, wherever its position is.
        if hasattr(data, "read") and not isinstance(data, mmap.mmap):
            function = lib.skiff_sandbox_write_stream
            arguments = transfer.read_callback(data), None
        else:
            encoded = content(data)
            function, arguments = lib.skiff_sandbox_write_file, (encoded, len(encoded))
        await pool.transfer(transfer,
                            lambda: self._handle.call(function, _path(path), *arguments, how))

    def stat(self, path: Path, *, user: int | str | None = None) -> FileInfo:
        """Follows symbolic links."""
        return _file_info(self._handle.ask(lib.skiff_sandbox_stat, _path(path), options(user=user)))

    def list_files(self, path: Path = ".", *, user: int | str | None = None) -> list[FileInfo]:
        """Returns the entries of a directory by name. They describe links themselves."""
        return [_file_info(entry) for entry in
                self._handle.ask(lib.skiff_sandbox_list_files, _path(path), options(user=user))]

    def make_directory(self, path: Path, *, mode: int | None = None,
                       user: int | str | None = None) -> None:
        """Creates a directory with its parents; it may exist."""
        self._handle.call(lib.skiff_sandbox_make_directory, _path(path),
                          options(user=user, mode=mode))

    def remove(self, path: Path, *, user: int | str | None = None) -> None:
        """Removes a file, a link, or a directory with all that it holds."""
        self._handle.call(lib.skiff_sandbox_remove, _path(path), options(user=user))

    def copy_in(self, local_path: Path, path: Path, *, user: int | str | None = None) -> list[str]:
        """Copies a file or a tree to exactly `path`. Returns the special files that it skipped."""
        return list(self._handle.ask(lib.skiff_sandbox_copy_in, _path(local_path), _path(path),
                                     options(user=user)))

    def copy_out(self, path: Path, local_path: Path, *, user: int | str | None = None,
                 max_bytes: int | None = MAX_BYTES) -> list[str]:
        """Copies a file or a tree to exactly `local_path`. Returns what it skipped: special files,
        and links that could lead out of `local_path`."""
        return list(self._handle.ask(lib.skiff_sandbox_copy_out, _path(path), _path(local_path),
                                     options(user=user, maxBytes=_limit(max_bytes))))

    def snapshot(self, name: str | None = None) -> str:
        """Saves the files, without volumes, as an image, and returns its reference."""
        self.stat("/")  # Raises if the sandbox has ended; its name may be another's by now.
        return self._client.save_container_image(self.name, "main", self.namespace, name)

    def connect(self, port: int) -> socket.socket:
        """Returns a stream socket to a TCP port on the sandbox's loopback interface, also without a
        network. Raises ConnectionRefusedError if nothing listens there."""
        if not 0 < port <= 0xffff:
            raise errors.InvalidError(f"the port is {port}; it must be from 1 to 65535")
        fd = ctypes.c_int()
        self._handle.call(lib.skiff_sandbox_connect, port, ctypes.byref(fd))
        return socket.socket(fileno=fd.value)
