"""A cluster whose Services point at the test's own servers, and clients of its Ingress proxy."""

import base64
import collections
import contextlib
import http.client
import json
import socket
import ssl
import subprocess
import unittest

from ingress import backends
from support import PATIENCE, eventually, hosts, real_cluster

INGRESSES = "/apis/networking.k8s.io/v1/namespaces/default/ingresses"
CLASSES = "/apis/networking.k8s.io/v1/ingressclasses"
SECRETS = "/api/v1/namespaces/default/secrets"
SLICES = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices"
NGINX = "nginx.ingress.kubernetes.io/"
ROUTED = ("b", 301, 302, 307, 308, 401, 403, 500, 502, 503)  # What a rule for `b` may lead to.

Reply = collections.namedtuple("Reply", "status headers body")


def backend(service):
    return {"service": {"name": service, "port": {"number": 80}}}


def rule(host, *paths):
    """A path is (path, service) for a prefix, or (path, service, type)."""
    return {"host": host, "http": {"paths": [
        {"path": path, "pathType": kind[0] if kind else "Prefix", "backend": backend(service)}
        for path, service, *kind in paths]}}


def ingress(name, *rules, annotations=None, **spec):
    """An annotation without a domain is one of ingress-nginx."""
    named = {key if "/" in key else NGINX + key: text for key, text in (annotations or {}).items()}
    return {"metadata": {"name": name, "annotations": named}, "spec": {"rules": rules, **spec}}


def make_certificate(directory, name, host):
    """Returns the files of a self-signed certificate and of its key."""
    files = directory / f"{name}.crt", directory / f"{name}.key"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={name}", "-addext",
                    f"subjectAltName=DNS:{host}", "-out", files[0], "-keyout", files[1]],
                   check=True, capture_output=True)
    return files


def tls_secret(name, files):
    return {"metadata": {"name": name}, "type": "kubernetes.io/tls", "data": {
        key: base64.b64encode(file.read_bytes()).decode()
        for key, file in zip(("tls.crt", "tls.key"), files, strict=True)}}


def password_secret(name, **data):
    return {"metadata": {"name": name}, "stringData": data}


def basic(user, password):
    return {"Authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()}


def connect(host=None, trust=None, port=None, protocols=(), source=None):
    """A socket to the proxy: with TLS and SNI if `host` is given, verified if `trust` is."""
    plain = socket.create_connection(("127.0.0.1", port or (443 if host else 80)), PATIENCE,
                                     source and (source, 0))
    plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    if host is None:
        return plain
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    if trust:
        context.load_verify_locations(trust)
    else:
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    if protocols:
        context.set_alpn_protocols(protocols)
    return context.wrap_socket(plain, server_hostname=host)


def request(sock, host, path="/", method="GET", body=None, headers=None):
    connection = http.client.HTTPConnection(host)
    connection.sock = sock
    connection.request(method, path, body, {"Host": host, **(headers or {})})
    response = connection.getresponse()
    return Reply(response.status, response.headers, response.read())


def fetch(host, path="/", *words, tls=False, trust=None, port=None, source=None, **options):
    with connect(host if tls or trust else None, trust, port, source=source) as sock:
        return request(sock, host, path, *words, **options)


def described(*words, **options):
    reply = fetch(*words, **options)
    assert reply.status == 200, reply
    return json.loads(reply.body)


def served_by(*words, **options):
    """The name of the server that responds, or the status, or the error's class."""
    try:
        reply = fetch(*words, **options)
    except OSError as error:
        return type(error)
    return json.loads(reply.body)["name"] if reply.status == 200 else reply.status


def read_until(sock, end=None):
    """Reads until `end` has come, or until the connection closes."""
    got = b""
    with contextlib.suppress(ConnectionResetError):
        while not (end and end in got) and (more := sock.recv(65536)):
            got += more
    return got


class IngressCase(unittest.TestCase):
    """The Services `a` and `b` lead to HTTP servers of those names."""

    FLAGS = ()

    @classmethod
    def setUpClass(cls):
        host = hosts.Namespace()
        host.sh(f"ip address replace {backends.ADDRESS}/32 dev lo")
        cls.cluster = real_cluster.Cluster(host, cls.addClassCleanup, *cls.FLAGS)
        cls.call = cls.cluster.call
        cls.a, cls.b = (backends.HttpBackend(name, cls.addClassCleanup) for name in "ab")
        cls.service("a", cls.a.port)
        cls.service("b", cls.b.port)

    @classmethod
    def service(cls, name, *ports, app_protocol=None):
        cls.cluster.service(name, ports=[{"name": "web", "port": 80, "appProtocol": app_protocol}])
        for index, port in enumerate(ports):
            cls.call("POST", SLICES, {
                "metadata": {"name": f"{name}-{index}",
                             "labels": {"kubernetes.io/service-name": name}},
                "addressType": "IPv4", "ports": [{"name": "web", "port": port}],
                "endpoints": [{"addresses": [backends.ADDRESS]}]})

    @classmethod
    def certificate(cls, name, host):
        """Creates a TLS Secret, and returns the file that a client trusts."""
        files = make_certificate(cls.cluster.directory, name, host)
        cls.call("POST", SECRETS, tls_secret(name, files))
        return files[0]

    def apply(self, name, *rules, **options):
        """Creates an Ingress for this test, and waits until the proxy has it."""
        marker = f"{name}.marker"
        self.call("POST", INGRESSES, ingress(name, *rules, rule(marker, ("/", "b")), **options))
        self.addCleanup(self.call, "DELETE", f"{INGRESSES}/{name}")
        # Connections go to the proxy's threads in turn.
        eventually(lambda: all(served_by(marker) in ROUTED for _ in range(4)))

    def await_event(self, reason, *parts):
        eventually(lambda: any(all(part in message for part in parts)
                               for message in self.cluster.events(reason)))
