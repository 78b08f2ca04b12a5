"""A `skiff dev` to be attacked, and an honest client whose requests must go on being answered.

    class Floods(Attack):
        def test_of_something(self):
            flood(self.victim.address)
            self.honest.served()

Nothing here measures time: "served" is an answer that is right, however long a machine with much
else to do takes for it. How long the longest took is printed, for who looks for a reason.
"""

import base64
import contextlib
import http.client
import itertools
import json
import os
import re
import resource
import socket
import ssl
import tempfile
import threading
import time
import unittest

from support import start

LONG = "SKIFF_HOSTILE_LONG" in os.environ
PATIENCE = 60  # Seconds until something counts as not answered.
MEGABYTE = 1 << 20


def many(short, long):
    """How much of it: for CTest, or for who has the time."""
    return long if LONG else short


def takes_long(case):
    """Makes the case a part of the long suite only."""
    return case if LONG else None


def contexts_of(kubeconfig, protocol):
    """For TLS: as the admin of the kubeconfig, and as nobody."""
    with open(kubeconfig, encoding="utf-8") as file:
        text = file.read()
    pem = {name: base64.b64decode(re.search(rf"{name}-data: (\S+)", text)[1]).decode()
           for name in ("certificate-authority", "client-certificate", "client-key")}
    admin, nobody = (ssl.create_default_context(cadata=pem["certificate-authority"])
                     for _ in range(2))
    with tempfile.NamedTemporaryFile("w", suffix=".pem") as file:
        file.write(pem["client-certificate"] + pem["client-key"])
        file.flush()
        admin.load_cert_chain(file.name)
    for context in (admin, nobody):
        context.set_alpn_protocols([protocol])
    return admin, nobody


class Victim:
    """In a `with`. `tls`: else it is served in the clear, where everybody is the admin."""

    def __init__(self, tls=False, files=4096):
        self.tls = tls
        self.files = files
        # For ssl, as who: None in the clear.
        self.admin = self.nobody = self.admin2 = self.nobody2 = None

    def __enter__(self):
        # pylint: disable=consider-using-with
        self.directory = tempfile.TemporaryDirectory(prefix="skiff-hostile-")
        kubeconfig = f"{self.directory.name}/kubeconfig"
        self.process = start(
            "dev", "--runtime", "fake", "--nodes", "1", "--kubeconfig", kubeconfig,
            "--listen", "127.0.0.1:0" if self.tls else "http://127.0.0.1:0",
            prefix=["/bin/sh", "-c", f"ulimit -n {self.files}; exec \"$@\"", "sh"],
            log=f"{self.directory.name}/log")
        self.authority = self.process.url.split("//")[1]
        host, port = self.authority.rsplit(":", 1)
        self.address = (host, int(port))
        if self.tls:
            self.admin, self.nobody = contexts_of(kubeconfig, "http/1.1")
            self.admin2, self.nobody2 = contexts_of(kubeconfig, "h2")
        return self

    def __exit__(self, *_):
        alive = self.process.poll() is None
        self.process.stop(patience=PATIENCE)
        said = self.process.log()
        self.directory.cleanup()
        if not alive:
            raise AssertionError(f"skiff ended with {self.process.returncode}: {said[-4000:]}")

    def connect(self, context=None):
        """A socket, with TLS if the victim has it: as the admin, unless `context` says who."""
        plain = socket.create_connection(self.address, timeout=PATIENCE)
        if not self.tls:
            return plain
        return (context or self.admin).wrap_socket(plain, server_hostname=self.address[0])

    def client(self, context=None):
        """An http.client: it can only be honest."""
        if self.tls:
            return http.client.HTTPSConnection(*self.address, context=context or self.admin,
                                               timeout=PATIENCE)
        return http.client.HTTPConnection(*self.address, timeout=PATIENCE)

    def ask(self, method, path, body=None, headers=None, context=None):
        """The status and the body of an answer, on a connection of its own."""
        client = self.client(context)
        with contextlib.closing(client):
            if isinstance(body, (dict, list)):
                body = json.dumps(body)
            client.request(method, path, body, {"Content-Type": "application/json",
                                                **(headers or {})})
            answer = client.getresponse()
            return answer.status, answer.read()

    def memory(self, row="VmRSS"):
        """Resident now, or with VmHWM at most so far, in megabytes."""
        with open(f"/proc/{self.process.pid}/status", encoding="ascii") as status:
            return int(re.search(row + r":\s+(\d+) kB", status.read())[1]) >> 10

    def cpu_seconds(self):
        with open(f"/proc/{self.process.pid}/stat", encoding="ascii") as stat:
            fields = stat.read().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


