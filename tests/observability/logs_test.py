"""/var/log/pods, /var/log/containers and /var/lib/kubelet, on the host and in pods.

With SKIFF_RELEASED_BINARY, the pods that a restart adopts are those of that version.
"""

import os
import pathlib
import shutil
import signal
import subprocess
import unittest

import setting
import support
from setting import SERVER, WORKER, run, with_host_paths
from support import eventually, image
from support.machines import PODS

POD_LOGS, CONTAINER_LOGS = pathlib.Path("/var/log/pods"), pathlib.Path("/var/log/containers")
KUBELET = pathlib.Path("/var/lib/kubelet")
ALL_LOGS = "cat /var/log/containers/*.log"


def links(directory):
    return sorted(path.name for path in directory.glob("[!.]*"))


def contents(directory, pattern):
    return "".join(path.read_text() for path in directory.glob(pattern) if path.exists())


class HostPathsTest(unittest.TestCase):
    def start(self, binary=support.SKIFF):
        for directory in POD_LOGS, CONTAINER_LOGS, KUBELET:
            self.addCleanup(shutil.rmtree, directory, ignore_errors=True)
        self.server, self.worker = setting.start_cluster(self.addCleanup, binary)
        self.api = self.server.api

    def output_of(self, name, node, script, paths, read_only=True):
        made = with_host_paths(image.pod(name, script, nodeName=node), paths, read_only)
        self.api.call("POST", PODS, made)
        eventually(lambda: self.api.phase(name) in ("Succeeded", "Failed"))
        return self.api.get(f"{PODS}/{name}/log")

    def test_links_follow_rotation_restarts_and_deletion(self):
        self.start()
        self.assertFalse(POD_LOGS.exists() or CONTAINER_LOGS.exists() or KUBELET.exists())
        signals = support.temporary_directory(self.addCleanup)
        script = """echo started; await() { until rm /signals/$1 2> /dev/null; do sleep 0.1; done; }
            await flood; yes $(printf %01000d 0) | head -n 11000; echo rotated; await end"""
        pod = run(self.api, with_host_paths(
            image.pod("web", script, nodeName=SERVER, restartPolicy="Always"),
            {signals: "/signals"}, read_only=False))
        name = f"default_web_{pod['metadata']['uid']}"
        container_id = pod["status"]["containerStatuses"][0]["containerID"].split("://")[1]
        first = CONTAINER_LOGS / f"web_default_main-{container_id}.log"
        eventually(lambda: first.exists() and first.read_text())
        self.assertEqual(os.readlink(first), f"/var/log/pods/{name}/main/0.log")
        self.assertRegex(first.read_text(), r"^\d{4}-\d\d-\d\dT[\d:]{8}\.\d+Z stdout F started\n$")

        (signals / "flood").touch()
        eventually(lambda: first.read_text().endswith("F rotated\n"))
        self.assertNotIn("started", first.read_text())

        (signals / "end").touch()
        eventually(lambda: sorted(path.resolve().name for path in CONTAINER_LOGS.iterdir()),
                   ["0.log", "1.log"])
        self.api.call("DELETE", f"{PODS}/web")
        eventually(lambda: links(POD_LOGS) + links(CONTAINER_LOGS), [])

        run(self.api, image.pod("n" * 253, "echo long; sleep 1000", nodeName=SERVER))
        eventually(lambda: "F long" in contents(CONTAINER_LOGS, "nnn*_default_main-*.log"))
        setting.reset(self.server)
        self.assertEqual(list(POD_LOGS.iterdir()) + list(CONTAINER_LOGS.iterdir()), [])

    def test_a_restart_publishes_adopted_pods_and_removes_stale_links(self):
        self.start(os.environ.get("SKIFF_RELEASED_BINARY", support.SKIFF))
        for name in "kept", "deleted":
            run(self.api, image.pod(name, f"echo I am {name}; sleep 1000", nodeName=WORKER))
        if self.worker.binary == support.SKIFF:
            eventually(lambda: len(links(CONTAINER_LOGS)), 2)
            shutil.rmtree(CONTAINER_LOGS)
        self.worker.stop(signal.SIGKILL)
        self.api.call("DELETE", f"{PODS}/deleted")
        self.worker.binary = support.SKIFF
        self.worker.start()
        eventually(lambda: "I am kept" in contents(CONTAINER_LOGS, "kept_default_main-*.log"))
        eventually(lambda: [len(links(POD_LOGS)), len(links(CONTAINER_LOGS))], [1, 1])
        self.assertIn("I am kept", self.api.get(f"{PODS}/kept/log"))

    def test_the_second_node_of_a_machine_has_its_own_directories(self):
        self.start()
        pathlib.Path("/var/log/syslog").write_text("of the host\n")
        for node in SERVER, WORKER:
            script = f"echo I am on {node}; sleep 1000"
            run(self.api, image.pod(f"on-{node}", script, nodeName=node))
            eventually(lambda: links(POD_LOGS))
            self.output_of(f"plugin-{node}", node, f"echo > /plugins/{node}",
                           {KUBELET / "plugins": "/plugins"}, read_only=False)
        self.assertEqual(links(KUBELET / "plugins"), [SERVER])
        self.assertEqual(links(self.worker.data / "nodes/worker/kubelet/plugins"), [WORKER])
        self.assertIn("cannot use /var/log/pods: the node at", self.worker.log())
        self.assertNotIn(WORKER, "".join(links(POD_LOGS)))

        for node, other in (SERVER, WORKER), (WORKER, SERVER):
            seen = self.output_of(f"whole-{node}", node, f"cat /var/log/syslog; {ALL_LOGS}",
                                  {"/var/log": "/var/log"})
            self.assertIn("of the host", seen)
            self.assertIn(f"I am on {node}", seen)
            self.assertNotIn(f"I am on {other}", seen)
            seen = self.output_of(f"part-{node}", node, "cat /logs/default_on-*/main/0.log",
                                  {"/var/log/pods/": "/logs"})
            self.assertRegex(seen, rf"^\S+ stdout F I am on {node}\n$")
        self.assertEqual(self.output_of("parent", WORKER, "ls /lib/kubelet/plugins",
                                        {"/var/lib": "/lib"}), "worker\n")

    def test_a_shipper_finds_the_empty_dirs_of_earlier_pods(self):
        self.start()
        for node in SERVER, WORKER:
            pod = image.pod(f"app-{node}", "echo 1 > /disk/log; echo 2 > /ram/log; sleep 1000",
                            nodeName=node,
                            volumes=[{"name": "disk", "emptyDir": {}},
                                     {"name": "ram", "emptyDir": {"medium": "Memory"}}])
            pod["spec"]["containers"][0]["volumeMounts"] = [
                {"name": name, "mountPath": f"/{name}"} for name in ("disk", "ram")]
            uid = run(self.api, pod)["metadata"]["uid"]
            self.assertEqual(KUBELET.exists(), node == WORKER)
            script = (f"cd /pods/{uid}/volumes/kubernetes.io~empty-dir || exit; "
                      "until [ -s ram/log ]; do sleep 0.1; done; cat */log")
            self.assertEqual(
                self.output_of(f"shipper-{node}", node, script, {KUBELET / "pods": "/pods"}),
                "1\n2\n")
        setting.reset(self.server)
        self.assertEqual(os.listdir(KUBELET / "pods"), [])
        self.assertFalse((KUBELET / ".skiff-node").exists())

    def test_the_directories_of_a_kubelet_are_left_alone(self):
        self.start()
        (KUBELET / "pki").mkdir(parents=True)
        (POD_LOGS / "default_theirs_1").mkdir(parents=True)
        seen = self.output_of("shipper", SERVER,
                              f"echo mine; until {ALL_LOGS}; do sleep 0.1; done; ls /kubelet",
                              {"/var/log": "/var/log", KUBELET: "/kubelet"})
        self.assertIn("stdout F mine", seen)
        self.assertIn("plugins_registry", seen)
        setting.reset(self.server)
        self.assertEqual(os.listdir(KUBELET), ["pki"])
        self.assertEqual(os.listdir(POD_LOGS), ["default_theirs_1"])
        self.assertEqual(links(CONTAINER_LOGS), [])

    def test_a_kubelet_that_is_installed_later_takes_its_directory_over(self):
        self.start()
        self.output_of("first", SERVER, "true", {KUBELET / "plugins": "/plugins"})
        self.server.kill()
        (KUBELET / "pki").mkdir()
        secret, theirs = KUBELET / "pods/theirs/secret", KUBELET / "device-plugins/kubelet.sock"
        secret.mkdir(parents=True)
        subprocess.run(["mount", "-t", "tmpfs", "test", secret], check=True)
        self.addCleanup(subprocess.run, ["umount", secret], check=False)
        theirs.unlink(missing_ok=True)
        theirs.write_text("theirs")
        self.server.start()
        eventually(lambda: "a kubelet runs on this machine" in self.server.log())
        setting.reset(self.server)
        self.assertTrue(secret.is_mount())
        self.assertEqual(theirs.read_text(), "theirs")

    def test_a_sidecar_mounts_the_logs_of_its_own_pod(self):
        self.start()
        script = "echo mine; until grep -h mine /logs/main/0.log; do sleep 0.1; done"
        pod = with_host_paths(image.pod("own", script, nodeName=SERVER), {POD_LOGS: "/logs"})
        container = pod["spec"]["containers"][0]
        container["env"] = [
            {"name": "ID", "valueFrom": {"fieldRef": {"fieldPath": "metadata.uid"}}}]
        container["volumeMounts"][0]["subPathExpr"] = "default_own_$(ID)"
        self.api.call("POST", PODS, pod)
        eventually(lambda: self.api.phase("own"), "Succeeded")
        self.assertIn("stdout F mine", self.api.get(f"{PODS}/own/log"))

    def test_a_read_only_or_full_var_log_stops_no_pod(self):
        def remount(options):
            subprocess.run(["mount", "-o", f"remount,{options}", "/var/log"], check=True)

        self.start()
        self.addCleanup(remount, "rw,nr_inodes=100000")
        pathlib.Path("/var/log/syslog").write_text("of the host\n")
        remount("ro")
        seen = self.output_of(
            "shipper", WORKER, f"cat /var/log/syslog; until {ALL_LOGS}; do sleep 0.1; done",
            {"/var/log": "/var/log"})
        self.assertIn("stdout F of the host", seen)

        disk = os.statvfs("/var/log")
        remount(f"rw,nr_inodes={disk.f_files - disk.f_ffree}")
        run(self.api, image.pod("web", "echo late; sleep 1000", nodeName=SERVER))
        eventually(lambda: "cannot publish container logs" in self.server.log())
        remount("nr_inodes=100000")
        eventually(lambda: "F late" in contents(CONTAINER_LOGS, "web_*.log"))


if __name__ == "__main__":
    setting.main()
