"""Image builds and container snapshots of a Connection. Only Skiff serves them."""
from __future__ import annotations

import contextlib
import ctypes
import json
import os
import tempfile
import urllib.parse
from collections.abc import Iterator
from typing import IO

from . import errors
from ._backend import Object
from ._http import Body, Transport, status_error
from ._image_builds import NEEDS_INPUTS, PROGRESS, REFERENCE
from ._library import lib, take
from ._remote_streams import _Polled

_NO_SUCH_PATH = "the server could not find the requested resource"


@contextlib.contextmanager
def _only_on_skiff(what: str) -> Iterator[None]:
    try:
        yield
    except errors.NotFoundError as error:
        if _NO_SUCH_PATH not in str(error) and "page not found" not in str(error):
            raise
        raise errors.UnsupportedError(
            f"this server cannot {what}: that needs a current Skiff. Build the image there, "
            "`skiff image push` it, and use its reference", error.status) from None


def _pack(path: str, is_rootfs: bool, upload: IO[bytes] | None) -> Object:
    """Returns the entry of "inputs" for a local file or directory."""
    start = 0 if upload is None else upload.tell()
    digest, error = ctypes.c_void_p(), ctypes.c_void_p()
    errors.check(lib.skiff_image_pack_input(os.fsencode(path), is_rootfs,
                                            -1 if upload is None else upload.fileno(),
                                            ctypes.byref(digest), ctypes.byref(error)), error)
    entry: Object = {"digest": take(digest).decode()}
    if upload is not None:
        entry["size"] = upload.tell() - start
    return entry


class RemoteBuild(_Polled[bytes]):
    """Turns the lines of the response into the pieces of an embedded build."""

    def __init__(self, transport: Transport, body: Body) -> None:
        super().__init__(transport)
        self._body = body
        self._buffer = b""

    def fileno(self) -> int:
        return self._body.socket.fileno()

    def close(self) -> None:
        self.closed = True
        self._body.close()

    def _read(self) -> bytes | None:
        while b"\n" not in self._buffer:
            if not (data := self._body.poll()):
                return data
            self._buffer += data
        line, _, self._buffer = self._buffer.partition(b"\n")
        item = json.loads(line)
        if "error" in item:
            raise status_error(item["error"]["code"], json.dumps(item["error"]).encode())
        if item.get("needsInputs"):
            return NEEDS_INPUTS
        if "reference" in item:
            return REFERENCE + str(item["reference"]).encode()
        return PROGRESS + str(item.get("progress", "")).encode()


def open_build(transport: Transport, definition: Object, namespace: str,
               with_inputs: bool) -> RemoteBuild:
    """Sends the definition with the digests of its files, and with the files if asked to."""
    paths = [(definition["rootfs"], True)] if "rootfs" in definition else []
    paths += [(step["copy"][0], False) for step in definition["steps"] if "copy" in step]
    with contextlib.ExitStack() as stack, _only_on_skiff("build images"):
        upload = stack.enter_context(tempfile.TemporaryFile(buffering=0)) if with_inputs else None
        head = json.dumps({"definition": definition,
                           "inputs": [_pack(*each, upload) for each in paths]}).encode() + b"\n"
        path = f"/apis/images.skiff.dev/v1/namespaces/{urllib.parse.quote(namespace, '')}/builds"
        return RemoteBuild(transport, transport.post(path, {}, head, upload))


def save_container(transport: Transport, pod_path: str, container: str | None,
                   name: str | None) -> str:
    with _only_on_skiff("save a container as an image"):
        body = transport.post(pod_path + "/image", {"container": container, "name": name})
    with contextlib.closing(body):
        body.socket.setblocking(True)
        return str(json.loads(b"".join(iter(lambda: body.poll() or b"", b"")))["reference"])
