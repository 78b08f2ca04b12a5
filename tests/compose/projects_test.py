"""The projects in projects/ run in real containers."""

import os
import pathlib
import select
import shutil
import signal
import subprocess
import unittest
import urllib.request

from support import SKIFF, hosts, image
from support.hosts import eventually
from support.real_cluster import Cluster

PROJECTS = pathlib.Path(__file__).resolve().parent / "projects"


def fetch(port):
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/", timeout=2) as response:
            return response.read().decode()
    except OSError:
        return ""


class Projects(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(hosts.Namespace(), cls.addClassCleanup)
        cls.environment = dict(os.environ, HOME=str(cls.cluster.directory), CUSTOMER="Ada",
                               IMAGE=image.IMAGE)
        cls.environment.pop("KUBECONFIG", None)

    def compose(self, project, *words, fails=False, **variables):
        done = subprocess.run([SKIFF, "compose", "-f", PROJECTS / project / "compose.yaml", *words],
                              env=self.environment | variables, text=True, capture_output=True,
                              check=False)
        self.assertEqual(done.returncode, int(fails), done.stderr)
        return done.stderr if fails else done.stdout

    def pods(self, project):
        return [line.split()[:2] for line in self.compose(project, "ps").splitlines()[1:]]

    def log_requests(self):
        """How many requests for logs the server has answered."""
        return sum(float(line.split()[-1])
                   for line in self.cluster.call("GET", "/metrics").splitlines()
                   if line.startswith("apiserver_request_total{") and 'subresource="log"' in line)

    def test_shop(self):
        self.compose("shop", "up", "-d")
        eventually(lambda: fetch(8080), "hello Ada\n")
        listed = self.compose("shop", "ps")
        for line in r"back +running \(healthy\)", r"running +127.0.0.1:8080->80", r"exited \(0\)":
            self.assertRegex(listed, line)
        self.assertEqual(self.compose("shop", "logs", "seed"), "seed | hello Ada\n")
        self.assertEqual(self.compose("shop", "logs", "--tail", "0", "seed"), "")

        # The later polls of -f do not print the old line either: the first line is a new one.
        earlier = self.log_requests()
        follower = self.enterContext(subprocess.Popen(
            [SKIFF, "compose", "-f", PROJECTS / "shop" / "compose.yaml", "logs", "-f", "--tail",
             "0", "seed"], env=self.environment, text=True, stdout=subprocess.PIPE))
        self.addCleanup(follower.kill)
        eventually(lambda: self.log_requests() >= earlier + 2)

        # Only the service that has changed is replaced, and the volume keeps its data.
        before = {service: name for name, service in self.pods("shop")}
        self.compose("shop", "up", "-d", PORT="8090", CUSTOMER="Bob")
        eventually(lambda: fetch(8090), "hello Ada\nhello Bob\n")
        self.assertIn([before["back"], "back"], self.pods("shop"))
        self.assertTrue(select.select([follower.stdout], [], [], hosts.PATIENCE)[0])
        self.assertEqual(follower.stdout.readline(), "seed | hello Bob\n")
        follower.kill()

        claims = "/api/v1/namespaces/shop/persistentvolumeclaims"
        self.compose("shop", "down")
        self.assertEqual(self.pods("shop"), [])
        self.assertEqual(len(self.cluster.call("GET", claims)["items"]), 1)
        self.assertIn("cannot start back: service seed is waiting (ImagePullBackOff",
                      self.compose("shop", "up", "-d", IMAGE="127.0.0.1:9/absent", fails=True))
        external = self.cluster.directory / "external.yaml"
        external.write_text("volumes: {data: {external: true}}")
        self.compose("shop", "-f", external, "down", "-v")
        self.assertEqual(len(self.cluster.call("GET", claims)["items"]), 1)
        self.compose("shop", "down", "-v")
        self.assertEqual(self.cluster.call("GET", claims)["items"], [])

    def test_built(self):
        project = self.cluster.directory / "built"
        shutil.copytree(PROJECTS / "built", project)
        shutil.copy("/bin/busybox", project)
        builder = {"PATH": "/nowhere"}  # Skiff needs no other.
        self.assertIn("app | one\napp | from the image\napp | from the image\n",
                      self.compose(project, "up", **builder))
        self.assertIn("app | two\n", self.compose(project, "up", "--build", WORD="two", **builder))
        override = project / "override.yaml"
        override.write_text("""
secrets: {word: {environment: SECRET}}
services:
  app:
    build:
      secrets: [{source: word, target: given}]
      dockerfile_inline: |
        FROM localhost/built-app
        RUN --mount=type=secret,id=given,env=GIVEN echo $$GIVEN > /given
        CMD ["sh", "-c", "cat /given"]
""")
        self.assertIn("app | three\n",
                      self.compose(project, "-f", override, "up", "--build", SECRET="three",
                                   **builder))
        override.write_text("services: {app: {image: 127.0.0.1:9/absent, build: ./absent}}")
        for words, pulls in (["up", "-d"], True), (["up", "-d", "--build"], False):
            printed = self.compose(project, "-f", override, *words, fails=True, **builder)
            self.assertIn("the build context", printed)
            self.assertEqual("it is pulled instead" in printed, pulls)
        override.write_text(
            "services: {app: {image: 127.0.0.1:9/absent, build: {dockerfile_inline: FORM x}}}")
        self.assertNotIn("pulled instead",
                         self.compose(project, "-f", override, "up", "-d", fails=True, **builder))
        self.compose(project, "down")

    def test_tiers(self):
        def ask(service, name):
            pod = next(pod for pod, its in self.pods("tiers") if its == service)
            return subprocess.run(
                ["kubectl", "--kubeconfig", self.cluster.directory / "kubeconfig", "exec", "-n",
                 "tiers", pod, "--", "sh", "-c", f"timeout 1 wget -qO- http://{name}/"],
                env=self.environment, text=True, capture_output=True, check=False).stdout

        attached = self.enterContext(subprocess.Popen(
            [SKIFF, "compose", "up"], cwd=PROJECTS / "tiers", env=self.environment, text=True,
            stdout=subprocess.PIPE))
        self.addCleanup(attached.kill)
        self.assertIn("ready in namespace tiers\n", attached.stdout)
        eventually(lambda: sorted(its for _, its in self.pods("tiers")),
                   ["api", "api", "db", "proxy"])
        eventually(lambda: ask("proxy", "api").startswith("api-"))
        eventually(lambda: ask("api", "database").startswith("db-"))
        self.assertEqual(ask("proxy", "db"), "")
        eventually(lambda: fetch(8081).startswith("api-"))
        attached.send_signal(signal.SIGINT)
        self.assertEqual(attached.wait(hosts.PATIENCE), 0)
        self.assertEqual(self.pods("tiers"), [])


if __name__ == "__main__":
    hosts.main()
