"""Closing a cluster waits for grace periods, until a timeout or Ctrl-C."""
import asyncio
import logging
import os
import signal
import unittest

import skiff
import skiff.aio
import support
from support import eventually, real_cluster


class Close(unittest.TestCase):
    def setUp(self):
        self.out = support.temporary_directory(self.addCleanup)
        self.out.chmod(0o777)

    def start_pod(self, cluster, on_term):
        script = f"cd {self.out}; trap '{on_term}' TERM; : >up; while :; do sleep 0.1; done"
        cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p"}, "spec": {
            "terminationGracePeriodSeconds": 600, "containers": [{
                "name": "main", "command": ["sh", "-c", script],
                "env": [{"name": "MARKER", "value": str(self.out)}]}]}})
        eventually((self.out / "up").exists)
        self.addCleanup(lambda: self.assertEqual(real_cluster.pids_with(f"MARKER={self.out}"), []))

    def test_a_pod_gets_more_than_five_seconds(self):
        with self.assertLogs("skiff") as logs, skiff.Cluster(runtime="process") as cluster:
            self.start_pod(cluster, "sleep 6; : >saved; exit")
        self.assertTrue((self.out / "saved").exists())
        self.assertIn("waiting for 1 pod to stop: default/p", logs.output[0])

    def test_a_timeout_bounds_the_wait(self):
        with skiff.Cluster(runtime="process") as cluster:
            self.start_pod(cluster, "")
            cluster.close(timeout=0.1)

    def test_ctrl_c_ends_the_wait(self):
        def interrupt(_record):
            os.kill(os.getpid(), signal.SIGINT)

        signal.signal(signal.SIGINT, signal.default_int_handler)
        logging.getLogger("skiff").addFilter(interrupt)
        self.addCleanup(logging.getLogger("skiff").removeFilter, interrupt)
        with self.assertRaises(KeyboardInterrupt), skiff.Cluster(runtime="process") as cluster:
            self.start_pod(cluster, "")
        self.assertRaises(skiff.UnavailableError, cluster.get, "pod", "p")

    def test_cancelling_an_asynchronous_close_ends_the_wait(self):
        async def main():
            cluster = await skiff.aio.Cluster(runtime="process")
            self.start_pod(cluster.sync, ": >term")
            closing = asyncio.ensure_future(cluster.close())
            while not (self.out / "term").exists():
                await asyncio.sleep(0.05)
            closing.cancel()
            with self.assertRaises(asyncio.CancelledError):
                await closing

        asyncio.run(main())


if __name__ == "__main__":
    os.environ.pop("SKIFF_STOP_TIMEOUT", None)
    support.require(root=True)
    support.isolate()
    support.main()
