"""A running worker or server whose machine loses its address or gets another."""

from moving_hosts import MovingHosts, readdress
from support import image, lan
from support.hosts import eventually, server_of
from support.real_cluster import PODS, SERVICES


class Addresses(MovingHosts):
    def check_move(self, *flags):
        self.start_server("--nodes", "1", *flags)
        worker = self.join("w", *flags)
        other = self.lan.pod(self.api, "other", "s-node-0")
        port = self.api.call("POST", SERVICES, {"metadata": {"name": "other"}, "spec": {
            "type": "NodePort", "selector": {"app": "other"},
            "ports": [{"port": 8080}]}})["spec"]["ports"][0]["nodePort"]
        self.assert_reaches(other, worker.pod)
        stream = lan.LongStream(other, worker.pod)
        self.addCleanup(stream.close)

        readdress(worker, "192.0.2.12")
        self.assert_serves_at_its_address(worker)
        self.assert_reaches(other, worker.pod)
        self.assert_reaches(worker.pod, other)
        stream.assert_flows()
        for client in self.server.host, worker.pod:
            eventually(lambda client=client: server_of(client.ask("192.0.2.12", port)), "other")
        self.assert_reaches(other, self.lan.pod(self.api, "later", "w"))
        self.assertIn("the node IP is now 192.0.2.12", worker.log())
        return worker

    def test_a_worker_follows_its_address(self):
        worker = self.check_move()
        worker.stop()
        self.assert_serves_at_its_address(worker.start())

    def test_a_pod_on_the_hosts_network_gets_the_new_address(self):
        self.start_server()
        worker = self.join("w")
        self.api.call("POST", PODS, image.pod("shared", nodeName="w", hostNetwork=True))
        eventually(lambda: self.api.phase("shared"), "Running")
        readdress(worker, "192.0.2.12")
        eventually(lambda: self.api.get(f"{PODS}/shared")["status"]["podIP"], "192.0.2.12")

    def test_direct_routes_follow_too(self):
        worker = self.check_move("--direct-routing")
        self.assertIn("via 192.0.2.12 ", self.server.host.sh(f"ip route get {worker.pod.ip}"))

    def test_a_gap_without_an_address_where_any_address_can_be_bound(self):
        self.start_server()
        worker = self.join("w")
        worker.host.sh("echo 1 > /proc/sys/net/ipv4/ip_nonlocal_bind")
        readdress(worker, None)
        eventually(lambda: "no longer has the node IP 192.0.2.2" in worker.log())
        readdress(worker, "192.0.2.13")
        self.assert_serves_at_its_address(worker)

    def test_a_worker_keeps_the_address_that_the_user_chose(self):
        self.start_server()
        worker = self.join("w", "--node-ip", "192.0.2.2")
        readdress(worker, "192.0.2.12")
        eventually(lambda: self.state(worker), (None, "False"))
        self.assertRegex(worker.log(), r"no longer has the node IP 192\.0\.2\.2.*--node-ip")
        readdress(worker, "192.0.2.2")
        self.assert_serves_at_its_address(worker)
        self.api.call("DELETE", f"{PODS}/{worker.pod.name}")
        eventually(lambda: self.api.ask("GET", f"{PODS}/{worker.pod.name}")[0], 404)

    def test_a_server_logs_the_loss_of_its_address(self):
        self.start_server()
        readdress(self.server, "192.0.2.11")
        eventually(lambda: "no longer has the server's address 192.0.2.1," in self.server.log())
        readdress(self.server, "192.0.2.1")
        eventually(lambda: "the server's address 192.0.2.1 is back" in self.server.log())


if __name__ == "__main__":
    lan.main()
