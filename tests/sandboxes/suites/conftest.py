"""A cluster for the outside suites, with an image made of this machine's Debian packages."""

import glob
import io
import os
import subprocess
import tarfile

import pytest
import skiff
from support import image

PACKAGES = ["adduser", "bash", "coreutils", "dash", "findutils", "grep", "libc-bin", "perl-base",
            "procps", "python3", "sed"]
LEFT_OUT = ("/usr/share/doc", "/usr/share/info", "/usr/share/locale", "/usr/share/man")


def lines_of(*command):
    return subprocess.check_output(command, text=True).splitlines()


def package_files():
    """Returns the files of PACKAGES and of the installed packages that they depend on."""
    installed = set(lines_of("dpkg-query", "-W", "-f", "${Package}\n"))
    needed = installed.intersection(lines_of(
        "apt-cache", "depends", "--recurse", "--installed", "--important", *PACKAGES))
    paths = {os.path.join(os.path.realpath(os.path.dirname(path)), os.path.basename(path))
             for path in lines_of("dpkg-query", "-L", *needed) if path.startswith("/")}
    generated = {*glob.glob("/etc/pam.d/*"),
                 *glob.glob("/usr/lib/python3.*/**/*.pyc", recursive=True)}
    return sorted(path for path in paths | generated | {"/bin", "/lib", "/lib64", "/sbin"}
                  if os.path.lexists(path) and path != "/." and not path.startswith(LEFT_OUT))


def write_debian_image(path):
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as archive:
        for name in package_files():
            archive.add(name, recursive=False)
        image.add_entry(archive, "tmp", type=tarfile.DIRTYPE, mode=0o1777)
        image.add_entry(archive, "home/user", type=tarfile.DIRTYPE, mode=0o755, uid=1000, gid=1000)
        image.add_entry(archive, "etc/passwd", b"root:x:0:0::/root:/bin/sh\n"
                        b"user:x:1000:1000::/home/user:/bin/sh\n")
        image.add_entry(archive, "etc/shadow", b"root:*:1::::::\nuser:*:1::::::\n", mode=0o600)
        image.add_entry(archive, "usr/bin/python", type=tarfile.SYMTYPE, linkname="python3")
        image.add_entry(archive, "etc/group", b"root:x:0:\nusers:x:100:\nuser:x:1000:\n")
    image.write_archive(path, layer.getvalue(), [(["debian:suites"], {})])


@pytest.fixture(scope="session")
def cluster(tmp_path_factory):
    archive = tmp_path_factory.mktemp("image") / "image.tar"
    write_debian_image(archive)
    with skiff.Cluster() as opened:
        opened.load_image(archive)
        archive.unlink()
        yield opened


@pytest.fixture(scope="class")
def box(cluster):
    """It has the default isolation. Its user is not root, for whom no file is forbidden."""
    with cluster.sandbox("debian:suites", user=1000, working_dir="/home/user") as opened:
        yield opened
