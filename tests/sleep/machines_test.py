"""Clients at random moments through cycles of sleep on two machines, and a change of leader.

SKIFF_SLEEP_CYCLES is the number of cycles for each protocol.
"""

import concurrent.futures
import os
import random
import signal
import time
import unittest

from sleep import apps
from sleep.apps import GREETER, HTTPD, App, connect, converse, get
from support import PATIENCE, eventually, image, lan

CYCLES = int(os.environ.get("SKIFF_SLEEP_CYCLES", "8"))
APPS_PER_PROTOCOL = 4
NODES = "s1-node-0", "w1"


def start_machines(case, members):
    """Returns the LAN, the servers, of which the first has a node, and a worker."""
    network = lan.Lan(case.addCleanup)
    servers = [network.server(f"s{number + 1}", *(() if number else ("--nodes", "1")))
               for number in range(members)]
    image.load_image(servers[0].data, network.directory / "image.tar")
    servers[0].start()
    for other in servers[1:]:
        servers[0].add_member(other)
    return network, servers, network.worker("w1").join(servers[0])


class TwoMachines(unittest.TestCase):
    def test_no_request_fails(self):
        network, (server,), worker = start_machines(self, 1)
        self.pods = [network.pod(server.api, f"client-{index}", node)
                     for index, node in enumerate(NODES)]
        self.machines, self.outside = [server.host, worker.host], network.host("outside")
        made = [App(server.api, f"{name}-{index}", script, service={"type": "NodePort"},
                    replicas=2 if index == 0 else 1,
                    kind="StatefulSet" if index == 1 else "Deployment",
                    pod={"nodeName": NODES[index % 2]} if index else {})
                for name, script in (("http", HTTPD), ("greeter", GREETER))
                for index in range(APPS_PER_PROTOCOL)]
        for app in made:
            app.create()
        for app in made[:APPS_PER_PROTOCOL]:
            app.add_ingress()
        for machine in self.machines:
            apps.await_route(self.outside, machine.ip, f"{made[APPS_PER_PROTOCOL - 1].name}.test")
        for app in made:
            app.await_sleep()
        seed = random.randrange(2**32)
        with concurrent.futures.ThreadPoolExecutor(len(made)) as pool:
            counts = list(pool.map(lambda app: self.visit(app, random.Random(f"{seed}{app.name}")),
                                   made))
        failures = [failure for _, _, failed in counts for failure in failed]
        print(f"seed {seed}: {sum(each[0] for each in counts)} cycles, "
              f"{sum(each[1] for each in counts)} requests, {len(failures)} failed")
        self.assertEqual(failures, [])

    def visit(self, app, draw):
        """Returns the numbers of cycles and of requests, and the failures."""
        first, cycles, requests, failures = app.generation(), 0, 0, []
        progress = time.monotonic()
        while cycles * APPS_PER_PROTOCOL < CYCLES and not failures:
            paths = draw.choices(self.paths(app), k=draw.choice((1, 1, 3)))
            with concurrent.futures.ThreadPoolExecutor(len(paths)) as pool:
                failures += filter(None, pool.map(lambda path: self.request(app, *path), paths))
            requests += len(paths)
            if (count := (app.generation() - first + 1) // 2) > cycles:
                cycles, progress = count, time.monotonic()
            self.assertLess(time.monotonic() - progress, 2 * PATIENCE, f"{app.name} never sleeps")
            # Half of the clients aim at the scale-down, which a random pause would seldom hit.
            if draw.random() < 0.5:
                time.sleep(draw.uniform(0, 3))
            else:
                time.sleep(0.9)
                eventually(lambda: app.phase() in ("Idle", "Asleep"), interval=0.01)
                time.sleep(draw.choice((0, draw.uniform(0, 0.05))))
        return cycles, requests, failures

    def paths(self, app):
        """Triples of a source, an address and a port. Port 80 of a machine is the Ingress."""
        ports = [app.spec["ports"][0]["nodePort"], *([80] if app.name.startswith("http") else [])]
        return [*((source, app.ip, 80) for source in (*self.pods, *self.machines)),
                *((self.outside, machine.ip, port) for machine in self.machines for port in ports)]

    def request(self, app, source, address, port):
        try:
            if app.name.startswith("http"):
                got, wanted = get(source, address, port, f"{app.name}.test"), (200, "hello\n")
            else:
                with connect(source, address, port) as client:
                    got, wanted = converse(client), "hello\nagain\n"
        except OSError as error:
            got, wanted = error, None
        return None if got == wanted else (app.name, source.ip, address, port, got)

    def test_a_new_leader_wakes_and_puts_to_sleep(self):
        _, servers, worker = start_machines(self, 3)
        eventually(lambda: len(worker.identity()["servers"]), 3)
        app = App(servers[1].api, "web", HTTPD, replicas=2, pod={"nodeName": "w1"})
        app.create()
        app.await_sleep()
        leader = next(each for each in servers if "leader" in "".join(
            line for line in servers[0].skiff("member", "list").splitlines()
            if each.name in line.split()))
        leader.stop(signal.SIGKILL)
        app.api = next(each.api for each in servers if each is not leader)
        with connect(worker.host, app.ip):
            self.assertEqual(get(worker.host, app.ip), (200, "hello\n"))
            self.assertEqual(app.replicas(), 2)
        leader.start()
        app.await_sleep()


if __name__ == "__main__":
    lan.main()
