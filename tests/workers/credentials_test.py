"""Join tokens can be listed and revoked, a replaced worker stays out, and an Ingress gives a
worker access to TLS Secrets only."""

import subprocess
import threading
import unittest

import skiff
from support import eventually, temporary_directory
from support.machines import PODS, Api, Server, pod, simulated_worker

DEFAULT = "/api/v1/namespaces/default"


class Credentials(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.directory = temporary_directory(cls.addClassCleanup)
        cls.server = Server(cls.directory, "server", cls.addClassCleanup).start()
        cls.api = cls.server.api

    def worker(self, name, ip, node_name=None):
        return simulated_worker(self.directory, name, self.addCleanup, ip, node_name)

    def test_a_token_is_listed_and_revoked_on_every_server(self):
        first = Server(self.directory, "first", self.addCleanup).start()
        second = Server(self.directory, "second", self.addCleanup)
        first.add_member(second)
        kept, by_id, whole = (first.token() for _ in range(3))
        listed = second.skiff("token", "list")
        ids = [line.split()[0] for line in listed.splitlines()[1:]]
        self.assertEqual(len(set(ids)), 3)
        self.assertNotIn(kept.split(".")[-1], listed)
        second.skiff("token", "revoke", ids[1])
        skiff.revoke_join_token(second.data, whole)
        self.assertEqual([token.revoked for token in skiff.list_join_tokens(first.data)],
                         [False, True, True])
        worker, url = self.worker("joins", "127.0.0.2"), f"https://{first.address}"
        for token in by_id, whole:
            self.assertRegex(worker.refusal("--server", url, "--token", token), "was revoked")
        worker.start("--server", url, "--token", kept)
        for wrong, error in ((self.server.token(), skiff.NotFoundError),
                             ("0" * 12, skiff.NotFoundError), ("../x", skiff.InvalidError)):
            self.assertRaises(error, skiff.revoke_join_token, first.data, wrong)

    def test_a_token_that_was_made_without_a_running_server_is_listed_later(self):
        server = Server(self.directory, "dev", self.addCleanup, "--nodes", "0", command="dev")
        server.start().stop()
        server.token()
        with self.assertRaisesRegex(skiff.UnavailableError, "cannot reach the server"):
            skiff.list_join_tokens(server.data)
        server.start()
        self.assertEqual(len(skiff.list_join_tokens(server.data)), 1)
        self.assertRaises(subprocess.CalledProcessError, server.skiff, "token", "revoke", "0" * 12)

    def test_a_replaced_worker_stays_out_after_the_new_node_is_deleted(self):
        old, new = (self.worker(name, "127.0.0.3", "shared") for name in ("old", "new"))
        for worker in old, new:
            worker.join(self.server).stop()
            self.api.call("DELETE", "/api/v1/nodes/shared")
        replaced = Api(self.server.address, old.pem())
        self.assertEqual(replaced.ask("GET", "/api/v1/nodes")[0], 403)
        self.assertEqual(replaced.ask("POST", "/api/v1/nodes", {"metadata": {"name": "shared"}})[0],
                         403)
        self.assertRegex(old.refusal(), 'another machine has joined as node "shared"')
        new.start()

    def test_an_ingress_reveals_only_tls_secrets(self):
        node = Api(self.server.address, self.worker("edge", "127.0.0.4").join(self.server).pem())
        self.api.call("POST", "/apis/networking.k8s.io/v1/namespaces/default/ingresses", {
            "metadata": {"name": "web"},
            "spec": {"defaultBackend": {"service": {"name": "web", "port": {"number": 80}}},
                     "tls": [{"secretName": "tls"}, {"secretName": "password"}]}})
        self.api.call("POST", f"{DEFAULT}/secrets", {
            "metadata": {"name": "tls"}, "type": "kubernetes.io/tls",
            "stringData": {"tls.crt": "a", "tls.key": "b"}})
        eventually(lambda: node.ask("GET", f"{DEFAULT}/secrets/tls")[0], 200)
        named = f"{DEFAULT}/secrets?fieldSelector=metadata.name="
        self.assertEqual(len(node.get(named + "tls")["items"]), 1)

        watched = []
        watch = threading.Thread(target=lambda: watched.append(
            node.ask("GET", f"{named}password&watch=1&timeoutSeconds=2")))
        watch.start()
        self.api.call("POST", f"{DEFAULT}/secrets",
                      {"metadata": {"name": "password"}, "stringData": {"password": "x"}})
        self.assertEqual(node.ask("GET", f"{DEFAULT}/secrets/password")[0], 403)
        self.assertEqual(node.get(named + "password")["items"], [])
        self.assertEqual(node.ask(
            "GET", "/api/v1/watch/namespaces/default/secrets/password?timeoutSeconds=1"), (200, ""))
        watch.join()
        self.assertEqual(watched, [(200, "")])

        self.api.call("POST", PODS, pod("user", "edge", imagePullSecrets=[{"name": "password"}]))
        self.assertEqual(len(node.get(named + "password")["items"]), 1)


if __name__ == "__main__":
    unittest.main()
