"""Root file systems for tests of image builds, made from this machine's files."""

import os
import pathlib
import re
import shutil
import subprocess

from support.image import BUSYBOX


def with_busybox(root):
    """As in Debian, /bin and /lib are links into /usr."""
    for name in "bin", "sbin", "lib", "lib64":
        (root / "usr" / name).mkdir(parents=True)
        (root / name).symlink_to(f"usr/{name}")
    for name in "etc", "tmp", "root":
        (root / name).mkdir()
    (root / "tmp").chmod(0o1777)
    shutil.copy(BUSYBOX, root / "usr/bin/busybox")
    for applet in subprocess.check_output([BUSYBOX, "--list"], text=True).split():
        if applet != "busybox":
            (root / "usr/bin" / applet).symlink_to("busybox")
    return root


def _add(root, path):
    """Copies a file, and what it points to if it is a link."""
    source = pathlib.Path(os.path.realpath(os.path.dirname(path)), os.path.basename(path))
    target = root / source.relative_to("/")
    target.parent.mkdir(parents=True, exist_ok=True)
    target.unlink(missing_ok=True)
    shutil.copy2(source, target, follow_symlinks=False)
    if source.is_symlink():
        _add(root, source.parent / os.readlink(source))


def with_apt_and_pip(root):
    """Adds this machine's apt, dpkg, Python and pip, and an empty package database."""
    with_busybox(root)
    programs = [f"/usr/bin/{name}" for name in (
        "apt-get", "dpkg", "dpkg-deb", "dpkg-split", "dash", "tar", "python3")]
    programs += [f"/usr/lib/apt/methods/{name}" for name in ("http", "store", "copy")]
    python = pathlib.Path(os.path.realpath("/usr/bin/python3")).name
    for tree in f"/usr/lib/{python}", "/usr/lib/python3/dist-packages/pip", "/usr/share/dpkg":
        shutil.copytree(tree, root / tree[1:], symlinks=True,
                        ignore=shutil.ignore_patterns("test", "config-*", "idlelib", "tkinter"))
    modules = [*pathlib.Path(f"/usr/lib/{python}/lib-dynload").glob("*.so")]
    needed = subprocess.check_output(["ldd", *programs, *modules], text=True)
    for path in {*programs, *re.findall(r"(/\S+) \(0x", needed)}:
        _add(root, path)
    _add(root, "/etc/ssl/certs/ca-certificates.crt")  # Debian 13's pip reads it on import.
    # Busybox's shell would run its own dpkg and tar.
    (root / "usr/bin/sh").unlink()
    (root / "usr/bin/sh").symlink_to("dash")
    (root / "usr/sbin/ldconfig").symlink_to("/usr/bin/true")
    for name in ("etc/apt/apt.conf.d", "etc/apt/preferences.d", "var/lib/dpkg/updates",
                 "var/lib/dpkg/info", "var/lib/apt/lists/partial", "var/log/apt",
                 "var/cache/apt/archives/partial"):
        (root / name).mkdir(parents=True)
    (root / "var/lib/dpkg/status").touch()
    (root / "etc/passwd").write_text("root:x:0:0::/root:/bin/sh\n_apt:x:42:65534::/:/bin/false\n")
    (root / "etc/group").write_text("root:x:0:\n")
    return root
