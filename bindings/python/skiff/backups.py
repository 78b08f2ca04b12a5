"""Backups, as `skiff backup` handles them. Cluster.create_backup makes one.

Each function takes one of `config`, a file as for Cluster's backup_config, and `directory`, which
holds backups. Without a `name` it takes the newest complete or incomplete backup. NotFoundError:
there is no such backup. DataLossError: it is damaged or unfinished. ConflictError: there is no
name, and the backups are of several clusters.
"""
from __future__ import annotations

import ctypes
import dataclasses
import datetime
import json
import os
from typing import Any

from . import errors
from ._arguments import text
from ._library import lib, take
from .objects import Objects
from .server_options import path_text


@dataclasses.dataclass(frozen=True)
class BackupClaim:
    """state: "copied"; "empty": it is restored empty; "skipped": a backup cannot hold it;
    "failed"."""

    claim: str
    node: str
    state: str


@dataclasses.dataclass(frozen=True)
class Backup:
    """state: "complete"; "incomplete": it lacks what `warnings` names; "partial": it lacks what
    `errors` names; "unfinished" or "damaged": it cannot be restored.  missing: how many things it
    lacks, by "volume", "image", "blob" or "hook".  missing_images: to pull or load after a
    restore."""

    name: str
    time: datetime.datetime
    state: str
    size_bytes: int
    claims: list[BackupClaim]
    errors: list[str]
    warnings: list[str]
    missing: dict[str, int]
    missing_images: list[str]


@dataclasses.dataclass(frozen=True)
class RestoredBackup:
    """What `backup` lacks was not restored either. Open the data directory as `member`, if that
    is not empty."""

    backup: Backup
    objects: int
    claims: int
    images: int
    member: str
    warnings: list[str]


@dataclasses.dataclass(frozen=True)
class RestoredClaim:
    """The files are at `path`. Former ones were moved to `old_files`, for you to delete."""

    backup: Backup
    path: str
    old_files: str
    warnings: list[str]


def _backup(row: dict[str, Any]) -> Backup:
    return Backup(row["name"], datetime.datetime.fromisoformat(row["time"].replace("Z", "+00:00")),
                  row["state"], row["bytes"], [BackupClaim(**one) for one in row["claims"]],
                  row["errors"], row["warnings"], row["missing"], row["missingImages"])


def _claim(row: dict[str, Any]) -> RestoredClaim:
    return RestoredClaim(_backup(row["backup"]), row["path"], row["oldFiles"], row["warnings"])


def _ask(function: Any, config: str | os.PathLike[str] | None,
         directory: str | os.PathLike[str] | None, *arguments: bytes | None) -> Any:
    out, error = ctypes.c_void_p(), ctypes.c_void_p()
    errors.check(function(path_text(config), path_text(directory), *arguments, ctypes.byref(out),
                          ctypes.byref(error)), error)
    return json.loads(take(out))


def list_backups(*, config: str | os.PathLike[str] | None = None,
                 directory: str | os.PathLike[str] | None = None) -> list[Backup]:
    """Returns the backups, the oldest first."""
    return [_backup(row) for row in _ask(lib.skiff_backup_list, config, directory)]


def verify_backup(name: str | None = None, *, config: str | os.PathLike[str] | None = None,
                  directory: str | os.PathLike[str] | None = None) -> Backup:
    """Reads every file of a backup and compares its checksum."""
    return _backup(_ask(lib.skiff_backup_verify, config, directory, text(name)))


def restore_backup(data_dir: str | os.PathLike[str], name: str | None = None, *,
                   config: str | os.PathLike[str] | None = None,
                   directory: str | os.PathLike[str] | None = None,
                   encryption_key_file: str | os.PathLike[str] | None = None,
                   member: str | None = None, node: str | None = None) -> RestoredBackup:
    """Restores a backup into a data directory that holds no cluster. `member` is the member to
    become; with `node`, only that node's claims are restored."""
    row = _ask(lib.skiff_backup_restore, config, directory, text(name), path_text(data_dir),
               path_text(encryption_key_file), text(member), text(node))
    return RestoredBackup(**{**row, "backup": _backup(row["backup"])})


def extract_claim(claim: str, to: str | os.PathLike[str], name: str | None = None, *,
                  config: str | os.PathLike[str] | None = None,
                  directory: str | os.PathLike[str] | None = None) -> RestoredClaim:
    """Unpacks the files of the claim "[NAMESPACE/]NAME" into the new directory `to`."""
    return _claim(_ask(lib.skiff_backup_extract_claim, config, directory, text(name), text(claim),
                       path_text(to)))


class Backups(Objects):
    """The calls of Cluster for backups."""

    def create_backup(self) -> Backup:
        """Makes a backup now. One that lacks something is a result, so check its state.
        ConflictError: the cluster was opened without backup_config."""
        return _backup(self._ask(lib.skiff_backup_create))

    def restore_claim(self, claim: str, name: str | None = None, *,
                      config: str | os.PathLike[str] | None = None,
                      directory: str | os.PathLike[str] | None = None) -> RestoredClaim:
        """Replaces the files of the claim "[NAMESPACE/]NAME" with those of a backup. ConflictError:
        a pod uses the claim, or its node is in another process."""
        return _claim(self._ask(lib.skiff_backup_restore_claim, path_text(config),
                                path_text(directory), text(name), text(claim)))
