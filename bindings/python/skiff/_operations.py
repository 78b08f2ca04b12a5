"""The one implementation of waits, Jobs and logs, for every backend and both calling styles."""
from __future__ import annotations

import contextlib
import json
from collections.abc import AsyncGenerator
from typing import TYPE_CHECKING

from . import _run, errors
from ._backend import (
    Backend,
    Object,
    Stream,
    container_statuses,
    failure,
    name_selector,
    pod_selector,
    pods_of,
)
from ._diagnosis import explain, last_warning
from ._io import IO
from ._library import Deadline
from .results import ContainerResult, ExecResult, JobOutput, JobResult

if TYPE_CHECKING:
    from ._arguments import Manifest
    from .streams import Event

JOBS = "jobs.batch"
CANCELLED = "skiff.dev/cancelled"
_LOG_RESUMES = 20  # How often a broken log stream is reopened without a byte in between.
_IMAGE_CHECK_SECONDS = 2  # How often a wait looks for failed pulls on other clusters.
_VIRTUAL_LIMIT_SECONDS = 30 * 86400  # One wait advances a virtual clock by this much at most.


def _end_condition(job: Object) -> Object | None:
    conditions: list[Object] = job.get("status", {}).get("conditions", [])
    return next((condition for condition in conditions if condition["status"] == "True"
                 and condition["type"] in ("Complete", "Failed")), None)


def _has_started(pod: Object, container: str | None) -> bool:
    if pod.get("status", {}).get("phase") in ("Succeeded", "Failed"):
        return True
    return any({"running", "terminated"} & {*status.get("lastState", {}), *status.get("state", {})}
               for status in container_statuses(pod) if container in (None, "", status["name"]))


def _container(pod: Object, wanted: str | None) -> str:
    """Returns the container `wanted`, or else the one that kubectl would choose."""
    names: list[str] = [each["name"] for key in ("containers", "initContainers")
                        for each in pod["spec"].get(key, [])]
    if wanted and wanted not in names:
        raise _not_found(f"pod {pod['metadata']['name']} has no container {wanted}")
    default = pod["metadata"].get("annotations", {}).get("kubectl.kubernetes.io/default-container")
    return wanted or (default if default in names else names[0])


def _job_result(backend: Backend, job: Object, end: Object) -> JobResult:
    result = JobResult(job["metadata"]["name"], end["type"] == "Complete", end.get("reason", ""),
                       end.get("message", ""))
    if not result.succeeded and CANCELLED in job["metadata"].get("annotations", {}):
        result.reason, result.message = "Cancelled", "the Job was cancelled"
    if result.reason == "DeadlineExceeded" and (warning := last_warning(backend, job, True)):
        result.message += f"; the last warning about its pods was {warning}"
    pods = pods_of(backend, job)
    if _run.RUN in _run.pod_annotations(job):
        # The attempt that succeeded is the last, even if a reboot has set the clock back.
        pods.sort(key=lambda pod: pod.get("status", {}).get("phase") == "Succeeded")
    if not result.succeeded:
        _run.explain_failure(job, pods, result)
    for pod in pods:
        for status in container_statuses(pod):
            ended = (status.get("state", {}).get("terminated")
                     or status.get("lastState", {}).get("terminated"))
            if ended:
                result.containers.append(ContainerResult(
                    pod["metadata"]["name"], status["name"], ended.get("exitCode", 0),
                    ended.get("reason", ""), ended.get("message", "")))
    return result


def _job_output(backend: Backend, result: JobResult, namespace: str, logs: bool) -> JobOutput:
    done = JobOutput(result.name, result.succeeded, result.reason, result.message,
                     result.containers)
    done.cause = result.cause
    if backend._run_target() == "kubernetes":
        done._streams = None
    else:
        done.files, done.file_errors = _run.read_outputs(backend, result, namespace)
    if logs:
        try:
            _read_job_log(backend, done, namespace)
        except (errors.NotFoundError, errors.ConflictError) as error:
            done.log_error = f"the log is not available: {error}"
    return done


