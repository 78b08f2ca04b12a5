"""Checks of claims, and of NFS volumes on the guest kernel's own server."""

import contextlib

from clusters import SLEEP, server, volume
from guest import GUEST_IP, equal, eventually, expect

EXPORT = {"server": GUEST_IP, "path": "/srv/export"}
MOUNT = "grep ' /data ' /proc/mounts"


def check_claim(guest):
    with server(guest) as cluster:
        mounted = cluster.claim("notes")
        cluster.run("writer", "echo kept > /data/note", **mounted)
        cluster.delete("Pod", "writer")
        equal(cluster.run("reader", "cat /data/note", **mounted), "kept", "the note")
        name = cluster.get("PersistentVolumeClaim", "notes")["spec"]["volumeName"]
        folder = f"/var/lib/skiff/nodes/*/local-path/{name}"
        equal(guest.shell(f"cat {folder}/note"), "kept", "the note on the host")
        cluster.delete("Pod", "reader")
        cluster.delete("PersistentVolumeClaim", "notes")
        eventually("the removal of the data", lambda: guest.attempt(f"ls -d {folder}")[0] != 0)


@contextlib.contextmanager
def nfs_server(guest):
    """Exports a directory. Afterwards no NFS mount may be left, and the data must still exist."""
    guest.shell(f"""
        mkdir -p /srv/export
        echo seed > /srv/export/seed
        echo '/srv/export {GUEST_IP}(rw,no_root_squash,no_subtree_check)' > /etc/exports
        printf '[nfsd]\\ngrace-time=10\\nlease-time=10\\n' > /etc/nfs.conf
        systemctl start nfs-server""")
    yield
    eventually("the unmounting of NFS", lambda: "/srv/export" not in guest.read("/proc/mounts"))
    equal(guest.read("/srv/export/seed"), "seed", "the export's file after its pods are gone")
    guest.shell("systemctl stop nfs-server")


def check_nfs(guest):
    with nfs_server(guest), server(guest) as cluster:
        mount = cluster.run("nfs-writer", f"cp /data/seed /data/copy && {MOUNT}",
                            **volume(nfs=EXPORT))
        expect(" nfs4 " in mount and "vers=4.2" in mount, f"not NFS 4.2: {mount}")
        equal(guest.read("/srv/export/copy"), "seed", "the file on the server")
        cluster.start("nfs-reader", f"cat /data/copy; touch /data/new 2>&1; {SLEEP}",
                      **volume(nfs={**EXPORT, "readOnly": True}))
        eventually("a read, and a rejected write", lambda: cluster.log("nfs-reader") ==
                   "seed\ntouch: /data/new: Read-only file system")


def check_nfs_v3_claim(guest):
    with nfs_server(guest), server(guest) as cluster:
        modes = {"accessModes": ["ReadWriteMany"], "storageClassName": ""}
        cluster.create("PersistentVolume", "export", {
            "capacity": {"storage": "1Gi"}, "nfs": EXPORT, "mountOptions": ["nfsvers=3", "nolock"],
            **modes})
        mount = cluster.run("nfs-v3", f"cp /data/seed /data/copy3 && {MOUNT}",
                            **cluster.claim("export", **modes))
        expect("vers=3" in mount, f"not NFS 3: {mount}")
        equal(guest.read("/srv/export/copy3"), "seed", "the file on the server")
