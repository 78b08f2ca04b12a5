"""Ingress in a cluster: status addresses, classes, `--disable`, workers and what they may read."""

import base64
import contextlib
import http.client
import ssl
import unittest

from ingress.ingress_case import (
    CLASSES,
    INGRESSES,
    SECRETS,
    basic,
    ingress,
    make_certificate,
    password_secret,
    rule,
    tls_secret,
)
from support import eventually, image, lan, machines, real_cluster, temporary_directory
from support.lan import main

WEB = rule("web.test", ("/", "web"))


def addresses(api, name):
    status = api.get(f"{INGRESSES}/{name}")["status"]["loadBalancer"]
    return [one["ip"] for one in status.get("ingress", [])]


def class_names(api):
    return [one["metadata"]["name"] for one in api.get(CLASSES)["items"]]


class SimulatedCluster(unittest.TestCase):
    def test_status_and_classes(self):
        server = machines.Server(temporary_directory(self.addCleanup), "dev",
                                 self.addCleanup, "--runtime", "fake", "--nodes", "2",
                                 command="dev").start()
        api = server.api

        def create(name, **spec):
            made = api.call("POST", INGRESSES, ingress(name, WEB, **spec))
            return made["spec"]["ingressClassName"]

        # The status that another controller writes must stay.
        create("foreign", ingressClassName="404")
        api.call("PATCH", f"{INGRESSES}/foreign/status",
                 {"status": {"loadBalancer": {"ingress": [{"ip": "203.0.113.1"}]}}})
        self.assertEqual(create("plain"), "skiff")
        create("nginx", ingressClassName="nginx")
        nodes = [node["status"]["addresses"][0]["address"]
                 for node in api.get("/api/v1/nodes")["items"]]
        for name in "plain", "nginx":
            eventually(lambda name=name: addresses(api, name), list(dict.fromkeys(nodes)))

        # The built-in class is created again, so it is newer, and still loses.
        api.call("POST", CLASSES, {"spec": {"controller": "example.com/own"}, "metadata": {
            "name": "zz", "annotations": {"ingressclass.kubernetes.io/is-default-class": "true"}}})
        api.call("DELETE", f"{CLASSES}/skiff")
        eventually(lambda: class_names(api), ["skiff", "zz"])
        self.assertEqual(create("later"), "zz")
        api.call("PATCH", f"{INGRESSES}/nginx", {"spec": {"ingressClassName": "zz"}})
        eventually(lambda: addresses(api, "nginx"), [])
        self.assertEqual(addresses(api, "later"), [])
        self.assertEqual(addresses(api, "foreign"), ["203.0.113.1"])

        server.stop()
        api = server.start("--disable", "ingress").api
        eventually(lambda: (class_names(api), addresses(api, "plain")), (["zz"], []))
        self.assertEqual(addresses(api, "foreign"), ["203.0.113.1"])


class TwoMachines(unittest.TestCase):
    def fetch(self, machine, trust, path="/", headers=None):
        context = ssl.create_default_context(cafile=trust)
        connection = http.client.HTTPConnection("web.test")
        try:
            with machine.host.socket(timeout=10) as plain, contextlib.closing(connection):
                plain.connect((machine.host.ip, 443))
                connection.sock = context.wrap_socket(plain, server_hostname="web.test")
                connection.request("GET", path, headers=headers or {})
                return connection.getresponse().read()
        except OSError as error:
            return type(error)

    def test_every_node_serves_and_reads_only_the_secrets_that_it_needs(self):
        network = lan.Lan(self.addCleanup)
        server = network.server("s1", "--nodes", "1").start()
        image.write_image(network.directory / "image.tar")
        server.skiff("image", "load", network.directory / "image.tar")
        worker = network.worker("w1").join(server)
        api = server.api
        files = make_certificate(network.directory, "web", "web.test")
        for name in "web", "foreign", "unused":
            api.call("POST", SECRETS, tls_secret(name, files))
        api.call("POST", "/apis/networking.k8s.io/v1/namespaces/default/networkpolicies", {
            "metadata": {"name": "proxy-only"}, "spec": {"podSelector": {}, "ingress": [{"from": [{
                "namespaceSelector": {},
                "podSelector": {"matchLabels": {"k8s-app": "skiff-ingress"}}}]}]}})
        pod = image.pod(
            "web", "cd /tmp; echo hello > index.html; exec httpd -f -p 8080", nodeName="w1")
        pod["metadata"]["labels"] = {"app": "web"}
        api.call("POST", machines.PODS, pod)
        api.call("POST", real_cluster.SERVICES, {"metadata": {"name": "web"}, "spec": {
            "selector": {"app": "web"}, "ports": [{"port": 80, "targetPort": 8080}]}})
        api.call("POST", INGRESSES, ingress("foreign", WEB, ingressClassName="other",
                                            tls=[{"secretName": "foreign"}]))
        api.call("POST", INGRESSES, ingress("web", WEB, tls=[{"secretName": "web"}]))
        eventually(lambda: addresses(api, "web"), [server.host.ip, worker.host.ip])
        for machine in server, worker:
            eventually(lambda machine=machine: self.fetch(machine, files[0]), b"hello\n")

        node = machines.Api(server.address, worker.pem(), enter=worker.host.entered)
        for method, path, wanted in (("GET", f"{SECRETS}/web", 200), ("GET", SECRETS, 403),
                                     ("GET", f"{SECRETS}/foreign", 403),
                                     ("GET", f"{SECRETS}/unused", 403),
                                     ("GET", "/api/v1/namespaces/kube-system/secrets/web", 403),
                                     ("DELETE", f"{SECRETS}/web", 403),
                                     ("DELETE", f"{INGRESSES}/web", 403)):
            self.assertEqual(node.ask(method, path)[0], wanted, path)

        api.call("POST", INGRESSES, ingress(
            "login", rule("web.test", ("/index.html", "web")),
            annotations={"auth-type": "basic", "auth-secret": "users"}))
        api.call("POST", SECRETS, password_secret("users", auth="ann:{PLAIN}x\nbob:clear\n",
                                                  token="private"))
        eventually(lambda: self.fetch(worker, files[0], "/index.html"),
                   b"authentication is required\n")
        self.assertEqual(self.fetch(worker, files[0], "/index.html", basic("ann", "x")), b"hello\n")
        named = f"{SECRETS}?fieldSelector=metadata.name%3D"
        (seen,) = node.get(f"{named}users&view=passwords")["items"]
        self.assertEqual({key: base64.b64decode(text) for key, text in seen["data"].items()},
                         {"auth": b"ann:{PLAIN}x\n1?:\n", "token": b""})
        for path in f"{SECRETS}/users", f"{named}users", f"{named}unused&view=passwords":
            self.assertEqual(node.ask("GET", path)[0], 403, path)

        server.stop()
        self.assertEqual(self.fetch(worker, files[0]), b"hello\n")
        server.start("--disable", "ingress")
        for machine in server, worker:
            eventually(lambda one=machine: self.fetch(one, files[0]), ConnectionRefusedError)
        eventually(lambda: node.ask("GET", f"{SECRETS}/web")[0], 403)


if __name__ == "__main__":
    main()
