"""Builds an OCI image from the files of installed Debian packages. Needs no network.

The image gets the named packages, the Python packages that they depend on, and every shared
library that their programs load. Documentation and the machine's /etc, except for its CA
bundle, stay out.
"""

import hashlib
import io
import json
import os
import re
import subprocess
import tarfile
from collections.abc import Iterable, Mapping
from pathlib import Path

# PostgreSQL's JIT compiler would add LLVM, which is larger than all the rest.
LEFT_OUT = re.compile(r"^/(etc|var|usr/share/(doc|info|lintian|locale|man))(/|$)|bitcode|llvmjit"
                      r"|/postgresql/\d+/man/")
CA_BUNDLE = "/etc/ssl/certs/ca-certificates.crt"  # Debian 13's requests reads it on import.
PASSWD = "root:x:0:0::/root:/bin/sh\nwww-data:x:33:33::/:/bin/sh\npostgres:x:999:999::/:/bin/sh\n"
GROUP = "root:x:0:\nwww-data:x:33:\npostgres:x:999:\n"


def _output(*command: str) -> str:
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def _with_python_dependencies(packages: Iterable[str]) -> set[str]:
    table = _output("dpkg-query", "-W", "-f",
                    "${db:Status-Status} ${Package} ${Pre-Depends} ${Depends}\n")
    depends = {words[1]: re.findall(r"\b(?:lib)?python3[\w.+-]*", " ".join(words[2:]))
               for words in map(str.split, table.splitlines()) if words[0] == "installed"}
    found = set(packages)
    if missing := found - depends.keys():
        raise SystemExit(f"cannot build the image: install {' '.join(sorted(missing))}")
    queue = list(found)
    while queue:
        new = (set(depends[queue.pop()]) & depends.keys()) - found
        found |= new
        queue += new
    return found


def _is_elf(path: Path) -> bool:
    if path.is_symlink() or not (".so" in path.suffixes or os.access(path, os.X_OK)):
        return False
    with path.open("rb") as file:
        return file.read(4) == b"\x7fELF"


def _files_of(packages: Iterable[str]) -> set[Path]:
    listed = _output("dpkg-query", "-L", *_with_python_dependencies(packages)).splitlines()
    files = {Path(line) for line in listed
             if line.startswith("/") and not LEFT_OUT.search(line) and os.path.isfile(line)}
    # ldd fails for a static program, and still lists the others.
    loaded = subprocess.run(["ldd", *filter(_is_elf, files)], check=False, capture_output=True,
                            text=True, env={"PATH": os.defpath}).stdout
    files |= {Path(name) for name in re.findall(r"(/\S+) \(0x", loaded)}
    # Without the bytecode that dpkg compiled, each start of Python would compile it again.
    for directory in {path.parent for path in files if path.suffix == ".py"}:
        files.update(directory.glob("__pycache__/*.pyc"))
    # Resolve /bin and /lib, which are links into /usr, and add the targets of links to files.
    out: set[Path] = set()
    while files:
        path = files.pop()
        path = path.parent.resolve() / path.name
        if path in out or LEFT_OUT.search(str(path)):
            continue
        out.add(path)
        if path.is_symlink():
            files.add(path.parent / path.readlink())
    return out


def _write_layer(path: Path, packages: Iterable[str], extra: Mapping[str, str]) -> None:
    files = _files_of(packages)
    texts = {"/etc/passwd": PASSWD, "/etc/group": GROUP, CA_BUNDLE: Path(CA_BUNDLE).read_text(),
             **extra}
    directories = {parent for one in files.union(map(Path, texts)) for parent in one.parents[:-1]}
    with tarfile.open(path, "w", format=tarfile.GNU_FORMAT) as layer:
        for directory in sorted(directories | {Path("/tmp")}):
            entry = tarfile.TarInfo(str(directory)[1:])
            entry.type, entry.mode = tarfile.DIRTYPE, 0o1777 if entry.name == "tmp" else 0o755
            layer.addfile(entry)
        links = {Path(name) for name in ("/bin", "/lib", "/lib64", "/sbin") if os.path.islink(name)}
        for file in sorted(files | links):
            layer.add(file, recursive=False)
        for name, text in texts.items():
            entry = tarfile.TarInfo(name[1:])
            entry.size = len(text.encode())
            layer.addfile(entry, io.BytesIO(text.encode()))


def _store(layout: Path, file: Path, media_type: str) -> dict[str, object]:
    """Moves the file into the layout's blobs, and returns its descriptor."""
    with file.open("rb") as content:
        digest = hashlib.file_digest(content, "sha256").hexdigest()
    size = file.rename(layout / "blobs/sha256" / digest).stat().st_size
    return {"mediaType": f"application/vnd.oci.image.{media_type}", "size": size,
            "digest": f"sha256:{digest}"}


def build(layout: Path, packages: Iterable[str], extra: Mapping[str, str],
          config: Mapping[str, object]) -> None:
    """Writes an OCI image layout. `extra` maps further paths in the image to their text."""
    (layout / "blobs/sha256").mkdir(parents=True)
    scratch = layout / "scratch"
    _write_layer(scratch, packages, extra)
    layer = _store(layout, scratch, "layer.v1.tar")
    scratch.write_text(json.dumps({
        "architecture": _output("dpkg", "--print-architecture").strip(), "os": "linux",
        "config": config, "rootfs": {"type": "layers", "diff_ids": [layer["digest"]]}}))
    stored_config = _store(layout, scratch, "config.v1+json")
    scratch.write_text(json.dumps({"schemaVersion": 2, "config": stored_config, "layers": [layer]}))
    manifest = _store(layout, scratch, "manifest.v1+json")
    (layout / "index.json").write_text(json.dumps({"schemaVersion": 2, "manifests": [manifest]}))
    (layout / "oci-layout").write_text('{"imageLayoutVersion": "1.0.0"}')
