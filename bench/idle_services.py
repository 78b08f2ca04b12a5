"""Services that sleep, for skiff-bench. Prints "skiff|peer NAME VALUE" lines, and "ratio VALUE".

    python3 idle_services.py wake|awake SCRATCH ROUNDS SECONDS
    python3 idle_services.py memory SCRATCH APPLICATIONS SECONDS

It needs root, and network and mount namespaces of its own. tests/ and skiff must be importable.
"""
from __future__ import annotations

import contextlib
import http.client
import os
import re
import statistics
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

import paired_rounds
from ingress import sh, start_nginx
from sandboxes import NAME, milliseconds, remove_cgroups, run, without_hybrid_cgroups
from sleep.apps import App
from support import eventually, image
from support.hosts import Namespace
from support.real_cluster import Cluster, Pod, pid_with

HTTPD = ["busybox", "httpd", "-f", "-p", "8080", "-h", "/bin"]
POD = {"terminationGracePeriodSeconds": 0, "enableServiceLinks": False}
WAKE_UPS = 5
PODMAN_PORT = 18080
BATCH = 50
WARM_UP = 300  # So many applications fill the store's history, whose size is fixed.
Samples = list[float]


def request(address: str, port: int = 80) -> int:
    with contextlib.closing(http.client.HTTPConnection(address, port, timeout=60)) as client:
        client.request("GET", "/")
        return client.getresponse().status


def await_response(address: str, port: int = 80) -> None:
    def responds() -> bool:
        with contextlib.suppress(ConnectionError):
            return request(address, port) != 0
        return False

    eventually(responds, interval=0.001)


def httpd_app(cluster: Cluster, name: str) -> App:
    app = App(cluster, name, pod=POD, container={"command": HTTPD})
    app.create()
    return app


def measure_wake(cluster: Cluster, rounds: int) -> Iterator[tuple[Samples, Samples]]:
    podman = ["podman", f"--root={os.getcwd()}/podman", "--runtime=crun",
              "--cgroup-manager=cgroupfs", "--events-backend=none"]
    # Podman's default ulimits need CAP_SYS_RESOURCE.
    options = ["--detach", "--pull=never", f"--publish=127.0.0.1:{PODMAN_PORT}:8080",
               "--ulimit=nofile=1024", "--ulimit=nproc=1024", f"--cgroup-parent=/{NAME}"]
    app = httpd_app(cluster, "httpd")

    def wake() -> float:
        app.await_sleep()
        time.sleep(0.2)
        return milliseconds(lambda: request(app.ip))

    def podman_run() -> float:
        start = time.perf_counter()
        run(*podman, "run", *options, image.IMAGE, *HTTPD)
        await_response("127.0.0.1", PODMAN_PORT)
        elapsed = time.perf_counter() - start
        run(*podman, "rm", "--all", "--force", "--time=0")
        return elapsed * 1000

    with without_hybrid_cgroups():
        run(*podman, "load", "--quiet", f"--input={cluster.directory}/image.tar")
    for _ in range(rounds):
        ours = [wake() for _ in range(WAKE_UPS)]
        app.await_sleep()
        with without_hybrid_cgroups():
            theirs = [podman_run() for _ in range(WAKE_UPS)]
        yield ours, theirs


def connections_per_second(address: str, seconds: int) -> float:
    report = sh(f"wrk -t1 -c16 -d{seconds}s -H 'Connection: close' http://{address}/")
    found = re.search(r"Requests/sec: +([\d.]+)", report)
    if found is None or "Non-2xx" in report or "Socket errors" in report:
        raise RuntimeError(f"requests to {address} failed:\n{report}")
    return float(found[1])


def forget_closed_connections() -> None:
    """In this thread's network namespace. Otherwise the ports run out within seconds."""
    for name in "ipv4/tcp_max_tw_buckets", "netfilter/nf_conntrack_tcp_timeout_time_wait":
        Path("/proc/sys/net", name).write_text("0")


def report_awake(cluster: Cluster, rounds: int, seconds: int) -> None:
    """Both Services lead to one nginx, which runs in the pod's network namespace."""
    app = App(cluster, "awake", notes={"idle-after": "10m"})
    app.create()
    plain = cluster.service("plain", {"app": app.name})["clusterIP"]
    pod = Pod(app.name, eventually(lambda: pid_with(app.marker)), "")
    with contextlib.ExitStack() as stack:
        forget_closed_connections()
        for node in Path("/run").glob("skiff*.netns"):
            run("nsenter", f"--net={node}", "sysctl", "--quiet",
                "net.netfilter.nf_conntrack_tcp_timeout_time_wait=0")
        with pod.entered():
            forget_closed_connections()
            start_nginx(stack, "backend", 1, "server { listen 8080; return 200 ok; }")
        eventually(lambda: app.workload()["status"].get("readyReplicas"))
        for address in app.ip, plain:
            await_response(address)
        pairs = []
        for number in range(rounds + 1):
            order = (app.ip, plain) if number % 2 else (plain, app.ip)
            rates = {address: connections_per_second(address, seconds) for address in order}
            pairs.append((rates[app.ip], rates[plain]))
    for side, name in enumerate(("skiff", "peer")):
        print(name, "connections_per_s", statistics.median(pair[side] for pair in pairs[1:]))
    print("ratio", statistics.median(ours / theirs for ours, theirs in pairs[1:]))


def report_memory(cluster: Cluster, count: int) -> None:
    """Each application has run once. Its events still count."""
    def resident_kib_after(first: int, last: int) -> int:
        for start in range(first, last, BATCH):
            for app in [httpd_app(cluster, f"app-{number}")
                        for number in range(start, min(start + BATCH, last))]:
                app.await_sleep()
        time.sleep(15)  # The program returns free memory to the system once it is idle.
        status = Path(f"/proc/{cluster.process.pid}/status").read_text()
        return int(status.split("RssAnon:")[1].split()[0])

    before = resident_kib_after(0, WARM_UP)
    after = resident_kib_after(WARM_UP, WARM_UP + count)
    print("skiff kib_per_application", (after - before) / count)
    print("skiff anonymous_mib", after / 1024)


def main(case: str, scratch: str, number: str, seconds: str) -> None:
    os.chdir(scratch)
    tempfile.tempdir = scratch
    run("ip", "link", "set", "lo", "up")
    for directory in "/run", "/dev/shm", "/var/lib/containers", "/var/lib/cni":
        if os.path.isdir(directory):
            run("mount", "-t", "tmpfs", "tmpfs", directory)
    with contextlib.ExitStack() as stack:
        stack.callback(remove_cgroups)
        cluster = Cluster(Namespace(), stack.callback)
        if case == "wake":
            paired_rounds.report(list(measure_wake(cluster, int(number) + 1))[1:])
        elif case == "awake":
            report_awake(cluster, int(number), int(seconds))
        else:
            report_memory(cluster, int(number))


if __name__ == "__main__":
    main(*sys.argv[1:])
