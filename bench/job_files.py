"""The files of Jobs, for skiff-bench. Prints "skiff|peer NAME VALUE" lines, and the ratio.

    python3 job_files.py transfer|memory|cached|tree|small SCRATCH SIZE ROUNDS

SIZE is in MiB, but in files for `tree` and in bytes for `small`. It needs root, and a network
namespace of its own. skiff must be importable.
"""
from __future__ import annotations

import contextlib
import os
import pathlib
import shutil
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

import skiff

ROOT = pathlib.Path(__file__).resolve().parents[1]
IMAGE = "box:1"
RELEASE = "2dbcdbce"
JOBS_IN_A_ROUND = 40
ORIGINAL = pathlib.Path("original")
Rounds = Iterator[tuple[float, float]]  # The milliseconds of Skiff and of its peer.


def milliseconds(work: Callable[[], object]) -> float:
    start = time.perf_counter()
    work()
    return (time.perf_counter() - start) * 1000


def shell(script: str) -> None:
    subprocess.run(["bash", "-eo", "pipefail", "-c", script], check=True, stdout=subprocess.DEVNULL)


@contextlib.contextmanager
def open_cluster(name: str = "cluster") -> Iterator[skiff.Cluster]:
    with skiff.Cluster(os.path.abspath(name)) as cluster:
        cluster.load_image("image.tar")
        yield cluster


def run_job(cluster: skiff.Cluster, script: str = "true", **options: Any) -> skiff.Job:
    job = cluster.run(IMAGE, script, **options)
    if not (result := job.wait(1800)).succeeded:
        raise RuntimeError(f"a Job failed: {result}")
    return job


def clean_up(cluster: skiff.Cluster) -> None:
    """Deletes the Jobs and waits for their space, so that neither side is timed beside that."""
    for job in cluster.list("jobs"):
        cluster.job(job["metadata"]["name"]).delete()
    deadline = time.monotonic() + 600
    while cluster.list("pods") or any(names for _, _, names in os.walk("cluster/blobs")):
        if time.monotonic() > deadline:
            raise RuntimeError("the files of deleted Jobs remain")
        time.sleep(0.2)
    cluster.settle(600)
    os.sync()


def write_original(mib: int) -> None:
    with ORIGINAL.open("wb") as file:
        for _ in range(mib):
            file.write(os.urandom(1 << 20))
        os.fsync(file.fileno())


def change(path: pathlib.Path) -> None:
    """Blobs are stored by content, so each round needs new content."""
    with path.open("r+b") as file:
        file.write(os.urandom(16))


def in_and_out(cluster: skiff.Cluster) -> None:
    run_job(cluster, files={"data": ORIGINAL}, outputs=["data"]).save_outputs("saved")
    with open("saved/data", "rb") as file:
        os.fsync(file.fileno())


def check_and_clean_up(cluster: skiff.Cluster) -> None:
    shell("cmp original saved/data; rm -r saved")
    change(ORIGINAL)
    clean_up(cluster)


def measure_transfer(mib: int, rounds: int) -> Rounds:
    write_original(mib)
    with open_cluster() as cluster:
        run_job(cluster)
        for _ in range(rounds):
            ours = milliseconds(lambda: in_and_out(cluster))
            check_and_clean_up(cluster)
            theirs = milliseconds(lambda: shell(
                "copy() { openssl sha256 $1; cp --reflink=never $1 $2; sync $2; }; "
                "copy original there; copy there back"))
            shell("rm there back; sync")
            yield ours, theirs


def status_mib(field: str) -> float:
    status = pathlib.Path("/proc/self/status").read_text()
    return int(status.split(f"{field}:")[1].split()[0]) / 1024


def print_memory(mib: int, rounds: int) -> None:
    write_original(mib)
    with open_cluster() as cluster:
        run_job(cluster)
        before = status_mib("VmRSS")
        pathlib.Path("/proc/self/clear_refs").write_text("5")  # Resets the peak; see proc(5).
        for _ in range(rounds):
            in_and_out(cluster)
            check_and_clean_up(cluster)
        peak = status_mib("VmHWM")
    print("skiff before_mib", before)
    print("skiff growth_mib", peak - before)


