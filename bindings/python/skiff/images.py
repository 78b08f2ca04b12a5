"""Image definitions: a base image and the steps that change it."""
from __future__ import annotations

import base64
import json
import os
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Union

from . import errors
from ._manifests import command_words
from .network import Network, network_json

_Path = Union[str, os.PathLike[str]]


def _flat(given: Iterable[Any]) -> list[Any]:
    """Flattens values and lists of values."""
    values: list[Any] = []
    for each in given:
        values += each if isinstance(each, Iterable) and not isinstance(each, str) else [each]
    return values


def _names(what: str, given: Iterable[str | Iterable[str]]) -> list[str]:
    names = _flat(given)
    for name in names:
        if not isinstance(name, str):
            raise TypeError(f"{what}: want a str, not {type(name).__name__}")
    return names


def _local_path(what: str, path: str | os.PathLike[str]) -> str:
    text = os.fsdecode(path)
    if not text or "\0" in text:
        raise errors.InvalidError(f"{what}: the path is empty or has a zero byte")
    return os.path.abspath(text)


def _pod_options(secrets: str | Iterable[str], network: Network) -> dict[str, Any]:
    options: dict[str, Any] = {"secrets": _names("secrets", [secrets])}
    return options if network is True else {**options, "network": network_json(network)}


def _texts(what: str, given: Mapping[str, str] | None) -> dict[str, str]:
    for name, value in (given or {}).items():
        if not isinstance(name, str) or not isinstance(value, str):
            raise TypeError(f"{what}: the name and the value of {name!r} must be str")
    return dict(given or {})


def _secret(name: str, value: str | bytes) -> str:
    if not isinstance(value, (str, bytes)):
        raise TypeError(f"secrets: the value of {name!r} must be str or bytes")
    return base64.b64encode(value.encode() if isinstance(value, str) else value).decode()


