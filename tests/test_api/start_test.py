"""`skiff test start` and `skiff test run`: what they hand over, and when they end."""

import json
import os
import pathlib
import signal
import subprocess
import unittest

from api_client import MAPS, Api, has_ended, start
from support import SKIFF, eventually, main, temporary_directory

CRD = """{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition,
metadata: {name: widgets.example.com},
spec: {group: example.com, scope: Namespaced, names: {plural: widgets, kind: Widget},
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}}
"""
DEPLOYMENT = {"metadata": {"name": "web"}, "spec": {
    "selector": {"matchLabels": {"app": "web"}},
    "template": {"metadata": {"labels": {"app": "web"}},
                 "spec": {"containers": [{"name": "web", "image": "web"}]}}}}


class StartTest(unittest.TestCase):
    def setUp(self):
        self.directory = temporary_directory(self.addCleanup)
        self.environment = {**os.environ, "TMPDIR": str(self.directory),
                            "HOME": str(self.directory)}

    def skiff(self, *words):
        return subprocess.run([SKIFF, "test", *words], env=self.environment, capture_output=True,
                              text=True, check=False)

    def test_it_ends_with_its_input_and_leaves_no_files(self):
        with subprocess.Popen([SKIFF, "test", "start", "--watch-stdin"], env=self.environment,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
            config = json.loads(process.stdout.read())
            self.assertEqual(pathlib.Path(config["kubeconfigPath"]).read_text(),
                             config["kubeconfig"])
            self.assertEqual(len(Api(config).ok("GET", "/api/v1/nodes")["items"]), 1)
        self.assertEqual((process.returncode, os.listdir(self.directory)), (0, []))

    def test_it_ends_with_a_killed_process_group(self):
        with subprocess.Popen(["sh", "-c", '"$0" test start & wait', SKIFF], env=self.environment,
                              stdout=subprocess.PIPE, start_new_session=True) as test:
            pid = json.loads(test.stdout.readline())["pid"]
            os.killpg(test.pid, signal.SIGKILL)
        eventually(lambda: has_ended(pid))
        self.assertEqual(os.listdir(self.directory), [])

    def test_it_ends_with_the_named_process(self):
        with subprocess.Popen(["sleep", "600"]) as test, subprocess.Popen(
                [SKIFF, "test", "start", "--parent", str(test.pid)],
                stdout=subprocess.PIPE) as process:
            self.assertIn(b"kubeconfig", process.stdout.readline())
            test.kill()
            self.assertEqual(process.wait(60), 0)

    def test_garbage_is_collected_without_workload_controllers(self):
        (self.directory / "crd.yaml").write_text(CRD)
        api = start(self.addCleanup, "--no-workload-controllers", "-f", self.directory)
        api.ok("GET", "/apis/example.com/v1/widgets")
        deployments = "/apis/apps/v1/namespaces/default/deployments"
        uid = api.ok("POST", deployments, DEPLOYMENT)["metadata"]["uid"]
        api.ok("POST", MAPS, {"metadata": {"name": "child", "ownerReferences": [
            {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web", "uid": uid}]}})
        api.control("/settle")
        self.assertEqual(api.ok("GET", "/apis/apps/v1/replicasets")["items"], [])
        api.ok("DELETE", deployments + "/web")
        eventually(lambda: api.call("GET", MAPS + "/child")[0], 404)

    def test_run_returns_the_status_of_its_command(self):
        done = self.skiff("run", "--nodes", "2", "--", "sh", "-c",
                          '"$SKIFF" get nodes -o name; exit 7')
        self.assertEqual((done.returncode, done.stdout), (7, "node/node-0\nnode/node-1\n"))
        self.assertEqual(os.listdir(self.directory), [])

    def test_bad_options_are_errors(self):
        for words, message in [(["start", "--controllers-off", "x"], '"x" is not one of'),
                               (["start", "-f", "/absent.yaml"], "/absent.yaml"),
                               (["run"], "no command was given"),
                               (["run", "--", "/absent"], "cannot run /absent")]:
            done = self.skiff(*words)
            self.assertEqual((done.returncode, done.stdout), (1, ""))
            self.assertIn(message, done.stderr)
        self.assertEqual(os.listdir(self.directory), [])


if __name__ == "__main__":
    main()
