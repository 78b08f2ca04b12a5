"""Creates, finds and deletes the pods of sandboxes, for every backend and both calling styles."""
from __future__ import annotations

import contextlib
import ctypes
import json
import os
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, TypedDict

from . import errors
from ._arguments import text
from ._backend import Object, failure, name_selector
from ._image_builds import reference_of
from ._io import IO
from ._library import Deadline, lib, take
from ._operations import Operations
from ._sandbox_library import manifest, milliseconds, options
from .files import UploadInfo
from .images import Image
from .network import Network, network_json
from .sandbox_results import SandboxInfo

if TYPE_CHECKING:
    from .client import Client

START_TIMEOUT = 300
_DELETE_TIMEOUT = 60


class SandboxOptions(TypedDict, total=False):
    """The keyword arguments of Client.sandbox."""

    name: str | None
    namespace: str
    env: Mapping[str, str] | None
    working_dir: str | None
    user: int | str | None
    cpu: float | str | None
    memory: int | str | None
    disk: int | str | None
    pids: int | None
    network: Network
    user_namespace: bool
    strict: bool
    lifetime: float | None
    start_timeout: float | None
    labels: Mapping[str, str] | None
    pod_patch: Object | None
    files: Mapping[str, UploadInfo] | None
    volumes: Mapping[str, str | os.PathLike[str]] | None
    secrets: Sequence[str]
    pull_secrets: Sequence[str]
    gpus: int
    gpu_resource: str
    idle_timeout: float | None
    idle_action: str


def id_of(pod: Object) -> str:
    """Returns what identifies a sandbox, whose pod is replaced when it stops."""
    meta = pod["metadata"]
    return str(meta.get("annotations", {}).get("skiff.dev/sandbox-id", meta["uid"]))


def names_of(names: Sequence[str] | None) -> list[str]:
    return [names] if isinstance(names, str) else list(names or ())


def _uploads(client: Client, files: Mapping[str, UploadInfo]) -> Object:
    for path, upload in files.items():
        if not isinstance(upload, UploadInfo):
            raise TypeError(f"files[{path!r}]: want an upload, not {type(upload).__name__}; use "
                            "`upload` first, or the sandbox's write_file or copy_in")
    # The pod names only the content, so a deleted upload is noticed here.
    return {os.fspath(path): client.find_upload(upload.name, upload.namespace)._json()
            for path, upload in files.items()}


def encode(client: Client, given: SandboxOptions, namespace: str | None = None) -> bytes:
    if unknown := given.keys() - SandboxOptions.__annotations__.keys():
        raise TypeError(f"sandbox() got an unexpected keyword argument {min(unknown)!r}")
    network = given.get("network")
    return options(
        name=given.get("name"), env=dict(given.get("env") or {}),
        labels=dict(given.get("labels") or {}), workingDir=given.get("working_dir"),
        user=given.get("user"), cpu=given.get("cpu"), memory=given.get("memory"),
        disk=given.get("disk"), pids=(given["pids"] or 0) if "pids" in given else None,
        network=None if network is None else network_json(network),
        userNamespace=given.get("user_namespace"),
        volumes={str(path): str(source) for path, source in (given.get("volumes") or {}).items()},
        secrets=names_of(given.get("secrets")), pullSecrets=names_of(given.get("pull_secrets")),
        gpus=given.get("gpus"), gpuResource=given.get("gpu_resource"),
        idleTimeoutMs=milliseconds(given.get("idle_timeout")), idleAction=given.get("idle_action"),
        strict=given.get("strict"), podPatch=given.get("pod_patch"),
        files=_uploads(client, given.get("files") or {}), namespace=namespace,
        lifetimeMs=milliseconds(given["lifetime"]) if "lifetime" in given else None,
        startTimeoutMs=milliseconds(given.get("start_timeout", START_TIMEOUT)))


class _NewPod:
    """Closing it deletes the pod, which is how IO.acquire cleans up after a cancelled task."""

    def __init__(self, client: Client, image: str, given: SandboxOptions) -> None:
        self._client = client
        self.namespace = given.get("namespace") or client.namespace
        pod = manifest(text(image), encode(client, given, self.namespace),
                       portable=not client._is_skiff())
        self.name: str = client.create(pod, self.namespace)["metadata"]["name"]

    def close(self) -> None:
        with contextlib.suppress(errors.SkiffError):
            self._client.delete("pods", self.name, self.namespace, grace=0)


async def create(client: Client, io: IO, image: str | Image, given: SandboxOptions) -> Object:
    """Returns the pod once it runs. A failure leaves no pod."""
    image = await reference_of(client, io, image, given.get("namespace") or "")
    deadline = Deadline(given.get("start_timeout", START_TIMEOUT))
    new = await io.acquire(_NewPod, client, image, given)
    try:
        return await find(client, io, new.name, new.namespace, deadline)
    except BaseException:
        await io.call(new.close)
        raise


async def find(client: Client, io: IO, name: str, namespace: str, deadline: Deadline) -> Object:
    """Returns the pod once it runs, or if it is stopped."""
    return await Operations(client, io).sandbox_pod(name, namespace, deadline)


def select(client: Client, labels: str | Mapping[str, str] | None,
           namespace: str) -> list[SandboxInfo]:
    if isinstance(labels, Mapping):
        for value in (*labels, *labels.values()):
            if "," in value:  # It would begin another requirement.
                raise errors.InvalidError(f"{value!r} is not a label's key or value")
        labels = ",".join(f"{key}={value}" for key, value in labels.items())
    out = ctypes.c_void_p()
    client._call(lib.skiff_sandbox_list, text(namespace), text(labels), ctypes.byref(out))
    return [SandboxInfo(each["name"], each["namespace"], each["state"], each["detail"],
                        each["image"], each["labels"], each["createdMs"] / 1000)
            for each in json.loads(take(out))]


async def terminate(client: Client, io: IO, name: str, namespace: str, sandbox_id: str) -> None:
    """Deletes the pod, unless it is another sandbox's by now, and waits until it is gone."""
    deadline = Deadline(_DELETE_TIMEOUT)
    with await io.open(client.watch, "pods", namespace, None, name_selector(name)) as changes:
        try:
            if id_of(await io.call(client.get, "pods", name, namespace)) != sandbox_id:
                return
        except errors.NotFoundError:
            return
        await io.call(client.delete, "pods", name, namespace)
        while (event := await io.next(changes, deadline.left())) is not None:
            if event.type == "DELETED":
                return
    raise failure(errors.TimeoutError, 504, "Timeout",
                  f"timed out waiting for the node of sandbox {name} to stop it")
