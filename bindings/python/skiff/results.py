"""The results of Jobs and commands."""
from __future__ import annotations

import json
from dataclasses import dataclass, field
from typing import Any

from . import errors


@dataclass
class ContainerResult:
    pod: str
    container: str
    exit_code: int
    reason: str
    message: str


@dataclass
class JobResult:
    """How a Job ended. A failed Job is a result, not an exception. `reason` is Kubernetes', and
    `cause` says why it failed: "ExitCode", "OutOfMemory", "CommandNotFound"... (docs/run.md)."""

    name: str
    succeeded: bool
    reason: str
    message: str
    containers: list[ContainerResult] = field(default_factory=list)
    cause: str = field(default="", init=False)

    @property
    def exit_code(self) -> int | None:
        """The exit code of the last container; None if none ended, or the pods were deleted."""
        return self.containers[-1].exit_code if self.containers else None


@dataclass
class JobOutput(JobResult):
    """A JobResult with the log and the output files of its last container. `file_errors` says, by
    path, why an output is absent or incomplete. `log_error` is empty if the log is whole."""

    output: bytes = b""
    files: dict[str, bytes] = field(default_factory=dict, repr=False)
    file_errors: dict[str, str] = field(default_factory=dict)
    _streams: tuple[bytes, bytes] | None = field(default=(b"", b""), repr=False, compare=False)
    log_error: str = field(default="", init=False)

    def _stream(self, index: int) -> bytes:
        if self._streams is None:
            raise errors.UnsupportedError(
                "only a current Skiff serves stdout and stderr apart; `output` has both")
        return self._streams[index]

    @property
    def stdout(self) -> bytes:
        return self._stream(0)

    @property
    def stderr(self) -> bytes:
        return self._stream(1)


@dataclass
class MapResult:
    """What became of one item of `map`. `value` is the function's result or the command's standard
    output, if `error` is None. `job` is None if no Job could be created for the item."""

    index: int
    input: Any
    value: Any
    error: str | None
    job: JobOutput | None = field(repr=False)


@dataclass
class ExecResult:
    """How a command in a container ended. A non-zero exit code is a result, not an exception."""

    exit_code: int
    stdout: bytes
    stderr: bytes


@dataclass(frozen=True)
class Response:
    """The result of Client.request."""

    status: int  # The HTTP status code.
    body: bytes

    def json(self) -> Any:
        return json.loads(self.body)
