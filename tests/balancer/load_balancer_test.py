"""LoadBalancer Services: on the nodes' addresses, from a pool with failover, and simulated."""

import json
import os
import unittest

from support import image, lan, machines, temporary_directory
from support.hosts import TCP, UDP, EchoServer, eventually, server_of
from support.real_cluster import SERVICES, Cluster, host_on_a_lan


def balancer(api, name, port=80, app="web", **spec):
    ports = [{"name": protocol.lower(), "protocol": protocol, "port": port, "targetPort": 8080}
             for protocol in ("TCP", "UDP")]
    return api.call("POST", SERVICES, {"metadata": {"name": name}, "spec": {
        "type": "LoadBalancer", "selector": {"app": app}, "ports": ports, **spec}})["spec"]


def change(api, name, **spec):
    api.call("PATCH", f"{SERVICES}/{name}", {"spec": spec})


def addresses(api, name):
    status = api.call("GET", f"{SERVICES}/{name}")["status"]
    return [entry["ip"] for entry in status["loadBalancer"].get("ingress", [])]


def events(api, name, reason):
    selector = f"involvedObject.name={name},reason={reason}"
    listed = api.call("GET", f"/api/v1/events?fieldSelector={selector}")
    return "\n".join(event["message"] for event in listed["items"])


def reaches(client, address, port, wanted, kind=TCP):
    eventually(lambda: server_of(client.ask(address, port, kind, timeout=0.25)), wanted)


def health(client, address, port):
    """The status code and the number of local endpoints."""
    with client.socket() as stream:
        if stream.connect_ex((address, port)) != 0:
            return None
        stream.sendall(b"GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n")
        head, _, body = stream.recv(4096).partition(b"\r\n\r\n")
    return int(head.split()[1]), json.loads(body)["localEndpoints"]


class Assignment(unittest.TestCase):
    """The controller, with simulated nodes."""

    def start(self, *flags):
        directory = temporary_directory(self.addCleanup)
        self.server = machines.Server(directory, "s", self.addCleanup, "--runtime", "fake",
                                      command="dev").start(*flags)
        return self.server.api

    def test_a_port_on_the_nodes_has_one_holder(self):
        api = self.start()
        balancer(api, "older", 81)
        balancer(api, "web")
        eventually(lambda: addresses(api, "web"), ["127.0.0.1"])
        balancer(api, "a-rival")
        change(api, "older", ports=[{"name": "a", "port": 81}, {"name": "b", "port": 80}])
        for name in "a-rival", "older":
            eventually(lambda name=name: "port 80/TCP is held by Service default/web"
                       in events(api, name, "SyncLoadBalancerFailed"))
        self.assertEqual(addresses(api, "a-rival"), [])
        kept = api.get(f"{SERVICES}/older")["status"]["loadBalancer"]["ingress"][0]["ports"]
        self.assertEqual(kept, [{"port": 81, "protocol": "TCP"}])
        api.call("DELETE", f"{SERVICES}/older")
        change(api, "web", type="ClusterIP")
        eventually(lambda: addresses(api, "a-rival"), ["127.0.0.1"])
        eventually(lambda: api.get(f"{SERVICES}/web")["status"], {"loadBalancer": {}})

    def test_a_pool_gives_each_service_an_address(self):
        api = self.start("--load-balancer-pool", "192.0.2.254-192.0.3.1")
        balancer(api, "theirs", loadBalancerClass="example.com/other")
        balancer(api, "chosen", loadBalancerIP="192.0.3.1")
        balancer(api, "any", loadBalancerClass="skiff.dev/load-balancer")
        eventually(lambda: addresses(api, "chosen") + addresses(api, "any"),
                   ["192.0.3.1", "192.0.2.254"])
        for name, spec, words in (
                ("late", {}, "Every address of the pool"),
                ("rival", {"loadBalancerIP": "192.0.3.1"}, "held by Service default/chosen"),
                ("outside", {"loadBalancerIP": "192.0.9.9"}, "not in the pool"),
                ("garbled", {"loadBalancerIP": "x\ny"}, "not in the pool")):
            balancer(api, name, **spec)
            eventually(lambda n=name, w=words: w in events(api, n, "SyncLoadBalancerFailed"))
            self.assertEqual(addresses(api, name), [])
        api.call("DELETE", f"{SERVICES}/any")
        eventually(lambda: addresses(api, "late"), ["192.0.2.254"])
        self.assertEqual(api.get(f"{SERVICES}/theirs")["status"], {"loadBalancer": {}})

    def test_an_address_that_another_controller_writes_later_stays(self):
        for flags in (), ("--load-balancer-pool", "198.51.100.1-198.51.100.1"):
            api = self.start(*flags)
            balancer(api, "web")
            built_in = eventually(lambda api=api: addresses(api, "web"))
            balancer(api, "next")
            eventually(lambda api=api: events(api, "next", "SyncLoadBalancerFailed"))
            theirs = {"ingress": [{"ip": "203.0.113.1", "ipMode": "VIP"}]}
            api.call("PATCH", f"{SERVICES}/web/status?fieldManager=metallb",
                     {"status": {"loadBalancer": theirs}})
            eventually(lambda api=api: addresses(api, "next"), built_in)
            eventually(lambda api=api: api.get(f"{SERVICES}/web")["status"],
                       {"loadBalancer": theirs})
            self.assertIn("metallb",
                          eventually(lambda api=api: events(api, "web", "YieldedLoadBalancer")))

    def test_a_controller_that_keeps_removing_the_address_gets_the_service(self):
        api = self.start()
        balancer(api, "web")

        def write(**status):
            api.call("PATCH", f"{SERVICES}/web/status?fieldManager=metallb", {"status": status})

        def remove_until_yielded():
            for _ in range(2):
                eventually(lambda: addresses(api, "web"))
                write(loadBalancer={"ingress": None})
            eventually(lambda: api.get(f"{SERVICES}/web")["status"]["conditions"][0]["reason"],
                       "LeftToAnotherController")
            self.assertEqual(addresses(api, "web"), [])

        remove_until_yielded()
        write(conditions=None)
        remove_until_yielded()
        theirs = {"ingress": [{"hostname": "web.example.com"}]}
        write(loadBalancer=theirs)
        eventually(lambda: api.get(f"{SERVICES}/web")["status"], {"loadBalancer": theirs})

    def test_another_controller_can_take_over(self):
        api = self.start()
        balancer(api, "web")
        eventually(lambda: addresses(api, "web"))
        self.server.stop()
        api = self.server.start("--disable", "load-balancer").api
        eventually(lambda: api.get(f"{SERVICES}/web")["status"], {"loadBalancer": {}})
        api.call("PATCH", f"{SERVICES}/web/status",
                 {"status": {"loadBalancer": {"ingress": [{"ip": "203.0.113.1"}]}}})
        self.server.stop()
        api = self.server.start().api
        balancer(api, "next")
        eventually(lambda: addresses(api, "next"))
        self.assertEqual(addresses(api, "web"), ["203.0.113.1"])


