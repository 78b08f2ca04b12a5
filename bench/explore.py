"""Explores an in-process controller with ten writes, for skiff-bench. Prints "NAME VALUE" lines.

    python3 explore.py ROUNDS
"""
from __future__ import annotations

import contextlib
import statistics
import sys
import time

import skiff
from skiff.exploration import explore

WRITES = 10


@skiff.controller("shards", "configmaps", labels="sharded")
def shards(cluster: skiff.ControllerClient, namespace: str, name: str) -> None:
    for index in range(WRITES):
        with contextlib.suppress(skiff.AlreadyExistsError):
            cluster.create({"apiVersion": "v1", "kind": "Secret",
                            "metadata": {"name": f"{name}-{index}"}}, namespace)


def scenario(cluster: skiff.Cluster) -> None:
    cluster.create({"apiVersion": "v1", "kind": "ConfigMap",
                    "metadata": {"name": "orders", "labels": {"sharded": "true"}}})


def main() -> None:
    rates = []
    for seed in range(int(sys.argv[1])):
        began = time.monotonic()
        result = explore(scenario, controller=shards, options={"seed": seed + 1})
        rates.append(result.runs / (time.monotonic() - began))
        if not (result.passed and result.complete and f"crash:{WRITES}" in result.outcomes):
            sys.exit(f"the exploration did not pass every point:\n{result.report}")
    print("runs", result.runs)
    print("runs_per_s", statistics.median(rates))


if __name__ == "__main__":
    main()
