"""Metrics and autoscaling with real containers, for skiff-bench. Prints "NAME VALUE" lines.

    unshare --net --mount python3 metrics.py SKIFF DIRECTORY sampling|autoscale COUNT
"""
from __future__ import annotations

import http.client
import json
import os
import statistics
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from workers import sh

PORT = 8080
CORE = "/api/v1/namespaces/default"
POD_METRICS = "/apis/metrics.k8s.io/v1beta1/pods"
READS, READ_PERIOD_S = 8, 2.1  # A node samples at most once in two seconds.


def call(method: str, path: str, body: object = None) -> Any:
    connection = http.client.HTTPConnection("127.0.0.1", PORT)
    connection.request(method, path, None if body is None else json.dumps(body),
                       {"Content-Type": "application/json"})
    response = connection.getresponse()
    text = response.read()
    connection.close()
    if response.status >= 300:
        raise RuntimeError(f"{method} {path}: {text!r}")
    return json.loads(text)


def await_running(count: int, pause_s: float) -> None:
    deadline = time.monotonic() + 120
    while len(call("GET", f"{CORE}/pods?fieldSelector=status.phase=Running")["items"]) < count:
        if time.monotonic() > deadline:
            raise TimeoutError(f"{count} pods did not run within 120 s")
        time.sleep(pause_s)


def run_workload(replicas: int) -> None:
    call("POST", f"{CORE}/replicationcontrollers", {"metadata": {"name": "work"}, "spec": {
        "replicas": replicas, "template": {"metadata": {"labels": {"app": "work"}}, "spec": {
            "terminationGracePeriodSeconds": 0, "containers": [{
                "name": "work", "image": "bench:v1",
                "command": ["sh", "-c", "trap exit TERM; sleep 1000 & wait"]}]}}}})
    await_running(replicas, 0.5)


def sampling(server_pid: int, pods: int) -> dict[str, float]:
    run_workload(pods)
    time.sleep(3)
    cpu_clock = ~server_pid << 3 | 2  # What clock_getcpuclockid(3) returns.

    def cpu_seconds(read: bool) -> float:
        began = time.clock_gettime(cpu_clock)
        for _ in range(READS):
            if read and len(call("GET", POD_METRICS)["items"]) != pods:
                raise RuntimeError("some pods have no metrics")
            time.sleep(READ_PERIOD_S)
        return time.clock_gettime(cpu_clock) - began

    idle = cpu_seconds(read=False)
    call("GET", POD_METRICS)
    time.sleep(READ_PERIOD_S)
    each = (cpu_seconds(read=True) - idle) / READS
    return {"pods": pods, "cpu_ms_per_read": 1000 * each,
            "cpu_percent_continuous": 100 * each / READ_PERIOD_S,
            "cpu_percent_every_15_s": 100 * each / 15}


def autoscale(_server_pid: int, rounds: int) -> dict[str, float]:
    def series(value: int) -> dict[str, object]:
        return {"metadata": {"name": "queue", "labels": {"skiff.dev/published-metric": "true"}},
                "data": {"metric": "queue", "value": str(value)}}

    run_workload(1)
    call("POST", f"{CORE}/configmaps", series(1))
    call("POST", "/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers", {
        "metadata": {"name": "work"}, "spec": {
            "scaleTargetRef": {"apiVersion": "v1", "kind": "ReplicationController", "name": "work"},
            "maxReplicas": rounds + 1,
            "behavior": {"scaleUp": {"tolerance": "0", "policies": [
                {"type": "Pods", "value": rounds, "periodSeconds": 15}]}},
            "metrics": [{"type": "External", "external": {
                "metric": {"name": "queue"},
                "target": {"type": "AverageValue", "averageValue": "1"}}}]}})
    times = []
    for replicas in range(2, rounds + 2):
        time.sleep(0.5)
        began = time.monotonic()
        call("PUT", f"{CORE}/configmaps/queue", series(replicas))
        await_running(replicas, 0.002)
        times.append(1000 * (time.monotonic() - began))
    return {"p50_ms": statistics.median(times), "max_ms": max(times)}


def main() -> None:
    skiff, directory, name, count = sys.argv[1:]
    os.environ["HOME"] = directory
    sh("mount -t tmpfs run /run; ip link set lo up;"
       f"sh {Path(__file__).parent}/../examples/make-image.sh bench:v1 {directory}/image.tar;"
       f"{skiff} image load --data-dir {directory}/data {directory}/image.tar")
    with subprocess.Popen(
            ["setpriv", "--pdeathsig", "TERM", skiff, "dev", "--nodes", "2", "--listen",
             f"http://127.0.0.1:{PORT}", "--data-dir", f"{directory}/data", "--kubeconfig",
             f"{directory}/kubeconfig"], stdout=subprocess.PIPE) as server:
        try:
            if server.stdout is None or not server.stdout.readline().startswith(b"ready"):
                raise RuntimeError("skiff dev did not start")
            figures = {"sampling": sampling, "autoscale": autoscale}[name](server.pid, int(count))
        finally:
            server.terminate()
    for figure, value in figures.items():
        print(figure, value)


if __name__ == "__main__":
    main()
