"""What the calls of a sandbox return."""
from __future__ import annotations

import stat
from dataclasses import dataclass
from typing import Literal, NamedTuple


class Output(NamedTuple):
    """A piece of a command's output."""

    stream: Literal["stdout", "stderr"]
    data: bytes


@dataclass
class CommandExit:
    """How a command ended. A failure or a timeout is a result, not an exception."""

    exit_code: int  # 128 + `signal` if a signal ended it.
    signal: int
    timed_out: bool
    oom_killed: bool


@dataclass
class CommandResult(CommandExit):
    """A CommandExit with the output. `truncated` says that some of it was dropped."""

    stdout: bytes
    stderr: bytes
    truncated: bool


@dataclass
class BackgroundCommand:
    id: int
    command: list[str]
    exit: CommandExit | None  # None while it runs.


@dataclass
class FileInfo:
    name: str
    mode: int  # As st_mode.
    size: int
    modified: int  # Seconds since 1970.
    uid: int
    gid: int
    link_target: str

    @property
    def is_dir(self) -> bool:
        return stat.S_ISDIR(self.mode)


@dataclass
class ErrorInfo:
    """`name` is that of the exception's class, or "SessionLost"."""

    name: str
    message: str
    traceback: str


@dataclass
class CellResult:
    """What a session's `run` returns. A failure or a timeout is a result, not an exception."""

    value: str | None  # The repr of the last expression, unless that is None.
    stdout: bytes
    stderr: bytes
    error: ErrorInfo | None
    figures: list[bytes]  # From matplotlib, as PNG files.
    exit_code: int  # Of a shell's last command. For Python, 1 after an error.
    timed_out: bool
    state_lost: bool  # The interpreter has ended, and `error` says why.
    truncated: bool


@dataclass
class SandboxInfo:
    name: str
    namespace: str
    state: Literal["starting", "running", "paused", "stopped", "ended"]
    detail: str  # What a starting sandbox waits for, or why one has ended.
    image: str
    labels: dict[str, str]
    created: float  # Seconds since 1970.


@dataclass
class SandboxUsage:
    """The first two are None where the host gives the sandbox no cgroup that counts them."""

    cpu_seconds: float | None  # Since the sandbox started or was resumed.
    memory_bytes: int | None  # The working set.
    disk_bytes: int  # What counts against its `disk`.
