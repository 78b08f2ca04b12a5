"""Image definitions: a base image and the steps that change it."""
from __future__ import annotations

import json
import os
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from . import errors
from ._manifests import command_words


def _names(what: str, given: Iterable[str | Iterable[str]]) -> list[str]:
    """Flattens names and lists of names."""
    names: list[str] = []
    for each in given:
        names += each if isinstance(each, Iterable) and not isinstance(each, str) else [each]
    for name in names:
        if not isinstance(name, str):
            raise TypeError(f"{what}: want a str, not {type(name).__name__}")
    return names


def _local_path(what: str, path: str | os.PathLike[str]) -> str:
    text = os.fsdecode(path)
    if not text or "\0" in text:
        raise errors.InvalidError(f"{what}: the path is empty or has a zero byte")
    return os.path.abspath(text)


@dataclass(frozen=True, repr=False)
class Image:
    """An immutable definition; each method returns a longer one. Nothing is read or run before
    `build_image`, which builds only the steps whose inputs have changed.

        image = Image.from_registry("python:3.12-slim").pip_install("numpy").copy("app", "/app")
    """

    _json: str  # The definition that the C API takes.

    def __post_init__(self) -> None:
        if not isinstance(self._json, str) or not self._json.startswith("{"):
            raise TypeError("start an Image with Image.from_registry or Image.from_rootfs")

    def __repr__(self) -> str:
        definition = self._definition()
        base = definition.get("registry", definition.get("rootfs"))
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

    def run(self, command: str | Sequence[str], *, secrets: str | Iterable[str] = ()) -> Image:
        """Runs a command as root in a pod; a str is passed to `sh -c`. The keys of `secrets` are
        variables of this step only, and their values do not affect the cache."""
        return self._with(run=command_words(command), secrets=_names("secrets", [secrets]))

    def apt_install(self, *packages: str | Iterable[str],
                    secrets: str | Iterable[str] = ()) -> Image:
        """Updates the package lists, installs without recommendations, and deletes the lists."""
        return self._with(aptInstall=_names("packages", packages),
                          secrets=_names("secrets", [secrets]))

    def pip_install(self, *packages: str | Iterable[str], index_url: str | None = None,
                    secrets: str | Iterable[str] = ()) -> Image:
        """Installs requirements such as "numpy==2.1.0" with the image's `python3 -m pip`."""
        return self._with(pipInstall=_names("packages", packages), indexUrl=index_url or "",
                          secrets=_names("secrets", [secrets]))

    def copy(self, source: str | os.PathLike[str], destination: str | os.PathLike[str]) -> Image:
        """Copies a file, or the content of a directory, from this machine. A file goes into
        `destination` if that is a directory or ends with a slash. Root owns the copies."""
        return self._with(copy=[_local_path("copy", source), os.fsdecode(destination)])

    def env(self, variables: Mapping[str, str] | None = None, /, **more: str) -> Image:
        """Sets variables for later steps and for containers. $NAME is not expanded."""
        merged = {**(variables or {}), **more}
        for name, value in merged.items():
            if not isinstance(name, str) or not isinstance(value, str):
                raise TypeError(f"env: the name and the value of {name!r} must be str")
        return self._with(env=merged)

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
