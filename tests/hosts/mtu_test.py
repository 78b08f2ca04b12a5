"""Pods follow the MTU of the host's link, and TCP works on paths with a smaller one."""

import json
import signal
import socket
import threading
import unittest

from support import hosts, image, lan, real_cluster
from support.hosts import PATIENCE, eventually

SIZE = 300_000


def mtu_of(pod):
    return json.loads(pod.sh("ip -json link show eth0"))[0]["mtu"]


def send_real_frames(namespace, link="eth0"):
    """Without segmentation offload, a veth drops frames above its MTU silently, as a wire does."""
    namespace.sh(f"ip link set {link} gso_max_size 1500 gso_max_segs 1")


def transfer(client, server, address, sender):
    """Connects `client` to `server`, and returns how many bytes of `sender` arrive."""
    with server.socket(timeout=PATIENCE) as listener, client.socket(timeout=PATIENCE) as near:
        listener.bind((address, 0))
        listener.listen()
        near.connect(listener.getsockname())
        with listener.accept()[0] as far:
            far.settimeout(PATIENCE)
            source, sink = (near, far) if sender is client else (far, near)
            thread = threading.Thread(target=source.sendall, args=[bytes(SIZE)], daemon=True)
            thread.start()
            received = 0
            while received < SIZE and (data := sink.recv(SIZE)):
                received += len(data)
            thread.join()
            return received


class MtuCase(unittest.TestCase):
    def assert_transfers(self, client, server, address):
        for sender in server, client:
            self.assertEqual(transfer(client, server, address, sender), SIZE)


class OneMachine(MtuCase):
    def setUp(self):
        self.host, self.gateway = real_cluster.host_on_a_lan(self.addCleanup)
        send_real_frames(self.gateway)

    def cluster(self, *flags):
        return real_cluster.Cluster(self.host, self.addCleanup, *flags)

    def test_a_small_link(self):
        self.host.sh("ip link set eth0 mtu 1400")
        pod = self.cluster().pod("a")
        self.assertEqual(mtu_of(pod), 1400)
        self.assert_transfers(pod, self.gateway, "192.0.2.2")

    def test_a_link_that_changes_under_running_pods(self):
        cluster = self.cluster("--nodes", "2")
        pods = [cluster.pod(f"p{number}", nodeName=f"node-{number}") for number in range(2)]
        for link, wanted in (1300, 1300), (9000, 1500):
            self.host.sh(f"ip link set eth0 mtu {link}")
            eventually(lambda: [mtu_of(pod) for pod in pods], [wanted, wanted])
            self.assertEqual(mtu_of(cluster.pod(f"new-{link}")), wanted)
            self.assert_transfers(pods[0], self.gateway, "192.0.2.2")
            self.assert_transfers(pods[0], pods[1], pods[1].ip)

    def test_a_link_that_changes_between_runs(self):
        cluster = self.cluster()
        pod = cluster.pod("a")
        cluster.stop(signal.SIGKILL)
        self.host.sh("ip link set eth0 mtu 1280")
        cluster.start()
        self.assertEqual(mtu_of(pod), 1280)
        self.assert_transfers(pod, self.gateway, "192.0.2.2")

    def test_a_vpn_with_a_smaller_mtu(self):
        cluster = self.cluster()
        pod = cluster.pod("a")
        office = hosts.Namespace.new()
        self.addCleanup(office.close)
        self.host.link("198.51.100.1/24", office, "198.51.100.2/24", "vpn0")
        self.host.sh("ip link set vpn0 mtu 1280")
        send_real_frames(office, "vpn0")
        self.assert_transfers(pod, office, "198.51.100.2")
        self.assertEqual(mtu_of(pod), 1500)

        port = cluster.service("a", {"app": "a"}, type="NodePort")["ports"][0]["nodePort"]
        cluster.relabel(pod, app="a")
        eventually(lambda: hosts.server_of(office.ask("198.51.100.1", port)), "a")
        with office.socket() as client:
            client.connect(("198.51.100.1", port))
            self.assertLessEqual(client.getsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG), 1240)

        self.host.sh("ip route del default; ip route add default via 198.51.100.2")
        eventually(lambda: mtu_of(pod), 1280)


class TwoMachines(MtuCase):
    def test_the_overlay_follows_one_machines_link(self):
        site = lan.Lan(self.addCleanup)
        server = site.server("s", "--nodes", "1").start()
        image.write_image(site.directory / "image.tar")
        server.skiff("image", "load", site.directory / "image.tar")
        worker = site.worker("w").join(server)
        near, far = site.pod(server.api, "near", "s-node-0"), site.pod(server.api, "far", "w")
        for machine in server, worker:
            send_real_frames(machine.host)
        worker.host.sh("ip link set eth0 mtu 1400")
        eventually(lambda: (mtu_of(near), mtu_of(far)), (1450, 1350))
        eventually(lambda: hosts.server_of(near.ask(far.ip, 8080)), "far")
        self.assert_transfers(near, far, far.ip)
        self.assert_transfers(far, near, near.ip)


if __name__ == "__main__":
    lan.main()
