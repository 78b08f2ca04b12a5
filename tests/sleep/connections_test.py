"""Connections to sleeping Services, on a dual-stack machine with two nodes."""

import contextlib
import itertools
import re
import signal
import time
import unittest

from sleep import apps
from sleep.apps import GREETER, HTTPD, NETWORKING, App, connect, converse, get
from support import eventually, lan
from support.hosts import TCP, UDP, Answer, exchange, server_of
from support.real_cluster import PODS, Cluster, host_on_a_lan

HOST = {4: "192.0.2.1", 6: "2001:db8::1"}
OUTSIDE = {4: "192.0.2.2", 6: "2001:db8::2"}
HELLO = 200, "hello\n"
NEVER_READY = {"readinessProbe": {"tcpSocket": {"port": 1}}}
# Time in which a wrong sleep or wake-up would show. A slow machine only makes the check weaker.
WHILE = 2.5


def on(node):
    return {"nodeName": node}


def is_held(node, app):
    """Whether the node's rules lead the Service to the wake listener."""
    elements = node.sh("nft list map ip skiff endpoints")
    return re.search(rf"{app.ip} [^:]*: [\d.]+ \. 1023", elements)


def is_reset(client):
    try:
        client.recv(1)
    except ConnectionResetError:
        return True
    return False


def is_turned_away(source, address, port=80):
    """The reset may arrive before `connect` has returned."""
    try:
        with connect(source, address, port) as client:
            return is_reset(client)
    except ConnectionResetError:
        return True


