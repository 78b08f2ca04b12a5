"""A worker's memory while it runs one short pod after another, each with objects of its own."""
from __future__ import annotations

import subprocess
from collections.abc import Iterator
from pathlib import Path

from api_client import encode
from control_planes import API_PORT, Skiff
from short_jobs import load_image

DEFAULT = "/api/v1/namespaces/default"
BATCH = 10
SAMPLES = 10


def create_objects(number: int) -> Iterator[bytes]:
    meta = {"name": f"p{number}", "labels": {"bench": "heap"}}
    yield encode("POST", f"{DEFAULT}/configmaps", {"metadata": meta, "data": {"A": "x" * 1000}})
    yield encode("POST", f"{DEFAULT}/secrets", {"metadata": meta, "stringData": {"B": "x" * 1000}})


def create_pod(number: int) -> bytes:
    name = f"p{number}"
    # A volume costs a watch, and so a TLS connection, which is more than the rest of the pod.
    volume = {"configMap": {"name": name}} if number % BATCH == 0 else {"emptyDir": {}}
    return encode("POST", f"{DEFAULT}/pods", {
        "metadata": {"name": name, "annotations": {"fake.skiff.dev/run-seconds": "0"}},
        "spec": {"nodeName": "worker", "restartPolicy": "Never",
                 "volumes": [{"name": "v", **volume}],
                 "containers": [{"name": "c", "image": "bench:v1", "command": ["/bin/true"],
                                 "envFrom": [{"secretRef": {"name": name}},
                                             {"configMapRef": {"name": name}}],
                                 "volumeMounts": [{"name": "v", "mountPath": "/config"}]}]}})


def start_worker(skiff: Skiff, runtime: str) -> Path:
    """Returns the worker's directory in /proc."""
    token = subprocess.check_output([skiff.program, "token", "create", "--data-dir", skiff.data])
    program = skiff.directory / "worker"  # The log is named after the program.
    program.symlink_to(Path(skiff.program).resolve())
    skiff.spawn(program, "node", "--server", f"https://127.0.0.1:{API_PORT}", "--token",
                token.decode().strip(), "--name", "worker", "--runtime", runtime, "--stop-pods",
                "--data-dir", skiff.directory / "node")
    skiff.wait_for("worker", lambda: "ready as" in skiff.log("worker"))
    return Path(f"/proc/{skiff.processes[-1].pid}")


def measure(scratch: Path, program: str, runtime: str, pods: int) -> Iterator[tuple[str, float]]:
    """Yields the anonymous memory after each tenth, and its growth over the second half."""
    batches = max(1, pods // SAMPLES // BATCH)
    heap = []
    with Skiff(scratch, program, "--nodes", "0") as skiff:
        load_image(skiff)
        process = start_worker(skiff, runtime)
        client = skiff.client
        done = client.watch(f"{DEFAULT}/pods", "fieldSelector=status.phase%3DSucceeded")
        for _ in range(SAMPLES):
            for _ in range(batches):
                numbers = range(done.count, done.count + BATCH)
                client.send_all(request for one in numbers for request in create_objects(one))
                client.send_all(create_pod(one) for one in numbers)
                client.run_until(lambda: done.count == numbers.stop)  # noqa: B023
                client.send_all([encode("DELETE", f"{DEFAULT}/pods")])
                client.send_all(encode("DELETE", f"{DEFAULT}/{kind}?labelSelector=bench")
                                for kind in ("configmaps", "secrets"))
            kib = (process / "status").read_text().partition("RssAnon:")[2].split()[0]
            heap.append(int(kib) / 1024)
            yield f"heap_mib_after_{done.count:06}", heap[-1]
        yield "late_growth_bytes_per_pod", (
            (heap[-1] - heap[SAMPLES // 2 - 1]) * 2**20 / (done.count / 2))
        yield "descriptors", len(list((process / "fd").iterdir()))
        yield "files", len(list((skiff.directory / "node").rglob("*")))
