"""Follows an image build, for blocking callers and for asyncio. The library does the building."""
from __future__ import annotations

import codecs
from collections.abc import Callable
from typing import Optional, TypeVar

from . import errors
from ._backend import Backend, Stream
from ._io import IO
from ._library import Deadline
from .errors import ImageBuildError
from .images import Image

Reference = TypeVar("Reference", bound=Optional[str])
Progress = Callable[[str], object]
# The first byte of each piece of a build's stream, except for the reference at its end.
PROGRESS = b"\1"


def _log(line: str) -> None:
    import logging  # It would slow down every `import skiff`.

    logging.getLogger("skiff.images").info("%s", line)


async def _follow(io: IO, stream: Stream[bytes], progress: Progress, deadline: Deadline) -> str:
    """Returns the reference."""
    decode = codecs.getincrementaldecoder("utf-8")("replace").decode
    partial = last = ""
    while (piece := await io.next(stream, deadline.left())) is not None:
        if not piece:
            raise errors.UnavailableError("the build's stream ended without a result")
        if piece[:1] != PROGRESS:
            return piece[1:].decode()
        *lines, partial = (partial + decode(piece[1:])).split("\n")
        for last in lines:
            progress(last)
        if deadline.passed():
            break
    raise errors.TimeoutError("timed out building the image" + (f", after: {last}" if last else ""))


async def build(backend: Backend, io: IO, image: Image, progress: Progress | None, namespace: str,
                deadline: Deadline) -> str:
    if not isinstance(image, Image):
        raise TypeError(f"image: want a skiff.Image, not {type(image).__name__}")
    if progress is not None and not callable(progress):
        raise TypeError(f"progress: want a function, not {type(progress).__name__}")
    definition = image._definition()
    try:
        with await io.open(backend._open_build, definition, namespace) as stream:
            return await _follow(io, stream, progress or _log, deadline)
    except (errors.UnsupportedError, errors.ForbiddenError):
        # A plain reference needs no build, so it works on any Kubernetes.
        if definition["steps"] or definition.get("pullSecrets") or "registry" not in definition:
            raise
        return str(definition["registry"])
    except errors.ConflictError as error:
        raise ImageBuildError(str(error), error.status) from None


async def reference_of(backend: Backend, io: IO, image: Reference | Image,
                       namespace: str) -> Reference | str:
    """Builds `image` if it is a definition."""
    if isinstance(image, Image):
        return await build(backend, io, image, None, namespace, Deadline(None))
    return image
