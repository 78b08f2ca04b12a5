"""What the API server and the kubelet connect to, on two hosts that have no IPv4 address."""

import base64
import concurrent.futures
import http.server
import json
import socket
import ssl
import subprocess
import threading
import unittest

import grpc
from support import image, lan, machines
from support.hosts import EchoServer, eventually
from support.real_cluster import PODS, SERVICES

from images import image_case

SERVER, WORKER, OUTSIDE = "2001:db8::a", "2001:db8::b", "2001:db8::c"
REGISTRY = f"[{OUTSIDE}]:5000"
PASSWORD = base64.b64encode(b"user:secret").decode()


class Backend(http.server.BaseHTTPRequestHandler):
    """An admission webhook, a conversion webhook and an aggregated API."""

    def reply(self, body, status=200, headers=()):
        data = body if isinstance(body, bytes) else json.dumps(body).encode()
        self.send_response(status)
        for header in ("Content-Type", "application/json"), ("Content-Length", len(data)), *headers:
            self.send_header(*header)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(data)

    def do_GET(self):
        self.reply({"kind": "APIResourceList", "groupVersion": "extra.test/v1", "resources": [],
                    "host": self.headers["Host"]})

    def do_POST(self):
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        request = review.pop("request")
        if review["kind"] == "AdmissionReview":
            response = {"allowed": False, "status": {"message": "denied over IPv6"}}
        else:
            response = {"result": {"status": "Success"}, "convertedObjects": [
                {**one, "apiVersion": request["desiredAPIVersion"], "converted": True}
                for one in request["objects"]]}
        self.reply({**review, "response": {"uid": request["uid"], **response}})

    def log_message(self, *_):
        pass


class Registry(Backend):
    image = None

    def do_GET(self):
        if self.headers["Authorization"] != f"Basic {PASSWORD}":
            return self.reply({}, 401, [("WWW-Authenticate", 'Basic realm="test"')])
        last = self.path.rsplit("/", 1)[1]
        digest = last if last in self.image.blobs else self.image.top["digest"]
        return self.reply(self.image.blobs[digest], 200, [("Docker-Content-Digest", digest)])

    do_HEAD = do_GET


class Ipv6Server(http.server.ThreadingHTTPServer):
    address_family = socket.AF_INET6

    def server_bind(self):  # The base class would look up the host's name.
        self.socket.bind(self.server_address)


