"""Jobs that run /bin/true and are deleted when they finish, for a sustained period."""
from __future__ import annotations

import subprocess
import time
from pathlib import Path
from typing import Any

from api_client import encode
from control_planes import Skiff

JOBS = "/apis/batch/v1/namespaces/default/jobs"
IN_FLIGHT = 32
RUNTIMES = {"containers": "linux", "processes": "process"}
MAKE_IMAGE = Path(__file__).parents[2] / "examples" / "make-image.sh"
CLEANUP_LIMIT_S = 120


def job(number: int) -> dict[str, Any]:
    return {
        "apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": f"true-{number}"},
        "spec": {"backoffLimit": 0, "ttlSecondsAfterFinished": 0, "template": {"spec": {
            "restartPolicy": "Never",
            "containers": [{"name": "c", "image": "bench:v1", "command": ["/bin/true"]}]}}}}


def create_job(number: int) -> bytes:
    return encode("POST", JOBS, job(number))


def load_image(skiff: Skiff) -> None:
    archive = skiff.directory / "image.tar"
    subprocess.run(["sh", MAKE_IMAGE, "bench:v1", archive], check=True)
    subprocess.run([skiff.program, "image", "load", "--data-dir", skiff.data, archive], check=True,
                   stdout=subprocess.DEVNULL)


def await_cleanup(state: Path) -> float:
    """Returns the seconds until the node has deleted the files of all pods."""
    begin = time.monotonic()
    while any(state.glob("*-*")) or any(state.glob(".discarded/*")):
        if time.monotonic() - begin > CLEANUP_LIMIT_S:
            raise TimeoutError(f"files of deleted pods remain in {state}")
        time.sleep(0.05)
    return time.monotonic() - begin


def measure(scratch: Path, program: str, case: str, seconds: float) -> dict[str, float]:
    """Reports the rate and the resident memory for each quarter of the period."""
    figures = {}
    with Skiff(scratch, program, "--runtime", RUNTIMES[case]) as skiff:
        load_image(skiff)
        client = skiff.client
        # A Job that fails is never counted, so the run ends with a timeout.
        done = client.watch(JOBS, "fieldSelector=status.successful%3D1")
        created = 0
        begin = time.monotonic()
        cpu_s = skiff.cpu_s()
        for quarter in range(1, 5):
            count_before, time_before = done.count, time.monotonic()
            while time.monotonic() - begin < seconds * quarter / 4:
                wanted = done.count + IN_FLIGHT
                client.send_all(create_job(number) for number in range(created, wanted))
                created = wanted
                client.run_until(lambda: done.count + IN_FLIGHT > created)  # noqa: B023
            figures[f"q{quarter}_per_s"] = (
                (done.count - count_before) / (time.monotonic() - time_before))
            figures[f"q{quarter}_memory_mib"] = skiff.memory_mib()
        figures["per_s"] = done.count / (time.monotonic() - begin)
        client.run_until(lambda: done.count == created)
        figures["cleanup_s"] = await_cleanup(skiff.data / "nodes" / "node-0" / RUNTIMES[case])
        figures["skiff_cpu_ms_per_job"] = 1000 * (skiff.cpu_s() - cpu_s) / created
    return {f"{case}_{name}": value for name, value in figures.items()}
