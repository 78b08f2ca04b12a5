"""Schedulers of the program's own, for pods that name them in spec.schedulerName.

    @skiff.scheduler("first-fit")
    def first_fit(offer):
        for pod in offer.pods:
            node = next((node for node in pod.nodes if node.fits(pod)), None)
            if node:
                offer.accept(pod, node)

    with Cluster(runtime="fake", schedulers=[first_fit]) as cluster:
        ...

Amounts are integers: cpu in thousandths, memory in bytes, other resources in units.
"""
from __future__ import annotations

import ctypes
import json
import math
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any, Callable

from . import errors
from ._arguments import text
from ._library import lib, take
from .extend import _DESTROY, _NO_DESTROY, _fail, _within


@dataclass(eq=False)
class OfferedNode:
    """A node that at least one offered pod may run on. `Offer.accept` reduces `free`."""

    name: str
    labels: dict[str, str]
    free: dict[str, int]

    def fits(self, pod: OfferedPod) -> bool:
        """Returns whether the remaining free resources cover the pod's requests."""
        return self.free.get("pods", 1) >= 1 and all(
            amount <= self.free.get(name, 0) for name, amount in pod.requests.items() if amount)


@dataclass(eq=False)
class OfferedPod:
    """A pending pod. `nodes` are the nodes that passed its filters when the offer was made."""

    namespace: str
    name: str
    requests: dict[str, int]
    nodes: list[OfferedNode] = field(repr=False)
    object: dict[str, Any] = field(repr=False)


class Offer:
    """Pending pods, by priority and age, and the free resources of nodes. It is valid during the
    callback. Pods that are not accepted are declined."""

    def __init__(self, pointer: int):
        self._pointer: int | None = pointer
        out = ctypes.c_void_p()
        self._call(lib.skiff_offer_json, ctypes.byref(out))
        content = json.loads(take(out))
        self.nodes = [OfferedNode(n["name"], n["labels"], n["free"]) for n in content["nodes"]]
        self.pods = [OfferedPod(p["pod"]["metadata"]["namespace"], p["pod"]["metadata"]["name"],
                                p["requests"], [self.nodes[i] for i in p["nodes"]], p["pod"])
                     for p in content["pods"]]
        self._pod_index = {pod: i for i, pod in enumerate(self.pods)}
        self._node_index = {node: i for i, node in enumerate(self.nodes)}

    def _call(self, function: Any, *arguments: Any) -> None:
        if self._pointer is None:
            raise ValueError("an offer is valid only during the scheduler's callback")
        error = ctypes.c_void_p()
        errors.check(function(self._pointer, *arguments, ctypes.byref(error)), error)

    def accept(self, pod: OfferedPod, node: OfferedNode) -> None:
        """Assigns the pod to the node and subtracts its requests from `node.free`. The cluster
        checks the pod's constraints again before it binds the pod."""
        if pod not in self._pod_index or node not in self._node_index:
            raise ValueError("accept takes one of this offer's pods and one of its nodes")
        self._call(lib.skiff_offer_accept, self._pod_index[pod], self._node_index[node])
        for name, amount in (*pod.requests.items(), ("pods", 1)):
            if name in node.free:
                node.free[name] -= amount

    def decline(self, reason: str = "", retry_after: float | None = None) -> None:
        """Gives the reason that the pods which are not accepted will show. They are offered again
        when the cluster changes, and after `retry_after` seconds if that is given."""
        if retry_after is not None and not retry_after > 0:
            raise ValueError(f"retry_after is {retry_after}, but must be positive")
        delay_ms = -1 if retry_after is None else math.ceil(min(retry_after, 1e9) * 1000)
        self._call(lib.skiff_offer_decline, text(reason), delay_ms)


@dataclass
class Scheduler:
    """Calls `decide(offer)` for the pods whose schedulerName is `name`, on its own thread, one call
    at a time. It may block but must not call the cluster. If it raises, no pod is bound, and the
    pods are offered again after a back-off."""

    name: str
    decide: Callable[[Offer], None]

    def __call__(self, offer: Offer) -> None:
        self.decide(offer)


def scheduler(name: str) -> Callable[[Callable[[Offer], None]], Scheduler]:
    """Makes a Scheduler of a function."""
    return lambda function: Scheduler(name, function)


_DECIDE = ctypes.CFUNCTYPE(ctypes.c_int, ctypes.c_void_p, ctypes.c_void_p,
                           ctypes.POINTER(ctypes.c_void_p))
lib.skiff_options_add_scheduler.restype = None
lib.skiff_options_add_scheduler.argtypes = (ctypes.c_void_p, ctypes.c_char_p, _DECIDE,
                                            ctypes.c_void_p, _DESTROY)


def _callback(definition: Scheduler, mark: object) -> Any:
    def call(_: Any, pointer: int, error: Any) -> int:
        offer = None
        try:
            offer = Offer(pointer)
            definition.decide(offer)
        except BaseException as raised:  # noqa: BLE001 - no exception may pass through C.
            return _fail(f"scheduler {definition.name}", raised, error)
        finally:
            if offer is not None:
                offer._pointer = None
        return 0

    return _DECIDE(_within(mark, call))


def add(options: ctypes.c_void_p, schedulers: Iterable[Scheduler], kept: list[Any]) -> None:
    """Adds schedulers to a cluster's options, and their callbacks to the result of extend.add."""
    for each in schedulers:
        if not callable(each.decide):
            raise TypeError(f"scheduler {each.name}: decide is not callable")
        kept.append(_callback(each, kept[0]))
        lib.skiff_options_add_scheduler(options, text(each.name), kept[-1], None, _NO_DESTROY)
