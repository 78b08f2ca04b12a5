"""Warm pools of an embedded cluster, of skiff.aio, and through `connect`."""

import asyncio
import concurrent.futures
import os
import signal
import subprocess
import sys
import time
import unittest

import skiff
import skiff.aio
import support
from real_pods import write_images
from sandbox_cases import SOON
from support import eventually, image, temporary_directory
from support.image import IMAGE

DIRECTORY = CLUSTER = None
LABEL = "skiff.dev/sandbox-pool"


def setUpModule():
    global DIRECTORY, CLUSTER
    DIRECTORY = temporary_directory(unittest.addModuleCleanup)
    image.write_image(DIRECTORY / "image.tar")
    CLUSTER = skiff.Cluster(listen="127.0.0.1:0")
    unittest.addModuleCleanup(CLUSTER.close)
    CLUSTER.load_image(DIRECTORY / "image.tar")


def pooled(cluster=None):
    """Returns the names of the pools' pods that are not being deleted."""
    return {pod["metadata"]["name"] for pod in (cluster or CLUSTER).list("pods", labels=LABEL)
            if "deletionTimestamp" not in pod["metadata"]}


class PoolCases:
    def full_pool(self, name=IMAGE, size=2, **options):
        pool = self.enterContext(self.client.sandbox_pool(name, size, **options))
        pool.wait_full(SOON)
        return pool

    def test_each_caller_gets_its_own_unused_sandbox(self):
        def use(_):
            with pool.acquire(SOON) as box:
                return box.name, box.exec("test -e /used || echo $A; echo > /used").stdout

        with CLUSTER.watch("pods", labels=LABEL) as changes:
            pool = self.full_pool(size=3, env={"A": "fresh"})
            with concurrent.futures.ThreadPoolExecutor(6) as threads:
                results = dict(threads.map(use, range(8)))
            self.assertEqual(list(results.values()), [b"fresh\n"] * 8)
            pool.wait_full(SOON)
            self.assertEqual(pool.status(), skiff.SandboxPoolStatus(3, 0, "", True))
            kept = self.enterContext(pool.acquire(0))
            pool.wait_full(SOON)
            pool.close()
            created = 0
            while (event := changes.next(0.2)) is not None:
                created += event.type == "ADDED"
        self.assertEqual(created, 8 + 1 + 3)
        self.assertEqual([pod["metadata"]["name"] for pod in CLUSTER.list("pods")], [kept.name])
        self.assertEqual(kept.exec("echo on").stdout, b"on\n")
        with self.assertRaisesRegex(skiff.UnavailableError, "closed"):
            pool.acquire()

    def test_a_deleted_sandbox_is_not_handed_out(self):
        pool = self.full_pool()
        deleted = pooled()
        for name in deleted:
            CLUSTER.delete("pods", name)
        with pool.acquire(SOON) as box:
            self.assertNotIn(box.name, deleted)

    def test_a_sandbox_of_an_outdated_image_is_not_handed_out(self):
        def load(version):
            write_images(DIRECTORY / "moving.tar", {"moving:1": {"Env": [f"V={version}"]}})
            CLUSTER.load_image(DIRECTORY / "moving.tar")

        load("old")
        pool = self.full_pool("moving:1")
        load("new")
        with pool.acquire(SOON) as box:
            self.assertEqual(box.exec("echo $V").stdout, b"new\n")

    def test_close_waits_for_a_sandbox_that_was_discarded_earlier(self):
        pool = self.full_pool(size=1)
        (held,) = pooled()
        CLUSTER.patch("pods", held, {"metadata": {"finalizers": ["example.com/hold"]}})
        CLUSTER.delete("pods", held)
        eventually(lambda: pooled() and pool.status().ready == 1)
        with concurrent.futures.ThreadPoolExecutor(1) as thread:
            closing = thread.submit(pool.close)
            try:
                eventually(lambda: len(CLUSTER.list("pods")), 1)
                with self.assertRaises(concurrent.futures.TimeoutError):
                    closing.result(0.3)
            finally:
                CLUSTER.patch("pods", held, {"metadata": {"finalizers": None}})
            closing.result(SOON)
        self.assertEqual(CLUSTER.list("pods"), [])


