"""Submits the Job of `run`, and reads its cause of failure and its output files.

The library checks the options and plans the requests (skiff_job_plan), so that this module only
sends them, to an embedded cluster or a connected one.
"""
from __future__ import annotations

import base64
import contextlib
import ctypes
import json
import math
import os
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import IO, Any, Union

from . import errors
from ._arguments import text
from ._backend import Backend, Object, container_statuses
from ._library import lib, take
from ._manifests import command_words
from .results import ContainerResult, JobResult

MAX_INPUT_BYTES = 32 << 20
JOBS = "jobs.batch"
RUN = "skiff.dev/run"
IMAGE_ERROR = "skiff.dev/image-error"
Content = Union[bytes, str, os.PathLike[str], IO[bytes]]

_MAX_FILES = 10000
_UPLOADING = "skiff.dev/run-uploading"
_OPTION_NAMES = {"timeout": "timeoutMs", "run_timeout": "runTimeoutMs", "ttl": "ttlMs",
                 "pull_secrets": "pullSecrets", "gpu_resource": "gpuResource",
                 "user_namespace": "userNamespace", "queue_user": "queueUser"}


class _Input(ctypes.Structure):
    _fields_ = (("path", ctypes.c_char_p), ("data", ctypes.c_char_p), ("size", ctypes.c_size_t))


def _call(function: Any, *arguments: Any) -> bytes:
    out, error = ctypes.c_void_p(), ctypes.c_void_p()
    errors.check(function(*arguments, ctypes.byref(out), ctypes.byref(error)), error)
    return take(out)


def _expand(path: str, content: Content) -> Iterator[tuple[str, Content]]:
    """Yields a file, or the files below a directory."""
    if not isinstance(content, os.PathLike) or not os.path.isdir(content):
        yield path, content
        return
    for child in sorted(Path(content).iterdir()):
        if child.is_symlink() or not (child.is_file() or child.is_dir()):
            raise errors.InvalidError(f"cannot run a Job: the input {child} is a symbolic link or "
                                      "a special file")
        yield from _expand(f"{path}/{child.name}", child)


def _read(content: Content, most: int) -> bytes:
    if isinstance(content, str):
        return content.encode()
    if isinstance(content, (bytes, bytearray, memoryview)):
        return bytes(content)
    if isinstance(content, os.PathLike):
        with open(content, "rb") as file:
            return file.read(most)
    if not hasattr(content, "read"):
        raise TypeError("an input must be bytes, str, a Path or a binary file, not "
                        + type(content).__name__)
    data = bytearray()
    while len(data) < most and (piece := content.read(most - len(data))):
        data += piece
    return bytes(data)


def read_inputs(files: Mapping[str, Content] | None,
                stdin: Content | None) -> list[tuple[str | None, bytes]]:
    """Returns paths (None for stdin) and contents. Stops just past a limit, for the library to
    report it."""
    def sources() -> Iterator[tuple[str | None, Content]]:
        if stdin is not None:
            yield None, stdin
        for path, content in (files or {}).items():
            yield from _expand(os.fspath(path), content)

    inputs, left = [], MAX_INPUT_BYTES + 1
    try:
        for path, content in sources():
            inputs.append((path, _read(content, left)))
            left -= len(inputs[-1][1])
            if left <= 0 or len(inputs) > _MAX_FILES + 1:
                break
    except OSError as error:
        classes = {FileNotFoundError: errors.NotFoundError, PermissionError: errors.ForbiddenError}
        raise classes.get(type(error), errors.InvalidError)(
            f"cannot run a Job: cannot read an input: {error}") from None
    return inputs


