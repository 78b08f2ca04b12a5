"""Policies, ARP announcements and simulated nodes after a worker's address has changed."""

import socket

from moving_hosts import MovingHosts, readdress
from support import hosts, lan
from support.hosts import PATIENCE, eventually, server_of
from support.real_cluster import SERVICES

ETH_P_ARP = 0x806
POLICIES = "/apis/networking.k8s.io/v1/namespaces/default/networkpolicies"


class Rules(MovingHosts):
    def test_a_policy_admits_the_node_at_its_new_address(self):
        self.start_server("--nodes", "1")
        worker = self.join("w")
        other = self.lan.pod(self.api, "other", "s-node-0")
        self.assert_reaches(other, worker.pod)
        self.api.call("POST", POLICIES, {"metadata": {"name": "deny"}, "spec": {"podSelector": {}}})
        eventually(lambda: isinstance(other.ask(worker.pod.ip, 8080), hosts.Answer), False)
        readdress(worker, "192.0.2.12")
        self.assert_serves_at_its_address(worker)
        with worker.host.socket(timeout=PATIENCE) as client:
            client.bind(("192.0.2.12", 0))
            client.connect((worker.pod.ip, 8080))
            self.assertEqual(hosts.exchange(client), (worker.pod.name, "192.0.2.12"))
        self.assertNotIsInstance(other.ask(worker.pod.ip, 8080), hosts.Answer)

    def test_heartbeats_stop_announcing_the_old_address(self):
        self.start_server("--load-balancer-pool", "192.0.2.240-192.0.2.250")
        worker = self.join("w")
        self.api.call("POST", SERVICES, {"metadata": {"name": "web"}, "spec": {
            "type": "LoadBalancer", "selector": {"app": worker.pod.name},
            "ports": [{"port": 8080}]}})
        eventually(lambda: server_of(self.server.host.ask("192.0.2.240", 8080)), worker.pod.name)
        readdress(worker, "192.0.2.12")
        self.assert_serves_at_its_address(worker)
        with self.server.host.entered():
            capture = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(ETH_P_ARP))
        with capture:
            capture.settimeout(PATIENCE)
            senders = {socket.inet_ntoa(capture.recv(64)[14:18]) for _ in range(12)}
        self.assertIn("192.0.2.12", senders)
        self.assertNotIn("192.0.2.2", senders)
        self.forget_neighbours()
        eventually(lambda: server_of(self.server.host.ask("192.0.2.240", 8080)), worker.pod.name)

    def test_a_simulated_node_follows_too(self):
        self.start_server()
        worker = self.lan.worker("w").join(self.server, "--runtime", "fake")
        readdress(worker, "192.0.2.12")
        eventually(lambda: self.state(worker), ("192.0.2.12", "True"))
        worker.stop()


if __name__ == "__main__":
    lan.main()
