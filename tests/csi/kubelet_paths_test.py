"""emptyDirs and block devices are at a kubelet's paths.

With SKIFF_RELEASED_BINARY set to release 2dbcdbce, the restart is an upgrade from that release.
data/2dbcdbce holds the record of a block volume as that release wrote it.
"""

import hashlib
import os
import shutil
import signal

from deployment import HERE, NAME
from driver_case import DriverCase, block_consumer
from storage_case import NODE, consumer, main
from support import SKIFF, eventually
from support.machines import PODS

DEVICES = "/var/lib/kubelet/plugins/kubernetes.io/csi/volumeDevices"
MEDIA = {"disk": {}, "ram": {"medium": "Memory"}}


def with_empty_dirs(pod):
    for name, source in MEDIA.items():
        pod["spec"]["volumes"].append({"name": name, "emptyDir": source})
        pod["spec"]["containers"][0]["volumeMounts"].append({"name": name, "mountPath": f"/{name}"})
    return pod


class KubeletPathsTest(DriverCase):
    def pod_dir(self, uid):
        return self.worker.data / "nodes" / NODE / "kubelet/pods" / uid

    def empty_dir(self, uid, name):
        return self.pod_dir(uid) / "volumes/kubernetes.io~empty-dir" / name

    def restart(self, binary=SKIFF):
        self.worker.stop(signal.SIGKILL)
        self.worker.binary = binary
        self.worker.start()

    def delete_without_trace(self, name, uid):
        self.delete(name)
        self.assertFalse(self.pod_dir(uid).exists())
        self.assertEqual(self.mounts(uid), [])

    def test_empty_dirs_exist_before_the_driver_publishes(self):
        self.provision("early")
        pod = with_empty_dirs(consumer("early", "early", "cat /disk/note /ram/note"))
        with self.fault("fail-NodePublishVolume"):
            uid = self.api.call("POST", PODS, pod)["metadata"]["uid"]
            eventually(lambda: self.backend.calls("NodePublishVolume", "early"))
            for name in MEDIA:
                (self.empty_dir(uid, name) / "note").write_text(f"{name}\n")
        self.await_phase("early", "Succeeded")
        self.assertEqual(self.api.get(f"{PODS}/early/log"), "disk\nram\n")
        self.delete_without_trace("early", uid)

    def test_empty_dirs_of_isolated_pods(self):
        script = "echo written > /data/file; sleep 1000"
        mapped = consumer("mapped", {"emptyDir": {}}, script, hostUsers=False)
        bounded = consumer("bounded", {"emptyDir": {}}, script)
        bounded["metadata"]["annotations"] = {"skiff.dev/strict": "true"}
        bounded["spec"]["containers"][0]["resources"] = {"limits": {"ephemeral-storage": "32Mi"}}
        for pod in mapped, bounded:
            uid = self.start(pod)
            eventually((self.empty_dir(uid, "data") / "file").exists)
            self.assertEqual(self.empty_dir(uid, "data").is_mount(), pod is bounded)
            self.delete_without_trace(pod["metadata"]["name"], uid)

    def test_size_limit_still_holds(self):
        self.api.call("POST", PODS, consumer("big", {"emptyDir": {"sizeLimit": "1Mi"}},
                                             "head -c 2000000 /dev/zero > /data/file; sleep 1000"))
        self.await_event("big", "Evicted")
        self.delete("big")

    def test_csi_device(self):
        self.provision("raw", "Block")
        uid = self.start(block_consumer("raw", "raw"))
        [stage] = self.backend.calls("NodeStageVolume", "raw")
        self.assertEqual(stage["staging_target_path"], f"{DEVICES}/staging/raw")
        self.assertEqual(os.readlink(self.pod_dir(uid) / "volumeDevices/kubernetes.io~csi/raw"),
                         f"{DEVICES}/publish/raw/{uid}")
        self.delete_without_trace("raw", uid)

    def test_local_device(self):
        self.provision_local_device("local")
        uid = self.start(block_consumer("local", "local"))
        link = self.pod_dir(uid) / "volumeDevices/kubernetes.io~local-volume/local"
        self.assertTrue(link.is_block_device())
        self.delete_without_trace("local", uid)

    def test_older_record_is_unstaged_at_its_own_path(self):
        shutil.copytree(HERE / "data/2dbcdbce", self.worker.data / "nodes" / NODE / "csi",
                        dirs_exist_ok=True)
        self.restart()
        [call] = eventually(lambda: self.backend.calls("NodeUnstageVolume", "older"))
        digest = hashlib.sha256(f"{NAME}/older".encode()).hexdigest()
        self.assertEqual(call["path"], f"{DEVICES}/staging/{digest}")

    def test_pods_keep_their_data_through_a_restart(self):
        self.restart(os.environ.get("SKIFF_RELEASED_BINARY", SKIFF))
        self.provision("kept", "Block")
        script = ("echo run >> /disk/log; echo run >> /ram/log; cat /disk/log > /dev/raw; echo up; "
                  "until rm /disk/end 2> /dev/null; do sleep 0.1; done")
        uid = self.start(
            with_empty_dirs(block_consumer("kept", "kept", script, restartPolicy="Always")))
        eventually(lambda: self.api.get(f"{PODS}/kept/log"), "up\n")
        self.restart()
        logs = [self.empty_dir(uid, name) / "log" for name in MEDIA]
        eventually(lambda: all(log.exists() for log in logs))
        eventually((self.pod_dir(uid) / "volumeDevices/kubernetes.io~csi/kept").is_symlink)
        self.assertEqual(self.output(block_consumer("peer", "kept", "head -c 3 /dev/raw")), "run")
        self.assertEqual([log.read_text() for log in logs], ["run\n"] * 2)
        (self.empty_dir(uid, "disk") / "end").touch()
        eventually(lambda: [log.read_text() for log in logs], ["run\nrun\n"] * 2)
        self.delete_without_trace("kept", uid)
        [unstage] = self.backend.calls("NodeUnstageVolume", "kept")
        published = self.backend.calls("NodePublishVolume", "kept")
        self.assertEqual({call["staging_target_path"] for call in published}, {unstage["path"]})


if __name__ == "__main__":
    main("protoc", "/usr/sbin/losetup")
