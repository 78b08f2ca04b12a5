"""Runs plain programs on every node as an init system would: once each, in order, restarted.

    python3 units.py units.toml [KUBECONFIG]
"""

from __future__ import annotations

import graphlib
import pathlib
import sys
import time
import tomllib
from typing import Any

import skiff

Object = dict[str, Any]

NAMESPACE = "units"
UNIT_LABEL = "example.skiff.dev/unit"
UP_PREFIX = "up.example.skiff.dev/"  # A node has this label for each unit that is ready there.
POLL_SECONDS = 0.1


def load_units(path: pathlib.Path) -> dict[str, Object]:
    units = tomllib.loads(path.read_text())
    for name, unit in units.items():
        if "command" not in unit or set(unit) - {"command", "ready", "requires"}:
            raise ValueError(f"unit {name} needs `command`, and may have `ready` and `requires`")
        if unknown := set(unit.get("requires", [])) - set(units):
            raise ValueError(f"unit {name} requires {', '.join(unknown)}, which is not defined")
    try:
        graphlib.TopologicalSorter(
            {name: unit.get("requires", []) for name, unit in units.items()}).prepare()
    except graphlib.CycleError as error:
        raise ValueError(f"these units require each other: {', '.join(error.args[1])}") from None
    return units


def daemon_set(name: str, unit: Object) -> Object:
    """One pod on each node on which the required units are ready."""
    container: Object = {
        "name": name, "image": "none", "command": ["sh", "-c", unit["command"]],
        "env": [{"name": "NODE", "valueFrom": {"fieldRef": {"fieldPath": "spec.nodeName"}}}]}
    if "ready" in unit:
        container["readinessProbe"] = {"exec": {"command": ["sh", "-c", unit["ready"]]},
                                       "periodSeconds": 1, "failureThreshold": 1}
    labels = {UNIT_LABEL: name}
    pod = {"runtimeClassName": "process", "terminationGracePeriodSeconds": 5,
           "nodeSelector": {UP_PREFIX + other: "true" for other in unit.get("requires", [])},
           "containers": [container]}
    return {"apiVersion": "apps/v1", "kind": "DaemonSet",
            "metadata": {"name": name, "namespace": NAMESPACE, "labels": labels},
            "spec": {"selector": {"matchLabels": labels},
                     "template": {"metadata": {"labels": labels}, "spec": pod}}}


def install(cluster: skiff.Client, units: dict[str, Object]) -> None:
    cluster.apply({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAMESPACE}})
    for old in cluster.list("daemonsets", NAMESPACE, labels=UNIT_LABEL):
        if old["metadata"]["name"] not in units:
            cluster.delete("daemonset", old["metadata"]["name"], NAMESPACE)
    cluster.apply([daemon_set(name, unit) for name, unit in units.items()])


def is_ready(pod: Object) -> bool:
    return "deletionTimestamp" not in pod["metadata"] and any(
        condition["type"] == "Ready" and condition["status"] == "True"
        for condition in pod["status"].get("conditions", []))


def label_nodes(cluster: skiff.Client) -> None:
    """Makes each node's labels say which units are ready on it."""
    pods = list(filter(is_ready, cluster.list("pods", NAMESPACE, labels=UNIT_LABEL)))
    for node in cluster.list("nodes"):
        name = node["metadata"]["name"]
        before = {key for key in node["metadata"].get("labels", {}) if key.startswith(UP_PREFIX)}
        now = {UP_PREFIX + pod["metadata"]["labels"][UNIT_LABEL] for pod in pods
               if pod["spec"]["nodeName"] == name}
        changes = {key: "true" if key in now else None for key in sorted(before ^ now)}
        if changes:
            cluster.patch("node", name, {"metadata": {"labels": changes}})
        for key, value in changes.items():
            print(f"{name}: {key.removeprefix(UP_PREFIX)} is {'up' if value else 'down'}",
                  flush=True)


def main() -> None:
    if not sys.argv[1:]:
        sys.exit(__doc__)
    try:
        units = load_units(pathlib.Path(sys.argv[1]))
    except (OSError, ValueError) as error:
        sys.exit(f"{sys.argv[1]}: {error}")
    with skiff.connect(*sys.argv[2:3]) as cluster:
        install(cluster, units)
        print("ready", flush=True)
        while True:
            try:
                label_nodes(cluster)
            except skiff.SkiffError as error:
                print(error, file=sys.stderr)
                time.sleep(1)
            time.sleep(POLL_SECONDS)


if __name__ == "__main__":
    main()
