"""A result is whole, or says what it lacks."""
import os
import pathlib
import signal
import subprocess
import sys

import skiff
from back_end import IMAGE, SOON, BackEndTest, main
from support import eventually

AWAITS_GO = "echo up; until [ -e /shared/go ]; do sleep 0.1; done; "
# The init process of a host: it runs a back end, and then stops every process as systemd does.
INIT = """
import contextlib, os, signal, subprocess, sys
subprocess.run(sys.argv[1:])
for number in signal.SIGSTOP, signal.SIGTERM, signal.SIGCONT:
    os.kill(-1, number)
with contextlib.suppress(ChildProcessError):
    while True:
        os.wait()
"""
HALF_DONE = """start("half", "trap 'exit 0' TERM; echo half > out; echo up; sleep 600 & wait",
      outputs=["out"])"""


class LogTest(BackEndTest):
    def test_logs_are_there_just_after_a_restart(self):
        with self.open() as cluster:
            names = [cluster.run(None, "echo answer").name for _ in range(30)]
            self.assertTrue(all(each.succeeded for each in cluster.wait_jobs(names, timeout=SOON)))
        for name in names[-8:]:
            with self.open() as cluster:
                self.assertEqual(cluster.job(name).result(SOON).output, b"answer\n")

    def test_map_does_not_return_a_rotated_log_as_the_value(self):
        with self.open() as cluster:
            cut, whole = cluster.map(f"yes {'a' * 999} | head -c $1", [70_000_000, 5], image=IMAGE)
        self.assertIsNone(cut.value)
        self.assertIn("log rotation dropped the first", cut.error)
        self.assertEqual((whole.value, whole.error), (b"aaaaa", None))

    def test_the_stored_log_outlives_its_file_and_its_pod(self):
        with self.open() as cluster:
            job = cluster.run(IMAGE, "echo 'skiff: from the command' >&2; echo kept > out",
                              outputs=["out"])
            pod = job.result(SOON).containers[0].pod
            log, = (path for path in self.files("0.log") if not path.is_symlink())
            log.write_bytes(b"")
            results = [job.result(SOON)]
            cluster.delete("pods", pod)
            eventually(lambda: not cluster.list("pods"))
            results.append(job.result(SOON))
        for result in results:
            self.assertEqual((result.stderr, result.log_error, result.files),
                             (b"skiff: from the command\n", "", {"out": b"kept\n"}))

    def test_a_damaged_or_deleted_log_without_a_stored_copy_is_reported(self):
        with self.open() as cluster:
            job = cluster.run(IMAGE, "echo 'skiff: from the command' >&2")
            job.wait(SOON)
            stored, = cluster.list("secrets")
            cluster.delete("secrets", stored["metadata"]["name"])
            self.assertEqual(job.result(SOON).log_error, "")
            log, = (path for path in self.files("0.log") if not path.is_symlink())
            log.write_bytes(b"")
            self.assertIn("truncated", job.result(SOON).log_error)
            log.unlink()
            self.assertIn("removed", job.result(SOON).log_error)
            cluster.delete("pods", job.result(SOON).containers[0].pod)
            eventually(lambda: not cluster.list("pods"))
            self.assertIn("deleted", job.result(SOON).log_error)

    def test_lines_that_a_full_disk_refused_are_reported(self):
        with self.open() as cluster:
            cluster.run(IMAGE, "true").result(SOON)
            logs = self.files("0.log")[0].resolve().parents[2]
            subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64k", "logs", logs], check=True)
            self.addCleanup(subprocess.run, ["umount", "--lazy", logs], check=True)
            result = cluster.run(IMAGE, "yes line | head -c 500000").result(SOON)
        self.assertIn(f"could not write {500000 - len(result.stdout)} bytes", result.log_error)


class InterruptionTest(BackEndTest):
    def kill_shims(self):
        for record in self.files("head.pid"):
            os.kill(int(record.read_text().split()[0]), signal.SIGKILL)

    def assert_lost(self):
        with self.open() as cluster:
            result = cluster.job("half").result(SOON)
        self.assertEqual((result.succeeded, result.cause, result.files), (False, "PodLost", {}))
        self.assertIn("interrupted", result.file_errors["out"])

    def test_a_power_cut_returns_no_partial_outputs(self):
        self.run_and_kill(HALF_DONE)
        self.kill_shims()
        self.assert_lost()

    def test_a_command_that_exits_with_0_at_a_shutdown_has_not_succeeded(self):
        subprocess.run(["unshare", "--pid", "--kill-child", "--mount-proc", sys.executable, "-c",
                        INIT, *self.program(HALF_DONE)], timeout=SOON, check=True)
        self.assert_lost()

    def test_after_a_reboot_only_synced_outputs_are_returned(self):
        self.run_and_kill(f"""
            for name in "a", "b":
                start(name, {AWAITS_GO!r} + "echo whole > out", outputs=["out"])""")
        (self.shared / "go").touch()
        eventually(lambda: len(self.files("synced")) == 2)
        self.kill_shims()
        self.files("synced")[0].unlink()
        for record in self.files("output-root"):
            boot = pathlib.Path("/proc/sys/kernel/random/boot_id").read_bytes()
            record.write_bytes(record.read_bytes().replace(boot, b"an earlier boot"))
        with self.open() as cluster:
            results = [cluster.job(name).result(SOON) for name in "ab"]
        self.assertEqual({each.cause: each.files for each in results},
                         {"": {"out": b"whole\n"}, "OutputLost": {}})

    def test_closing_at_once_keeps_what_finished_while_the_back_end_was_down(self):
        self.run_and_kill(f"""
            for name in "abcdef":
                start(name, {AWAITS_GO!r} + "echo whole > out", outputs=["out"])""")
        (self.shared / "go").touch()
        self.await_exits(6)
        self.open().close()
        with self.open() as cluster:
            for name in "abcdef":
                result = cluster.job(name).result(SOON)
                self.assertEqual((result.succeeded, result.output, result.files),
                                 (True, b"up\n", {"out": b"whole\n"}))

    def test_the_outputs_of_another_attempt_are_not_returned(self):
        with self.open() as cluster:
            job = cluster.run(IMAGE, "echo first > out", outputs=["out"])
            job.result(SOON)
            secret, = cluster.list("secrets")
            cluster.patch("secrets", secret["metadata"]["name"],
                          {"metadata": {"annotations": {"skiff.dev/pod": "an-earlier-pod"}}})
            result = job.result(SOON)
        self.assertEqual((result.files, result.file_errors), ({}, {"out": "no pod has stored it"}))

    def test_only_the_same_request_completes_an_interrupted_submission(self):
        self.run_and_kill(f"""
            @skiff.admission("kill", ["jobs.batch"], verbs=["UPDATE"])
            def kill(review):
                if not review.object["spec"]["suspend"]:
                    os.kill(os.getpid(), 9)
            cluster.close()
            cluster = skiff.Cluster({str(self.data)!r}, admission=[kill])
            cluster.run({IMAGE!r}, "cat", stdin="mine", name="cut")""")
        with self.open() as cluster:
            for stdin, suspended in ("other", True), ("mine", False):
                with self.assertRaises(skiff.AlreadyExistsError):
                    cluster.run(IMAGE, "cat", stdin=stdin, name="cut")
                self.assertEqual(cluster.get("jobs", "cut")["spec"]["suspend"], suspended)
            self.assertEqual(cluster.job("cut").result(SOON).stdout, b"mine")


if __name__ == "__main__":
    main()
