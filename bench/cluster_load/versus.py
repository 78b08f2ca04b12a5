"""Skiff beside a Kubernetes control plane: the same requests from the same client."""
from __future__ import annotations

import statistics
import sys
import time

from api_client import encode
from control_planes import ControlPlane, Kubernetes
from scheduling import CASES, PODS, Cluster, creates, pod

WATCHERS = 100
ALL_CASES = ("api", *CASES)


def measure_api(cluster: Cluster, count: int) -> dict[str, float]:
    """Measures creates, lists, watches and memory with pods that no scheduler takes."""
    client = cluster.client
    pods = [pod(f"idle-{i}", "idle", schedulerName="nobody") for i in range(count + count // 8)]
    figures = {"creates_per_s": count / client.send_all(creates(pods[:count]))}
    figures["memory_mib"] = cluster.plane.memory_mib()
    for name, path in (("list_nodes_ms", "/api/v1/nodes"), ("list_pods_ms", PODS)):
        # kube-apiserver answers this form from its cache, whichever version of etcd it has.
        request = encode("GET", f"{path}?resourceVersion=0")
        figures[name] = 1000 * statistics.median(client.send_all([request]) for _ in range(5))
    watched = creates(pods[count:])
    watches = [client.watch(PODS) for _ in range(WATCHERS)]
    for watch in watches:
        # kube-apiserver ends a watch whose buffer it cannot empty in time. Skiff must keep all.
        watch.may_end = isinstance(cluster.plane, Kubernetes)
    begin = time.monotonic()
    client.send_all(watched)
    client.run_until(lambda: all(watch.ended or watch.count >= len(watched) for watch in watches))
    delivered = sum(min(watch.count, len(watched)) for watch in watches)
    figures["watch_events_per_s"] = delivered / (time.monotonic() - begin)
    if ended := sum(watch.ended for watch in watches):
        print(f"the server ended {ended} of {WATCHERS} watches early", file=sys.stderr)
    for watch in watches:
        client.stop(watch)
    cluster.delete(each["metadata"]["name"] for each in pods)
    return figures


def measure(plane: ControlPlane, nodes: int, pods: int, cases: list[str]) -> dict[str, float]:
    with plane:
        figures = {"start_ms": 1000 * plane.start_s}
        cluster = Cluster(plane, nodes)
        for case in cases:
            print(f"{type(plane).__name__}: {case}", file=sys.stderr)
            if case == "api":
                figures |= measure_api(cluster, pods)
            else:
                count = pods // 4 if case == "preemption" else pods
                figures[f"bound_{case}_per_s"] = cluster.run_case(case, count)
    return figures
