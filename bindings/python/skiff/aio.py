"""Skiff for asyncio: the calls of skiff.Client as coroutines, with the same arguments.

    async with skiff.aio.Cluster() as cluster:
        job = await cluster.run(None, ["echo", "hello"])
        print((await job.result()).output)

A wait holds no thread. Cancelling a task ends its call at once and leaves the cluster as it is: a
Job continues until Job.cancel() stops it, and a write that was already sent may still happen.
A transfer of files has a thread, which reads its streams; `progress` is called on the event loop.
"""
from __future__ import annotations

import asyncio
import builtins
import functools
import os
from collections.abc import AsyncGenerator, Callable, Generator, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from . import _image_builds, _run, _sandbox_lifecycle, client, cluster, errors, extend, scheduling
from ._arguments import Manifest, Manifests
from ._async_io import AsyncIO
from ._backend import Object, Stream
from ._library import Deadline
from ._manifests import command_words
from ._opening import Opening
from ._operations import Operations
from ._options import arguments
from ._run import Content, Uploadable
from ._sandbox_lifecycle import START_TIMEOUT, SandboxOptions
from ._transfer import Progress
from .aio_files import File, Upload, upload_of
from .aio_sandbox import Command, OpeningSandbox, Sandbox
from .aio_sandbox_pool import SandboxPool
from .aio_sandbox_sessions import PortForward, Session
from .backups import Backup, RestoredClaim
from .files import OutputRef, SavedOutputs, UploadInfo, open_output
from .images import Image, ImageInfo
from .limitations import HostLimitation
from .members import Member
from .network import Network, Refusals
from .queues import AsyncQueue as Queue
from .results import ExecResult, JobOutput, JobResult, MapResult, Response
from .sandbox_pool import MAX_IDLE
from .sandbox_pool import SandboxPool as BlockingPool
from .sandbox_results import SandboxInfo
from .serve import ServeOptions, ServiceAddress, serve
from .server_options import Audit, Datastore
from .streams import Event

if TYPE_CHECKING:
    from typing_extensions import Self, Unpack

    from ._map import Items, Task

__all__ = ["Client", "Cluster", "Command", "File", "Job", "PortForward", "Queue", "Sandbox",
           "SandboxPool", "Session", "Upload", "Watch", "connect"]


class _Opened:
    """Opens when it is awaited or entered with `async with`, which also closes it."""

    async def _open(self) -> Self:
        raise NotImplementedError

    async def close(self) -> None:
        raise NotImplementedError

    def __await__(self) -> Generator[Any, None, Self]:
        return self._open().__await__()

    async def __aenter__(self) -> Self:
        return await self._open()

    async def __aexit__(self, *_: object) -> None:
        await self.close()


class Watch(_Opened):
    """Yields events to `async for` until it is closed. One task at a time may read it."""

    def __init__(self, io: AsyncIO, start: Callable[[], Stream[Event]]) -> None:
        self._io = io
        self._start = start
        self._stream: Stream[Event] | None = None
        self.closed = False

    async def _open(self) -> Self:
        if self._stream is None and not self.closed:
            self._stream = await self._io.open(self._start)
        if self.closed:
            await self.close()
        return self

    async def close(self) -> None:
        self.closed = True
        if self._stream is not None:
            self._io.close(self._stream)

    async def next(self, timeout: float | None = None) -> Event | None:
        """Returns the next event, or None if none comes within `timeout` seconds."""
        await self._open()
        if self._stream is None:
            raise ValueError("the watch is closed")
        return await self._io.next(self._stream, timeout)

    async def __aiter__(self) -> AsyncGenerator[Event, None]:
        while not self.closed:
            try:
                event = await self.next()
            except ValueError:
                if self.closed:
                    return
                raise
            if event is not None:
                yield event


