"""Docker's ports, networks and volumes without root. rootless_test.py prepares the host."""

import signal
import unittest
import urllib.request

from support import eventually
from support.docker_engine import IMAGE, EngineTest

SERVE = ("sh", "-c", "cp /data/f /t/index.html; exec httpd -f -p 8080 -h /t")


def get(address):
    try:
        with urllib.request.urlopen(f"http://{address}/") as reply:
            return reply.read()
    except OSError:
        return None


class Case(EngineTest):
    def serve(self, *words):
        self.docker("run", "--rm", "-v", "data:/data", IMAGE, "sh", "-c", "echo page > /data/f")
        return self.detach("-v", "data:/data", "--tmpfs", "/t", *words, IMAGE, *SERVE)


class HostNetwork(Case):
    def test_ports_are_relayed_and_what_is_missing_is_reported(self):
        server = self.serve("-p", "127.0.0.1:9090:8080", "-p", "8080:8080")
        for address in "127.0.0.1:9090", "127.0.0.1:8080":
            eventually(lambda address=address: get(address) == b"page\n")
        self.docker("kill", server)
        self.assertIsNone(get("127.0.0.1:9090"))
        self.assertIn("HostConfig.Memory", self.fails("create", "-m", "64m", IMAGE))
        self.assertIn("only TCP", self.fails("create", "-p", "53/udp", IMAGE))
        reply = self.engine.request("POST", "/networks/create", {"Name": "shared"})[1]
        self.assertIn("do not isolate", reply["Warning"])
        self.assertIn("Internal", self.fails("network", "create", "--internal", "closed"))


class KeptFiles(Case):
    def test_a_container_starts_again_with_its_files_and_leaves_none(self):
        script = "mkdir -p /d; echo >> /d/runs; wc -l < /d/runs; chown -R 5 /d 2>&-; chmod 0 /d"
        container = self.docker("create", IMAGE, "sh", "-c", script)
        for _ in range(2):
            self.docker("start", container)
            self.docker("wait", container)
            self.engine.restart(signal.SIGTERM)
        self.assertEqual(self.docker("logs", container).split(), ["1", "2"])
        self.docker("rm", container)
        eventually(lambda: list(self.engine.data_dir.glob("nodes/*/kept/*")), [])


class PodNetwork(Case):
    def test_names_resolve_and_ports_are_relayed(self):
        self.docker("network", "create", "shared")
        server = self.serve("-p", "127.0.0.1::8080", "--network=shared", "--network-alias=web")
        address = self.docker("port", server, "8080")
        eventually(lambda: get(address) == b"page\n")
        self.assertEqual(self.docker("run", "--rm", "--network=shared", IMAGE, "wget", "-qO-",
                                     "http://web:8080/"), "page")


if __name__ == "__main__":
    unittest.main()
