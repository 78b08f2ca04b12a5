"""Clients read and write a few keys through three servers on three etcd members, while members and
servers are killed. The history must be linearizable, and a watch must have no gap.

    linearizability_test.py [ROUNDS]
"""

import contextlib
import http.client
import itertools
import json
import os
import random
import subprocess
import sys
import threading
import time

from etcd_members import MAPS, Etcd, config_map, leader_of
from support import SKIFF, eventually, temporary_directory

CLOCK = itertools.count(1)
STOP = threading.Event()


def version_of(answer):
    return int(answer["metadata"]["resourceVersion"])


class Client(threading.Thread):
    def __init__(self, number, servers):
        super().__init__(daemon=True)
        self.number, self.servers, self.random = number, servers, random.Random(number)
        self.history, self.errors = [], []
        self.seen = {}  # The revision of each key when this client last saw it; 0: absent.
        self.acknowledged = set()

    def run(self):
        while not STOP.is_set():
            api, key = self.random.choice(self.servers).api, f"key-{self.random.randrange(4)}"
            self.random.choice([self.read, self.write, self.write, self.delete])(api, key)

    def ask(self, api, *request):
        call = next(CLOCK)
        try:
            status, answer = api.ask(*request)
        except ConnectionRefusedError:
            status, answer = 0, None
            time.sleep(0.01)
        except (OSError, http.client.HTTPException, ValueError):
            status, answer = 504, None
        if status == 500 and answer["reason"] == "ServerTimeout":
            status = 504
        if status not in (0, 200, 201, 404, 409, 503, 504):
            self.errors.append((request, status, answer))
        return status, answer, f"{call} {next(CLOCK)}"

    def record(self, *fields):
        self.history.append(" ".join(map(str, (self.number, *fields))) + "\n")

    def read(self, api, key):
        status, answer, times = self.ask(api, "GET", f"{MAPS}/{key}")
        if status in (200, 404):
            self.seen[key] = version_of(answer) if status == 200 else 0
            value = answer["data"]["value"] if status == 200 else "-"
            self.record("read", key, "-", value, self.seen[key], times, "done")

    def write(self, api, key):
        value, condition = f"v{next(CLOCK)}", self.seen.get(key, 0)
        body = config_map(key, value)
        if condition:
            body["metadata"]["resourceVersion"] = str(condition)
        request = ("PUT", f"{MAPS}/{key}") if condition else ("POST", MAPS)
        status, answer, times = self.ask(api, *request, body)
        if status in (200, 201):
            self.seen[key] = version_of(answer)
            self.acknowledged.add(self.seen[key])
            self.record("write", key, condition, value, self.seen[key], times, "done")
        elif status in (404, 409, 504):  # 503 promises that nothing was written.
            outcome = "unknown" if status == 504 else "refused"
            self.record("write", key, condition, value, 0, times, outcome)

    def delete(self, api, key):
        if not (condition := self.seen.pop(key, 0)):
            return
        options = {"preconditions": {"resourceVersion": str(condition)}}
        status, _, times = self.ask(api, "DELETE", f"{MAPS}/{key}", options)
        if outcome := {200: "done", 404: "refused", 409: "refused", 504: "unknown"}.get(status):
            self.record("delete", key, condition, "-", 0, times, outcome)


def watch(server, version, seen):
    """Appends the revisions of one watch, which must outlast the deaths of etcd's members."""
    connection = http.client.HTTPSConnection(server.address, context=server.api.tls)
    connection.request("GET", f"{MAPS}?watch=1&resourceVersion={version}")
    with contextlib.suppress(OSError, http.client.HTTPException):
        seen.extend(version_of(json.loads(line)["object"]) for line in connection.getresponse())


def disturb(etcd, servers, clients, rounds):
    def make_progress():
        goal = sum(len(client.acknowledged) for client in clients) + 40
        eventually(lambda: sum(len(client.acknowledged) for client in clients) >= goal)

    for number in range(rounds):
        # Every server connects to the first member first. The last server has the watch.
        member = etcd.leader() if number % 2 else number // 2 % 3
        server = servers[number % 2]
        make_progress()
        etcd.kill(member)
        make_progress()
        etcd.start(member)
        server.kill()
        make_progress()
        server.start()
        eventually(lambda: etcd.ctl("endpoint", "health", check=False).returncode, 0)


def main(stack):
    directory = temporary_directory(stack.callback)
    etcd = Etcd(directory, stack.callback, count=3)
    servers = [etcd.server(name, stack.callback).start() for name in "abc"]
    watched = []
    start = version_of(servers[2].api.get(MAPS))
    threading.Thread(target=watch, args=(servers[2], start, watched), daemon=True).start()
    clients = [Client(number, servers) for number in range(6)]
    for client in clients:
        client.start()
    disturb(etcd, servers, clients, int(sys.argv[1]) if len(sys.argv) > 1 else 1)
    STOP.set()
    for client in clients:
        client.join()
        assert not client.errors, client.errors[:3]

    history = "".join(line for client in clients for line in client.history)
    subprocess.run([os.path.join(os.path.dirname(SKIFF), "check_history")], input=history,
                   text=True, check=True)
    print(history.count("unknown"), "writes had an unknown outcome")
    acknowledged = set().union(*(client.acknowledged for client in clients))
    eventually(lambda: acknowledged - set(watched), set())
    assert watched == sorted(set(watched)), "the watch repeated or reordered a change"
    eventually(lambda: leader_of(servers[2]) in ("a", "b", "c"))


if __name__ == "__main__":
    with contextlib.ExitStack() as cleanups:
        main(cleanups)
