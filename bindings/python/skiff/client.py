"""The blocking calls that an embedded Cluster and a Connection have in common."""
from __future__ import annotations

import builtins
import io
import os
from abc import abstractmethod
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from . import _image_builds, _run, _sandbox_lifecycle, errors
from ._arguments import Manifest, Manifests, text
from ._backend import Backend, Object
from ._io import IO, complete, iterate
from ._library import Deadline, lib
from ._manifests import command_words, files_of, read_file
from ._operations import Operations
from ._run import Content, Uploadable
from ._sandbox_lifecycle import START_TIMEOUT, SandboxOptions
from ._transfer import Progress
from .files import OutputRef, SavedOutputs, Upload, UploadInfo, ask, open_output, upload_of
from .images import Image
from .network import Network, Refusals
from .queues import Queue
from .results import ExecResult, JobOutput, JobResult, MapResult, Response
from .sandbox import Sandbox
from .sandbox_pool import MAX_IDLE, SandboxPool
from .sandbox_results import SandboxInfo
from .serve import ServeOptions, ServiceAddress, serve

if TYPE_CHECKING:
    from typing_extensions import Self, Unpack

    from ._map import Items, Map, Task
    from .connection import Connection


class Job:
    """A handle to a Job, from `run` or `job`. It holds only the name, so any thread or process can
    have a handle to the same Job. On a virtual clock, wait, result and cancel let time pass."""

    def __init__(self, operations: Operations, name: str, namespace: str) -> None:
        self._operations = operations
        self.name = name
        self.namespace = namespace

    def __repr__(self) -> str:
        return f"<skiff.Job {self.namespace}/{self.name}>"

    def poll(self) -> JobResult | None:
        """Returns the result, or None if the Job has not ended."""
        return complete(self._operations.poll_job(self.name, self.namespace))

    def wait(self, timeout: float | None = None) -> JobResult:
        """Waits for the Job to end. After a TimeoutError the Job continues."""
        return complete(self._operations.finish_job(self.name, self.namespace, Deadline(timeout)))

    def result(self, timeout: float | None = None, *, logs: bool = True) -> JobOutput:
        """As wait, and also reads the log and up to 32 MiB of the output files of the last
        container. `logs=False` leaves the log out."""
        return complete(self._operations.job_output(self.name, self.namespace, Deadline(timeout),
                                                    logs))

    def cancel(self, timeout: float | None = None) -> JobResult:
        """Stops the Job's pods and waits until they have ended. The result has the reason
        "Cancelled", unless the Job had already ended."""
        return complete(self._operations.cancel_job(self.name, self.namespace, Deadline(timeout)))

    def logs(self, container: str | None = None, offset: int = 0) -> bytes:
        """Returns the log of the newest pod that has started; b"" if there is none."""
        return complete(self._operations.job_logs(self.name, container, self.namespace, offset))

    def follow_logs(self, container: str | None = None, offset: int = 0,
                    start_timeout: float | None = None) -> Iterator[bytes]:
        """Waits for a pod to start, and yields its log until the container ends."""
        return iterate(self._operations.follow_logs(f"jobs.batch/{self.name}", container,
                                                    self.namespace, offset, start_timeout))

    def refusals(self) -> Refusals:
        """Returns what the egress rules have refused the Job so far, also after its end."""
        return complete(_run.refusals(self._operations.backend, IO(), self.name, self.namespace))

    def output(self, path: str | os.PathLike[str]) -> OutputRef:
        """Names a file or directory among the outputs, for the `files` or `stdin` of another Job.
        That Job waits for this one, and fails if this one fails."""
        return OutputRef(self.name, self.namespace, os.fspath(path))

    def save_outputs(self, directory: str | os.PathLike[str], *,
                     progress: Progress = None) -> SavedOutputs:
        """Copies the outputs into `directory`, which is created. Raises ConflictError if the Job
        has not ended. `progress` is as in Client.upload."""
        return complete(_run.save_outputs(self._operations.backend, IO(), self.name, self.namespace,
                                          directory, progress))

    def open(self, path: str | os.PathLike[str]) -> io.BufferedReader:
        """Opens one output file of any size. Raises ConflictError if the Job has not ended, and
        NotFoundError with the cause if there is no such output. Seeking back reads it again."""
        return open_output(self._operations.backend, self.name, self.namespace, path)

    def delete(self) -> None:
        """Deletes the Job with its pods, log and files, and does not wait for its pods to stop."""
        self._operations.delete_job(self.name, self.namespace)


