"""examples/tasks under uvicorn: embedded, and as two processes that share `skiff dev`.

The back end runs on this interpreter, and imports the skiff package of the source tree unless
SKIFF_INSTALLED is set.
"""
import json
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import unittest
import urllib.error
import urllib.request

from support import isolate, require, start

ROOT = pathlib.Path(__file__).resolve().parents[2]
SKIFF = pathlib.Path(os.environ["SKIFF_BINARY"]).resolve()
SOON = 60
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def request(method, url):
    return OPENER.open(urllib.request.Request(url, method=method), timeout=SOON)


def ask(method, url):
    with request(method, url) as response:
        return json.load(response)


class BackendTest(unittest.TestCase):
    def start(self, command, **options):
        process = self.enterContext(subprocess.Popen(command, **options))
        self.addCleanup(process.terminate)
        return process

    def backend(self, **variables):
        """Returns the URL of a new back end. Requests queue on its socket until it serves."""
        if "SKIFF_INSTALLED" not in os.environ:
            variables.update(PYTHONPATH=str(ROOT / "bindings/python"),
                             SKIFF_LIBRARY=str(SKIFF.with_name("libskiff.so")))
        with socket.create_server(("127.0.0.1", 0)) as listener:
            self.start([sys.executable, "-B", "-m", "uvicorn", "app:app", "--log-level", "warning",
                        "--fd", str(listener.fileno())], cwd=ROOT / "examples/tasks",
                       env={**os.environ, **variables}, pass_fds=[listener.fileno()])
            return f"http://127.0.0.1:{listener.getsockname()[1]}/tasks"

    def exercise(self, first, second):
        short = ask("POST", f"{first}?steps=2")["id"]
        with request("GET", f"{second}/{short}/logs") as log:
            self.assertEqual(log.read(), b"step 1\nstep 2\n")
        self.assertEqual(ask("GET", f"{second}/{short}?wait=true")["state"], "succeeded")

        long = ask("POST", f"{first}?steps=10000")["id"]
        cancelled = {"state": "failed", "reason": "Cancelled"}
        with request("GET", f"{first}/{long}/logs") as log:
            self.assertEqual(log.readline(), b"step 1\n")
            self.assertEqual(ask("GET", f"{first}/{long}"), {"state": "running"})
            self.assertEqual(ask("DELETE", f"{second}/{long}"), cancelled)
            self.assertNotIn(b"step 10000", log.read())
        self.assertEqual(ask("GET", f"{first}/{long}"), cancelled)

        for method, path, code in (("GET", "/absent/logs", 404), ("DELETE", "/absent", 404),
                                   ("POST", "?steps=0", 422)):
            with self.assertRaises(urllib.error.HTTPError) as caught:
                request(method, first + path)
            with caught.exception as response:
                self.assertEqual(response.code, code)

    def test_embedded(self):
        url = self.backend()
        self.exercise(url, url)

    def test_two_processes_share_a_cluster(self):
        home = self.enterContext(tempfile.TemporaryDirectory())
        self.enterContext(start("dev", "--listen", "127.0.0.1:0", "--kubeconfig", f"{home}/k",
                                env={**os.environ, "HOME": home}))
        self.exercise(*(self.backend(BACKEND_CONNECT="1", KUBECONFIG=f"{home}/k")
                        for _ in range(2)))


if __name__ == "__main__":
    require(root=True)
    isolate()
    unittest.main()
