"""A worker: one node that runs pods for a cluster whose servers are on other machines."""
from __future__ import annotations

import ctypes
import json
import os
import weakref
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from . import _options, _shutdown, errors
from ._arguments import number, text
from ._library import Deadline, Handle, lib, take
from ._log import LogForwarder


def create_join_token(data_dir: str | os.PathLike[str], ttl: float = 24 * 3600) -> str:
    """Returns a token with which workers can join the cluster in `data_dir` for `ttl` seconds.

    The server may be running. NotFoundError: no server has been started in that directory.
    """
    out, error = ctypes.c_void_p(), ctypes.c_void_p()
    errors.check(lib.skiff_token_create(text(os.fsencode(data_dir)), number(ttl * 1000, 64),
                                        ctypes.byref(out), ctypes.byref(error)), error)
    return take(out).decode()


@dataclass(frozen=True)
class JoinToken:
    id: str  # Identifies the token without revealing it.
    expires: str  # RFC 3339.
    revoked: bool


def list_join_tokens(data_dir: str | os.PathLike[str]) -> list[JoinToken]:
    """Returns the unexpired tokens. UnavailableError: the server of `data_dir` is not running."""
    out, error = ctypes.c_void_p(), ctypes.c_void_p()
    errors.check(lib.skiff_token_list(text(os.fsencode(data_dir)), ctypes.byref(out),
                                      ctypes.byref(error)), error)
    return [JoinToken(row["id"], row["expires"], row["revoked"]) for row in json.loads(take(out))]


def revoke_join_token(data_dir: str | os.PathLike[str], token_or_id: str) -> None:
    """Makes every server refuse a token. Workers that have joined with it are not affected."""
    error = ctypes.c_void_p()
    errors.check(lib.skiff_token_revoke(text(os.fsencode(data_dir)), text(token_or_id),
                                        ctypes.byref(error)), error)


def _close(handle: Handle, stop_pods: bool) -> None:
    def free(pointer: ctypes.c_void_p) -> None:
        error = ctypes.c_void_p()
        errors.check(lib.skiff_worker_close(ctypes.byref(pointer), int(stop_pods),
                                            ctypes.byref(error)), error)

    handle.close(free)


class Worker:
    """Joins a cluster and returns once the node is Ready. Use it in a with statement, or close it.

    data_dir holds the node's key, images and pods. server ("https://HOST:PORT") and token (from
    create_join_token) are needed for the first join. name defaults to the host's, and node_ip to
    the address that reaches the server. runtime is "linux", "process" or "fake". verbosity sets the
    log lines on standard error, from 0 (none) to 4. registries, devices, direct_routing,
    eviction_hard, strict and pod_max_pids are as for Cluster. Every other option of a worker in
    docs/options.md is a keyword too, such as certificate_lifetime.
    """

    def __init__(self, data_dir: str | os.PathLike[str], server: str | None = None,
                 token: str | None = None, *, name: str | None = None, node_ip: str | None = None,
                 labels: Mapping[str, str] | None = None, runtime: str = "linux",
                 registries: str | os.PathLike[str] | None = None, verbosity: int = 0,
                 devices: str | os.PathLike[str] | None = None,
                 direct_routing: bool = False, eviction_hard: str | None = None,
                 strict: bool = False, pod_max_pids: int = 0, **options: Any) -> None:
        values = _options.arguments(locals())
        pointer, error = ctypes.c_void_p(), ctypes.c_void_p()
        with _options.options_of(_options.WORKER, values) as settings:
            log = LogForwarder()
            code = log.open(lib.skiff_worker_open, settings, ctypes.byref(pointer),
                            ctypes.byref(error))
        errors.check(code, error)
        self.name: str = lib.skiff_worker_name(pointer).decode()
        self.node_ip: str = lib.skiff_worker_node_ip(pointer).decode()
        self._handle = Handle(pointer, lambda: errors.UnavailableError("the worker is closed"),
                              log.close)
        weakref.finalize(self, _close, self._handle, False)

    def close(self, stop_pods: bool = False, timeout: float | None = None) -> None:
        """Stops the worker. Its pods keep running unless `stop_pods` is set; `timeout` then limits
        their grace periods, as in Cluster.close. Idempotent."""
        deadline = Deadline(timeout)
        try:
            if stop_pods:
                _shutdown.stop_pods(self._handle, lib.skiff_worker_stop_pods, deadline)
        finally:
            _close(self._handle, stop_pods)

    def __enter__(self) -> Worker:  # noqa: PYI034 (typing.Self needs Python 3.11)
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
