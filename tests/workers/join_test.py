"""Joining by token, what a refused join leaves behind, and certificate renewal."""

import json
import subprocess
import time
import unittest

from support import SKIFF, eventually, free_port, temporary_directory
from support.machines import PODS, Api, Server, pod, simulated_worker


class Join(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.directory = temporary_directory(cls.addClassCleanup)
        cls.server = Server(cls.directory, "lone", cls.addClassCleanup, "--nodes", "0",
                            command="dev").start()
        cls.api = cls.server.api
        cls.url = f"https://{cls.server.address}"

    def worker(self, name, ip="127.0.0.2", node_name=None):
        return simulated_worker(self.directory, name, self.addCleanup, ip, node_name)

    def assert_refused(self, worker, message, *flags):
        nodes = [node["metadata"]["uid"] for node in self.api.get("/api/v1/nodes")["items"]]
        self.assertRegex(worker.refusal(*flags), message)
        self.assertFalse(worker.data.exists())
        self.assertEqual(
            [node["metadata"]["uid"] for node in self.api.get("/api/v1/nodes")["items"]], nodes)

    def test_a_worker_joins_runs_a_pod_and_restarts_without_a_token(self):
        token = self.directory / "token"
        token.write_text(self.server.token() + "\n")
        worker = self.worker("first").start("--server", self.url, "--token", f"@{token}",
                                            "--label", "rack=a", "--label", "disk=ssd")
        self.assertEqual(worker.ready_line, "ready as node first at 127.0.0.2\n")
        node = self.api.get("/api/v1/nodes/first")
        self.assertLessEqual({"rack": "a", "disk": "ssd", "kubernetes.io/os": "linux"}.items(),
                             node["metadata"]["labels"].items())
        self.assertIn({"type": "InternalIP", "address": "127.0.0.2"}, node["status"]["addresses"])
        self.api.call("POST", PODS, pod("web", None, nodeSelector={"rack": "a"}))
        eventually(lambda: self.api.phase("web"), "Running")
        self.assertRegex(self.worker("first").refusal(), "in use by another worker")
        worker.stop()
        self.assertRegex(self.worker("first", node_name="other").refusal(),
                         'belongs to node "first"')
        worker.start()
        self.api.call("DELETE", f"{PODS}/web")
        eventually(lambda: self.api.ask("GET", f"{PODS}/web")[0], 404)

    def test_bad_tokens_are_refused(self):
        worker, token = self.worker("bad-token"), self.server.token()
        forged = token[:-1] + ("0" if token[-1] != "0" else "1")
        self.assert_refused(worker, "malformed", "--server", self.url, "--token", token[:-5])
        self.assert_refused(worker, "token is invalid.*skiff token create",
                            "--server", self.url, "--token", forged)
        brief = self.server.token("--ttl", "1ms")
        parts = brief.split(".")
        eventually(lambda: time.time() > int(parts[2]))
        self.assert_refused(worker, "token expired at .*skiff token create",
                            "--server", self.url, "--token", brief)
        parts[2] = str(int(parts[2]) + 3600)
        self.assert_refused(worker, "token is invalid", "--server", self.url, "--token",
                            ".".join(parts))
        self.assert_refused(worker, "has not joined a cluster", "--server", self.url)

    def test_a_server_with_another_ca_never_gets_the_token(self):
        other = Server(self.directory, "other", self.addCleanup, "--nodes", "0").start()
        self.assert_refused(self.worker("lost"), "another certificate authority.*was not sent",
                            "--server", self.url, "--token", other.token())

    def test_bad_options_are_refused(self):
        joining = ("--server", self.url, "--token", self.server.token())
        self.assert_refused(self.worker("a", node_name="Big_Name"), "name .* is invalid", *joining)
        self.assert_refused(self.worker("b", ip="192.0.2.77"), "not an IP address of this",
                            *joining)
        self.assert_refused(self.worker("c"), "kubectl label node", *joining,
                            "--label", "node-role.kubernetes.io/control-plane=")
        self.assert_refused(self.worker("d"), "cannot reach the server.*connection refused",
                            "--server", f"https://127.0.0.1:{free_port()}", *joining[2:])
        self.assert_refused(self.worker("e"), "missing.yaml", *joining,
                            "--registries", self.directory / "missing.yaml")
        made = subprocess.run([SKIFF, "token", "create", "--data-dir", self.directory / "none"],
                              capture_output=True, text=True, check=False)
        self.assertIn("holds no cluster", made.stderr)
        self.assertFalse((self.directory / "none").exists())

    def enroll(self, name, address, now):
        key = subprocess.run("openssl ecparam -genkey -name prime256v1 | openssl pkey -pubout",
                             shell=True, check=True, capture_output=True, text=True).stdout
        return Api(self.server.address, token=self.server.token()).ask(
            "POST", "/skiff/v1/node",
            {"name": name, "address": address, "publicKey": key, "now": int(now)})

    def test_a_wrong_clock_and_a_taken_address_are_refused(self):
        status, answer = self.enroll("late", "192.0.2.9", time.time() - 3600)
        self.assertEqual(status, 409)
        self.assertRegex(answer["message"], "worker's clock shows .* and the server's .*NTP")
        self.assertEqual(self.enroll("holder", "192.0.2.9", time.time())[0], 200)
        status, answer = self.enroll("second", "192.0.2.9", time.time())
        self.assertEqual(status, 409)
        self.assertRegex(answer["message"], '192.0.2.9 is in use by node "holder".*--node-ip')

    def test_a_token_grants_nothing_but_joining(self):
        holder = Api(self.server.address, token=self.server.token())
        for path in "/api/v1/nodes", "/api/v1/secrets", "/skiff/v1/servers":
            self.assertEqual(holder.ask("GET", path)[0], 401, path)

    def test_a_name_is_taken_until_its_node_is_deleted(self):
        old = self.worker("old", node_name="shared").join(self.server)
        new = self.worker("new", ip="127.0.0.3", node_name="shared")
        self.assert_refused(new, "in use by another machine.*kubectl delete node shared",
                            "--server", self.url, "--token", self.server.token())
        old.stop()
        self.api.call("DELETE", "/api/v1/nodes/shared")
        new.join(self.server)
        self.assertEqual(Api(self.server.address, old.pem()).ask("GET", "/api/v1/nodes")[0], 403)
        self.assertRegex(old.refusal(), 'another machine has joined as node "shared"')

    def test_a_running_worker_registers_again_and_keeps_its_name(self):
        self.worker("back").join(self.server, "--label", "rack=b")
        before = self.api.call("GET", "/api/v1/nodes/back")["metadata"]
        self.api.call("DELETE", "/api/v1/nodes/back")
        eventually(lambda: self.api.ask("GET", "/api/v1/nodes/back")[0], 200)
        after = self.api.get("/api/v1/nodes/back")["metadata"]
        self.assertNotEqual(after["uid"], before["uid"])
        self.assertEqual(after["labels"], before["labels"])
        self.assertEqual(after["annotations"]["skiff.dev/node-key"],
                         before["annotations"]["skiff.dev/node-key"])

    def test_certificates_renew_themselves(self):
        self.assertIn("not a positive duration",
                      self.worker("zero").refusal("--certificate-lifetime", "0"))
        worker = self.worker("brief").join(self.server, "--certificate-lifetime", "6s")
        first = worker.identity()["enrollment"]["expires"]
        eventually(lambda: time.time() > first + 1)
        self.api.call("POST", PODS, pod("late", "brief"))
        eventually(lambda: self.api.phase("late"), "Running")
        self.api.get(f"{PODS}/late/log")
        worker.stop()
        eventually(lambda: time.time() > worker.identity()["enrollment"]["expires"] + 1)
        self.assertRegex(worker.refusal(), "has expired.*new token")
        worker.join(self.server)

    def test_a_damaged_identity_is_reported(self):
        worker = self.worker("damaged").join(self.server)
        worker.stop()
        (worker.data / "worker/identity.json").write_text(json.dumps({"name": "damaged"}))
        self.assertRegex(worker.refusal(), "identity.json is damaged")
        self.assertTrue((worker.data / "worker/node.key").exists())


if __name__ == "__main__":
    unittest.main()
