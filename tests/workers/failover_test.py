"""A worker among three members that die or hang."""

import signal
import unittest

from support import eventually, temporary_directory
from support.machines import PODS, Server, pod, simulated_worker


class Failover(unittest.TestCase):
    def setUp(self):
        directory = temporary_directory(self.addCleanup)
        self.a, self.b, self.c = (
            Server(directory, name, self.addCleanup, "--runtime", "fake", "--nodes", nodes)
            for name, nodes in (("a", "0"), ("b", "0"), ("c", "1")))
        self.a.start()
        self.a.add_member(self.b)
        self.a.add_member(self.c)
        self.worker = simulated_worker(directory, "w", self.addCleanup, "127.0.0.2")
        self.worker.start("--server", self.a.address, "--token", self.b.token())
        eventually(lambda: len(self.worker.identity()["servers"]), 3)

    def run_pod(self, server, name, node="w"):
        eventually(lambda: server.api.ask("POST", PODS, pod(name, node))[0] in (201, 409))
        eventually(lambda: server.api.phase(name), "Running")

    def test_the_worker_follows_the_servers_that_answer(self):
        self.run_pod(self.b, "first")
        self.run_pod(self.b, "in-member", node="c-node-0")
        for server in self.a, self.b, self.c:
            for name in "first", "in-member":
                server.api.get(f"{PODS}/{name}/log")
        # A stopped process keeps its connections open and answers nothing.
        self.a.process.send_signal(signal.SIGSTOP)
        self.run_pod(self.c, "after-hang")
        self.a.kill()
        self.worker.stop()
        self.worker.start("--server", self.a.address)
        self.run_pod(self.b, "after-restart")
        self.worker.kill()
        status, answer = self.b.api.ask("GET", f"{PODS}/first/log")
        self.assertEqual(status, 503)
        self.assertIn("node w cannot be reached", answer["message"])

    def test_the_worker_starts_without_a_server_and_catches_up(self):
        self.run_pod(self.a, "kept")
        for process in self.worker, self.a, self.b, self.c:
            process.kill()
        self.worker.start()
        self.assertIn("no API server is usable", self.worker.log())
        self.a.launch(*self.a.words)
        self.b.start()
        self.run_pod(self.b, "new")
        self.b.api.call("DELETE", f"{PODS}/kept")
        eventually(lambda: self.b.api.ask("GET", f"{PODS}/kept")[0], 404)


if __name__ == "__main__":
    unittest.main()
