"""Root file systems for tests of image builds, made from this machine's files."""

import glob
import os
import pathlib
import re
import shutil
import subprocess
import tempfile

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


def add_program(root, path):
    """Adds a program of this machine with its shared libraries."""
    needed = subprocess.check_output(["ldd", path], text=True)
    for each in (path, *re.findall(r"(/\S+) \(0x", needed)):
        _add(root, each)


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


_PLOT = """
import io, sys, matplotlib.pyplot as plt
plt.plot([1, 2]); plt.savefig(io.BytesIO())
print(*{name.partition(".")[0] for name in sys.modules})
"""


def add_matplotlib(root):
    """Adds this machine's matplotlib, and what it imports, to the result of with_apt_and_pip."""
    packages = pathlib.Path("/usr/lib/python3/dist-packages")
    with tempfile.TemporaryDirectory() as home:
        names = subprocess.check_output(["/usr/bin/python3", "-c", _PLOT], text=True,
                                        env={"HOME": home}).split()
    trees = [pathlib.Path("/usr/share/matplotlib")]
    for name in names:
        trees += [packages / name] if (packages / name).is_dir() else []
        for module in (*packages.glob(f"{name}.py"), *packages.glob(f"{name}.*.so")):
            _add(root, module)
    for tree in trees:
        shutil.copytree(tree, root / tree.relative_to("/"), dirs_exist_ok=True,
                        ignore=shutil.ignore_patterns("tests", "sample_data", "include"))
    modules = [*(root / packages.relative_to("/")).rglob("*.so")]
    needed = subprocess.run(["ldd", *modules], text=True, capture_output=True, check=False).stdout
    for path in {*re.findall(r"=> (/\S+) \(0x", needed), *glob.glob("/etc/matplotlibrc")}:
        _add(root, path)
    return root
