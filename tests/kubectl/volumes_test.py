"""Persistent volumes with real containers, directories, mounts and restarts."""

import ctypes
import json
import os
import pathlib
import shutil
import signal
import tempfile

from support import image, start
from support.kubectl import SOON, KubectlTest, eventually, main

LIBC = ctypes.CDLL(None, use_errno=True)
MS_BIND, MNT_DETACH = 4096, 2


def claim(name, **spec):
    return {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name},
            "spec": {"accessModes": ["ReadWriteOnce"],
                     "resources": {"requests": {"storage": "1Gi"}}, **spec}}


def volume(name, **spec):
    return {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name},
            "spec": {"accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"}, **spec}}


def storage_class(name, **fields):
    return {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": name},
            "provisioner": "local-path.skiff.dev", **fields}


def pod(name, source, mount=None, **spec):
    """A pod with a claim, or another volume source, at /data."""
    if isinstance(source, str):
        source = {"persistentVolumeClaim": {"claimName": source}}
    out = image.pod(name, volumes=[{"name": "data", **source}], **spec)
    out["spec"]["containers"][0]["volumeMounts"] = [
        {"name": "data", "mountPath": "/data", **(mount or {})}]
    return out


class Volumes(KubectlTest):
    @classmethod
    def setUpClass(cls):
        cls.directory = pathlib.Path(tempfile.mkdtemp(prefix="skiff-volumes-"))
        cls.addClassCleanup(shutil.rmtree, cls.directory, ignore_errors=True)
        image.load_image(cls.directory / "data", cls.directory / "busybox.tar")
        cls.environment = dict(os.environ, KUBECONFIG=f"{cls.directory}/kubeconfig",
                               HOME=str(cls.directory))
        cls.node_dir = cls.directory / "data/nodes/node-0"
        cls.start()
        cls.addClassCleanup(cls.stop, signal.SIGTERM)

    @classmethod
    def start(cls):
        cls.server = start("dev", "--listen", "127.0.0.1:0", "--data-dir", cls.directory / "data",
                           "--kubeconfig", cls.environment["KUBECONFIG"])

    @classmethod
    def stop(cls, how):
        cls.server.stop(how, SOON)

    def apply(self, *objects):
        self.kubectl("create", "-f", "-", given=json.dumps(
            {"apiVersion": "v1", "kind": "List", "items": objects}).encode())

    def get(self, kind, name):
        return json.loads(self.kubectl("get", kind, name, "-o", "json")[0])

    def run_in(self, name, script, code=0):
        return "".join(self.kubectl("exec", name, "--", "sh", "-c", script, code=code))

    def described(self, kind, name, text):
        eventually(lambda: text in self.kubectl("describe", kind, name)[0])

    def directory_of(self, name):
        return self.node_dir / "local-path" / self.get("pvc", name)["spec"]["volumeName"]

    def host_directory(self, name):
        path = self.directory / name
        path.mkdir()
        return path

    def mount(self, source, target, kind=None, flags=0, data=None):
        arguments = [os.fsencode(one) if one else None for one in (source, target, kind, data)]
        self.assertEqual(LIBC.mount(*arguments[:3], ctypes.c_ulong(flags), arguments[3]), 0,
                         os.strerror(ctypes.get_errno()))
        self.addCleanup(LIBC.umount2, os.fsencode(target), MNT_DETACH)

    def test_data_survives_its_pod_and_the_cluster_and_goes_with_its_claim(self):
        self.apply(claim("notes"))
        self.described("pvc", "notes", "waiting for first consumer")
        self.create(pod("writer", "notes"))
        self.run_in("writer", "echo one > /data/log")
        self.kubectl("delete", "pod", "writer")
        for name, how in ("stopped", signal.SIGTERM), ("killed", signal.SIGKILL):
            self.create(pod(name, "notes"))
            self.run_in(name, f"echo {name} >> /data/log")
            self.stop(how)
            self.start()
        self.create(pod("reader", "notes"))
        self.assertEqual(self.run_in("reader", "cat /data/log").split(),
                         ["one", "stopped", "killed"])
        path = self.directory_of("notes")
        self.assertTrue((path / "log").exists())
        self.kubectl("delete", "pod/reader", "pod/stopped", "pod/killed", "pvc/notes")
        eventually(lambda: path.name not in self.kubectl("get", "pv")[0])
        self.assertFalse(path.exists())

    def test_retain_keeps_the_directory(self):
        self.apply(storage_class("keep", reclaimPolicy="Retain"),
                   claim("kept", storageClassName="keep"))
        self.create(pod("keeper", "kept"))
        self.run_in("keeper", "echo kept > /data/file")
        path = self.directory_of("kept")
        self.kubectl("delete", "pod/keeper", "pvc/kept")
        self.kubectl("delete", "pv", path.name)
        self.assertEqual((path / "file").read_text(), "kept\n")

    def test_a_local_volume_with_fs_group_sub_path_and_read_only(self):
        disk, outside = self.host_directory("disk"), self.host_directory("outside")
        (disk / "old").write_text("old")
        (disk / "old").chmod(0o600)
        (disk / "link").symlink_to(outside)
        affinity = {"required": {"nodeSelectorTerms": [{"matchExpressions": [
            {"key": "kubernetes.io/hostname", "operator": "In", "values": ["node-0"]}]}]}}
        self.apply(volume("disk", local={"path": str(disk)}, nodeAffinity=affinity),
                   claim("disk", storageClassName="", volumeName="disk"))
        self.create(pod("member", "disk", {"subPath": "a/b"},
                        securityContext={"runAsUser": 1000, "fsGroup": 2000}),
                    pod("viewer", {"persistentVolumeClaim": {"claimName": "disk",
                                                             "readOnly": True}}))
        self.run_in("member", "echo new > /data/new")
        self.assertEqual((disk / "a/b/new").stat().st_gid, 2000)
        old = (disk / "old").stat()
        self.assertEqual((old.st_gid, old.st_mode & 0o777), (2000, 0o660))
        self.assertEqual(outside.stat().st_gid, os.getegid())
        self.assertIn("Read-only", self.run_in("viewer", "echo x > /data/x", code=1))

    def test_a_mount_below_a_read_only_claim_creates_nothing_on_the_host(self):
        outside = self.host_directory("beyond")
        self.apply(claim("linked"))
        self.create(pod("linker", "linked"))
        (self.directory_of("linked") / "link").symlink_to(outside)
        nested = pod("nested", {"persistentVolumeClaim": {"claimName": "linked", "readOnly": True}},
                     restartPolicy="Never")
        nested["spec"]["volumes"].append({"name": "cache", "emptyDir": {}})
        nested["spec"]["containers"][0]["volumeMounts"].append(
            {"name": "cache", "mountPath": "/data/link/cache"})
        self.create(nested)
        self.assertEqual(list(outside.iterdir()), [])
        self.run_in("nested", f"echo x > /data/link/cache/file; cat {outside}/cache/file")

    def test_a_host_path_volume(self):
        self.apply(volume("host", hostPath={"path": f"{self.directory}/made"}),
                   claim("host", storageClassName="", volumeName="host"))
        self.create(pod("host", "host"))
        self.run_in("host", "echo hello > /data/file")
        self.assertEqual((self.directory / "made/file").read_text(), "hello\n")

    def test_a_shared_directory(self):
        shared = self.host_directory("shared")
        self.apply(storage_class("shared", parameters={"sharedDirectory": str(shared)}),
                   claim("shared", storageClassName="shared", accessModes=["ReadWriteMany"]))
        self.create(pod("left", "shared"), pod("right", "shared"))
        self.run_in("left", "echo both > /data/file")
        self.assertEqual(self.run_in("right", "cat /data/file"), "both\n")
        self.assertEqual(len(list(shared.glob("pvc-*/file"))), 1)
        self.kubectl("delete", "pod/left", "pod/right", "pvc/shared")
        eventually(lambda: not list(shared.iterdir()))

    def test_deletion_never_crosses_a_mount_point(self):
        precious = self.host_directory("precious")
        (precious / "file").write_text("precious")
        self.apply(claim("mounted"))
        self.create(pod("scratch", {"emptyDir": {}}), pod("mounted", "mounted"))
        scratch = self.node_dir / "volumes" / self.get("pod", "scratch")["metadata"]["uid"]
        claimed = self.directory_of("mounted")
        for target in scratch / "data/a/b", claimed / "inner":
            target.mkdir(parents=True)
            self.mount(precious, target, flags=MS_BIND)
        self.kubectl("delete", "pod/scratch", "pod/mounted", "pvc/mounted")
        eventually(lambda: not scratch.exists())
        self.described("pv", claimed.name, "inner is a mount point")
        self.assertEqual((precious / "file").read_text(), "precious")

    def test_nfs_resolves_a_service_and_names_what_is_missing(self):
        self.apply({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "files"},
                    "spec": {"ports": [{"port": 2049}]}},
                   volume("nfs", nfs={"server": "files.default.svc.cluster.local", "path": "/a"},
                          mountOptions=["nfsvers=4.1"]),
                   claim("nfs", storageClassName="", volumeName="nfs"), pod("nfs", "nfs"),
                   pod("inline", {"nfs": {"server": "files", "path": "/b"}}))
        address = self.get("service", "files")["spec"]["clusterIP"]
        self.described("pod", "nfs", f"mount NFS export {address}:/a (addr={address},nfsvers=4.1)")
        self.described("pod", "inline", f"mount NFS export {address}:/b")
        if "nfs" not in pathlib.Path("/proc/filesystems").read_text().split():
            self.described("pod", "nfs", "kernel has no NFS client")
        self.kubectl("delete", "pod", "nfs", "inline")

    def test_a_file_system_that_hangs_delays_no_other_pod(self):
        if not os.path.exists("/dev/fuse"):
            self.skipTest("needs /dev/fuse")
        dead = self.host_directory("dead")
        fuse = os.open("/dev/fuse", os.O_RDWR)  # Nobody answers its requests.
        self.addCleanup(os.close, fuse)
        self.mount("dead", dead, "fuse", data=f"fd={fuse},rootmode=40000,user_id=0,group_id=0")
        names = [f"stuck-{i}" for i in range(10)]
        self.apply(storage_class("dead", parameters={"sharedDirectory": str(dead)}),
                   claim("dead", storageClassName="dead"), *(pod(name, "dead") for name in names))
        self.create(image.pod("healthy"))
        self.described("pod", names[-1], f"the file system of {dead}: no response within")
        self.kubectl("delete", "pod", *names)


if __name__ == "__main__":
    main()
