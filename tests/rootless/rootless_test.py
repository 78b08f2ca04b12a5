"""Runs the cases of user_cases.py as an unprivileged user, on hosts that differ in what they allow.

Each host is a mount namespace with its own account files and /dev/net/tun, and a network namespace
whose only neighbour is a gateway that the test starts."""

import contextlib
import ctypes
import os
import pathlib
import platform
import shutil
import struct
import subprocess
import sys
import tempfile
import unittest

from support import BUILD, ROOT, hosts, internet, real_cluster
from support.running import LIBC

USER = 41234


def forbid_namespaces():
    """Makes unshare fail and hides clone3, as Docker's seccomp profile does."""
    unshare = {"x86_64": 272, "aarch64": 97}[platform.machine()]
    load, equals, give, fail, allow = 0x20, 0x15, 0x06, 0x50000, 0x7FFF0000
    steps = [(load, 0, 0, 0), (equals, 0, 1, unshare), (give, 0, 0, fail | 1),
             (equals, 0, 1, 435), (give, 0, 0, fail | 38), (give, 0, 0, allow)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
    program = struct.pack("HP", len(steps), ctypes.addressof(code))
    assert LIBC.prctl(22, ctypes.c_ulong(2), program, 0, 0) == 0


class Hosts(unittest.TestCase):
    def setUp(self):
        self.place = pathlib.Path(tempfile.mkdtemp(prefix="rootless-"))
        self.addCleanup(shutil.rmtree, self.place)
        self.place.chmod(0o755)
        for name in "source", "build", "home":
            (self.place / name).mkdir()
        os.chown(self.place / "home", USER, USER)
        (self.place / "passwd").write_text(
            f"root:x:0:0::/root:/bin/sh\ntester:x:{USER}:{USER}::{self.place}/home:/bin/sh\n")
        self.host, self.gateway = real_cluster.host_on_a_lan(self.addCleanup)

    def delegate_cgroup(self):
        mount = subprocess.check_output(["findmnt", "-nfo", "TARGET", "-t", "cgroup2"], text=True)
        group = pathlib.Path(mount.strip()) / self.place.name
        (group / "login").mkdir(parents=True)
        self.addCleanup(group.rmdir)
        self.addCleanup(lambda: hosts.eventually(lambda: _removed(group / "login")))
        subprocess.run(["chown", "-R", str(USER), group], check=True)
        return group / "login"

    def run_as_user(self, *cases, subordinate=False, tun=False, cgroup=None, prepare=None,
                    resolv_conf=None, program="user_cases.py", **env):
        (self.place / "ids").write_text("tester:300000:65536\n" if subordinate else "")
        script = f"""
            mount --bind {ROOT} source; mount --bind {BUILD} build
            mount --bind passwd /etc/passwd
            mount --bind ids /etc/subuid; mount --bind ids /etc/subgid
            mount -t tmpfs -o mode=755 none /dev/net
            mknod -m {666 if tun else 600} /dev/net/tun c 10 200
            {f"echo $$ > {cgroup}/cgroup.procs" if cgroup else ""}
            {f"mount --bind {resolv_conf} /etc/resolv.conf" if resolv_conf else ""}
            cd source/tests/rootless
            exec "$@"
        """
        words = ["setpriv", f"--reuid={USER}", f"--regid={USER}", "--clear-groups",
                 sys.executable, "-B", program, *cases]
        if prepare:
            words = [sys.executable, "-B", __file__, prepare, *words]
        with self.host.entered():
            done = subprocess.run(
                ["unshare", "--mount", "sh", "-ec", script, "sh", *words], cwd=self.place,
                capture_output=True, text=True, check=False,
                env={"PATH": f"{self.place}/build/tools/bin:/usr/sbin:/usr/bin:/sbin:/bin",
                     "HOME": str(self.place / "home"),
                     "TMPDIR": str(self.place / "home"),
                     "PYTHONPATH": f"{self.place}/source/tests:{self.place}/source/bindings/python",
                     "SKIFF_LIBRARY": str(self.place / "build/libskiff.so"),
                     "SKIFF_BINARY": str(self.place / "build/skiff"), **env})
        left = _processes_in(self.host)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertNotIn("skipped=", done.stderr)
        hosts.eventually(lambda: _processes_in(self.host) if left else [], [])
        self.assertEqual(list((self.place / "home").glob("skiff-*")), [])

    def test_a_host_that_only_allows_user_namespaces(self):
        self.run_as_user("Processes", "Containers", "SquashedOwners", "HostNetwork", "Program",
                         "NoNetwork")

    def test_sandboxes(self):
        self.run_as_user("Sandboxes")
        self.run_as_user("Sandboxes", subordinate=True, cgroup=self.delegate_cgroup())

    @unittest.skipUnless(shutil.which("pasta") and (BUILD / "tools/bin/docker").exists(),
                         "needs passt and the docker client")
    def test_the_docker_socket(self):
        self.run_as_user("HostNetwork", "KeptFiles", program="docker_cases.py")
        self.run_as_user("KeptFiles", program="docker_cases.py", subordinate=True)
        self.run_as_user("PodNetwork", program="docker_cases.py", tun=True,
                         SKIFF_ROOTLESS_NETWORK="pasta")

    def test_image_builds(self):
        self.run_as_user("Builds")
        self.run_as_user("Builds", subordinate=True)

    @unittest.skipUnless(shutil.which("docker"), "needs the docker client")
    def test_files_of_docker_containers(self):
        self.run_as_user("DockerFiles")
        self.run_as_user("DockerFiles", subordinate=True, cgroup=self.delegate_cgroup())

    def test_what_the_host_lacks_is_reported(self):
        self.run_as_user("Limitations")
        self.run_as_user("Limitations.test_no_address_is_published_where_nothing_listens", tun=True)

    def test_a_host_without_user_namespaces(self):
        self.run_as_user("Processes.test_the_user_and_the_virtual_environment", "NoNamespaces",
                         prepare="--forbid-namespaces")

    @unittest.skipUnless(shutil.which("newuidmap") and shutil.which("slirp4netns"),
                         "needs uidmap and slirp4netns")
    def test_a_host_with_subordinate_ids_a_cgroup_and_slirp4netns(self):
        self.run_as_user("Containers", "SubordinateOwners", "DelegatedCgroup", "PodNetwork",
                         subordinate=True, tun=True, cgroup=self.delegate_cgroup(),
                         SKIFF_ROOTLESS_NETWORK="slirp4netns")

    @unittest.skipUnless(shutil.which("pasta"), "needs passt")
    def test_a_host_with_pasta(self):
        self.run_as_user("PodNetwork", "Kubectl", tun=True, SKIFF_ROOTLESS_NETWORK="pasta")

    @unittest.skipUnless(shutil.which("pasta"), "needs passt")
    def test_egress_rules(self):
        self.host = hosts.Namespace.new()
        net = internet.Internet(self.addCleanup, self.host)
        for name in "a.example", "b.example":
            net.site(name, "203.0.113.10")
        net.add_addresses("192.168.0.7")
        (net.directory / "page").write_text("page\n")
        net.serve_files(net.directory)
        self.addCleanup(hosts.EchoServer(self.host, "host").close)
        self.run_as_user("EgressRules", tun=True, resolv_conf=net.resolv_conf,
                         SKIFF_ROOTLESS_NETWORK="pasta")

    @unittest.skipUnless(shutil.which("pasta") and shutil.which("slirp4netns"),
                         "needs passt and slirp4netns")
    def test_an_ipv6_only_cluster(self):
        self.gateway.sh("ip address add 2001:db8::2/64 dev eth0 nodad")
        self.addCleanup(hosts.EchoServer(self.gateway, "gateway", address="::").close)
        self.host.sh("ip address add 2001:db8::1/64 dev eth0 nodad;"
                     "ip route add default via 2001:db8::2; ip -4 address flush dev eth0")
        for carrier in "pasta", "slirp4netns":
            with self.subTest(carrier):
                self.run_as_user("Ipv6Only", tun=True, SKIFF_ROOTLESS_NETWORK=carrier)

    @unittest.skipUnless(all(map(shutil.which, ("newuidmap", "docker-registry", "skopeo"))),
                         "needs uidmap, docker-registry and skopeo")
    def test_a_host_with_a_registry(self):
        self.run_as_user("Pulls", subordinate=True)


def _removed(directory):
    with contextlib.suppress(OSError):
        directory.rmdir()
    return not directory.exists()


def _processes_in(host):
    """The command lines of the processes in the host's network namespace."""
    found = []
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if (process / "ns/net").stat().st_ino == os.fstat(host.fd).st_ino:
                found.append((process / "cmdline").read_text())
    return found


if __name__ == "__main__":
    if sys.argv[1:2] == ["--forbid-namespaces"]:
        forbid_namespaces()
        os.execvp(sys.argv[2], sys.argv[2:])
    hosts.main()
