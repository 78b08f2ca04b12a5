"""Pickles the functions and items of `map`, and decodes its results without pickle.

A function of the caller's own code travels as bytecode, with the globals and closure variables that
it uses. Modules, classes and the functions of installed packages travel by name. cloudpickle does
more, but the image would have to contain it.
"""
from __future__ import annotations

import base64
import dis
import importlib
import io
import json
import marshal
import pickle
import sys
import sysconfig
import types
from collections.abc import Iterator
from typing import Any

from . import _map_worker as worker
from . import errors


def _travels_by_name(function: types.FunctionType) -> bool:
    module = sys.modules.get(function.__module__)
    if module is worker:
        return True
    if function.__module__ == "__main__" or "<" in function.__qualname__:
        return False
    file = getattr(module, "__file__", None) or ""
    return (file.startswith(sysconfig.get_path("stdlib") + "/") or "/site-packages/" in file
            or "/dist-packages/" in file)


def _code_objects(code: types.CodeType) -> Iterator[types.CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, types.CodeType):
            yield from _code_objects(constant)


def _function_state(function: types.FunctionType) -> dict[str, Any]:
    codes = [*_code_objects(function.__code__)]
    used = {step.argval: function.__globals__[step.argval]
            for code in codes for step in dis.get_instructions(code)
            if step.opname in ("LOAD_GLOBAL", "LOAD_NAME") and step.argval in function.__globals__}
    # After `import a.b`, the function sees only `a`, so `a.b` must be imported as well.
    names = {name for code in codes for name in code.co_names}
    packages = {value.__name__ for value in used.values() if isinstance(value, types.ModuleType)}
    submodules = [module for name, module in sys.modules.copy().items()
                  if (parts := name.split("."))[0] in packages and names.issuperset(parts[1:])]
    return {"globals": used, "submodules": submodules, "defaults": function.__defaults__,
            "kwdefaults": function.__kwdefaults__, "attributes": function.__dict__}


class _Pickler(pickle.Pickler):
    def __init__(self, file: io.BytesIO) -> None:
        super().__init__(file)
        self._globals: dict[int, dict[str, Any]] = {}  # The functions of one module share theirs.

    # Functions and cells are filled after they are created, because they may refer to themselves.
    def reducer_override(self, value: Any) -> Any:
        if isinstance(value, types.ModuleType):
            return importlib.import_module, (value.__name__,)
        if isinstance(value, type) and value.__module__ == "__main__":
            raise TypeError(f"the class {value.__name__} is defined in __main__; move it into the "
                            "function, or into a module that the image or `files` has")
        if isinstance(value, types.CellType):
            try:
                contents = [value.cell_contents]
            except ValueError:
                contents = []
            return worker.make_cell, (), contents, None, None, worker.fill_cell
        if not isinstance(value, types.FunctionType) or _travels_by_name(value):
            return NotImplemented
        shared = self._globals.setdefault(id(value.__globals__), {"__name__": value.__module__})
        return (worker.make_function,
                (marshal.dumps(value.__code__), shared, value.__closure__ or ()),
                _function_state(value), None, None, worker.fill_function)


def dumps(value: object, what: str) -> bytes:
    out = io.BytesIO()
    try:
        _Pickler(out).dump(value)
    except (pickle.PicklingError, TypeError, ValueError, AttributeError, RecursionError) as error:
        raise errors.InvalidError(f"cannot send {what} to a container: {error}") from error
    return out.getvalue()


def _decode_object(members: list[tuple[str, Any]]) -> Any:
    (kind, items), = members
    if kind == "bytes":
        return base64.b64decode(items)
    if kind == "tuple":
        return tuple(items)
    if kind == "set" and all(map(worker.is_plain_key, items)):
        return set(items)
    if kind == "dict" and all(worker.is_plain_key(key) for key, _ in items):
        return dict(items)
    raise ValueError("an unknown type")


def load_result(data: bytes) -> tuple[Any, str | None]:
    """Returns a value and None, or None and an error. `data` is untrusted."""
    try:
        kind, content = json.loads(data, object_pairs_hook=_decode_object)
        if kind == "value":
            return content, None
        if kind == "error" and isinstance(content, str):
            return None, content
    except (ValueError, TypeError, RecursionError):
        pass
    return None, "the function's result is malformed"
