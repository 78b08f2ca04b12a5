"""local-path claims whose StorageClass has enforceSize."""

import pathlib
import signal

from storage_case import CLAIMS, VOLUMES, StorageCase, claim, consumer, main
from support import eventually
from support.machines import PODS

CLASSES = "/apis/storage.k8s.io/v1/storageclasses"
MIB = 1 << 20
FILL = "cat /dev/zero > /data/fill; stat -c %s /data/fill; rm /data/fill"
CAP_SYS_RESOURCE = 24


def storage_class(name, **parameters):
    return {"metadata": {"name": name}, "provisioner": "local-path.skiff.dev",
            "allowVolumeExpansion": True, "parameters": parameters}


def can_grow_mounted_file_systems():
    status = pathlib.Path("/proc/self/status").read_text()
    return int(status.split("CapEff:")[1].split()[0], 16) >> CAP_SYS_RESOURCE & 1


def loop_devices_of(path):
    return [file for file in pathlib.Path("/sys/block").glob("loop*/loop/backing_file")
            if file.read_text().startswith(str(path))]


class EnforcedSizeTest(StorageCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.api.call("POST", CLASSES, storage_class("sized", enforceSize="true"))
        eventually(lambda: cls.api.get("/api/v1/nodes/worker")["status"].get("conditions"))

    def image_of(self, name):
        volume = self.api.get(f"{CLAIMS}/{name}")["spec"]["volumeName"]
        [path] = self.worker.data.glob(f"nodes/*/local-path/{volume}/disk.img")
        return path

    def room_in(self, name):
        """Fills the volume, and returns how many bytes that took."""
        lines = self.output(consumer("fill", name, FILL)).split()
        return int(next(word for word in lines if word.isdigit()))

    def expand(self, name, size):
        self.api.call("PATCH", f"{CLAIMS}/{name}",
                      {"spec": {"resources": {"requests": {"storage": size}}}})

    def capacity(self, name):
        return self.api.get(f"{CLAIMS}/{name}")["status"]["capacity"]["storage"]

    def test_pods_share_a_file_system_that_outlives_the_node(self):
        self.api.call("POST", CLAIMS, claim("db", "sized", "32Mi"))
        self.start(consumer("db", "db", "ls -A /data > /tmp/l; cat /tmp/l >> /data/log; "
                            "echo start >> /data/log; sleep 1000", restartPolicy="Always"))
        image = self.image_of("db")
        self.worker.stop(signal.SIGKILL)
        self.worker.start()
        self.assertTrue(20 * MIB < self.room_in("db") <= 32 * MIB)
        self.assertEqual(len(loop_devices_of(image)), 1)
        self.assertGreaterEqual(image.stat().st_blocks * 512, 32 * MIB)
        self.stop_worker()
        eventually(lambda: loop_devices_of(image), [])
        self.worker.start()
        eventually(lambda: self.output(consumer("reader", "db", "cat /data/log")),
                   "start\nlog\nstart\n")
        self.delete("db")
        self.api.call("DELETE", f"{CLAIMS}/db")
        eventually(lambda: not self.exists(f"{VOLUMES}/{image.parent.name}"))
        self.assertFalse(image.parent.exists())

    def test_expansion(self):
        self.api.call("POST", CLAIMS, claim("grown", "sized", "16Mi"))
        self.start(consumer("holder", "grown", "echo kept > /data/file; sleep 1000"))
        self.expand("grown", "1Pi")
        self.await_event("holder", "VolumeResizeFailed", "can spare")
        self.expand("grown", "32Mi")
        if can_grow_mounted_file_systems():
            eventually(lambda: self.capacity("grown"), "32Mi")
        else:
            self.await_event("holder", "VolumeResizeFailed", "CAP_SYS_RESOURCE")
            self.assertEqual(self.capacity("grown"), "16Mi")
        self.delete("holder")
        eventually(lambda: loop_devices_of(self.image_of("grown")), [])
        self.expand("grown", "64Mi")
        eventually(lambda: self.api.get(f"{VOLUMES}/{self.image_of('grown').parent.name}")
                   ["spec"]["capacity"], {"storage": "64Mi"})
        self.assertTrue(48 * MIB < self.room_in("grown") <= 64 * MIB)
        self.assertEqual(self.capacity("grown"), "64Mi")
        self.assertEqual(self.output(consumer("reader", "grown", "cat /data/file")), "kept\n")

    def test_an_interrupted_resize_must_pass_a_check(self):
        self.api.call("POST", CLAIMS, claim("torn", "sized", "16Mi"))
        self.output(consumer("writer", "torn", "echo kept > /data/file"))
        image = self.image_of("torn")
        eventually(lambda: loop_devices_of(image), [])
        marker, whole = image.with_name("disk.img.resizing"), image.read_bytes()
        marker.touch()
        image.write_bytes(bytes(len(whole)))
        self.api.call("POST", PODS, consumer("torn", "torn", "cat /data/file"))
        self.await_event("torn", "FailedMount", "a resize was interrupted", "e2fsck failed")
        self.delete("torn")
        image.write_bytes(whole)
        self.assertEqual(self.output(consumer("reader", "torn", "cat /data/file")), "kept\n")
        self.assertFalse(marker.exists())

    def test_claim_larger_than_the_disk_is_refused(self):
        self.api.call("POST", CLAIMS, claim("huge", "sized", "1Pi"))
        self.api.call("POST", PODS, consumer("huge", "huge"))
        self.await_event("huge", "FailedMount", "can spare")
        self.delete("huge")

    def test_bad_parameters_are_explained(self):
        for name, parameters, why in [
                ("word", {"enforceSize": "yes"}, "must be true or false"),
                ("both", {"enforceSize": "true", "sharedDirectory": "/mnt"}, "cannot be enforced")]:
            self.api.call("POST", CLASSES, storage_class(name, **parameters))
            self.api.call("POST", CLAIMS, claim(name, name, "1Mi"))
            self.await_event(name, "ProvisioningFailed", why)


if __name__ == "__main__":
    main("/usr/sbin/mke2fs")
