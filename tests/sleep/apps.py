"""Workloads behind Services with an idle time, and their clients."""

import contextlib
import http.client
import uuid

from support import PATIENCE, eventually, image
from support.hosts import EchoServer, family_of
from support.real_cluster import PODS, SERVICES, Pod, pid_with

APPS = "/apis/apps/v1/namespaces/default"
NETWORKING = "/apis/networking.k8s.io/v1/namespaces/default"
UNTIL_STOPPED = "trap exit TERM; sleep 10000 & wait"
HTTPD = f"echo hello > /tmp/index.html; busybox httpd -f -p 8080 -h /tmp & {UNTIL_STOPPED}"
# It speaks first, and then echoes.
GREETER = f"busybox nc -ll -p 8080 -e sh -c 'echo hello; exec cat' & {UNTIL_STOPPED}"


class App:
    """A workload and its Service at port 80. `api` has a method `call`.

    Without a script the pods open no port, and so stay unready until the test calls `serve`.
    """

    def __init__(self, api, name, script=UNTIL_STOPPED, *, kind="Deployment", replicas=1,
                 protocols=("TCP",), notes=None, service=None, pod=None, container=None):
        self.api, self.name, self.marker = api, name, uuid.uuid4().hex
        self.path, self.service_path = f"{APPS}/{kind.lower()}s/{name}", f"{SERVICES}/{name}"
        self.spec = api.call("POST", SERVICES, {
            "metadata": {"name": name, "annotations": {
                f"skiff.dev/{key}": text
                for key, text in {"idle-after": "1s", **(notes or {})}.items()}},
            "spec": {"selector": {"app": name}, "ipFamilyPolicy": "PreferDualStack", "ports": [
                {"name": each.lower(), "protocol": each, "port": 80, "targetPort": each.lower()}
                for each in protocols], **(service or {})}})["spec"]
        self.ip = self.spec["clusterIP"]
        self.manifest = {
            "apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name}, "spec": {
                "replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": {
                    "metadata": {"labels": {"app": name}},
                    "spec": {**(pod or {}), "containers": [{
                        "name": "main", "image": image.IMAGE, "command": ["sh", "-c", script],
                        "env": [{"name": "MARKER", "value": self.marker}],
                        "ports": [{"name": each.lower(), "protocol": each, "containerPort": 8080}
                                  for each in protocols], **(container or {})}]}}}}

    def create(self):
        """Applies the workload on the server's side."""
        return self.api.call("APPLY", f"{self.path}?fieldManager=test", self.manifest)

    def create_asleep(self):
        spec = self.manifest["spec"]
        notes = {"skiff.dev/asleep-replicas": str(spec["replicas"])}
        self.api.call("POST", self.path.rpartition("/")[0], {
            "metadata": {"name": self.name, "annotations": notes}, "spec": {**spec, "replicas": 0}})

    def condition(self):
        conditions = self.api.call("GET", self.service_path)["status"].get("conditions", [])
        return next((each for each in conditions if each["type"] == "skiff.dev/Asleep"), {})

    def phase(self):
        return self.condition().get("reason")

    def workload(self):
        return self.api.call("GET", self.path)

    def replicas(self):
        return self.workload()["spec"]["replicas"]

    def remembered(self):
        return self.workload()["metadata"]["annotations"].get("skiff.dev/asleep-replicas")

    def generation(self):
        """It rises with each sleep and each wake-up."""
        return self.workload()["metadata"]["generation"]

    def pods(self):
        return self.api.call("GET", f"{PODS}?labelSelector=app%3D{self.name}")["items"]

    def await_sleep(self):
        eventually(lambda: (self.phase(), self.pods()), ("Asleep", []), what=f"{self.name}'s sleep")

    @contextlib.contextmanager
    def serve(self):
        """Waits for the pod, and runs an echo server in it."""
        address = eventually(lambda: [each["status"]["podIP"] for each in self.pods()
                                      if each["status"]["phase"] == "Running"])[0]
        with contextlib.ExitStack() as stack:
            pod = Pod(self.name, eventually(lambda: pid_with(self.marker)), address)
            stack.callback(pod.close)
            for listen in "0.0.0.0", "::":
                stack.callback(EchoServer(pod, self.name, address=listen).close)
            yield pod

    def add_ingress(self, annotations=None):
        self.api.call("POST", f"{NETWORKING}/ingresses", {
            "metadata": {"name": self.name, "annotations": annotations or {}},
            "spec": {"rules": [{"host": f"{self.name}.test", "http": {"paths": [{
                "path": "/", "pathType": "Prefix",
                "backend": {"service": {"name": self.name, "port": {"number": 80}}}}]}}]}})


def connect(source, address, port=80, kind=None):
    client = source.socket(*([kind] if kind else []), timeout=PATIENCE, family=family_of(address))
    try:
        client.connect((address, port))
    except OSError:
        client.close()
        raise
    return client


def http_client(source, address, port=80):
    client = http.client.HTTPConnection(address, port)
    client.sock = connect(source, address, port)
    return client


def reply_of(client):
    response = client.getresponse()
    return response.status, response.read().decode()


def get(source, address, port=80, host="any"):
    """The status and the body."""
    with contextlib.closing(http_client(source, address, port)) as client:
        client.request("GET", "/", headers={"Host": host})
        return reply_of(client)


def await_route(source, address, host):
    """Waits until the Ingress proxy knows the host."""
    def known():
        with contextlib.suppress(ConnectionRefusedError):
            return get(source, address, host=host)[0] != 404
    eventually(known)


def converse(client, greeted=False):
    """Reads the greeter's first line unless that is done, and has it echo one."""
    with client.makefile("rb") as lines:
        first = b"" if greeted else lines.readline()
        client.sendall(b"again\n")
        return (first + lines.readline()).decode()
