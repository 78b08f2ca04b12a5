"""Options for etcd as the store, for encryption at rest, and for the audit log."""
from __future__ import annotations

import ctypes
import os
from collections.abc import Sequence
from dataclasses import dataclass

from ._arguments import number, text
from ._library import lib


@dataclass(frozen=True)
class Datastore:
    """An etcd cluster that holds the objects. endpoints: "https://HOST:PORT" of its members. The
    files are in PEM. prefix: of this cluster's keys. compaction_interval: in seconds; 0: never."""

    endpoints: str | Sequence[str]
    ca_file: str | os.PathLike[str] | None = None
    cert_file: str | os.PathLike[str] | None = None
    key_file: str | os.PathLike[str] | None = None
    prefix: str = "/skiff"
    compaction_interval: float = 300


@dataclass(frozen=True)
class Audit:
    """An audit log of the API's HTTP requests. policy_file: an audit.k8s.io/v1 Policy. The log is
    rotated at max_megabytes (0: never), and max_backups older files are kept."""

    policy_file: str | os.PathLike[str]
    log_path: str | os.PathLike[str]
    max_megabytes: int = 100
    max_backups: int = 10


def path_text(path: str | os.PathLike[str] | None) -> bytes | None:
    return text(None if path is None else os.fsencode(path))


def set_server_options(options: ctypes.c_void_p, datastore: Datastore | None,
                       encryption_key_file: str | os.PathLike[str] | None,
                       audit: Audit | None) -> None:
    lib.skiff_options_set_encryption_key_file(options, path_text(encryption_key_file))
    if datastore is not None:
        urls = datastore.endpoints
        if not urls:
            raise ValueError("datastore: it has no endpoint")
        lib.skiff_options_set_datastore(
            options, text(urls if isinstance(urls, str) else ",".join(urls)),
            path_text(datastore.ca_file), path_text(datastore.cert_file),
            path_text(datastore.key_file), text(datastore.prefix),
            number(round(datastore.compaction_interval * 1000), 64))
    if audit is not None:
        lib.skiff_options_set_audit(
            options, path_text(audit.policy_file), path_text(audit.log_path),
            number(audit.max_megabytes, 32), number(audit.max_backups, 32))