class Job:
    """As skiff.Job."""

    def __init__(self, operations: Operations, name: str, namespace: str) -> None:
        self._operations = operations
        self.name = name
        self.namespace = namespace

    def __repr__(self) -> str:
        return f"<skiff.aio.Job {self.namespace}/{self.name}>"

    async def poll(self) -> JobResult | None:
        return await self._operations.poll_job(self.name, self.namespace)

    async def wait(self, timeout: float | None = None) -> JobResult:
        return await self._operations.finish_job(self.name, self.namespace, Deadline(timeout))

    async def result(self, timeout: float | None = None, *, logs: bool = True) -> JobOutput:
        return await self._operations.job_output(self.name, self.namespace, Deadline(timeout), logs)

    async def cancel(self, timeout: float | None = None) -> JobResult:
        return await self._operations.cancel_job(self.name, self.namespace, Deadline(timeout))

    async def logs(self, container: str | None = None, offset: int = 0) -> bytes:
        return await self._operations.job_logs(self.name, container, self.namespace, offset)

    def follow_logs(self, container: str | None = None, offset: int = 0,
                    start_timeout: float | None = None) -> AsyncGenerator[bytes, None]:
        return self._operations.follow_logs(f"jobs.batch/{self.name}", container, self.namespace,
                                            offset, start_timeout)

    async def refusals(self) -> Refusals:
        return await _run.refusals(self._operations.backend, self._operations.io, self.name,
                                   self.namespace)

    def output(self, path: str | os.PathLike[str]) -> OutputRef:
        return OutputRef(self.name, self.namespace, os.fspath(path))

    async def save_outputs(self, directory: str | os.PathLike[str], *,
                           progress: Progress = None) -> SavedOutputs:
        return await _run.save_outputs(self._operations.backend, self._operations.io, self.name,
                                       self.namespace, directory, progress)

    def open(self, path: str | os.PathLike[str]) -> File:
        """Use the result with `async with` or `await`."""
        return File(self._operations.io, functools.partial(open_output, self._operations.backend,
                                                           self.name, self.namespace, path))

    async def delete(self) -> None:
        await self._operations.io.call(self._operations.delete_job, self.name, self.namespace)