class Ipv6Only(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cleanup = cls.addClassCleanup
        cls.lan = lan.Lan(cleanup)
        directory = cls.lan.directory
        a, b, cls.outside = (cls.lan.host(name) for name in ("one", "two", "outside"))
        for host, address in (a, SERVER), (b, WORKER), (cls.outside, OUTSIDE):
            host.sh(f"ip -4 address flush dev eth0; ip address add {address}/64 dev eth0 nodad")
        cls.certificate, cls.key = directory / "cert.pem", directory / "key.pem"
        subprocess.run(
            ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
             "-nodes", "-subj", "/CN=test", "-keyout", cls.key, "-out", cls.certificate, "-addext",
             f"subjectAltName=DNS:backend.default.svc,IP:{OUTSIDE}"],
            check=True, capture_output=True)
        cls.bundle = base64.b64encode(cls.certificate.read_bytes()).decode()
        registries = directory / "registries.yaml"
        registries.write_text(json.dumps({"configs": {REGISTRY: {"tls": {"ca_file": "cert.pem"}}}}))

        cls.server = machines.Server(directory, "a", cleanup, "--cluster-cidr", "fd00:10:244::/56",
                                     command="dev", ip=f"[{SERVER}]", host=a)
        image.write_image(directory / "image.tar")
        cls.server.skiff("image", "load", directory / "image.tar")
        cls.api = cls.server.start().api
        cleanup(cls.server.stop)
        worker = machines.Worker(directory, "b", cleanup, "--name", "b", "--stop-pods",
                                 "--registries", registries, host=b).join(cls.server)
        cleanup(worker.stop)
        cls.pod = cls.lan.pod(cls.api, "backend", "b", {
            "ports": [{"containerPort": 8080, "hostPort": 8181},
                      {"containerPort": 8080, "hostPort": 8182, "hostIP": WORKER}],
            "readinessProbe": {"httpGet": {"port": 8443, "scheme": "HTTPS"}, "periodSeconds": 1}})
        cleanup(EchoServer(cls.pod, "backend", address="::").close)
        cls.serve(cls.pod, Backend)
        cls.api.call("POST", SERVICES, {"metadata": {"name": "backend"}, "spec": {
            "selector": {"app": "backend"}, "ports": [{"port": 443, "targetPort": 8443}]}})
        eventually(lambda: cls.is_ready("backend"))
        cls.service = {"service": {"namespace": "default", "name": "backend", "port": 443},
                       "caBundle": cls.bundle}

    @classmethod
    def serve(cls, namespace, handler, port=8443):
        with namespace.entered():
            server = Ipv6Server(("::", port), handler)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(cls.certificate, cls.key)
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        cls.addClassCleanup(server.server_close)
        cls.addClassCleanup(server.shutdown)

    @classmethod
    def is_ready(cls, name):
        return cls.api.get(f"{PODS}/{name}")["status"]["containerStatuses"][0]["ready"]

    def test_admission_webhooks_by_service_and_by_url(self):
        self.serve(self.outside, Backend)
        by_url = {"url": f"https://[{OUTSIDE}]:8443/", "caBundle": self.bundle}
        for resource, config in ("configmaps", self.service), ("serviceaccounts", by_url):
            self.api.call(
                "POST", "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations",
                {"metadata": {"name": resource}, "webhooks": [{
                    "name": "deny.skiff.test", "clientConfig": config, "sideEffects": "None",
                    "admissionReviewVersions": ["v1"],
                    "objectSelector": {"matchLabels": {"deny": "yes"}},
                    "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"],
                               "resources": [resource]}]}]})
            path = f"/api/v1/namespaces/default/{resource}?dryRun=All"
            denied = {"metadata": {"name": "x", "labels": {"deny": "yes"}}}
            eventually(lambda p=path, d=denied: self.api.ask("POST", p, d)[1].get("message"),
                       'admission webhook "deny.skiff.test" denied the request: denied over IPv6')

    def test_a_conversion_webhook(self):
        schema = {"openAPIV3Schema": {"type": "object",
                                      "x-kubernetes-preserve-unknown-fields": True}}
        self.api.call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
            "metadata": {"name": "things.skiff.test"}, "spec": {
                "group": "skiff.test", "scope": "Cluster",
                "names": {"plural": "things", "kind": "Thing"},
                "versions": [{"name": name, "served": True, "storage": name == "v1",
                              "schema": schema} for name in ("v1", "v2")],
                "conversion": {"strategy": "Webhook", "webhook": {
                    "clientConfig": self.service, "conversionReviewVersions": ["v1"]}}}})
        thing = {"apiVersion": "skiff.test/v1", "kind": "Thing", "metadata": {"name": "a"}}
        eventually(lambda: self.api.ask("POST", "/apis/skiff.test/v1/things", thing)[0], 201)
        self.assertTrue(self.api.get("/apis/skiff.test/v2/things/a")["converted"])

    def test_an_aggregated_api(self):
        self.api.call("POST", "/apis/apiregistration.k8s.io/v1/apiservices", {
            "metadata": {"name": "v1.extra.test"}, "spec": {
                "group": "extra.test", "version": "v1", "groupPriorityMinimum": 100,
                "versionPriority": 1, **self.service}})
        eventually(lambda: self.api.ask("GET", "/apis/extra.test/v1/widgets")[0], 200)
        self.assertIn("host", self.api.get("/apis/extra.test/v1/widgets"))

    def test_the_proxy_subresources(self):
        for path in f"{PODS}/https:backend:8443", f"{SERVICES}/https:backend:443":
            self.assertEqual(self.api.get(f"{path}/proxy/")["kind"], "APIResourceList")
        self.assertEqual(self.api.get("/api/v1/nodes/b/proxy/stats/summary")["node"]["nodeName"],
                         "b")

    def test_port_forward(self):
        with self.server.host.entered():
            forward = subprocess.Popen(
                ["kubectl", "--kubeconfig", self.server.kubeconfig, "--cache-dir",
                 self.lan.directory / "cache", "port-forward", "--address", "::1",
                 "service/backend", "9443:443"], stdout=subprocess.PIPE, text=True)
        self.addCleanup(forward.communicate)
        self.addCleanup(forward.kill)
        self.assertIn("[::1]:9443", forward.stdout.readline())
        client = machines.Api("[::1]:9443", enter=self.server.enter)
        self.assertEqual(client.get("/")["host"], "[::1]:9443")

    def test_host_ports(self):
        for port in 8181, 8182:
            eventually(lambda p=port: self.outside.ask(WORKER, p), ("backend", OUTSIDE))

    def test_a_grpc_probe(self):
        pod = self.lan.pod(self.api, "grpc", "b", {
            "readinessProbe": {"grpc": {"port": 9000}, "periodSeconds": 1}})
        serving = grpc.unary_unary_rpc_method_handler(lambda *_: b"\x08\x01")
        server = grpc.server(concurrent.futures.ThreadPoolExecutor(1), [
            grpc.method_handlers_generic_handler("grpc.health.v1.Health", {"Check": serving})])
        with pod.entered():
            server.add_insecure_port(f"[{pod.ip}]:9000")
            server.start()
        self.addCleanup(server.stop, 0)
        eventually(lambda: self.is_ready("grpc"))

    def test_a_pull_from_a_registry_at_an_address(self):
        Registry.image = image_case.Image(image_case.busybox())
        self.serve(self.outside, Registry, 5000)
        self.api.call("POST", "/api/v1/namespaces/default/secrets", {
            "metadata": {"name": "login"}, "type": "kubernetes.io/dockerconfigjson", "stringData": {
                ".dockerconfigjson": json.dumps({"auths": {REGISTRY: {"auth": PASSWORD}}})}})
        pod = image.pod("pulled", "echo pulled", nodeName="b", imagePullSecrets=[{"name": "login"}])
        pod["spec"]["containers"][0]["image"] = f"{REGISTRY}/app:v1"
        self.api.call("POST", PODS, pod)
        eventually(lambda: self.api.ask("GET", f"{PODS}/pulled/log")[1], "pulled\n")


if __name__ == "__main__":
    lan.main()
