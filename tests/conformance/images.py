"""The images that Kubernetes' end-to-end tests ask for, without a registry: busybox, programs
from the host's Debian packages, and the tests' own programs, built of their source."""

import hashlib
import io
import json
import pathlib
import re
import subprocess
import tarfile

REGISTRY = "registry.k8s.io/"
TESTS = REGISTRY + "e2e-test-images/"
BUSYBOX = pathlib.Path("/bin/busybox")
FOLDERS = {"bin": 0o755, "etc": 0o755, "home": 0o755, "root": 0o700, "tmp": 0o1777,
           "uploads": 0o777, "usr": 0o755, "usr/bin": 0o755, "var": 0o755, "var/tmp": 0o1777,
           "www": 0o755}
USERS = """root:x:0:0:root:/root:/bin/sh
nobody:x:65534:65534:nobody:/:/bin/false
user-defined-in-image:x:1000:1000::/home:/bin/sh
"""
GROUPS = """root:x:0:
nobody:x:65534:
user-defined-in-image:x:1000:
group-defined-in-image:x:50000:user-defined-in-image
"""
# Name in the image -> the host's program. Bash is also `sh`, because busybox's shell drops
# variables with unusual names, and prefers its own applets to these programs.
TOOLS = {"bash": "/bin/bash", "curl": "/usr/bin/curl", "dig": "/usr/bin/dig",
         "getent": "/usr/bin/getent", "nc": "/bin/nc.openbsd", "nslookup": "/usr/bin/nslookup"}
ETCD = "/usr/bin/etcd"
PACKAGES = "busybox-static bind9-dnsutils curl netcat-openbsd etcd-server"


def missing_programs():
    return [str(path) for path in (BUSYBOX, ETCD, *TOOLS.values())
            if not pathlib.Path(path).exists()]


def _add(archive, name, data=b"", **facts):
    entry = tarfile.TarInfo(name)
    entry.size = len(data)
    for fact, value in facts.items():
        setattr(entry, fact, value)
    archive.addfile(entry, io.BytesIO(data))


