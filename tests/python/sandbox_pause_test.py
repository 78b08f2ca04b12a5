"""Paused pods and sandboxes, and sandboxes that pause or stop when they are idle."""

import asyncio
import concurrent.futures
import os
import subprocess
import sys
import time
import unittest

import skiff
import skiff.aio
import support
from support import eventually, image, temporary_directory
from support.image import IMAGE

SOON = 60
CLUSTER = None
ARCHIVE = None
# Each counts in a directory of the host, where the test sees whether it runs.
COUNT = "while :; do echo >> /shared/{}; sleep 0.01; done"
HOST = """
import sys, skiff
cluster = skiff.Cluster(data_dir=sys.argv[1])
cluster.load_image(sys.argv[2])
for name, options in ("paused", {}), ("idle", {"idle_timeout": 1}):
    box = cluster.sandbox(sys.argv[3], name=name, **options)
    box.shell().run("word=" + name)
cluster.find_sandbox("paused").pause()
cluster.wait("pods", "idle", "condition=skiff.dev/Paused")
print("ready", flush=True)
sys.stdin.read()
"""


def setUpModule():
    global CLUSTER, ARCHIVE
    ARCHIVE = temporary_directory(unittest.addModuleCleanup) / "image.tar"
    image.write_image(ARCHIVE)
    CLUSTER = skiff.Cluster(listen="127.0.0.1:0")
    unittest.addModuleCleanup(CLUSTER.close)
    CLUSTER.load_image(ARCHIVE)


def state_of(box, cluster=None):
    return {each.name: each.state for each in (cluster or CLUSTER).sandboxes()}.get(box.name)


class Case(unittest.TestCase):
    def setUp(self):
        self.shared = temporary_directory(self.addCleanup)
        self.shared.chmod(0o777)

    def sandbox(self, client=None, **options):
        return self.enterContext((client or CLUSTER).sandbox(
            IMAGE, volumes={"/shared": self.shared}, **options))

    def count(self, name):
        return (self.shared / name).stat().st_size if (self.shared / name).exists() else 0

    def assert_runs(self, *names):
        for name in names:
            before = self.count(name)
            eventually(lambda name=name, before=before: self.count(name) > before, True)

    def assert_frozen(self, *names):
        before = [self.count(name) for name in names]
        time.sleep(0.3)
        self.assertEqual([self.count(name) for name in names], before)


