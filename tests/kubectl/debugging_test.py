"""`skiff run` and `skiff describe` with real containers."""

import json
import signal
import subprocess

from support import SKIFF, image
from support.kubectl import SOON, KubectlTest, Terminal, eventually, main

RUN = ("run", "--image", image.IMAGE)


class Debugging(KubectlTest):
    def skiff(self, *words, given="", code=0):
        done = subprocess.run([SKIFF, *words], env=self.environment, input=given, text=True,
                              capture_output=True, timeout=2 * SOON, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stdout, done.stderr

    def assert_deleted(self, name):
        self.skiff("wait", f"pod/{name}", "--for=delete")

    def test_run_returns_the_output_and_the_exit_code(self):
        out, err = self.skiff(*RUN, "once", "--attach", "--rm", "--env", "A=b,c", "--",
                              "sh", "-c", "echo $A; exit 3", code=3)
        self.assertEqual((out, err), ("b,c\n", "pod/once deleted\n"))
        self.assert_deleted("once")
        piped = self.skiff(*RUN, "pipe", "-iq", "--rm", "--", "tr", "a", "b", given="aa\n")
        self.assertEqual(piped, ("bb\n", ""))
        self.skiff(*RUN, "fast", "-i", "--rm", "--", "sh", "-c", "exit 4", code=4)
        _, err = self.skiff(*RUN, "none", "--attach", "--rm", "--", "no", code=128)
        self.assertIn("StartError", err)
        _, err = self.skiff("run", "bad", "--image=A B", "-i", "--rm", code=1)
        self.assertIn("InvalidImageName", err)
        self.assertIn("--rm needs", self.skiff(*RUN, "p", "--rm", code=1)[1])
        self.assertIn("NAME=VALUE", self.skiff(*RUN, "p", "--env", "A", code=1)[1])

    def test_run_with_a_terminal(self):
        terminal = Terminal([SKIFF, *RUN, "shell", "-it", "--rm", "--", "sh"], self.environment)
        terminal.read("pressing enter")
        terminal.type("tty; exit 5\n")
        self.assertEqual(terminal.end(), 5)
        self.assertIn("/dev/pts/", terminal.said)
        self.assert_deleted("shell")

    def test_an_interrupted_run_deletes_its_pod(self):
        with subprocess.Popen([SKIFF, *RUN, "long", "--attach", "--rm", "--", "sh", "-c",
                               "trap exit TERM; echo up; sleep 999 & wait"],
                              env=self.environment, stdout=subprocess.PIPE) as run:
            self.assertEqual(run.stdout.readline(), b"up\n")
            run.terminate()
            self.assertEqual(run.wait(SOON), 128 + signal.SIGTERM)
        self.assert_deleted("long")

    def test_describe_explains_a_job_that_is_stuck(self):
        pod = image.pod("", initContainers=[{"name": "first", "image": image.IMAGE, "command": [
            "sh", "-c", "echo -e 'done\\033[2J' >/dev/termination-log"]}])["spec"]
        pod["containers"][0].update(resources={"requests": {"cpu": "150m"}},
                                    envFrom=[{"secretRef": {"name": "absent"}}])
        self.skiff("apply", "-f", "-", given=json.dumps({
            "apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "stuck"},
            "spec": {"template": {"spec": pod}}}))
        eventually(lambda: "Pod Warnings" in self.skiff("describe", "job/stuck")[0])
        eventually(lambda: "CreateContainerConfigError" in self.skiff("describe", "job/stuck")[0])
        self.assertRegex(self.skiff("describe", "job", "stuck")[0], (
            r'(?s)Pods:.*stuck-.*Events:.*SuccessfulCreate.*Pod Warnings:.*"absent" not found'))
        self.assertRegex(self.skiff("describe", "pod", "stuck")[0], (
            r"(?s)Controlled By: +Job/stuck.*first:.*State: +Terminated.*Exit Code: +0"
            r".*done\\x1b\[2J.*main:.*State: +Waiting.*cpu=150m.*Conditions:"
            r".*Events:.*Scheduled.*Warning +Failed"))
        self.assertNotIn("Events:", self.skiff("describe", "pods", "--show-events=false")[0])
        self.assertRegex(self.skiff("describe", "nodes")[0],
                         r"(?s)Ready +True.*default/stuck-.*Allocated Resources:.*cpu +150m")

    def test_describe_any_kind_without_the_values_of_secrets(self):
        self.skiff("apply", "-f", "-", given="{apiVersion: v1, kind: Secret, metadata: {name: s}, "
                                             "stringData: {password: hunter2}}")
        out, err = self.skiff("describe", "secret/s", "cm/absent", "clusterrole/view", code=1)
        self.assertRegex(out, r"(?s)password: +7 bytes.*Name: +view.*Verbs: +get")
        self.assertNotRegex(out, "hunter2|aHVudGVyMg")
        self.assertIn('"absent" not found', err)


if __name__ == "__main__":
    main()
