"""`--devices`. The device nodes have a major number for local use, which no driver serves: an open
that passes the file's mode and the cgroup's filter fails with ENXIO, and nothing is touched."""

import os
import pathlib
import signal
import stat
import subprocess
import tempfile
import unittest

import yaml
from support import SKIFF, hosts, image
from support.hosts import PATIENCE, Namespace, eventually
from support.real_cluster import PODS, Cluster

GPU, DISK = "example.com/gpu", "example.com/disk"
MAJOR, GROUP = 60, 44
OPENED, FILTERED, FORBIDDEN = "No such device or address", "Operation not permitted", \
    "Permission denied"
REPORT = 'echo "$GPUS" $(ls /dev/accel)'
STAY = "; trap exit TERM; sleep 1000 & wait"


def container(name, script, gpus=0, **more):
    return {"name": name, "image": image.IMAGE, "command": ["sh", "-c", script],
            "resources": {"limits": {GPU: gpus} if gpus else {}}, **more}


def errors_of(output):
    return [line.rpartition(": ")[2] for line in output.splitlines()]


class WithDevices(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.directory / "driver").mkdir()
        (self.directory / "driver/version").write_text("1.2\n")
        self.file = self.directory / "devices.yaml"
        self.resources = {
            GPU: {"units": [{"id": i, "files": [self.device(f"accel/gpu{i}", i)]}
                            for i in range(3)],
                  "sharedFiles": [self.device("gpuctl", 255, 0o666)],
                  "mounts": [{"hostPath": str(self.directory / "driver"),
                              "containerPath": "/opt/driver"}],
                  "env": {"DRIVER": "/opt/driver", "MODE": "node"}, "idsEnv": "GPUS"},
            DISK: {"units": [{"files": [self.device("disk", 0, kind=stat.S_IFBLK)]}]}}
        self.write()

    def device(self, name, minor, mode=0o660, kind=stat.S_IFCHR):
        path = self.directory / name.replace("/", "-")
        os.mknod(path, kind, os.makedev(MAJOR, minor))
        os.chown(path, 0, GROUP)
        os.chmod(path, mode)
        return {"hostPath": str(path), "containerPath": f"/dev/{name}"}

    def write(self):
        self.file.write_text(yaml.safe_dump({"resources": self.resources}))


