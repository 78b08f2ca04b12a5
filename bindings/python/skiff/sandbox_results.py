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