def _read_job_log(backend: Backend, done: JobOutput, namespace: str) -> None:
    last = _run.last_container(done)
    if last is None:
        raise _not_found("the pod was deleted, or never started")
    log = last.pod, last.container, namespace
    done.output = backend._read_logs(*log, 0)
    if done._streams is None:
        return
    stderr = backend._read_stream(*log, 2)
    done._streams = backend._read_stream(*log, 1) if stderr else done.output, stderr
    # The kubelet puts a line for each loss before stderr, and none into the combined log.
    added = len(done.stdout) + len(stderr) - len(done.output)
    if added < 0:
        raise _not_found("it was removed while it was read")
    lines = stderr[:added].decode(errors="replace").splitlines()
    done.log_error = "; ".join(line.removeprefix("skiff: ") for line in lines)


def _expire_running_pods(backend: Backend, job: Object) -> bool:
    """Cancels a Job of `run` by its pods' deadlines, which keeps their logs, as Skiff's Job
    controller does by itself. Returns False if no pod runs."""
    meta = job["metadata"]
    running = [pod for pod in pods_of(backend, job) if pod["status"].get("phase") == "Running"
               and "deletionTimestamp" not in pod["metadata"]]
    if not running:
        return False
    backend.patch(JOBS, meta["name"], {"metadata": {"annotations": {CANCELLED: "true"}},
                                       "spec": {"backoffLimit": 0}}, meta["namespace"])
    for pod in running:
        with contextlib.suppress(errors.NotFoundError):
            backend.patch("pods", pod["metadata"]["name"], {"spec": {"activeDeadlineSeconds": 1}},
                          meta["namespace"])
    return True


def _not_found(message: str) -> errors.SkiffError:
    return failure(errors.NotFoundError, 404, "NotFound", message)


def _exit_code(status: Object, pod: str) -> int:
    if status.get("status") == "Success":
        return 0
    for cause in status.get("details", {}).get("causes", []):
        if cause.get("reason") == "ExitCode":
            return int(cause["message"])
    raise errors.InvalidError(f"cannot exec in pod {pod}: {status.get('message')}", status)


