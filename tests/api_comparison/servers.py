"""Starts kube-apiserver, or Skiff under that name, with the same flags."""

import contextlib
import http.client
import json
import pathlib
import ssl
import subprocess

import yaml
from support import SKIFF, eventually, free_port, temporary_directory

# The Service ranges are small because kube-apiserver tries every address for a misnamed Service.
PROFILES = {
    "envtest": ["--authorization-mode=RBAC", "--disable-admission-plugins=ServiceAccount",
                "--service-cluster-ip-range=10.0.0.0/24"],
    "cluster": ["--authorization-mode=RBAC", "--service-cluster-ip-range=10.96.0.0/26"],
}
# Gates of API fields that are off in v1.34 and on in v1.37.
GATES = ["ClusterTrustBundle", "ClusterTrustBundleProjection", "ContainerRestartRules",
         "DRAConsumableCapacity", "DRADeviceBindingConditions", "DRADeviceTaints",
         "DRAExtendedResource", "DRAPartitionableDevices", "EnvFiles", "HPAConfigurableTolerance",
         "HPAScaleToZero", "HostnameOverride", "ImageVolume", "MaxUnavailableStatefulSet",
         "MutableCSINodeAllocatableCount", "PodCertificateRequest", "RelaxedServiceNameValidation"]
ACCOUNTS = "/api/v1/namespaces/default/serviceaccounts"


class Client:
    """An administrator's connection to one server."""

    def __init__(self, port, certificate):
        self.certificate = certificate
        self.connection = http.client.HTTPSConnection(
            "127.0.0.1", port, timeout=120, context=ssl.create_default_context(cafile=certificate))

    def send(self, method, path, body=None):
        """Returns the code and the body. The code is 0 if the server closed the connection."""
        form = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": "Bearer admin", "Content-Type": form, "User-Agent": "compare"}
        try:
            self.connection.request(method, path, body and json.dumps(body).encode(), headers)
            response = self.connection.getresponse()
        except http.client.RemoteDisconnected:
            return 0, {}
        data = response.read()
        return response.status, json.loads(data) if data.startswith(b"{") else {}

    def is_ready(self):
        try:
            return all(self.send("GET", path)[0] == 200
                       for path in ("/readyz", "/api/v1/namespaces/default"))
        except OSError:
            self.connection.close()
            return False

    def collections(self):
        """Maps "apiVersion/kind" to the path on which such objects are created."""
        groups = self.send("GET", "/apis")[1]["groups"]
        found = {}
        for version in ["v1"] + [v["groupVersion"] for group in groups for v in group["versions"]]:
            root = "/api/v1" if version == "v1" else f"/apis/{version}"
            for resource in self.send("GET", root)[1]["resources"]:
                scope = "/namespaces/default" if resource["namespaced"] else ""
                if "/" not in resource["name"] and "create" in resource["verbs"]:
                    found[f"{version}/{resource['kind']}"] = f"{root}{scope}/{resource['name']}"
        return found


def define_custom_kind(client):
    definition = yaml.safe_load(pathlib.Path(__file__).with_name("widgets.yaml").read_text())
    code, body = client.send("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
                             definition)
    assert code == 201, body
    eventually(lambda: client.send("GET", "/openapi/v3/apis/example.com/v1")[0], 200)


@contextlib.contextmanager
def running(profile, kube_apiserver=None):
    """Yields a Client of a new server: the given program with etcd, or otherwise Skiff."""
    with contextlib.ExitStack() as stack:
        directory = temporary_directory(stack.callback)
        log = stack.enter_context(open(directory / "log", "wb"))

        def spawn(*words):
            process = stack.enter_context(
                subprocess.Popen(words, cwd=directory, stdout=log, stderr=log))
            stack.callback(process.kill)
            return process

        spawn("openssl", "req", "-x509", "-newkey", "ec", "-nodes", "-subj", "/CN=api",
              "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", "apiserver.key",
              "-out", "apiserver.crt", "-pkeyopt", "ec_paramgen_curve:P-256").wait()
        (directory / "tokens").write_text("admin,admin,admin,system:masters\n")
        port, etcd = free_port(), f"http://127.0.0.1:{free_port()}"
        if kube_apiserver:
            spawn("etcd", "--unsafe-no-fsync", f"--listen-client-urls={etcd}",
                  f"--advertise-client-urls={etcd}", "--listen-peer-urls=http://127.0.0.1:0")
        (directory / "kube-apiserver").symlink_to(kube_apiserver or SKIFF)
        server = spawn(
            directory / "kube-apiserver", *PROFILES[profile], f"--etcd-servers={etcd}",
            f"--secure-port={port}", f"--cert-dir={directory}", "--bind-address=127.0.0.1",
            "--advertise-address=192.0.2.1", "--allow-privileged=true", "--token-auth-file=tokens",
            "--feature-gates=" + ",".join(f"{gate}=true" for gate in GATES),
            "--service-account-issuer=https://127.0.0.1/",
            "--service-account-key-file=apiserver.crt",
            "--service-account-signing-key-file=apiserver.key")
        client = Client(port, directory / "apiserver.crt")
        stack.callback(client.connection.close)
        eventually(lambda: server.poll() is not None or client.is_ready(), patience=300)
        assert server.poll() is None, (directory / "log").read_text()
        if profile == "cluster":
            client.send("POST", ACCOUNTS, {"metadata": {"name": "default"}})
        define_custom_kind(client)
        yield client