class Pauses(Case):
    def test_every_process_is_frozen_and_keeps_its_memory(self):
        box = self.sandbox()
        shell = box.shell()
        shell.run("word=kept")
        box.start(COUNT.format("background"), background=True).close()
        box.exec(f"({COUNT.format('orphan')}) > /dev/null 2>&1 &")
        CLUSTER.exec(box.name, ["sh", "-c", f"(trap '' HUP; {COUNT.format('exec')}) >&- 2>&- &"])
        self.assert_runs("background", "orphan", "exec")
        for _ in range(2):
            box.pause()
            box.pause()
            self.assertEqual(state_of(box), "paused")
            self.assert_frozen("background", "orphan", "exec")
            box.resume()
            self.assertEqual(state_of(box), "running")
            self.assert_runs("background", "orphan", "exec")
        self.assertEqual(shell.run("echo $word").stdout, b"kept\n")

    def test_calls_that_need_processes_say_so_and_the_others_work(self):
        connection = self.enterContext(skiff.connect(CLUSTER.kubeconfig))
        box = self.sandbox(connection, idle_timeout=600)
        shell = box.shell()
        box.pause()
        for call in (lambda: box.exec("echo > /shared/ran"), lambda: box.read_file("/x"),
                     lambda: box.connect(80), lambda: shell.run("echo > /shared/ran")):
            with self.assertRaisesRegex(skiff.SandboxPausedError, f"{box.name}.*resume"):
                call()
        with self.assertRaisesRegex(skiff.SkiffError, "paused"):
            connection.exec(box.name, ["echo"])
        self.assertGreater(box.usage().memory_bytes, 0)
        box.set_lifetime(600)
        self.assertTrue(box.snapshot())
        self.assertEqual(state_of(connection.find_sandbox(box.name)), "paused")
        box.resume()
        self.assertEqual(box.exec("ls /shared").stdout, b"")

    def test_the_lifetime_and_timeouts_go_on(self):
        box = self.sandbox()
        running = box.start("sleep 1000", timeout=3)
        box.pause()
        self.assertTrue(running.wait(SOON).timed_out)
        box.set_lifetime(0.2)
        eventually(lambda: state_of(box), "ended")
        with self.assertRaisesRegex(skiff.SandboxEndedError, "lifetime"):
            box.resume()

    def test_a_paused_sandbox_can_be_stopped_and_then_runs_again(self):
        box = self.sandbox()
        box.start("echo x > /kept; sleep 1000", background=True).close()
        eventually(lambda: box.exec("cat /kept").stdout, b"x\n")
        box.pause()
        box.stop()
        with self.assertRaises(skiff.SandboxStoppedError):
            box.pause()
        box.resume()
        self.assertEqual(box.exec("cat /kept").stdout, b"x\n")

    def test_asyncio(self):
        async def main():
            async with skiff.aio.connect(CLUSTER.kubeconfig) as client, \
                    client.sandbox(IMAGE, idle_timeout=600) as box:
                await box.pause()
                self.assertEqual(state_of(box), "paused")
                await box.resume()
                self.assertEqual((await box.exec("echo")).stdout, b"\n")
        asyncio.run(main())

    def test_a_pod_is_not_killed_by_its_probes_and_is_thawed_for_its_stop_signal(self):
        script = "trap 'echo > /shared/term; exit' TERM; " + COUNT.format("pod")
        CLUSTER.create({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "frozen"}, "spec": {
            "terminationGracePeriodSeconds": 600,
            "volumes": [{"name": "shared", "hostPath": {"path": str(self.shared)}}],
            "containers": [{
                "name": "main", "image": IMAGE, "command": ["sh", "-c", script],
                "volumeMounts": [{"name": "shared", "mountPath": "/shared"}],
                "livenessProbe": {"exec": {"command": ["sh", "-c", "echo >> /shared/probe"]},
                                  "periodSeconds": 1, "failureThreshold": 2}}]}})
        self.assert_runs("pod", "probe")
        CLUSTER.patch("pods", "frozen", {"metadata": {"annotations": {"skiff.dev/paused": "true"}}})
        CLUSTER.wait("pods", "frozen", "condition=skiff.dev/Paused", timeout=SOON)
        before = self.count("pod"), self.count("probe")
        time.sleep(4)
        self.assertEqual((self.count("pod"), self.count("probe")), before)
        self.assertEqual(
            CLUSTER.get("pods", "frozen")["status"]["containerStatuses"][0]["restartCount"], 0)
        CLUSTER.delete("pods", "frozen")
        CLUSTER.wait("pods", "frozen", "delete", timeout=SOON)
        self.assertEqual(self.count("term"), 1)


