"""An unchanged image definition until its Job starts, beside a loaded image, for skiff-bench.
Prints one "NAME VALUE" line a figure.

    python3 image_cache.py ROUNDS

skiff must be importable. Run it as root, in a network namespace of its own.
"""
from __future__ import annotations

import pathlib
import statistics
import subprocess
import sys
import tempfile
import time

import skiff

BASE = "box:1"
MAKE_IMAGE = pathlib.Path(__file__).resolve().parents[1] / "examples/make-image.sh"
JOBS_PER_ROUND = 20
COPIED_FILES = 20
SETTLE_SECONDS = 2.1  # Skiff rereads files that are newer than two seconds.


def until_started(cluster: skiff.Cluster, image: str | skiff.Image) -> float:
    """Returns the milliseconds from the call until the pod's status shows that it has started."""
    with cluster.watch("pods") as watch:
        start = time.perf_counter()
        job = cluster.run(image, ["echo"])
        for event in watch:
            states = event.object.get("status", {}).get("containerStatuses", [])
            if (event.object["metadata"]["name"].startswith(job.name) and states
                    and "waiting" not in states[0]["state"]):
                break
        elapsed = time.perf_counter() - start
    if not job.wait(60).succeeded:
        raise RuntimeError(f"{job} failed")
    cluster.delete("job", job.name)
    while cluster.list("pods"):
        time.sleep(0.005)
    return elapsed * 1000


def main(rounds: int, scratch: pathlib.Path) -> None:
    subprocess.run(["sh", MAKE_IMAGE, BASE, scratch / "image.tar"], check=True)
    (scratch / "app").mkdir()
    for i in range(COPIED_FILES):
        (scratch / f"app/{i}.py").write_bytes(bytes(10_000))
    definition = (skiff.Image.from_registry(BASE).run("echo one > /one")
                  .run("echo two > /two").env(MODE="bench").copy(scratch / "app", "/app"))
    with skiff.Cluster() as cluster:
        cluster.load_image(scratch / "image.tar")
        time.sleep(SETTLE_SECONDS)
        until_started(cluster, definition)
        medians = []
        for _ in range(rounds):
            pairs = [(until_started(cluster, definition), until_started(cluster, BASE))
                     for _ in range(JOBS_PER_ROUND)]
            medians.append([statistics.median(pair[i] for pair in pairs) for i in (0, 1)])
    print("definition_ms", statistics.median(built for built, _ in medians))
    print("loaded_ms", statistics.median(loaded for _, loaded in medians))
    print("ratio", statistics.median(loaded / built for built, loaded in medians))


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as directory:
        main(int(sys.argv[1]), pathlib.Path(directory))
