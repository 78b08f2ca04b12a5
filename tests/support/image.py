"""The test image, which holds this machine's static busybox, and pods that run it."""

import hashlib
import io
import json
import pathlib
import subprocess
import tarfile

from support.daemon import SKIFF

BUSYBOX = pathlib.Path("/bin/busybox")
APPLETS = ["cat", "echo", "env", "head", "id", "kill", "ls", "md5sum", "mkdir", "ps", "rm", "sh",
           "sleep", "stat", "stty", "tar", "tr", "tty", "wc", "yes"]
IMAGE, SAME_IMAGE = "busybox:test", "busybox:same"


def add_entry(archive, name, data=b"", **fields):
    """Adds a member to a tar archive. The fields are attributes of TarInfo."""
    entry = tarfile.TarInfo(name)
    entry.size = len(data)
    for field, value in fields.items():
        setattr(entry, field, value)
    archive.addfile(entry, io.BytesIO(data))


def write_archive(path, layer, images):
    """Writes images of one layer as `docker save` would. Each is a pair: references, config."""
    rootfs = {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer).hexdigest()}"]}
    manifest = []
    with tarfile.open(path, "w") as archive:
        add_entry(archive, "layer.tar", layer)
        for number, (references, config) in enumerate(images):
            add_entry(archive, f"{number}.json",
                      json.dumps({"config": config, "rootfs": rootfs}).encode())
            manifest.append({"Config": f"{number}.json", "RepoTags": references,
                             "Layers": ["layer.tar"]})
        add_entry(archive, "manifest.json", json.dumps(manifest).encode())


def write_image(path):
    """Writes the test image. Applets that APPLETS does not list run as `busybox NAME`."""
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as archive:
        for name in ("bin", "tmp", "root"):
            add_entry(archive, name, type=tarfile.DIRTYPE, mode=0o755)
        add_entry(archive, "bin/busybox", BUSYBOX.read_bytes(), mode=0o755)
        for applet in APPLETS:
            add_entry(archive, f"bin/{applet}", type=tarfile.SYMTYPE, linkname="busybox")
    write_archive(path, layer.getvalue(),
                  [([IMAGE, SAME_IMAGE], {"Cmd": ["sh"], "Env": ["PATH=/bin"]})])


def load_image(data_dir, archive, binary=SKIFF):
    """Writes the test image to the file `archive`, and loads it into a data directory."""
    write_image(archive)
    subprocess.run([binary, "image", "load", "--data-dir", data_dir, archive], check=True,
                   stdout=subprocess.DEVNULL)


def pod(name, command="sleep 1000", containers=("main",), **spec):
    """A pod that ends at once when it is deleted."""
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": {
        "terminationGracePeriodSeconds": 0, "restartPolicy": "Never",
        "containers": [{"name": container, "image": IMAGE, "command": ["sh", "-c", command]}
                       for container in containers], **spec}}
