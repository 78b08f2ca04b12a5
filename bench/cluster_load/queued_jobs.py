"""The Jobs of short_jobs.py, through a queue in which a constant number of them wait."""
from __future__ import annotations

import time
from pathlib import Path

from api_client import encode
from control_planes import Skiff
from short_jobs import IN_FLIGHT, JOBS, job, load_image

CONFIG_MAPS = "/api/v1/namespaces/default/configmaps"
USERS = 4


def create_job(number: int) -> bytes:
    made = job(number)
    made["metadata"].update(labels={"skiff.dev/queue": "bench"},
                            annotations={"skiff.dev/queue-user": f"user-{number % USERS}"})
    made["spec"]["suspend"] = True
    return encode("POST", JOBS, made)


def measure(scratch: Path, program: str, waiting: int, seconds: float) -> dict[str, float]:
    """Each Job that completes is replaced, so the rate includes submission, as in short-jobs."""
    with Skiff(scratch, program) as skiff:
        load_image(skiff)
        client = skiff.client
        client.send_all([encode("POST", CONFIG_MAPS, {"metadata": {"name": "skiff-queue-bench"},
                                                      "data": {"max-running": "0"}})])
        suspended = client.watch(JOBS, pattern=b'"reason":"JobSuspended"')
        fill_s = client.send_all(create_job(number) for number in range(waiting))
        client.run_until(lambda: suspended.count >= waiting)
        client.stop(suspended)
        begin = time.monotonic()
        client.get(f"{JOBS}?skiffQueue=bench&skiffJob=true-{waiting - 1}")
        position_ms = 1000 * (time.monotonic() - begin)

        done = client.watch(JOBS, "fieldSelector=status.successful%3D1")
        client.send_all([encode("PATCH", f"{CONFIG_MAPS}/skiff-queue-bench",
                                {"data": {"max-running": str(IN_FLIGHT)}})])
        created = waiting
        begin = time.monotonic()
        cpu_s = skiff.cpu_s()
        while time.monotonic() - begin < seconds:
            wanted = done.count + waiting + IN_FLIGHT
            client.send_all(create_job(number) for number in range(created, wanted))
            created = wanted
            client.run_until(lambda: done.count + waiting + IN_FLIGHT > created)  # noqa: B023
        return {"per_s": done.count / (time.monotonic() - begin), "fill_s": fill_s,
                "position_ms": position_ms, "memory_mib": skiff.memory_mib(),
                "skiff_cpu_ms_per_job": 1000 * (skiff.cpu_s() - cpu_s) / done.count}
