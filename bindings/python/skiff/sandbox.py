"""A sandbox is a pod for untrusted code that stays up between commands. See docs/sandboxes.md."""
from __future__ import annotations

import contextlib
import ctypes
import io
import json
import mmap
import os
import reprlib
import socket
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Union

from . import _sandbox_lifecycle, errors, sandbox_ports
from ._arguments import number, text
from ._backend import Object
from ._io import IO, complete
from ._library import Deadline, lib, take
from ._manifests import command_words
from ._sandbox_library import SandboxHandle, milliseconds, options
from ._sandbox_lifecycle import START_TIMEOUT
from ._transfer import Readable, Transfer
from .files import open_file
from .network import Network, Refusals, network_json, refusals_of
from .sandbox_commands import MAX_OUTPUT, Command, content
from .sandbox_ports import PortForward
from .sandbox_results import BackgroundCommand, CommandExit, CommandResult, FileInfo, SandboxUsage
from .sandbox_sessions import Session, SessionOptions

if TYPE_CHECKING:
    from typing_extensions import Self, Unpack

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

    Once the sandbox has ended, calls raise SandboxEndedError, and while it is stopped
    SandboxStoppedError. The errors of files, and of programs that cannot start, are also
    FileNotFoundError, PermissionError, IsADirectoryError and so on. A relative path starts at the
    working directory, and "~" is the user's home. `user` is "USER" or "USER:GROUP", by name or
    number."""

    def __init__(self, client: Client, pod: Object, handle: SandboxHandle) -> None:
        self._client = client
        self._handle = handle
        self._id = _sandbox_lifecycle.id_of(pod)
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
        for forward in sandbox_ports.forwards_of(self._id):
            await io.call(forward.close)
        await _sandbox_lifecycle.terminate(self._client, io, self.name, self.namespace, self._id)
        # The wait above holds no thread. This deals with a stop that is under way or was cut short.
        await io.call(self._handle.call, lib.skiff_sandbox_terminate)

    def set_lifetime(self, seconds: float | None) -> None:
        """Makes the sandbox end this long from now. None removes the limit."""
        self._handle.call(lib.skiff_sandbox_set_lifetime, milliseconds(seconds))

    def stop(self) -> None:
        """Kills every process, stores the files in the cluster and gives up the node. The sandbox
        keeps its name and labels until it is terminated. May be repeated."""
        self._handle.call(lib.skiff_sandbox_stop)

    def pause(self) -> None:
        """Freezes every process until `resume`. The memory is kept, and the lifetime goes on.
        Meanwhile commands, files and ports raise SandboxPausedError. May be repeated."""
        self._handle.call(lib.skiff_sandbox_pause)

    def resume(self, timeout: float | None = START_TIMEOUT) -> None:
        """Thaws a paused sandbox, or starts a stopped one with its files and a new lifetime, and
        waits until it runs. It does nothing to one that runs. One that cannot start stays
        stopped."""
        complete(self._resume(IO(), Deadline(timeout)))

    async def _resume(self, pool: IO, deadline: Deadline) -> None:
        with contextlib.suppress(errors.TimeoutError):
            with contextlib.suppress(errors.SandboxStoppedError):  # An earlier resume has failed.
                return await pool.call(self._handle.call, lib.skiff_sandbox_resume, 0)
            return await pool.call(self._handle.call, lib.skiff_sandbox_resume, 0)
        # This only waits; the second call reports the outcome.
        with contextlib.suppress(errors.SkiffError):
            await _sandbox_lifecycle.find(self._client, pool, self.name, self.namespace, deadline)
        return await pool.call(self._handle.call, lib.skiff_sandbox_resume, 0)

    def usage(self) -> SandboxUsage:
        """Returns the CPU time so far, and the memory and disk that are in use now."""
        used = self._handle.ask(lib.skiff_sandbox_usage)
        return SandboxUsage(None if used["cpuMicros"] is None else used["cpuMicros"] / 1e6,
                            used["memoryBytes"], used["diskBytes"])

    def set_network(self, network: Network) -> None:
        """Replaces the network rules, and ends the connections that they do not allow. A sandbox
        that was created with network=False has no interface; create it with skiff.Allow()."""
        self._handle.call(lib.skiff_sandbox_set_network, json.dumps(network_json(network)).encode())

    def refusals(self) -> Refusals:
        """Returns what the network rules have refused since the sandbox started or was resumed."""
        return refusals_of(self._handle.ask(lib.skiff_sandbox_refusals))

    def python(self, name: str = "default", **given: Unpack[SessionOptions]) -> Session:
        """Opens the Python session of that name, and starts its interpreter unless that runs.
        `program` ("python3"), `env`, `working_dir` and `user` apply to such a start."""
        return Session(self._handle, "python", name, given)

    def shell(self, name: str = "default", **given: Unpack[SessionOptions]) -> Session:
        """As `python`, for a shell that keeps its directory and variables. `program` is "sh"."""
        return Session(self._handle, "shell", name, given)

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
        return Command(self._handle.open(lib.skiff_sandbox_start, argv, encoded), self._handle,
                       reprlib.repr(command))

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
        """Copies a file or a tree to exactly `path`; a file goes into a directory that `path`
        names. Returns the special files that it skipped."""
        return list(self._handle.ask(lib.skiff_sandbox_copy_in, _path(local_path), _path(path),
                                     options(user=user)))

    def copy_out(self, path: Path, local_path: Path, *, user: int | str | None = None,
                 max_bytes: int | None = MAX_BYTES) -> list[str]:
        """Copies a file or a tree to exactly `local_path`. Returns what it skipped:
        special files, and links that could lead out of `local_path`."""
        return list(self._handle.ask(lib.skiff_sandbox_copy_out, _path(path), _path(local_path),
                                     options(user=user, maxBytes=_limit(max_bytes))))

    def snapshot(self, name: str | None = None) -> str:
        """Saves the files, without volumes, as an image, and returns its reference."""
        return take(self._handle.open(lib.skiff_sandbox_snapshot, text(name))).decode()

    def connect(self, port: int) -> socket.socket:
        """Returns a stream socket to a TCP port on the sandbox's loopback interface, also without a
        network. Raises ConnectionRefusedError if nothing listens there."""
        fd = ctypes.c_int()
        self._handle.call(lib.skiff_sandbox_connect, sandbox_ports.checked_port(port),
                          ctypes.byref(fd))
        return socket.socket(fileno=fd.value)

    def wait_for_port(self, port: int, timeout: float | None = 60) -> None:
        """Waits until `connect` succeeds, and closes that connection."""
        complete(sandbox_ports.wait_for_port(self._handle, IO(), port, Deadline(timeout)))

    def forward(self, port: int, local_port: int = 0) -> PortForward:
        """Relays a port of 127.0.0.1, by default any free one, to a TCP port of the sandbox. Any
        HTTP or WebSocket client can use the result's `url`, also without a network."""
        return PortForward(self._handle, self._id, port, local_port)
