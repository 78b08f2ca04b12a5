"""Converts the arguments of `run` for the library, which checks them and submits the Job."""
from __future__ import annotations

import ctypes
import json
import math
import os
from collections.abc import Mapping, Sequence
from typing import Any, Union

from . import errors
from ._arguments import text
from ._backend import Backend
from ._io import IO
from ._library import READ_FN, lib, take
from ._manifests import command_words
from ._pollable import strings
from ._sandbox_library import milliseconds
from ._transfer import Progress, Readable, Transfer
from .files import OutputRef, SavedOutputs, Upload, UploadInfo, ask, upload_of
from .network import Refusals, network_json, refusals_of

MAX_INPUT_BYTES = 32 << 20  # Where the cluster stores no blobs.
Uploadable = Union[bytes, str, os.PathLike[str], Readable]
Content = Union[Uploadable, UploadInfo, OutputRef]

_BRIEF_BYTES = 1 << 20
_BYTES, _PATH, _STREAM, _UPLOAD, _JOB_OUTPUT = range(5)  # skiff_source_kind
_OPTION_NAMES = {"timeout": "timeoutMs", "run_timeout": "runTimeoutMs", "ttl": "ttlMs",
                 "pull_secrets": "pullSecrets", "gpu_resource": "gpuResource",
                 "user_namespace": "userNamespace", "queue_user": "queueUser"}


class _Input(ctypes.Structure):
    _fields_ = (("path", ctypes.c_char_p), ("data", ctypes.c_char_p), ("size", ctypes.c_size_t))


class _Source(ctypes.Structure):
    _fields_ = (("path", ctypes.c_char_p), ("kind", ctypes.c_int), ("data", ctypes.c_char_p),
                ("size", ctypes.c_size_t), ("origin", ctypes.c_char_p), ("name", ctypes.c_char_p),
                ("namespace", ctypes.c_char_p), ("read", READ_FN), ("context", ctypes.c_void_p))


def _source(path: bytes | None, content: Content, transfer: Transfer) -> _Source:
    if isinstance(content, (str, bytes, bytearray, memoryview)):
        data = content.encode() if isinstance(content, str) else bytes(content)
        return _Source(path, _BYTES, data, len(data))
    if isinstance(content, os.PathLike):
        transfer.is_brief = False
        return _Source(path, _PATH, origin=text(os.fsencode(content)))
    if isinstance(content, UploadInfo):
        return _Source(path, _UPLOAD, name=text(content.name), namespace=text(content.namespace))
    if isinstance(content, OutputRef):
        return _Source(path, _JOB_OUTPUT, origin=text(content.path), name=text(content.job),
                       namespace=text(content.namespace))
    if not hasattr(content, "read"):
        raise TypeError("an input must be bytes, str, a Path, a binary file, an upload or a Job's "
                        f"output, not {type(content).__name__}")
    return _Source(path, _STREAM, read=transfer.read_callback(content))


def _inputs(options: Mapping[str, Any]) -> list[tuple[bytes | None, Content]]:
    """Returns the paths, None for stdin, and the contents."""
    inputs = [(text(os.fspath(path)), each) for path, each in (options.get("files") or {}).items()]
    return inputs if options.get("stdin") is None else [(None, options["stdin"]), *inputs]


def sources(options: Mapping[str, Any], transfer: Transfer) -> tuple[Any, ...]:
    """Returns the arguments `sources` to `context` of skiff_job_run_from."""
    each = [_source(path, content, transfer) for path, content in _inputs(options)]
    if sum(source.size for source in each) > _BRIEF_BYTES:
        transfer.is_brief = False
    return (_Source * len(each))(*each), len(each), *transfer.progress_arguments()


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
    if name == "network":
        return network_json(value)
    if name in ("env", "volumes"):
        return {str(key): str(each) for key, each in value.items()}
    if name in ("outputs", "secrets", "pull_secrets"):
        return as_list(value)
    return dict(value) if isinstance(value, Mapping) else value


def describe(image: str | None, command: str | Sequence[str] | None,
             options: Mapping[str, Any]) -> tuple[Any, ...]:
    """Returns the arguments `image` to `options` of skiff_job_run_from."""
    words = command_words(command) if command else []
    settings = {_OPTION_NAMES.get(name, name): _json_option(name, value)
                for name, value in options.items()
                if value is not None and name not in ("files", "stdin", "namespace", "progress")}
    return text(image), strings(words), json.dumps(settings).encode()


def encode(image: str | None, command: str | Sequence[str] | None,
           options: Mapping[str, Any]) -> tuple[Any, ...]:
    """Returns the arguments `image` to `input_count` of skiff_job_check, which reads nothing. An
    input that may be a directory is left out, and one that is large or not in memory is empty."""
    inputs = []
    for path, content in _inputs(options):
        if isinstance(content, (str, bytes)) and len(content) <= _BRIEF_BYTES:
            data = content.encode() if isinstance(content, str) else content
            inputs.append(_Input(path, data, len(data)))
        elif path is None or not isinstance(content, (os.PathLike, UploadInfo, OutputRef)):
            inputs.append(_Input(path, b"", 0))
    return *describe(image, command, options), (_Input * len(inputs))(*inputs), len(inputs)


async def submit(backend: Backend, io: IO, image: str | None, command: str | Sequence[str] | None,
                 options: Mapping[str, Any]) -> str:
    """Takes the keyword arguments of `run`, and returns the name of the Job."""
    name, transfer = ctypes.c_void_p(), Transfer(options.get("progress"))
    arguments = (text(options.get("namespace") or backend.namespace),
                 *describe(image, command, options), *sources(options, transfer))
    await io.transfer(transfer, lambda: backend._call(lib.skiff_job_run_from, *arguments,
                                                      ctypes.byref(name)))
    return take(name).decode()


async def upload(backend: Backend, io: IO, content: Uploadable, name: str | None,
                 ttl: float | None, namespace: str, progress: Progress) -> Upload:
    if ttl is not None and not ttl > 0:
        raise errors.InvalidError(f"cannot upload: ttl is {ttl}; it must be above 0")
    transfer, stored = Transfer(progress), []
    source = (_Source(None, _PATH, origin=text(os.fsencode(content))) if isinstance(content, str)
              else _source(None, content, transfer))
    transfer.is_brief = False
    arguments = (text(namespace or backend.namespace), text(name), ctypes.byref(source),
                 milliseconds(ttl), *transfer.progress_arguments())
    await io.transfer(transfer,
                      lambda: stored.append(ask(backend, lib.skiff_upload_create, *arguments)))
    return upload_of(backend, stored[0])


async def refusals(backend: Backend, io: IO, job: str, namespace: str) -> Refusals:
    return refusals_of(await io.call(ask, backend, lib.skiff_job_refusals, text(namespace),
                                     text(job)))


async def save_outputs(backend: Backend, io: IO, job: str, namespace: str,
                       directory: str | os.PathLike[str], progress: Progress) -> SavedOutputs:
    transfer, saved = Transfer(progress), []
    transfer.is_brief = False
    arguments = (text(namespace), text(job), text(os.fsencode(directory)),
                 *transfer.progress_arguments())
    await io.transfer(transfer,
                      lambda: saved.append(ask(backend, lib.skiff_job_save_outputs, *arguments)))
    return SavedOutputs(saved[0]["files"], saved[0]["bytes"], saved[0]["errors"])
