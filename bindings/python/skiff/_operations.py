"""Waits, Jobs, logs and exec for both calling styles. The library has the logic (src/sdk)."""
from __future__ import annotations

import ctypes
from collections.abc import AsyncGenerator
from typing import Any, TypeVar

from ._arguments import Manifest, number, text
from ._arguments import manifest as encode
from ._backend import Backend, Object
from ._io import IO
from ._library import Deadline, lib, take
from ._pollable import (
    FILE,
    FILE_ERROR,
    ITEM,
    LOG,
    STDERR,
    STDOUT,
    Operation,
    Step,
    strings,
    timeout_ms,
)
from ._sandbox_library import specific
from .errors import SkiffError
from .results import ContainerResult, ExecResult, JobOutput, JobResult

Result = TypeVar("Result", bound=JobResult)
# The values of skiff_job_flag.
_ADVANCE_CLOCK, _CANCEL, _READ_FILES, _READ_LOG, _SKIP_UNFINISHED = 1, 2, 4, 8, 16


def _result(cls: type[Result], job: Object) -> Result:
    result = cls(job["name"], job["succeeded"], job["reason"], job["message"], [
        ContainerResult(each["pod"], each["container"], each["exitCode"], each["reason"],
                        each["message"]) for each in job["containers"]])
    result.cause = job.get("cause", "")
    return result


def job_output(job: Object, step: Step) -> JobOutput:
    """Converts the JSON of a Job's result, and the outputs of its step."""
    done = _result(JobOutput, job)
    done.output, done.log_error = step.stream(LOG), job.get("logError", "")
    done.files = step.by_path(FILE)
    done.file_errors = {path: why.decode(errors="replace")
                        for path, why in step.by_path(FILE_ERROR).items()}
    done._streams = (step.stream(STDOUT), step.stream(STDERR)) if step.by_path(STDOUT) else None
    return done


class Operations:
    """An empty namespace stands for the backend's default."""

    def __init__(self, backend: Backend, io: IO) -> None:
        self.backend = backend
        self.io = io

    def _in(self, namespace: str) -> bytes | None:
        return text(namespace or self.backend.namespace)

    def _open(self, opener: Any, *arguments: Any) -> Operation:
        return Operation(self.backend, self.io, opener, *arguments)

    async def _first(self, opener: Any, *arguments: Any) -> Step:
        with self._open(opener, *arguments) as operation:
            return await operation.next()

    async def _job(self, name: str, namespace: str, flags: int, deadline: Deadline) -> Step:
        return await self._first(lib.skiff_job_wait_open, self._in(namespace), strings([name]),
                                 flags, timeout_ms(deadline))

    async def wait(self, kind: str, name: str, condition: str, namespace: str,
                   deadline: Deadline) -> None:
        await self._first(lib.skiff_wait_open, text(kind), self._in(namespace), text(name),
                          text(condition), timeout_ms(deadline))

    async def poll_job(self, name: str, namespace: str) -> JobResult | None:
        step = await self._job(name, namespace, _SKIP_UNFINISHED, Deadline(0))
        return _result(JobResult, step.item) if step.state == ITEM else None

    async def wait_job(self, name: str, namespace: str, deadline: Deadline) -> JobResult:
        return _result(JobResult, (await self._job(name, namespace, 0, deadline)).item)

    async def finish_job(self, name: str, namespace: str, deadline: Deadline) -> JobResult:
        """As wait_job, but advances a virtual clock."""
        return _result(JobResult, (await self._job(name, namespace, _ADVANCE_CLOCK, deadline)).item)

    async def cancel_job(self, name: str, namespace: str, deadline: Deadline) -> JobResult:
        step = await self._job(name, namespace, _ADVANCE_CLOCK | _CANCEL, deadline)
        return _result(JobResult, step.item)

    def delete_job(self, name: str, namespace: str) -> None:
        self.backend._call(lib.skiff_job_delete, self._in(namespace), text(name))

    async def job_output(self, name: str, namespace: str, deadline: Deadline,
                         logs: bool = True) -> JobOutput:
        flags = _ADVANCE_CLOCK | (_READ_LOG if logs else _READ_FILES)
        step = await self._job(name, namespace, flags, deadline)
        return job_output(step.item, step)

    async def wait_jobs(self, names: list[str], namespace: str,
                        deadline: Deadline) -> AsyncGenerator[JobResult, None]:
        with self._open(lib.skiff_job_wait_open, self._in(namespace), strings(names), 0,
                        timeout_ms(deadline)) as operation:
            while (step := await operation.next()).state == ITEM:
                yield _result(JobResult, step.item)

    async def run_job(self, manifest: Manifest, namespace: str, deadline: Deadline) -> JobResult:
        encoded = await self.io.call(encode, manifest)  # It may read a file.
        step = await self._first(lib.skiff_job_start_open, encoded, self._in(namespace),
                                 _ADVANCE_CLOCK, timeout_ms(deadline))
        return _result(JobResult, step.item)

    def _read_log(self, function: Any, name: str, container: str | None, namespace: str,
                  offset: int) -> bytes:
        out, size = ctypes.c_void_p(), ctypes.c_size_t()
        self.backend._call(function, self._in(namespace), text(name), text(container),
                           number(self.backend._offset(offset), 64), ctypes.byref(out),
                           ctypes.byref(size))
        return take(out, size.value)

    async def logs(self, target: str, container: str | None, namespace: str, offset: int) -> bytes:
        return await self.io.call(self._read_log, lib.skiff_logs, target, container, namespace,
                                  offset)

    async def job_logs(self, name: str, container: str | None, namespace: str,
                       offset: int) -> bytes:
        return await self.io.call(self._read_log, lib.skiff_job_logs, name, container, namespace,
                                  offset)

    async def follow_logs(self, target: str, container: str | None, namespace: str, offset: int,
                          start_timeout: float | None) -> AsyncGenerator[bytes, None]:
        with self._open(lib.skiff_logs_follow_open, self._in(namespace), text(target),
                        text(container), number(self.backend._offset(offset), 64),
                        timeout_ms(Deadline(start_timeout))) as operation:
            while (step := await operation.next()).state == ITEM:
                yield step.stream(LOG)

    async def sandbox_pod(self, name: str, namespace: str, deadline: Deadline) -> Object:
        """Returns the pod of a sandbox once it runs."""
        try:
            return (await self._first(lib.skiff_sandbox_wait_open, self._in(namespace), text(name),
                                      timeout_ms(deadline))).item
        except SkiffError as error:
            raise specific(error) from None

    async def exec(self, target: str, command: list[str], container: str | None, namespace: str,
                   deadline: Deadline) -> ExecResult:
        step = await self._first(lib.skiff_exec_wait_open, self._in(namespace), text(target),
                                 text(container), strings(command), timeout_ms(deadline))
        return ExecResult(step.item["exitCode"], step.stream(STDOUT), step.stream(STDERR))
