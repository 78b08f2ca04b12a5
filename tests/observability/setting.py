"""A server and a worker with real pods, on a machine whose /var/log and /var/lib are the test's."""

import base64
import os
import re
import subprocess

import support
import yaml
from support import eventually, image, lan
from support.machines import PODS

DEFAULT = "/api/v1/namespaces/default"
RBAC = "/apis/rbac.authorization.k8s.io/v1"
SERVER, WORKER = "server-node-0", "worker"


def start_cluster(cleanup, binary=support.SKIFF):
    """Returns the server and the worker."""
    network = lan.Lan(cleanup)
    server, worker = network.server("server", "--nodes", "1"), network.worker(WORKER)
    for machine in server, worker:
        machine.binary = binary
        image.load_image(machine.data, network.directory / "image.tar", binary)
        cleanup(reset, machine)
    server.start()
    worker.join(server)
    return server, worker


def reset(machine):
    """Stops the process, and removes its pods and mounts."""
    machine.kill()
    with machine.enter():
        subprocess.run([support.SKIFF, "reset", "--data-dir", machine.data], check=True,
                       stdout=subprocess.DEVNULL)


def cluster_ca(server):
    cluster = yaml.safe_load(server.kubeconfig.read_text())["clusters"][0]["cluster"]
    return base64.b64decode(cluster["certificate-authority-data"]).decode()


def account(api, name, *rules):
    """Creates a ServiceAccount with a ClusterRole, and returns a token."""
    metadata = {"name": name}
    api.call("POST", f"{DEFAULT}/serviceaccounts", {"metadata": metadata})
    api.call("POST", f"{RBAC}/clusterroles", {"metadata": metadata, "rules": list(rules)})
    api.call("POST", f"{RBAC}/clusterrolebindings", {
        "metadata": metadata,
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": name},
        "subjects": [{"kind": "ServiceAccount", "namespace": "default", "name": name}]})
    request = api.call("POST", f"{DEFAULT}/serviceaccounts/{name}/token", {"spec": {}})
    return request["status"]["token"]


def with_host_paths(pod, paths, read_only=True):
    """Mounts the host's paths, which are the keys, at the values in the first container."""
    for path, target in paths.items():
        name = f"host-{len(pod['spec'].setdefault('volumes', []))}"
        pod["spec"]["volumes"].append({"name": name, "hostPath": {"path": str(path)}})
        pod["spec"]["containers"][0].setdefault("volumeMounts", []).append(
            {"name": name, "mountPath": target, "readOnly": read_only})
    return pod


def run(api, pod):
    """Creates the pod, and returns it once it runs."""
    name = pod["metadata"]["name"]
    api.call("POST", PODS, pod)
    eventually(lambda: api.phase(name), "Running")
    return api.get(f"{PODS}/{name}")


def samples(text, name, **labels):
    """The values of a series in the Prometheus text format that have these labels."""
    lines = re.findall(rf"^{name}(\{{.*\}})? (\S+)", text, re.MULTILINE)
    return [float(value) for own, value in lines
            if labels.items() <= dict(re.findall(r'(\w+)="([^"]*)"', own)).items()]


def main():
    support.require(image.BUSYBOX, root=True)
    support.isolate(mounts=True)
    for path in "/run", "/var/log", "/var/lib":
        subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "test", path], check=True)
    del os.environ["SKIFF_HOST_PATHS"]
    support.main()
