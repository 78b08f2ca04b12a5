"""Reads manifests from files, text and model objects."""
from __future__ import annotations

import json
import os
from collections.abc import Sequence
from pathlib import Path
from typing import Any, Protocol

from . import errors
from ._backend import Object

_SUFFIXES = (".yaml", ".yml", ".json")
# The API groups of model classes whose kind and apiVersion may be left out.
_GROUPS = {
    "": ("ConfigMap", "Endpoints", "LimitRange", "Namespace", "Node", "PersistentVolume",
         "PersistentVolumeClaim", "Pod", "ReplicationController", "ResourceQuota", "Secret",
         "Service", "ServiceAccount"),
    "apps/": ("DaemonSet", "Deployment", "ReplicaSet", "StatefulSet"),
    "batch/": ("CronJob", "Job"),
    "networking.k8s.io/": ("Ingress", "NetworkPolicy"),
    "rbac.authorization.k8s.io/": ("ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding"),
}


class Model(Protocol):
    """A model object of the `kubernetes` package, such as V1Job."""

    def to_dict(self) -> Any: ...


def is_model(value: object) -> bool:
    return any(cls.__module__.startswith("kubernetes.client.") for cls in type(value).__mro__)


def from_model(value: object) -> Object:
    """Returns a model object in its JSON form. Also serves as the `default` of json.dumps."""
    if not is_model(value):
        raise TypeError(f"Object of type {type(value).__name__} is not JSON serializable")
    from kubernetes.client import ApiClient

    with ApiClient() as client:
        plain: Object = client.sanitize_for_serialization(value)
    kind = type(value).__name__.removeprefix("V1")
    for group, kinds in _GROUPS.items():
        if kind in kinds:
            return {"apiVersion": f"{group}v1", "kind": kind, **plain}
    return plain


def read_file(path: str | os.PathLike[str]) -> bytes:
    try:
        return Path(path).read_bytes()
    except OSError as error:
        classes = {FileNotFoundError: errors.NotFoundError, PermissionError: errors.ForbiddenError}
        raise classes.get(type(error), errors.InvalidError)(
            f"cannot read the manifest {os.fspath(path)}: {error.strerror}") from None


def files_of(manifest: object) -> list[Path] | None:
    """Returns the files that an argument of `apply` names, or None if it is not a path."""
    if isinstance(manifest, str):
        is_text = "\n" in manifest or ": " in manifest or not manifest.endswith(_SUFFIXES)
        return None if is_text else [Path(manifest)]
    if isinstance(manifest, (list, tuple)) and manifest:
        groups = [files_of(item) for item in manifest]
        return None if None in groups else [file for group in groups for file in group or []]
    if not isinstance(manifest, os.PathLike):
        return None
    path = Path(manifest)
    if not path.is_dir():
        return [path]
    files = sorted(file for file in path.iterdir() if file.suffix in _SUFFIXES and file.is_file())
    if not files:
        raise errors.InvalidError(f"cannot apply {path}: it has no .yaml, .yml or .json file")
    return files


def _parse_yaml(text: bytes) -> list[Any]:
    import yaml

    # Kubernetes reads dates and "=" as strings.
    loader: Any = type("Loader", (yaml.SafeLoader,), {})
    for tag in ("timestamp", "value"):
        loader.add_constructor(f"tag:yaml.org,2002:{tag}", yaml.SafeLoader.construct_yaml_str)
    try:
        return [document for document in yaml.load_all(text, loader) if document is not None]
    except yaml.YAMLError as error:
        raise errors.InvalidError(f"cannot parse the manifest: {error}") from None


def parse(text: bytes) -> list[Object]:
    """Returns the objects of a JSON text or YAML stream, with Lists flattened. YAML needs
    PyYAML."""
    try:
        pending = [json.loads(text)]
    except ValueError:
        pending = _parse_yaml(text)
    objects = []
    while pending:
        item = pending.pop(0)
        if not isinstance(item, dict):
            raise errors.InvalidError(f"a manifest must hold objects, not {item!r:.60}")
        if str(item.get("kind")).endswith("List") and isinstance(item.get("items"), list):
            pending[:0] = item["items"]
        else:
            objects.append(item)
    return objects


def set_process_runtime(item: Object) -> bool:
    """Sets the runtime class `process` on a Job, CronJob or Pod that has a container without an
    image, which only that class allows. Returns whether the object changed."""
    paths = {"Pod": ["spec"], "Job": ["spec", "template", "spec"],
             "CronJob": ["spec", "jobTemplate", "spec", "template", "spec"]}
    spec: Any = item
    try:
        for key in paths[item["kind"]]:
            spec = spec[key]
        containers = [*spec["containers"], *(spec.get("initContainers") or [])]
        if spec.get("runtimeClassName") or all(each.get("image") for each in containers):
            return False
    except (AttributeError, KeyError, TypeError):
        return False  # It is another kind, or validation will report what is malformed.
    spec["runtimeClassName"] = "process"
    return True


def checked_patch(patch: object) -> Object:
    """Returns a copy of a merge patch in plain JSON values."""
    if not isinstance(patch, dict):
        raise TypeError(f"patch: want a dict (a JSON merge patch), not {type(patch).__name__}")
    plain: Object = json.loads(json.dumps(patch, allow_nan=False, default=from_model))
    return plain


def command_words(command: str | Sequence[str]) -> list[str]:
    """Returns the arguments of a command; a string is a shell command."""
    if not command:
        raise errors.InvalidError("the command is empty")
    if isinstance(command, str):
        return ["sh", "-c", command]
    return [os.fspath(word) for word in command]
