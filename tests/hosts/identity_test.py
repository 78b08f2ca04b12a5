"""A host whose name, paths or mounts differ from the usual ones, or from the last start's."""

import os
import platform
import signal
import socket
import subprocess
import sys
import unittest

import support
from support import PATIENCE, eventually, image, lan, real_cluster
from support.machines import PODS


class HostCase(unittest.TestCase):
    def setUp(self):
        self.site = lan.Lan(self.addCleanup, booted=True)
        self.server = self.site.server("s", "--nodes", "1")
        self.host = self.server.host
        self.archive = self.site.directory / "image.tar"
        image.load_image(self.server.data, self.archive)

    def start_pod(self):
        pod = image.pod("p")
        self.marker = f"marker-{os.getpid()}"
        pod["spec"]["containers"][0]["env"] = [{"name": "MARKER", "value": self.marker}]
        self.server.api.call("POST", PODS, pod)
        eventually(lambda: self.server.api.phase("p"), "Running")
        self.pids = eventually(lambda: real_cluster.pids_with(self.marker))

    def assert_adopted(self):
        self.assertEqual(real_cluster.pids_with(self.marker), self.pids)
        self.assertEqual(len(self.server.api.get("/api/v1/nodes")["items"]), 1)
        self.assertEqual(len(self.host.sh("ls /run/skiff*.netns").split()), 1)
        self.server.api.call("DELETE", f"{PODS}/p?gracePeriodSeconds=1")
        eventually(lambda: self.server.api.ask("GET", f"{PODS}/p")[0], 404)
        self.assertEqual(real_cluster.pids_with(self.marker), [])


class DataDirectory(HostCase):
    def test_every_spelling_adopts_the_pods(self):
        real, link, bound = self.server.data, self.site.directory / "link", "/run/bound"
        link.symlink_to(real)
        self.host.sh(f"mkdir {bound}; mount --bind {real} {bound}")
        self.server.data = link
        self.server.start()
        self.start_pod()
        self.server.stop()
        link.unlink()
        for spelling in f"{real}/", f"{real}/../s/.", os.path.relpath(real), bound:
            self.server.launch = self.launcher(spelling)
            self.server.start()
            self.assertEqual(self.server.api.phase("p"), "Running")
            if spelling != bound:
                self.server.stop()
        self.assert_adopted()

    def test_a_network_without_pods_is_adopted(self):
        self.host.sh(f"mkdir /run/bound; mount --bind {self.server.data} /run/bound")
        self.server.start()
        self.server.stop()
        self.server.launch = self.launcher("/run/bound")
        self.server.start()
        self.start_pod()
        self.assert_adopted()

    def launcher(self, spelling):
        def launch(*words):
            self.server.process = support.Daemon(
                *words, "--data-dir", spelling, host=self.host, log=self.site.directory / "log",
                env=dict(os.environ, HOME=str(self.site.directory)))
        return launch


class RenamedHost(HostCase):
    def rename_and_restart(self, *flags):
        at = self.server.words.index("--name")
        del self.server.words[at:at + 2]
        self.server.start(*flags)
        self.start_pod()
        self.server.stop()
        self.host.sh("hostname renamed")
        self.server.start(*flags)
        self.assertEqual(self.server.api.get(f"{PODS}/p")["spec"]["nodeName"], "s-node-0")
        self.assert_adopted()

    def test_a_server_keeps_its_name(self):
        self.rename_and_restart()

    def test_a_server_on_etcd_keeps_its_name(self):
        url = "http://127.0.0.1:2379"
        with self.host.entered():
            etcd = subprocess.Popen(
                ["etcd", f"--data-dir={self.site.directory}/etcd", f"--listen-client-urls={url}",
                 f"--advertise-client-urls={url}"], stderr=subprocess.DEVNULL)
        self.addCleanup(etcd.wait)
        self.addCleanup(etcd.kill)
        eventually(lambda: self.host.sh(f"curl -s {url}/health || true").count("true"), 1)
        self.rename_and_restart("--datastore", url)


class Machine(HostCase):
    def test_cgroups_that_are_mounted_twice(self):
        self.host.sh("mkdir /run/sys; mount --rbind /sys /run/sys")
        self.server.start()
        self.start_pod()
        self.assert_adopted()

    def test_the_node_has_the_machines_architecture(self):
        expected = {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()]
        node = self.server.start().api.get("/api/v1/nodes/s-node-0")
        self.assertEqual(node["status"]["nodeInfo"]["architecture"], expected)
        self.assertEqual(node["metadata"]["labels"]["kubernetes.io/arch"], expected)
        self.assertEqual(self.server.api.get("/version")["platform"], f"linux/{expected}")

    def test_systemd_hears_of_the_start_and_the_stop(self):
        worker = self.site.worker("w")
        for machine, start in ((self.server, self.server.start),
                               (worker, lambda: worker.join(self.server))):
            with machine.host.entered():
                listener = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
            listener.settimeout(PATIENCE)
            path = str(self.site.directory / "notify") if machine is worker else "@notify"
            listener.bind(path.replace("@", "\0"))
            os.environ["NOTIFY_SOCKET"] = path
            try:
                start()
            finally:
                del os.environ["NOTIFY_SOCKET"]
            self.assertRegex(listener.recv(999), b"^READY=1\nSTATUS=.")
        worker.stop(signal.SIGTERM)
        self.assertEqual(listener.recv(999), b"STOPPING=1")


# Prints the states of its children, other than one zombie of its own that Skiff must not reap.
AS_INIT = """
import contextlib, glob, os, pathlib, subprocess, sys, skiff
from support import eventually, image
assert os.getpid() == 1
own = subprocess.Popen(["sh", "-c", "exit 7"])
def zombies():
    states = []
    for path in glob.glob("/proc/[0-9]*/stat"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            states.append(pathlib.Path(path).read_text().split())
    return [state[1] for state in states if state[2] == "Z" and int(state[0]) != own.pid]
with skiff.Cluster() as cluster:
    cluster.load_image(sys.argv[1])
    for name in "abc":
        cluster.create(image.pod(name))
        cluster.wait("pod", name, "condition=Ready", timeout=60)
        assert cluster.run(image.IMAGE, "echo").result(60).succeeded
        assert cluster.run(None, ["true"]).result(60).succeeded
    cluster.delete("pod", "a")
print(zombies(), own.wait())
"""


class Init(HostCase):
    def test_a_program_that_is_pid_1_keeps_no_zombies_of_pods(self):
        with self.host.spawning() as prefix:
            done = subprocess.run(
                [*prefix, "unshare", "--pid", "--fork", "--mount-proc", sys.executable, "-B", "-c",
                 AS_INIT, self.archive], capture_output=True, text=True, check=False,
                env=dict(os.environ, SKIFF_LIBRARY=str(support.BUILD / "libskiff.so")))
        self.assertEqual(done.stdout, "[] 7\n", done.stderr)


if __name__ == "__main__":
    support.require("etcd", "curl")
    lan.main()
