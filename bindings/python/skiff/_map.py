"""`map` over functions and commands. The library runs the Jobs (skiff_map_open)."""
from __future__ import annotations

import contextlib
import functools
import inspect
import math
import sys
from collections.abc import AsyncGenerator, AsyncIterable, Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, Union

from . import _map_worker as worker
from . import _run, errors
from ._arguments import number, text
from ._image_builds import reference_of
from ._library import Deadline, lib
from ._manifests import command_words
from ._map_pickle import dumps, load_result
from ._operations import Operations, job_output
from ._pollable import DONE, NEEDS_INPUT, Operation, Step
from ._transfer import Transfer
from .files import OutputRef, UploadInfo
from .images import Image
from .results import JobOutput, MapResult

if TYPE_CHECKING:
    from .client import Client

Task = Union[Callable[[Any], Any], str, Sequence[str]]
Items = Union[Iterable[Any], AsyncIterable[Any]]
_WORKER_FILE = ".skiff-worker.py"
_CHECK_TTL_SECONDS = 86400  # Removes the Job that checks Python if its caller has died.


async def _each(items: Items) -> AsyncGenerator[Any, None]:
    if isinstance(items, AsyncIterable):
        async for item in items:
            yield item
    else:
        for item in items:
            yield item


class Map:
    """The constructor checks the arguments, and sends nothing."""

    def __init__(self, client: Client, operations: Operations, task: Task,
                 image: str | Image | None, max_in_flight: int, python: str,
                 options: Mapping[str, Any]) -> None:
        if not isinstance(max_in_flight, int) or max_in_flight < 1:
            raise errors.InvalidError(f"cannot map: max_in_flight is {max_in_flight!r}; it must be "
                                      "at least 1")
        inspect.signature(client.run).bind(image, None, **options)
        if options.get("name"):
            raise errors.InvalidError("cannot map: its Jobs cannot all have one name")
        self._client, self._operations, self._io = client, operations, operations.io
        self._given_image, self._limit, self._python = image, max_in_flight, python
        self._image: str | None = None  # The reference, once it is built.
        self._namespace = options.get("namespace") or client.namespace
        self._options = dict(options)
        if options.get("ttl", 0) is None:
            self._options["ttl"] = math.inf  # The library has a default for an absent one.
        self._function = dumps(task, "the function") if callable(task) else None
        self._task = task
        self._items: dict[int, Any] = {}  # Those in flight, by index.

    def _prepare(self) -> None:
        """Raises for options that would fail all items."""
        self._options["files"] = dict(self._options.get("files") or {})
        if callable(self._task):
            self._command = [self._python, _WORKER_FILE, str(sys.implementation.cache_tag)]
            self._options["files"].update({_WORKER_FILE: Path(worker.__file__).read_bytes(),
                                           worker.FUNCTION_FILE: self._function})
            outputs = _run.as_list(self._options.get("outputs") or [])
            self._options["outputs"] = [*outputs, worker.RESULT_FILE]
        else:
            # The first argument after a shell's script is $0.
            self._command = command_words(self._task) + (["sh"] * isinstance(self._task, str))
        self._client._call(lib.skiff_job_check,
                           *_run.encode(self._image, self._command, self._options))

    async def _check_python(self) -> None:
        """Bytecode runs only on the Python version that made it."""
        options: dict[str, Any] = {"ttl": _CHECK_TTL_SECONDS, **self._options, "files": None,
                                   "stdin": None, "outputs": None, "progress": None}
        command = [self._python, "-c", "import sys; print(sys.implementation.cache_tag)"]
        job = await self._io.call(
            functools.partial(self._client.run, self._image, command, **options))
        try:
            result = await self._operations.job_output(job.name, self._namespace, Deadline(None))
        finally:
            with contextlib.suppress(errors.SkiffError):  # The cluster may be closed.
                await self._io.call(self._client.delete, "jobs.batch", job.name, self._namespace)
        where = f"the image {self._image}" if self._image else "the node"
        if not result.succeeded:
            raise errors.InvalidError(
                f"cannot map a function: {self._python} does not run in {where}: {result.message}")
        found = result.stdout.decode(errors="replace").strip()[-100:]
        if found != sys.implementation.cache_tag:
            raise errors.InvalidError(
                f"cannot map a function: this program runs on Python {sys.implementation.cache_tag}"
                f", and {where} has {found}; use the same version, or map a command")

    async def _share(self, jobs: Operation) -> None:
        """Hands the library the inputs that all items get."""
        transfer = Transfer(self._options.get("progress"))
        shared = _run.sources(self._options, transfer)
        await self._io.transfer(transfer, functools.partial(
            jobs.call, lib.skiff_map_share, text(self._namespace), *shared))

    def _encode(self, item: Any, transfer: Transfer) -> tuple[Any, ...]:
        command = [*self._command]
        own: dict[str, Any] = {}
        if self._function is not None:
            own["files"] = {worker.ITEM_FILE: dumps(item, "the item")}
        elif isinstance(item, (bytes, bytearray, UploadInfo, OutputRef)):
            own["stdin"] = item
        elif isinstance(item, Mapping):
            own["files"] = item
        else:
            command += map(str, item if isinstance(item, (list, tuple)) else [item])
        return *_run.describe(self._image, command, self._options), *_run.sources(own, transfer)

    def _begin_item(self, jobs: Operation, item: Any,
                    transfer: Transfer) -> Callable[[], None] | None:
        """Submits or skips the item, or returns the call that submits it with its transfer."""
        try:
            arguments = self._encode(item, transfer)
        except (errors.SkiffError, TypeError) as error:
            message = str(error).replace("\0", "") or type(error).__name__
            jobs.call(lib.skiff_map_skip, message.encode(errors="backslashreplace"))
            return None
        submit = functools.partial(jobs.call, lib.skiff_map_submit_from, text(self._namespace),
                                   *arguments)
        if not transfer.is_brief:
            return submit
        submit()
        return None

    async def _submit(self, jobs: Operation, item: Any) -> None:
        transfer = Transfer(self._options.get("progress"), reported=(OSError, TypeError))
        if submit := await self._io.call(self._begin_item, jobs, item, transfer):
            await self._io.transfer(transfer, submit)

    @staticmethod
    def _function_outcome(job: JobOutput) -> tuple[Any, str | None]:
        answer = job.files.pop(worker.RESULT_FILE, None)
        missing = job.file_errors.pop(worker.RESULT_FILE, job.file_errors.get("."))
        if job.cause not in ("", "ExitCode"):
            return None, job.message
        if answer is None and not job.succeeded:
            said = job.stderr[-300:].decode(errors="replace").strip()
            return None, f"{job.message}: {said}" if said else job.message
        if answer is None:
            return None, f"the function's result was not returned: {missing}"
        return load_result(answer)

    def _result(self, step: Step) -> MapResult:
        index, value, error = step.item["index"], None, step.item.get("error")
        job = job_output(step.item["job"], step) if "job" in step.item else None
        if job is not None and self._function is not None:
            value, error = self._function_outcome(job)
        elif job is not None and error is None:
            value = job.output if job._streams is None else job.stdout
        return MapResult(index, self._items.pop(index), value, error, job)

    async def results(self, items: Items, ordered: bool) -> AsyncGenerator[MapResult, None]:
        self._image = await reference_of(self._client, self._io, self._given_image, self._namespace)
        await self._io.call(self._prepare)
        if self._function is not None:
            await self._check_python()
        source, taken = _each(items), 0
        with Operation(self._client, self._io, lib.skiff_map_open, number(self._limit, 32),
                       bool(ordered)) as jobs:
            try:
                await self._share(jobs)
                while (step := await jobs.next()).state != DONE:
                    if step.state != NEEDS_INPUT:
                        yield self._result(step)
                        continue
                    try:
                        self._items[taken] = await source.__anext__()
                    except StopAsyncIteration:
                        jobs.call(lib.skiff_map_end_input)
                        continue
                    await self._submit(jobs, self._items[taken])
                    taken += 1
            finally:
                await source.aclose()
                with contextlib.suppress(errors.UnavailableError):  # The pool may be closed.
                    await self._io.call(jobs.close)  # It deletes the Jobs that are left.
