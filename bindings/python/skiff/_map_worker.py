"""Calls one function of `map` in a container. It is sent there as a file, and so imports nothing
from this package.

The result goes back as JSON, because unpickling it would run the container's code in the caller.
"""
from __future__ import annotations

import base64
import json
import marshal
import os
import pickle
import sys
import traceback
import types
from typing import Any

FUNCTION_FILE = ".skiff-function"
ITEM_FILE = ".skiff-item"
RESULT_FILE = ".skiff-result"


def is_plain_key(key: object) -> bool:
    """Other keys can be chosen to have equal hashes, which makes a dict take quadratic time."""
    return key is None or isinstance(key, (str, bytes)) or (
        isinstance(key, int) and abs(key) < 1 << 64)


def encode(value: Any) -> Any:
    """Returns a JSON value. Every JSON object in it has one member, whose name is a type."""
    if value is None or isinstance(value, (bool, int, float, str)):
        return value
    if isinstance(value, (bytes, bytearray)):
        return {"bytes": base64.b64encode(value).decode()}
    if isinstance(value, list):
        return [encode(item) for item in value]
    if isinstance(value, tuple):
        return {"tuple": [encode(item) for item in value]}
    if not isinstance(value, (dict, set, frozenset)):
        raise TypeError(f"map cannot return a {type(value).__name__}; return None, numbers, str, "
                        "bytes, lists, tuples, sets or dicts")
    if not all(map(is_plain_key, value)):
        raise TypeError("map returns only dicts and sets whose keys are str, bytes or 64-bit int")
    if isinstance(value, dict):
        return {"dict": [[encode(key), encode(item)] for key, item in value.items()]}
    return {"set": [encode(item) for item in value]}


def make_function(code: bytes, shared_globals: dict[str, Any],
                  cells: tuple[types.CellType, ...]) -> types.FunctionType:
    shared_globals.setdefault("__builtins__", __builtins__)
    return types.FunctionType(marshal.loads(code), shared_globals, closure=cells)


def fill_function(function: types.FunctionType, state: dict[str, Any]) -> None:
    function.__globals__.update(state["globals"])
    function.__defaults__, function.__kwdefaults__ = state["defaults"], state["kwdefaults"]
    function.__dict__.update(state["attributes"])


def make_cell() -> types.CellType:
    return types.CellType()


def fill_cell(cell: types.CellType, contents: list[Any]) -> None:
    if contents:
        cell.cell_contents = contents[0]


class _Unpickler(pickle.Unpickler):
    def find_class(self, module: str, name: str) -> Any:
        if module == "skiff._map_worker":
            return globals()[name]
        return super().find_class(module, name)


def _load(path: str) -> Any:
    with open(path, "rb") as file:
        return _Unpickler(file).load()


def main(expected_version: str) -> int:
    result_path = os.path.abspath(RESULT_FILE)  # The function may change the directory.
    try:
        if (version := sys.implementation.cache_tag) != expected_version:
            raise RuntimeError(f"the function needs {expected_version}, and this is {version}")
        value = _load(FUNCTION_FILE)(_load(ITEM_FILE))
        if isinstance(value, types.CoroutineType):
            import asyncio  # It takes longer to import than most calls take.

            value = asyncio.run(value)
        answer, code = json.dumps(["value", encode(value)]), 0
    except Exception as error:  # noqa: BLE001 - the caller gets every error of the function.
        traceback.print_exc()
        answer, code = json.dumps(["error", f"{type(error).__name__}: {error}"]), 1
    with open(result_path, "w", encoding="ascii") as file:
        file.write(answer)
    return code


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
