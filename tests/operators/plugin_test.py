"""The fixture skiff_explore and the function behind it: progress, budgets, errors and cleanup."""

import contextlib
import io
import subprocess
import sys
import tempfile
import textwrap
import unittest
from pathlib import Path

import skiff
import support
from explored import HERE, failed_points, pytest_command, run
from skiff.exploration import explore

PRELUDE = """
import time
import pytest
import skiff

@skiff.controller("copies", "configmaps", labels="copy")
def copies(cluster, namespace, name):
    cluster.apply({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}})

def scenario(cluster):
    cluster.create({"apiVersion": "v1", "kind": "ConfigMap",
                    "metadata": {"name": "a", "labels": {"copy": "yes"}}})
    cluster.settle()
"""


def run_pytest(tests, *options, variables=""):
    with tempfile.TemporaryDirectory() as directory:
        Path(directory, "test_it.py").write_text(PRELUDE + textwrap.dedent(tests))
        return run(f"{variables} {pytest_command(*options)}", directory).stdout


def is_running(pid):
    try:
        return ") Z " not in Path(f"/proc/{pid}/stat").read_text()
    except (FileNotFoundError, ProcessLookupError):
        return False


class FixtureTest(unittest.TestCase):
    def test_progress_is_shown_and_a_spent_budget_warns(self):
        output = run_pytest("""
            @pytest.fixture(scope="module")
            def skiff_options():
                return {"nodes": 2, "controllers": [copies]}

            def test_all(skiff_explore):
                def on_two_nodes(cluster):
                    assert len(cluster.list("nodes")) == 2
                    scenario(cluster)
                assert skiff_explore(on_two_nodes, controller=copies).complete

            def test_budget(skiff_explore):
                def slowly(cluster):
                    time.sleep(0.02)
                    scenario(cluster)
                assert not skiff_explore(slowly, controller=copies, budget=0.01).complete
            """, "-v")
        self.assertRegex(output, r"\[\d/6\] crash:1: same")
        self.assertIn("the exploration is incomplete", output)
        self.assertIn("2 passed, 1 warning", output)

    def test_a_scenario_that_fails_after_a_fault_is_a_finding(self):
        output = run_pytest("""
            def test_it(skiff_explore):
                def intolerant(cluster):
                    scenario(cluster)
                    if cluster.test_request("GET", "/clients/copies")["fired"]:
                        pytest.fail("the fault was noticed")
                skiff_explore(intolerant, controller=copies, faults=["lost-reply"])
            """, variables="SKIFF_SEED=7")
        self.assertEqual(failed_points(output), ["lost-reply:1"], output)
        self.assertIn("the fault was noticed", output)
        self.assertIn("Replay: SKIFF_REPLAY=lost-reply:1 SKIFF_SEED=7 ", output)

    def test_a_replay_of_an_unknown_point_does_not_pass(self):
        output = run_pytest("""
            def test_it(skiff_explore):
                skiff_explore(scenario, controller=copies)
            """, variables="SKIFF_REPLAY=flood:1")
        self.assertIn("flood", output)
        self.assertIn("1 failed", output)


class ExploreTest(unittest.TestCase):
    IDLE = skiff.Controller("idle", "configmaps", lambda *_: None)

    def test_bad_arguments_are_rejected(self):
        for arguments, error, message in (
                ({}, TypeError, "either a controller or a program"),
                ({"controller": self.IDLE, "program": "true"}, TypeError, "either"),
                ({"controller": lambda: None}, TypeError, "expected a Controller"),
                ({"program": []}, ValueError, "empty"),
                ({"controller": self.IDLE, "faults": "crash"}, TypeError, "a list of names"),
                ({"controller": self.IDLE, "faults": []}, ValueError, "at least one"),
                ({"controller": self.IDLE, "faults": ["flood"]}, skiff.InvalidError, "flood")):
            with self.subTest(message), self.assertRaisesRegex(error, message):
                explore(lambda cluster: None, **arguments)

    def test_an_undisturbed_failure_is_raised(self):
        with self.assertRaisesRegex(skiff.NotFoundError, "absent"):
            explore(lambda cluster: cluster.get("configmaps", "absent"), controller=self.IDLE)

    def test_a_program_that_exits_is_reported_with_its_output(self):
        with contextlib.redirect_stderr(io.StringIO()) as stderr, \
                self.assertRaisesRegex(RuntimeError, "exited with status 3"):
            explore(lambda cluster: None, program="echo bad flag; exit 3")
        self.assertIn("bad flag", stderr.getvalue())

    def test_the_children_of_a_program_end_with_a_killed_test(self):
        record = Path(support.temporary_directory(self.addCleanup), "pid")
        program = f"sleep 600 & echo $! > {record}.new; mv {record}.new {record}; wait"
        source = ("import time; from skiff.exploration import explore;"
                  f"explore(lambda cluster: time.sleep(600), program={program!r})")
        with subprocess.Popen([sys.executable, "-B", "-c", source], cwd=HERE) as test:
            try:
                support.eventually(record.exists)
                pid = int(record.read_text())
                self.assertTrue(is_running(pid))
            finally:
                test.kill()
        support.eventually(lambda: is_running(pid), False)


if __name__ == "__main__":
    support.main()
