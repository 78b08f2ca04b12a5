"""Converts the arguments of `run` for the library, which checks them and submits the Job."""
from __future__ import annotations

import ctypes
import json
import math
import os
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import IO, Any, Union

from . import errors
from ._arguments import text
from ._backend import Backend
from ._library import lib, take
from ._manifests import command_words
from ._pollable import strings

MAX_INPUT_BYTES = 32 << 20
Content = Union[bytes, str, os.PathLike[str], IO[bytes]]

_MAX_FILES = 10000
_OPTION_NAMES = {"timeout": "timeoutMs", "run_timeout": "runTimeoutMs", "ttl": "ttlMs",
                 "pull_secrets": "pullSecrets", "gpu_resource": "gpuResource",
                 "user_namespace": "userNamespace", "queue_user": "queueUser"}


class _Input(ctypes.Structure):
    _fields_ = (("path", ctypes.c_char_p), ("data", ctypes.c_char_p), ("size", ctypes.c_size_t))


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


def encode(image: str | None, command: str | Sequence[str] | None,
           options: Mapping[str, Any]) -> tuple[Any, ...]:
    """Returns the arguments `image` to `input_count` of skiff_job_run_with."""
    words = command_words(command) if command else []
    settings = {_OPTION_NAMES.get(name, name): _json_option(name, value)
                for name, value in options.items()
                if value is not None and name not in ("files", "stdin", "namespace")}
    inputs = [_Input(text(path), data, len(data))
              for path, data in read_inputs(options.get("files"), options.get("stdin"))]
    return (text(image), strings(words), json.dumps(settings).encode(),
            (_Input * len(inputs))(*inputs), len(inputs))


def submit(backend: Backend, image: str | None, command: str | Sequence[str] | None,
           options: Mapping[str, Any]) -> str:
    """Takes the keyword arguments of `run`, and returns the name of the Job."""
    name = ctypes.c_void_p()
    backend._call(lib.skiff_job_run_with, text(options.get("namespace") or backend.namespace),
                  *encode(image, command, options), ctypes.byref(name))
    return take(name).decode()
