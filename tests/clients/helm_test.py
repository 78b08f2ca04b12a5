"""Helm against `skiff dev`: the life of a release of chart/, which has a definition of a custom
resource, hooks and a test.

HELM is the program, if it is not the one in the PATH. fetch.sh installs Helm and kubectl.
"""

import json
import os
import pathlib
import subprocess
import tempfile
import unittest

from support import require
from support.dev_cluster import DevCluster

HERE = pathlib.Path(__file__).resolve().parent
HELM = os.environ.get("HELM", "helm")


class Releases(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="skiff-helm-"))
        cluster = cls.enterClassContext(DevCluster(directory))
        cls.environment = {"PATH": os.environ["PATH"], "HOME": directory,
                           "KUBECONFIG": cluster.kubeconfig}

    def run_tool(self, *command):
        return subprocess.run(command, env=self.environment, capture_output=True, text=True,
                              timeout=120, check=False)

    def helm(self, *words):
        said = self.run_tool(HELM, *words)
        self.assertEqual(said.returncode, 0, f"helm {' '.join(words)}: {said.stdout}{said.stderr}")
        return said.stdout

    def refused(self, *words):
        said = self.run_tool(HELM, *words)
        self.assertNotEqual(said.returncode, 0, f"helm {' '.join(words)}: {said.stdout}")
        return said.stderr

    def status(self, name):
        return json.loads(self.helm("status", name, "-o", "json"))

    def stored(self, kind, name, path):
        said = self.run_tool("kubectl", "get", kind, name, "-o", f"jsonpath={{{path}}}")
        return said.stdout if said.returncode == 0 else None

    def test_life_of_a_release(self):
        chart = str(HERE / "chart")
        self.helm("install", "greeter", chart, "--wait", "--timeout", "60s")
        self.assertEqual(self.status("greeter")["info"]["status"], "deployed")
        self.assertEqual(self.stored("deployment", "greeter", ".status.readyReplicas"), "2")
        self.assertEqual(self.stored("greeting", "greeter", ".spec.text"), "hello")
        self.assertEqual(self.stored("job", "greeter-pre-install", ".status.succeeded"), "1")
        self.assertIn("Succeeded", self.helm("test", "greeter"))

        self.helm("upgrade", "greeter", chart, "--set", "greeting=hi,replicas=3", "--wait")
        self.assertEqual(self.stored("configmap", "greeter-words", ".data.greeting"), "hi")
        self.assertEqual(self.stored("deployment", "greeter", ".status.readyReplicas"), "3")
        self.assertIn('"greeting":"hi"', self.helm("get", "values", "greeter", "-o", "json"))

        # The server refuses a part of it: what was there is put back.
        refused = self.refused("upgrade", "greeter", chart, "--set", "greeting=", "--atomic")
        self.assertIn("spec.text", refused)
        self.assertEqual(self.stored("greeting", "greeter", ".spec.text"), "hi")

        self.helm("rollback", "greeter", "1", "--wait")
        self.assertEqual(self.stored("greeting", "greeter", ".spec.text"), "hello")
        self.assertEqual(self.stored("deployment", "greeter", ".spec.replicas"), "2")
        history = json.loads(self.helm("history", "greeter", "-o", "json"))
        self.assertEqual([r["status"] for r in history][-1], "deployed")

        self.helm("uninstall", "greeter", "--wait")
        self.assertEqual(json.loads(self.helm("list", "-o", "json")), [])
        self.assertIsNone(self.stored("deployment", "greeter", ".metadata.name"))
        self.assertEqual(self.stored("job", "greeter-post-delete", ".status.succeeded"), "1")

    def test_what_would_be_installed_is_asked_of_the_server(self):
        chart = str(HERE / "chart")
        said = self.helm("install", "trial", chart, "--dry-run=server", "--skip-crds")
        self.assertIn("kind: Deployment", said)
        self.assertIsNone(self.stored("deployment", "trial", ".metadata.name"))


if __name__ == "__main__":
    require(HELM, "kubectl")
    unittest.main()
