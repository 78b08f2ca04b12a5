"""Options for etcd as the store, for encryption at rest, and for the audit log."""
from __future__ import annotations

import os
from collections.abc import Sequence
from dataclasses import dataclass, replace

from ._arguments import text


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


def checked_datastore(datastore: Datastore | None) -> Datastore | None:
    """A negative compaction interval means the default, as in skiff_options_set_datastore."""
    if datastore is None:
        return None
    if not datastore.endpoints:
        raise ValueError("datastore: it has no endpoint")
    if datastore.compaction_interval < 0:
        return replace(datastore, compaction_interval=Datastore.compaction_interval)
    return datastore