class Assignment(WithDevices):
    def start(self, *flags):
        host = Namespace()
        self.addCleanup(host.close)
        self.cluster = Cluster(host, self.addCleanup, "--devices", self.file, *flags)

    def create(self, name, *containers, **spec):
        made = image.pod(name, **spec)
        made["spec"]["containers"] = list(containers)
        self.cluster.call("POST", PODS, made)

    def status(self, name):
        return self.cluster.call("GET", f"{PODS}/{name}")["status"]

    def output(self, name, which="main"):
        eventually(lambda: self.status(name)["phase"] != "Pending")
        return eventually(
            lambda: self.cluster.call("GET", f"{PODS}/{name}/log?container={which}")).strip()

    def run_pod(self, name, main, **spec):
        self.create(name, main, **spec)
        eventually(lambda: self.status(name)["phase"] in ("Succeeded", "Failed"))
        return self.output(name)

    def allocatable(self, node="node-0"):
        amounts = self.cluster.call("GET", f"/api/v1/nodes/{node}")["status"]["allocatable"]
        return {name: amount for name, amount in amounts.items() if "/" in name}

    def restart(self):
        self.cluster.stop(signal.SIGKILL)
        self.write()
        self.cluster.start()

    def test_a_container_opens_its_own_units_and_no_others(self):
        self.start("--nodes", "2")
        self.assertEqual(self.allocatable(), {GPU: "3", DISK: "1"})
        self.assertEqual(self.allocatable("node-1"), {})
        script = (f"busybox mknod /dev/other c {MAJOR} 1; busybox mknod /dev/block b {MAJOR} 0; "
                  "cat /dev/accel/gpu0 /dev/gpuctl /dev/other /dev/block")
        self.assertEqual(errors_of(self.run_pod("one", container("main", script, 1))),
                         [OPENED, OPENED, FILTERED, FILTERED])
        script = f"busybox mknod /dev/own c {MAJOR} 0; cat /dev/own /dev/gpuctl"
        self.assertEqual(
            errors_of(self.run_pod("none", container("main", script), nodeName="node-0")),
            [FILTERED, "No such file or directory"])
        block = container("main", "cat /dev/disk", resources={"limits": {DISK: 1}})
        self.assertEqual(errors_of(self.run_pod("block", block)), [OPENED])

        for name, groups, wanted in ("member", [GROUP], OPENED), ("stranger", [], FORBIDDEN):
            said = self.run_pod(name, container("main", "cat /dev/accel/gpu0 /dev/gpuctl", 3),
                                securityContext={"runAsUser": 1000, "supplementalGroups": groups})
            self.assertEqual(errors_of(said), [wanted, OPENED])

        script = "echo $GPUS $MODE $(cat $DRIVER/version) $( (: > $DRIVER/new) 2>&1)"
        said = self.run_pod("extras", container("main", script, 3,
                                                env=[{"name": "MODE", "value": "pod"}]))
        self.assertRegex(said, "^0,1,2 pod 1.2 .*Read-only file system$")
        said = self.run_pod("process", container("main", "echo $GPUS", 3),
                            runtimeClassName="process")
        self.assertEqual(said, "0,1,2")

    def test_init_containers_hand_their_units_on_and_sidecars_keep_theirs(self):
        self.start()
        self.create("pod", container("a", REPORT + STAY, 1), container("b", REPORT + STAY, 1),
                    initContainers=[container("first", REPORT, 3),
                                    container("sidecar", REPORT + STAY, 1, restartPolicy="Always"),
                                    container("second", REPORT, 2)])
        self.assertEqual(
            [self.output("pod", name) for name in ("first", "sidecar", "second", "a", "b")],
            ["0,1,2 gpu0 gpu1 gpu2", "0 gpu0", "1,2 gpu1 gpu2", "1 gpu1", "2 gpu2"])

    def test_units_stay_with_a_pod_until_it_has_ended(self):
        self.start()
        signals = self.directory / "signals"
        signals.mkdir()
        volume = {"volumes": [{"name": "s", "hostPath": {"path": str(signals)}}]}
        mount = {"volumeMounts": [{"name": "s", "mountPath": "/s"}]}

        def until(name):
            return f"{REPORT}; until rm /s/{name} 2>/dev/null; do sleep 0.05; done"

        self.create("brief", container("main", until("brief"), 1, **mount), **volume)
        self.assertEqual(self.output("brief"), "0 gpu0")
        self.create("kept", container("main", until("kept"), 1, **mount), restartPolicy="Always",
                    **volume)
        self.assertEqual(self.output("kept"), "1 gpu1")
        self.create("large", container("main", until("large"), 2, **mount), **volume)
        eventually(lambda: any(f"Insufficient {GPU}" in message
                               for message in self.cluster.events("FailedScheduling")))

        self.resources[GPU]["units"].reverse()
        self.restart()
        (signals / "brief").touch()
        self.assertEqual(self.output("large"), "2,0 gpu0 gpu2")
        (signals / "kept").touch()
        eventually(lambda: self.status("kept")["containerStatuses"][0]["restartCount"], 1)
        self.assertEqual(self.output("kept"), "1 gpu1")

        # Under a new resource name the scheduler takes the units for free, but the node does not.
        renamed = "example.com/renamed"
        self.resources[renamed] = self.resources.pop(GPU)
        self.restart()
        eventually(self.allocatable, {GPU: "0", renamed: "3", DISK: "1"})
        self.create("next", container("main", REPORT, resources={"limits": {renamed: 2}}))
        waiting = "/api/v1/events?fieldSelector=reason=WaitingForDevices,involvedObject.name=next"
        events = eventually(lambda: self.cluster.call("GET", waiting)["items"])
        self.assertIn("requested 2, free 0", events[0]["message"])
        self.cluster.call("DELETE", f"{PODS}/large?gracePeriodSeconds=0")
        self.assertEqual(self.output("next"), "2,0 gpu0 gpu2")

    def test_a_device_that_has_disappeared_holds_the_container_back(self):
        self.start()
        (self.directory / "accel-gpu0").unlink()
        self.create("pod", container("main", REPORT, 1))
        message, = eventually(lambda: self.cluster.events("Failed"))
        self.assertIn(f"device {self.directory}/accel-gpu0: No such file or directory", message)
        self.assertEqual(self.status("pod")["phase"], "Pending")
        self.device("accel/gpu0", 0)
        self.assertEqual(self.output("pod"), "0 gpu0")