def keywords(arguments: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the keyword arguments among the `locals()` with which `run` begins."""
    return {name: value for name, value in arguments.items()
            if name not in ("self", "image", "command")}


def as_list(paths: Any) -> list[str]:
    """Takes one path or name, or several."""
    several: Any = [paths] if isinstance(paths, (str, os.PathLike)) else paths
    return [os.fspath(path) for path in several]


def _json_option(name: str, value: Any) -> Any:
    if name in ("timeout", "run_timeout", "ttl"):
        if math.isnan(value):
            raise errors.InvalidError(f"cannot run a Job: {name} is nan; it must be above 0")
        return max(-1e15, min(1e15, value * 1000))
    if name in ("cpu", "memory", "disk", "user", "workdir"):
        return str(value)
    if name in ("env", "volumes"):
        return {str(key): str(each) for key, each in value.items()}
    if name in ("outputs", "secrets", "pull_secrets"):
        return as_list(value)
    return dict(value) if isinstance(value, Mapping) else value


def plan(backend: Backend, image: str | None, command: str | Sequence[str] | None,
         options: Mapping[str, Any]) -> list[bytes]:
    """Returns the requests for the keyword arguments of `run`."""
    words = command_words(command) if command else []
    settings = {_OPTION_NAMES.get(name, name): _json_option(name, value)
                for name, value in options.items()
                if value is not None and name not in ("files", "stdin", "namespace")}
    inputs = [_Input(text(path), data, len(data))
              for path, data in read_inputs(options.get("files"), options.get("stdin"))]
    return _call(lib.skiff_job_plan, text(backend._run_target()), text(image),
                 (ctypes.c_char_p * (len(words) + 1))(*map(text, words), None),
                 json.dumps(settings).encode(), (_Input * len(inputs))(*inputs),
                 len(inputs)).split(b"\n")


def _store_inputs_and_start(backend: Backend, requests: list[bytes], meta: Object) -> None:
    for secret in requests[1:-1]:
        with contextlib.suppress(errors.AlreadyExistsError):
            backend.create(secret.replace(b"${JOB_NAME}", meta["name"].encode())
                           .replace(b"${JOB_UID}", meta["uid"].encode()), meta["namespace"])
    backend.patch(JOBS, meta["name"], json.loads(requests[-1]), meta["namespace"])


def _resume_upload(backend: Backend, requests: list[bytes], namespace: str) -> None:
    """Completes an existing Job whose creator died while it sent the same requests."""
    wanted = json.loads(requests[0])["metadata"]
    if len(requests) == 1 or "name" not in wanted:
        return
    with contextlib.suppress(errors.NotFoundError):
        meta = backend.get(JOBS, wanted["name"], namespace)["metadata"]
        if meta.get("annotations", {}).get(_UPLOADING) == wanted["annotations"][_UPLOADING]:
            _store_inputs_and_start(backend, requests, meta)


def submit(backend: Backend, requests: list[bytes], namespace: str) -> Object:
    """Sends the requests of `plan`, and returns the metadata of the Job."""
    try:
        meta: Object = backend.create(requests[0], namespace)["metadata"]
    except errors.AlreadyExistsError:
        _resume_upload(backend, requests, namespace)
        raise
    name = meta["name"]
    if len(requests) == 1:
        return meta
    try:
        _store_inputs_and_start(backend, requests, meta)
    except BaseException:
        with contextlib.suppress(errors.SkiffError):
            backend.delete(JOBS, name, namespace)
        raise
    return meta


def pod_annotations(job: Object) -> dict[str, str]:
    annotations: dict[str, str] = job["spec"]["template"].get("metadata", {}).get("annotations", {})
    return annotations


def explain_failure(job: Object, pods: list[Object], result: JobResult) -> None:
    """Sets the cause of a failed Job's result, and its message if there is a better one."""
    failed = [pod for pod in pods if pod.get("status", {}).get("phase") != "Succeeded"]
    found = json.loads(_call(lib.skiff_job_explain, json.dumps(job).encode(),
                             json.dumps(failed[-1]).encode() if failed else None,
                             text(result.reason)))
    result.cause, result.message = found["cause"], found["message"] or result.message


def last_container(result: JobResult) -> ContainerResult | None:
    """Returns the container whose log and files belong to the result; None if its pod is gone."""
    if result.succeeded and all(each.exit_code != 0 for each in result.containers):
        return None
    return result.containers[-1] if result.containers else None


def _last_bundle(backend: Backend, meta: Object, result: JobResult) -> bytes:
    """Returns the outputs of the last attempt; b"" if some of its Secrets are missing."""
    last, listed = last_container(result), {each.pod for each in result.containers}
    attempts: dict[int, dict[int, Object]] = {}
    for secret in backend.list("secrets", meta["namespace"], f"skiff.dev/output-of={meta['uid']}"):
        about = secret["metadata"]
        pod = about["annotations"]["skiff.dev/pod"]
        if pod != last.pod if last else pod in listed:
            continue
        parts = attempts.setdefault(int(about["annotations"]["skiff.dev/ended"]), {})
        parts[int(about["name"].rpartition("-")[2])] = secret
    parts = attempts[max(attempts)] if attempts else {}
    if any(secret["metadata"]["annotations"]["skiff.dev/parts"] != str(len(parts))
           for secret in parts.values()):
        return b""
    return b"".join(base64.b64decode(parts[number]["data"]["data"]) for number in sorted(parts))


def read_outputs(backend: Backend, result: JobResult,
                 namespace: str) -> tuple[dict[str, bytes], dict[str, str]]:
    """Returns the output files of a finished Job, and why the other outputs were not returned.
    src/client/run_protocol.h has the format."""
    name = result.name
    try:
        job = backend.get(JOBS, name, namespace)
    except errors.NotFoundError:  # Its TTL has passed.
        return {}, {".": "the Job was deleted before any outputs were read"}
    paths = json.loads(pod_annotations(job).get("skiff.dev/run-outputs", "[]"))
    bundle = _last_bundle(backend, job["metadata"], result) if paths else b""
    if not bundle:
        return {}, {path.removesuffix("/"): "no pod has stored it" for path in paths}
    files, problems = {}, {}
    at = bundle.index(b"\n") + 1
    for entry in json.loads(bundle[:at]):
        if "error" in entry:
            problems[entry["path"]] = entry["error"]
        else:
            files[entry["path"]] = bundle[at:at + entry["size"]]
            at += entry["size"]
    if at != len(bundle):
        raise errors.DataLossError(f"cannot read the outputs of job/{name}: they are damaged")
    if result.cause == "PodLost" and result.containers:
        problems.update(dict.fromkeys(files, "it may be incomplete: the pod was lost"))
    return files, problems


def stop_jobs_without_image(backend: Backend, jobs: Mapping[str, Object]) -> None:
    """Fails those Jobs of `run`, given as metadata by UID, whose image can never be pulled. Only
    Skiff's kubelet does that by itself."""
    for namespace in {meta["namespace"] for meta in jobs.values()}:
        for pod in backend.list("pods", namespace, None, "status.phase=Pending"):
            meta = pod["metadata"]
            job = jobs.get(meta.get("labels", {}).get("batch.kubernetes.io/controller-uid", ""))
            if job is None or RUN not in meta.get("annotations", {}):
                continue
            for status in container_statuses(pod):
                waiting = status.get("state", {}).get("waiting", {})
                reason, message = waiting.get("reason", ""), waiting.get("message", "")
                if reason in ("InvalidImageName", "ErrImageNeverPull") or "Image" in reason and any(
                        phrase in message for phrase in
                        (": not found", "manifest unknown", "access denied", "no match for")):
                    why = f"the image \"{status['image']}\" is unavailable: {reason}: {message}"
                    backend.patch(JOBS, job["name"], {
                        "metadata": {"annotations": {IMAGE_ERROR: why}},
                        "spec": {"activeDeadlineSeconds": 0}}, namespace)