def measure_cached(mib: int, rounds: int) -> Rounds:
    write_original(mib)
    with open_cluster() as cluster:
        files = {"data": cluster.upload(ORIGINAL)}
        run_job(cluster, f"test $(stat -c %s data) = {mib << 20}", files=files)
        os.sync()
        for _ in range(rounds):
            pairs = [(milliseconds(lambda: run_job(cluster, files=files)),
                      milliseconds(lambda: run_job(cluster))) for _ in range(JOBS_IN_A_ROUND // 2)]
            ours, theirs = zip(*pairs, strict=True)
            yield statistics.median(ours), statistics.median(theirs)


def measure_tree(count: int, rounds: int) -> Rounds:
    for number in range(count):
        path = ORIGINAL / str(number // 100) / str(number)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(os.urandom(100 + number % 900))
    with open_cluster() as cluster:
        run_job(cluster, f"test $(find tree -type f | wc -l) = {count}", files={"tree": ORIGINAL})
        for _ in range(rounds):
            change(ORIGINAL / "0/0")
            clean_up(cluster)
            theirs = milliseconds(
                lambda: shell("mkdir there; tar -C original -cf - . | tar -C there -xf -"))
            shutil.rmtree("there")
            os.sync()
            yield milliseconds(lambda: run_job(cluster, files={"tree": ORIGINAL})), theirs


def print_small_jobs(size: int) -> None:
    """This also runs with the package and the library of the last release."""
    def one() -> None:
        content = os.urandom(size)
        result = cluster.run(IMAGE, "cp in out", files={"in": content}, outputs=["out"]).result(60)
        if result.files != {"out": content}:
            raise RuntimeError(f"a Job failed: {result}")

    with open_cluster(f"cluster-{os.getpid()}") as cluster:
        one()
        print(statistics.median(milliseconds(one) for _ in range(JOBS_IN_A_ROUND)))


def released_build() -> pathlib.Path:
    if binary := os.environ.get("SKIFF_RELEASED_BINARY"):
        return pathlib.Path(binary).parent
    cache = pathlib.Path(os.environ["SKIFF_LIBRARY"]).parent / "released"
    return pathlib.Path(subprocess.check_output(
        ["sh", ROOT / "tools/build_released.sh", RELEASE, cache, "skiff", "libskiff"],
        text=True).strip())


def measure_small(size: int, rounds: int) -> Rounds:
    build = released_build()
    released = {**os.environ, "PYTHONPATH": str(build.parent / "bindings/python"),
                "SKIFF_LIBRARY": str(build / "libskiff.so")}
    command = [sys.executable, "-B", __file__, "small-jobs", ".", str(size), "1"]
    for _ in range(rounds):
        yield (float(subprocess.check_output(command)),
               float(subprocess.check_output(command, env=released)))


def main(case: str, scratch: str, size: int, rounds: int) -> None:
    os.chdir(scratch)
    if not os.path.exists("image.tar"):
        subprocess.run(["sh", ROOT / "examples/make-image.sh", IMAGE, "image.tar"], check=True)
    if case == "memory":
        print_memory(size, rounds)
    elif case == "small-jobs":
        print_small_jobs(size)
    else:
        measure = {"transfer": measure_transfer, "cached": measure_cached, "tree": measure_tree,
                   "small": measure_small}[case]
        results = list(measure(size, rounds))
        for side, name in enumerate(("skiff", "peer")):
            print(name, "p50_ms", statistics.median(pair[side] for pair in results))
            print(name, "max_ms", max(pair[side] for pair in results))
        print("ratio", statistics.median(theirs / ours for ours, theirs in results))


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], int(sys.argv[3]), int(sys.argv[4]))
