"""run and Job handles, patch, scale, the forms of manifests, and the causes of timeouts."""
import concurrent.futures
import json
import pathlib
import tempfile
import unittest

import skiff
import support
from client_cases import ClientCases, deployment
from simulated import SOON, ClusterTest, config_map, job


class EmbeddedTest(ClientCases, ClusterTest):
    def test_a_simulated_run_ends_by_itself(self):
        self.assertTrue(self.cluster.run(None, ["true"]).wait(SOON).succeeded)

    def test_concurrent_patches_are_all_kept(self):
        self.cluster.create(config_map("shared"))
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda i: self.cluster.patch("cm", "shared", {"data": {f"k{i}": "v"}}),
                          range(20)))
        self.assertEqual(len(self.cluster.get("cm", "shared")["data"]), 20)

    def test_run_job_takes_a_path(self):
        with tempfile.TemporaryDirectory() as directory:
            path = pathlib.Path(directory, "job.json")
            path.write_text(json.dumps(job("stored")))
            self.assertTrue(self.cluster.run_job(path, timeout=SOON).succeeded)

    def test_results_keep_their_import_path(self):
        from skiff.cluster import ContainerResult, JobResult
        self.assertEqual((ContainerResult, JobResult), (skiff.ContainerResult, skiff.JobResult))


class VirtualClockTest(unittest.TestCase):
    def open(self):
        cluster = skiff.Cluster(runtime="fake", clock="virtual", seed=7)
        self.addCleanup(cluster.close)
        return cluster

    def test_run_job_lets_time_pass_the_same_way_each_time(self):
        ends = set()
        for cluster in (self.open(), self.open()):
            start = cluster.now
            result = cluster.run_job(job("long", exit_code=3, run_seconds=3600), timeout=SOON)
            self.assertEqual(result.exit_code, 3)
            self.assertTrue(3600 <= (cluster.now - start).total_seconds() < 3900)
            ends.add((cluster.now - start, result.containers[0].pod))
        self.assertEqual(len(ends), 1)

    def test_run_job_ends_an_ordinary_manifest(self):
        cluster = self.open()
        manifest = """{apiVersion: batch/v1, kind: Job, metadata: {name: %s}, spec: {%s template: {
          spec: {restartPolicy: Never, containers: [{name: main, image: x}], initContainers: [
            {name: setup, image: x}, {name: proxy, image: x, restartPolicy: Always}]}}}}"""
        self.assertTrue(cluster.run_job(manifest % ("plain", ""), timeout=SOON).succeeded)
        limited = manifest % ("limited", "activeDeadlineSeconds: 60,")
        self.assertEqual(cluster.run_job(limited, timeout=SOON).reason, "DeadlineExceeded")

    def test_a_handle_lets_time_pass(self):
        cluster = self.open()
        day = {"fake.skiff.dev/run-seconds": "86400"}
        self.assertEqual(cluster.run("x", annotations=day, timeout=600).wait(SOON).reason,
                         "DeadlineExceeded")
        self.assertEqual(cluster.run("x", annotations=day).cancel(SOON).reason, "Cancelled")

    def test_other_waits_say_that_the_clock_stands_still(self):
        cluster = self.open()
        cluster.apply([job("long", run_seconds=10), deployment("web")])
        cluster.settle()
        start = cluster.now
        for wait in (lambda: cluster.wait_job("long", timeout=0.01),
                     lambda: list(cluster.wait_jobs(["long"], timeout=0.01)),
                     lambda: cluster.wait("job", "long", "condition=Complete", timeout=0.01)):
            with self.assertRaisesRegex(skiff.TimeoutError, r"clock stands still .*seed 7\)"):
                wait()
        self.assertEqual(cluster.now, start)

    def test_an_endless_simulated_job_names_the_annotation(self):
        cluster = self.open()
        cluster.create(job("endless", run_seconds=None))
        cluster.settle()
        with self.assertRaisesRegex(skiff.TimeoutError, "never ends without .*/run-seconds"):
            cluster.job("endless").wait(0.2)


if __name__ == "__main__":
    support.main()
