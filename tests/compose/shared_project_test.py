"""Several Compose files in one project: a command removes or replaces only what its files name."""

import os
import subprocess
import unittest

from support import SKIFF, hosts, image
from support.real_cluster import Cluster

SLEEPER = f"image: '{image.IMAGE}', stop_grace_period: 0s, command: [sleep, '600']"
FILES = {
    "compose.yaml": f"""
services:
  db: {{{SLEEPER}, volumes: [orders:/o, both:/b], secrets: [key], container_name: store}}
  debug: {{{SLEEPER}, profiles: [debug], volumes: [traces:/t]}}
volumes: {{orders: , both: , traces: }}
secrets: {{key: {{content: one}}}}
""",
    "tools.yaml": f"""
services: {{lint: {{{SLEEPER}, volumes: [cache:/c, both:/b], configs: [rules]}}}}
volumes: {{cache: , both: , orders: }}
configs: {{rules: {{content: x}}}}
""",
    "name.yaml": f"services: {{other: {{{SLEEPER}, container_name: store}}}}",
    "key.yaml": f"services: {{other: {{{SLEEPER}, secrets: [key]}}}}\n"
                "secrets: {key: {content: two}}",
}


class SharedProject(unittest.TestCase):
    def compose(self, *words, code=0):
        done = subprocess.run([SKIFF, "compose", "-p", "shop", *words], cwd=self.cluster.directory,
                              env={"HOME": str(self.cluster.directory), "PATH": os.environ["PATH"]},
                              text=True, capture_output=True, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stderr

    def names(self, resource):
        group = "apis/apps" if resource == "deployments" else "api"
        listed = self.cluster.call("GET", f"/{group}/v1/namespaces/shop/{resource}?"
                                   "labelSelector=com.docker.compose.project")["items"]
        self.assertFalse([each for each in listed if "deletionTimestamp" in each["metadata"]])
        return " ".join(each["metadata"]["name"] for each in listed)

    def test_commands_leave_other_files_alone(self):
        self.cluster = Cluster(hosts.Namespace(), self.addCleanup)
        for name, text in FILES.items():
            (self.cluster.directory / name).write_text(text)
        self.compose("--profile", "debug", "up", "-d")
        self.assertIn("service db is in the project", self.compose("-f", "tools.yaml", "up", "-d"))
        self.assertIn("needs the name store, which service db has",
                      self.compose("-f", "name.yaml", "up", "-d", code=1))
        self.assertIn("service db uses Secret/key", self.compose("-f", "key.yaml", "up", code=1))

        self.assertIn("volume both is kept, because service db uses it",
                      self.compose("-f", "tools.yaml", "down", "-v"))
        self.assertEqual(self.names("deployments"), "db debug")
        self.assertEqual(self.names("services"), "db debug store")
        self.assertEqual(self.names("persistentvolumeclaims"), "both orders traces")
        self.assertEqual((self.names("secrets"), self.names("configmaps")), ("key", ""))

        # A service whose profile is not enabled is no orphan, and an orphan's volumes stay.
        self.compose("-f", "tools.yaml", "up", "-d")
        self.compose("up", "-d", "--remove-orphans")
        self.assertEqual(self.names("deployments"), "db debug")
        self.compose("-f", "tools.yaml", "up", "-d")
        self.compose("down", "-v", "--remove-orphans")
        self.assertEqual(self.names("deployments"), "debug")
        self.assertEqual(self.names("persistentvolumeclaims"), "cache traces")
        self.assertEqual((self.names("secrets"), self.names("configmaps")), ("", ""))


if __name__ == "__main__":
    hosts.main()
