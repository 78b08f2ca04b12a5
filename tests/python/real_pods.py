"""Helpers for tests that run real containers: busybox images and a cluster shared by a class."""
import io
import os
import pathlib
import shutil
import struct
import subprocess
import tarfile
import tempfile
import unittest
from typing import ClassVar

import support
from skiff import Cluster
from support import eventually
from support.image import BUSYBOX, add_entry, write_archive

# The security.capability attribute (revision 2) that `setcap cap_net_bind_service=+ep` writes.
NET_BIND_SERVICE = struct.pack("<5I", 0x02000001, 1 << 10, 0, 0, 0)


def _layer(links):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w", format=tarfile.PAX_FORMAT) as layer:
        for name in ("bin", "etc", "setcap", "tmp"):
            add_entry(layer, name, type=tarfile.DIRTYPE, mode=0o755)
        for name in ("seeded", "empty"):
            add_entry(layer, name, type=tarfile.DIRTYPE, mode=0o750, uid=1000, gid=2000)
        for name, target in links.items():
            add_entry(layer, name, type=tarfile.SYMTYPE, linkname=target)
        add_entry(layer, "seeded/seed", b"seed\n", mode=0o644)
        add_entry(layer, "etc/passwd", b"root:x:0:0::/root:/bin/sh\n", mode=0o644)
        add_entry(layer, "bin/busybox", BUSYBOX.read_bytes(), mode=0o755)
        add_entry(layer, "setcap/grep", BUSYBOX.read_bytes(), mode=0o755,
                  pax_headers={"SCHILY.xattr.security.capability": NET_BIND_SERVICE.decode()})
        for applet in subprocess.check_output([BUSYBOX, "--list"], text=True).split():
            if applet != "busybox":
                add_entry(layer, f"bin/{applet}", type=tarfile.SYMTYPE, linkname="busybox")
    return out.getvalue()


def write_images(path, configs, links=None):
    """Writes a `docker save` archive with one image for each reference and config."""
    write_archive(path, _layer(links or {}), [([name], config) for name, config in configs.items()])


def shell(command, name="main", image="plain:v1", **fields):
    return {"name": name, "image": image, "command": ["sh", "-ec", command], **fields}


def pod(name, *containers, **spec):
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name},
            "spec": {"restartPolicy": "Never", "terminationGracePeriodSeconds": 0,
                     "containers": list(containers), **spec}}


def output_of(cluster, name, container="main"):
    """Waits for the pod to succeed and returns the lines that the container wrote."""
    def ended():
        status = cluster.get("pod", name)["status"]
        return status if status["phase"] in ("Succeeded", "Failed") else None
    status = eventually(ended)
    log = cluster.logs(name, container).decode()
    assert status["phase"] == "Succeeded", (log, status["containerStatuses"])
    return log.splitlines()


class RealPodTest(unittest.TestCase):
    """The tests of a class share a cluster, which runs under a restrictive umask."""

    images: ClassVar = {"plain:v1": {}}
    links: ClassVar = {}  # Symbolic links in every image, and their targets.

    @classmethod
    def setUpClass(cls):
        cls.directory = pathlib.Path(tempfile.mkdtemp(prefix="skiff-pods-"))
        cls.addClassCleanup(shutil.rmtree, cls.directory)
        cls.addClassCleanup(os.umask, os.umask(0o077))
        write_images(cls.directory / "images.tar", cls.images, cls.links)
        cls.cluster = Cluster(cls.directory / "data")
        cls.addClassCleanup(cls.cluster.close)
        cls.cluster.load_image(cls.directory / "images.tar")

    def start(self, *containers, **spec):
        manifest = pod("", *containers, **spec)
        manifest["metadata"] = {"generateName": "test-"}
        return self.cluster.create(manifest)["metadata"]["name"]

    def run_pod(self, *containers, **spec):
        return output_of(self.cluster, self.start(*containers, **spec))


def main():
    """Runs the tests in a network namespace of their own."""
    support.require(BUSYBOX, root=True)
    support.isolate()
    support.main()
