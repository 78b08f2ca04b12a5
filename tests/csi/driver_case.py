"""A test class whose worker runs driver.py in a pod."""

import contextlib
import json
import subprocess

from deployment import CSI_DRIVER, NAME, STORAGE, Backend, attacher
from storage_case import CLAIMS, NODE, VOLUMES, StorageCase, claim, consumer
from support import eventually

SECRETS = "/api/v1/namespaces/default/secrets"
NODES = "/api/v1/nodes"


def block_consumer(*arguments, **spec):
    """As `consumer`, but the volume is the device /dev/raw."""
    pod = consumer(*arguments, **spec)
    pod["spec"]["containers"][0].update(
        volumeMounts=[], volumeDevices=[{"name": "data", "devicePath": "/dev/raw"}])
    return pod


class DriverCase(StorageCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.backend = Backend(cls.directory, cls.addClassCleanup)
        cls.enterClassContext(attacher(cls.api, cls.backend))
        cls.api.call("POST", f"{STORAGE}/csidrivers", CSI_DRIVER)
        for name in ("stage", "publish", "expand", "controller"):
            cls.api.call("POST", SECRETS, {"metadata": {"name": name}, "stringData": {"key": name}})
        cls.start_driver()

    @classmethod
    def start_driver(cls):
        cls.start({"metadata": {"name": "driver"},
                   "spec": {**cls.backend.pod_spec(), "nodeName": NODE}})
        eventually(lambda: cls.api.ask("GET", f"{STORAGE}/csinodes/{NODE}")[0], 200)

    def provision(self, name, mode="Filesystem", access="ReadWriteOnce", **source):
        """Creates a volume and its claim, and returns the volume's directory or file."""
        kind = {"block": {}} if mode == "Block" else {"mount": {}}
        self.backend.call("CreateVolume",
                          self.backend.pb.CreateVolume(name=name, volume_capabilities=[kind]))
        self.api.call("POST", VOLUMES, {"metadata": {"name": name}, "spec": {
            "capacity": {"storage": "1Mi"}, "accessModes": [access], "volumeMode": mode,
            "mountOptions": ["noatime"], "csi": {"driver": NAME, "volumeHandle": name, **source}}})
        self.api.call("POST", CLAIMS, claim(name, "", "1Mi", volumeName=name, volumeMode=mode,
                                            accessModes=[access]))
        return self.backend.data / "volumes" / name / "data"

    def provision_local_device(self, name):
        """Creates a `local` block volume and its claim, and returns the file of its loop device."""
        data = self.directory / f"{name}.img"
        data.write_bytes(bytes(1 << 20))
        device = subprocess.check_output(["/usr/sbin/losetup", "--find", "--show", data],
                                         text=True).strip()
        self.addCleanup(subprocess.run, ["/usr/sbin/losetup", "--detach", device], check=True)
        term = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}
        self.api.call("POST", VOLUMES, {"metadata": {"name": name}, "spec": {
            "capacity": {"storage": "1Mi"}, "accessModes": ["ReadWriteOnce"], "volumeMode": "Block",
            "local": {"path": device},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}}})
        self.api.call("POST", CLAIMS, claim(name, "", "1Mi", volumeName=name, volumeMode="Block"))
        return data

    def attached_nodes(self, volume):
        return [one["spec"]["nodeName"]
                for one in self.api.get(f"{STORAGE}/volumeattachments")["items"]
                if one["spec"]["source"]["persistentVolumeName"] == volume]

    def node_status(self, field):
        return json.dumps(self.api.get(f"{NODES}/{NODE}")["status"].get(field))

    @contextlib.contextmanager
    def fault(self, name, code=""):
        (self.backend.data / name).write_text(code)
        try:
            yield
        finally:
            (self.backend.data / name).unlink()
