"""Programs behind Services that sleep while they are idle. See docs/idle-services.md."""
from __future__ import annotations

import ctypes
import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, TypedDict

from . import errors
from ._arguments import text
from ._image_builds import reference_of
from ._io import IO
from ._library import lib
from ._manifests import command_words
from ._sandbox_library import milliseconds, options
from ._sandbox_lifecycle import START_TIMEOUT, names_of
from .files import ask

if TYPE_CHECKING:
    from .client import Client
    from .images import Image

_OUT = ctypes.POINTER(ctypes.c_void_p)
lib.skiff_serve.restype = ctypes.c_int
lib.skiff_serve.argtypes = (ctypes.c_void_p, ctypes.c_char_p, ctypes.c_char_p, ctypes.c_uint16,
                            ctypes.c_char_p, _OUT, _OUT)


class ServeOptions(TypedDict, total=False):
    """The further keyword arguments of Client.serve."""

    name: str | None
    namespace: str
    replicas: int
    start_timeout: float | None
    env: Mapping[str, str] | None
    labels: Mapping[str, str] | None
    cpu: float | str | None
    memory: int | str | None
    volumes: Mapping[str, str | os.PathLike[str]] | None
    secrets: Sequence[str]
    pull_secrets: Sequence[str]


@dataclass(frozen=True)
class ServiceAddress:
    """From Client.serve. `host` is the Service's ClusterIP, and str() gives "HOST:PORT"."""

    name: str
    namespace: str
    host: str
    port: int

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    @property
    def url(self) -> str:
        return f"http://{self}"


async def serve(client: Client, io: IO, image: str | Image, command: str | Sequence[str] | None,
                port: int, idle: float | None, given: ServeOptions) -> ServiceAddress:
    if unknown := given.keys() - ServeOptions.__annotations__.keys():
        raise TypeError(f"serve() got an unexpected keyword argument {min(unknown)!r}")
    if not 0 < port < 1 << 16:
        raise errors.InvalidError(f"the port is {port}; it must be from 1 to 65535")
    namespace = given.get("namespace") or client.namespace
    encoded = options(
        name=given.get("name"), command=None if command is None else command_words(command),
        idleMs=milliseconds(idle), replicas=given.get("replicas"),
        env=dict(given.get("env") or {}), labels=dict(given.get("labels") or {}),
        cpu=given.get("cpu"), memory=given.get("memory"),
        volumes={str(path): str(source) for path, source in (given.get("volumes") or {}).items()},
        secrets=names_of(given.get("secrets")), pullSecrets=names_of(given.get("pull_secrets")),
        startTimeoutMs=milliseconds(given.get("start_timeout", START_TIMEOUT)))
    reference = await reference_of(client, io, image, namespace)
    return ServiceAddress(**await io.call(ask, client, lib.skiff_serve, text(namespace),
                                          text(reference), port, encoded))
