"""run, and Jobs without an image, on real processes."""
import glob
import pathlib
import unittest

import real_pods
import skiff
from client_cases import times_out_with
from simulated import SOON
from support import eventually

NO_IMAGE = """{apiVersion: batch/v1, kind: Job, metadata: {name: bare}, spec: {template: {spec: {
  restartPolicy: Never, containers: [{name: main, command: [echo, bare]}]}}}}"""


class ProcessTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = skiff.Cluster(runtime="process", listen="127.0.0.1:0")
        cls.addClassCleanup(cls.cluster.close)

    def test_command_and_environment_arrive_unchanged(self):
        result = self.cluster.run(None, 'echo "$A" \'$(B) $$\'; exit 3',
                                  env={"B": "b", "A": "$(B)$$"}).result(SOON)
        self.assertEqual((result.exit_code, result.output), (3, b"$(B)$$ $(B) $$\n"))

    def test_a_manifest_needs_no_image(self):
        self.assertTrue(self.cluster.run_job(NO_IMAGE, timeout=SOON).succeeded)
        self.assertEqual(self.cluster.logs("job/bare"), b"bare\n")
        self.assertEqual([self.cluster.apply(NO_IMAGE.replace("bare", "again"))[0]["outcome"]
                          for _ in range(2)], ["created", "unchanged"])

    def test_exec_separates_the_streams_and_times_out(self):
        handle = self.cluster.run(None, "trap exit TERM; echo up; sleep 600 & wait")
        self.addCleanup(handle.cancel, SOON)
        next(handle.follow_logs())
        target = f"job/{handle.name}"
        self.assertEqual(self.cluster.exec(target, "head -c 3000000 /dev/zero; echo e >&2; exit 4"),
                         skiff.ExecResult(4, bytes(3000000), b"e\n"))
        with self.assertRaisesRegex(skiff.TimeoutError, "sleep"):
            self.cluster.exec(target, ["sleep", "600"], timeout=0.1)
        with self.assertRaisesRegex(skiff.SkiffError, "absent-program"):
            self.cluster.exec(target, ["absent-program"])

    def test_cancel_ends_the_process(self):
        def sleepers():
            found = 0
            for path in map(pathlib.Path, glob.glob("/proc/[0-9]*/cmdline")):
                try:
                    found += path.read_bytes() == b"sleep\x0086399\0"
                except OSError:
                    continue
            return found

        handle = self.cluster.run(None, "trap exit TERM; sleep 86399 & wait")
        eventually(sleepers)
        self.assertEqual(handle.cancel(SOON).reason, "Cancelled")
        self.assertEqual(sleepers(), 0)


class ContainerTest(unittest.TestCase):
    def test_a_timeout_names_the_missing_image(self):
        with skiff.Cluster() as cluster:
            # Nothing listens on this port in the test's network namespace.
            times_out_with(self, cluster.run("127.0.0.1:5000/absent:v1"),
                           'waiting for the image "127.0.0.1:5000/absent:v1"')


if __name__ == "__main__":
    real_pods.main()
