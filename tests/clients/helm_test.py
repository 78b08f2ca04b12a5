"""Helm against `skiff dev`: the life of a release of chart/, which has a definition of a custom
resource, hooks and a test.

    python3 helm_test.py [DIR]
    python3 helm_test.py DIR --fetch      only installs Helm

HELM is the program, if it is not the one in the PATH. Without either, that of conda-forge is
installed in DIR, once; where that is out of reach, the test is skipped.
"""

import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

from dev_cluster import DevCluster

SKIPPED = 77  # CTest's SKIP_RETURN_CODE
HERE = pathlib.Path(__file__).resolve().parent


def find_helm(directory):
    """The program, or why there is none to be tested."""
    if shutil.which("kubectl") is None:
        return None, "there is no kubectl in the PATH, which looks at what Helm made"
    found = shutil.which(os.environ.get("HELM", "helm"))
    if found is not None or directory is None:
        return found, "there is no helm in the PATH"
    helm = pathlib.Path(directory, "bin", "helm").resolve()
    if not helm.exists():
        command = ["micromamba", "create", "--yes", "--quiet", "--prefix", directory, "--channel",
                   "conda-forge", "kubernetes-helm"]
        if shutil.which(command[0]) is None:
            return None, "there is no helm in the PATH, and no micromamba to install it"
        said = subprocess.run(command, capture_output=True, text=True, check=False)
        if said.returncode != 0:
            return None, f"{' '.join(command)}: {(said.stdout + said.stderr).strip()[-300:]}"
    return str(helm), None


HELM, WHY_NOT = find_helm(sys.argv.pop(1) if len(sys.argv) > 1 else None)
if sys.argv[1:] == ["--fetch"]:
    sys.exit(WHY_NOT if HELM is None else 0)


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
    if HELM is None:
        print(f"SKIPPED: nothing shows that Helm works with Skiff: {WHY_NOT}")
        sys.exit(SKIPPED)
    unittest.main()
