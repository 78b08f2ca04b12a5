"""Control planes of several members, and snapshots in files."""
from __future__ import annotations

import ctypes
import json
import os
from dataclasses import dataclass
from typing import Any, Dict, List

from . import errors
from ._arguments import text
from ._library import lib, take
from ._options import CLUSTER, options_of
from .objects import Objects
from .server_options import Datastore, checked_datastore, path_text


@dataclass(frozen=True)
class Member:
    """One member of a control plane that several processes share. name: a DNS label.  listen:
    "IP:PORT" for the other members.  advertise: "HOST:PORT" where they reach it; None: at listen.
    token: what add_member gave for it, at its first start; None: it begins a cluster, or goes on
    with what its data directory says."""

    name: str
    listen: str
    advertise: str | None = None
    token: str | None = None


@dataclass(frozen=True)
class MemberInfo:
    """A member as the others see it. A learner (voter=False) gets everything and counts for
    nothing. active: heard of lately, and behind: how many log entries it lacks, are known to the
    leader only."""

    id: str
    name: str
    address: str
    voter: bool
    leader: bool
    self: bool
    active: bool
    behind: int


def check_member(member: Member | None) -> None:
    if member is None:
        return
    if not isinstance(member, Member):
        raise TypeError(f"member: want a Member, not {type(member).__name__}")
    if not member.name:
        raise ValueError("member: it has no name")


class Members(Objects):
    """The part of Cluster that is about members and snapshots.

    Any member serves everything; a majority must be up for writes. Changes of the members may be
    asked of any: it has the one that leads do them, and waits a few seconds for what is in their
    way (an earlier change, a new leader; ConflictError: it still is).
    """

    def members(self) -> List[MemberInfo]:
        """In order of names. ConflictError: the cluster was opened without a member, and has only
        one. Where all are of one cluster (members=3) the one that leads answers; leadership can be
        handed on, and there are no other changes."""
        return [MemberInfo(**one) for one in self._ask(lib.skiff_members)]

    def add_member(self, name: str, address: str) -> str:
        """Takes in a member that others reach at "HOST:PORT", as a learner; the token with which it
        joins: a secret, for it holds the key of the cluster's authority."""
        out = ctypes.c_void_p()
        self._call(lib.skiff_member_add, text(name), text(address), ctypes.byref(out))
        return take(out).decode()

    def promote_member(self, name: str) -> None:
        """Makes a learner a voter once it has caught up (ConflictError: it still has not)."""
        self._call(lib.skiff_member_promote, text(name))

    def remove_member(self, name: str) -> None:
        """Takes it out, for good."""
        self._call(lib.skiff_member_remove, text(name))

    def lead_member(self, name: str) -> None:
        """Makes a voter the leader (UnavailableError: it has not taken over)."""
        self._call(lib.skiff_member_lead, text(name))

    def save_snapshot(self, path: str | os.PathLike[str]) -> Dict[str, int]:
        """Every object, as of one revision that shows all that was acknowledged, into a file that
        is there whole or not at all: its revision, objects and bytes. Not what nodes keep."""
        return self._ask(lib.skiff_snapshot_save, text(os.fsencode(path)))


def save_offline(data_dir: str | os.PathLike[str], path: str | os.PathLike[str],
                 encryption_key_file: str | os.PathLike[str] | None = None) -> Dict[str, int]:
    """A snapshot of a data directory that no process has open: of a member whose majority is lost,
    all that it knows, acknowledged or not."""
    out, error = ctypes.c_void_p(), ctypes.c_void_p()
    values = {"data_dir": data_dir, "encryption_key_file": encryption_key_file}
    with options_of(CLUSTER, values) as options:
        code = lib.skiff_snapshot_save_offline_with(options, path_text(path), ctypes.byref(out),
                                                    ctypes.byref(error))
    errors.check(code, error)
    return json.loads(take(out))


def restore_snapshot(path: str | os.PathLike[str], data_dir: str | os.PathLike[str] | None = None,
                     member: Member | None = None, datastore: Datastore | None = None,
                     encryption_key_file: str | os.PathLike[str] | None = None) -> Dict[str, int]:
    """Makes a new data directory that of a cluster with what a snapshot holds; with `member`, the
    first of a control plane of several. With `datastore`, the cluster is made in etcd instead.
    DataLossError: the file is damaged, and where."""
    out, error = ctypes.c_void_p(), ctypes.c_void_p()
    check_member(member)
    values = {"data_dir": data_dir, "member": member, "datastore": checked_datastore(datastore),
              "encryption_key_file": encryption_key_file}
    with options_of(CLUSTER, values) as options:
        code = lib.skiff_snapshot_restore(path_text(path), options, ctypes.byref(out),
                                          ctypes.byref(error))
    errors.check(code, error)
    return json.loads(take(out))


__all__: List[str] = ["Member", "MemberInfo", "Members", "restore_snapshot", "save_offline"]
