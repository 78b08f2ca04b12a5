"""Limits hold, and outcomes are judged by when they happened, while the back end is down."""
import time

from back_end import IMAGE, SOON, BackEndTest, main

AWAITS_GO = "echo up; until [ -e /shared/go ]; do sleep 0.1; done; "
TRAPS = "trap 'echo stopped; exit 0' TERM; echo up; sleep 600 & wait"
COUNTS = "trap 'echo signal' TERM; echo up; while :; do sleep 600 & wait; done"


class LimitsTest(BackEndTest):
    def manifest(self, name, script, job=None, pod=None):
        return {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": name}, "spec": {
            "backoffLimit": 0, **(job or {}), "template": {"spec": {
                "restartPolicy": "Never", **(pod or {}),
                "volumes": [{"name": "shared", "hostPath": {"path": str(self.shared)}}],
                "containers": [{"name": "main", "image": IMAGE, "command": ["sh", "-c", script],
                                "volumeMounts": [{"name": "shared", "mountPath": "/shared"}]}]}}}}

    def test_limits_hold_while_the_back_end_is_down(self):
        limit = {"activeDeadlineSeconds": 15}
        manifests = [self.manifest("job-late", TRAPS, job=limit),
                     self.manifest("restarts", TRAPS.replace("exit 0", "exit 1"), job=limit,
                                   pod={"restartPolicy": "OnFailure"}),
                     self.manifest("pod-late", TRAPS, pod=limit),
                     self.manifest("job-in-time", AWAITS_GO, job=limit),
                     self.manifest("pod-in-time", AWAITS_GO, pod=limit)]
        self.run_and_kill(f"""
            start("disk", {AWAITS_GO!r} + "head -c 9000000 /dev/zero > /big; sleep 600", disk="1Mi")
            start("run-ignores", {COUNTS!r}, run_timeout=10)
            start("run-traps", {TRAPS!r}, run_timeout=10)
            start("traps", {TRAPS!r}, timeout=15, retries=2)
            start("in-time", {AWAITS_GO!r} + "echo done > out", outputs=["out"], timeout=15,
                  run_timeout=15)
            start("fails-in-time", {AWAITS_GO!r} + "exit 3", timeout=15)
            for manifest in {manifests!r}:
                cluster.create(manifest)
                next(cluster.job(manifest["metadata"]["name"]).follow_logs())
            """)
        deadlines_passed = time.time() + 15
        (self.shared / "go").touch()
        self.await_exits(11)
        time.sleep(max(0, deadlines_passed - time.time()))
        expected = {"disk": ("Evicted", 137, b"up\n"),
                    "run-ignores": ("RunTimeout", 137, b"up\nsignal\n"),
                    "run-traps": ("RunTimeout", 0, b"up\nstopped\n"),
                    "traps": ("Timeout", 0, b"up\nstopped\n"),
                    "in-time": ("", 0, b"up\n"), "fails-in-time": ("ExitCode", 3, b"up\n"),
                    "job-late": ("Timeout", 0, b"up\nstopped\n"),
                    "restarts": ("Timeout", 1, b"up\nstopped\n"),
                    "pod-late": ("RunTimeout", 0, b"up\nstopped\n"),
                    "job-in-time": ("", 0, b"up\n"), "pod-in-time": ("", 0, b"up\n")}
        with self.open() as cluster:
            results = {name: cluster.job(name).result(SOON) for name in expected}
        self.assertEqual({name: (each.cause, each.exit_code, each.output)
                          for name, each in results.items()}, expected)
        self.assertEqual(results["in-time"].files, {"out": b"done\n"})

    def test_a_running_back_end_signals_once_and_can_extend_a_deadline(self):
        with self.open() as cluster:
            counts = cluster.run(IMAGE, COUNTS, run_timeout=4)
            extended = cluster.run(IMAGE, "echo up; sleep 9", timeout=8)
            next(extended.follow_logs())
            cluster.patch("jobs", extended.name, {"spec": {"activeDeadlineSeconds": 600}})
            self.assertEqual(counts.result(SOON).output, b"up\nsignal\n")
            self.assertTrue(extended.result(SOON).succeeded)


if __name__ == "__main__":
    main()
