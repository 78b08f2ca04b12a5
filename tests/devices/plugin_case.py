"""A cluster on a host whose /run and /etc are private, for tests of device plugins."""

import pathlib
import subprocess
import tempfile
import unittest

import support
from support import image
from support.hosts import Namespace, eventually
from support.real_cluster import PODS, Cluster

STAY = "; trap exit TERM; sleep 1000 & wait"


def host_path(path, at=None):
    """The `volumes` and `volumeMounts` entries of a directory of the host."""
    name = path.strip("/").replace("/", "-")[-40:].lower().replace("_", "x").strip("-")
    return {"name": name, "hostPath": {"path": path}}, {"name": name, "mountPath": at or path}


class PluginCase(unittest.TestCase):
    def start(self, *flags):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        host = Namespace()
        self.addCleanup(host.close)
        self.cluster = Cluster(host, self.addCleanup, *flags)
        self.kubelet = self.cluster.directory / "data/nodes/node-0/kubelet"

    def create(self, name, script, limits=None, mounts=(), main=(), **spec):
        made = image.pod(name, script, volumes=[volume for volume, _ in mounts], **spec)
        made["spec"]["containers"][0].update(
            main, resources={"limits": limits or {}}, volumeMounts=[mount for _, mount in mounts])
        self.cluster.call("POST", PODS, made)

    def delete(self, name):
        self.cluster.call("DELETE", f"{PODS}/{name}?gracePeriodSeconds=0")

    def status(self, name):
        return self.cluster.call("GET", f"{PODS}/{name}")["status"]

    def output(self, name, container="main"):
        eventually(lambda: self.status(name)["phase"] != "Pending")
        return eventually(
            lambda: self.cluster.call("GET", f"{PODS}/{name}/log?container={container}")).strip()

    def run_pod(self, name, *arguments, **spec):
        self.create(name, *arguments, **spec)
        eventually(lambda: self.status(name)["phase"] in ("Succeeded", "Failed"))
        self.assertEqual(self.status(name)["phase"], "Succeeded", self.status(name))
        return self.output(name)

    def amounts(self, resource):
        status = self.cluster.call("GET", "/api/v1/nodes/node-0")["status"]
        return status["capacity"].get(resource), status["allocatable"].get(resource)

    def events(self, name, reason):
        selector = f"involvedObject.name={name},reason={reason}"
        listed = self.cluster.call("GET", f"/api/v1/events?fieldSelector={selector}")
        return "\n".join(event["message"] for event in listed["items"])

    def await_event(self, name, reason, text):
        eventually(lambda: text in self.events(name, reason),
                   what=f"the event {reason} with {text!r}")


def main():
    support.require(image.BUSYBOX, root=True)
    support.isolate(mounts=True)
    subprocess.run(["sh", "-ec", """
        mount -t tmpfs run /run
        mkdir /run/upper /run/work /run/cdi
        mount -t overlay etc -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/work /etc
        mkdir -p /etc/cdi
        mount -t tmpfs cdi /etc/cdi"""], check=True)
    support.main()
