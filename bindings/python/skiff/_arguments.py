"""Python values as the C interface takes them."""
from __future__ import annotations

import codecs
import json
import os
from typing import Any, Dict, Iterable, Sequence, Union

from . import errors
from ._manifests import Model, from_model, is_model, read_file

Manifest = Union[str, bytes, os.PathLike[str], Dict[str, Any], Model,
                 Iterable[Union[Dict[str, Any], Model]]]
Manifests = Union[Manifest, Sequence[Union[str, os.PathLike[str]]]]


def text(value: str | bytes | None) -> bytes | None:
    if value is None:
        return None
    if not isinstance(value, (str, bytes)):
        raise TypeError(f"want a string, not {type(value).__name__}: {value!r}")
    encoded = value if isinstance(value, bytes) else value.encode(errors="surrogatepass")
    if b"\0" in encoded:
        raise errors.InvalidError(f"text must not hold a zero byte: {value!r:.100}")
    return encoded


def _from_utf16(value: bytes) -> str:
    """UTF-16 has zero bytes, so it cannot pass through a C string."""
    try:
        return value.decode("utf-16")
    except UnicodeDecodeError as error:
        line = value[:error.start].decode("utf-16", "replace").count("\n") + 1
        raise errors.InvalidError(f"malformed UTF-16 at line {line}: {error.reason}") from None


def manifest(value: Manifest) -> bytes | None:
    if isinstance(value, os.PathLike):
        value = read_file(value)
    elif is_model(value):
        value = from_model(value)
    if isinstance(value, bytes) and value.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        value = _from_utf16(value)
    if value is None or isinstance(value, (str, bytes)):
        return text(value)
    if not isinstance(value, dict):
        value = {"apiVersion": "v1", "kind": "List", "items": list(value)}
    return json.dumps(value, allow_nan=False, default=from_model).encode()


def number(value: float, bits: int) -> int:
    """Within what C can take: ctypes would cut off what is beyond."""
    return max(-(1 << (bits - 1)), min((1 << (bits - 1)) - 1, int(value)))


def grace_ms(seconds: float | None) -> int:
    return -1 if seconds is None else number(max(0.0, min(seconds, 1e12)) * 1000, 64)