class OnNodeAddresses(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.host, cls.outside = host_on_a_lan(cls.addClassCleanup)
        cls.cluster = Cluster(cls.host, cls.addClassCleanup, "--listen", "192.0.2.1:6443")
        cls.web = cls.cluster.pod("web", {"app": "web"})
        cls.client = cls.cluster.pod("client")

    def test_source_ranges_apply_to_the_balancer_only(self):
        spec = balancer(self.cluster, "ranged")
        eventually(lambda: addresses(self.cluster, "ranged"), ["192.0.2.1"])
        for client in self.outside, self.client, self.host:
            reaches(client, "192.0.2.1", 80, "web")
        reaches(self.outside, "192.0.2.1", 80, "web", UDP)
        change(self.cluster, "ranged",
               loadBalancerSourceRanges=[" 192.0.2.3/30 ", "192.0.2.0/24", "::/0"])
        reaches(self.client, "192.0.2.1", 80, "timeout")
        reaches(self.outside, "192.0.2.1", 80, "web")
        change(self.cluster, "ranged", loadBalancerSourceRanges=["::/0"])
        reaches(self.outside, "192.0.2.1", 80, "timeout")
        reaches(self.outside, "192.0.2.1", spec["ports"][0]["nodePort"], "web")
        self.cluster.call("DELETE", f"{SERVICES}/ranged")
        reaches(self.outside, "192.0.2.1", 80, "refused")

    def test_a_program_of_the_host_keeps_its_port_and_is_named(self):
        other = EchoServer(self.host, "other", (81,))
        balancer(self.cluster, "taken", 81)
        self.assertIn(f"(pid {os.getpid()})",
                      eventually(lambda: events(self.cluster, "taken", "PortUnavailable")))
        for client in self.outside, self.client:
            self.assertEqual(client.ask("192.0.2.1", 81).server, "other")
        other.close()
        reaches(self.outside, "192.0.2.1", 81, "web")

    def test_the_health_check_port_follows_local_endpoints(self):
        port = balancer(self.cluster, "local", 82,
                        externalTrafficPolicy="Local")["healthCheckNodePort"]
        eventually(lambda: self.outside.ask("192.0.2.1", 82), ("web", "192.0.2.2"))
        eventually(lambda: health(self.outside, "192.0.2.1", port), (200, 1))
        for _ in range(70):
            silent = self.outside.socket()
            self.addCleanup(silent.close)
            silent.connect(("192.0.2.1", port))
        change(self.cluster, "local", selector={"app": "none"})
        eventually(lambda: health(self.outside, "192.0.2.1", port), (503, 0))


class FromAPool(unittest.TestCase):
    def test_one_node_announces_an_address_and_another_takes_over(self):
        network = lan.Lan(self.addCleanup)
        server = network.server("s1", "--load-balancer-pool", "192.0.2.240-192.0.3.9").start()
        api, client = server.api, network.worker("client").host
        image.write_image(network.directory / "image.tar")
        server.skiff("image", "load", network.directory / "image.tar")
        workers = {name: network.worker(name).join(server) for name in ("w1", "w2")}
        for name in workers:
            network.pod(api, name, name)
            api.call("PATCH", f"{machines.PODS}/{name}", {"metadata": {"labels": {"app": "web"}}})
        balancer(api, "web", externalTrafficPolicy="Local")
        balancer(api, "empty", app="none", externalTrafficPolicy="Local")
        balancer(api, "elsewhere", loadBalancerIP="192.0.3.9")
        address, = eventually(lambda: addresses(api, "web"))
        eventually(lambda: "192.0.2.0/24 only" in events(api, "elsewhere", "NotAnnounced"))
        eventually(lambda: "a ready endpoint" in events(api, "empty", "NotAnnounced"))
        owner, seen = client.ask(address, 80)
        self.assertEqual(seen, client.ip)
        standby, = set(workers) - {owner}

        server.kill()
        with network.unplugged(workers[owner]):
            reaches(client, address, 80, standby)
        reaches(client, address, 80, owner)
        workers[owner].kill()
        reaches(client, address, 80, standby, UDP)


if __name__ == "__main__":
    lan.main()
