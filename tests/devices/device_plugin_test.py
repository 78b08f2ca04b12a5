"""Device plugins and CDI, with real containers. The device nodes have a major number for local use,
which no driver serves: an open that passes the cgroup's filter fails with ENXIO."""

import json
import os
import pathlib
import signal
import socket
import stat

import plugin
import plugin_case
import yaml
from plugin import Plugin, edits, grpc
from plugin_case import STAY, host_path
from support.hosts import eventually
from support.real_cluster import PODS

GPU, MAJOR = "example.com/gpu", 60
OPENED, FILTERED = "No such device or address", "Operation not permitted"
REPORT = 'echo "$GPUS"'
# As the hooks of NVIDIA's toolkit do, this finds the container's root through the bundle.
HOOK = """
import json, os, subprocess, sys
state = json.load(sys.stdin)
root = json.load(open(state["bundle"] + "/config.json"))["root"]["path"]
assert os.path.samefile(f"/proc/{state['pid']}/ns/mnt", "/proc/self/ns/mnt")
assert os.path.exists(root + "/opt/driver/version") and os.path.exists(root + "/dev/gpu")
os.symlink("driver/version", root + "/opt/" + os.environ["LINK"])
open(root + "/opt/mounted", "w").close()
subprocess.run(["/bin/mount", "--bind", sys.argv[1], root + "/opt/mounted"], check=True)
"""


class Case(plugin_case.PluginCase):
    def start(self, *flags):
        super().start(*flags)
        self.assertFalse(self.kubelet.exists())
        listing = self.run_pod("plugin", "ls /p", nodeName="node-0",
                               mounts=[host_path("/var/lib/kubelet/device-plugins", "/p")])
        self.assertEqual(listing, "kubelet.sock")
        (self.directory / "driver").mkdir()
        (self.directory / "driver/version").write_text("1.2\n")
        for minor, name in enumerate("abc"):
            os.mknod(self.directory / name, stat.S_IFCHR | 0o660, os.makedev(MAJOR, minor))

    def allocate(self, ids):
        return edits(env={"GPUS": ",".join(ids), "MODE": "plugin"},
                     mounts=[("/opt/driver", f"{self.directory}/driver", True)],
                     devices=[(f"/dev/gpu-{one}", f"{self.directory}/{one}",
                               "r" if one == "b" else "rw") for one in ids])

    def serve(self, **options):
        served = Plugin(self.kubelet / "device-plugins/gpu.sock", GPU, "abc", self.allocate,
                        **options)
        self.addCleanup(served.stop)
        plugin.register(self.kubelet, GPU, "gpu.sock")
        eventually(lambda: self.amounts(GPU), ("3", "3"))
        return served


