"""The Sandbox and Command of skiff.aio, with the arguments of their blocking namesakes."""
from __future__ import annotations

import asyncio
import concurrent.futures
import functools
from collections.abc import AsyncGenerator, Awaitable, Callable, Generator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, TypedDict, TypeVar

from . import sandbox, sandbox_commands, sandbox_ports, sandbox_sessions
from ._async_io import AsyncIO
from ._backend import Object
from ._library import Deadline
from ._opening import Opening
from ._sandbox_lifecycle import START_TIMEOUT
from ._transfer import Readable
from .aio_files import File
from .aio_sandbox_sessions import PortForward, Session
from .network import Network, Refusals
from .sandbox import MAX_BYTES, Path, Terminal
from .sandbox_commands import MAX_OUTPUT
from .sandbox_results import (
    BackgroundCommand,
    CommandExit,
    CommandResult,
    FileInfo,
    Output,
    SandboxUsage,
)
from .sandbox_sessions import SessionOptions

if TYPE_CHECKING:
    from typing_extensions import Self, Unpack

    from .client import Client

T = TypeVar("T")


class CommandOptions(TypedDict, total=False):
    env: Mapping[str, str] | None
    working_dir: str | None
    user: int | str | None
    timeout: float | None
    terminal: Terminal


class Command:
    """As skiff.Command. One task at a time may read. The calls that send do not wait."""

    def __init__(self, sync: sandbox_commands.Command, io: AsyncIO) -> None:
        self._sync = sync
        self._io = io
        self.id = sync.id

    async def close(self) -> None:
        self._io.close(self._sync._events)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    @property
    def lost_bytes(self) -> int:
        return self._sync.lost_bytes

    async def write(self, data: str | bytes) -> None:
        self._sync.write(data)

    async def close_input(self) -> None:
        self._sync.close_input()

    async def resize(self, columns: int, rows: int) -> None:
        self._sync.resize(columns, rows)

    async def signal(self, number: int) -> None:
        self._sync.signal(number)

    async def kill(self) -> None:
        self._sync.kill()

    async def next(self, timeout: float | None = None) -> Output | CommandExit | None:
        return await self._io.next(self._sync._events, timeout)

    async def __aiter__(self) -> AsyncGenerator[Output, None]:
        while isinstance(event := await self.next(), Output):
            yield event

    async def wait(self, timeout: float | None = None,
                   max_output: int = MAX_OUTPUT) -> CommandResult:
        return await self._sync._collect(self._io, Deadline(timeout), max_output)


