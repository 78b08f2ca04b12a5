"""Nodes without kubelets, the pods of each scheduling case, and the time from create to bound."""
from __future__ import annotations

import time
from collections.abc import Callable, Iterable
from typing import Any

from api_client import encode
from control_planes import ControlPlane

Json = dict[str, Any]
PODS = "/api/v1/namespaces/default/pods"
HOSTNAME = "kubernetes.io/hostname"
ZONE = "topology.kubernetes.io/zone"
ZONES = 10
MOST_OF_A_NODE = "20"  # CPUs, of a node's 32.
HEARTBEAT_EVERY_S = 15


def pod(name: str, app: str, cpu: str = "10m", memory: str = "16Mi", **spec: Any) -> Json:
    # Without a grace period, a deleted pod does not wait for a kubelet.
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "labels": {"app": app}},
            "spec": {"terminationGracePeriodSeconds": 0, **spec, "containers": [{
                "name": "c", "image": "bench:v1",
                "resources": {"requests": {"cpu": cpu, "memory": memory}}}]}}


def peers(app: str, key: str) -> Json:
    return {"topologyKey": key, "labelSelector": {"matchLabels": {"app": app}}}


def required(kind: str, terms: Any) -> Json:
    return {kind: {"requiredDuringSchedulingIgnoredDuringExecution": terms}}


def in_zones(*zones: int) -> Json:
    return required("nodeAffinity", {"nodeSelectorTerms": [{"matchExpressions": [
        {"key": ZONE, "operator": "In", "values": [f"zone-{zone}" for zone in zones]}]}]})


CASES: dict[str, Callable[[str, int], Json]] = {
    "plain": lambda name, _: pod(name, "plain"),
    "different": lambda name, i: pod(name, name, f"{10 + i % 997}m", f"{16384 + i}Ki"),
    "node_affinity": lambda name, _: pod(name, "zoned", affinity=in_zones(1, 2)),
    "spread": lambda name, _: pod(name, "spread", topologySpreadConstraints=[
        {**peers("spread", HOSTNAME), "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"}]),
    "affinity": lambda name, _: pod(name, "near", affinity=required(
        "podAffinity", [peers("near", ZONE)])),
    "anti_affinity": lambda name, _: pod(name, "apart", affinity=required(
        "podAntiAffinity", [peers("apart", HOSTNAME)])),
    "preemption": lambda name, _: pod(name, "urgent", MOST_OF_A_NODE, priorityClassName="urgent"),
}


def creates(pods: Iterable[Json]) -> list[bytes]:
    return [encode("POST", PODS, each) for each in pods]


def ready_status() -> Json:
    now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
    return {"conditions": [{"type": "Ready", "status": "True", "lastHeartbeatTime": now}]}


def node(index: int) -> Json:
    name = f"node-{index}"
    capacity = {"cpu": "32", "memory": "128Gi", "pods": "110"}
    return {"apiVersion": "v1", "kind": "Node",
            "metadata": {"name": name, "labels": {HOSTNAME: name, ZONE: f"zone-{index % ZONES}"}},
            "status": {"capacity": capacity, "allocatable": capacity, **ready_status()}}


class Cluster:
    """Registers nodes with a control plane, and runs scheduling cases on them."""

    def __init__(self, plane: ControlPlane, nodes: int) -> None:
        self.plane = plane
        self.client = plane.client
        self.nodes = nodes
        self._heard = time.monotonic()
        self.client.send_all([encode("POST", "/api/v1/nodes", node(i)) for i in range(nodes)])
        self.client.send_all([encode("POST", "/apis/scheduling.k8s.io/v1/priorityclasses",
                                     {"metadata": {"name": "urgent"}, "value": 1000})])
        self._warm_up()

    def _warm_up(self) -> None:
        """Waits until the scheduler has seen the last node and has bound a pod to it."""
        self.bind([pod("warm", "warm", nodeSelector={HOSTNAME: f"node-{self.nodes - 1}"})])
        self.delete(["warm"])

    def keep_nodes_ready(self) -> None:
        if not self.plane.expects_heartbeats or time.monotonic() - self._heard < HEARTBEAT_EVERY_S:
            return
        self._heard = time.monotonic()
        patch = {"status": ready_status()}
        self.client.send_all(encode("PATCH", f"/api/v1/nodes/node-{i}/status", patch)
                             for i in range(self.nodes))

    def bind(self, pods: list[Json]) -> float:
        """Returns the seconds from the first create until a watch has shown every pod bound."""
        requests = creates(pods)
        bound = self.client.watch(PODS, "fieldSelector=spec.nodeName%21%3D")
        begin = time.monotonic()
        self.client.send_all(requests)
        self.client.run_until(lambda: bound.count >= len(pods))
        seconds = time.monotonic() - begin
        self.client.stop(bound)
        return seconds

    def delete(self, names: Iterable[str]) -> None:
        self.client.send_all(encode("DELETE", f"{PODS}/{name}") for name in names)

    def run_case(self, case: str, count: int) -> float:
        """Returns pods bound per second. Only `preemption` leaves its pods behind."""
        if case == "preemption":
            self.client.send_all(creates(
                pod(f"victim-{i}", "victim", MOST_OF_A_NODE, nodeName=f"node-{i}")
                for i in range(self.nodes)))
        self.keep_nodes_ready()
        self._warm_up()
        names = [f"{case.replace('_', '-')}-{i}" for i in range(count)]
        seconds = self.bind([CASES[case](name, i) for i, name in enumerate(names)])
        self._check_placement(case, count)
        if case != "preemption":
            self.delete(names)
        return count / seconds

    def _check_placement(self, case: str, count: int) -> None:
        pods = self.client.get(f"{PODS}?labelSelector=app%21%3Dvictim")["items"]
        hosts = {int(each["spec"]["nodeName"].removeprefix("node-")) for each in pods}
        zones = {host % ZONES for host in hosts}
        holds = {"node_affinity": zones <= {1, 2}, "affinity": len(zones) == 1}
        for one_per_node in ("spread", "anti_affinity", "preemption"):
            holds[one_per_node] = len(hosts) == count
        if len(pods) != count or not holds.get(case, True):
            raise RuntimeError(f"{case}: {len(pods)} pods on {len(hosts)} nodes in zones "
                               f"{sorted(zones)} violate the case's constraint")
