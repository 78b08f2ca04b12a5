"""Maps kinds, written as kubectl takes them, to the paths of an API server."""
from __future__ import annotations

import json
import urllib.parse
from collections.abc import Callable, Iterator
from dataclasses import dataclass

from . import errors
from ._backend import Object, failure
from ._http import Transport


def _segment(name: str) -> str:
    if not isinstance(name, str):
        raise TypeError(f"want a string, not {type(name).__name__}: {name!r}")
    if name in ("", ".", "..") or "/" in name:
        raise errors.InvalidError(f"{name!r} is not a valid name")
    return urllib.parse.quote(name, safe="")


def _root(api_version: str) -> str:
    return ("/apis/" if "/" in api_version else "/api/") + "/".join(
        map(_segment, api_version.split("/", 1)))


@dataclass(frozen=True)
class Resource:
    api_version: str
    kind: str
    plural: str
    names: frozenset[str]
    namespaced: bool
    scalable: bool

    @property
    def type_meta(self) -> Object:
        return {"apiVersion": self.api_version, "kind": self.kind}

    def collection(self, namespace: str | None) -> str:
        scope = f"/namespaces/{_segment(namespace)}" if namespace and self.namespaced else ""
        return f"{_root(self.api_version)}{scope}/{self.plural}"

    def path(self, namespace: str, name: str) -> str:
        return f"{self.collection(namespace)}/{_segment(name)}"


PODS = Resource("v1", "Pod", "pods", frozenset(), namespaced=True, scalable=False)


class Discovery:
    """Reads API groups as they are needed, and again when a kind is unknown. Any thread may
    call."""

    def __init__(self, transport: Transport) -> None:
        self._transport = transport
        self._resources: dict[str, list[Resource]] = {}
        self._by_name: dict[str, Resource] = {}

    def _read(self, api_version: str) -> list[Resource]:
        if (known := self._resources.get(api_version)) is not None:
            return known
        try:
            listed = json.loads(self._transport.request("GET", _root(api_version)))["resources"]
        except errors.NotFoundError:
            return []
        names = {each["name"] for each in listed}
        found = self._resources[api_version] = [
            Resource(api_version, each["kind"], each["name"],
                     frozenset({each["name"], each["kind"].lower(), each.get("singularName"),
                                *each.get("shortNames", [])} - {None, ""}),
                     each["namespaced"], f"{each['name']}/scale" in names)
            for each in listed if "/" not in each["name"]]
        return found

    def _in_group(self, wanted: str) -> Iterator[Resource]:
        """Yields the resources of GROUP or VERSION.GROUP; of every group for ""."""
        if wanted in ("", "v1."):
            yield from self._read("v1")
        for group in json.loads(self._transport.request("GET", "/apis"))["groups"]:
            for version in [group["preferredVersion"], *group["versions"]]:
                if wanted in ("", group["name"], f"{version['version']}.{group['name']}"):
                    try:
                        yield from self._read(version["groupVersion"])
                    except errors.UnavailableError as error:
                        # An aggregated API that is down must not hide the groups after it.
                        if wanted or not error.status:
                            raise

    def _find(self, search: Callable[[], Iterator[Resource]], written: str) -> Resource:
        for _ in range(2):
            if found := next(search(), None):
                return found
            self._resources = {}
        raise failure(errors.NotFoundError, 404, "NotFound",
                      f"the server doesn't have a resource type \"{written}\"")

    def named(self, kind: str) -> Resource:
        if kind not in self._by_name:
            name, _, group = kind.lower().partition(".")
            self._by_name[kind] = self._find(
                lambda: (each for each in self._in_group(group) if name in each.names), kind)
        return self._by_name[kind]

    def of(self, item: Object) -> Resource:
        api_version, kind = item.get("apiVersion"), item.get("kind")
        if not (api_version and kind and isinstance(api_version, str)):
            raise errors.InvalidError("an object of the manifest has no apiVersion or no kind")
        return self._find(lambda: (each for each in self._read(api_version) if each.kind == kind),
                          f"{kind} in {api_version}")
