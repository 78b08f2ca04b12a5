"""Sandboxes under Allow beside network=True, for skiff-bench. Prints "skiff|peer NAME VALUE" lines.

    python3 egress.py download|start SCRATCH ROUNDS MIB

It needs root, and enters namespaces of its own. skiff and tests/support must be importable.
"""
from __future__ import annotations

import contextlib
import os
import subprocess
import sys
import time
import uuid
from collections.abc import Iterator

import paired_rounds
import skiff
from skiff.network import Network
from support import image, internet
from support.real_cluster import pid_with

SITE = "packages.example"
# The first is measured against the second.
NETWORKS: list[Network] = [skiff.Allow(SITE, "*.files.example", "192.0.2.7:443"), True]
STARTS = 20
BLOCK_MIB = 16
Round = tuple[list[float], list[float]]


class Download(internet.QuietFiles):
    """GET /N sends N MiB from the page cache."""

    def do_GET(self) -> None:
        mib = int(self.path[1:])
        self.send_response(200)
        self.send_header("Content-Length", str(mib << 20))
        self.end_headers()
        with open("block", "rb") as block:
            for sent in range(0, mib, BLOCK_MIB):
                self.connection.sendfile(block, 0, min(BLOCK_MIB, mib - sent) << 20)


def measure_download(cluster: skiff.Cluster, rounds: int, mib: int) -> Iterator[Round]:
    """The client is the host's curl in the sandbox's network. The image's wget is so slow that it
    would hide the cost of the relay."""
    def download(pid: int) -> float:
        seconds, size = subprocess.check_output(
            ["nsenter", f"--net=/proc/{pid}/ns/net", "curl", "-q4sSf", "--noproxy", "*", "-o",
             "/dev/null", "-w", "%{time_total} %{size_download}", f"http://{SITE}/{mib}"]).split()
        if int(size) != mib << 20:
            raise RuntimeError(f"the download has {int(size)} bytes")
        return float(seconds) * 1000

    with contextlib.ExitStack() as stack:
        pids = []
        for network in NETWORKS:
            marker = uuid.uuid4().hex
            box = stack.enter_context(cluster.sandbox(image.IMAGE, network=network))
            stack.enter_context(box.start(["sleep", "3600"], env={"MARKER": marker}))
            pids.append(pid_with(marker))
        for _ in range(rounds):
            times = [[download(pid) for pid in pids] for _ in range(3)]
            yield [pair[0] for pair in times], [pair[1] for pair in times]


def measure_start(cluster: skiff.Cluster, rounds: int, _mib: int) -> Iterator[Round]:
    def start(network: Network) -> float:
        begun = time.perf_counter()
        with cluster.sandbox(image.IMAGE, network=network) as box:
            if (result := box.exec(["/bin/echo"])).exit_code != 0:
                raise RuntimeError(f"the command failed: {result}")
            return (time.perf_counter() - begun) * 1000

    for _ in range(rounds):
        times = [[start(network) for network in NETWORKS] for _ in range(STARTS)]
        yield [pair[0] for pair in times], [pair[1] for pair in times]


def main(case: str, scratch: str, rounds: str, mib: str) -> None:
    measure = {"download": measure_download, "start": measure_start}[case]
    os.chdir(scratch)
    internet.isolate()
    with open("block", "wb") as block:
        block.write(os.urandom(BLOCK_MIB << 20))
    image.write_image("image.tar")
    with contextlib.ExitStack() as stack:
        net = internet.Internet(stack.callback)
        net.site(SITE, "203.0.113.10")
        net.serve(Download)
        cluster = stack.enter_context(skiff.Cluster(f"{scratch}/data"))
        cluster.load_image("image.tar")
        results = list(measure(cluster, int(rounds) + 1, int(mib)))[1:]  # The first warms up.
    paired_rounds.report(results)


if __name__ == "__main__":
    main(*sys.argv[1:])
