"""A test class with a server and one worker, whose API access the node authorizer limits."""

import pathlib
import unittest

import support
from support import eventually, image, temporary_directory
from support.machines import PODS, Server, Worker

CLAIMS = "/api/v1/namespaces/default/persistentvolumeclaims"
VOLUMES = "/api/v1/persistentvolumes"
NODE = "worker"


def claim(name, storage_class, size, **spec):
    return {"metadata": {"name": name}, "spec": {
        "accessModes": ["ReadWriteOnce"], "storageClassName": storage_class,
        "resources": {"requests": {"storage": size}}, **spec}}


def consumer(name, source, command="sleep 1000", **spec):
    """A pod with a volume at /data. `source` is a volume source, or the name of a claim."""
    if isinstance(source, str):
        source = {"persistentVolumeClaim": {"claimName": source}}
    pod = image.pod(name, f"trap exit TERM; {command} & wait $!", **spec,
                    volumes=[{"name": "data", **source}], terminationGracePeriodSeconds=5)
    pod["spec"]["containers"][0]["volumeMounts"] = [{"name": "data", "mountPath": "/data"}]
    return pod


class StorageCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.directory = temporary_directory(cls.addClassCleanup)
        cls.server = Server(cls.directory, "server", cls.addClassCleanup, "--nodes", "0",
                            command="dev")
        image.load_image(cls.server.data, cls.directory / "image.tar")
        cls.api = cls.server.start().api
        cls.worker = Worker(cls.directory, NODE, cls.addClassCleanup, "--name", NODE, "--stop-pods")
        cls.worker.join(cls.server)
        cls.addClassCleanup(cls.stop_worker)

    @classmethod
    def stop_worker(cls):
        cls.worker.stop()
        assert not cls.mounts(), cls.mounts()

    @classmethod
    def mounts(cls, part=""):
        """The mount points in the test's directory whose path contains `part`."""
        lines = pathlib.Path("/proc/self/mountinfo").read_text().splitlines()
        paths = [line.split()[4] for line in lines]
        return [path for path in paths if path.startswith(str(cls.directory)) and part in path]

    @classmethod
    def start(cls, pod):
        """Returns the UID once the pod runs."""
        uid = cls.api.call("POST", PODS, pod)["metadata"]["uid"]
        cls.await_phase(pod["metadata"]["name"], "Running")
        return uid

    @classmethod
    def await_phase(cls, name, *phases):
        try:
            eventually(lambda: cls.api.phase(name) in phases)
        except AssertionError:
            print(*cls.events(name), cls.worker.log(), sep="\n")
            raise

    @classmethod
    def events(cls, name):
        listed = cls.api.get(f"/api/v1/events?fieldSelector=involvedObject.name={name}")
        return [f"{event['reason']}: {event['message']}" for event in listed["items"]]

    def await_event(self, name, *parts):
        try:
            eventually(lambda: any(all(part in one for part in parts) for one in self.events(name)))
        except AssertionError:
            self.fail(f"no event has {parts}: {self.events(name)}")

    def exists(self, path):
        return self.api.ask("GET", path)[0] == 200

    def delete(self, name):
        self.api.call("DELETE", f"{PODS}/{name}")
        eventually(lambda: not self.exists(f"{PODS}/{name}"))

    def output(self, pod):
        """Runs a pod to its end, deletes it, and returns what it has printed."""
        name = pod["metadata"]["name"]
        self.api.call("POST", PODS, pod)
        self.await_phase(name, "Succeeded", "Failed")
        printed = self.api.get(f"{PODS}/{name}/log")
        self.delete(name)
        return printed


def main(*programs):
    support.require(image.BUSYBOX, *programs, root=True)
    support.isolate(mounts=True)  # A Bidirectional volume makes the root mount shared.
    support.main()