@dataclass(frozen=True, repr=False)
class Image:
    """An immutable definition; each method returns a longer one. Nothing is read or run before
    `build_image`, which builds only the steps whose inputs have changed.

        image = Image.from_registry("python:3.12-slim").pip_install("numpy").copy("app", "/app")
    """

    _json: str  # The definition that the C API takes.

    def __post_init__(self) -> None:
        if not isinstance(self._json, str) or not self._json.startswith("{"):
            raise TypeError("start an Image with Image.from_registry or Image.from_rootfs, or "
                            "Image.from_dockerfile")

    def __repr__(self) -> str:
        definition = self._definition()
        base = definition.get("registry", definition.get("rootfs"))
        if "dockerfile" in definition:
            base = "the Dockerfile of " + definition["dockerfile"]["context"]
        return f"<skiff.Image from {base} with {len(definition['steps'])} steps>"

    @classmethod
    def from_registry(cls, reference: str, *, pull_secrets: str | Iterable[str] = ()) -> Image:
        """Starts from an image that the cluster has, or else pulls it. `pull_secrets` names
        Secrets in the namespace of the build."""
        if not isinstance(reference, str):
            raise TypeError(f"reference: want a str, not {type(reference).__name__}")
        return cls(json.dumps({"registry": reference, "steps": [],
                               "pullSecrets": _names("pull_secrets", [pull_secrets])}))

    @classmethod
    def from_rootfs(cls, path: str | os.PathLike[str]) -> Image:
        """Starts from a root file system on this machine: a directory, or a tar that may be
        compressed."""
        return cls(json.dumps({"rootfs": _local_path("from_rootfs", path), "steps": []}))

    @classmethod
    def from_dockerfile(cls, path: _Path = "Dockerfile", *, context: _Path | None = None,
                        target: str | None = None, build_args: Mapping[str, str] | None = None,
                        labels: Mapping[str, str] | None = None,
                        secrets: Mapping[str, str | bytes] | None = None,
                        pull_secrets: str | Iterable[str] = (), tags: str | Iterable[str] = (),
                        network: str | None = None, no_cache: bool = False,
                        pull: bool = False) -> Image:
        """Starts from the result of a Dockerfile on this machine. `path` is the file, or the
        directory that has it; `context` is a directory or a tar, by default that directory. A file
        in a tar has a `path` below the tar's. `secrets` has the values for
        `RUN --mount=type=secret`, by ID. `network` is "none", "host", or None for the pod
        network."""
        file = _local_path("from_dockerfile", path)
        directory, name = (file, "") if os.path.isdir(file) else os.path.split(file)
        if context is not None:
            file = os.path.join(directory, name or "Dockerfile")
            directory = _local_path("context", context)
            name = file.removeprefix(directory + "/")
        dockerfile = {
            "context": directory, "path": name, "target": target or "",
            "args": _texts("build_args", build_args), "labels": _texts("labels", labels),
            "secrets": {key: _secret(key, value) for key, value in (secrets or {}).items()},
            "tags": _names("tags", [tags]), "network": "" if network is None else network,
            "noCache": no_cache, "pull": pull}
        return cls(json.dumps({"dockerfile": dockerfile, "steps": [],
                               "pullSecrets": _names("pull_secrets", [pull_secrets])}))

    def run(self, command: str | Sequence[str], *, secrets: str | Iterable[str] = (),
            network: Network = True) -> Image:
        """Runs a command as root in a pod; a str is passed to `sh -c`. The keys of `secrets` are
        variables of this step only, and their values do not affect the cache. `network` is what
        the step may reach, as in `Client.run`."""
        return self._with(run=command_words(command), **_pod_options(secrets, network))

    def apt_install(self, *packages: str | Iterable[str], secrets: str | Iterable[str] = (),
                    network: Network = True) -> Image:
        """Updates the package lists, installs without recommendations, and deletes the lists."""
        return self._with(aptInstall=_names("packages", packages), **_pod_options(secrets, network))

    def pip_install(self, *packages: _Path | Iterable[_Path],
                    requirements: _Path | Iterable[_Path] = (), index_url: str | None = None,
                    secrets: str | Iterable[str] = (), network: Network = True) -> Image:
        """Installs with the image's `python3 -m pip`. A package is a str such as "numpy==2.1.0",
        or the Path of a wheel on this machine. `requirements` names requirements files on this
        machine, which may name other files and wheels there."""
        given = _flat(packages)
        files = {"requirements": [_local_path("requirements", each)
                                  for each in _flat([requirements])],
                 "wheels": [_local_path("pip_install", each) for each in given
                            if isinstance(each, os.PathLike)]}
        names = [each for each in given if not isinstance(each, os.PathLike)]
        return self._with(pipInstall=_names("packages", names), indexUrl=index_url or "",
                          **{key: paths for key, paths in files.items() if paths},
                          **_pod_options(secrets, network))

    def copy(self, source: str | os.PathLike[str], destination: str | os.PathLike[str]) -> Image:
        """Copies a file, or the content of a directory, from this machine. A file goes into
        `destination` if that is a directory or ends with a slash. Root owns the copies."""
        return self._with(copy=[_local_path("copy", source), os.fsdecode(destination)])

    def env(self, variables: Mapping[str, str] | None = None, /, **more: str) -> Image:
        """Sets variables for later steps and for containers. $NAME is not expanded."""
        return self._with(env=_texts("env", {**(variables or {}), **more}))

    def workdir(self, directory: str | os.PathLike[str]) -> Image:
        """Sets the working directory for later steps and for containers."""
        return self._with(workdir=os.fsdecode(directory))

    def _definition(self) -> dict[str, Any]:
        definition: dict[str, Any] = json.loads(self._json)
        return definition

    def _with(self, **step: Any) -> Image:
        definition = self._definition()
        definition["steps"].append(step)
        return Image(json.dumps(definition))


@dataclass(frozen=True)
class ImageInfo:
    """An image that the nodes have. references is empty if its tags have moved to another image.
    size_bytes is the unpacked size.  pulled: all its names came from a registry."""

    id: str
    references: list[str]
    digests: list[str]
    size_bytes: int
    pulled: bool
