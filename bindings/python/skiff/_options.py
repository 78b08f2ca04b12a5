"""Passes keywords to the library's table of options, which gives their names and types."""
from __future__ import annotations

import contextlib
import ctypes
import functools
import json
import os
from collections.abc import Iterator, Mapping
from typing import Any

from . import errors
from ._arguments import number, text
from ._library import lib, take

CLUSTER = ("dev", "server")
WORKER = ("worker",)


def table() -> list[dict[str, Any]]:
    """Returns the rows of skiff_options_describe."""
    out, error = ctypes.c_void_p(), ctypes.c_void_p()
    errors.check(lib.skiff_options_describe(ctypes.byref(out), ctypes.byref(error)), error)
    rows: list[dict[str, Any]] = json.loads(take(out))
    return rows


@functools.cache
def _types(roles: tuple[str, ...]) -> dict[str, str]:
    """Maps keywords to types. "audit" is a group, because there is an option "audit.log_path"."""
    types = {row["name"]: row["type"] for row in table()
             if row["name"] and set(roles) & set(row["roles"])}
    return {**types, **{name.partition(".")[0]: "group" for name in types if "." in name}}


def arguments(variables: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the arguments of a constructor, given its first locals(), with **options merged."""
    named = {name: value for name, value in variables.items()
             if name not in ("self", "__class__", "options")}
    return {**named, **variables["options"]}


def _entry(name: str, key: str, value: str | bytes | None) -> bytes:
    encoded = text(key) or b""
    if b"=" in encoded:
        raise errors.InvalidError(f"option {name}: the key {key!r} contains '='")
    return encoded + b"=" + (text(value) or b"")


def _texts(name: str, kind: str, value: Any) -> list[str | bytes]:
    """Returns the values to pass to skiff_options_set, one call each."""
    if kind == "boolean":
        return ["true" if int(value) else "false"]
    if kind in ("int32", "int64"):
        return [str(number(value, int(kind[3:])))]
    if kind == "verbosity":
        return [str(max(0, min(4, int(value))))]
    if kind == "uint64":
        return [f"{value:d}"]
    if kind == "duration":
        return [f"{number(round(value * 1000), 64)}ms"]
    if kind == "map":
        return [_entry(name, key, entry) for key, entry in (value or {}).items()]
    if kind == "list" and not isinstance(value, str):
        return [",".join(value)]
    return [os.fsencode(value) if kind == "path" else value]


def _set(options: ctypes.c_void_p, types: Mapping[str, str], name: str, value: Any) -> None:
    if name not in types:
        raise TypeError(f"got an unexpected keyword argument {name!r}")
    if value is None:
        return
    if types[name] == "group":
        for member in types:
            if member.startswith(name + "."):
                _set(options, types, member, getattr(value, member.partition(".")[2]))
        return
    for item in _texts(name, types[name], value):
        error = ctypes.c_void_p()
        errors.check(lib.skiff_options_set(options, name.encode(), text(item), ctypes.byref(error)),
                     error)


@contextlib.contextmanager
def options_of(roles: tuple[str, ...], values: Mapping[str, Any]) -> Iterator[ctypes.c_void_p]:
    """Yields a skiff_options with these values. None leaves an option at its default."""
    options = ctypes.c_void_p(lib.skiff_options_new())
    if not options.value:
        raise MemoryError
    try:
        for name, value in values.items():
            _set(options, _types(roles), name, value)
        yield options
    finally:
        lib.skiff_options_free(ctypes.byref(options))
