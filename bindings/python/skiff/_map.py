"""`map`: one Job for each item, with a bounded number of them at a time."""
from __future__ import annotations

import contextlib
import functools
import inspect
import sys
import uuid
from collections.abc import AsyncGenerator, AsyncIterable, Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, Union

from . import _map_worker as worker
from . import _run, errors
from ._backend import Object, Stream
from ._image_builds import reference_of
from ._library import Deadline
from ._manifests import command_words
from ._map_pickle import dumps, load_result
from ._operations import Operations
from ._run import JOBS
from .images import Image
from .results import JobOutput, JobResult, MapResult

if TYPE_CHECKING:
    from .client import Client
    from .streams import Event

Task = Union[Callable[[Any], Any], str, Sequence[str]]
Items = Union[Iterable[Any], AsyncIterable[Any]]
_LABEL = "skiff.dev/map"
_WORKER_FILE = ".skiff-worker.py"
_TTL_SECONDS = 86400  # For the Jobs of a caller that has died.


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
        identity = uuid.uuid4().hex
        self._selector = f"{_LABEL}={identity}"
        self._options: dict[str, Any] = {
            "ttl": _TTL_SECONDS, **options,
            "labels": {**(options.get("labels") or {}), _LABEL: identity}}
        self._function = dumps(task, "the function") if callable(task) else None
        self._task = task
        self._running: dict[str, Object] = {}  # The metadata of Jobs, by UID.
        self._items: dict[str, tuple[int, Any]] = {}  # By the name of their Job.

    def _prepare(self) -> None:
        """Reads the inputs that all items share, and raises for options that would fail all."""
        shared = dict(_run.read_inputs(self._options.get("files"), self._options.get("stdin")))
        self._options.update(stdin=shared.pop(None, None), files=shared)
        if callable(self._task):
            self._command = [self._python, _WORKER_FILE, str(sys.implementation.cache_tag)]
            self._options["files"].update({_WORKER_FILE: Path(worker.__file__).read_bytes(),
                                           worker.FUNCTION_FILE: self._function})
            outputs = _run.as_list(self._options.get("outputs") or [])
            self._options["outputs"] = [*outputs, worker.RESULT_FILE]
        else:
            # The first argument after a shell's script is $0.
            self._command = command_words(self._task) + (["sh"] * isinstance(self._task, str))
        _run.plan(self._client, self._image, self._command, self._options)

    async def _check_python(self) -> None:
        """Bytecode runs only on the Python version that made it."""
        options: dict[str, Any] = {**self._options, "files": None, "stdin": None, "outputs": None}
        command = [self._python, "-c", "import sys; print(sys.implementation.cache_tag)"]
        job = await self._io.call(
            functools.partial(self._client.run, self._image, command, **options))
        result = await self._operations.job_output(job.name, self._namespace, Deadline(None))
        await self._io.call(self._client.delete, JOBS, job.name, self._namespace)
        where = f"the image {self._image}" if self._image else "the node"
        if not result.succeeded:
            raise errors.InvalidError(
                f"cannot map a function: {self._python} does not run in {where}: {result.message}")
        found = result.stdout.decode(errors="replace").strip()[-100:]
        if found != sys.implementation.cache_tag:
            raise errors.InvalidError(
                f"cannot map a function: this program runs on Python {sys.implementation.cache_tag}"
                f", and {where} has {found}; use the same version, or map a command")

    def _submit(self, index: int, item: Any) -> None:
        command, options = [*self._command], {**self._options}
        if self._function is not None:
            options["files"] = {**options["files"], worker.ITEM_FILE: dumps(item, "the item")}
        elif isinstance(item, (bytes, bytearray)):
            options["stdin"] = item
        elif isinstance(item, Mapping):
            options["files"] = {**options["files"], **item}
        else:
            command += map(str, item if isinstance(item, (list, tuple)) else [item])
        meta = _run.submit(self._client, _run.plan(self._client, self._image, command, options),
                           self._namespace)
        self._running[meta["uid"]], self._items[meta["name"]] = meta, (index, item)

    def _outcome(self, job: JobOutput) -> tuple[Any, str | None]:
        if self._function is None:
            value = job.output if job._streams is None else job.stdout
            if job.succeeded and job.log_error:
                return None, f"the command's output is incomplete: {job.log_error}"
            return (value, None) if job.succeeded else (None, job.message)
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

    async def _next_end(self, watch: Stream[Event]) -> JobResult:
        ends = self._operations._job_ends(watch, self._running, Deadline(None), advance=True)
        try:
            async for ended in ends:
                return ended
        except errors.NotFoundError as error:
            name = error.status["details"]["name"]
            deleted = JobResult(name, False, "Deleted", str(error))
            deleted.cause = "Deleted"
            return deleted
        finally:
            await ends.aclose()
        raise await self._operations._job_timeout(next(iter(self._running.values())), True)

    async def _next_result(self, watch: Stream[Event]) -> MapResult:
        ended = await self._next_end(watch)
        try:
            job = await self._operations.with_output(ended, self._namespace)
            value, error = self._outcome(job)
        except errors.UnavailableError as unreachable:  # The log is on a node that has gone.
            job = await self._operations.with_output(ended, self._namespace, logs=False)
            job.log_error = str(unreachable)
            value, error = self._outcome(job) if self._function else (None, str(unreachable))
        await self._io.call(self._client.delete, JOBS, job.name, self._namespace)
        return MapResult(*self._items.pop(job.name), value, error, job)

    def _delete_jobs(self) -> None:
        with contextlib.suppress(errors.SkiffError):  # The cluster may be closed.
            for job in self._client.list(JOBS, self._namespace, self._selector):
                self._client.delete(JOBS, job["metadata"]["name"], self._namespace)

    async def results(self, items: Items, ordered: bool) -> AsyncGenerator[MapResult, None]:
        self._image = await reference_of(self._client, self._io, self._given_image, self._namespace)
        await self._io.call(self._prepare)
        source, taken, yielded, more = _each(items), 0, 0, True
        done: dict[int, MapResult] = {}
        watch = await self._operations._watch(JOBS, self._namespace, labels=self._selector)
        try:
            if self._function is not None:
                await self._check_python()
            while more or yielded < taken:
                ready = yielded if ordered else next(iter(done), None)
                if ready is not None and ready in done:
                    yielded += 1
                    yield done.pop(ready)
                elif more and taken - yielded < self._limit:
                    try:
                        item = await source.__anext__()
                    except StopAsyncIteration:
                        more = False
                        continue
                    try:
                        await self._io.call(self._submit, taken, item)
                    except errors.UnavailableError:
                        raise
                    except (errors.SkiffError, TypeError) as error:
                        done[taken] = MapResult(taken, item, None, str(error), None)
                    taken += 1
                else:
                    result = await self._next_result(watch)
                    done[result.index] = result
        finally:
            watch.close()
            await source.aclose()
            with contextlib.suppress(errors.UnavailableError):
                await self._io.call(self._delete_jobs)