class Client(_Opened):
    """As skiff.Client. Open it with `async with`, or with `await` and later `close()`."""

    def __init__(self, start: Callable[[], client.Client]) -> None:
        self._start = start
        self._io = AsyncIO()
        self._sync: client.Client | None = None

    async def _open(self) -> Self:
        if self._sync is None:
            self._sync = await self._io.acquire(self._start)
        return self

    async def close(self) -> None:
        """Ends the waits of other tasks with UnavailableError. May be repeated."""
        await self._close(None if self._sync is None else self._sync.close)

    async def _close(self, close: Callable[[], None] | None) -> None:
        self._io.shutdown()
        if close is not None:
            # Cancelling this task must not leave the cluster open.
            await asyncio.shield(asyncio.get_running_loop().run_in_executor(None, close))

    @property
    def sync(self) -> client.Client:
        """The blocking object behind this one."""
        if self._sync is None:
            raise errors.UnavailableError("the cluster is not open: use `async with` or `await`")
        return self._sync

    @property
    def namespace(self) -> str:
        return self.sync.namespace

    @property
    def _operations(self) -> Operations:
        return Operations(self.sync, self._io)

    async def request(self, method: str, path: str, body: Any = None, *,
                      content_type: str | None = None, timeout: float | None = 70) -> Response:
        return await self._io.call(functools.partial(self.sync.request, method, path, body,
                                                     content_type=content_type, timeout=timeout))

    async def apply(self, manifest: Manifests,
                    namespace: str = "") -> builtins.list[dict[str, str]]:
        return await self._io.call(self.sync.apply, manifest, namespace)

    async def create(self, manifest: Manifest, namespace: str = "") -> Object:
        return await self._io.call(self.sync.create, manifest, namespace)

    async def update(self, manifest: Manifest, namespace: str = "") -> Object:
        return await self._io.call(self.sync.update, manifest, namespace)

    async def update_status(self, manifest: Manifest, namespace: str = "") -> Object:
        return await self._io.call(self.sync.update_status, manifest, namespace)

    async def patch(self, kind: str, name: str, patch: Object, namespace: str = "") -> Object:
        return await self._io.call(self.sync.patch, kind, name, patch, namespace)

    async def scale(self, kind: str, name: str, replicas: int, namespace: str = "") -> None:
        await self._io.call(self.sync.scale, kind, name, replicas, namespace)

    async def get(self, kind: str, name: str, namespace: str = "") -> Object:
        return await self._io.call(self.sync.get, kind, name, namespace)

    async def list(self, kind: str, namespace: str | None = None, labels: str | None = None,
                   fields: str | None = None) -> builtins.list[Object]:
        return await self._io.call(self.sync.list, kind, namespace, labels, fields)

    async def delete(self, kind: str, name: str, namespace: str = "",
                     grace: float | None = None) -> None:
        await self._io.call(self.sync.delete, kind, name, namespace, grace)

    def watch(self, kind: str, namespace: str | None = None, labels: str | None = None,
              fields: str | None = None) -> Watch:
        return Watch(self._io, functools.partial(self.sync.watch, kind, namespace, labels, fields))

    async def wait(self, kind: str, name: str, condition: str, namespace: str = "",
                   timeout: float | None = None) -> None:
        await self._operations.wait(kind, name, condition, namespace, Deadline(timeout))

    async def run(self, image: str | Image | None, command: str | Sequence[str] | None = None, *,
                  env: Mapping[str, str] | None = None, cpu: float | str | None = None,
                  memory: int | str | None = None, timeout: float | None = None,
                  name: str | None = None, namespace: str = "",
                  annotations: Mapping[str, str] | None = None,
                  files: Mapping[str, Content] | None = None, stdin: Content | None = None,
                  outputs: Sequence[str] | None = None, workdir: str | None = None,
                  user: int | str | None = None, labels: Mapping[str, str] | None = None,
                  volumes: Mapping[str, str] | None = None, secrets: Sequence[str] | None = None,
                  pull_secrets: Sequence[str] | None = None, gpus: int = 0,
                  gpu_resource: str = "nvidia.com/gpu", disk: int | str | None = None,
                  pids: int | None = None, run_timeout: float | None = None, retries: int = 0,
                  ttl: float | None = None, network: Network = True, user_namespace: bool = False,
                  strict: bool = False, queue: str | None = None, priority: int = 0,
                  queue_user: str | None = None, progress: Progress = None) -> Job:
        options = _run.keywords(locals())
        image = await _image_builds.reference_of(self.sync, self._io, image, namespace)
        return self.job(await _run.submit(self.sync, self._io, image, command, options), namespace)

    async def upload(self, path_or_stream: Uploadable, *, name: str | None = None,
                     ttl: float | None = None, namespace: str = "",
                     progress: Progress = None) -> Upload:
        return upload_of(await _run.upload(self.sync, self._io, path_or_stream, name, ttl,
                                           namespace, progress), self._io)

    async def find_upload(self, name: str, namespace: str = "") -> Upload:
        return upload_of(await self._io.call(self.sync.find_upload, name, namespace), self._io)

    async def list_uploads(self, namespace: str = "") -> builtins.list[Upload]:
        return [upload_of(each, self._io)
                for each in await self._io.call(self.sync.list_uploads, namespace)]

    def map(self, function_or_command: Task, inputs: Items, *, image: str | Image | None = None,
            max_in_flight: int = 8, ordered: bool = True, python: str = "python3",
            **options: Any) -> AsyncGenerator[MapResult, None]:
        """`inputs` may also be asynchronous. After leaving the loop early, call `aclose()`."""
        return self.sync._map(self._operations, function_or_command, image, max_in_flight, python,
                              options).results(inputs, ordered)

    async def build_image(self, image: Image, progress: Callable[[str], object] | None = None, *,
                          namespace: str = "", timeout: float | None = None) -> str:
        """Cancelling the task cancels the build. `progress` is called on the event loop."""
        return await _image_builds.build(self.sync, self._io, image, progress, namespace,
                                         Deadline(timeout))

    async def save_container_image(self, pod: str, container: str | None = None,
                                   namespace: str = "", name: str | None = None) -> str:
        return await self._io.call(self.sync.save_container_image, pod, container, namespace, name)

    def job(self, name: str, namespace: str = "") -> Job:
        return Job(self._operations, name, namespace or self.namespace)

    async def queue(self, name: str, max_running: int | None = None, *,
                    cpu: float | str | None = None, memory: int | str | None = None,
                    resources: Mapping[str, float | str] | None = None,
                    namespace: str = "") -> Queue:
        return Queue(self._io, await self._io.call(functools.partial(
            self.sync.queue, name, max_running, cpu=cpu, memory=memory, resources=resources,
            namespace=namespace)))

    async def serve(self, image: str | Image, command: str | Sequence[str] | None = None, *,
                    port: int, idle: float | None = 600,
                    **options: Unpack[ServeOptions]) -> ServiceAddress:
        return await serve(self.sync, self._io, image, command, port, idle, options)

    async def run_job(self, manifest: Manifest, namespace: str = "",
                      timeout: float | None = None) -> JobResult:
        return await self._operations.run_job(manifest, namespace, Deadline(timeout))

    async def wait_job(self, name: str, namespace: str = "",
                       timeout: float | None = None) -> JobResult:
        return await self._operations.wait_job(name, namespace, Deadline(timeout))

    def wait_jobs(self, names: Iterable[str], namespace: str = "",
                  timeout: float | None = None) -> AsyncGenerator[JobResult, None]:
        return self._operations.wait_jobs([*names], namespace, Deadline(timeout))

    def sandbox(self, image: str | Image, *, name: str | None = None, namespace: str = "",
                env: Mapping[str, str] | None = None, working_dir: str | None = None,
                user: int | str | None = None, cpu: float | str | None = None,
                memory: int | str | None = None, disk: int | str | None = None,
                pids: int | None = 512, network: Network = False, user_namespace: bool = True,
                strict: bool = True, lifetime: float | None = 3600,
                start_timeout: float | None = START_TIMEOUT,
                labels: Mapping[str, str] | None = None,
                pod_patch: Object | None = None,
                files: Mapping[str, UploadInfo] | None = None,
                volumes: Mapping[str, str | os.PathLike[str]] | None = None,
                secrets: Sequence[str] = (), pull_secrets: Sequence[str] = (), gpus: int = 0,
                gpu_resource: str = "nvidia.com/gpu", idle_timeout: float | None = None,
                idle_action: str = "pause") -> OpeningSandbox:
        given = SandboxOptions(
            name=name, namespace=namespace, env=env, working_dir=working_dir, user=user, cpu=cpu,
            memory=memory, disk=disk, pids=pids, network=network, user_namespace=user_namespace,
            strict=strict, lifetime=lifetime, start_timeout=start_timeout, labels=labels,
            pod_patch=pod_patch, files=files, volumes=volumes, secrets=secrets,
            pull_secrets=pull_secrets, gpus=gpus, gpu_resource=gpu_resource,
            idle_timeout=idle_timeout, idle_action=idle_action)
        return OpeningSandbox(self.sync, self._io, functools.partial(
            _sandbox_lifecycle.create, self.sync, self._io, image, given))

    def sandbox_pool(self, image: str | Image, size: int = 4, *, max_idle: float = MAX_IDLE,
                     namespace: str = "", env: Mapping[str, str] | None = None,
                     working_dir: str | None = None, user: int | str | None = None,
                     cpu: float | str | None = None, memory: int | str | None = None,
                     disk: int | str | None = None, pids: int | None = 512,
                     network: Network = False, user_namespace: bool = True, strict: bool = True,
                     lifetime: float | None = 3600, start_timeout: float | None = START_TIMEOUT,
                     labels: Mapping[str, str] | None = None,
                     pod_patch: Object | None = None,
                     files: Mapping[str, UploadInfo] | None = None,
                     volumes: Mapping[str, str | os.PathLike[str]] | None = None,
                     secrets: Sequence[str] = (), pull_secrets: Sequence[str] = (),
                     gpus: int = 0, gpu_resource: str = "nvidia.com/gpu",
                     idle_timeout: float | None = None,
                     idle_action: str = "pause") -> Opening[SandboxPool]:
        given = SandboxOptions(
            namespace=namespace, env=env, working_dir=working_dir, user=user, cpu=cpu,
            memory=memory, disk=disk, pids=pids, network=network, user_namespace=user_namespace,
            strict=strict, lifetime=lifetime, start_timeout=start_timeout, labels=labels,
            pod_patch=pod_patch, files=files, volumes=volumes, secrets=secrets,
            pull_secrets=pull_secrets, gpus=gpus, gpu_resource=gpu_resource,
            idle_timeout=idle_timeout, idle_action=idle_action)

        async def open_pool() -> SandboxPool:
            reference = await _image_builds.reference_of(self.sync, self._io, image, namespace)
            return SandboxPool(await self._io.acquire(
                BlockingPool, self.sync, reference, size, max_idle, given), self._io)

        return Opening(open_pool)

    async def sandboxes(self, labels: str | Mapping[str, str] | None = None,
                        namespace: str = "") -> builtins.list[SandboxInfo]:
        return await self._io.call(self.sync.sandboxes, labels, namespace)

    def find_sandbox(self, name: str, namespace: str = "",
                     timeout: float | None = START_TIMEOUT) -> OpeningSandbox:
        return OpeningSandbox(self.sync, self._io, lambda: _sandbox_lifecycle.find(
            self.sync, self._io, name, namespace or self.namespace, Deadline(timeout)))

    async def logs(self, pod: str, container: str | None = None, namespace: str = "",
                   offset: int = 0) -> bytes:
        return await self._operations.logs(pod, container, namespace, offset)

    def follow_logs(self, pod: str, container: str | None = None, namespace: str = "",
                    offset: int = 0,
                    start_timeout: float | None = 60) -> AsyncGenerator[bytes, None]:
        return self._operations.follow_logs(pod, container, namespace, offset, start_timeout)

    async def exec(self, pod: str, command: str | Sequence[str], container: str | None = None,
                   namespace: str = "", timeout: float | None = None) -> ExecResult:
        return await self._operations.exec(pod, command_words(command), container, namespace,
                                           Deadline(timeout))


