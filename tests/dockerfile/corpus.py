"""The Dockerfiles in cases/, their context and base image, and a text that describes an image.

A line `# options: target=NAME arg:NAME=VALUE label:NAME=VALUE secret:ID=VALUE` sets options.
"""

import bz2
import functools
import gzip
import hashlib
import http.server
import io
import json
import lzma
import os
import pathlib
import re
import subprocess
import tarfile
import threading

from support.image import BUSYBOX, add_entry

HERE = pathlib.Path(__file__).resolve().parent
CASES = sorted((HERE / "cases").glob("*.Dockerfile"))
RECORDED = HERE / "buildah_results.txt"
BASE = "docker.io/library/base:1"
ARCHITECTURE = {"x86_64": "amd64", "aarch64": "arm64"}[os.uname().machine]
SETTINGS = (
    "Cmd",
    "Entrypoint",
    "Env",
    "ExposedPorts",
    "Healthcheck",
    "Labels",
    "OnBuild",
    "Shell",
    "StopSignal",
    "User",
    "Volumes",
    "WorkingDir",
)


def options_of(case, server):
    options = {"target": "", "arg": {}, "label": {}, "secret": {}}
    text = case.read_text()
    for word in " ".join(re.findall("^# options: (.*)", text, re.MULTILINE)).split():
        name, value = word.split("=", 1)
        kind, _, key = name.partition(":")
        options[kind] = {**options[kind], key: value} if key else value
    if "ARG SERVER" in text:
        options["arg"]["SERVER"] = server
    return options


def write_base(path):
    """As in Debian, /bin and /lib are links into /usr."""
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as archive:
        for name in "dev", "etc", "proc", "root", "run", "sys", "usr", "usr/bin", "usr/lib", "var":
            add_entry(archive, name, type=tarfile.DIRTYPE, mode=0o755)
        add_entry(archive, "tmp", type=tarfile.DIRTYPE, mode=0o1777)
        for name in "bin", "lib":
            add_entry(archive, name, type=tarfile.SYMTYPE, linkname=f"usr/{name}")
        add_entry(
            archive,
            "etc/passwd",
            b"root:x:0:0::/root:/bin/sh\napp:x:1000:1001::/home/app:/bin/sh\n",
        )
        add_entry(archive, "etc/group", b"root:x:0:\napp:x:1001:\nstaff:x:50:app\n")
        add_entry(archive, "usr/bin/busybox", BUSYBOX.read_bytes(), mode=0o755)
        for applet in subprocess.check_output([BUSYBOX, "--list"], text=True).split():
            if applet != "busybox":
                add_entry(archive, f"usr/bin/{applet}", type=tarfile.SYMTYPE, linkname="busybox")
    digest = hashlib.sha256(layer.getvalue()).hexdigest()
    config = {
        "architecture": ARCHITECTURE,
        "os": "linux",
        "history": [{"created_by": "test"}],
        "config": {"Cmd": ["sh"], "Env": ["PATH=/bin"]},
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{digest}"]},
    }
    with tarfile.open(path, "w") as archive:
        add_entry(archive, "layer.tar", layer.getvalue())
        add_entry(archive, "config.json", json.dumps(config).encode())
        add_entry(
            archive,
            "manifest.json",
            json.dumps(
                [{"Config": "config.json", "RepoTags": [BASE], "Layers": ["layer.tar"]}]
            ).encode(),
        )
    return path


def write_context(root):
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as archive:
        add_entry(archive, "top", type=tarfile.DIRTYPE, mode=0o750, uid=3, gid=4)
        add_entry(archive, "top/file", b"packed\n", mode=0o640, uid=3, gid=4)
        add_entry(archive, "top/link", type=tarfile.SYMTYPE, linkname="file")
        add_entry(archive, "implied/file", b"no parent\n")
    tar = packed.getvalue()
    files = {
        "a.txt": b"alpha\n",
        "b.txt": b"beta\n",
        "with space.txt": b"space\n",
        "run.sh": b"true\n",
        ".hidden.txt": b"dot\n",
        "dir/top.txt": b"top\n",
        "dir/debug.log": b"log\n",
        "dir/sub/c.md": b"c\n",
        "dir/sub/d.md": b"d\n",
        "links/file": b"linked\n",
        "files.tar": tar,
        "files.tar.gz": gzip.compress(tar, mtime=0),
        "files.tar.bz2": bz2.compress(tar),
        "files.tar.xz": lzma.compress(tar),
        "plain.gz": gzip.compress(b"no archive\n", mtime=0),
    }
    os.umask(0o022)
    for name, content in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_bytes(content)
    (root / "dir/empty").mkdir(0o700)
    (root / "run.sh").chmod(0o755)
    os.chown(root / "b.txt", 12, 34)
    for name, target in ("to-file", "file"), ("to-dir", "../dir/sub"), ("dangling", "/nowhere"):
        (root / "links" / name).symlink_to(target)
    return root


