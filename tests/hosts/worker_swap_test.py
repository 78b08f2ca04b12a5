"""Workers that get an address that another Node still has."""

from moving_hosts import MovingHosts, readdress
from support import lan
from support.hosts import eventually


class Swaps(MovingHosts):
    def setUp(self):
        self.start_server()
        self.workers = self.a, self.b = self.join("w1"), self.join("w2")

    def swap(self):
        addresses = self.b.host.ip, self.a.host.ip
        for worker in self.workers:
            readdress(worker, None)
        for worker, address in zip(self.workers, addresses, strict=True):
            readdress(worker, address)
        self.forget_neighbours(*self.workers)

    def assert_recovered(self):
        for worker in self.workers:
            self.assert_serves_at_its_address(worker)
        self.assert_reaches(self.a.pod, self.b.pod)
        self.assert_reaches(self.b.pod, self.a.pod)

    def test_while_they_run(self):
        self.swap()
        self.assert_recovered()

    def test_across_a_restart(self):
        for worker in self.workers:
            worker.stop()
        self.swap()
        self.a.launch("node")
        eventually(lambda: self.state(self.a), (None, "False"))
        self.b.start()
        self.a.await_ready()
        self.assert_recovered()

    def test_across_a_restart_before_the_server_is_back(self):
        for machine in *self.workers, self.server:
            machine.stop()
        self.swap()
        for machine in *self.workers, self.server:
            machine.start()
        self.assert_recovered()

    def test_only_a_silent_node_loses_its_address(self):
        self.b.stop()
        taken = self.b.host.ip
        readdress(self.b, None)
        readdress(self.a, taken)
        self.forget_neighbours(self.a)
        eventually(lambda: self.state(self.a), (None, "False"))
        eventually(lambda: f'{taken} is in use by node "w2"' in self.a.log())
        self.assertEqual(self.state(self.b), (taken, "True"))
        # The node controller writes this after its grace period.
        self.api.call("PATCH", "/api/v1/nodes/w2/status",
                      {"status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}})
        self.assert_serves_at_its_address(self.a)
        self.assertEqual(self.state(self.b), (None, "Unknown"))


if __name__ == "__main__":
    lan.main()
