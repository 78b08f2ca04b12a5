"""Helpers for tests that run real containers: busybox images and a cluster shared by a class."""
import hashlib
import io
import json
import os
import pathlib
import shutil
import struct
import subprocess
import sys
import tarfile
import tempfile
import time
import unittest
from typing import ClassVar

from skiff import Cluster
from support import SOON

BUSYBOX = pathlib.Path("/bin/busybox")
# The security.capability attribute (revision 2) that `setcap cap_net_bind_service=+ep` writes.
NET_BIND_SERVICE = struct.pack("<5I", 0x02000001, 1 << 10, 0, 0, 0)


def _add(archive, name, data=b"", **facts):
    entry = tarfile.TarInfo(name)
    entry.size = len(data)
    for fact, value in facts.items():
        setattr(entry, fact, value)
    archive.addfile(entry, io.BytesIO(data))


def _layer(links):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w", format=tarfile.PAX_FORMAT) as layer:
        for name in ("bin", "etc", "setcap", "tmp"):
            _add(layer, name, type=tarfile.DIRTYPE, mode=0o755)
        for name in ("seeded", "empty"):
            _add(layer, name, type=tarfile.DIRTYPE, mode=0o750, uid=1000, gid=2000)
        for name, target in links.items():
            _add(layer, name, type=tarfile.SYMTYPE, linkname=target)
        _add(layer, "seeded/seed", b"seed\n", mode=0o644)
        _add(layer, "etc/passwd", b"root:x:0:0::/root:/bin/sh\n", mode=0o644)
        _add(layer, "bin/busybox", BUSYBOX.read_bytes(), mode=0o755)
        _add(layer, "setcap/grep", BUSYBOX.read_bytes(), mode=0o755,
             pax_headers={"SCHILY.xattr.security.capability": NET_BIND_SERVICE.decode()})
        for applet in subprocess.check_output([BUSYBOX, "--list"], text=True).split():
            if applet != "busybox":
                _add(layer, f"bin/{applet}", type=tarfile.SYMTYPE, linkname="busybox")
    return out.getvalue()


def write_images(path, configs, links=None):
    """Writes a `docker save` archive with one image for each reference and config."""
    layer = _layer(links or {})
    rootfs = {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer).hexdigest()}"]}
    manifest = []
    with tarfile.open(path, "w") as archive:
        _add(archive, "layer.tar", layer)
        for number, (reference, config) in enumerate(configs.items()):
            _add(archive, f"{number}.json",
                 json.dumps({"config": config, "rootfs": rootfs}).encode())
            manifest.append({"Config": f"{number}.json", "RepoTags": [reference],
                             "Layers": ["layer.tar"]})
        _add(archive, "manifest.json", json.dumps(manifest).encode())


def shell(command, name="main", image="plain:v1", **fields):
    return {"name": name, "image": image, "command": ["sh", "-ec", command], **fields}


def pod(name, *containers, **spec):
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name},
            "spec": {"restartPolicy": "Never", "terminationGracePeriodSeconds": 0,
                     "containers": list(containers), **spec}}


def until(condition):
    end = time.monotonic() + SOON
    while not (result := condition()):
        assert time.monotonic() < end, "timed out"
        time.sleep(0.02)
    return result


def output_of(cluster, name, container="main"):
    """Waits for the pod to succeed and returns the lines that the container wrote."""
    def ended():
        status = cluster.get("pod", name)["status"]
        return status if status["phase"] in ("Succeeded", "Failed") else None
    status = until(ended)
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
    if os.geteuid() != 0 or not BUSYBOX.exists():
        print("SKIPPED: real containers are NOT tested: needs root and /bin/busybox")
        return
    if "SKIFF_TEST_ISOLATED" not in os.environ:
        os.execvpe("unshare", ["unshare", "-n", sys.executable, "-B", *sys.argv],
                   dict(os.environ, SKIFF_TEST_ISOLATED="1"))
    subprocess.run([BUSYBOX, "ip", "link", "set", "lo", "up"], check=True)
    unittest.main()