class Client(Backend):
    """The type of both Cluster and Connection. Timeouts are in seconds, and None means no limit.
    An empty namespace stands for `self.namespace`."""

    @property
    def _operations(self) -> Operations:
        return Operations(self, IO())

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @abstractmethod
    def close(self) -> None: ...

    @abstractmethod
    def update(self, manifest: Manifest, namespace: str = "") -> Object: ...

    @abstractmethod
    def update_status(self, manifest: Manifest, namespace: str = "") -> Object: ...

    @abstractmethod
    def _apply(self, manifest: Manifest, namespace: str) -> builtins.list[dict[str, str]]: ...

    @abstractmethod
    def _scale(self, kind: str, name: str, replicas: int, namespace: str) -> None: ...

    @abstractmethod
    def _queue_status(self, name: str, namespace: str) -> Object: ...

    @abstractmethod
    def _queue_position(self, name: str, job: str, namespace: str) -> int: ...

    @abstractmethod
    def _open_sandbox(self, pod: Object) -> Sandbox: ...

    def _is_skiff(self) -> bool:
        return True

    def request(self, method: str, path: str, body: Any = None, *, content_type: str | None = None,
                timeout: float | None = 70) -> Response:
        """Sends one request to the Kubernetes API, for whatever has no method. `path` includes the
        encoded query. A body that is neither bytes nor a str is sent as JSON, for PATCH as a merge
        patch. Every response is returned, whatever its status."""
        raise errors.UnsupportedError("this client takes no general requests")

    def apply(self, manifest: Manifests, namespace: str = "") -> builtins.list[dict[str, str]]:
        """As `kubectl apply`. Takes YAML or JSON text, dicts, model objects of the `kubernetes`
        package, or the paths of files and directories. A str is a path if it is one line that ends
        in .yaml, .yml or .json. Returns the kind, namespace, name and outcome of each object."""
        files = files_of(manifest)
        if files is None:
            return self._apply(manifest, namespace)  # type: ignore[arg-type]
        applied = []
        for file, content in [(file, read_file(file)) for file in files]:
            try:
                applied += self._apply(content, namespace)
            except errors.SkiffError as error:
                raise type(error)(f"{file}: {error}", error.status) from None
        return applied

    def scale(self, kind: str, name: str, replicas: int, namespace: str = "") -> None:
        """Sets the number of replicas, and does not wait for the pods."""
        if isinstance(replicas, bool) or not isinstance(replicas, int):
            raise TypeError(f"replicas: want an int, not {type(replicas).__name__}")
        if replicas < 0:
            raise errors.InvalidError(f"cannot scale {kind}/{name} to {replicas} replicas")
        self._scale(kind, name, replicas, namespace)

    def wait(self, kind: str, name: str, condition: str, namespace: str = "",
             timeout: float | None = None) -> None:
        """Waits for "condition=Ready", "create", "delete" or "jsonpath={.status.phase}=Running"."""
        complete(self._operations.wait(kind, name, condition, namespace, Deadline(timeout)))

    def run(self, image: str | Image | None, command: str | Sequence[str] | None = None, *,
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
        """Creates a Job that runs one container, and returns without waiting. docs/run.md
        describes every argument. An Image is built first, which `timeout` does not count.

        Without an image, the command is a program of the node (the runtime class `process`). A str
        command is passed to `sh -c`. `cpu` (cores) and `memory` (bytes, or "512Mi") are both
        request and limit. `timeout` includes the wait for a node, and `run_timeout` counts only the
        time in which the container runs. `annotations` are the pod's.

        `files` maps paths in the container to bytes, text, the Paths of files or trees, binary
        streams, uploads, or other Jobs' outputs; `stdin` is one such. `outputs` names the files and
        directories to keep. `progress` is as in `upload`."""
        options = _run.keywords(locals())
        image = complete(_image_builds.reference_of(self, IO(), image, namespace))
        return self.job(complete(_run.submit(self, IO(), image, command, options)), namespace)

    def upload(self, path_or_stream: Uploadable, *, name: str | None = None,
               ttl: float | None = None, namespace: str = "", progress: Progress = None) -> Upload:
        """Stores a file, a tree, a binary stream or bytes for many Jobs and sandboxes; a str is a
        path. It stays until it is deleted, or for `ttl` seconds. Repeating an upload under its
        `name` returns the same handle, and raises AlreadyExistsError for other content.

        `progress` gets the bytes so far and the total, which is None while it is unknown. By
        default a slow transfer has a bar if standard error is a terminal; False turns that off.
        Ctrl-C ends the transfer, and so does an exception from the stream or from `progress`."""
        return complete(_run.upload(self, IO(), path_or_stream, name, ttl, namespace, progress))

    def find_upload(self, name: str, namespace: str = "") -> Upload:
        """Raises NotFoundError if there is none."""
        return upload_of(self, ask(self, lib.skiff_upload_find, text(namespace or self.namespace),
                                   text(name)))

    def list_uploads(self, namespace: str = "") -> builtins.list[Upload]:
        """Returns the uploads of one namespace, sorted by name."""
        return [upload_of(self, each)
                for each in ask(self, lib.skiff_upload_list, text(namespace or self.namespace))]

    def map(self, function_or_command: Task, inputs: Items, *, image: str | Image | None = None,
            max_in_flight: int = 8, ordered: bool = True, python: str = "python3",
            **options: Any) -> Generator[MapResult, None, None]:
        """Runs a Job for each item, and yields a MapResult for each; a failed item does not end
        it. It reads at most `max_in_flight` items ahead of the results that were taken. `options`
        are those of `run`. Closing the generator deletes the Jobs that are left.

        A function is called with the item by `python`, which must have this program's version. A
        command gets bytes, an upload or a Job's output as stdin, a mapping as input files, and any
        other item as arguments. All items get `files` and `stdin`."""
        if not isinstance(inputs, Iterable):
            raise TypeError(f"inputs: want an iterable, not {type(inputs).__name__}")
        return iterate(self._map(self._operations, function_or_command, image, max_in_flight,
                                 python, options).results(inputs, ordered))

    def _map(self, *arguments: Any) -> Map:
        from ._map import Map  # pickle and dis would slow down `import skiff`.

        return Map(self, *arguments)

    def build_image(self, image: Image, progress: Callable[[str], object] | None = None, *,
                    namespace: str = "", timeout: float | None = None) -> str:
        """Builds the steps that are not cached, and returns a reference that pods can use.

        `progress`, such as `print`, gets each line: the steps, pulls and the output of commands.
        Without it they go to the logger "skiff.images". A failed step raises ImageBuildError. A
        timeout or an exception cancels the build; finished steps stay cached."""
        return complete(_image_builds.build(self, IO(), image, progress, namespace,
                                            Deadline(timeout)))

    def save_container_image(self, pod: str, container: str | None = None, namespace: str = "",
                             name: str | None = None) -> str:
        """Saves a container's files, without its volumes, as an image that every node can run, and
        returns its reference. A pod that has ended needs the annotation skiff.dev/keep-files:
        "true". Without `name`, the reference is derived from the content."""
        return self._save_container(pod, container, namespace, name)

    def job(self, name: str, namespace: str = "") -> Job:
        """Returns a handle to a Job. The handle's methods raise NotFoundError if there is none."""
        return Job(self._operations, name, namespace or self.namespace)

    def queue(self, name: str, max_running: int | None = None, *, cpu: float | str | None = None,
              memory: int | str | None = None, resources: Mapping[str, float | str] | None = None,
              namespace: str = "") -> Queue:
        """Returns a handle to a queue. With any limit, creates it or replaces all its limits.

        `max_running` limits the number of running Jobs. `cpu`, `memory` and `resources`, such as
        {"nvidia.com/gpu": 2}, limit what they request together."""
        queue = Queue(self, name, namespace or self.namespace)
        if any(limit is not None for limit in (max_running, cpu, memory, resources)):
            queue._define(max_running, cpu, memory, resources)
        return queue

    def serve(self, image: str | Image, command: str | Sequence[str] | None = None, *, port: int,
              idle: float | None = 600, **options: Unpack[ServeOptions]) -> ServiceAddress:
        """Serves a program that listens on `port`, and returns its address once it does. After
        `idle` seconds without a connection its pods end, and the next connection starts them.

        A call with the same `name` updates it; `delete("service", name)` removes it. The other
        options are `namespace`, `replicas`, `start_timeout`, and as in `run` `env`, `labels`,
        `cpu`, `memory`, `volumes`, `secrets` and `pull_secrets`."""
        return complete(serve(self, IO(), image, command, port, idle, options))

    def run_job(self, manifest: Manifest, namespace: str = "",
                timeout: float | None = None) -> JobResult:
        """Creates a Job and waits for it to end; on a virtual clock, lets time pass, and simulated
        containers end at once unless the Job has a run-seconds annotation or an
        activeDeadlineSeconds. The Job stays, with its pods and their logs."""
        return complete(self._operations.run_job(manifest, namespace, Deadline(timeout)))

    def wait_job(self, name: str, namespace: str = "", timeout: float | None = None) -> JobResult:
        """Waits until a Job has completed or failed; either is a result."""
        return complete(self._operations.wait_job(name, namespace, Deadline(timeout)))

    def wait_jobs(self, names: Iterable[str], namespace: str = "",
                  timeout: float | None = None) -> Iterator[JobResult]:
        """Yields the results of many Jobs as they end. `timeout` is for all of them and counts from
        this call. Raises NotFoundError for a Job that does not exist."""
        return iterate(self._operations.wait_jobs([*names], namespace, Deadline(timeout)))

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
                idle_action: str = "pause") -> Sandbox:
        """Creates a pod for untrusted code, and waits until it runs. It ends with `terminate`, or
        by itself after `lifetime` seconds. Memory and disk are limited to 1Gi unless they are
        given. With `strict` it does not start where the host cannot enforce all of this.
        `files` maps paths to uploads, of which the sandbox may change its own copy.
        `network`, `volumes`, `secrets`, `pull_secrets` and `gpus` are as in `run`.
        After `idle_timeout` seconds without a call it is paused, or stopped if `idle_action` is
        "stop", and the next call resumes it."""
        given = SandboxOptions(
            name=name, namespace=namespace, env=env, working_dir=working_dir, user=user, cpu=cpu,
            memory=memory, disk=disk, pids=pids, network=network, user_namespace=user_namespace,
            strict=strict, lifetime=lifetime, start_timeout=start_timeout, labels=labels,
            pod_patch=pod_patch, files=files, volumes=volumes, secrets=secrets,
            pull_secrets=pull_secrets, gpus=gpus, gpu_resource=gpu_resource,
            idle_timeout=idle_timeout, idle_action=idle_action)
        return self._open_sandbox(complete(_sandbox_lifecycle.create(self, IO(), image, given)))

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
                     idle_action: str = "pause") -> SandboxPool:
        """Begins to keep `size` sandboxes started, for SandboxPool.acquire. One that has waited for
        `max_idle` seconds is replaced. The other options are those of `sandbox`."""
        given = SandboxOptions(
            namespace=namespace, env=env, working_dir=working_dir, user=user, cpu=cpu,
            memory=memory, disk=disk, pids=pids, network=network, user_namespace=user_namespace,
            strict=strict, lifetime=lifetime, start_timeout=start_timeout, labels=labels,
            pod_patch=pod_patch, files=files, volumes=volumes, secrets=secrets,
            pull_secrets=pull_secrets, gpus=gpus, gpu_resource=gpu_resource,
            idle_timeout=idle_timeout, idle_action=idle_action)
        image = complete(_image_builds.reference_of(self, IO(), image, namespace))
        return SandboxPool(self, image, size, max_idle, given)

    def sandboxes(self, labels: str | Mapping[str, str] | None = None,
                  namespace: str = "") -> builtins.list[SandboxInfo]:
        """Returns the sandboxes that have these labels, or match this selector, in every state."""
        return _sandbox_lifecycle.select(self, labels, namespace or self.namespace)

    def find_sandbox(self, name: str, namespace: str = "",
                     timeout: float | None = START_TIMEOUT) -> Sandbox:
        """Returns a running or stopped sandbox, and waits for one that is starting. Raises
        NotFoundError, or SandboxEndedError with the cause."""
        return self._open_sandbox(complete(_sandbox_lifecycle.find(
            self, IO(), name, namespace or self.namespace, Deadline(timeout))))

    def logs(self, pod: str, container: str | None = None, namespace: str = "",
             offset: int = 0) -> bytes:
        """Returns what a container has written so far, from byte `offset`. `pod` is a pod's name,
        or KIND/NAME such as "job/train" for the newest pod of a workload."""
        return complete(self._operations.logs(pod, container, namespace, offset))

    def follow_logs(self, pod: str, container: str | None = None, namespace: str = "",
                    offset: int = 0, start_timeout: float | None = 60) -> Iterator[bytes]:
        """Yields the log until the container ends, and resumes a broken stream at the same byte.
        A container that has not started gets `start_timeout` seconds; the error then says why."""
        return iterate(self._operations.follow_logs(pod, container, namespace, offset,
                                                    start_timeout))

    def exec(self, pod: str, command: str | Sequence[str], container: str | None = None,
             namespace: str = "", timeout: float | None = None) -> ExecResult:
        """Runs a command in a running container, without input, and waits for it. `pod` is as in
        `logs`, and a str command is passed to `sh -c`."""
        return complete(self._operations.exec(pod, command_words(command), container, namespace,
                                              Deadline(timeout)))


def connect(kubeconfig: str | os.PathLike[str] | None = None,
            context: str | None = None) -> Connection:
    """Connects to a running cluster, Skiff or any other Kubernetes.

    `kubeconfig` is a path or the text of a kubeconfig. The default is $KUBECONFIG, then
    ~/.kube/config with ~/.kube/skiff, then the service account of the pod that this runs in."""
    from .connection import Connection  # It imports this module.

    return Connection(kubeconfig, context)
