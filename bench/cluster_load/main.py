"""Loads on a whole control plane, for skiff-bench, which runs this in a network namespace.

Prints one "figure|peer|ratio NAME VALUE" line for each result, then "done".
"""
from __future__ import annotations

import argparse
import statistics
import subprocess
import sys
import time
from collections.abc import Iterable
from pathlib import Path

import queued_jobs
import service_scaling
import short_jobs
import versus
import worker_heap
from control_planes import KUBERNETES_PROGRAMS, Kubernetes, Skiff, SkiffOnEtcd, find_kubernetes
from scheduling import CASES, PODS, Cluster, creates, pod

SKIPPED = 77


def report(kind: str, figures: dict[str, float]) -> None:
    for name, value in figures.items():
        print(kind, name, f"{value:.4g}", flush=True)


def choose(wanted: str, known: Iterable[str]) -> list[str]:
    """Returns the cases of a comma-separated list in their usual order; all if it is empty."""
    names = set(wanted.split(",")) if wanted else set(known)
    if not names <= set(known):
        sys.exit(f"--case {wanted}: choose among {', '.join(known)}")
    return [name for name in known if name in names]


def run_versus(args: argparse.Namespace) -> None:
    on_etcd = args.case == "etcd"
    cases = ["api", "plain"] if on_etcd else choose(args.case, versus.ALL_CASES)
    nodes = args.nodes or 5000
    pods = args.pods or nodes * 2 // 5
    if not 8 <= pods <= nodes:
        sys.exit(f"versus: {pods} pods on {nodes} nodes: give at least 8 pods, and a node for each")
    programs = find_kubernetes()
    if missing := [name for name in KUBERNETES_PROGRAMS if name not in programs]:
        print(f"SKIPPED: {', '.join(missing)} not found in SKIFF_KUBERNETES_BIN or PATH; install "
              "conda-forge's kubernetes-server and etcd", file=sys.stderr)
        sys.exit(SKIPPED)
    for program in programs.values():
        version = subprocess.check_output([program, "--version"], text=True).splitlines()[0]
        print(f"baseline {Path(program).name}: {version}", file=sys.stderr)
    skiff = (SkiffOnEtcd if on_etcd else Skiff)(args.scratch, args.skiff, "--nodes", "0")
    ours = versus.measure(skiff, nodes, pods, cases)
    report("figure", ours)
    theirs = versus.measure(Kubernetes(args.scratch), nodes, pods, cases)
    report("peer", theirs)
    report("ratio", {name: value / theirs[name] if name.endswith("_per_s") else theirs[name] / value
                     for name, value in ours.items()})


def run_scaling(args: argparse.Namespace) -> None:
    sizes = (1000, args.nodes or 15000)
    for case in choose(args.case or "plain", CASES):
        count = args.pods or (10000 if case in ("plain", "different", "node_affinity") else 1000)
        rates: dict[int, list[float]] = {size: [] for size in sizes}
        for size in sizes * 3:
            with Skiff(args.scratch, args.skiff, "--nodes", "0") as skiff:
                rates[size].append(Cluster(skiff, size).run_case(case, count))
        small, large = (statistics.median(rates[size]) for size in sizes)
        report("figure", {f"{case}_{sizes[0]}_nodes_per_s": small,
                          f"{case}_{sizes[1]}_nodes_per_s": large})
        report("ratio", {case: large / small})


def run_service_scaling(args: argparse.Namespace) -> None:
    small, large = 100, args.pods or 10000
    if not 2 * small <= large <= 60000:
        sys.exit(f"service-scaling: --pods {large}: give 200 to 60000; each pod has a Service")
    with Skiff(args.scratch, args.skiff, "--nodes", "0") as skiff:
        figures = service_scaling.measure(skiff, (small, large))
    report("figure", figures)
    report("ratio", {name: figures[f"{name}_at_{large}"] / figures[f"{name}_at_{small}"]
                     for name in ("us", "cpu_us")})


def run_large_cluster(args: argparse.Namespace) -> None:
    nodes = args.nodes or 50000
    count = args.pods or 3 * nodes
    requests = creates(pod(f"plain-{i}", "plain") for i in range(count))
    with Skiff(args.scratch, args.skiff, "--runtime", "fake", "--lightweight-nodes", "--nodes",
               str(nodes), durable=False) as skiff:
        report("figure", {"nodes_ready_s": skiff.start_s, "nodes_memory_mib": skiff.memory_mib()})
        client = skiff.client
        begin = time.monotonic()
        client.send_all(requests)
        report("figure", {"pods_created_s": time.monotonic() - begin})
        for name, unfinished in (("bound", "spec.nodeName%3D"),
                                 ("running", "status.phase%21%3DRunning")):
            while client.get(f"{PODS}?limit=1&fieldSelector={unfinished}")["items"]:
                time.sleep(1)
            report("figure", {f"pods_{name}_s": time.monotonic() - begin,
                              f"pods_{name}_peak_memory_mib": skiff.memory_mib("VmHWM")})
        report("figure", {"cpu_s": skiff.cpu_s()})


def run_short_jobs(args: argparse.Namespace) -> None:
    for case in choose(args.case, short_jobs.RUNTIMES):
        report("figure", short_jobs.measure(args.scratch, args.skiff, case, args.seconds))


def run_queued_jobs(args: argparse.Namespace) -> None:
    direct = short_jobs.measure(args.scratch, args.skiff, "containers", args.seconds)
    queued = queued_jobs.measure(args.scratch, args.skiff, args.pods or 10000, args.seconds)
    report("figure", {**queued, "short_jobs_per_s": direct["containers_per_s"]})
    report("ratio", {"per_s": queued["per_s"] / direct["containers_per_s"]})


def run_worker_heap(args: argparse.Namespace) -> None:
    (runtime,) = choose(args.case or "linux", ("linux", "fake"))
    for name, value in worker_heap.measure(args.scratch, args.skiff, runtime, args.pods or 20000):
        report("figure", {name: value})


def main() -> None:
    benchmarks = {"versus": run_versus, "schedule-scaling": run_scaling,
                  "service-scaling": run_service_scaling,
                  "large-cluster": run_large_cluster, "short-jobs": run_short_jobs,
                  "queued-jobs": run_queued_jobs, "worker-heap": run_worker_heap}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("benchmark", choices=benchmarks)
    parser.add_argument("skiff")
    parser.add_argument("scratch", type=Path)
    parser.add_argument("--nodes", type=int, default=0)
    parser.add_argument("--pods", type=int, default=0)
    parser.add_argument("--seconds", type=float, default=60)
    parser.add_argument("--case", default="")
    args = parser.parse_args()
    benchmarks[args.benchmark](args)
    print("done")


if __name__ == "__main__":
    main()