class BadInput(WithDevices):
    def refusal(self, *words):
        done = subprocess.run(
            [SKIFF, *words, "--devices", self.file], capture_output=True, text=True, check=False,
            timeout=PATIENCE, env=dict(os.environ, HOME=str(self.directory)))
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        return done.stderr

    def test_a_bad_file_is_refused_with_its_place_and_cause(self):
        first, second = (unit["files"][0] for unit in self.resources[GPU]["units"][:2])
        one = [{"files": [first]}]
        for resources, wanted in [
            ({"gpu": {"units": one}}, '"gpu", which is not an extended resource name'),
            ({GPU: {"unit": one}}, 'has an unknown field "unit"; it takes units'),
            ({GPU: {"units": []}}, "units must list at least one unit"),
            ({GPU: {"units": [{"files": ["gpu0"]}]}}, "files[0] must be an absolute path"),
            ({GPU: {"units": [{"files": ["/dev/absent"]}]}}, "device /dev/absent: No such file"),
            ({GPU: {"units": [{"files": [str(self.file)]}]}}, "not a character or block device"),
            ({GPU: {"units": [{"files": [first["hostPath"]]}]}}, "needs a containerPath below"),
            ({GPU: {"units": one + [{"files": [self.device("twin", 0)]}]}},
             f"units[1].files[0] is the same device as resources.{GPU}.units[0].files[0]"),
            ({GPU: {"units": one, "sharedFiles": [{**first, "hostPath": second["hostPath"]}]}},
             "has the containerPath of another device"),
            ({GPU: {"units": one, "mounts": [{"hostPath": "/absent"}]}}, "names /absent, which"),
        ]:
            with self.subTest(wanted):
                self.resources = resources
                self.write()
                said = self.refusal("dev", "--listen", "127.0.0.1:0")
                self.assertIn(f"devices file {self.file}: ", said)
                self.assertIn(wanted, said)

    def test_text_that_yaml_would_change_is_refused(self):
        text = self.file.read_text()
        for old, new, wanted in [("id: 1", "id: 010", 'reads 010 as 8; write "010" in quotes'),
                                 ("MODE: node", "MODE: 12.10", "reads 12.10 as 12.1;"),
                                 ("MODE: node", "MODE: 0x73bf", "reads 0x73bf as 29631;"),
                                 ("MODE: node", "ON: node", "reads ON as true;")]:
            self.file.write_text(text.replace(old, new))
            self.assertIn(wanted, self.refusal("dev", "--listen", "127.0.0.1:0"))

    def test_devices_need_a_node(self):
        self.assertIn("option devices: this process runs no node",
                      self.refusal("dev", "--listen", "127.0.0.1:0", "--nodes", "0"))

    def test_a_worker_reads_the_file_before_it_joins(self):
        self.file.unlink()
        self.assertIn(f"devices file {self.file}",
                      self.refusal("node", "--data-dir", self.directory / "worker"))
        self.assertFalse((self.directory / "worker").exists())


if __name__ == "__main__":
    hosts.main()
