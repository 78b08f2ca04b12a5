"""examples/backend under uvicorn, with a package index that the test serves."""
import functools
import http.server
import json
import os
import socket
import subprocess
import sys
import threading
import unittest
import urllib.error
import urllib.request
import zipfile

import skiff
import support
from support import ROOT, eventually

from images import rootfs

HOST = "192.0.2.1"  # Pods reach the index here.
SOON = 300
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))
SHOUTS = "import shout; open('output', 'w').write(shout.loud(open('input').read()))"
WAITS = "import signal, sys; signal.signal(15, lambda *_: sys.exit(1)); print('up'); signal.pause()"


class Index(http.server.SimpleHTTPRequestHandler):
    requests = 0

    def log_request(self, *_):
        Index.requests += 1


def write_wheel(directory):
    directory.mkdir(parents=True)
    with zipfile.ZipFile(directory / "shout-1.0-py3-none-any.whl", "w") as wheel:
        wheel.writestr("shout.py", "loud = str.upper\n")
        for name, text in (("METADATA", "Metadata-Version: 2.1\nName: shout\nVersion: 1.0\n"),
                           ("WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\n"),
                           ("RECORD", "")):
            wheel.writestr(f"shout-1.0.dist-info/{name}", text)


class BackendTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        subprocess.run(["ip", "address", "add", f"{HOST}/32", "dev", "lo"], check=True)
        work = support.temporary_directory(cls.addClassCleanup)
        write_wheel(work / "index/shout")
        cls.index = cls.enterClassContext(http.server.ThreadingHTTPServer(
            (HOST, 0), functools.partial(Index, directory=work / "index")))
        threading.Thread(target=cls.index.serve_forever, daemon=True).start()
        cls.addClassCleanup(cls.index.shutdown)
        with skiff.Cluster(work / "data") as cluster:
            base = cluster.build_image(skiff.Image.from_rootfs(
                rootfs.with_apt_and_pip(work / "root")).env(PIP_TRUSTED_HOST=HOST))
        cls.addClassCleanup(lambda: skiff.Cluster(work / "data").close())  # Stops what is left.
        cls.variables = {**os.environ, "BACKEND_DATA": str(work / "data"), "BACKEND_IMAGE": base,
                         "BACKEND_PACKAGE": "shout",
                         "BACKEND_INDEX_URL": f"http://{HOST}:{cls.index.server_port}"}

    def start(self):
        """Starts the service. Requests queue on its socket until it serves."""
        with socket.create_server(("127.0.0.1", 0)) as listener:
            self.service = self.enterContext(subprocess.Popen(
                [sys.executable, "-B", "-m", "uvicorn", "app:app", "--log-level", "warning", "--fd",
                 str(listener.fileno())], cwd=ROOT / "examples/backend", env=self.variables,
                pass_fds=[listener.fileno()]))
            self.addCleanup(self.service.terminate)
            self.url = f"http://127.0.0.1:{listener.getsockname()[1]}/jobs"

    def fetch(self, path, method="GET", **request):
        with OPENER.open(urllib.request.Request(self.url + path, method=method, **request),
                         timeout=SOON) as response:
            return response.read()

    def state(self, name, method="GET", query=""):
        return json.loads(self.fetch(f"/{name}{query}", method))

    def submit(self, script, data=""):
        form = "".join(f'--part\r\nContent-Disposition: form-data; name="{name}"; filename="f"\r\n'
                       f"\r\n{text}\r\n" for name, text in (("script", script), ("data", data)))
        return json.loads(self.fetch("", "POST", data=f"{form}--part--\r\n".encode(), headers={
            "Content-Type": "multipart/form-data; boundary=part"}))["id"]

    def test_it_is_short(self):
        self.assertLess(len((ROOT / "examples/backend/app.py").read_text().splitlines()), 100)

    def test_a_script_has_limits_and_no_network(self):
        self.start()
        address = HOST, self.index.server_port
        for script, cause, words in (
                (f"import socket; socket.create_connection({address})", "ExitCode", "unreachable"),
                ("b'x' * (1 << 30)", "OutOfMemory", "256Mi")):
            name = self.submit(script)
            result = self.state(name, query="?wait=true")
            self.assertEqual((result["state"], result["cause"]), ("failed", cause), result)
            self.assertIn(words, result["stderr"] + result["message"])
        for path in f"/{name}/output", "/absent":
            with self.assertRaises(urllib.error.HTTPError) as caught:
                self.fetch(path)
            with caught.exception as response:
                self.assertEqual(response.code, 404)

    def test_200_queued_submissions_survive_a_crash(self):
        self.start()
        running = [self.submit(WAITS) for _ in range(4)]
        queued = [self.submit(SHOUTS, f"word {n}") for n in range(200)]
        self.assertGreater(requests := Index.requests, 0)
        self.service.kill()
        self.service.wait()
        self.start()
        for position in 1, 200:
            eventually(functools.partial(self.state, queued[position - 1]),
                       {"state": "queued", "position": position})
        for name in running:
            self.assertEqual(self.state(name), {"state": "running"})
            result = self.state(name, "DELETE")
            self.assertEqual((result["cause"], result["stdout"]), ("Cancelled", "up\n"))
        self.assertEqual([self.fetch(f"/{name}/output") for name in queued],
                         [b"WORD %d" % n for n in range(200)])
        self.assertEqual(Index.requests, requests, "the image was built again")


if __name__ == "__main__":
    support.require("pip3", root=True)
    support.isolate()
    support.main()
