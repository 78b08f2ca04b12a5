"""examples/experiments: a result survives SIGKILL of the database and of Skiff."""

import contextlib
import glob
import json
import os
import pathlib
import signal
import tempfile
import unittest
import urllib.error

import run
from support import isolate, require


def processes_of(pod_uid):
    for path in map(pathlib.Path, glob.glob("/proc/[0-9]*/cgroup")):
        try:
            if pod_uid in path.read_text():
                yield int(path.parent.name), (path.parent / "comm").read_text().strip()
        except OSError:
            continue


class Experiments(unittest.TestCase):
    def setUp(self):
        work = self.enterContext(tempfile.TemporaryDirectory(prefix="skiff-experiments-"))
        self.app = run.Application(pathlib.Path(work))
        self.addCleanup(self.app.close)

    def database_uid(self):
        pod = json.loads(self.app.kubectl("get", "pod", "database-0", "-o", "json"))
        return pod["metadata"]["uid"]

    def test_a_result_survives_the_database_and_skiff(self):
        app = self.app
        app.start_registry()
        app.push_image()
        app.start_skiff()
        try:
            app.deploy()
            self.submit_kill_and_read()
        except TimeoutError:
            print(app.kubectl("get", "pods"), app.kubectl("get", "events"))
            raise

    def submit_kill_and_read(self):
        app = self.app
        first = app.result(app.submit(100_000))
        self.assertEqual(first["primes"], 9592)
        self.assertTrue(first["pod"].startswith(f"experiment-{first['id']}-"))
        with self.assertRaisesRegex(urllib.error.HTTPError, "400"):
            app.submit(-1)

        old = self.database_uid()
        postgres = [pid for pid, name in processes_of(old) if name == "postgres"]
        self.assertTrue(postgres)
        for pid in postgres:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        app.kubectl("delete", "pod", "database-0", "--grace-period=1", "--wait=false")
        app.stop_skiff(signal.SIGKILL)
        app.start_skiff()
        run.wait_for("a new database pod", lambda: next(
            (pod for pod in json.loads(app.kubectl("get", "pods", "-l", "app=database", "-o",
                                                   "json"))["items"]
             if pod["metadata"]["uid"] != old and pod["status"]["phase"] == "Running"), None))
        self.assertEqual(app.result(first["id"]), first)
        self.assertEqual(app.result(app.submit(1000))["primes"], 168)


if __name__ == "__main__":
    require(root=True)
    isolate()
    unittest.main()
