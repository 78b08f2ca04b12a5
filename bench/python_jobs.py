"""Process Jobs from Python, for skiff-bench. Prints one "NAME VALUE" line a figure.

    python3 python_jobs.py concurrent|first COUNT

skiff must be importable. As root, run it in a network namespace of its own.
"""
from __future__ import annotations

import asyncio
import os
import resource
import statistics
import subprocess
import sys
import time

import skiff.aio

FIRST_JOB = """
import time
start = time.perf_counter()
import skiff
imported = time.perf_counter()
with skiff.Cluster(runtime="process") as cluster:
    opened = time.perf_counter()
    assert cluster.run(None, ["echo", "hello"]).result(60).output == b"hello\\n"
    print(imported - start, opened - imported, time.perf_counter() - start)
"""


def cpu_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_SELF)
    return usage.ru_utime + usage.ru_stime


async def concurrent(count: int) -> None:
    async with skiff.aio.Cluster(runtime="process") as cluster:
        async def one() -> None:
            job = await cluster.run(None, ["sleep", "1"])
            result = await job.wait(60)
            if not result.succeeded:
                raise RuntimeError(f"a Job failed: {result}")

        start, cpu = time.perf_counter(), cpu_seconds()
        await asyncio.gather(*(one() for _ in range(count)))
        print("seconds", time.perf_counter() - start)
        print("own_cpu_seconds", cpu_seconds() - cpu)
        print("jobs", count)


def first(rounds: int) -> None:
    # Installed packages have their bytecode; the first round writes it and does not count.
    env = {**os.environ, "PYTHONDONTWRITEBYTECODE": ""}
    runs = [subprocess.check_output([sys.executable, "-c", FIRST_JOB], env=env).split()
            for _ in range(rounds + 1)][1:]
    for column, name in enumerate(("import_ms", "open_ms", "result_ms")):
        print(name, statistics.median(float(run[column]) for run in runs) * 1000)


if __name__ == "__main__":
    if sys.argv[1] == "concurrent":
        asyncio.run(concurrent(int(sys.argv[2])))
    else:
        first(int(sys.argv[2]))
