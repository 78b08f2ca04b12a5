"""The cost of creating a Service, as the number of Services in its namespace grows."""
from __future__ import annotations

import statistics
import time
from pathlib import Path

from api_client import encode
from control_planes import Skiff
from scheduling import creates, pod

SERVICES = "/api/v1/namespaces/default/services"
# What the controllers create for each Service.
DEPENDENTS = ("/api/v1/endpoints", "/apis/discovery.k8s.io/v1/endpointslices",
              "/apis/networking.k8s.io/v1/ipaddresses")
SAMPLE = 100
ROUNDS = 7


def service(index: int) -> bytes:
    name = f"app-{index}"
    return encode("POST", SERVICES, {"metadata": {"name": name},
                                     "spec": {"selector": {"app": name}, "ports": [{"port": 80}]}})


def thread_cpu_s(skiff: Skiff) -> float:
    """Like `cpu_s`, to the nanosecond, but without threads that have ended."""
    threads = Path(f"/proc/{skiff.processes[0].pid}/task").iterdir()
    return sum(int((thread / "schedstat").read_text().split()[0]) for thread in threads) / 1e9


def add_services(skiff: Skiff, indexes: range, *, in_turn: bool) -> tuple[float, float]:
    """Returns the seconds and the CPU seconds until each Service has its dependents."""
    client = skiff.client
    requests = [service(i) for i in indexes]
    watches = [client.watch(path) for path in DEPENDENTS]
    begin, cpu = time.monotonic(), thread_cpu_s(skiff)
    for batch in [[request] for request in requests] if in_turn else [requests]:
        client.send_all(batch)
    client.run_until(lambda: all(watch.count >= len(indexes) for watch in watches))
    cost = time.monotonic() - begin, thread_cpu_s(skiff) - cpu
    for watch in watches:
        client.stop(watch)
    return cost


def remove_services(skiff: Skiff, indexes: range) -> None:
    client = skiff.client
    watches = [client.watch(path, pattern=b'{"type":"DELETED"') for path in DEPENDENTS]
    client.send_all(encode("DELETE", f"{SERVICES}/app-{i}") for i in indexes)
    client.run_until(lambda: all(watch.count >= len(indexes) for watch in watches))
    for watch in watches:
        client.stop(watch)


def measure(skiff: Skiff, sizes: tuple[int, ...]) -> dict[str, float]:
    """Measures the hundred Services around each size. The sizes are at least a hundred apart."""
    figures = {}
    services = pods = 0
    for size in sizes:
        sample = range(size - SAMPLE // 2, size + SAMPLE // 2)
        skiff.client.send_all(creates(pod(f"app-{i}", f"app-{i}", schedulerName="nobody")
                                      for i in range(pods, sample.stop)))
        seconds, _ = add_services(skiff, range(services, sample.start), in_turn=False)
        figures["fill_per_s"] = (sample.start - services) / seconds
        services, pods = sample.start, sample.stop
        costs = []
        for _ in range(ROUNDS):
            costs.append(add_services(skiff, sample, in_turn=True))
            remove_services(skiff, sample)
        for name, values in zip(("us", "cpu_us"), zip(*costs, strict=True), strict=True):
            figures[f"{name}_at_{size}"] = 1e6 * statistics.median(values) / SAMPLE
    return figures
