"""Sandboxes of an embedded cluster, of skiff.aio, and through `connect`."""

import asyncio
import io
import os
import signal
import subprocess
import sys
import unittest
from unittest import mock

import skiff
import skiff.aio
import support
from sandbox_cases import SOON, CommandCases, FileCases, LifeCases, SharedSandbox
from support import eventually, image, temporary_directory
from support.image import IMAGE
from support.real_cluster import pids_with

DIRECTORY = CLUSTER = None


def setUpModule():
    global DIRECTORY, CLUSTER
    DIRECTORY = temporary_directory(unittest.addModuleCleanup)
    image.write_image(DIRECTORY / "image.tar")
    CLUSTER = skiff.Cluster(listen="127.0.0.1:0")
    unittest.addModuleCleanup(CLUSTER.close)
    CLUSTER.load_image(DIRECTORY / "image.tar")


class Embedded(CommandCases, FileCases, LifeCases, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.client = CLUSTER
        cls.open_box()

    def test_a_failed_start_says_why_and_leaves_no_pod(self):
        never = {"spec": {"containers": [{"name": "main", "imagePullPolicy": "Never"}]}}
        for error, words, name, options in (
                (skiff.NotFoundError, "missing:1", "missing:1", {"pod_patch": never}),
                (TimeoutError, "timed out", IMAGE, {"memory": "9Ti", "start_timeout": 0.3}),
                (skiff.InvalidError, "limits.memory", IMAGE, {"memory": "lots"}),
                (skiff.InvalidError, "UID", IMAGE, {"user": "ann"}),
                (skiff.InvalidError, "pids", IMAGE, {"pids": -1}),
                (skiff.InvalidError, "lifetime", IMAGE, {"lifetime": 0}),
                (skiff.InvalidError, "image", "", {})):
            with self.subTest(words), self.assertRaisesRegex(error, words):
                CLUSTER.sandbox(name, labels={"case": "failed"}, **options)
        self.assertEqual(CLUSTER.list("pods", labels="case=failed"), [])
        with self.assertRaises(skiff.NotFoundError):
            CLUSTER.find_sandbox("none")

    def test_a_start_waits_for_the_server_that_has_the_image(self):
        def waiting(message):
            state = {"waiting": {"reason": "ErrImagePull", "message": message}}
            cluster.update_status({**pod, "status": {"containerStatuses": [
                {"name": "main", "state": state}]}})
            cluster.find_sandbox("box", timeout=0)

        cluster = self.enterContext(skiff.Cluster(runtime="fake", nodes=0))
        pod = {"apiVersion": "v1", "kind": "Pod",
               "metadata": {"name": "box", "labels": {"skiff.dev/sandbox": "true"}},
               "spec": {"schedulerName": "none", "containers": [{"name": "main", "image": "x"}]}}
        cluster.create(pod)
        with self.assertRaisesRegex(skiff.TimeoutError, "refused"):
            waiting("cannot copy the image from the server at a:1: refused")
        with self.assertRaises(skiff.NotFoundError):
            waiting("not found: no server of this cluster has it")

    def test_files_need_no_tool_and_get_the_sandboxs_user(self):
        box = self.sandbox(user="1000:100", working_dir="/tmp")
        box.remove("/bin", user=0)
        box.make_directory("/home", mode=0o777, user=0)
        box.write_file("/home/mine", "x")
        info = box.stat("/home/mine")
        self.assertEqual((info.uid, info.gid, box.read_file("/home/mine")), (1000, 100, b"x"))
        with self.assertRaises(PermissionError):
            box.write_file("/not-mine", "x")

    def test_it_is_isolated_by_default(self):
        self.assertNotEqual(self.output("cat /proc/self/uid_map").split()[1], "0")
        self.assertEqual(self.output("ls /sys/class/net"), "lo\n")
        with self.assertRaises(FileNotFoundError):
            self.box.stat("/var/run/secrets")
        CLUSTER.create({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "billing"},
                        "spec": {"ports": [{"port": 80}]}})
        box = self.sandbox(disk="8Mi", pids=8)
        self.assertNotIn(b"BILLING", box.exec(["env"]).stdout)
        with self.assertRaisesRegex(skiff.ExhaustedError, "No space"):
            box.write_file("/big", bytes(9 << 20))
        box.remove("/big")
        running = []
        with self.assertRaisesRegex(skiff.ExhaustedError, "PID limit"):
            while len(running) < 8:
                running.append(box.start(["sleep", "1000"]))
        for each in running:
            self.addCleanup(each.close)
        running[0].kill()
        self.assertEqual(running[0].wait(SOON).signal, 9)

    def test_the_sandbox_survives_its_commands(self):
        box = self.sandbox(memory="32Mi")
        done = box.exec(["busybox", "dd", "if=/dev/zero", "of=/dev/null", "bs=200M", "count=1"])
        self.assertEqual((done.exit_code, done.oom_killed), (137, True))
        box.exec("kill 1; kill -9 1; kill -STOP 1; kill -9 -1")
        with self.assertRaisesRegex(skiff.ExhaustedError, "No space"):
            self.box.write_file("/dev/shm/full", bytes(70 << 20))
        self.box.remove("/dev/shm/full")
        self.assertEqual(box.exec("echo alive").stdout, b"alive\n")

    def test_ended_commands_leave_no_process_or_cgroup(self):
        box = self.sandbox()
        uid = CLUSTER.get("pods", box.name)["metadata"]["uid"]
        for _ in range(70):
            box.start(["echo"], background=True).wait(SOON)
            box.exec(["echo"])
        eventually(lambda: [each.id for each in box.commands()], list(range(7, 71)))
        find = ["find", "/sys/fs/cgroup", "-path", f"*/{uid}/*/command-*", "-prune"]
        eventually(lambda: len(subprocess.run(find, capture_output=True,
                                              check=False).stdout.splitlines()), 64)


