"""Test cases of skiff.aio that hold for an embedded cluster and for a connection."""
import asyncio
import os
import threading

import skiff
from client_cases import ENDLESS, QUICK, deployment
from simulated import SOON, config_map, job
from support.waiting import eventually_async


def descriptors():
    return len(os.listdir("/proc/self/fd"))


class AsyncCases:
    """A mixin for an IsolatedAsyncioTestCase whose `self.cluster` is open."""

    async def waiters(self, handle, count):
        """Starts tasks that wait for a Job, and returns once all are blocked on descriptors."""
        tasks = [asyncio.create_task(handle.wait()) for _ in range(count)]
        await eventually_async(lambda: len(self.cluster._io._waiting) == count)
        return tasks

    async def test_objects_and_jobs(self):
        cluster = self.cluster
        await cluster.apply([config_map("a"), deployment("web"), job("one")])
        await cluster.patch("cm", "a", {"data": {"k": "v"}})
        self.assertEqual((await cluster.update(await cluster.get("cm", "a")))["data"], {"k": "v"})
        await cluster.delete("cm", "a")
        await cluster.scale("deploy", "web", 2)
        await cluster.wait("deploy", "web", "jsonpath={.status.readyReplicas}=2", timeout=SOON)
        self.assertEqual(len(await cluster.list("pods", cluster.namespace, "app=web")), 2)
        self.assertEqual((await cluster.run_job(job("two", "2", 3), timeout=SOON)).exit_code, 3)
        self.assertEqual(await cluster.logs("job/two"), b"2\n")
        self.assertEqual({each.name async for each in cluster.wait_jobs(["one", "two"])},
                         {"one", "two"})
        handle = await cluster.run("x", annotations=QUICK)
        self.assertEqual([piece async for piece in handle.follow_logs()], [b"hello\n"])
        self.assertEqual((await handle.result(SOON)).output, b"hello\n")
        with self.assertRaises(skiff.NotFoundError):
            await cluster.get("cm", "a")

    async def test_waits_hold_no_threads_and_all_see_a_cancel(self):
        handle = await self.cluster.run("x", annotations=ENDLESS)
        threads = threading.active_count()
        tasks = await self.waiters(handle, 40)
        self.assertLessEqual(threading.active_count(), threads + 8)
        with self.assertRaisesRegex(skiff.TimeoutError, handle.name):
            await handle.wait(0.01)
        await handle.cancel(SOON)
        self.assertEqual({result.reason for result in await asyncio.gather(*tasks)}, {"Cancelled"})

    async def test_cancelled_tasks_release_their_streams_and_leave_the_job(self):
        handle = await self.cluster.run("x", annotations=ENDLESS)
        before = descriptors()
        tasks = await self.waiters(handle, 30)
        for _ in range(30):  # These are cancelled at different stages of opening their watch.
            tasks.append(asyncio.create_task(handle.wait()))
            await asyncio.sleep(0)
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks, timeout=SOON)
        self.assertTrue(all(task.cancelled() for task in tasks))
        await eventually_async(lambda: descriptors() <= before + 12)  # Idle connections stay.
        self.assertIsNone(await handle.poll())

    async def test_a_watch_ends_when_another_task_closes_it(self):
        names = []

        async def read():
            async for event in watch:
                names.append(event.object["metadata"]["name"])

        async with self.cluster.watch("cm", self.cluster.namespace,
                                      fields="metadata.name=a") as watch:
            self.assertIsNone(await watch.next(0.01))
            reader = asyncio.create_task(read())
            await self.cluster.create(config_map("a"))
            await eventually_async(lambda: names and self.cluster._io._waiting)
        await asyncio.wait_for(reader, SOON)
        self.assertEqual(names, ["a"])

    async def test_closing_the_cluster_ends_the_waits(self):
        handle = await self.cluster.run("x", annotations=ENDLESS)
        log = handle.follow_logs()
        self.assertEqual(await anext(log), b"started\n")
        tasks = [*await self.waiters(handle, 2)]
        await self.cluster.close()
        for task in (*tasks, handle.poll()):
            with self.assertRaises(skiff.UnavailableError):
                await asyncio.wait_for(task, SOON)
        await log.aclose()