class Operations:
    """An empty namespace stands for the backend's default."""

    def __init__(self, backend: Backend, io: IO) -> None:
        self.backend = backend
        self.io = io

    async def _get(self, kind: str, name: str, namespace: str) -> Object:
        return await self.io.call(self.backend.get, kind, name, namespace or self.backend.namespace)

    async def _watch(self, kind: str, namespace: str, name: str | None = None,
                     labels: str | None = None) -> Stream[Event]:
        return await self.io.open(self.backend.watch, kind, namespace or self.backend.namespace,
                                  labels, None if name is None else name_selector(name))

    async def _is_foreign(self) -> bool:
        """Returns whether the cluster does not know the annotations of `run`."""
        return await self.io.call(self.backend._run_target) == "kubernetes"

    async def _timeout(self, message: str, kind: str, name: str, namespace: str,
                       clock_was_still: bool = True) -> errors.SkiffError:
        causes = await self.io.call(explain, self.backend, kind, name,
                                    namespace or self.backend.namespace, clock_was_still)
        message += ": " + "; ".join(causes) if causes else ""
        return failure(errors.TimeoutError, 504, "Timeout", message)

    async def wait(self, kind: str, name: str, condition: str, namespace: str,
                   deadline: Deadline) -> None:
        async def unmet() -> errors.SkiffError | None:
            try:
                await self.io.call(self.backend._check, kind, name, condition, namespace)
            except errors.TimeoutError as error:
                return error
            return None

        error = await unmet()
        if error and not deadline.passed():
            watch = await self._watch(kind, namespace, name)
            with watch:
                while ((error := await unmet()) and not deadline.passed()
                       and await self.io.next(watch, deadline.left()) is not None):
                    while await self.io.next(watch, 0):
                        pass
        if error:
            explained = await self._timeout(str(error).rstrip(), kind, name, namespace)
            raise errors.TimeoutError(str(explained), {**error.status, "message": str(explained)})

    async def _job_ends(self, watch: Stream[Event], pending: dict[str, Object], deadline: Deadline,
                        advance: bool) -> AsyncGenerator[JobResult, None]:
        """Removes Jobs from `pending`, which maps UIDs to metadata, and yields their results.
        Stops early at the deadline, or when a virtual clock was advanced by the limit."""
        advance = advance and self.backend._virtual_seed() is not None
        advanced = 0.0
        foreign = await self._is_foreign()
        while pending:
            advancing = advance and advanced < _VIRTUAL_LIMIT_SECONDS and not deadline.passed()
            left = 0 if advance else deadline.left()
            checks_images = foreign and (left is None or left > _IMAGE_CHECK_SECONDS)
            event = await self.io.next(watch, _IMAGE_CHECK_SECONDS if checks_images else left)
            if event is None and checks_images:
                await self.io.call(_run.stop_jobs_without_image, self.backend, pending)
                continue
            if event is None and not advancing:
                return
            if event is None:
                # Growing steps keep long Jobs cheap, and pass the end of a Job by 1/16 at most.
                step = min(max(0.1, advanced / 16), 3600)
                await self.io.call(self.backend._advance, step)
                advanced += step
                continue
            meta, end = event.object["metadata"], _end_condition(event.object)
            if meta["uid"] not in pending:
                continue
            if end is not None:
                del pending[meta["uid"]]
                yield await self.io.call(_job_result, self.backend, event.object, end)
            elif event.type == "DELETED":
                del pending[meta["uid"]]
                error = _not_found(f"{JOBS} \"{meta['name']}\" was deleted before it ended")
                error.status["details"] = {"name": meta["name"]}
                raise error

    async def _job_timeout(self, meta: Object, advance: bool) -> errors.SkiffError:
        return await self._timeout(
            f"timed out waiting for the job to complete or fail on {JOBS}/{meta['name']}", JOBS,
            meta["name"], meta["namespace"], not advance)

    async def _job_end(self, watch: Stream[Event], meta: Object, deadline: Deadline,
                       advance: bool) -> JobResult:
        results = [result async for result
                   in self._job_ends(watch, {meta["uid"]: meta}, deadline, advance)]
        if not results:
            raise await self._job_timeout(meta, advance)
        return results[0]

    async def poll_job(self, name: str, namespace: str) -> tuple[Object, JobResult | None]:
        """Returns the metadata of a Job, and its result if it has ended."""
        job = await self._get(JOBS, name, namespace)
        end = _end_condition(job)
        return job["metadata"], (None if end is None
                                 else await self.io.call(_job_result, self.backend, job, end))

    async def wait_job(self, name: str, namespace: str, deadline: Deadline,
                       advance: bool = False) -> JobResult:
        meta, result = await self.poll_job(name, namespace)
        if result:
            return result
        if deadline.passed():
            raise await self._job_timeout(meta, False)
        watch = await self._watch(JOBS, namespace, name)
        with watch:
            # The Job may have been deleted before the watch began.
            meta, result = await self.poll_job(name, namespace)
            return result or await self._job_end(watch, meta, deadline, advance)

    async def wait_jobs(self, names: list[str], namespace: str,
                        deadline: Deadline) -> AsyncGenerator[JobResult, None]:
        if not names:
            return
        pending: dict[str, Object] = {}
        watch = await self._watch(JOBS, namespace)
        with watch:
            for name in dict.fromkeys(names):
                meta, result = await self.poll_job(name, namespace)
                if result:
                    yield result
                else:
                    pending[meta["uid"]] = meta
            async for ended in self._job_ends(watch, pending, deadline, False):
                yield ended
        if left := [meta["name"] for meta in pending.values()]:
            shown = ", ".join(left[:5]) + (", …" if len(left) > 5 else "")
            raise await self._timeout(
                f"timed out waiting for {len(left)} jobs to complete or fail: {shown}", JOBS,
                left[0], namespace)

    async def run_job(self, manifest: Manifest, namespace: str, deadline: Deadline) -> JobResult:
        manifest = await self.io.call(self.backend._normalize, manifest)
        # The watch comes first, because a Job may end and be deleted before it can be read.
        if isinstance(manifest, dict):
            meta = manifest.get("metadata") or {}
            name = meta.get("name")
            watch = await self._watch(JOBS, meta.get("namespace") or namespace,
                                      name if isinstance(name, str) else None)
        else:
            watch = await self.io.open(self.backend.watch, JOBS)
        with watch:
            created = await self.io.call(self.backend._start_job, manifest, namespace)
            return await self._job_end(watch, created["metadata"], deadline, True)

    async def finish_job(self, name: str, namespace: str, deadline: Deadline) -> JobResult:
        """As wait_job, but advances a virtual clock."""
        return await self.wait_job(name, namespace, deadline, advance=True)

    async def job_output(self, name: str, namespace: str, deadline: Deadline,
                         logs: bool = True) -> JobOutput:
        result = await self.finish_job(name, namespace, deadline)
        return await self.with_output(result, namespace, logs)

    async def with_output(self, result: JobResult, namespace: str, logs: bool = True) -> JobOutput:
        return await self.io.call(_job_output, self.backend, result,
                                  namespace or self.backend.namespace, logs)

    async def cancel_job(self, name: str, namespace: str, deadline: Deadline) -> JobResult:
        job = await self._get(JOBS, name, namespace)
        if end := _end_condition(job):
            return await self.io.call(_job_result, self.backend, job, end)
        if _run.RUN in _run.pod_annotations(job) and await self._is_foreign():
            with contextlib.suppress(errors.ForbiddenError):  # The user may not patch pods.
                if await self.io.call(_expire_running_pods, self.backend, job):
                    return await self.finish_job(name, namespace, deadline)
        # An expired deadline makes the Job controller stop the pods and fail the Job. Unlike a
        # deletion, that leaves a result which every process can read.
        spec = {"activeDeadlineSeconds": 0, "suspend": False}
        if job["spec"].get("suspend"):
            spec["parallelism"] = 0  # The Job is resumed to expire, and must not start a pod.
        await self.io.call(self.backend.patch, JOBS, name, {
            "metadata": {"annotations": {CANCELLED: "true"}}, "spec": spec}, namespace)
        return await self.finish_job(name, namespace, deadline)

    async def find_pod(self, target: str, container: str | None,
                       namespace: str) -> tuple[str, str | None]:
        """Resolves "POD" or "KIND/NAME" to a pod and a container: the newest pod in which that
        container has started, or else the newest."""
        if not isinstance(target, str) or "/" not in target:
            return target, container
        kind, _, name = target.partition("/")
        owner = await self._get(kind, name, namespace)
        if owner.get("kind") == "Pod":
            return name, container
        if pod_selector(owner) is None:
            raise failure(errors.InvalidError, 400, "BadRequest", f"cannot find a pod of {target}: "
                          "it has no pod selector; name a pod, a Job or another workload")
        pods = await self.io.call(pods_of, self.backend, owner)
        if not pods:
            raise _not_found(f"{target} has no pod")
        started = [pod for pod in pods if _has_started(pod, container or _container(pod, None))]
        pod = (started or pods)[-1]
        return pod["metadata"]["name"], _container(pod, container)

    async def logs(self, target: str, container: str | None, namespace: str, offset: int) -> bytes:
        pod, container = await self.find_pod(target, container, namespace)
        return await self.io.call(self.backend._read_logs, pod, container, namespace, offset)

    async def job_logs(self, name: str, container: str | None, namespace: str,
                       offset: int) -> bytes:
        """As logs, but empty while the Job has no pod that has started."""
        job = await self._get(JOBS, name, namespace)
        pod = await self._started_pod(job, container)
        return b"" if pod is None else await self._logs_or_nothing(*pod, namespace, offset)

    async def _logs_or_nothing(self, pod: str, container: str, namespace: str,
                               offset: int) -> bytes:
        try:
            return await self.logs(pod, container, namespace, offset)
        except (errors.NotFoundError, errors.ConflictError):
            return b""  # The pod was deleted, or its container never started.

    async def _started_pod(self, owner: Object, container: str | None) -> tuple[str, str] | None:
        for pod in reversed(await self.io.call(pods_of, self.backend, owner)):
            chosen = _container(pod, container)
            if _has_started(pod, chosen):
                return pod["metadata"]["name"], chosen
        return None

    async def _await_pod(self, target: str, container: str | None, namespace: str,
                         deadline: Deadline) -> tuple[str, str | None] | None:
        """Waits for a container to start. Returns None for a Job that ended without a pod."""
        kind, _, name = target.partition("/") if "/" in str(target) else ("pods", "", target)
        owner = await self._get(kind, name, namespace)
        if owner.get("kind") == "Pod":
            if not _has_started(owner, container):
                watch = await self._watch("pods", namespace, name)
                with watch:
                    while event := await self.io.next(watch, deadline.left()):
                        if event.type == "DELETED" or _has_started(event.object, container):
                            break
            return name, container
        if (selector := pod_selector(owner)) is None:
            return await self.find_pod(target, container, namespace)
        watch = await self._watch("pods", namespace, labels=selector)
        with watch:
            while (pod := await self._started_pod(owner, container)) is None:
                if owner.get("kind") == "Job" and _end_condition(owner):
                    return None
                if deadline.passed():
                    raise await self._timeout(f"timed out waiting for a pod of {target} to start",
                                              kind, name, namespace)
                # The owner can end or be deleted without an event about a pod.
                left = deadline.left()
                await self.io.next(watch, 1 if left is None else min(1, left))
                owner = await self._get(kind, name, namespace)
            return pod

    async def follow_logs(self, target: str, container: str | None, namespace: str, offset: int,
                          start_timeout: float | None) -> AsyncGenerator[bytes, None]:
        pod = await self._await_pod(target, container, namespace, Deadline(start_timeout))
        failures = 0
        while pod is not None:
            try:
                stream = await self.io.open(self.backend.open_logs, *pod, namespace, offset)
                with stream:
                    while piece := await self.io.next(stream, None):
                        failures = 0
                        offset += len(piece)
                        yield piece
                    return
            except errors.UnavailableError:
                failures += 1
                if not self.backend._is_open() or failures > _LOG_RESUMES:
                    raise
                await self.io.sleep(0.05 * failures)

    async def exec(self, target: str, command: list[str], container: str | None, namespace: str,
                   deadline: Deadline) -> ExecResult:
        name, container = await self.find_pod(target, container, namespace)
        pod = await self._get("pods", name, namespace)
        container = _container(pod, container)
        if not any(status["name"] == container and "running" in status.get("state", {})
                   for status in container_statuses(pod)):
            raise failure(errors.ConflictError, 409, "Conflict", "cannot exec: container "
                          f"{container} of pod {name} is not running")
        stdout, stderr, status = bytearray(), bytearray(), bytearray()
        channels = {1: stdout, 2: stderr, 3: status}
        stream = await self.io.open(self.backend._open_exec, name, container, namespace, command)
        with stream:
            while (message := await self.io.next(stream, deadline.left())) != b"":
                if message is None or deadline.passed():
                    raise failure(errors.TimeoutError, 504, "Timeout", "timed out waiting for "
                                  f"{command[0]} in pod {name}; it may still be running")
                channels.get(message[0], bytearray()).extend(message[1:])
                if status.rstrip().endswith(b"}"):
                    return ExecResult(_exit_code(json.loads(status), name), bytes(stdout),
                                      bytes(stderr))
        raise errors.UnavailableError(f"the exec in pod {name} ended without an exit code")