class Connected(CommandCases, FileCases, LifeCases, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.client = skiff.connect(CLUSTER.kubeconfig)
        cls.addClassCleanup(cls.client.close)
        cls.open_box()


class OtherKubernetes(SharedSandbox, unittest.TestCase):
    """The client takes Skiff for another Kubernetes, and so uses only plain pods and exec."""

    def test_commands_and_files_work_as_far_as_exec_allows(self):
        self.client = self.enterContext(skiff.connect(CLUSTER.kubeconfig))
        self.enterContext(mock.patch.object(self.client, "_is_skiff", return_value=False))
        with self.assertRaisesRegex(skiff.UnsupportedError, "NetworkPolicy"):
            self.client.sandbox(IMAGE)
        box = self.box = self.sandbox(strict=False)
        self.output("busybox --install -s /bin")
        done = box.exec("cat; echo $A $PWD >&2; exit 3", input=b"\0" * 10**6, env={"A": "b"},
                        working_dir="/tmp")
        self.assertEqual((done.exit_code, len(done.stdout), done.stderr), (3, 10**6, b"b /tmp\n"))
        self.assertTrue(box.exec(["sleep", "1000"], timeout=1).timed_out)
        self.assertIn("/dev/pts/", self.output(["tty"], terminal=True))
        box.write_file("/a b/c", b"\xff", mode=0o600)
        self.assertEqual(box.read_file("/a b/c"), b"\xff")
        box.write_file("/a b/c", io.BytesIO(data := os.urandom(5 << 20)), mode=0o400)
        self.assertEqual(self.output(["stat", "-c", "%a", "/a b/c"]), "400\n")
        with box.open("/a b/c") as file:
            self.assertTrue(file.read() == data)
        for error, call in ((FileNotFoundError, lambda: box.read_file("/none")),
                            (FileNotFoundError, lambda: box.open("/none")),
                            (FileNotFoundError, lambda: box.exec(["none"])),
                            (IsADirectoryError, lambda: box.write_file("/tmp", "x")),
                            (skiff.UnsupportedError, box.list_files),
                            (skiff.UnsupportedError, box.shell),
                            (skiff.UnsupportedError, box.stop),
                            (skiff.UnsupportedError, lambda: box.start("ls", background=True))):
            with self.assertRaises(error):
                call()


class Asynchronous(unittest.IsolatedAsyncioTestCase):
    async def check(self, cluster):
        async with cluster.sandbox(IMAGE) as box:
            await box.write_file("/gate/closed", "")
            waiting = [asyncio.create_task(box.exec(f"sleep 4007; echo {n}")) for n in range(12)]
            while (await box.exec("ps")).stdout.count(b" sleep 4007\n") < 12:
                await asyncio.sleep(0.02)
            for task in waiting:
                task.cancel()
            while b"4007" in (await box.exec("ps")).stdout:
                await asyncio.sleep(0.02)
            async with await box.start(["cat"], open_input=True, background=True) as running:
                await running.write("in")
                await running.close_input()
                self.assertEqual([piece async for piece in running], [("stdout", b"in")])
            again = await cluster.find_sandbox(box.name)
            self.assertEqual([each.name for each in await again.list_files("/gate")], ["closed"])
            last = await again.start(["sleep", "1000"])
        with self.assertRaises(skiff.SandboxEndedError):
            await last.wait()
        starting = asyncio.ensure_future(cluster.sandbox(IMAGE, name="huge", memory="9Ti"))
        while not await cluster.list("pods", fields="metadata.name=huge"):
            await asyncio.sleep(0.02)
        starting.cancel()
        await cluster.wait("pods", "huge", "delete")

    async def test_embedded(self):
        async with skiff.aio.Client(lambda: mock.Mock(wraps=CLUSTER, namespace="default",
                                                      close=lambda: None)) as cluster:
            await asyncio.wait_for(self.check(cluster), SOON)

    async def test_connected(self):
        async with skiff.aio.connect(CLUSTER.kubeconfig) as cluster:
            await asyncio.wait_for(self.check(cluster), SOON)


DYING_CLIENT = """
import os, sys, skiff
cluster = skiff.Cluster(sys.argv[1])
cluster.load_image(sys.argv[2])
cluster.sandbox("busybox:test", name="lasting").start(
    "echo kept; cat", background=True, open_input=True)
cluster.sandbox("busybox:test", name="brief", lifetime=5).start(
    ["sleep", "1000"], background=True, env={"MARKER": sys.argv[1]})
os.kill(os.getpid(), 9)
"""


class DeadClient(unittest.TestCase):
    def test_lifetimes_and_background_commands_hold_without_the_cluster(self):
        data = temporary_directory(self.addCleanup)
        died = subprocess.run([sys.executable, "-c", DYING_CLIENT, data, DIRECTORY / "image.tar"],
                              check=False)
        try:
            self.assertEqual(died.returncode, -signal.SIGKILL)
            eventually(lambda: not pids_with(f"MARKER={data}"))
        finally:
            cluster = self.enterContext(skiff.Cluster(data))
        with cluster.find_sandbox("lasting").attach(1) as running:
            running.write("after\n")
            running.close_input()
            self.assertEqual(running.wait(SOON).stdout, b"kept\nafter\n")
        cluster.wait("pods", "brief", "jsonpath={.status.phase}=Failed", timeout=SOON)
        with self.assertRaisesRegex(skiff.SandboxEndedError, "lifetime"):
            cluster.find_sandbox("brief")
        box = cluster.find_sandbox("lasting")
        cluster.close()
        with self.assertRaisesRegex(skiff.UnavailableError, "closed"):
            box.exec("ls")


if __name__ == "__main__":
    support.require("/bin/busybox", root=True)
    support.isolate()
    os.environ.pop("KUBECONFIG", None)
    support.main()