class Honest:
    """Does what clients do, over and over, on a thread of its own: on a connection that it keeps,
    and on new ones."""

    numbers = itertools.count()

    def __init__(self, victim):
        self.victim = victim
        self.rounds = 0
        self.lost = 0  # Connections.
        self.longest = 0.0
        self.failure = None
        self.changed = threading.Condition()
        self.ending = False
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self):
        kept = self.victim.client()
        begun = time.monotonic()
        while not self.ending:
            failure = None
            try:
                self.round(kept)
            except ConnectionError:  # Clients come again, and what they wait for goes on.
                kept.close()
                self.lost += 1
                continue
            except Exception as error:  # pylint: disable=broad-except
                failure = error
            with self.changed:
                self.longest = max(self.longest, time.monotonic() - begun)
                self.failure = self.failure or failure
                self.rounds += 1
                self.changed.notify_all()
            time.sleep(0.01)
            begun = time.monotonic()
        kept.close()

    def round(self, kept):
        things = "/api/v1/namespaces/default/configmaps"
        name = f"honest-{next(self.numbers)}"
        thing = {"kind": "ConfigMap", "apiVersion": "v1", "metadata": {"name": name}}
        self.expect(200, self.on(kept, "GET", "/api/v1/namespaces/default"))
        self.expect(201, self.victim.ask("POST", things, thing))
        self.expect(200, self.on(kept, "GET", f"{things}/{name}"))
        self.expect(200, self.victim.ask("DELETE", f"{things}/{name}"))

    @staticmethod
    def on(kept, method, path):
        kept.request(method, path)
        answer = kept.getresponse()
        return answer.status, answer.read()

    @staticmethod
    def expect(status, answer):
        if answer[0] != status:
            raise AssertionError(f"want {status}, got {answer[0]}: {answer[1][:500]!r}")

    def served(self, rounds=3):
        """Waits until so many more rounds have been answered, all of them rightly."""
        with self.changed:
            goal = self.rounds + rounds
            done = self.changed.wait_for(lambda: self.rounds >= goal or self.failure,
                                         PATIENCE * rounds)
            if self.failure:
                raise AssertionError(f"an honest client was not served: {self.failure!r}")
            if not done:
                raise AssertionError("an honest client was not served")

    def end(self):
        self.ending = True
        self.thread.join(PATIENCE)


class Attack(unittest.TestCase):
    """Tests against one victim. Each must leave it serving, and with bounded memory."""

    tls = False
    files = 4096
    most_memory = 1000  # Megabytes, whatever anybody does.

    @classmethod
    def setUpClass(cls):
        cls.victim = cls.enterClassContext(Victim(cls.tls, cls.files))
        cls.honest = Honest(cls.victim)
        cls.addClassCleanup(cls.honest.end)

    def setUp(self):
        self.honest.longest = 0.0
        self.honest.lost = 0

    def tearDown(self):
        self.honest.served()
        memory = self.victim.memory()
        print(f"{self.id()}: longest round {self.honest.longest:.2f} s, "
              f"{self.honest.lost} connections lost, {memory} MB", flush=True)
        self.assertLess(memory, self.most_memory)


def allow_files(wanted):
    """How many this process may open, at most `wanted`."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    soft = min(wanted, hard)
    resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))
    return soft
