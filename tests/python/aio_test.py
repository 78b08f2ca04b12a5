"""skiff.aio on an embedded cluster."""
import inspect
import signal
import subprocess
import sys
import unittest

import skiff
import skiff.aio
from aio_cases import AsyncCases
from simulated import SOON, job

WAITS_FOREVER = """
import asyncio, skiff.aio
async def main():
    async with skiff.aio.Cluster(runtime="fake", nodes=0) as cluster:
        job = await cluster.run("x")
        asyncio.get_running_loop().call_later(0.05, lambda: print("waiting", flush=True))
        await job.wait()
try:
    asyncio.run(main())
except KeyboardInterrupt:
    print("interrupted")
"""


class EmbeddedTest(AsyncCases, unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        self.cluster = await skiff.aio.Cluster(runtime="fake")
        self.addAsyncCleanup(self.cluster.close)


class OtherTest(unittest.IsolatedAsyncioTestCase):
    async def test_a_virtual_clock_advances(self):
        async with skiff.aio.Cluster(runtime="fake", clock="virtual") as cluster:
            self.assertTrue((await cluster.run_job(job("long", run_seconds=3600))).succeeded)

    async def test_a_cluster_that_is_not_open_says_so(self):
        with self.assertRaisesRegex(skiff.UnavailableError, "async with"):
            await skiff.aio.Cluster(runtime="fake").list("nodes")
        with self.assertRaises(skiff.InvalidError):
            await skiff.aio.Cluster(runtime="none")

    def test_ctrl_c_ends_a_wait(self):
        with subprocess.Popen([sys.executable, "-B", "-c", WAITS_FOREVER], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as program:
            self.assertEqual(program.stdout.readline(), "waiting\n")
            program.send_signal(signal.SIGINT)
            self.assertEqual(program.communicate(timeout=SOON)[0], "interrupted\n")

    def test_the_calls_match_the_blocking_ones(self):
        for blocking, other in ((skiff.Client, skiff.aio.Client), (skiff.Job, skiff.aio.Job)):
            for name, method in inspect.getmembers(blocking, inspect.isfunction):
                if not name.startswith("_") and name != "open_logs":
                    self.assertEqual(inspect.signature(method).parameters,
                                     inspect.signature(getattr(other, name)).parameters, name)


if __name__ == "__main__":
    unittest.main()
