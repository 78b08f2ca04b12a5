"""Builds images in memory, and runs `skiff` over a data directory of the test's own."""

import gzip
import hashlib
import io
import json
import os
import pathlib
import shutil
import subprocess
import tarfile
import tempfile

import support
from support import SKIFF, eventually, start
from support.image import BUSYBOX

ARCHITECTURE = {"x86_64": "amd64", "aarch64": "arm64"}[os.uname().machine]
MANIFEST = "application/vnd.oci.image.manifest.v1+json"
INDEX = "application/vnd.oci.image.index.v1+json"
SOON = 60  # A generous bound, in seconds.


def sha(data):
    return "sha256:" + hashlib.sha256(data).hexdigest()


def file(name, data=b"", **fields):
    return name, data, fields


def directory(name, mode=0o755, **fields):
    return file(name, type=tarfile.DIRTYPE, mode=mode, **fields)


def symlink(name, target, **fields):
    return file(name, type=tarfile.SYMTYPE, linkname=target, **fields)


def hardlink(name, target):
    return file(name, type=tarfile.LNKTYPE, linkname=target)


def tar(*entries):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w", format=tarfile.PAX_FORMAT) as archive:
        for name, data, fields in entries:
            info = tarfile.TarInfo(name)
            info.size = len(data)
            for field, value in fields.items():
                setattr(info, field, value)
            archive.addfile(info, io.BytesIO(data))
    return out.getvalue()


def busybox():
    applets = ["cat", "echo", "find", "id", "ls", "sh", "sleep", "sort", "stat", "touch"]
    return tar(
        directory("bin"),
        file("bin/busybox", BUSYBOX.read_bytes(), mode=0o755),
        *(symlink(f"bin/{applet}", "busybox") for applet in applets),
    )


class Image:
    """An OCI image: `blobs` by digest, and the descriptor of its top manifest."""

    def __init__(self, *layers, architecture=ARCHITECTURE, compress=None, **config):
        compress = compress or (lambda layer: gzip.compress(layer, 1, mtime=0))
        self.blobs = {}
        self.config = self.put(
            "application/vnd.oci.image.config.v1+json",
            {
                "architecture": architecture,
                "os": "linux",
                "config": {"Env": ["PATH=/bin"], **config},
                "rootfs": {"type": "layers", "diff_ids": [sha(layer) for layer in layers]},
            },
        )
        self.layers = [
            self.put("application/vnd.oci.image.layer.v1.tar+gzip", compress(layer))
            for layer in layers
        ]
        self.top = self.put(
            MANIFEST,
            {
                "schemaVersion": 2,
                "mediaType": MANIFEST,
                "config": self.config,
                "layers": self.layers,
            },
        )

    def put(self, media_type, content):
        data = content if isinstance(content, bytes) else json.dumps(content).encode()
        self.blobs[sha(data)] = data
        return {"mediaType": media_type, "digest": sha(data), "size": len(data)}

    def in_index(self, *platforms):
        """Puts an index on top. Only the platforms that end in `*` are this image."""
        entries = []
        for platform in platforms:
            parts = dict(
                zip(
                    ("os", "architecture", "variant"), platform.rstrip("*").split("/"), strict=False
                )
            )
            digest = self.top["digest"] if platform.endswith("*") else sha(platform.encode())
            entries.append({**self.top, "digest": digest, "platform": parts})
        self.top = self.put(INDEX, {"schemaVersion": 2, "mediaType": INDEX, "manifests": entries})
        return self

    def archive(self, name, *more_files, more_manifests=()):
        """An OCI layout as a tar."""
        top = {**self.top, "annotations": {"org.opencontainers.image.ref.name": name}}
        index = {"schemaVersion": 2, "manifests": [*more_manifests, top]}
        return tar(
            file("oci-layout", b'{"imageLayoutVersion":"1.0.0"}'),
            file("index.json", json.dumps(index).encode()),
            *(file("blobs/sha256/" + key[7:], data) for key, data in self.blobs.items()),
            *more_files,
        )


class Skiff:
    """A data directory, and perhaps a cluster over it. `cleanup` registers what must be undone."""

    def __init__(self, cleanup, data_name="data"):
        self.cleanup = cleanup
        self.dir = pathlib.Path(tempfile.mkdtemp(prefix="skiff-images-"))
        cleanup(shutil.rmtree, self.dir)
        self.data = self.dir / data_name
        self.environment = {
            "PATH": os.environ["PATH"],
            "HOME": str(self.dir),
            "KUBECONFIG": str(self.dir / "kubeconfig"),
            "SKIFF_DATA_DIR": str(self.data),
        }
        self.server = None

    def run(self, *words, given=b"", code=0):
        """Returns standard output, or standard error if `code` is not 0."""
        done = subprocess.run(
            [SKIFF, *map(str, words)],
            env=self.environment,
            input=given,
            capture_output=True,
            timeout=SOON,
            check=False,
        )
        assert done.returncode == code, f"{words}: {done.returncode}: {done.stdout} {done.stderr}"
        self.stderr = done.stderr.decode()
        return self.stderr if code else done.stdout.decode()

    def load(self, image, name):
        return self.run("image", "load", "-", given=image.archive(name))

    def names(self):
        return sorted(line.split()[0] for line in self.run("image", "list").splitlines()[1:])

    def stored(self):
        """The layers, configs and staging directories in the store."""
        return [
            path
            for part in ("layers", "blobs/sha256", "staging")
            for path in (self.data / "images" / part).glob("*")
        ]

    def registries(self, content):
        path = self.dir / "registries.yaml"
        path.write_text(json.dumps(content))
        return "--registries", path

    def start(self, *flags):
        self.server = start("dev", "--listen", "127.0.0.1:0", "--data-dir", self.data,
                            "--kubeconfig", self.environment["KUBECONFIG"], *flags,
                            env=self.environment)
        self.cleanup(self.stop)

    def stop(self):
        self.server.stop()

    def apply(self, manifest):
        self.run("apply", "-f", "-", given=json.dumps(manifest).encode())

    def pod(self, name, image, script="echo ran", spec=None, **container):
        self.apply(
            {
                "apiVersion": "v1",
                "kind": "Pod",
                "metadata": {"name": name},
                "spec": {
                    "restartPolicy": "Never",
                    "terminationGracePeriodSeconds": 0,
                    **(spec or {}),
                    "containers": [
                        {"name": "c", "image": image, "command": ["sh", "-c", script], **container}
                    ],
                },
            }
        )

    def state(self, name):
        status = json.loads(self.run("get", "pod", name, "-o", "json"))["status"]
        return status.get("containerStatuses", [{}])[0].get("state", {})

    def outcome(self, name):
        """Waits for the pod's log, or for "REASON: MESSAGE" if it cannot run."""

        def settled():
            state = self.state(name)
            failure = state.get("waiting") or state.get("terminated", {})
            if "message" in failure:
                return [f"{failure['reason']}: {failure['message']}"]
            return "terminated" in state and [self.run("logs", name)]

        return eventually(settled)[0]

    def events(self, name):
        items = json.loads(self.run("get", "events", "-o", "json"))["items"]
        return "\n".join(
            f"{event['reason']}: {event['message']}"
            for event in items
            if event["involvedObject"]["name"] == name
        )


def main(*programs):
    """Runs the tests in mount and network namespaces of their own, which have no route out."""
    support.require(BUSYBOX, *programs, root=True)
    support.isolate(mounts=True)
    support.main()
