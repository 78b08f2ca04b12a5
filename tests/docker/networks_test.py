"""Networks: names in DNS, isolation, connect and disconnect. The cluster has two nodes."""

import json
import os
import time

from support import eventually
from support.docker_engine import IMAGE, EngineTest, main

SERVE = ("sh", "-c", "hostname > /tmp/index.html; exec httpd -f -p 80 -h /tmp")


class Networks(EngineTest):
    options = ("--nodes", "2")

    def network(self, *words):
        name = self.unique("My_Net")
        self.docker("network", "create", *words, name)
        self.addCleanup(self.engine.run, "network", "rm", name)
        return name

    def serve(self, *words):
        container = self.detach(*words, IMAGE, *SERVE)
        eventually(lambda: self.get(container, "127.0.0.1"))
        return container

    def get(self, client, host):
        """Returns the server's host name, or "" if there is no reply within a second."""
        done = self.engine.run("exec", client, "timeout", "1", "wget", "-qO-", f"http://{host}/")
        return done.stdout.strip()

    def resolve(self, client, name):
        lines = self.engine.run("exec", client, "nslookup", "-type=a", name).stdout.splitlines()
        return sorted(line.split()[1] for line in lines[2:] if line.startswith("Address"))

    def address(self, container):
        networks = self.engine.inspect(container)["NetworkSettings"]["Networks"]
        return next(iter(networks.values()))["IPAddress"]

    def reaches(self, client, host, server):
        eventually(lambda: self.get(client, host) == server[:12])

    def test_names_and_aliases_resolve_within_a_network(self):
        network = self.network()
        first = self.serve("--network", network, "--name", "Web_1", "--network-alias", "web.shop",
                           "--network-alias", "pool")
        second = self.serve("--network", network, "--network-alias", "pool", "--link", "Web_1:up")
        for name in "Web_1", "web.shop", f"Web_1.{network}", first[:12], "up":
            self.reaches(second, name, first)
        self.assertEqual(self.resolve(first, "pool"),
                         sorted([self.address(first), self.address(second)]))
        self.assertEqual(self.resolve(first, "up"), [])
        self.docker("exec", second, "nslookup", "up")
        self.docker("rename", "Web_1", "renamed")
        self.reaches(second, "renamed", first)
        self.assertEqual(self.resolve(second, "Web_1"), [])
        self.docker("kill", first)
        eventually(lambda: self.resolve(second, "pool") == [self.address(second)])

    def test_networks_isolate_until_a_container_joins(self):
        left, right = self.network(), self.network()
        server = self.serve("--network", left, "--network-alias", "db")
        client = self.serve("--network", right, "--network-alias", "db")
        on_bridge = self.serve()
        self.reaches(client, "db", client)
        for source, target in (client, server), (on_bridge, server), (server, on_bridge):
            self.assertEqual(self.get(source, self.address(target)), "")

        self.docker("network", "connect", "--alias", "guest", left, client)
        self.reaches(client, server[:12], server)
        self.reaches(server, "guest", client)
        self.assertIn("already exists", self.fails("network", "connect", left, client))
        self.assertEqual(set(self.engine.inspect(left, "network")["Containers"]), {server, client})
        self.assertEqual(self.docker("ps", "-q", "--filter", f"network={right}"), client[:12])

        self.engine.restart()
        self.reaches(server, "guest", client)
        self.assertIn("active endpoints", self.fails("network", "rm", left))
        self.docker("network", "disconnect", left, client)
        eventually(lambda: self.resolve(server, "guest") == [])
        eventually(lambda: self.get(client, self.address(server)) == "")

    def test_bridge_has_addresses_and_links_but_no_names(self):
        server = self.serve("--name", "plain", "--expose", "80", "-e", "KIND=$(x)")
        client = self.serve("--link", "plain:my-db")
        self.reaches(client, self.address(server), server)
        self.reaches(client, "my-db", server)
        self.assertEqual(self.resolve(client, "plain"), [])
        variables = self.docker("exec", client, "env").splitlines()
        self.assertIn("MY_DB_PORT_80_TCP=tcp://my-db:80", variables)
        self.assertIn("MY_DB_ENV_KIND=$(x)", variables)

    def test_an_internal_network_reaches_only_its_members(self):
        internal = self.network("--internal")
        host = self.serve("--network", "host")
        self.engine.kubectl("delete", "networkpolicies", "--all")  # A start restores them.
        inside, peer = self.serve("--network", internal), self.serve("--network", internal)
        gateway = self.engine.inspect("bridge", "network")["IPAM"]["Config"][0]["Gateway"]
        self.reaches(inside, peer[:12], peer)
        self.assertEqual(self.get(inside, gateway), "")
        self.docker("network", "connect", "bridge", inside)
        eventually(lambda: self.get(inside, gateway) == self.get(host, "127.0.0.1"))

    def test_host_and_none(self):
        self.assertEqual(
            self.docker("run", "--rm", "--network=host", IMAGE, "readlink", "/proc/self/ns/net"),
            os.readlink("/proc/self/ns/net"))
        alone = self.detach("--network=none", IMAGE, "sleep", "1000")
        self.assertEqual(self.docker("exec", alone, "ls", "/sys/class/net"), "lo")
        self.assertIn("host and none", self.fails("network", "connect", "bridge", alone))

    def test_hosts_and_resolver_settings(self):
        files = self.docker("run", "--rm", "--add-host=extra:192.0.2.7", "--dns=192.0.2.53",
                            "--add-host=host.docker.internal:host-gateway", "--dns-option=ndots:2",
                            "--dns-search=example.test", IMAGE, "cat", "/etc/hosts",
                            "/etc/resolv.conf")
        for text in ("192.0.2.7\textra", "\thost.docker.internal", "nameserver 192.0.2.53",
                     "search example.test", "options ndots:2"):
            self.assertIn(text, files)

    def test_what_cannot_be_honoured_is_refused_by_name(self):
        network = self.network()
        create = ("create", "--network", network)
        for words, text in (
                (("network", "create", "--subnet=192.0.2.0/24", "n"), "IPAM.Config"),
                (("network", "create", "--driver=overlay", "n"), "Driver"),
                (("network", "create", "--ipv6", "n"), "EnableIPv6"),
                (("network", "create", "-o", "com.docker.network.driver.mtu=9", "n"), "driver.mtu"),
                (("network", "create", network), "already exists"),
                (("network", "rm", "bridge"), "pre-defined"),
                ((*create, "--ip=192.0.2.9", IMAGE), "IPAMConfig"),
                ((*create, "--mac-address=02:00:00:00:00:01", IMAGE), "MacAddress"),
                (("create", "--network=name=bridge,driver-opt=com.docker.network.x=1", IMAGE),
                 "com.docker.network.x"),
                ((*create, "--dns=192.0.2.53", IMAGE), "HostConfig.Dns"),
                (("create", "--network=container:x", IMAGE), "NetworkMode"),
                (("create", "--network=absent", IMAGE), "network absent not found")):
            self.assertIn(text, self.fails(*words))

    def test_filters_prune_and_events(self):
        used, unused = self.network("--label=kind=a"), self.network("--label=kind=a")
        other = self.network("--label=kind=b")
        self.detach("--network", used, IMAGE, "sleep", "1000")
        stopped = self.docker("create", "--network", unused, IMAGE, "true")
        listed = self.docker("network", "ls", "--format={{.Name}}", "--filter=label=kind=b")
        self.assertEqual(listed, other)
        pruned = self.docker("network", "prune", "-f", "--filter=label=kind=a")
        self.assertEqual(pruned.splitlines()[1:], [unused])
        self.assertIn(f"network {unused} not found", self.fails("start", stopped))
        events = self.docker("events", "--since=1", f"--until={time.time()}", "--format=json",
                             f"--filter=network={unused}", "--filter=type=network")
        self.assertEqual([json.loads(line)["Action"] for line in events.splitlines()],
                         ["create", "destroy"])
        self.docker("network", "create", unused)
        self.docker("start", "-a", stopped)
        self.docker("rm", stopped)


class WithoutNetworkPolicy(EngineTest):
    options = ("--disable", "network-policy")

    def test_a_network_says_that_it_does_not_isolate(self):
        self.assertIn("network-policy", self.fails("network", "create", "--internal", "closed"))
        status, reply = self.engine.request("POST", "/networks/create", {"Name": "open"})
        self.assertEqual(status, 201)
        self.assertRegex(reply["Warning"], "do not isolate.*network-policy")


if __name__ == "__main__":
    main("kubectl")