def _layer(files, links=None, folders=None):
    """`files`: what is in each, and its mode; `links`: where each leads."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as archive:
        for name, mode in (folders or {}).items():
            _add(archive, name, type=tarfile.DIRTYPE, mode=mode)
        for name, (data, mode) in files.items():
            _add(archive, name, data if isinstance(data, bytes) else data.encode(), mode=mode)
        for name, target in (links or {}).items():
            _add(archive, name, type=tarfile.SYMTYPE, linkname=target)
    return out.getvalue()


def _with_libraries(programs):
    """Returns the files of a layer: `programs` (path in the image -> path on the host), and the
    shared libraries that they load."""
    paths = dict(programs)
    for program in programs.values():
        listed = subprocess.run(["ldd", program], capture_output=True, text=True, check=False)
        paths.update({path[1:]: path for path in re.findall(r"(/\S+) \(0x", listed.stdout)})
    return {name: (pathlib.Path(path).read_bytes(), 0o755) for name, path in paths.items()}


def _shell():
    applets = subprocess.run([BUSYBOX, "--list"], capture_output=True, text=True,
                             check=True).stdout.split()
    own = {"busybox": BUSYBOX, **TOOLS}
    files = _with_libraries({f"bin/{name}": path for name, path in own.items()})
    files["etc/nsswitch.conf"] = ("hosts: files dns\n", 0o644)
    files["etc/passwd"], files["etc/group"] = (USERS, 0o644), (GROUPS, 0o644)
    links = {f"bin/{name}": "busybox" for name in applets if name not in own}
    parents = {str(parent): 0o755 for name in sorted(files)
               for parent in reversed(pathlib.PurePath(name).parents[:-1])}
    return _layer(files, {**links, "bin/sh": "bash"}, {**parents, **FOLDERS})


def _images(programs, source):
    shell = _shell()
    files = {"agnhost": ((programs / "agnhost").read_bytes(), 0o755)}
    for name in ("localhost.crt", "localhost.key"):
        files[name] = ((source / "agnhost/porter" / name).read_bytes(), 0o644)
    agnhost = _layer(files, {"agnhost-2": "agnhost", "pause": "agnhost"})
    setuid = _layer({"nonewprivs": ((programs / "nonewprivs").read_bytes(), 0o4755)})
    web = {"Entrypoint": ["/agnhost", "netexec", "--http-port=80"]}
    for name in ("Agnhost", "AgnhostPrev"):
        yield name, [shell, agnhost], {"Entrypoint": ["/agnhost"], "Cmd": ["pause"]}
    for name in ("Nginx", "NginxNew"):
        yield name, [shell, agnhost], web
    for pet in ("Kitten", "Nautilus"):
        # The spec on image volumes reads these two files of the original image.
        data = (json.dumps({"image": f"{pet.lower()}.jpg"}), 0o644)
        picture = _layer({"www/data.json": data, "data.json": data,
                          "etc/os-release": ('NAME="Stand-in for Alpine Linux"\n', 0o644)})
        yield pet, [shell, picture], {"Entrypoint": ["httpd", "-f", "-p", "80", "-h", "/www"]}
    # One spec expects the wording of busybox's /bin/sh. Those on variables find `sh` by PATH.
    # Specs on fsGroup expect `ls -l` to show group 1000 as a number.
    groups = {"etc/group": ("root:x:0:\nnobody:x:65534:\n", 0o644)}
    ash = _layer(groups, {"bin/sh": "busybox", "usr/bin/sh": "/bin/bash"})
    yield "BusyBox", [shell, ash], {"Cmd": ["sh"]}
    yield "Perl", [shell], {"Cmd": ["sh"]}
    # Storage specs use options of dd that busybox lacks.
    gnu_dd = _layer(_with_libraries({"usr/bin/dd": "/bin/dd"}))
    yield "GlibcDnsTesting", [shell, gnu_dd], {"Cmd": ["sh"]}
    yield "NonRoot", [shell], {"Entrypoint": ["id"], "User": "1234"}
    yield "Nonewprivs", [shell, setuid], {"Entrypoint": ["/nonewprivs"]}
    server = _layer({"sample-apiserver": ((programs / "sample-apiserver").read_bytes(), 0o755)})
    yield "APIServer", [shell, server], {"Entrypoint": ["/sample-apiserver"]}
    etcd = _layer(_with_libraries({"usr/local/bin/etcd": ETCD}))
    yield "Etcd", [shell, etcd], {"Cmd": ["/usr/local/bin/etcd"]}
    yield "Pause", [shell, agnhost], {"Entrypoint": ["/agnhost", "pause"]}


def _references(source):
    """Returns the reference of each image, by the name of its constant in the tests' source."""
    text = (source.parent / "utils/image/manifest.go").read_text(encoding="utf-8")
    rows = re.findall(r'configs\[(\w+)\] = Config{list\.(\w+), "(.*?)", "(.*?)"}', text)
    return {constant: f"{TESTS if registry == 'PromoterE2eRegistry' else REGISTRY}{name}:{tag}"
            for constant, registry, name, tag in rows}


def write_archive(path, programs, source):
    """As `docker save` writes it. `programs`: where the Go programs are; `source`: the
    tests' own folder of images."""
    manifest, there = [], set()
    references = _references(source)
    with tarfile.open(path, "w") as archive:
        for name, layers, config in _images(programs, source):
            digests = [hashlib.sha256(layer).hexdigest() for layer in layers]
            for digest, layer in zip(digests, layers):
                if digest not in there:
                    _add(archive, f"{digest}.tar", layer)
                there.add(digest)
            tag = references[name]
            config = {"config": {"Env": ["PATH=/usr/bin:/bin:/"], **config}, "comment": tag,
                      "rootfs": {"type": "layers",
                                 "diff_ids": [f"sha256:{digest}" for digest in digests]}}
            data = json.dumps(config).encode()
            config_name = f"{hashlib.sha256(data).hexdigest()}.json"
            _add(archive, config_name, data)
            manifest.append({"Config": config_name, "RepoTags": [tag],
                             "Layers": [f"{digest}.tar" for digest in digests]})
        _add(archive, "manifest.json", json.dumps(manifest).encode())
