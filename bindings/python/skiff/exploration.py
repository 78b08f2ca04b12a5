"""Finds controller bugs: runs a scenario once for each fault point and compares the end states.

The cluster chooses the points, injects the faults and writes the report. This module runs the
scenario and restarts the controller. The pytest fixture `skiff_explore` calls it.
"""
from __future__ import annotations

import dataclasses
import os
import traceback
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Callable

from ._explored_clients import ExternalProgram, InProcessController
from .cluster import Cluster
from .extend import Controller

__all__ = ["FAULTS", "Exploration", "Finding", "explore"]

FAULTS = ("crash", "lost-reply", "missed-event", "stale-read", "expired-watch")


@dataclasses.dataclass(frozen=True)
class Finding:
    """A fault point after which the end state differed or the scenario failed."""

    point: str  # Such as "crash:2".
    outcome: str  # "different" or "failed".
    report: str  # The timeline, the differing objects and the replay command.


@dataclasses.dataclass(frozen=True)
class Exploration:
    """The result of `explore`."""

    passed: bool  # There are no findings.
    complete: bool  # The budget sufficed for every point.
    runs: int  # The undisturbed runs count too.
    outcomes: Mapping[str, str]  # The outcome of each explored point, such as "same".
    findings: Sequence[Finding]
    summary: str
    report: str  # All findings, and then the summary.


class _ExploredCluster(Cluster):
    def settle(self, timeout: float | None = 60) -> None:
        """Also waits for the explored client, and ends its stale reads."""
        limit = 86400 if timeout is None else min(max(timeout, 0), 86400)
        self.test_request("POST", "/settle", {"timeoutSeconds": limit})


def _names(what: str, names: Iterable[str]) -> list[str]:
    if isinstance(names, str):
        raise TypeError(f"{what}: expected a list of names, not one string")
    return list(names)


def explore(scenario: Callable[[Cluster], object], *,
            controller: Controller | Callable[[], Controller] | None = None,
            program: str | Sequence[str | os.PathLike[str]] | None = None,
            prepare: Callable[[Cluster], object] | None = None,
            options: Mapping[str, Any] | None = None, faults: Iterable[str] = FAULTS,
            budget: float | None = None, ignore: Iterable[str] = (),
            patience: float | None = None, quiet_period: float | None = None,
            cached_reads: bool | None = None, replay: str = "", replay_command: str = "",
            progress: Callable[[str], object] | None = None) -> Exploration:
    """Opens a cluster with simulated pods, and explores one controller or one program in it.

    scenario: acts as the user, and calls `cluster.settle()` between its steps. What it raises in
    an undisturbed run is raised here; after a fault it is a finding.
    controller: runs in this process, by default on a virtual clock. A controller that keeps state
    in memory is given as a function that makes it, which is called again after each crash.
    program: arguments, or a shell command. It is started with KUBECONFIG set, for each run and
    after each crash.
    prepare: called once before the first run, for example to install CustomResourceDefinitions.
    options: further arguments of Cluster.
    budget: seconds after which no further run starts.
    ignore: "RESOURCE" or "RESOURCE:FIELD.PATH", which are left out of the comparison.
    patience: seconds that a difference has to disappear.
    quiet_period: seconds that a program must be silent to count as idle.
    cached_reads: whether stale reads affect every get and list; by default only in this process.
    replay: the only point to run. replay_command: shown in findings, with {} for the point.
    progress: called with one line after each run, and with the summary.
    """
    client: InProcessController | ExternalProgram
    if controller is not None and program is None:
        client = InProcessController(controller)
    elif program is not None and controller is None:
        client = ExternalProgram(program)
    else:
        raise TypeError("explore: give either a controller or a program")
    settings = {"quietSeconds": quiet_period, "cachedReads": cached_reads}
    plan = {"client": client.name, "faults": _names("faults", faults), "budgetSeconds": budget,
            "patienceSeconds": patience, "ignore": _names("ignore", ignore), "replay": replay,
            "replayCommand": replay_command or None}
    if not plan["faults"]:
        raise ValueError(f"faults: give at least one of {', '.join(FAULTS)}")
    show = progress or (lambda line: None)
    opening = client.cluster_options({"runtime": "fake", **(options or {}), "test_api": True})
    with _ExploredCluster(**opening) as cluster:
        if prepare is not None:
            prepare(cluster)
        cluster.settle()
        client.register(cluster, _without_none(settings))
        cluster.test_request("POST", "/exploration", _without_none(plan))
        outcomes = _run_all(cluster, client, scenario, show)
        result = cluster.test_request("GET", "/exploration")
    summary = result["summary"].strip()
    show(summary)
    findings = [Finding(each["point"], each["outcome"], each["report"])
                for each in result["findings"]]
    return Exploration(result["passed"], result["complete"], result["runs"], outcomes, findings,
                       summary, result["report"])


def _without_none(fields: Mapping[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if value is not None}


def _run_all(cluster: Cluster, client: InProcessController | ExternalProgram,
             scenario: Callable[[Cluster], object],
             show: Callable[[str], object]) -> dict[str, str]:
    outcomes: dict[str, str] = {}
    while True:
        client.reset()
        run = cluster.test_request("POST", "/exploration/next")
        if run["done"]:
            return outcomes
        point = run["point"]
        try:
            with client.running(disturbed=bool(point)):
                error = _run_scenario(cluster, scenario, disturbed=bool(point)) or client.failure
                result = cluster.test_request("POST", "/exploration/finish", {"error": error})
        except Exception:
            client.print_output(point or "the undisturbed run")
            raise
        show(result["progress"])
        if result["outcome"] in ("different", "failed"):
            client.print_output(point)
        if point:
            outcomes[point] = result["outcome"]


def _run_scenario(cluster: Cluster, scenario: Callable[[Cluster], object], disturbed: bool) -> str:
    """Returns why the scenario failed, or an empty string."""
    try:
        cluster.settle()
        scenario(cluster)
    except Exception as error:
        if not disturbed:
            raise
        return "".join(traceback.format_exception_only(type(error), error)).strip()
    return ""
