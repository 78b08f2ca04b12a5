"""Keeps one Deployment spread over several clusters, and moves its replicas when one fails.

    python3 federate.py deployment.yaml east.kubeconfig west.kubeconfig ...
"""

from __future__ import annotations

import argparse
import copy
import pathlib
import threading
import time
from typing import Any

import skiff
import yaml

POLL_SECONDS = 0.2


def spread(replicas: int, clusters: list[str]) -> dict[str, int]:
    """Divides the replicas evenly. The first clusters get the remainder."""
    each, extra = divmod(replicas, len(clusters))
    return {name: each + (index < extra) for index, name in enumerate(clusters)}


def is_usable(node: dict[str, Any]) -> bool:
    conditions = node["status"].get("conditions", [])
    return not node["spec"].get("unschedulable") and any(
        condition["type"] == "Ready" and condition["status"] == "True" for condition in conditions)


class Member(threading.Thread):
    """Drives one cluster. It has a thread, so that a cluster that hangs delays no other."""

    def __init__(self, kubeconfig: pathlib.Path, deployment: dict[str, Any]) -> None:
        super().__init__(name=kubeconfig.stem, daemon=True)
        self.cluster = skiff.connect(kubeconfig)
        self.deployment = copy.deepcopy(deployment)
        self.healthy_at = time.monotonic()
        self.wanted: int | None = None
        self.available = 0
        self.error = ""

    def run(self) -> None:
        while True:
            try:
                self.reconcile()
                self.error = ""
            except skiff.SkiffError as error:
                if not self.error:
                    print(f"{self.name}: {error}", flush=True)
                self.error = str(error)
            time.sleep(POLL_SECONDS)

    def reconcile(self) -> None:
        usable = any(map(is_usable, self.cluster.list("nodes")))
        if self.wanted is not None:
            meta = self.deployment["metadata"]
            self.deployment["spec"]["replicas"] = self.wanted
            self.cluster.apply(self.deployment)
            live = self.cluster.get("deployment", meta["name"], meta.get("namespace", ""))
            self.available = live.get("status", {}).get("availableReplicas", 0)
        if usable:
            self.healthy_at = time.monotonic()


def rebalance(members: list[Member], replicas: int, grace: float) -> str:
    """Gives each member its share, and returns a summary."""
    healthy = [member for member in members if time.monotonic() - member.healthy_at < grace]
    if not healthy:
        return "no cluster is healthy"  # The fault may be here, so nothing is scaled down.
    shares = spread(replicas, [member.name for member in healthy])
    # A cluster gives up replicas only once the others run theirs.
    covered = all(member.available >= shares[member.name] for member in healthy)
    for member in members:
        share = shares.get(member.name, 0)
        member.wanted = share if covered else max(share, member.wanted or 0)
    return " ".join(f"{member.name}={member.available if member in healthy else 'down'}"
                    for member in members)


def main() -> None:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("--grace", type=float, default=30,
                        help="seconds after which a silent cluster counts as failed")
    parser.add_argument("deployment", type=pathlib.Path)
    parser.add_argument("kubeconfigs", type=pathlib.Path, nargs="+")
    arguments = parser.parse_args()
    if len({path.stem for path in arguments.kubeconfigs}) < len(arguments.kubeconfigs):
        parser.error("the kubeconfig files need different names, since these name the clusters")
    deployment = yaml.safe_load(arguments.deployment.read_text())
    members = [Member(path, deployment) for path in arguments.kubeconfigs]
    for member in members:
        member.start()
    print("ready", flush=True)
    shown = ""
    while True:
        summary = rebalance(members, deployment["spec"].get("replicas", 1), arguments.grace)
        if summary != shown:
            print(summary, flush=True)
            shown = summary
        time.sleep(POLL_SECONDS)


if __name__ == "__main__":
    main()