class IdleTimeouts(Case):
    def test_it_pauses_and_the_next_call_finds_its_state(self):
        box = self.sandbox(idle_timeout=1)
        shell = box.shell()
        shell.run("word=kept")
        box.start(COUNT.format("background"), background=True).close()
        eventually(lambda: state_of(box), "paused")
        self.assert_frozen("background")
        self.assertEqual(shell.run("echo $word").stdout, b"kept\n")
        eventually(lambda: state_of(box), "paused")
        box.write_file("/file", "x")
        self.assert_runs("background")

    def test_a_call_in_progress_is_activity(self):
        box = self.sandbox(idle_timeout=1)
        other = self.sandbox(idle_timeout=1, idle_action="stop")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            calls = [pool.submit(box.exec, "sleep 3", timeout=SOON),
                     pool.submit(other.shell().run, "sleep 3", timeout=SOON)]
            self.assertEqual([(call.result().exit_code, call.result().timed_out) for call in calls],
                             [(0, False)] * 2)

    def test_short_cells_are_activity(self):
        box = self.sandbox(idle_timeout=3, idle_action="stop")
        shell = box.shell()
        shell.run("word=kept")
        for _ in range(40):
            time.sleep(0.1)
            self.assertEqual(shell.run("echo $word").stdout, b"kept\n")
        eventually(lambda: state_of(box), "stopped")
        self.assertRaises(skiff.SessionLostError, shell.run, "echo")

    def test_an_event_says_that_several_members_in_one_process_cannot_stop_it(self):
        with skiff.Cluster(members=3) as cluster:
            cluster.load_image(ARCHIVE)
            with cluster.sandbox(IMAGE, idle_timeout=1, idle_action="stop") as box:
                box.write_file("/kept", "yes")
                events = eventually(lambda: cluster.list("events", fields="reason=FailedIdleStop"))
                self.assertIn("store no blobs", events[0]["message"])
                self.assertEqual(box.exec("cat /kept").stdout, b"yes")

    def test_it_stops_and_the_next_call_of_any_handle_finds_its_files(self):
        box = self.sandbox(idle_timeout=1, idle_action="stop")
        box.write_file("/kept", "x")
        eventually(lambda: state_of(box), "stopped")
        with skiff.connect(CLUSTER.kubeconfig) as connection:
            self.assertEqual(connection.find_sandbox(box.name).read_file("/kept"), b"x")
        self.assertEqual(box.exec("cat /kept").stdout, b"x")

    def test_a_stop_does_not_undo_set_lifetime(self):
        box = self.sandbox(idle_timeout=1, idle_action="stop")
        box.set_lifetime(86400)
        eventually(lambda: state_of(box), "stopped")
        self.assertIn(b"skiff-init 86400", box.exec(["ps"]).stdout)

    def test_no_call_resumes_what_a_user_has_stopped(self):
        box = self.sandbox(idle_timeout=1, idle_action="stop")
        for wait_first in (False, True):
            if wait_first:
                eventually(lambda: state_of(box), "stopped")
            box.stop()
            with self.assertRaises(skiff.SandboxStoppedError):
                box.exec("echo")
            box.resume()
        eventually(lambda: state_of(box), "stopped")
        self.assertEqual(box.exec("echo").exit_code, 0)

    def test_calls_that_race_with_the_timeout_run_exactly_once(self):
        def call_repeatedly(action, delay):
            box = self.sandbox(idle_timeout=1, idle_action=action)
            for i in range(4):
                box.exec("echo -n x >> /calls")
                time.sleep(delay + i / 100)
            return box.read_file("/calls")

        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            calls = [pool.submit(call_repeatedly, action, delay)
                     for action in ("pause", "stop") for delay in (1.02, 1.06, 1.1, 1.14)]
            self.assertEqual([call.result() for call in calls], [b"xxxx"] * 8)

    def test_a_sandbox_of_a_pool_is_idle_only_after_it_is_acquired(self):
        with CLUSTER.sandbox_pool(IMAGE, 1, idle_timeout=1, labels={"of": "pool"}) as pool:
            pool.wait_full()
            time.sleep(1.5)
            self.assertEqual([each.state for each in CLUSTER.sandboxes("of=pool")], ["running"])
            with pool.acquire() as box:
                eventually(lambda: state_of(box), "paused")
                self.assertEqual(box.exec("echo").exit_code, 0)

    def test_bad_options(self):
        for options in {"idle_timeout": 0}, {"idle_timeout": 1, "idle_action": "sleep"}:
            with self.assertRaisesRegex(skiff.InvalidError, "idle"):
                CLUSTER.sandbox(IMAGE, **options)


class Restarts(unittest.TestCase):
    def test_a_pause_lasts_through_kill_9_of_skiff(self):
        data = temporary_directory(self.addCleanup) / "data"
        with subprocess.Popen([sys.executable, "-c", HOST, data, ARCHIVE, IMAGE],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as host:
            line = host.stdout.readline()
            host.kill()
        cluster = skiff.Cluster(data_dir=data)
        self.addCleanup(cluster.close, stop_pods=True)
        self.assertEqual(line, b"ready\n")
        paused, idle = cluster.find_sandbox("paused"), cluster.find_sandbox("idle")
        with self.assertRaises(skiff.SandboxPausedError):
            paused.exec("echo")
        self.assertEqual([state_of(box, cluster) for box in (paused, idle)], ["paused"] * 2)
        paused.resume()
        self.assertEqual([box.shell().run("echo $word").stdout for box in (paused, idle)],
                         [b"paused\n", b"idle\n"])
        eventually(lambda: state_of(idle, cluster), "paused")


if __name__ == "__main__":
    support.require("/bin/busybox", root=True)
    support.isolate()
    os.environ.pop("KUBECONFIG", None)
    support.main()