class QuietFiles(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def do_GET(self):
        if not self.path.startswith("/moved/"):
            super().do_GET()
            return
        self.send_response(302)
        self.send_header("Location", "../" + self.path.removeprefix("/moved/"))
        self.end_headers()


def serve(directory, cleanup, host="127.0.0.1"):
    """Returns the URL of a server with the directory's files. /moved/NAME redirects to /NAME."""
    server = http.server.ThreadingHTTPServer(
        (host, 0), functools.partial(QuietFiles, directory=directory)
    )
    threading.Thread(target=server.serve_forever, daemon=True).start()
    cleanup(server.server_close)
    cleanup(server.shutdown)
    return f"http://{host}:{server.server_port}"


def _shown(content):
    # The bytes of an archive differ between versions of the compressors.
    if len(content) > 200 or not content.isascii():
        return "(binary)"
    return json.dumps(content.decode())


def _apply_layer(layer, files):
    members = [(os.path.normpath("/" + member.name).lstrip("/"), member) for member in layer]
    named = {name for name, _ in members}
    for name in named:
        parent, leaf = os.path.split(name)
        if leaf.startswith(".wh."):
            hidden = parent if leaf == ".wh..wh..opq" else os.path.join(parent, leaf[4:])
            for old in [old for old in files if (old + "/").startswith(hidden + "/")]:
                if old != parent:
                    del files[old]
    for name, member in members:
        if not name or "/.wh." in "/" + name:
            continue
        # In Docker, a parent that the layer leaves out loses its owner and mode.
        for parent in {str(each) for each in pathlib.PurePath(name).parents[:-1]} - named:
            files[parent] = "755 0:0 directory"
        what = (
            "directory"
            if member.isdir()
            else "fifo"
            if member.isfifo()
            else f"-> {member.linkname}"
            if member.issym()
            else _shown(layer.extractfile(member).read())
        )
        mode = 0o777 if member.issym() else member.mode & 0o7777
        files[name] = f"{mode:o} {member.uid}:{member.gid} {what}"


def read_images(path):
    """Returns the config and the files of each image in a `docker save` archive, by its names."""
    images = {}
    with tarfile.open(path) as archive:
        for entry in json.load(archive.extractfile("manifest.json")):
            files = {}
            for name in entry["Layers"]:
                with tarfile.open(fileobj=archive.extractfile(name)) as layer:
                    _apply_layer(layer, files)
            config = json.load(archive.extractfile(entry["Config"]))
            images.update({name.rpartition("/")[2]: (config, files) for name in entry["RepoTags"]})
    return images


def describe(image, base_files):
    """Returns the configuration, and how the files differ from those of the base."""
    config, files = image
    settings = {name: config["config"].get(name) for name in SETTINGS}
    settings["Env"] = sorted(settings["Env"] or [])
    settings["author"] = config.get("author")
    lines = [
        f"{name} {json.dumps(value, sort_keys=True)}" for name, value in settings.items() if value
    ]
    if "usr/bin/busybox" not in files:
        base_files = {}
        lines.append("from scratch")
    lines += [
        f"/{name} {files.get(name, 'deleted')}"
        for name in sorted({*files, *base_files})
        if files.get(name) != base_files.get(name)
    ]
    return "".join(f"{line}\n" for line in lines)


def read_recorded():
    parts = re.split(r"^== (\w+)\n", RECORDED.read_text(), flags=re.MULTILINE)
    return dict(zip(parts[1::2], parts[2::2], strict=True))
