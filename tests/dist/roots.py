"""Minimal Debian roots for the tests of this folder and tests/stock_host. As a script, it
downloads what packages.py and other_systems.py need.

    PYTHONPATH=tools/dist python3 tests/dist/roots.py BUILD
"""
import hashlib
import os
import pathlib
import re
import shutil
import subprocess
import sys

from host import CACHE, DistError, debian_mirrors, run

ROOT = pathlib.Path(__file__).resolve().parents[2]
WHEELS = CACHE / "wheels"
AUDITWHEEL = CACHE / "auditwheel"
OTHER_RELEASES = ("bullseye", "trixie")  # Debian 11 and 13.
REQUIREMENTS = ("kubernetes>=22.6", "fastapi", "uvicorn")
# The root becomes / by pivot_root, since a process in a chroot cannot make a user namespace. The
# new network namespace has only loopback, and every process ends with the PID namespace.
ENTER = """
ip link set lo up
mount --bind "$1" "$1"
cd "$1"
mount --rbind /dev dev
mount --rbind /sys sys
mount -t proc proc proc
mount -t tmpfs -o mode=755 run run
cp "$(command -v busybox)" run/busybox  # The root has no umount.
pivot_root . mnt
cd /
/run/busybox umount -l /mnt
exec env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LC_ALL=C.UTF-8 \\
  bash -euc "$2"
"""


def dependencies(deb):
    """Returns the names of the packages that a .deb depends on."""
    return sorted(re.findall(r"(?:^|, )([^\s,]+)", run("dpkg-deb", "--field", deb, "Depends")))


def extra_packages(kind, build):
    """What a root has beyond Debian's essential packages."""
    if kind == "deb":  # Exactly what the package declares.
        return dependencies(next(build.glob("dist/*.deb")))
    if kind in OTHER_RELEASES:  # Both the .deb and the wheel are installed there.
        return ["ca-certificates", "e2fsprogs", "python3-venv"]
    return ["libgcc-s1"] if kind == "minimal" else ["ca-certificates", "python3-venv"]


def location(kind, packages):
    key = hashlib.sha256(" ".join(packages).encode()).hexdigest()[:12]
    return CACHE / f"root-{kind}-{key}"


def cached(kind, build):
    return location(kind, extra_packages(kind, build))


def bootstrap(kind, packages):
    """Returns a root with these packages beyond the essential ones, made unless it is cached."""
    target = location(kind, packages)
    if target.exists():
        return target
    print(f"making {target}", flush=True)
    CACHE.mkdir(parents=True, exist_ok=True)
    partial = target.with_suffix(".partial")
    # Its mounts are in a namespace of their own, so an interrupted run leaves only files.
    shutil.rmtree(partial, ignore_errors=True)
    settings = [f"--aptopt={line}" for line in run("apt-config", "dump", "Acquire").splitlines()
                if re.match(r"Acquire::(Check-|https?::Proxy)", line)]
    mirrors = debian_mirrors()
    release = kind if kind in OTHER_RELEASES else "bookworm"
    if kind in OTHER_RELEASES:
        mirrors = [each.replace(" bookworm ", f" {kind} ") for each in mirrors
                   if " bookworm " in each]
    run("unshare", "--mount", "mmdebstrap", "--variant=essential", *settings,
        f"--include={','.join(packages)}", release, partial,
        *(f"deb {mirror}" for mirror in mirrors))
    partial.rename(target)
    return target


def inside(root, script):
    """Runs a bash script in a root, and returns the completed process."""
    return subprocess.run(
        ["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "sh", "-ec", ENTER, "sh",
         root, script], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=600,
        check=False)


def main():
    if os.geteuid() != 0 or not shutil.which("mmdebstrap"):
        sys.exit("dist_check needs root and mmdebstrap; run: sudo sh tools/setup.sh dist_check")
    try:
        for kind in ("minimal", "deb", "python", *OTHER_RELEASES):
            bootstrap(kind, extra_packages(kind, pathlib.Path(sys.argv[1])))
        run(sys.executable, "-m", "pip", "download", "--only-binary=:all:", "--dest", WHEELS,
            *REQUIREMENTS)
        if not AUDITWHEEL.exists():
            run(sys.executable, "-m", "pip", "install", "--target", AUDITWHEEL, "auditwheel")
    except DistError as error:
        sys.exit(f"dist_check: {error}")


if __name__ == "__main__":
    main()
