"""Sandboxes beside podman, crun, cp and ipykernel, for skiff-bench.

    python3 sandboxes.py start|exec|files|cell SCRATCH ROUNDS
    python3 sandboxes.py memory SCRATCH SANDBOXES

It prints "skiff|peer NAME VALUE" lines. It needs root, and network and mount namespaces of its
own. skiff must be importable.
"""
from __future__ import annotations

import contextlib
import filecmp
import json
import os
import pathlib
import subprocess
import sys
import tarfile
import time
from collections.abc import Callable, Iterator
from typing import Any

import paired_rounds
import skiff

IMAGE = "box:1"
MAKE_IMAGE = pathlib.Path(__file__).resolve().parents[1] / "examples/make-image.sh"
TRUE = ["/bin/true"]
FILE_MIB = 256
NAME = f"skiff-bench-{os.getpid()}"
Samples = list[float]


def milliseconds(work: Callable[[], object]) -> float:
    start = time.perf_counter()
    work()
    return (time.perf_counter() - start) * 1000


def run(*words: str | pathlib.Path) -> None:
    subprocess.run(words, check=True, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)


def run_true(box: skiff.Sandbox) -> None:
    if (result := box.exec(TRUE)).exit_code != 0:
        raise RuntimeError(f"the command failed: {result}")


@contextlib.contextmanager
def without_hybrid_cgroups() -> Iterator[None]:
    """crun refuses a host that mounts both versions, so v2 is hidden while a peer runs."""
    unified, parked = "/sys/fs/cgroup/unified", "/run/unified"
    if not os.path.ismount(unified):
        yield
        return
    os.makedirs(parked, exist_ok=True)
    run("mount", "--move", unified, parked)
    try:
        yield
    finally:
        run("mount", "--move", parked, unified)


def remove_cgroups() -> None:
    root = pathlib.Path("/sys/fs/cgroup")
    for group in (root / NAME, *root.glob(f"*/{NAME}")):
        for directory, _, _ in os.walk(group, topdown=False):
            with contextlib.suppress(OSError):
                os.rmdir(directory)


def measure_start(cluster: skiff.Cluster, rounds: int) -> Iterator[tuple[Samples, Samples]]:
    podman = ["podman", f"--root={os.getcwd()}/podman", "--runtime=crun",
              "--cgroup-manager=cgroupfs", "--events-backend=none"]
    # Podman's default ulimits need CAP_SYS_RESOURCE.
    options = ["--network=none", "--pull=never", "--memory=1g", "--pids-limit=512",
               "--ulimit=nofile=1024", "--ulimit=nproc=1024", f"--cgroup-parent=/{NAME}"]

    def start_sandbox() -> float:
        start = time.perf_counter()
        with cluster.sandbox(IMAGE) as box:
            run_true(box)
            elapsed = time.perf_counter() - start
        cluster.settle(60)
        return elapsed * 1000

    with without_hybrid_cgroups():
        run(*podman, "load", "--quiet", "--input=image.tar")
    for _ in range(rounds):
        ours = [start_sandbox() for _ in range(20)]
        with without_hybrid_cgroups():
            theirs = [milliseconds(lambda: run(*podman, "run", *options, IMAGE, *TRUE))
                      for _ in range(5)]
            run(*podman, "rm", "--all", "--force")
        yield ours, theirs


def write_bundle() -> None:
    with tarfile.open("image.tar") as image:
        image.extract("layer.tar")
    with tarfile.open("layer.tar") as layer:
        layer.extractall("rootfs")
    run("crun", "spec")
    config = json.loads(pathlib.Path("config.json").read_text())
    config["process"].update(terminal=False, args=["/bin/sleep", "100000"])
    config["linux"]["cgroupsPath"] = f"/{NAME}"
    pathlib.Path("config.json").write_text(json.dumps(config))


def measure_exec(cluster: skiff.Cluster, rounds: int) -> Iterator[tuple[Samples, Samples]]:
    write_bundle()
    with without_hybrid_cgroups():
        run("crun", "run", "--detach", NAME)
    try:
        with cluster.sandbox(IMAGE) as box:
            for _ in range(rounds):
                ours = [milliseconds(lambda: run_true(box)) for _ in range(100)]
                with without_hybrid_cgroups():
                    theirs = [milliseconds(lambda: run("crun", "exec", NAME, *TRUE))
                              for _ in range(100)]
                yield ours, theirs
    finally:
        with without_hybrid_cgroups():
            run("crun", "delete", "--force", NAME)


