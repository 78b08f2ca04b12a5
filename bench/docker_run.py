"""`docker run --rm IMAGE true` against Skiff and against `podman system service`, for skiff-bench.

    python3 docker_run.py run SCRATCH ROUNDS

It prints "skiff|peer NAME VALUE" lines. It needs root, and network and mount namespaces of its
own. skiff must be importable, and SKIFF_LIBRARY must be in the build directory.
"""
from __future__ import annotations

import contextlib
import os
import pathlib
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator

import paired_rounds
import skiff
from sandboxes import IMAGE, MAKE_IMAGE, NAME, TRUE, milliseconds, remove_cgroups, run

TOOLS = pathlib.Path(os.environ["SKIFF_LIBRARY"]).parent / "tools/bin"
DOCKER = shutil.which("docker", path=f"{TOOLS}:{os.environ['PATH']}") or "docker"
PODMAN_START_SECONDS = 60
# Podman's default ulimits need CAP_SYS_RESOURCE.
CONTAINERS_CONF = '[containers]\ndefault_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]\n'


def docker(socket: pathlib.Path, *words: str) -> None:
    run("env", f"DOCKER_HOST=unix://{socket}", f"DOCKER_CONFIG={socket.parent}", DOCKER, *words)


@contextlib.contextmanager
def podman_service(socket: pathlib.Path) -> Iterator[None]:
    config = socket.parent / "containers.conf"
    config.write_text(CONTAINERS_CONF)
    # crun refuses a host that mounts both versions of cgroups.
    service = subprocess.Popen(
        ["unshare", "--mount", "sh", "-c", 'umount -q /sys/fs/cgroup/unified; exec "$@"', "sh",
         "podman", f"--root={socket.parent}/podman", "--runtime=crun", "--cgroup-manager=cgroupfs",
         "--events-backend=file", "system", "service", "--time=0", f"unix://{socket}"],
        env={**os.environ, "CONTAINERS_CONF": str(config)}, stdin=subprocess.DEVNULL)
    try:
        deadline = time.monotonic() + PODMAN_START_SECONDS
        while not socket.exists():
            if service.poll() is not None or time.monotonic() > deadline:
                raise RuntimeError("podman system service has not started")
            time.sleep(0.05)
        yield
    finally:
        service.terminate()
        service.wait()


def main(_case: str, scratch: str, rounds: str) -> None:
    os.chdir(scratch)
    run("ip", "link", "set", "lo", "up")
    # Podman keeps its state there.
    for directory in "/run", "/dev/shm", "/var/lib/containers", "/var/lib/cni":
        if os.path.isdir(directory):
            run("mount", "-t", "tmpfs", "tmpfs", directory)
    run("sh", MAKE_IMAGE, IMAGE, "image.tar")
    ours, theirs = pathlib.Path(scratch, "skiff.sock"), pathlib.Path(scratch, "podman.sock")

    def measure(socket: pathlib.Path, count: int, *options: str) -> list[float]:
        words = ["run", "--rm", *options, IMAGE, *TRUE]
        return [milliseconds(lambda: docker(socket, *words)) for _ in range(count)]

    try:
        with (skiff.Cluster(f"{scratch}/data", docker_socket=str(ours)) as cluster,
              podman_service(theirs)):
            cluster.load_image("image.tar")
            docker(theirs, "load", "--input=image.tar")
            results = [(measure(ours, 20), measure(theirs, 5, f"--cgroup-parent=/{NAME}"))
                       for _ in range(int(rounds) + 1)][1:]  # The first warms up.
            client = sorted(milliseconds(lambda: docker(ours, "version")) for _ in range(11))
    finally:
        remove_cgroups()
    paired_rounds.report(results)
    print("skiff", "docker_version_ms", client[len(client) // 2])


if __name__ == "__main__":
    main(*sys.argv[1:])
