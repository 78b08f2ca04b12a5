"""`skiff test explore` with a program that knows nothing of it: a shell script."""

import json
import os
import signal
import subprocess
import unittest

from api_client import has_ended
from support import SKIFF, eventually, main, temporary_directory

# Creates the ConfigMaps a and b, and then idles. With the bug, it takes a to mean that b exists.
PROGRAM = """
create() {
  echo "{apiVersion: v1, kind: ConfigMap, metadata: {name: $1}}" | "$SKIFF" apply -f -
}
if [ "$1" != bug ] || ! "$SKIFF" get configmap a; then create a && create b || exit; fi
exec sleep 600
"""
QUICK = ["--quiet-period", "50ms", "--patience", "100ms"]


class ExploreTest(unittest.TestCase):
    def setUp(self):
        self.directory = temporary_directory(self.addCleanup)
        (self.directory / "program.sh").write_text(PROGRAM)

    def run_command(self, command):
        return subprocess.run(command, cwd=self.directory, capture_output=True, text=True,
                              check=False)

    def explore(self, program, *options, scenario="true", retry="100ms"):
        return self.run_command([SKIFF, "test", "explore", "--program", program, "--scenario",
                                 scenario, "--retry-period", retry, *QUICK, *options])

    def test_a_bug_is_reported_and_replayed(self):
        done = self.explore("sh program.sh bug", "--faults", "crash", "--budget", "10m")
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertEqual(done.stderr.splitlines(), ["[1/4] undisturbed", "[2/4] undisturbed",
                                                    "[3/4] crash:1: different",
                                                    "[4/4] crash:2: same"])
        for text in ["FAIL crash:1: the client crashes after write 1",
                     "write 1: create configmaps default/a (201)",
                     "configmaps default/b: is missing", "Explored 2 of 2 points"]:
            self.assertIn(text, done.stdout)
        command = done.stdout.split("Replay: ")[1].splitlines()[0]
        again = self.run_command(["sh", "-c", command + " --json"])
        self.assertEqual(again.returncode, 1, again.stderr)
        findings = json.loads(again.stdout)["findings"]
        self.assertEqual([finding["differences"] for finding in findings],
                         [["configmaps default/b: is missing"]])

    def test_a_program_that_exits_at_an_error_is_restarted(self):
        done = self.explore("sh program.sh", "--faults", "lost-reply", retry="500ms")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertIn(": 2 same.", done.stdout)

    def test_the_token_volume_of_a_pod_is_no_finding(self):
        # After the crash, one more object is created, so the pod gets other random numbers.
        (self.directory / "pod.sh").write_text("""
echo '{apiVersion: v1, kind: Secret, metadata: {name: a'$$'}}' | "$SKIFF" apply -f -
echo '{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{name: a, image: a}]}}' |
  "$SKIFF" apply -f -
exec sleep 600""")
        done = self.explore("sh pod.sh", "--replay", "crash:1", "--ignore", "secrets",
                            scenario='until "$SKIFF" get pod a; do sleep 0.1; done')
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertNotIn("Ignored", done.stdout)

    def test_the_budget_is_reported(self):
        report = json.loads(self.explore("sh program.sh", "--budget", "1ms", "--json").stdout)
        self.assertEqual((report["complete"], report["explored"], report["points"]), (False, 1, 4))
        self.assertIn("3 points were not explored", report["summary"])

    def test_what_cannot_be_explored_is_an_error(self):
        for done, message in [
                (self.explore("echo broken; exit 3"), "status 3; its output ends with:\nbroken"),
                (self.explore("sh program.sh", scenario="exit 4"), "scenario exited with status 4"),
                (self.explore("sleep 600", "--start-timeout", "0"), "nothing to explore"),
                (self.explore("sh program.sh", "--faults", "missed-event"), "none of the chosen"),
                (self.explore("true", "--replay", "crash"), "is not crash:N"),
                (self.explore("true", "--budget", "soon"), "--budget")]:
            self.assertEqual((done.returncode, done.stdout), (2, ""))
            self.assertIn(message, done.stderr)

    def test_the_program_ends_with_a_killed_explorer(self):
        file = self.directory / "pid"
        with subprocess.Popen([SKIFF, "test", "explore", "--scenario", "true", "--program",
                               "sleep 600 & echo $! > pid; wait"], cwd=self.directory,
                              env={**os.environ, "TMPDIR": str(self.directory)}) as explorer:
            pid = eventually(lambda: file.exists() and file.read_text().strip())
            explorer.send_signal(signal.SIGKILL)
        eventually(lambda: has_ended(pid))


if __name__ == "__main__":
    main()
