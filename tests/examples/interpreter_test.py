"""examples/interpreter under uvicorn, with a package index that the test serves.

SKIFF_INTERPRETER_USERS is the number of users at once; the target interpreter_example has 20.
"""
import base64
import concurrent.futures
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

import skiff
import support
from backend_test import OPENER, Index, write_wheel
from support import ROOT

from images import rootfs

USERS = [f"u{number}" for number in range(int(os.environ.get("SKIFF_INTERPRETER_USERS", "3")))]
INDEX_HOST, OTHER_HOST = "192.0.2.1", "192.0.2.2"
SOON = 300
ANALYSIS = """
import csv, shout, matplotlib.pyplot as plt
rows = list(csv.DictReader(open("sales.csv")))
plt.plot([int(row["amount"]) for row in rows]); plt.show()
owner = shout.loud(rows[0]["user"])
"""
# It listens on all addresses, and prints the pod's own.
SERVE = """
import socket
server = socket.create_server(("", 8000))
print(socket.gethostbyname(socket.gethostname()), end="")
"""
REACH = """
def reaches(address):
    try:
        socket.create_connection(address, 30).close()
    except TimeoutError:
        raise
    except OSError:
        return False
    return True
[address for address in {!r} if reaches(address)]
"""


class InterpreterTest(unittest.TestCase):
    def serve_index(self, host, directory):
        subprocess.run(["ip", "address", "add", f"{host}/32", "dev", "lo"], check=True)
        server = self.enterContext(http.server.ThreadingHTTPServer(
            (host, 0), functools.partial(Index, directory=directory)))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        return server.server_address

    def prepare(self):
        work = support.temporary_directory(self.addCleanup)
        write_wheel(work / "index/shout")
        self.index = self.serve_index(INDEX_HOST, work / "index")
        self.other_site = self.serve_index(OTHER_HOST, work / "index")
        root = rootfs.add_matplotlib(rootfs.with_apt_and_pip(work / "root"))
        with skiff.Cluster(work / "data") as cluster:
            image = cluster.build_image(
                skiff.Image.from_rootfs(root).env(PIP_BREAK_SYSTEM_PACKAGES="1"))
        self.addCleanup(lambda: skiff.Cluster(work / "data").close())  # Stops what is left.
        self.variables = {**os.environ, "INTERPRETER_DATA": str(work / "data"),
                          "INTERPRETER_IMAGE": image,
                          "INTERPRETER_INDEX_URL": f"http://{INDEX_HOST}:{self.index[1]}"}

    def start(self):
        """Starts the service. Requests queue on its socket until it serves."""
        with socket.create_server(("127.0.0.1", 0)) as listener:
            self.service = self.enterContext(subprocess.Popen(
                [sys.executable, "-B", "-m", "uvicorn", "app:app", "--log-level", "warning", "--fd",
                 str(listener.fileno())], cwd=ROOT / "examples/interpreter", env=self.variables,
                pass_fds=[listener.fileno()]))
            self.addCleanup(self.service.terminate)
            self.url = f"http://127.0.0.1:{listener.getsockname()[1]}/users"

    def fetch(self, method, path, body=""):
        request = urllib.request.Request(f"{self.url}/{path}", body.encode(), method=method)
        try:
            with OPENER.open(request, timeout=SOON) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            error.add_note(error.read().decode())
            raise

    def cell(self, user, code):
        result = self.fetch("POST", f"{user}/run?timeout={SOON}", code)
        self.assertIsNone(result["error"], result)
        return result

    def for_all_users(self, work):
        with concurrent.futures.ThreadPoolExecutor(len(USERS)) as pool:
            return list(pool.map(work, USERS))

    def analyse(self, user):
        installed = self.fetch("PUT", f"{user}/packages/shout")
        self.assertEqual(installed["exitCode"], 0, installed)
        self.fetch("PUT", f"{user}/files/sales.csv", f"user,amount\n{user},1\n{user},4\n")
        (figure,) = self.cell(user, ANALYSIS)["figures"]
        self.assertTrue(base64.b64decode(figure).startswith(b"\x89PNG"))
        return self.cell(user, SERVE)["stdout"], 8000

    def assert_isolated(self, servers):
        """Each user reaches its own server and the index, but no other user and no other site."""
        code = REACH.format([*servers, self.index, self.other_site])
        self.assertEqual(self.for_all_users(lambda user: self.cell(user, code)["value"]),
                         [repr([own, self.index]) for own in servers])

    def test_it_is_short(self):
        self.assertLess(len((ROOT / "examples/interpreter/app.py").read_text().splitlines()), 100)

    def test_users_work_apart_and_keep_their_variables_through_a_crash(self):
        self.prepare()
        self.start()
        servers = self.for_all_users(self.analyse)
        self.assertEqual(len(set(servers)), len(USERS))
        self.assert_isolated(servers)
        self.service.kill()
        self.service.wait()
        self.start()
        after = self.for_all_users(lambda user: self.cell(user, "owner, len(rows)"))
        self.assertEqual([(each["value"], each["newSession"]) for each in after],
                         [(repr((user.upper(), 2)), False) for user in USERS])
        self.assert_isolated(servers)
        self.fetch("POST", "u0/stop")
        resumed = self.cell("u0", "import shout; shout.loud(open('sales.csv').read(4))")
        self.assertEqual((resumed["value"], resumed["newSession"]), ("'USER'", True))
        self.for_all_users(lambda user: self.fetch("DELETE", user))


if __name__ == "__main__":
    support.require("/bin/busybox", "ip", root=True)
    support.isolate()
    support.main()
