"""The results of Jobs and commands."""
from __future__ import annotations

from dataclasses import dataclass, field


@dataclass
class ContainerResult:
    pod: str
    container: str
    exit_code: int
    reason: str
    message: str


@dataclass
class JobResult:
    """How a Job ended. A failed Job is a result, not an exception."""

    name: str
    succeeded: bool
    reason: str
    message: str
    containers: list[ContainerResult] = field(default_factory=list)

    @property
    def exit_code(self) -> int | None:
        """The exit code of the last container; None if none ended, or the pods were deleted."""
        return self.containers[-1].exit_code if self.containers else None


@dataclass
class JobOutput(JobResult):
    """A JobResult with the log of its last container."""

    output: bytes = b""


@dataclass
class ExecResult:
    """How a command in a container ended. A non-zero exit code is a result, not an exception."""

    exit_code: int
    stdout: bytes
    stderr: bytes
