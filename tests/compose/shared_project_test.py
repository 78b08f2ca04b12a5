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
    "one.yaml": f"""
services: {{my_db: {{{SLEEPER}, volumes: [db_data:/d], secrets: [a, b, c, d], configs: [e, f, g]}}}}
volumes: {{db_data: }}
secrets: {{a: &text {{content: x}}, b: *text, c: *text, d: *text}}
configs: {{e: *text, f: *text, g: *text}}
""",
    "volume.yaml": f"services: {{other: {{{SLEEPER}, volumes: [db-data:/d]}}}}\n"
                   "volumes: {db-data: }",
    "service.yaml": f"services: {{my-db: {{{SLEEPER}}}}}",
    "profile.yaml": f"services: {{my-db: {{{SLEEPER}}}, my_db: {{{SLEEPER}, profiles: [a]}}}}",
    "name.yaml": f"services: {{other: {{{SLEEPER}, container_name: store}}}}",
    "key.yaml": f"services: {{other: {{{SLEEPER}, secrets: [key]}}}}\n"
                "secrets: {key: {content: two}}",
}


class SharedProject(unittest.TestCase):
    def compose(self, *words, code=0, project="shop"):
        done = subprocess.run([SKIFF, "compose", "-p", project, *words],
                              cwd=self.cluster.directory,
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

    def setUp(self):
        self.cluster = Cluster(hosts.Namespace(), self.addCleanup)
        for name, text in FILES.items():
            (self.cluster.directory / name).write_text(text)

    def test_similar_names_and_other_users(self):
        self.compose("-f", "one.yaml", "up", "-d")
        # An earlier version did not record the volume's name.
        self.cluster.call("PATCH", "/api/v1/namespaces/shop/persistentvolumeclaims/db-data",
                          {"metadata": {"annotations": {"skiff.dev/compose-name": None}}})
        self.compose("-f", "one.yaml", "up", "-d")
        self.assertIn("needs the name my-db, which service my_db has",
                      self.compose("-f", "service.yaml", "up", "-d", code=1))
        self.compose("-f", "service.yaml", "down")
        self.assertEqual(self.names("deployments"), "my-db")

        pod = image.pod("user", "true", nodeSelector={"no": "node"}, volumes=[
            {"name": "all", "projected": {"sources": [{"secret": {"name": "a"}},
                                                      {"configMap": {"name": "e"}}]}}])
        pod["spec"]["containers"][0]["env"] = [
            {"name": "B", "valueFrom": {"secretKeyRef": {"name": "b", "key": "content"}}}]
        self.cluster.call("POST", "/api/v1/namespaces/shop/pods", pod)
        later = image.pod("later", "true")["spec"]
        later["containers"][0]["envFrom"] = [{"secretRef": {"name": "c"}},
                                             {"configMapRef": {"name": "f"}}]
        self.cluster.call("POST", "/apis/batch/v1/namespaces/shop/cronjobs", {
            "metadata": {"name": "later"},
            "spec": {"schedule": "@yearly", "suspend": True,
                     "jobTemplate": {"spec": {"template": {"spec": later}}}}})
        self.compose("-f", "one.yaml", "down")
        self.assertEqual((self.names("secrets"), self.names("configmaps")), ("a b c", "e f"))

        self.assertIn("which holds the volume shop_db_data",
                      self.compose("-f", "volume.yaml", "up", "-d", code=1))
        self.assertIn("claim db-data is kept", self.compose("-f", "volume.yaml", "down", "-v"))
        self.assertEqual(self.names("persistentvolumeclaims"), "db-data")
        self.compose("-f", "one.yaml", "down", "-v")
        self.assertEqual(self.names("persistentvolumeclaims"), "")

    def test_a_claim_that_records_no_names(self):
        def forget():
            self.cluster.call("PATCH", "/api/v1/namespaces/shop/persistentvolumeclaims/db-data", {
                "metadata": {"annotations": {"skiff.dev/compose-name": None,
                                             "skiff.dev/compose-project": None}}})
        self.compose("-f", "one.yaml", "up", "-d")
        forget()
        self.assertIn("may hold another volume of service my-db",
                      self.compose("-f", "volume.yaml", "up", "-d", code=1))
        self.assertIn("claim db-data is kept",
                      self.compose("-f", "volume.yaml", "down", "-v", "--remove-orphans"))
        self.assertEqual(self.names("persistentvolumeclaims"), "db-data")
        self.compose("-f", "one.yaml", "up", "-d")
        forget()
        self.compose("-f", "one.yaml", "down")
        self.assertIn("holds the volume shop_db_data",
                      self.compose("-f", "volume.yaml", "down", "-v"))
        self.compose("-f", "one.yaml", "down", "-v")
        self.assertEqual(self.names("persistentvolumeclaims"), "")

    def test_similar_names_of_projects_and_of_disabled_services(self):
        self.compose("-f", "one.yaml", "up", "-d")
        self.compose("-f", "profile.yaml", "down", "--remove-orphans")
        self.assertIn("project shop_ needs the name shop, which project shop has",
                      self.compose("-f", "one.yaml", "up", "-d", project="shop_", code=1))
        self.assertEqual(self.names("deployments"), "my-db")
        self.compose("-f", "one.yaml", "down", project="Shop")
        self.compose("-f", "one.yaml", "down", "-v", project="shop_", code=1)
        self.assertEqual(self.names("persistentvolumeclaims"), "db-data")

    def test_commands_leave_other_files_alone(self):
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
