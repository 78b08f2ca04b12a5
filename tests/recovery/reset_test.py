"""`skiff reset`, and the removal of what a deleted cluster has left."""

import pathlib
import shutil
import signal
import subprocess
import unittest

from support import SKIFF, eventually, image, lan, machines, real_cluster

SURVEY = """ip -o link | cut -d' ' -f2; ip rule; ip route show table all | cut -d' ' -f1-3
    nft list tables; ls /run; grep -F {0} /proc/mounts || true"""


class Reset(unittest.TestCase):
    def setUp(self):
        self.lan = lan.Lan(self.addCleanup)
        self.host = self.lan.host("host")
        self.host.sh("sysctl -qw net.ipv6.conf.all.disable_ipv6=1")

    def survey(self):
        return self.host.sh(SURVEY.format(self.lan.directory))

    def cluster_with_a_pod(self, name):
        server = machines.Server(self.lan.directory, name, self.addCleanup, "--nodes", "1",
                                 host=self.host)
        self.addCleanup(self.reset, server.data)
        self.addCleanup(server.kill)
        image.load_image(server.data, self.lan.directory / "image.tar")
        server.start().api.call("POST", "/api/v1/namespaces/default/persistentvolumeclaims", {
            "metadata": {"name": "data"},
            "spec": {"accessModes": ["ReadWriteOnce"],
                     "resources": {"requests": {"storage": "1"}}}})
        pod = image.pod("p", "echo precious >>/data/rows; sleep 1000", volumes=[
            {"name": "memory", "emptyDir": {"medium": "Memory"}},
            {"name": "data", "persistentVolumeClaim": {"claimName": "data"}}],
            restartPolicy="Always")
        server.marker = str(server.data)
        pod["spec"]["containers"][0].update(
            env=[{"name": "MARKER", "value": f"{server.marker}!"}],
            volumeMounts=[{"name": name, "mountPath": f"/{name}"} for name in ("memory", "data")])
        server.api.call("POST", machines.PODS, pod)
        eventually(lambda: self.rows(server.data), ["precious"])
        server.cgroup = self.cgroup_of(server)
        return server

    def cgroup_of(self, server):
        groups = pathlib.Path(f"/proc/{self.pod_pid(server)}/cgroup").read_text()
        return "/".join(groups.split("0::/")[1].split("/")[:2])

    def pod_pid(self, server):
        return real_cluster.pid_with(f"MARKER={server.marker}!")

    def rows(self, data):
        return [row for file in data.glob("nodes/*/local-path/*/rows")
                for row in file.read_text().split()]

    def reset(self, data, *flags):
        with self.host.entered():
            return subprocess.run([SKIFF, "reset", "--data-dir", data, *flags], capture_output=True,
                                  text=True, check=False)

    def assert_removed(self, server, expected):
        self.assertIsNone(self.pod_pid(server))
        self.assertEqual(self.survey(), expected)
        root = pathlib.Path("/sys/fs/cgroup")
        self.assertEqual([*root.glob(server.cgroup), *root.glob(f"*/{server.cgroup}")], [])

    def test_it_removes_one_stopped_cluster_and_deletes_data_only_when_told(self):
        other = self.cluster_with_a_pod("other")
        other.stop()
        before, other_pod = self.survey(), self.pod_pid(other)
        server = self.cluster_with_a_pod("a")
        refused = self.reset(server.data, "--delete-data")
        self.assertEqual(refused.returncode, 1)
        self.assertIn("in use by a running cluster", refused.stderr)
        server.stop()

        copy = self.lan.directory / "copy"
        subprocess.run(["cp", "-a", server.data, copy], check=True)
        self.assertIn("killed 0 pods", self.reset(copy, "--delete-data").stdout)
        self.assertFalse(copy.exists())
        self.assertIsNotNone(self.pod_pid(server))

        (self.lan.directory / "link").symlink_to(server.data)
        self.assertIn("killed 1 pod;", self.reset(f"{self.lan.directory}/link/").stdout)
        self.assert_removed(server, before)
        server.start()
        eventually(lambda: self.rows(server.data), ["precious"] * 2)
        server.stop(signal.SIGKILL)

        (server.data / "notes").write_text("not Skiff's")
        self.assertIn("other files were kept: notes",
                      self.reset(server.data, "--delete-data").stdout)
        self.assert_removed(server, before)
        self.assertEqual([path.name for path in server.data.iterdir()], ["notes"])
        self.assertEqual(self.pod_pid(other), other_pod)

    def test_it_works_after_the_directory_was_deleted_or_renamed(self):
        before = self.survey()
        server = self.cluster_with_a_pod("deleted")
        shutil.rmtree(server.data, ignore_errors=True)
        self.assertIn("in use", self.reset(server.data).stderr)
        server.stop(signal.SIGKILL)
        self.assertEqual(self.reset(server.data, "--delete-data").stderr, "")
        self.assert_removed(server, before)
        self.assertFalse(server.data.exists())

        server = self.cluster_with_a_pod("renamed")
        server.stop()
        moved = server.data.rename(self.lan.directory / "moved")
        self.assertIn("killed 1 pod;", self.reset(moved).stdout)
        self.assert_removed(server, before)
        self.assertEqual(self.rows(moved), ["precious"])

    def test_the_next_cluster_removes_what_a_deleted_one_has_left(self):
        before = self.survey()
        server = self.cluster_with_a_pod("deleted")
        server.stop(signal.SIGKILL)
        shutil.rmtree(server.data, ignore_errors=True)
        machines.Server(self.lan.directory, "next", self.addCleanup, command="dev",
                        host=self.host).start().stop()
        self.assert_removed(server, before)

    def test_it_deletes_nothing_in_a_directory_of_something_else(self):
        photo = self.lan.directory / "home/images/photo"
        photo.parent.mkdir(parents=True)
        photo.touch()
        self.assertIn("not the data directory",
                      self.reset(photo.parents[1], "--delete-data").stderr)
        self.assertTrue(photo.exists())


if __name__ == "__main__":
    lan.main()