def measure_files(cluster: skiff.Cluster, rounds: int) -> Iterator[tuple[Samples, Samples]]:
    pathlib.Path("original").write_bytes(os.urandom(1 << 20) * FILE_MIB)

    def through_sandbox(box: skiff.Sandbox) -> None:
        box.copy_in("original", "/file")
        box.copy_out("/file", "back")

    def through_cp() -> None:
        run("cp", "--reflink=never", "original", "there")
        run("cp", "--reflink=never", "there", "back")

    with cluster.sandbox(IMAGE) as box:
        for _ in range(rounds):
            ours = milliseconds(lambda: through_sandbox(box))
            if not filecmp.cmp("original", "back", shallow=False):
                raise RuntimeError("the file came back changed")
            box.remove("/file")
            os.remove("back")
            theirs = milliseconds(through_cp)
            os.remove("there")
            os.remove("back")
            yield [ours], [theirs]


def measure_cell(cluster: skiff.Cluster, rounds: int) -> Iterator[tuple[Samples, Samples]]:
    """Both sides run this machine's Python, and wait for the value and for the end of the cell."""
    from jupyter_client.manager import start_new_kernel

    def in_session() -> None:
        if (result := session.run("1+1")).value != "2":
            raise RuntimeError(f"the cell failed: {result}")

    def in_kernel() -> None:
        messages: list[dict[str, Any]] = []
        client.execute_interactive("1+1", store_history=False, output_hook=messages.append)
        if not any(each["content"].get("data") == {"text/plain": "2"} for each in messages):
            raise RuntimeError(f"the kernel's cell failed: {messages}")

    os.environ.update(JUPYTER_RUNTIME_DIR=os.getcwd(), IPYTHONDIR=os.getcwd())
    host = {path: f"{os.path.realpath(path)}:ro" for path in ("/usr", "/lib", "/lib64")
            if os.path.exists(path)}
    manager, client = start_new_kernel(stderr=subprocess.DEVNULL)
    try:
        with cluster.sandbox(IMAGE, volumes=host) as box:
            session = box.python(program=sys.executable)
            for _ in range(rounds):
                yield ([milliseconds(in_session) for _ in range(200)],
                       [milliseconds(in_kernel) for _ in range(200)])
    finally:
        client.stop_channels()
        manager.shutdown_kernel(now=True)


def resident_mib() -> float:
    pages = int(pathlib.Path("/proc/self/statm").read_text().split()[1])
    return pages * os.sysconf("SC_PAGE_SIZE") / (1 << 20)


def report_memory(cluster: skiff.Cluster, count: int) -> None:
    """Prints this process's memory after each tenth of the sandboxes, and its growth at the end."""
    step, sizes = count // 10, [resident_mib()]
    for _ in range(10):
        for _ in range(step):
            with cluster.sandbox(IMAGE) as box:
                run_true(box)
        sizes.append(resident_mib())
    for tenth, size in enumerate(sizes):
        print("skiff", f"rss_mib_after_{tenth * step:0{len(str(count))}}", size)
    print("skiff", "late_kib_per_sandbox", (sizes[10] - sizes[7]) * 1024 / (3 * step))


def main(case: str, scratch: str, rounds: str) -> None:
    measures = {"start": measure_start, "exec": measure_exec, "files": measure_files,
                "cell": measure_cell}
    os.chdir(scratch)
    run("ip", "link", "set", "lo", "up")
    # The peers keep their state there.
    for directory in "/run", "/dev/shm", "/var/lib/containers":
        if os.path.isdir(directory):
            run("mount", "-t", "tmpfs", "tmpfs", directory)
    run("sh", MAKE_IMAGE, IMAGE, "image.tar")
    try:
        with skiff.Cluster(f"{scratch}/data") as cluster:
            cluster.load_image("image.tar")
            if case == "memory":
                report_memory(cluster, int(rounds))
                return
            results = list(measures[case](cluster, int(rounds) + 1))[1:]  # The first warms up.
    finally:
        remove_cgroups()
    paired_rounds.report(results)


if __name__ == "__main__":
    main(*sys.argv[1:])