class Sandbox:
    """As skiff.Sandbox. Cancelling `exec` kills its command. A file call runs on a thread, and goes
    on to its end when it is cancelled, unless it writes a stream."""

    def __init__(self, sync: sandbox.Sandbox, io: AsyncIO) -> None:
        self.sync = sync
        self._io = io
        self.name = sync.name
        self.namespace = sync.namespace

    def __repr__(self) -> str:
        return f"<skiff.aio.Sandbox {self.namespace}/{self.name}>"

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await asyncio.shield(self.terminate())

    async def terminate(self) -> None:
        await self.sync._terminate(self._io)

    async def set_lifetime(self, seconds: float | None) -> None:
        await self._call(self.sync.set_lifetime, seconds)

    async def stop(self) -> None:
        # The upload may take long, so it gets a thread of its own.
        own = concurrent.futures.ThreadPoolExecutor(1, "skiff-stop")
        try:
            await asyncio.wrap_future(own.submit(self.sync.stop))
        finally:
            own.shutdown(wait=False)

    async def pause(self) -> None:
        await self._call(self.sync.pause)

    async def resume(self, timeout: float | None = START_TIMEOUT) -> None:
        await self.sync._resume(self._io, Deadline(timeout))

    async def usage(self) -> SandboxUsage:
        return await self._call(self.sync.usage)

    async def set_network(self, network: Network) -> None:
        await self._call(self.sync.set_network, network)

    async def refusals(self) -> Refusals:
        return await self._call(self.sync.refusals)

    def python(self, name: str = "default", **given: Unpack[SessionOptions]) -> Opening[Session]:
        """Await the result, or enter it with `async with`, which also closes the session."""
        return self._session(functools.partial(self.sync.python, name, **given))

    def shell(self, name: str = "default", **given: Unpack[SessionOptions]) -> Opening[Session]:
        return self._session(functools.partial(self.sync.shell, name, **given))

    def _session(self, open_sync: Callable[[], sandbox_sessions.Session]) -> Opening[Session]:
        async def open_session() -> Session:
            return Session(await self._io.call(open_sync), self._io)

        return Opening(open_session)

    async def wait_for_port(self, port: int, timeout: float | None = 60) -> None:
        await sandbox_ports.wait_for_port(self.sync._handle, self._io, port, Deadline(timeout))

    def forward(self, port: int, local_port: int = 0) -> Opening[PortForward]:
        async def open_forward() -> PortForward:
            return PortForward(await self._io.acquire(self.sync.forward, port, local_port))

        return Opening(open_forward)

    async def _call(self, function: Callable[..., T], *arguments: Any, **given: Any) -> T:
        return await self._io.call(functools.partial(function, *arguments, **given))

    async def _command(self, function: Callable[..., sandbox_commands.Command], *arguments: Any,
                       **given: Any) -> Command:
        return Command(await self._io.acquire(functools.partial(function, *arguments, **given)),
                       self._io)

    async def exec(self, command: str | Sequence[str], *, input: str | bytes | None = None,
                   max_output: int = MAX_OUTPUT, **given: Unpack[CommandOptions]) -> CommandResult:
        async with await self._command(self.sync._start_with_input, command, input,
                                       **given) as running:
            return await running.wait(max_output=max_output)

    async def start(self, command: str | Sequence[str], *, open_input: bool = False,
                    background: bool = False, **given: Unpack[CommandOptions]) -> Command:
        return await self._command(self.sync.start, command, open_input=open_input,
                                   background=background, **given)

    async def commands(self) -> list[BackgroundCommand]:
        return await self._call(self.sync.commands)

    async def attach(self, id: int) -> Command:
        return await self._command(self.sync.attach, id)

    async def read_file(self, path: Path, *, user: int | str | None = None,
                        max_bytes: int | None = MAX_BYTES) -> bytes:
        return await self._call(self.sync.read_file, path, user=user, max_bytes=max_bytes)

    def open(self, path: Path, *, user: int | str | None = None) -> File:
        """Use the result with `async with` or `await`."""
        return File(self._io, functools.partial(self.sync.open, path, user=user))

    async def write_file(self, path: Path, data: str | bytes | Readable, *, mode: int | None = None,
                         user: int | str | None = None) -> None:
        await self.sync._write_file(self._io, path, data, mode, user)

    async def stat(self, path: Path, *, user: int | str | None = None) -> FileInfo:
        return await self._call(self.sync.stat, path, user=user)

    async def list_files(self, path: Path = ".", *,
                         user: int | str | None = None) -> list[FileInfo]:
        return await self._call(self.sync.list_files, path, user=user)

    async def make_directory(self, path: Path, *, mode: int | None = None,
                             user: int | str | None = None) -> None:
        await self._call(self.sync.make_directory, path, mode=mode, user=user)

    async def remove(self, path: Path, *, user: int | str | None = None) -> None:
        await self._call(self.sync.remove, path, user=user)

    async def copy_in(self, local_path: Path, path: Path, *,
                      user: int | str | None = None) -> list[str]:
        return await self._call(self.sync.copy_in, local_path, path, user=user)

    async def copy_out(self, path: Path, local_path: Path, *, user: int | str | None = None,
                       max_bytes: int | None = MAX_BYTES) -> list[str]:
        return await self._call(self.sync.copy_out, path, local_path, user=user,
                                max_bytes=max_bytes)

    async def snapshot(self, name: str | None = None) -> str:
        return await self._call(self.sync.snapshot, name)

    async def connect(self, port: int) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        return await asyncio.open_connection(sock=await self._io.acquire(self.sync.connect, port))


class OpeningSandbox:
    """Await it, or enter it with `async with`, which also terminates the sandbox."""

    def __init__(self, client: Client, io: AsyncIO,
                 await_pod: Callable[[], Awaitable[Object]]) -> None:
        self._client = client
        self._await_pod = await_pod
        self._io = io
        self._sandbox: Sandbox | None = None

    async def __aenter__(self) -> Sandbox:
        if self._sandbox is None:
            opened = await self._io.call(self._client._open_sandbox, await self._await_pod())
            self._sandbox = Sandbox(opened, self._io)
        return self._sandbox

    async def __aexit__(self, *_: object) -> None:
        if self._sandbox is not None:
            await self._sandbox.__aexit__()

    def __await__(self) -> Generator[Any, None, Sandbox]:
        return self.__aenter__().__await__()
