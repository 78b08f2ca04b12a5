"""Helm and kubectl against `skiff dev`, with manifests that have no annotations for Skiff."""

import base64
import datetime
import json
import os
import pathlib
import subprocess
import time
import unittest

import support
from support.dev_cluster import DevCluster

CHART = str(pathlib.Path(__file__).resolve().parent / "plain_chart")
HELM = os.environ.get("HELM", "helm")
RULES = """
rules:
  - {match: {image: example.com/migrate}, set: {run-seconds: 7200}}
  - {match: {image: example.com/check}, set: {exit-code: 1}}
"""


class PlainManifests(unittest.TestCase):
    def setUp(self):
        self.directory = support.temporary_directory(self.addCleanup)

    def start(self, *options):
        self.cluster = self.enterContext(DevCluster(self.directory, options=options))

    def start_advancing(self):
        (self.directory / "rules.yaml").write_text(RULES)
        self.start("--auto-complete", "--auto-advance",
                   "--pod-rules", str(self.directory / "rules.yaml"))

    def run_tool(self, *command, text=None, code=0):
        environment = {"PATH": os.environ["PATH"], "HOME": str(self.directory),
                       "KUBECONFIG": self.cluster.kubeconfig}
        done = subprocess.run(command, env=environment, input=text, capture_output=True, text=True,
                              timeout=200, check=False)
        self.assertEqual(done.returncode, code, f"{command}: {done.stdout}{done.stderr}")
        return done.stdout + done.stderr if code else done.stdout

    def get(self, *words):
        return json.loads(self.run_tool("kubectl", "get", *words, "-o", "json"))

    def create(self, manifest):
        self.run_tool("kubectl", "create", "-f", "-", text=json.dumps(manifest))

    def test_a_chart_is_installed_tested_and_removed(self):
        self.start("--auto-complete")
        self.run_tool(HELM, "install", "shop", CHART, "--wait", "--timeout", "120s")
        self.assertEqual(self.get("statefulset", "db")["status"]["readyReplicas"], 2)
        pod = self.get("pods", "-l", "app=web")["items"][0]
        self.assertEqual([list(one["state"]) for one in pod["status"]["initContainerStatuses"]],
                         [["terminated"], ["running"], ["terminated"]])
        self.assertIn("Succeeded", self.run_tool(HELM, "test", "shop"))
        self.run_tool(HELM, "uninstall", "shop", "--wait")
        self.assertEqual(self.get("job", "pre-delete")["status"]["succeeded"], 1)

    def test_helm_does_not_wait_for_hours_and_rules_fail_its_test(self):
        self.start_advancing()
        self.run_tool(HELM, "install", "shop", CHART, "--set", "delay=240", "--wait",
                      "--timeout", "120s")
        self.assertEqual(self.get("deployment", "web")["status"]["availableReplicas"], 2)
        status = self.get("job", "post-install")["status"]
        began, ended = (datetime.datetime.fromisoformat(status[key])
                        for key in ("startTime", "completionTime"))
        self.assertGreaterEqual((ended - began).total_seconds(), 7200)
        self.assertIn("Failed", self.run_tool(HELM, "test", "shop", code=1))

    def test_a_jump_does_not_expire_credentials(self):
        self.start_advancing()
        before = self.run_tool("kubectl", "create", "token", "default", "--duration", "10m")
        self.run_tool("kubectl", "create", "job", "slow", "--image", "example.com/migrate")
        self.run_tool("kubectl", "wait", "job/slow", "--for=condition=Complete", "--timeout=120s")
        after = self.run_tool("kubectl", "create", "token", "default", "--duration", "10m")
        anonymous = ["kubectl", "--kubeconfig", os.devnull, "--server", self.cluster.url,
                     "--insecure-skip-tls-verify", "auth", "whoami"]
        for token in (before, after):
            self.assertIn("system:serviceaccount:default:default",
                          self.run_tool(*anonymous, "--token", token.strip()))
        claims = json.loads(base64.urlsafe_b64decode(after.split(".")[1] + "=="))
        self.assertLessEqual(claims["nbf"], time.time())

        key, certificate = self.directory / "key.pem", self.directory / "certificate.pem"
        request = self.run_tool("openssl", "req", "-new", "-newkey", "ed25519", "-nodes",
                                "-keyout", str(key), "-subj", "/CN=robot")
        self.create({"apiVersion": "certificates.k8s.io/v1", "kind": "CertificateSigningRequest",
                     "metadata": {"name": "robot"},
                     "spec": {"request": base64.b64encode(request.encode()).decode(),
                              "signerName": "kubernetes.io/kube-apiserver-client",
                              "expirationSeconds": 600, "usages": ["client auth"]}})
        self.run_tool("kubectl", "certificate", "approve", "robot")
        signed = support.eventually(lambda: self.get("csr", "robot")["status"].get("certificate"))
        certificate.write_bytes(base64.b64decode(signed))
        self.assertIn("robot", self.run_tool(*anonymous, "--client-key", str(key),
                                             "--client-certificate", str(certificate)))


if __name__ == "__main__":
    support.require(HELM, "kubectl", "openssl")
    support.main()
