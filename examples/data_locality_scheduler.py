#!/usr/bin/env python3
"""A scheduler that runs each pod on a node which holds the pod's data shard.

    python3 examples/data_locality_scheduler.py
"""
from __future__ import annotations

from typing import Any

import skiff

# The program knows where its data is. The cluster does not.
REPLICAS = {"a": {"node-0", "node-1"}, "b": {"node-2"}}


@skiff.scheduler("data-locality")
def data_locality(offer: skiff.Offer) -> None:
    for pod in offer.pods:
        holders = REPLICAS.get(pod.object["metadata"]["labels"]["shard"], set())
        local = [node for node in pod.nodes if node.name in holders and node.fits(pod)]
        if local:
            offer.accept(pod, max(local, key=lambda node: node.free["cpu"]))
    offer.decline("no node with the shard has enough CPU")


def reader(name: str, shard: str) -> dict[str, Any]:
    container = {"name": "reader", "image": "reader", "resources": {"requests": {"cpu": "3"}}}
    return {"apiVersion": "v1", "kind": "Pod",
            "metadata": {"name": name, "labels": {"shard": shard}},
            "spec": {"schedulerName": "data-locality", "containers": [container]}}


def main() -> None:
    # On a virtual clock each simulated node has 4 CPUs.
    with skiff.Cluster(runtime="fake", clock="virtual", nodes=4,
                       schedulers=[data_locality]) as cluster:
        for name in ("a-1", "a-2", "b-1", "b-2"):
            cluster.create(reader(name, shard=name[0]))
        cluster.settle()
        for pod in cluster.list("pods", "default"):
            where = pod["spec"].get("nodeName") or pod["status"]["conditions"][0]["message"]
            print(f"{pod['metadata']['name']}: {where}")


if __name__ == "__main__":
    main()
