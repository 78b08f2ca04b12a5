"""examples/notebooks with two users, through its Ingress."""
import contextlib
import json
import os
import pathlib
import subprocess
import sys
import unittest
import urllib.parse

from ingress.ingress_case import fetch
from support import PATIENCE, ROOT, eventually, temporary_directory
from support.lan import main

HOST = "notebooks.localhost"
SKIFF = pathlib.Path(os.environ["SKIFF_BINARY"]).resolve()


class Notebooks(unittest.TestCase):
    def setUp(self):
        self.directory = temporary_directory(self.addCleanup)
        self.hub = self.enterContext(subprocess.Popen(
            [sys.executable, "-B", ROOT / "examples/notebooks/run.py", self.directory], text=True,
            stdout=subprocess.PIPE,
            env={**os.environ, "SKIFF_LIBRARY": str(SKIFF.with_name("libskiff.so"))}))
        self.addCleanup(self.hub.terminate)
        self.passwords, self.cookies = {}, {}
        while (words := self.hub.stdout.readline().split())[:1] == ["user"]:
            self.passwords[words[1]] = words[3]
        self.assertEqual(words[:1], ["ready"])
        eventually(self.start_page, 200)

    def start_page(self):
        with contextlib.suppress(OSError):
            return fetch(HOST, trust=self.directory / "tls.crt").status

    def post(self, who, path, **form):
        reply = fetch(HOST, path, "POST", urllib.parse.urlencode(form),
                      headers={"Cookie": self.cookies.get(who, "")},
                      trust=self.directory / "tls.crt")
        if path == "/login" and reply.status == 303:
            self.cookies[who] = reply.headers["Set-Cookie"].split(";")[0]
        return reply

    def log_in(self, user):
        return self.post(user, "/login", user=user, password=self.passwords[user])

    def cell(self, user, cell):
        reply = self.post(user, "/run", cell=cell)
        self.assertEqual(reply.status, 200, reply.body)
        return reply.body.decode()

    def skiff(self, *words):
        return subprocess.run([SKIFF, *words, "-n", "notebooks"], check=True,
                              stdout=subprocess.PIPE,
                              env={"KUBECONFIG": self.directory / "kubeconfig"}).stdout

    def pods(self):
        listed = json.loads(self.skiff("get", "pods", "-o", "json"))
        return {pod["metadata"]["name"]: pod for pod in listed["items"]}

    def test_two_users(self):
        self.assertEqual(fetch(HOST).headers["Location"], f"https://{HOST}/")
        self.assertEqual(self.post("alice", "/login", user="alice", password="guess").status, 403)
        self.assertEqual(self.post("alice", "/run", cell="id").status, 403)
        for user in "alice", "bob":
            reply = self.log_in(user)
            self.assertEqual(reply.status, 303, reply.body)
            self.assertEqual(self.cell(user, f"echo of {user} > {user}.txt; ls"), f"{user}.txt\n")
        pods = self.pods()
        self.assertEqual({pod["spec"]["nodeName"] for pod in pods.values()}, {"node-0", "node-1"})
        self.assertIn(b"exceeded quota", self.log_in("carol").body)

        def visit_bob():
            url = f"http://{pods['bob']['status']['podIP']}:8080/cgi-bin/run"
            return self.cell("alice", f"timeout 1 wget -qO- --post-data 'cat bob.txt' {url}")

        self.assertNotIn("of bob", visit_bob())
        # Without the policy the same request succeeds, so it was the policy that stopped it.
        self.skiff("delete", "networkpolicy", "isolate-users")
        eventually(visit_bob, "of bob\n")

        self.assertEqual(self.post("alice", "/logout").status, 303)
        self.assertEqual(list(self.pods()), ["bob"])
        self.assertEqual(self.post("alice", "/run", cell="id").status, 403)
        eventually(lambda: self.log_in("alice").status, 303)  # The quota counts the deletion first.
        self.assertEqual(self.cell("alice", "cat *"), "of alice\n")
        self.hub.terminate()
        self.assertEqual(self.hub.wait(PATIENCE), 0)


if __name__ == "__main__":
    main()
