"""Servers that share an etcd with client certificates: election, workloads and snapshots."""

import os
import subprocess
import unittest

from etcd_members import MAPS, Etcd, config_map, leader_of, make_certificate
from support import SKIFF, eventually, temporary_directory
from support.machines import PODS, Api, Server, simulated_worker

DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"


def deployment(name, replicas, padding=""):
    template = {"metadata": {"labels": {"app": name}, "annotations": {"padding": padding}},
                "spec": {"containers": [{"name": "main", "image": "app"}]}}
    return {"metadata": {"name": name},
            "spec": {"replicas": replicas, "selector": {"matchLabels": {"app": name}},
                     "template": template}}


def available(server, name):
    return server.api.get(f"{DEPLOYMENTS}/{name}")["status"].get("availableReplicas")


class Servers(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.directory = temporary_directory(cls.addClassCleanup)
        cls.etcd = Etcd(cls.directory, cls.addClassCleanup, tls=True)

    def server(self, name, *flags):
        """A server of this test's own cluster."""
        return self.etcd.server(name, self.addCleanup, "--datastore-prefix", f"/{self.id()}",
                                *flags)

    def test_servers_share_objects_and_one_runs_the_controllers(self):
        first = self.server("a", "--service-cidr", "10.77.0.0/16").start()
        second = self.server("b").start()
        self.assertEqual(leader_of(second), "a")
        service = Api(second.address, first.admin_pem).get(
            "/api/v1/namespaces/default/services/kubernetes")
        self.assertEqual(service["spec"]["clusterIP"], "10.77.0.1")
        worker = simulated_worker(self.directory, "worker", self.addCleanup, "127.0.0.2")
        worker.start("--server", f"https://{first.address}", "--token", second.token())
        second.api.call("POST", DEPLOYMENTS, deployment("web", 2))
        eventually(lambda: available(first, "web"), 2)
        self.assertRegex(second.skiff("member", "list"), r"a +leader")

        first.stop()
        eventually(lambda: leader_of(second), "b")
        second.api.call("PATCH", f"{DEPLOYMENTS}/web", {"spec": {"replicas": 3}})
        eventually(lambda: available(second, "web"), 3)

    def test_plans_beyond_the_limits_of_one_etcd_transaction(self):
        server = self.server("large").start()
        server.api.call("POST", DEPLOYMENTS, deployment("many", 300, "x" * 6000))

        def count():
            answer = server.api.get(f"{PODS}?limit=1")
            return len(answer["items"]) + answer["metadata"].get("remainingItemCount", 0)

        eventually(count, 300)
        server.api.call("DELETE", f"{DEPLOYMENTS}/many")
        eventually(count, 0)
        status, answer = server.api.ask("POST", PODS, {
            "metadata": {"name": "huge"},
            "spec": {"containers": [{"name": "main", "image": "app", "args": ["x" * 2_000_000]}]}})
        self.assertEqual(status, 413)
        self.assertIn("--max-request-bytes", answer["message"])

    def test_a_snapshot_moves_a_cluster_to_etcd_and_back(self):
        def restore(*flags):
            return subprocess.run([SKIFF, "snapshot", "restore", file, *flags], text=True,
                                  capture_output=True, check=False)

        file = self.directory / "moved.snapshot"
        embedded = Server(self.directory, "embedded", self.addCleanup, "--cluster-domain",
                          "moved.test").start()
        made = embedded.api.call("POST", MAPS, config_map("kept"))["metadata"]
        embedded.skiff("snapshot", "save", file)
        embedded.stop()
        self.assertIn("holds an embedded store", embedded.refusal(*self.etcd.flags))

        into_etcd = [*self.etcd.flags, "--datastore-prefix", f"/{self.id()}"]
        self.assertEqual(restore(*into_etcd).returncode, 0)
        self.assertIn("already holds a cluster", restore(*into_etcd).stderr)
        moved = self.server("moved")
        self.assertIn("created with moved.test", moved.refusal("--cluster-domain", "other.test"))
        moved.start()
        found = moved.api.get(f"{MAPS}/kept")
        self.assertEqual(found["metadata"]["uid"], made["uid"])
        self.assertGreater(int(found["metadata"]["resourceVersion"]), int(made["resourceVersion"]))
        found["data"]["value"] = "2"
        moved.api.call("PUT", f"{MAPS}/kept", found)
        moved.skiff("snapshot", "save", file)

        back = Server(self.directory, "back", self.addCleanup)
        self.assertEqual(restore("--data-dir", back.data).returncode, 0)
        self.assertEqual(back.start().api.get(f"{MAPS}/kept")["data"], {"value": "2"})

    def test_a_data_directory_stays_with_its_cluster(self):
        server = self.server("bound").start()
        twin = Server(self.directory, "bound", self.addCleanup, *self.etcd.flags)
        self.assertIn("is in use", twin.refusal())
        server.stop()
        self.assertIn("belongs to a cluster that is not under /skiff/", twin.refusal())
        self.assertEqual(self.etcd.ctl("get", "--prefix", "/skiff/").stdout, b"")
        plain = Server(self.directory, "bound", self.addCleanup)
        self.assertIn("start it with --datastore", plain.refusal())

    def test_a_refused_server_does_not_encrypt_another_cluster(self):
        key = self.directory / "stray.key"
        key.write_bytes(subprocess.check_output(["openssl", "rand", "-base64", "32"]))
        other = self.server("neighbour").start()
        other.stop()
        stray = self.etcd.server("stray", self.addCleanup, "--encryption-key-file", key)
        stray.start("--datastore-prefix", "/stray").stop()
        self.assertIn("belongs to a cluster", stray.refusal("--datastore-prefix", f"/{self.id()}"))
        self.assertEqual(other.start().api.ask("GET", MAPS)[0], 200)

    def test_wrong_options_are_named(self):
        def refusal(*flags):
            return Server(self.directory, "wrong", self.addCleanup).refusal("--datastore", *flags)

        self.assertIn("expected https://HOST:PORT", refusal("etcd:2379"))
        self.assertIn("--datastore-cafile", refusal(self.etcd.urls[0]))
        make_certificate(self.directory, "other-ca")
        self.assertRegex(
            refusal(self.etcd.urls[0], "--datastore-cafile", self.directory / "other-ca.crt"),
            f"cannot reach etcd: {self.etcd.urls[0]}: .*certificate")

    def test_secrets_are_encrypted_in_etcd(self):
        def stored():
            return self.etcd.ctl("get", "--prefix", f"/{self.id()}/").stdout

        secrets = "/api/v1/namespaces/default/secrets"
        server = self.server("secret").start()
        server.api.call("POST", secrets, {"metadata": {"name": "old"},
                                          "stringData": {"password": "hunter-one"}})
        self.assertIn(b"hunter-one", stored())
        server.stop()
        key = self.directory / "etcd.key"
        key.write_bytes(subprocess.check_output(["openssl", "rand", "-base64", "32"]))
        server.start("--encryption-key-file", key)
        server.api.call("POST", secrets, {"metadata": {"name": "new"},
                                          "stringData": {"password": "hunter-two"}})
        self.assertEqual(len(server.api.get(secrets)["items"]), 2)
        server.stop()
        before = stored()
        self.assertNotIn(b"hunter", before)
        self.assertNotIn(b"PRIVATE KEY", before)
        self.assertIn("--encryption-key-file", server.refusal())
        self.assertEqual(stored(), before)

    def test_python_opens_a_server(self):
        os.environ["SKIFF_LIBRARY"] = os.path.join(os.path.dirname(SKIFF), "libskiff.so")
        import skiff

        datastore = skiff.Datastore(
            self.etcd.urls, ca_file=self.directory / "etcd-ca.crt", prefix=f"/{self.id()}",
            cert_file=self.directory / "etcd-client.crt",
            key_file=self.directory / "etcd-client.key")
        with skiff.Cluster(self.directory / "python", runtime="fake",
                           datastore=datastore) as cluster:
            cluster.apply({"apiVersion": "v1", "kind": "ConfigMap", **config_map("shared")})
            other = self.server("other").start()
            self.assertEqual(other.api.get(f"{MAPS}/shared")["data"], {"value": "1"})


if __name__ == "__main__":
    unittest.main()
