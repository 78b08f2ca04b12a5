"""The start of Jobs and sandboxes beside bubblewrap, for skiff-bench. Prints the lines
"skiff|peer NAME VALUE" and "ratio VALUE".

    python3 pod_start.py job|job-rate|sandbox|pool SCRATCH ROUNDS

It needs root and a network namespace of its own. skiff must be importable.
"""
from __future__ import annotations

import concurrent.futures
import functools
import os
import shutil
import statistics
import sys
import tarfile
import time
from collections.abc import Callable, Iterator

import skiff
from sandboxes import IMAGE, MAKE_IMAGE, TRUE, milliseconds, run, run_true

# A search of PATH would add to the baseline's time.
BWRAP = [shutil.which("bwrap") or "bwrap", "--unshare-all", "--ro-bind", "rootfs", "/",
         "--proc", "/proc", "--dev", "/dev", *TRUE]
STARTS = 30
IN_FLIGHT = 16
RATE_STARTS = 160
POOL_SIZE = 4
Figures = dict[str, float]
Rounds = Iterator[tuple[Figures, Figures]]


def unpack_image() -> None:
    with tarfile.open("image.tar") as image:
        image.extract("layer.tar")
    with tarfile.open("layer.tar") as layer:
        layer.extractall("rootfs")
    for name in "proc", "dev":
        os.mkdir(f"rootfs/{name}")


def run_bwrap() -> None:
    run(*BWRAP)


def run_job(cluster: skiff.Cluster, network: bool = True) -> None:
    if not (result := cluster.run(IMAGE, TRUE, network=network).result(timeout=60)).succeeded:
        raise RuntimeError(f"the Job failed: {result}")


def latency(samples: list[float]) -> Figures:
    return {"p50_ms": statistics.median(samples), "max_ms": max(samples)}


def in_sequence(work: Callable[[], object]) -> Figures:
    return latency([milliseconds(work) for _ in range(STARTS)])


def in_parallel(work: Callable[[], object]) -> Figures:
    with concurrent.futures.ThreadPoolExecutor(IN_FLIGHT) as threads:
        start = time.perf_counter()
        for done in [threads.submit(work) for _ in range(RATE_STARTS)]:
            done.result()
        return {"per_s": RATE_STARTS / (time.perf_counter() - start)}


def quiet(cluster: skiff.Cluster) -> None:
    """Deletes the Jobs, and keeps the clean-up after one side out of the other's time."""
    for job in cluster.list("jobs"):
        cluster.delete("jobs", job["metadata"]["name"])
    cluster.settle(60)
    time.sleep(0.3)


def measure_jobs(cluster: skiff.Cluster,
                 measure: Callable[[Callable[[], object]], Figures]) -> Rounds:
    while True:
        ours = measure(functools.partial(run_job, cluster))
        quiet(cluster)
        for name, value in measure(functools.partial(run_job, cluster, network=False)).items():
            ours[f"no_network_{name}"] = value
        quiet(cluster)
        theirs = measure(run_bwrap)
        quiet(cluster)
        yield ours, theirs


def measure_sandboxes(cluster: skiff.Cluster, get: Callable[[], skiff.Sandbox],
                      prepare: Callable[[], None] = lambda: None) -> Rounds:
    def first_command() -> float:
        prepare()
        cluster.settle(60)
        start = time.perf_counter()
        with get() as box:
            run_true(box)
            return (time.perf_counter() - start) * 1000

    while True:
        ours = latency([first_command() for _ in range(STARTS)])
        quiet(cluster)
        theirs = in_sequence(run_bwrap)
        quiet(cluster)
        yield ours, theirs


def measure_pool(cluster: skiff.Cluster) -> Rounds:
    with cluster.sandbox_pool(IMAGE, size=POOL_SIZE) as pool:
        yield from measure_sandboxes(cluster, pool.acquire, pool.wait_full)


CASES: dict[str, Callable[[skiff.Cluster], Rounds]] = {
    "job": lambda cluster: measure_jobs(cluster, in_sequence),
    "job-rate": lambda cluster: measure_jobs(cluster, in_parallel),
    "sandbox": lambda cluster: measure_sandboxes(cluster, lambda: cluster.sandbox(IMAGE)),
    "pool": measure_pool,
}


def ratio(ours: Figures, theirs: Figures) -> float:
    if "per_s" in ours:
        return ours["per_s"] / theirs["per_s"]
    return theirs["p50_ms"] / ours["p50_ms"]


def main(case: str, scratch: str, rounds: str) -> None:
    os.chdir(scratch)
    run("ip", "link", "set", "lo", "up")
    run("sh", MAKE_IMAGE, IMAGE, "image.tar")
    unpack_image()
    with skiff.Cluster(f"{scratch}/data") as cluster:
        cluster.load_image("image.tar")
        measured = CASES[case](cluster)
        results = [next(measured) for _ in range(int(rounds) + 1)][1:]  # The first round warms up.
        del measured
    for side, label in enumerate(("skiff", "peer")):
        for name in results[0][side]:
            print(label, name, statistics.median(pair[side][name] for pair in results))
    print("ratio", statistics.median(ratio(*pair) for pair in results))


if __name__ == "__main__":
    main(*sys.argv[1:])