def connect(kubeconfig: str | os.PathLike[str] | None = None, context: str | None = None) -> Client:
    """As skiff.connect. Use the result with `async with` or `await`."""
    return Client(functools.partial(client.connect, kubeconfig, context))


class Cluster(Client):
    """An embedded cluster; the arguments are those of skiff.Cluster. Faults, members and the other
    calls that only an embedded cluster has are on `sync`."""

    def __init__(self, data_dir: str | os.PathLike[str] | None = None, nodes: int = 1,
                 runtime: str | extend.Runtime = "linux", listen: str | None = None,
                 verbosity: int = 0, controllers: Iterable[extend.Controller] = (),
                 admission: Iterable[extend.AdmissionHook] = (),
                 runtimes: Iterable[extend.Runtime] = (), clock: str = "real",
                 seed: int | None = None, permute_order: bool = False,
                 controllers_off: Iterable[str] = (), member: Member | None = None,
                 members: int = 1, cluster_cidr: str | None = None,
                 service_cidr: str | None = None, service_node_port_range: str | None = None,
                 cluster_domain: str | None = None,
                 registries: str | os.PathLike[str] | None = None,
                 devices: str | os.PathLike[str] | None = None, direct_routing: bool = False,
                 disable: str | Iterable[str] = (), load_balancer_pool: str | None = None,
                 schedulers: Iterable[scheduling.Scheduler] = (),
                 scheduling_strategy: str | None = None, eviction_hard: str | None = None,
                 datastore: Datastore | None = None,
                 encryption_key_file: str | os.PathLike[str] | None = None,
                 audit: Audit | None = None,
                 lightweight_nodes: bool = False, strict: bool = False,
                 pod_max_pids: int = 0,
                 ingress_exclusive_hosts: bool = False,
                 ingress_trusted_proxies: str | Iterable[str] = (),
                 auto_complete: bool = False, pod_rules: str | os.PathLike[str] | None = None,
                 auto_advance: bool = False, test_api: bool = False,
                 manifest_dir: str | os.PathLike[str] | None = None,
                 backup_config: str | os.PathLike[str] | None = None,
                 authentication_config: str | os.PathLike[str] | None = None,
                 ipv6_routed: bool = False, **options: Any) -> None:
        super().__init__(functools.partial(cluster.Cluster, **arguments(locals())))

    async def close(self, stop_pods: bool = True, timeout: float | None = None) -> None:
        """As skiff.Cluster.close. Cancelling the call, as Ctrl-C does, kills the pods."""
        if self._sync is None:
            return await self._close(None)
        opened = self.sync
        try:
            await self._close(functools.partial(opened.close, stop_pods, timeout))
        except asyncio.CancelledError:
            asyncio.get_running_loop().run_in_executor(None, opened.close, stop_pods, 0)
            raise

    @property
    def sync(self) -> cluster.Cluster:
        opened = super().sync
        assert isinstance(opened, cluster.Cluster)
        return opened

    @property
    def url(self) -> str:
        return self.sync.url

    @property
    def kubeconfig(self) -> str:
        return self.sync.kubeconfig

    def host_limitations(self) -> builtins.list[HostLimitation]:
        return self.sync.host_limitations()

    def as_user(self, name: str, groups: Iterable[str] = ()) -> Client:
        """As skiff.Cluster.as_user. Use the result with `async with` or `await`."""
        return Client(functools.partial(self.sync.as_user, name, groups))

    async def load_image(self, path: str | os.PathLike[str]) -> builtins.list[str]:
        return await self._io.call(self.sync.load_image, path)

    async def list_images(self) -> builtins.list[ImageInfo]:
        return await self._io.call(self.sync.list_images)

    async def remove_image(self, reference: str) -> None:
        await self._io.call(self.sync.remove_image, reference)

    async def create_backup(self) -> Backup:
        return await self._io.call(self.sync.create_backup)

    async def restore_claim(self, claim: str, name: str | None = None, *,
                            config: str | os.PathLike[str] | None = None,
                            directory: str | os.PathLike[str] | None = None) -> RestoredClaim:
        return await self._io.call(functools.partial(self.sync.restore_claim, claim, name,
                                                     config=config, directory=directory))

    async def publish_metric(self, name: str, value: float, namespace: str = "default",
                             labels: Mapping[str, str] | None = None,
                             object: str | None = None) -> None:
        await self._io.call(self.sync.publish_metric, name, value, namespace, labels, object)

    async def advance(self, seconds: float) -> None:
        await self._io.call(self.sync.advance, seconds)

    async def settle(self, timeout: float | None = 60) -> None:
        await self._io.call(self.sync.settle, timeout)