class Connections(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.host, cls.outside = host_on_a_lan(cls.addClassCleanup)
        cls.host.sh(f"ip address add {HOST[6]}/64 dev eth0 nodad")
        cls.outside.sh(f"ip address add {OUTSIDE[6]}/64 dev eth0 nodad")
        cls.host.sh(f"ip -6 route add default via {OUTSIDE[6]}")
        cls.cluster = Cluster(cls.host, cls.addClassCleanup, "--nodes", "2",
                              "--cluster-cidr", "10.244.0.0/16,fd00:10:244::/56",
                              "--service-cidr", "10.96.0.0/16,fd00:10:96::/112")
        cls.near, cls.far = (cls.cluster.pod(name, {"app": name}, serve=(), nodeName=node)
                             for name, node in (("near", "node-0"), ("far", "node-1")))

    def app(self, name, *script, **options):
        made = App(self.cluster, name, *script, **options)
        self.addCleanup(self.cluster.call, "DELETE", made.service_path)
        made.create_asleep()
        self.addCleanup(self.cluster.call, "DELETE", made.path)
        made.await_sleep()
        for node in "node-0", "node-1":
            space = self.cluster.node_namespace(node)
            eventually(lambda space=space: is_held(space, made))
        return made

    def policy(self, name, app, **spec):
        self.cluster.call("POST", f"{NETWORKING}/networkpolicies", {
            "metadata": {"name": name},
            "spec": {"podSelector": {"matchLabels": {"app": app}}, **spec}})
        self.addCleanup(self.cluster.call, "DELETE", f"{NETWORKING}/networkpolicies/{name}")

    def addresses(self, pod):
        status = self.cluster.call("GET", f"{PODS}/{pod.name}")["status"]
        return dict(zip((4, 6), (each["ip"] for each in status["podIPs"]), strict=True))

    def test_every_path_is_held_and_keeps_the_clients_address(self):
        app = self.app("paths", protocols=("TCP", "UDP"), pod=on("node-0"),
                              service={"type": "LoadBalancer", "ports": [
                                  {"name": each.lower(), "protocol": each, "port": 8000,
                                   "targetPort": 8080} for each in ("TCP", "UDP")]})
        paths = []
        for (index, version), (port, kind) in itertools.product(
                enumerate((4, 6)), zip(app.spec["ports"], (TCP, UDP), strict=True)):
            paths += [(pod, app.spec["clusterIPs"][index], 8000, kind, self.addresses(pod)[version])
                      for pod in (self.near, self.far)]
            paths += [(self.outside, HOST[version], number, kind, OUTSIDE[version])
                      for number in (8000, port["nodePort"])]
            paths.append((self.host, app.spec["clusterIPs"][index], 8000, kind, None))
        clients = [self.enterContext(connect(*path[:4])) for path in paths]
        for client in clients:
            client.send(b"?")
        with app.serve():
            for client, (_, *path, seen) in zip(clients, paths, strict=True):
                with self.subTest(path=path):
                    wanted = Answer("paths", seen or client.getsockname()[0])
                    self.assertEqual(Answer(*client.recv(200).decode().split()), wanted)
                    client.send(b"?")
                    self.assertEqual(Answer(*client.recv(200).decode().split()), wanted)
            # The kernel sends new connections to the pod itself.
            self.assertFalse(is_held(self.cluster.node_namespace(), app))

    def test_a_local_traffic_policy_and_session_affinity(self):
        notes = {"idle-after": "1h", "max-held-connections": "2"}
        app = self.app("sticky", pod=on("node-1"), notes=notes, service={
            "type": "LoadBalancer", "externalTrafficPolicy": "Local", "sessionAffinity": "ClientIP",
            "ports": [{"port": 81, "targetPort": 8080}]})
        # A load balancer would send nothing to a node that reports no endpoint.
        self.assertEqual(get(self.outside, HOST[4], app.spec["healthCheckNodePort"])[0], 200)
        for _ in range(2):  # Clients that have given up leave their places to the next.
            connect(self.near, app.ip, 81).close()
        clients = [self.enterContext(connect(*path)) for path in (
            (self.outside, HOST[4], app.spec["ports"][0]["nodePort"]), (self.near, app.ip, 81))]
        with app.serve():
            self.assertEqual([server_of(exchange(client)) for client in clients], ["sticky"] * 2)
        self.assertIn(f"{self.near.ip} . {app.ip} ",
                      self.cluster.node_namespace().sh("nft list map ip skiff affinity"))

    def test_a_datagram_wakes_and_a_stream_of_them_keeps_awake(self):
        app = self.app("udp", protocols=("UDP",), pod=on("node-1"))
        client = self.enterContext(connect(self.near, app.ip, kind=UDP))
        client.send(b"?")
        with app.serve():
            generation = app.generation()
            for _ in range(20):
                self.assertEqual(client.recv(200).split(), [b"udp", self.near.ip.encode()])
                time.sleep(0.2)
                client.send(b"?")
            self.assertEqual(app.generation(), generation)
            app.await_sleep()

    def test_open_connections_are_activity_and_probes_are_not(self):
        probe = {"tcpSocket": {"port": 8080}, "periodSeconds": 1}
        relayed, direct = (self.app(name, GREETER, container={"livenessProbe": probe,
                                                              "readinessProbe": probe})
                           for name in ("relayed", "direct"))
        with connect(self.far, direct.ip) as waking:
            self.assertEqual(converse(waking), "hello\nagain\n")
            clients = [connect(self.near, each.ip) for each in (relayed, direct)]
        for client in clients:
            self.assertEqual(converse(self.enterContext(client)), "hello\nagain\n")
        generations = relayed.generation(), direct.generation()
        time.sleep(WHILE)
        self.assertEqual((relayed.generation(), direct.generation()), generations)
        for client in clients:
            self.assertEqual(converse(client, greeted=True), "again\n")
            client.close()
        relayed.await_sleep()
        direct.await_sleep()

    def test_the_ingress_holds_requests_and_its_idle_connections_are_no_activity(self):
        web, guard = self.app("web", HTTPD, pod=on("node-1")), self.app("guard", HTTPD)
        web.add_ingress({"nginx.ingress.kubernetes.io/auth-url":
                         "http://guard.default.svc.cluster.local/"})
        self.addCleanup(self.cluster.call, "DELETE", f"{NETWORKING}/ingresses/web")
        apps.await_route(self.outside, HOST[4], "web.test")
        with contextlib.closing(apps.http_client(self.outside, HOST[6])) as client:
            client.request("GET", "/", headers={"Host": "web.test"})
            self.assertEqual(apps.reply_of(client), HELLO)
            web.await_sleep()
            guard.await_sleep()
            client.request("POST", "/missing", "body", headers={"Host": "web.test"})
            self.assertEqual(apps.reply_of(client)[0], 501)  # From httpd.

    def test_a_client_that_a_policy_denies_wakes_nothing(self):
        local, remote, closed = (self.app(name, HTTPD, pod=on(node), service={"type": "NodePort"})
                                 for name, node in (("local", "node-0"), ("remote", "node-1"),
                                                    ("closed", "node-0")))
        def peers(*names):
            return [{"podSelector": {"matchLabels": {"app": name}}} for name in names]
        for app in local, remote:
            self.policy(app.name, app.name,
                        ingress=[{"from": peers("near"), "ports": [{"port": "tcp"}]}])
        self.policy("near", "near", policyTypes=["Egress"],
                    egress=[{"to": peers("local", "remote")}])
        eventually(lambda: self.near.ask(OUTSIDE[4], 8080, timeout=0.2), "timeout")
        second_node = self.cluster.node_namespace("node-1")
        eventually(lambda: "policy" in second_node.sh("nft list tables"))
        generations = [app.generation() for app in (local, remote, closed)]
        for index in 0, 1:
            self.assertTrue(is_turned_away(self.near, closed.spec["clusterIPs"][index]))
            for app in local, remote:
                self.assertTrue(is_turned_away(self.far, app.spec["clusterIPs"][index]))
        self.assertTrue(is_turned_away(self.outside, HOST[4], local.spec["ports"][0]["nodePort"]))
        time.sleep(1)
        self.assertEqual([app.generation() for app in (local, remote, closed)], generations)
        self.assertEqual(get(self.near, local.spec["clusterIPs"][1]), HELLO)
        self.assertEqual(get(self.near, remote.ip), HELLO)

    def test_the_wait_and_the_number_of_held_connections_are_bounded(self):
        app = self.app("stuck", container=NEVER_READY,
                       notes={"wake-timeout": "2s", "max-held-connections": "2"})
        app.add_ingress()
        self.addCleanup(self.cluster.call, "DELETE", f"{NETWORKING}/ingresses/stuck")
        apps.await_route(self.outside, HOST[4], "stuck.test")
        requests = [self.enterContext(contextlib.closing(apps.http_client(self.outside, HOST[4])))
                    for _ in range(3)]
        for client in requests:
            client.request("GET", "/", headers={"Host": "stuck.test"})
        held = [self.enterContext(connect(self.near, app.ip)) for _ in range(2)]
        self.assertTrue(is_turned_away(self.near, app.ip))
        self.assertEqual([is_reset(client) for client in held], [True, True])
        self.assertCountEqual([apps.reply_of(client) for client in requests],
                              [(503, "too many requests are waiting for the Service\n"),
                               *[(503, "the Service did not wake in time\n")] * 2])
        for reason, text in ("TooManyHeldConnections", "holds 2"), ("WakeTimeout", "within 2s"):
            self.assertIn(text, eventually(lambda reason=reason: self.cluster.events(reason))[0])

    def test_a_connection_during_a_restart_is_only_delayed(self):
        app = self.app("restart", HTTPD, replicas=2)
        self.cluster.stop(signal.SIGKILL)
        client = self.enterContext(self.near.socket(timeout=0))
        client.connect_ex((app.ip, 80))
        self.cluster.start()
        client.settimeout(60)
        client.sendall(b"GET / HTTP/1.0\r\n\r\n")
        with client.makefile("rb") as reply:
            self.assertTrue(reply.read().endswith(b"hello\n"))
            self.assertEqual(app.replicas(), 2)


if __name__ == "__main__":
    lan.main()
