"""Deploys driver.py in pods, and stands in for the external-attacher."""

import contextlib
import importlib.util
import json
import os
import pathlib
import shutil
import subprocess
import sys
import threading

import grpc
from support import image

HERE = pathlib.Path(__file__).resolve().parent
NAME = "csi.skiff.test"
STORAGE = "/apis/storage.k8s.io/v1"
PLUGIN_DIR = f"/var/lib/kubelet/plugins/{NAME}"
SOCKET = f"{PLUGIN_DIR}/csi.sock"
CSI_DRIVER = {"metadata": {"name": NAME}, "spec": {
    "podInfoOnMount": True, "fsGroupPolicy": "File",
    "volumeLifecycleModes": ["Persistent", "Ephemeral"]}}


def load_module(path):
    """Imports a generated file by its path, once in a process."""
    if path.stem not in sys.modules:
        spec = importlib.util.spec_from_file_location(path.stem, path)
        sys.modules[path.stem] = importlib.util.module_from_spec(spec)
        spec.loader.exec_module(sys.modules[path.stem])
    return sys.modules[path.stem]


class Backend:
    """The directory that holds the driver's program and its volumes, and a controller instance of
    the driver, which listens on `socket`."""

    def __init__(self, directory, cleanup):
        self.data, self.socket = directory / "backend", directory / "backend/controller.sock"
        self.data.mkdir()
        shutil.copy(HERE / "driver.py", self.data)
        subprocess.run(["protoc", f"-I{HERE}", f"--python_out={self.data}", "driver.proto"],
                       check=True)
        self.pb = load_module(self.data / "driver_pb2.py")
        process = subprocess.Popen([sys.executable, "-B", self.data / "driver.py", "controller",
                                    self.data, self.socket])
        cleanup(process.wait)
        cleanup(process.kill)
        self.channel = grpc.insecure_channel(f"unix:{self.socket}")
        cleanup(self.channel.close)

    def call(self, method, request):
        """Calls the Controller service, and returns the serialized response."""
        return self.channel.unary_unary(f"/csi.v1.Controller/{method}")(
            request.SerializeToString(), timeout=60, wait_for_ready=True)

    def calls(self, method, volume=None):
        lines = (self.data / "calls").read_text().split("\n")[:-1]
        return [call for call in map(json.loads, lines)
                if call["method"] == method and volume in (None, call.get("volume_id"))]

    def pod_spec(self, registers=True):
        """The spec of a pod that runs the driver with the host's Python."""
        shared = {"plugins": "/var/lib/kubelet/plugins", "pods": "/var/lib/kubelet/pods"}
        system = {name: f"/{name}" for name in ("usr", "lib", "lib64")
                  if os.path.exists(f"/{name}")}
        paths = {**shared, **system, "socket": PLUGIN_DIR, "dev": "/dev", "data": str(self.data),
                 "registry": "/var/lib/kubelet/plugins_registry"}
        command = ["/usr/bin/python3", "-B", f"{self.data}/driver.py", "$(NODE)", str(self.data),
                   SOCKET, *[f"{paths['registry']}/{NAME}-reg.sock"] * registers]
        return {
            "terminationGracePeriodSeconds": 1,
            "containers": [{
                "name": "driver", "image": image.IMAGE, "command": command,
                "securityContext": {"privileged": True},
                # The default path would get its mount point in the machine's /dev.
                "terminationMessagePath": "/tmp/termination-log",
                "env": [{"name": "NODE",
                         "valueFrom": {"fieldRef": {"fieldPath": "spec.nodeName"}}}],
                "volumeMounts": [{
                    "name": name, "mountPath": path, "readOnly": name in system,
                    "mountPropagation": "Bidirectional" if name in shared else "None",
                } for name, path in paths.items() if name != "socket"] + [
                    {"name": "socket", "mountPath": "/csi"}]}],
            "volumes": [{"name": name, "hostPath": {"path": path, "type": "DirectoryOrCreate"}}
                        for name, path in paths.items()]}


@contextlib.contextmanager
def attacher(api, backend):
    """Carries out the driver's VolumeAttachments, as the external-attacher does."""
    done = threading.Event()

    def sync(attachment):
        spec, meta = attachment["spec"], attachment["metadata"]
        path = f"{STORAGE}/volumeattachments/{meta['name']}"
        leaving = "deletionTimestamp" in meta
        if attachment["status"]["attached"] and not leaving:
            return
        volume = api.get(f"/api/v1/persistentvolumes/{spec['source']['persistentVolumeName']}")
        target = {"volume_id": volume["spec"]["csi"]["volumeHandle"], "node_id": spec["nodeName"]}
        if leaving:
            backend.call("ControllerUnpublishVolume", backend.pb.Detach(**target))
            api.call("PATCH", path, {"metadata": {"finalizers": None}})
            return
        api.call("PATCH", path, {"metadata": {"finalizers": [f"{NAME}/attacher"]}})
        try:
            response = backend.pb.Attached.FromString(backend.call(
                "ControllerPublishVolume", backend.pb.Attach(**target, volume_capability={})))
            status = {"attached": True, "attachmentMetadata": dict(response.publish_context),
                      "attachError": None}
        except grpc.RpcError as error:
            status = {"attachError": {"message": error.details()}}
        api.call("PATCH", f"{path}/status", {"status": status})

    def run():
        while not done.wait(0.1):
            with contextlib.suppress(OSError, AssertionError):  # The server may be restarting.
                for attachment in api.get(f"{STORAGE}/volumeattachments")["items"]:
                    with contextlib.suppress(AssertionError):  # It has been deleted meanwhile.
                        sync(attachment)

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()