class Plugins(Case):
    def health(self, name):
        resources, = self.status(name)["containerStatuses"][0]["allocatedResourcesStatus"]
        return {device["resourceID"]: device["health"] for device in resources["resources"]}

    def test_containers_get_the_healthy_devices_that_the_plugin_prefers(self):
        self.start()
        served = self.serve(pre_start=True)
        script = (f"echo $GPUS $MODE; cat /opt/driver/version; busybox mknod /dev/a c {MAJOR} 0; "
                  "cat /dev/gpu-b /dev/a; for f in /dev/gpu-b /dev/gpu-c /opt/driver/new; do "
                  "(: > $f); done; true")
        said = self.run_pod("two", f"({script}) 2>&1", {GPU: 2},
                            main={"env": [{"name": "MODE", "value": "pod"}]})
        self.assertEqual([line.rpartition(": ")[2] for line in said.splitlines()],
                         ["c,b pod", "1.2", OPENED, FILTERED, FILTERED, OPENED,
                          "Read-only file system"])
        self.assertEqual(served.calls, [("Allocate", "c", "b"), ("PreStartContainer", "c", "b")])

        def init(name, count, more="", **fields):
            return {"name": name, "image": "busybox:test", "command": ["sh", "-c", REPORT + more],
                    "resources": {"limits": {GPU: count}}, **fields}

        self.create("kept", REPORT + STAY, {GPU: 1}, initContainers=[
            init("first", 2), init("sidecar", 1, STAY, restartPolicy="Always")])
        self.assertEqual([self.output("kept", name) for name in ("first", "sidecar", "main")],
                         ["c,b", "c", "b"])
        served.set_health("a", "Unhealthy")
        served.set_health("b", "Unhealthy")
        eventually(lambda: self.amounts(GPU), ("3", "1"))
        eventually(lambda: self.health("kept"), {"b": "Unhealthy"})
        self.create("bound", REPORT, {GPU: 1}, nodeName="node-0")
        self.await_event("bound", "WaitingForDevices", "requested 1, free 0")
        served.allocate = lambda _: "the driver is 100% busy"
        served.set_health("a", "Healthy")
        self.await_event("bound", "Failed", "code = Internal desc = the driver is 100% busy")
        self.assertEqual(self.status("bound")["phase"], "Pending")
        served.allocate = self.allocate
        self.delete("bound")
        self.assertEqual(self.run_pod("last", REPORT, {GPU: 1}, nodeName="node-0"), "a")
        served.stop()
        eventually(lambda: self.amounts(GPU), ("3", "0"))
        eventually(lambda: self.health("kept"), {"b": "Unknown"})

    def test_pods_keep_their_devices_across_a_restart_and_wait_after_a_reboot(self):
        self.start()
        served = self.serve()
        for name in "first", "kept":
            self.create(name, f"{REPORT}; until rm /s/stop 2> /dev/null; do sleep 0.05; done",
                        {GPU: 1}, [host_path(str(self.directory), "/s")], restartPolicy="Always")
            self.output(name)
        self.delete("first")
        eventually(lambda: len(list(self.kubelet.parent.glob("volumes/*/..plugin-devices"))), 1)

        def restarts():
            return self.status("kept")["containerStatuses"][0]["restartCount"]

        self.cluster.stop(signal.SIGKILL)
        self.cluster.start()
        eventually(lambda: self.amounts(GPU), ("0", "0"))
        eventually(lambda: os.listdir(self.kubelet / "device-plugins"), ["kubelet.sock"])
        served.stop()
        (self.directory / "stop").touch()
        eventually(restarts, 1)
        self.assertEqual(self.output("kept"), "b")
        self.create("early", REPORT, {GPU: 2}, nodeName="node-0")
        self.await_event("early", "WaitingForDevices", f"the device plugin of {GPU} to register")
        served = self.serve()
        self.assertEqual(self.output("early"), "c,a")
        self.assertEqual(served.calls, [("Allocate", "c", "a")])

        served.stop()
        uid = self.cluster.call("GET", f"{PODS}/kept")["metadata"]["uid"]
        self.cluster.stop(signal.SIGKILL)
        record, = self.kubelet.parent.glob(f"*/{uid}/head.pid")
        os.kill(int(record.read_text().split()[0]), signal.SIGKILL)
        self.cluster.start()
        self.await_event("kept", "WaitingForDevices", f"the device plugin of {GPU} to register")
        served = self.serve()
        eventually(restarts, 2)
        self.assertEqual(self.output("kept"), "b")
        self.assertEqual(served.calls, [("Allocate", "b")])

    def test_registration_through_the_directory_and_what_is_rejected(self):
        self.start()
        for arguments, wanted in [((GPU, "x.sock", "v1alpha"), '"v1alpha" is not supported'),
                                  (("gpu", "x.sock"), "not an extended resource name"),
                                  ((GPU, ""), "names no endpoint")]:
            with self.assertRaises(grpc.RpcError) as raised:
                plugin.register(self.kubelet, *arguments)
            self.assertIn(wanted, raised.exception.details())
        registry = self.kubelet / "plugins_registry"
        for name in "dead", "silent":
            stale = self.enterContext(socket.socket(socket.AF_UNIX))
            stale.bind(f"{registry}/{name}.sock")
        stale.listen()
        other = Plugin(registry / "dra.sock", "example.com", "", None, kind="DRAPlugin")
        self.addCleanup(other.stop)
        (registry / "sub").mkdir()
        many = [f"device-{number:040}" for number in range(3000)]  # Beyond HTTP/2's first window.
        served = Plugin(registry / "sub/gpu.sock", GPU, many,
                        lambda ids: edits(env={"GPUS": ids[0]}))
        self.addCleanup(served.stop)
        eventually(lambda: served.statuses, [(True, "")])
        self.assertEqual(eventually(lambda: other.statuses)[0],
                         (False, 'Skiff does not support plugins of type "DRAPlugin"'))
        self.assertEqual(self.run_pod("one", REPORT, {GPU: 1}), many[-1])
        (registry / "sub/gpu.sock").unlink()
        eventually(lambda: self.amounts(GPU), ("3k", "0"))


