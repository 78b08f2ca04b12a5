"""`skiff dev` with real pods on a host of its own. The pods only sleep: tests open sockets in
their network namespaces."""

import base64
import contextlib
import glob
import http.client
import json
import os
import pathlib
import signal
import ssl
import urllib.parse
import uuid

import yaml

from support import SKIFF, image, start, temporary_directory
from support.hosts import PATIENCE, EchoServer, Namespace, eventually
from support.machines import request_form

SERVICES = "/api/v1/namespaces/default/services"
PODS = "/api/v1/namespaces/default/pods"


class Pod(Namespace):
    def __init__(self, name, pid, address):
        super().__init__(f"/proc/{pid}/ns/net")
        self.name, self.pid, self.ip = name, pid, address


def pids_with(marker):
    """The processes that have `marker` in their environment."""
    found = []
    for entry in map(pathlib.Path, glob.glob("/proc/[0-9]*/environ")):
        with contextlib.suppress(OSError):
            if marker.encode() in entry.read_bytes():
                found.append(int(entry.parent.name))
    return found


def pid_with(marker):
    return min(pids_with(marker), default=None)


class Cluster:
    """`cleanup` registers what is to be called at the end, like TestCase.addCleanup."""

    def __init__(self, host, cleanup, *flags, binary=SKIFF):
        self.host, self.cleanup, self.flags = host, cleanup, flags
        self.directory = temporary_directory(cleanup)
        image.load_image(self.directory / "data", self.directory / "image.tar", binary)
        self.process = None
        self.start(binary)
        cleanup(self.stop)

    def start(self, binary=SKIFF):
        config = self.directory / "kubeconfig"
        config.unlink(missing_ok=True)
        listen = [] if "--listen" in self.flags else ["--listen", "127.0.0.1:0"]
        self.process = start(
            "dev", "--data-dir", self.directory / "data", "--kubeconfig", config, *listen,
            *self.flags, binary=binary, host=self.host, log=self.directory / "log",
            env=dict(os.environ, HOME=str(self.directory)))
        settings = yaml.safe_load(config.read_text())
        self.url = urllib.parse.urlparse(settings["clusters"][0]["cluster"]["server"])
        user = settings["users"][0]["user"]
        identity = self.directory / "identity.pem"
        identity.write_bytes(base64.b64decode(user["client-certificate-data"]) +
                             base64.b64decode(user["client-key-data"]))
        authority = settings["clusters"][0]["cluster"]["certificate-authority-data"]
        self.tls = ssl.create_default_context(cadata=base64.b64decode(authority).decode())
        self.tls.load_cert_chain(identity)

    def stop(self, how=signal.SIGTERM):
        """Returns the exit code. After SIGKILL the pods keep running until the next stop."""
        if self.process is None:
            return 0
        if self.process.poll() == -signal.SIGKILL:
            self.start()
        code = self.process.stop(how, PATIENCE)
        if how != signal.SIGKILL:
            self.process = None
        return code

    def log(self):
        return (self.directory / "log").read_text()

    def call(self, method, path, body=None, headers=None):
        method, kind = request_form(method)
        connection = http.client.HTTPSConnection(self.url.hostname, self.url.port,
                                                 context=self.tls, timeout=PATIENCE)
        with self.host.entered(), contextlib.closing(connection):
            connection.request(method, path, body and json.dumps(body),
                               {"Content-Type": kind, **(headers or {})})
            response = connection.getresponse()
            text = response.read().decode()
        assert response.status < 300, f"{method} {path}: {text}"
        return json.loads(text) if text.startswith("{") else text

    def events(self, reason):
        listed = self.call("GET", f"/api/v1/events?fieldSelector=reason={reason}")
        return [event["message"] for event in listed["items"]]

    def node_address(self, name="node-0"):
        return self.call("GET", f"/api/v1/nodes/{name}")["status"]["addresses"][0]["address"]

    def node_namespace(self, name="node-0"):
        state = str(self.directory / "data/nodes" / name)
        for owner in pathlib.Path("/run").glob("skiff*.owner"):
            with contextlib.suppress(FileNotFoundError):
                if owner.read_text() == state:
                    found = Namespace(owner.with_suffix(".netns"))
                    self.cleanup(found.close)
                    return found
        raise AssertionError(f"{name} has no namespace")

    def pod(self, name, labels=None, ports=(), serve=(8080,), name_space="default", **spec):
        """A running pod with an echo server on the ports `serve`."""
        marker = uuid.uuid4().hex
        made = image.pod(name, "trap exit TERM; sleep 1000 & wait", **spec)
        made["metadata"]["labels"] = labels or {}
        made["spec"]["containers"][0].update(env=[{"name": "MARKER", "value": marker}],
                                             ports=list(ports))
        pods = f"/api/v1/namespaces/{name_space}/pods"
        self.call("POST", pods, made)
        eventually(lambda: self.call("GET", f"{pods}/{name}")["status"]["phase"], "Running")
        pod = Pod(name, eventually(lambda: pid_with(marker)),
                  self.call("GET", f"{pods}/{name}")["status"]["podIP"])
        self.cleanup(pod.close)
        if serve:
            self.cleanup(EchoServer(pod, name, serve).close)
        return pod

    def output_of(self, name, script, **spec):
        """What a shell script prints in a new pod."""
        self.call("POST", PODS, image.pod(name, script, **spec))
        eventually(lambda: self.call("GET", f"{PODS}/{name}")["status"]["phase"]
                   in ("Succeeded", "Failed"))
        return self.call("GET", f"{PODS}/{name}/log")

    def service(self, name, selector=None, **spec):
        """A Service with port 80 for TCP and UDP, unless `ports` is given. Returns its spec."""
        spec.setdefault("ports", [
            {"name": protocol.lower(), "protocol": protocol, "port": 80, "targetPort": 8080}
            for protocol in ("TCP", "UDP")])
        made = {"metadata": {"name": name}, "spec": {"selector": selector, **spec}}
        return self.call("POST", SERVICES, made)["spec"]

    def relabel(self, pod, **labels):
        self.call("PATCH", f"{PODS}/{pod.name}", {"metadata": {"labels": labels}})


def host_on_a_lan(cleanup):
    """A host at 192.0.2.1 and its gateway at 192.0.2.2, which has an echo server."""
    host, gateway = Namespace.new(), Namespace.new()
    cleanup(host.close)
    cleanup(gateway.close)
    host.link("192.0.2.1/24", gateway, "192.0.2.2/24")
    host.sh("ip route add default via 192.0.2.2")
    cleanup(EchoServer(gateway, "gateway").close)
    return host, gateway
