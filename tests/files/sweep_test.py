"""examples/sweep on a server and two workers, whose back end and worker die during transfers.

With WEED, it has the example's own sizes, and the bucket is in that SeaweedFS.
"""

import hashlib
import os
import pathlib
import random
import signal
import subprocess
import sys
import unittest

from backups import seaweedfs
from file_case import SimulatedBucket, blob_bytes, file_sizes, write_blob_config
from support import ROOT, eventually, image, lan

EXAMPLE = ROOT / "examples/sweep/sweep.py"
FULL = "WEED" in os.environ
TRIALS, DATA_MIB = (200, 1024) if FULL else (6, 12)
LONG = 1800 if FULL else 180


def expected_answer():
    """Returns what the example prints, and the best model."""
    numbers, share = random.Random(1), DATA_MIB * 1024 // TRIALS * 1024
    data, best = b"", ("", 0, b"")
    for trial in range(TRIALS):
        while len(data) < share:
            data += numbers.randbytes(1 << 20)
        best = max(best, (hashlib.sha256(data[:share]).hexdigest()[:16], trial,
                          data[:min(share, 1 << 20)]))
        data = data[share:]
    return f"trial {best[1]} of {TRIALS} is the best, with the score {best[0]}\n", best[2]


def received_bytes(machine):
    lines = pathlib.Path(f"/proc/{machine.process.pid}/net/dev").read_text().splitlines()
    return next(int(line.split(":")[1].split()[0]) for line in lines if "eth0:" in line)


class SeaweedBucket:
    def __init__(self, host, directory, cleanup):
        self.host = host
        with host.entered():
            seaweedfs.start(directory, cleanup)
        self.config = write_blob_config(directory, seaweedfs.ENDPOINT)

    def stored_bytes(self):
        with self.host.entered():
            return seaweedfs.stored_bytes()


class Site:
    """A server, two workers and the back end, each on a host of its own."""

    def __init__(self, cleanup, bucket_type):
        self.lan, self.cleanup = lan.Lan(cleanup), cleanup
        self.server = self.lan.server("server")
        self.bucket = bucket_type and bucket_type(self.server.host, self.lan.directory, cleanup)
        archive = self.lan.directory / "image.tar"
        subprocess.run(["sh", ROOT / "examples/make-image.sh", image.IMAGE, archive], check=True)
        self.server.skiff("image", "load", archive)
        self.server.start(*(["--blob-config", self.bucket.config] if self.bucket else []))
        self.workers = [self.lan.worker(name).join(self.server) for name in ("one", "two")]
        self.back_end = self.lan.host("backend")
        self.results = self.lan.directory / "results"

    def launch(self, *flags):
        with self.back_end.entered():
            process = subprocess.Popen(
                [sys.executable, "-B", EXAMPLE, "--kubeconfig", self.server.kubeconfig, "--image",
                 image.IMAGE, "--trials", str(TRIALS), "--data-mib", str(DATA_MIB), "--directory",
                 self.results, *flags], stdout=subprocess.PIPE, text=True)
        self.cleanup(process.communicate)
        self.cleanup(process.kill)
        return process

    def run(self, *flags):
        process = self.launch(*flags)
        printed = process.communicate(timeout=LONG)[0]
        assert process.returncode == 0, f"the example failed\n{self.server.log()}"
        return printed

    def slow_down(self, machine):
        """From now on, the data set would take ten seconds to reach the machine."""
        self.lan.switch.sh(f"tc qdisc add dev {machine.name} root tbf "
                           f"rate {DATA_MIB * 800}kbit burst 256kb latency 50ms")
        return received_bytes(machine)

    def kill_during_transfer(self, receiver, before, process):
        eventually(lambda: received_bytes(receiver) - before > (DATA_MIB << 20) // 4,
                   patience=LONG)
        received = received_bytes(receiver) - before
        process.send_signal(signal.SIGKILL)
        process.wait()
        assert received < DATA_MIB << 20, "the transfer had ended"
        self.lan.switch.sh(f"tc qdisc delete dev {receiver.name} root")

    def objects(self, path):
        return self.server.api.get(path)["items"]

    def leftovers(self):
        """Returns the bytes of blobs, and any other file that is as large as a model."""
        found = {"bucket": self.bucket.stored_bytes() if self.bucket else 0}
        for machine in self.server, *self.workers:
            found[machine.name] = blob_bytes(machine)
            found.update({path: size for path, size in file_sizes(machine.data / "nodes").items()
                          if size >= 1 << 20})
        return {place: size for place, size in found.items() if size}


class SweepTest(unittest.TestCase):
    def sweep_with_kills(self, bucket_type):
        site = Site(self.addCleanup, bucket_type)
        site.kill_during_transfer(site.server, site.slow_down(site.server), site.launch())
        self.assertEqual(
            site.objects("/api/v1/namespaces/default/secrets?labelSelector=skiff.dev/upload"), [])

        worker = site.workers[0]
        before, back_end = site.slow_down(worker), site.launch()
        site.kill_during_transfer(worker, before, worker.process)
        worker.kill()
        jobs = "/apis/batch/v1/namespaces/default/jobs"
        eventually(lambda: len(site.objects(jobs)), TRIALS + 1, patience=LONG, interval=0.5)
        back_end.kill()
        worker.start()
        # The last Job gets its inputs and runs while there is no back end.
        eventually(lambda: {"succeeded", "failed"} & site.server.api.get(
            f"{jobs}/sweep-pick")["status"].keys(), patience=LONG, interval=0.5)
        answer = site.run(), (site.results / "best-model").read_bytes()
        expected = expected_answer()
        self.assertEqual(answer[0], expected[0])
        self.assertTrue(answer[1] == expected[1], "the best model differs")

        models = (TRIALS + 1) * (len(expected[1]) + 4096)
        stored = site.bucket.stored_bytes() if site.bucket else blob_bytes(site.server, "objects")
        self.assertTrue(DATA_MIB << 20 < stored < (DATA_MIB << 20) * 1.01 + models, stored)
        if site.bucket:
            self.assertEqual(blob_bytes(site.server, "objects"), 0)
        for each in site.workers:
            self.assertGreaterEqual(blob_bytes(each, "cache"), DATA_MIB << 20)
        site.run("--delete")
        return site

    def test_the_answer_survives_kills_and_the_space_comes_back(self):
        buckets = None, SeaweedBucket if FULL else SimulatedBucket
        # The upload of a killed back end is kept for a minute, so both sites share that wait.
        for site in [self.sweep_with_kills(each) for each in buckets]:
            eventually(site.leftovers, {}, patience=300, interval=1)

    def test_the_example_has_under_100_lines(self):
        self.assertLess(len(EXAMPLE.read_text().splitlines()), 100)


if __name__ == "__main__":
    lan.main()