class Cdi(Case):
    def allocate(self, ids):
        return edits(cdi=[f"{GPU}=one"], annotations={"cdi.k8s.io/test": f"{GPU}=one,{GPU}=0"})

    def write(self, path, one, **common):
        document = {"cdiVersion": "0.7.0", "kind": GPU, "containerEdits": common, "devices": [
            {"name": "one", "containerEdits": one},
            {"name": "0", "containerEdits": {"env": ["ZERO=0"]}}]}
        file = pathlib.Path(path)
        file.write_text((json.dumps if file.suffix == ".json" else yaml.safe_dump)(document))
        self.addCleanup(file.unlink, missing_ok=True)

    def test_every_kind_of_edit_reaches_the_container(self):
        self.start()
        self.serve()
        version = f"{self.directory}/driver/version"
        self.write("/etc/cdi/gpu.yaml", {
            "env": ["MODE=cdi"], "additionalGids": [0, 44],
            "deviceNodes": [{"path": "/dev/gpu", "hostPath": f"{self.directory}/a"},
                            {"path": "/opt/block", "type": "b", "major": MAJOR, "minor": 7,
                             "fileMode": 0o640, "uid": 5, "gid": 44}]},
            mounts=[{"hostPath": f"{self.directory}/driver", "containerPath": "/opt/driver",
                     "options": ["ro", "nosuid", "nodev", "bind"]}],
            hooks=[{"hookName": "startContainer", "path": "/bin/sh",
                    "args": ["sh", "-c", "cat /opt/link > /dev/shm/started"]},
                   {"hookName": "createContainer", "path": "/usr/bin/python3",
                    "args": ["python3", "-c", HOOK, version], "env": ["LINK=link"]}])
        script = ("echo $MODE $ZERO $(id -G) $(cat /opt/link /opt/mounted /dev/shm/started); "
                  "stat -c '%F %a %u %g %T' /opt/block; cat /dev/gpu /opt/block 2>&1; "
                  "ls /usr/bin/python3 2>&1; true")
        said = self.run_pod("all", script, {GPU: 1}, main={
            "env": [{"name": "MODE", "value": "pod"}],
            "securityContext": {"runAsUser": 1000, "readOnlyRootFilesystem": True}})
        self.assertEqual([line.rpartition(": ")[2] for line in said.splitlines()],
                         ["cdi 0 0 44 1.2 1.2 1.2", "block special file 640 5 44 7", OPENED, OPENED,
                          "No such file or directory"])

        self.assertEqual(self.run_pod("host", "echo $(cat /opt/link /opt/mounted)", {GPU: 1},
                                      main={"tty": True}, hostPID=True), "1.2 1.2")
        for field, value in ("hostUsers", False), ("shareProcessNamespace", True):
            self.create(field.lower(), "true", {GPU: 1}, **{field: value})
            self.await_event(field.lower(), "Failed", f"hooks, which do not work with {field}")
            self.delete(field.lower())

        pathlib.Path("/var/run/cdi/broken.json").write_text("{")
        self.write("/var/run/cdi/gpu.json", {"env": ["MODE=upgraded"], "deviceNodes": [
            {"path": "/opt/char", "type": "c", "major": MAJOR, "uid": 5}]})
        self.assertEqual(self.run_pod("upgraded", "echo $MODE $(stat -c %u /opt/char)", {GPU: 1},
                                      hostUsers=False), "upgraded 5")

        for name, hook, wanted in [
                ("fails", {"args": ["sh", "-c", "echo no driver >&2; exit 3"]},
                 "hook /bin/sh failed with exit code 3: no driver"),
                ("hangs", {"args": ["sh", "-c", "sleep 1000"], "timeout": 1},
                 "hook /bin/sh timed out"),
                ("late", {"hookName": "poststop"}, 'is a "poststop" hook; Skiff runs only')]:
            self.write("/var/run/cdi/gpu.json",
                       {"hooks": [{"hookName": "createRuntime", "path": "/bin/sh", **hook}]})
            self.create(name, "true", {GPU: 1})
            self.await_event(name, "Failed", wanted)
            self.delete(name)
        self.write("/var/run/cdi/twin.json", {})
        self.create("twin", "true", {GPU: 1})
        self.await_event("twin", "Failed", "in both /var/run/cdi/gpu.json and /var/run/cdi/twin")
        for path in "/etc/cdi/gpu.yaml", "/var/run/cdi/gpu.json", "/var/run/cdi/twin.json":
            os.unlink(path)
        self.create("missing", "true", {GPU: 1})
        self.await_event("missing", "Failed", f"device {GPU}=one; /var/run/cdi/broken.json is ign")


if __name__ == "__main__":
    plugin_case.main()
