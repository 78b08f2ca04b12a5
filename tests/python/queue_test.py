"""Job queues: limits, order, fairness, restarts and positions. The clusters have no nodes, so an
admitted Job runs until the test ends its pods."""
import asyncio
import unittest

import skiff
import skiff.aio
import support


def job(name, user="", priority=0, queue="q", pods=1, **limits):
    resources = {"limits": {key.replace("gpu", "example.com/gpu"): str(amount)
                            for key, amount in limits.items()}}
    return {"apiVersion": "batch/v1", "kind": "Job",
            "metadata": {"name": name, "labels": {"skiff.dev/queue": queue}, "annotations": {
                "skiff.dev/queue-user": user, "skiff.dev/queue-priority": str(priority)}},
            "spec": {"suspend": True, "parallelism": pods, "template": {"spec": {
                "restartPolicy": "Never",
                "containers": [{"name": "c", "image": "app", "resources": resources}]}}}}


class QueueTest(unittest.TestCase):
    def setUp(self):
        self.open()

    def open(self, data_dir=None):
        self.cluster = self.enterContext(
            skiff.Cluster(data_dir, runtime="fake", nodes=0, clock="virtual", seed=1))

    def submit(self, *jobs):
        for one in jobs:
            self.cluster.create(one)

    def running(self):
        self.cluster.advance(1)
        return sorted(one["metadata"]["name"] for one in self.cluster.list("jobs")
                      if one["status"].get("active"))

    def finish(self, name):
        for pod in self.cluster.list("pods", labels=f"job-name={name}"):
            self.cluster.update_status({**pod, "status": {"phase": "Succeeded"}})

    def drain(self, count):
        """Returns the order in which a queue for one Job at a time admits the next `count`."""
        order = []
        for _ in range(count):
            (name,) = self.running()
            order.append(name)
            self.finish(name)
        return order

    def warnings(self, reason):
        self.cluster.advance(1)
        return {event["involvedObject"]["name"]: event["message"]
                for event in self.cluster.list("events", fields=f"reason={reason}")}

    def test_jobs_go_by_priority_and_then_by_arrival(self):
        queue = self.cluster.queue("q", max_running=0)
        self.submit(job("z"), job("low", priority=-1), job("y"), job("high", priority=5), job("x"))
        order = ["high", "z", "y", "x", "low"]
        self.assertEqual([queue.position(name) for name in order], [1, 2, 3, 4, 5])
        self.assertEqual(self.running(), [])
        self.cluster.queue("q", max_running=1)
        self.assertEqual(self.drain(5), order)
        self.assertIsNone(queue.position(self.cluster.job("z")))

    def test_users_take_turns_also_across_a_restart(self):
        directory = support.temporary_directory(self.addCleanup)
        self.open(directory)
        self.cluster.queue("q", max_running=0)
        self.submit(*(job(f"{user}{i}", user) for user in "abc" for i in (3, 2, 1)))
        self.cluster.queue("q", max_running=1)
        self.assertEqual(self.drain(4), ["a3", "b3", "c3", "a2"])
        self.assertEqual(self.running(), ["b2"])
        self.cluster.close(stop_pods=False)
        self.open(directory)
        rest = ["c2", "a1", "b1", "c1"]
        self.assertEqual(self.cluster.queue("q").position("c2"), 1)
        self.assertEqual(self.drain(5), ["b2", *rest])

    def test_a_free_place_goes_to_the_user_with_the_fewest_running(self):
        self.cluster.queue("q", max_running=4)
        self.submit(*(job(f"a{i}", "a") for i in range(8)))
        self.assertEqual(self.running(), ["a0", "a1", "a2", "a3"])
        self.submit(*(job(f"b{i}", "b") for i in range(4)))
        self.finish("a0")
        self.finish("a1")
        self.assertEqual(self.running(), ["a2", "a3", "b0", "b1"])

    def test_a_large_job_is_passed_only_by_jobs_that_do_not_delay_it(self):
        queue = self.cluster.queue("q", cpu=8, resources={"example.com/gpu": 2})
        self.submit(job("first", gpu=1, cpu=1), job("large", pods=2, gpu=1, cpu=2),
                    job("small", gpu=1), job("other", cpu=3), job("greedy", cpu=1))
        self.assertEqual(self.running(), ["first", "other"])
        self.assertEqual(queue.status(), skiff.QueueStatus(
            running=2, waiting=3, oversized=0, used={"cpu": "4", "example.com/gpu": "1"},
            max_running=None, resources={"cpu": "8", "example.com/gpu": "2"}))
        self.finish("first")
        self.assertEqual(self.running(), ["greedy", "large", "other"])

    def test_a_job_that_cannot_start_is_told_why_and_blocks_no_other(self):
        self.submit(job("huge", memory="2Gi"), job("fine", memory="1Gi"))
        self.assertRegex(self.warnings("QueueNotFound")["fine"], 'queue "q", which does not exist')
        queue = self.cluster.queue("q", memory="1Gi")
        self.assertEqual(self.running(), ["fine"])
        self.assertEqual(list(self.warnings("ExceedsQueueLimit")), ["huge"])
        self.assertEqual((queue.status().oversized, queue.position("huge")), (1, 1))
        self.cluster.queue("q", memory="3Gi")
        self.assertEqual(self.running(), ["fine", "huge"])
        queue.delete()
        self.submit(job("late"))
        self.assertEqual(self.running(), ["fine", "huge"])
        self.assertRaises(skiff.NotFoundError, queue.status)

    def test_cancelling_and_deleting_make_room(self):
        self.cluster.queue("q", max_running=1)
        self.submit(job("a"), job("b"), job("c"))
        self.assertEqual(self.running(), ["a"])
        self.assertEqual(self.cluster.job("b").cancel(60).reason, "Cancelled")
        self.cluster.delete("job", "a")
        self.assertEqual(self.running(), ["c"])

    def test_an_admission_writes_no_waiting_job(self):
        self.cluster.queue("q", max_running=1)
        self.submit(*(job(f"j{i:02}", f"user{i % 2}") for i in range(20)))

        def versions():
            self.cluster.advance(1)
            return {one["metadata"]["name"]: one["metadata"]["resourceVersion"]
                    for one in self.cluster.list("jobs") if one["spec"]["suspend"]}

        before = versions()
        self.drain(3)
        after = versions()
        self.assertEqual(len(after), 16)
        self.assertLessEqual(after.items(), before.items())

    def test_a_client_cannot_choose_its_arrival(self):
        queue = self.cluster.queue("q", max_running=0)
        forged = {"metadata": {"annotations": {"skiff.dev/queue-arrival": "0"}}}
        late = job("a")
        late["metadata"]["annotations"].update(forged["metadata"]["annotations"])
        self.submit(job("b"), late)
        self.cluster.patch("job", "a", forged)
        self.assertEqual(queue.position("a"), 2)

    def test_bad_input_is_refused(self):
        for name, limits in (("Q", {"max_running": 1}), ("q", {"max_running": -1}),
                             ("q", {"cpu": "much"}), ("q", {"memory": -1}),
                             ("q", {"resources": {"gpu": 1}}),
                             ("q", {"cpu": 1, "resources": {"cpu": 2}})):
            with self.subTest(limits), self.assertRaises(skiff.InvalidError):
                self.cluster.queue(name, **limits)
        self.assertRaises(TypeError, self.cluster.queue, "q", max_running=1.5)
        with self.assertRaisesRegex(skiff.InvalidError, "queue-priority.*integer"):
            self.submit(job("a", priority="high"))


class RemoteTest(unittest.TestCase):
    def test_a_connection_and_asyncio_have_the_same_calls(self):
        async def use(kubeconfig):
            async with skiff.aio.connect(kubeconfig) as cluster:
                queue = await cluster.queue("q", max_running=0, cpu=0.5)
                for name in "ba":
                    await cluster.create(job(name))
                self.assertEqual(await queue.position(cluster.job("a")), 2)
                status = await queue.status()
                self.assertEqual((status.waiting, status.resources), (2, {"cpu": "500m"}))
                with self.assertRaisesRegex(skiff.NotFoundError, "has no Job"):
                    await queue.position("c")
                await cluster.queue("q", max_running=1)
                await cluster.wait("job", "b", "jsonpath={.status.active}=1", timeout=60)
                self.assertIsNone(await queue.position("b"))
                await queue.delete()
                with self.assertRaises(skiff.NotFoundError):
                    await queue.status()

        with skiff.Cluster(runtime="fake", nodes=0, listen="127.0.0.1:0") as server:
            asyncio.run(use(server.kubeconfig))


if __name__ == "__main__":
    support.main()