class Embedded(PoolCases, unittest.TestCase):
    def setUp(self):
        self.client = CLUSTER

    def test_a_sandbox_of_a_cordoned_node_is_not_handed_out(self):
        def cordon(value):
            CLUSTER.patch("nodes", "node-0", {"spec": {"unschedulable": value}})

        pool = self.full_pool()
        before = pooled()
        cordon(True)
        self.addCleanup(cordon, False)
        with self.assertRaisesRegex(skiff.TimeoutError, "0 sandboxes ready"):
            pool.acquire(0.2)
        cordon(False)
        with pool.acquire(SOON) as box:
            self.assertNotIn(box.name, before)

    def test_the_lifetime_counts_from_the_acquisition(self):
        pool = self.full_pool(size=1, lifetime=2)
        (waiting,) = pooled()
        time.sleep(2.2)
        with pool.acquire(0) as box:
            self.assertEqual(box.name, waiting)
            # The signals with which the shim claims and abandons a sandbox do nothing afterwards.
            with self.assertRaises((skiff.SandboxEndedError, skiff.UnavailableError)):
                box.exec("while :; do kill -USR1 1; kill -USR2 1; sleep 0.1; done", timeout=SOON)
            # The node may report the cause later than a call waits for it.
            eventually(lambda: CLUSTER.get("pods", box.name)["status"]["phase"], "Failed")
            with self.assertRaisesRegex(skiff.SandboxEndedError, "lifetime of 2 seconds"):
                box.exec("true")

    def test_idle_and_dead_sandboxes_are_replaced_without_a_call(self):
        with self.full_pool(size=1, max_idle=1):
            first = pooled()
            eventually(lambda: pooled() - first and not pooled() & first)
        self.full_pool(size=1)
        first = pooled()
        CLUSTER.delete("pods", min(first))
        eventually(lambda: pooled() - first)

    def test_a_failed_start_is_reported_and_tried_again(self):
        never = {"spec": {"containers": [{"name": "main", "imagePullPolicy": "Never"}]}}
        pool = self.enterContext(CLUSTER.sandbox_pool("late:1", 2, pod_patch=never))
        with self.assertRaisesRegex(skiff.NotFoundError, "late:1"):
            pool.acquire(SOON)
        self.assertIn("late:1", pool.status().last_error)
        write_images(DIRECTORY / "late.tar", {"late:1": {}})
        CLUSTER.load_image(DIRECTORY / "late.tar")
        eventually(lambda: pool.status().ready, 2)
        for words, options in (("size", {"size": -1}), ("idle", {"max_idle": 0}),
                               ("UID", {"user": "ann"})):
            with self.assertRaisesRegex(skiff.InvalidError, words):
                CLUSTER.sandbox_pool(IMAGE, **options)

    def test_a_user_needs_only_the_rights_of_a_sandbox(self):
        rbac = "rbac.authorization.k8s.io"
        with CLUSTER.as_user("ann") as self.client:
            with self.assertRaises(skiff.ForbiddenError):
                self.full_pool()
            self.doCleanups()
            CLUSTER.create({"apiVersion": f"{rbac}/v1", "kind": "RoleBinding",
                            "metadata": {"name": "ann"},
                            "subjects": [{"kind": "User", "name": "ann", "apiGroup": rbac}],
                            "roleRef": {"kind": "ClusterRole", "name": "edit", "apiGroup": rbac}})
            with self.full_pool(size=1) as pool, pool.acquire(0):
                self.assertFalse(pool.status().checks_nodes)


class Connected(PoolCases, unittest.TestCase):
    def setUp(self):
        self.client = self.enterContext(skiff.connect(CLUSTER.kubeconfig))


class Asynchronous(unittest.IsolatedAsyncioTestCase):
    async def test_tasks_share_a_pool_and_can_be_cancelled(self):
        async def use(pool):
            async with pool.acquire(SOON) as box:
                return (await box.exec(["busybox", "hostname"])).stdout

        async with skiff.aio.connect(CLUSTER.kubeconfig) as cluster:
            async with cluster.sandbox_pool(IMAGE, size=2) as pool:
                self.assertEqual(len(set(await asyncio.gather(*(use(pool) for _ in range(5))))), 5)
            async with cluster.sandbox_pool(IMAGE, size=1, memory="9Ti") as pool:
                with self.assertRaises(asyncio.TimeoutError):
                    await asyncio.wait_for(use(pool), 0.1)
                waiting = asyncio.ensure_future(pool.wait_full())
                await asyncio.sleep(0.05)
            with self.assertRaisesRegex(skiff.UnavailableError, "closed"):
                await waiting
        self.assertEqual(pooled(), set())


DYING_OWNER = """
import os, sys, skiff
cluster = skiff.connect(sys.argv[1]) if len(sys.argv) == 2 else skiff.Cluster(sys.argv[1])
if len(sys.argv) > 2:
    cluster.load_image(sys.argv[2])
pool = cluster.sandbox_pool("busybox:test", size=2, lifetime=None)
box = pool.acquire()
pool.wait_full()
print(box.name, flush=True)
os.kill(os.getpid(), 9)
"""


class DeadOwner(unittest.TestCase):
    def run_owner(self, *arguments):
        died = subprocess.run([sys.executable, "-c", DYING_OWNER, *arguments], check=False,
                              stdout=subprocess.PIPE, text=True)
        self.assertEqual(died.returncode, -signal.SIGKILL)
        return died.stdout.strip()

    def check_only_acquired_survives(self, cluster, name):
        waiting = pooled(cluster) - {name}
        self.assertEqual(len(waiting), 2)
        for each in waiting:
            cluster.wait("pods", each, "jsonpath={.status.phase}=Failed", timeout=SOON)
            with self.assertRaisesRegex(skiff.SandboxEndedError, "never acquired"):
                cluster.find_sandbox(each)
        with cluster.sandbox_pool(IMAGE, size=1) as pool:
            pool.wait_full(SOON)
        self.assertEqual(pooled(cluster), {name})
        with cluster.find_sandbox(name) as box:
            self.assertEqual(box.exec("echo on").stdout, b"on\n")
        eventually(lambda: cluster.list("pods"), [])

    def test_connected(self):
        self.check_only_acquired_survives(CLUSTER, self.run_owner(CLUSTER.kubeconfig))

    def test_embedded_sandboxes_end_while_no_cluster_runs(self):
        data = temporary_directory(self.addCleanup)
        try:
            name = self.run_owner(data, DIRECTORY / "image.tar")
            eventually(lambda: len(list(data.glob("nodes/*/linux/*/main.0.exit"))), 2)
        finally:
            cluster = self.enterContext(skiff.Cluster(data))
        self.check_only_acquired_survives(cluster, name)


if __name__ == "__main__":
    support.require("/bin/busybox", root=True)
    support.isolate()
    os.environ.pop("KUBECONFIG", None)
    support.main()
