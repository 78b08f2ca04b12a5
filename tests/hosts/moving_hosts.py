"""A server and workers on a LAN whose machines get other addresses."""

import unittest

from support import image, lan
from support.hosts import eventually, server_of
from support.machines import PODS
from support.real_cluster import pids_with


def readdress(machine, address):
    """Replaces the machine's address, as a DHCP client does. None leaves it without one."""
    machine.host.sh(f"ip address del {machine.host.ip}/24 dev eth0" if machine.host.ip else "true")
    machine.host.ip = address
    if address:
        machine.host.sh(f"ip address add {address}/24 dev eth0")


class MovingHosts(unittest.TestCase):
    def start_server(self, *flags):
        self.lan = lan.Lan(self.addCleanup)
        self.server = self.lan.server("s", *flags).start()
        self.api = self.server.api
        image.write_image(self.lan.directory / "image.tar")
        self.server.skiff("image", "load", self.lan.directory / "image.tar")

    def join(self, name, *flags):
        """Returns a worker with a running pod, which is its `pod`."""
        worker = self.lan.worker(name).join(self.server, *flags)
        worker.pod = self.lan.pod(self.api, f"on-{name}", name)
        worker.pids = pids_with(worker.pod.marker)
        return worker

    def forget_neighbours(self, *machines):
        """Saves the wait for stale ARP entries to expire."""
        for machine in self.server, *machines:
            machine.host.sh("ip neighbour flush dev eth0")

    def state(self, worker):
        """The Node's InternalIP or None, and the status of its condition Ready."""
        status = self.api.get(f"/api/v1/nodes/{worker.name}")["status"]
        addresses = {one["type"]: one["address"] for one in status["addresses"]}
        conditions = {one["type"]: one["status"] for one in status["conditions"]}
        return addresses.get("InternalIP"), conditions["Ready"]

    def assert_reaches(self, source, target):
        eventually(lambda: server_of(source.ask(target.ip, 8080)), target.name)

    def assert_serves_at_its_address(self, worker):
        """Also checks that the worker's pod has kept running."""
        pod = f"{PODS}/{worker.pod.name}"
        eventually(lambda: self.state(worker), (worker.host.ip, "True"))
        eventually(lambda: self.api.get(pod)["status"]["hostIP"], worker.host.ip)
        eventually(lambda: self.api.ask("GET", f"{pod}/log"), (200, f"I am {worker.pod.name}\n"))
        eventually(lambda: worker.identity()["nodeIp"], worker.host.ip)
        self.assertEqual(pids_with(worker.pod.marker), worker.pids)
