"""What an ordinary user does with Skiff. rootless_test.py prepares the host and picks the cases."""

import gzip
import json
import os
import pathlib
import signal
import subprocess
import tarfile
import tempfile
import unittest
import urllib.request
import venv
import warnings

import skiff
from support import SKIFF, docker_engine, start, temporary_directory
from support.hosts import PATIENCE, eventually

from images import image_case as images

HOME = pathlib.Path.home()
IMAGE, IMAGE_FILE = "tools:test", HOME / "image.tar"
SERVE = "mkdir /tmp/www; hostname > /tmp/www/index.html; exec httpd -f -p 8080 -h /tmp/www"


def setUpModule():
    assert os.geteuid() != 0
    applets = ["chmod", "chown", "grep", "hostname", "httpd", "mkdir", "nc", "rm", "wget"]
    lower = images.tar(
        *(images.symlink(f"bin/{applet}", "busybox") for applet in applets),
        images.directory("tmp", 0o1777), images.directory("sealed", 0o500),
        images.file("sealed/secret", b"kept\n", mode=0),
        images.directory("data", 0o700, uid=70, gid=70), images.file("data/row", uid=70, gid=70),
        images.file("null", type=tarfile.CHRTYPE, devmajor=1, devminor=3),
        images.file("gone"), images.file("replaced/old"), images.file("tree/leaf"))
    upper = images.tar(images.file(".wh.gone"), images.file("replaced/.wh..wh..opq"),
                       images.file("replaced/new"), images.file("data/more", uid=70, gid=70))
    image = images.Image(images.busybox(), lower, upper,
                         compress=lambda layer: gzip.compress(layer, 0))
    IMAGE_FILE.write_bytes(image.archive(IMAGE))


def pod(name, script, container=(), **spec):
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "labels": {"app": name}},
            "spec": {"terminationGracePeriodSeconds": 0, "restartPolicy": "Never", "containers": [
                {"name": "main", "image": IMAGE, "command": ["sh", "-ec", script],
                 **dict(container)}], **spec}}


def annotated(manifest, **annotations):
    manifest["metadata"]["annotations"] = {f"skiff.dev/{k}": v for k, v in annotations.items()}
    return manifest


def program(*words):
    return subprocess.run([SKIFF, *words], capture_output=True, text=True, check=False)


class Case(unittest.TestCase):
    def open(self, **options):
        self.cluster = skiff.Cluster(**options)
        self.addCleanup(self.cluster.close)
        if options.get("runtime") != "process":
            self.cluster.load_image(IMAGE_FILE)
        return self.cluster

    def output(self, name, script, container=(), **spec):
        self.cluster.create(pod(name, script, container, **spec))
        text = b"".join(self.cluster.follow_logs(name, start_timeout=PATIENCE)).decode()
        status = eventually(lambda: self.cluster.get("pod", name)["status"]["containerStatuses"][0]
                            ["state"].get("terminated"))
        self.assertEqual(status["exitCode"], 0, f"{status}\n{text}")
        return text

    def start(self, name, script, container=(), **spec):
        self.cluster.create(pod(name, script, container, **spec))
        self.cluster.wait("pod", name, "condition=Ready", timeout=PATIENCE)
        return self.cluster.get("pod", name)["status"]

    def inside(self, name, script):
        done = self.cluster.exec(name, script, timeout=PATIENCE)
        return (done.stdout + done.stderr).decode()

    def rejection(self, manifest):
        name = self.cluster.create(manifest)["metadata"]["name"]
        eventually(lambda: self.cluster.get("pod", name)["status"]["phase"], "Failed")
        status = self.cluster.get("pod", name)["status"]
        self.assertEqual(status.get("reason"), "HostLimitation", status)
        return status["message"]

    def check_a_shared_tree(self, image):
        tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (tree / "in/sealed/empty").mkdir(parents=True)
        (tree / "in/data").write_bytes(bytes(2 << 20))
        (tree / "in/sealed").chmod(0o500)
        upload = self.cluster.upload(tree / "in")
        for name in ("first", "second"):
            job = self.cluster.run(image, "echo >> in/data", files={"in": upload}, outputs=["in"])
            self.assertTrue((result := job.result(PATIENCE)).succeeded, result)
            self.assertEqual(job.save_outputs(tree / name),
                             skiff.SavedOutputs(1, (2 << 20) + 1, {}))
            self.assertEqual((tree / name / "in/sealed").stat().st_mode & 0o777, 0o500)
            self.assertTrue((tree / name / "in/sealed/empty").is_dir())
            job.delete()
        upload.delete()

    def warnings(self):
        events = self.cluster.list("events", fields="reason=RootlessFeatureOff")
        return "\n".join(event["message"] for event in events)


class Processes(Case):
    def test_the_user_and_the_virtual_environment(self):
        venv.create(HOME / "venv", symlinks=True)
        next(HOME.glob("venv/lib/*/site-packages")).joinpath("mine.py").write_text("NAME = 'mine'")
        job = "import mine, os; print(mine.NAME, os.getuid(), os.environ.get('TOKEN'))"
        script = ("import skiff\nwith skiff.Cluster(runtime='process') as cluster:\n"
                  f"    print(cluster.run(None, ['python', '-c', {job!r}]).result(30).output)")
        said = subprocess.check_output([HOME / "venv/bin/python", "-B", "-c", script], text=True,
                                       env={**os.environ, "TOKEN": "secret"})
        self.assertEqual(said, f"b'mine {os.getuid()} None\\n'\n")

    def test_volumes_exec_and_the_termination_message(self):
        cluster = self.open(runtime="process")
        cluster.create({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "settings"},
                        "data": {"colour": "green"}})
        self.start("reader", "sleep 1000", {"volumeMounts": [{"name": "v", "mountPath": "/mnt"}]},
                   volumes=[{"name": "v", "configMap": {"name": "settings"}}])
        self.assertEqual(self.inside("reader", "cat /mnt/colour; id -u"), f"green{os.getuid()}\n")
        result = cluster.run(None, "mkdir -p a/b; chmod 0 a; printf bye >/dev/termination-log")
        self.assertEqual(result.wait(PATIENCE).containers[0].message, "bye")

    def test_inputs_and_outputs(self):
        job = self.open(runtime="process").run(None, "cat in - > out; chmod 0 out", stdin="b",
                                               files={"in": "a"}, outputs=["out"])
        self.assertEqual(job.result(PATIENCE).files, {"out": b"ab"})

    def test_a_shared_tree_and_its_removal(self):
        data = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.open(runtime="process", data_dir=data)
        self.check_a_shared_tree(None)
        eventually(lambda: not [name for _, _, names in os.walk(data / "blobs") for name in names])

    def test_another_user_is_refused(self):
        cluster = self.open(runtime="process")
        cluster.create(pod("other", "true", securityContext={"runAsUser": 7}))
        eventually(lambda: "remove runAsUser" in json.dumps(cluster.get("pod", "other")["status"]))


class NoNamespaces(Case):
    def test_containers_are_refused_with_the_fix(self):
        with self.assertRaisesRegex(skiff.ForbiddenError, "user namespaces.*runtime process"):
            skiff.Cluster()
        check = program("check")
        self.assertRegex(check.stdout, "missing user namespaces.*\n +remedy: ")
        self.assertEqual(check.returncode, 1)

    def test_a_pod_without_a_network_is_rejected(self):
        self.open(runtime="process")
        self.assertIn("cannot be cut off from the network",
                      self.rejection(annotated(pod("p", "true"), network="none")))

    def test_a_cancelled_job_leaves_no_process(self):
        cluster = self.open(runtime="process")
        job = cluster.run(None, "sleep 1000 & echo $!; wait")
        child = int(next(job.follow_logs(start_timeout=PATIENCE)))
        self.assertEqual(self.inside(f"job/{job.name}", "echo in"), "in\n")
        self.assertEqual(job.cancel(PATIENCE).reason, "Cancelled")
        eventually(lambda: not os.path.exists(f"/proc/{child}/cwd"))
        self.assertIn("process pods have no volumes", self.warnings())


class Containers(Case):
    def test_a_shared_tree(self):
        self.open()
        self.check_a_shared_tree(IMAGE)

    def test_inputs_and_outputs(self):
        job = self.open().run(IMAGE, "cat in - > out/a; chmod 0 out/a out", stdin="b", user=70,
                              files={"in": "a"}, outputs=["out/"])
        self.assertEqual(job.result(PATIENCE).files, {"out/a": b"ab"})

    def test_layers_and_kernel_file_systems(self):
        self.open()
        self.assertEqual(self.output("look", """
            id -u; hostname; echo $$$$; cat /sealed/secret; ls /replaced; test ! -e /gone
            rm -r /tree; mkdir /tree; ls /tree; echo a >/dev/null; echo b >/dev/shm/b
            echo out >/dev/stdout; mkdir -p /left/over; chmod 0 /left
            """).split(), ["0", "look", "1", "kept", "new", "out"])

    def test_image_volumes(self):
        self.open()
        mounts = {"volumeMounts": [{"name": "v", "mountPath": "/v"},
                                   {"name": "v", "mountPath": "/s", "subPath": "sealed/secret"}]}
        self.assertEqual(self.output(
            "reads", "cat /s; ls /v/replaced; test ! -e /v/gone; touch /v/a 2>&- || echo read-only",
            mounts, volumes=[{"name": "v", "image": {"reference": IMAGE}}]).split(),
            ["kept", "new", "read-only"])

    def test_proc_can_be_unmasked(self):
        self.open()
        for kind, expected in ("Default", "masked"), ("Unmasked", "open"):
            self.assertEqual(self.output(
                kind.lower(),
                "grep -q ' /proc/interrupts ' /proc/mounts && echo masked || echo open",
                {"securityContext": {"procMount": kind}}, hostUsers=False).strip(), expected)
        self.assertEqual(self.output(
            "keys", "grep -c ' /proc/keys ' /proc/mounts",
            {"securityContext": {"procMount": "Unmasked"}}, hostUsers=False).strip(), "1")

    def test_volumes(self):
        cluster = self.open()
        cluster.apply("""
            {apiVersion: v1, kind: List, items: [
             {apiVersion: v1, kind: Secret, metadata: {name: key}, stringData: {k: "hush\\n"}},
             {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: disk}, spec: {
               accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}]}""")
        volumes = [{"name": "key", "secret": {"secretName": "key", "defaultMode": 0o400}},
                   {"name": "ram", "emptyDir": {"medium": "Memory"}},
                   {"name": "disk", "persistentVolumeClaim": {"claimName": "disk"}}]
        mounts = {"volumeMounts": [
            {"name": "key", "mountPath": "/etc/key", "subPath": "k"},
            {"name": "ram", "mountPath": "/ram"},
            {"name": "disk", "mountPath": "/disk", "subPath": "part"}]}
        user = {"runAsUser": 1000, "runAsGroup": 1000, "fsGroup": 2000}
        for name, expected in ("first", "1000 hush first"), ("second", "1000 hush first second"):
            said = self.output(name, "id -u; cat /etc/key; touch /ram/x; hostname >>/disk/log; "
                               "cat /disk/log", mounts, volumes=volumes, securityContext=user)
            self.assertEqual(said.split(), expected.split())

    def test_empty_dir_is_at_the_kubelets_path(self):
        self.open()
        volumes = [{"name": "work", "emptyDir": {}},
                   {"name": "pods", "hostPath": {"path": "/var/lib/kubelet/pods"}}]
        mounts = {"volumeMounts": [{"name": "work", "mountPath": "/work"},
                                   {"name": "work", "mountPath": "/part", "subPath": "part"},
                                   {"name": "pods", "mountPath": "/pods"}]}
        script = ("echo 1 >/work/a; echo 2 >/part/b; "
                  "cd /pods/*/volumes/kubernetes.io~empty-dir/work; cat a part/b")
        self.assertEqual(self.output("own", script, mounts, volumes=volumes).split(), ["1", "2"])

    def test_enforced_claim_is_refused(self):
        cluster = self.open()
        cluster.apply("""
            {apiVersion: v1, kind: List, items: [
             {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: sized},
              provisioner: local-path.skiff.dev, parameters: {enforceSize: "true"}},
             {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: disk}, spec: {
               storageClassName: sized, accessModes: [ReadWriteOnce],
               resources: {requests: {storage: 1Mi}}}}]}""")
        cluster.create(pod("db", "true", {"volumeMounts": [{"name": "disk", "mountPath": "/disk"}]},
                           volumes=[{"name": "disk",
                                     "persistentVolumeClaim": {"claimName": "disk"}}]))
        [event] = eventually(lambda: cluster.list("events", fields="reason=FailedMount"))
        self.assertRegex(event["message"], "cannot enforce the volume's size.*run Skiff as root")

    def test_tmpfs_options(self):
        cluster = self.open()
        script = ("for d in /a /b; do cat /bin/busybox >$d/busybox; chmod +x $d/busybox; "
                  "$d/busybox echo ran 2>/dev/null || echo denied; done; busybox stat -c %a /a; "
                  "grep -c ' /[ab] .*nosuid,nodev' /proc/mounts")
        mounts = {"volumeMounts": [{"name": name, "mountPath": f"/{name}"} for name in "ab"]}
        volumes = [{"name": name, "emptyDir": {"medium": "Memory"}} for name in "ab"]
        cluster.create(annotated(pod("options", script, mounts, volumes=volumes),
                                 **{"tmpfs-options": "a:noexec,mode=750 b:"}))
        said = b"".join(cluster.follow_logs("options", start_timeout=PATIENCE))
        self.assertEqual(said.decode().split(), ["denied", "ran", "750", "2"])

    def test_probes_exec_restart_and_adoption(self):
        data = tempfile.mkdtemp()
        cluster = self.open(data_dir=data)
        probes = {"readinessProbe": {"httpGet": {"port": 8080}, "periodSeconds": 1},
                  "startupProbe": {"exec": {"command": ["ls", "/tmp/www"]}, "periodSeconds": 1}}
        before = self.start("web", SERVE, probes, restartPolicy="Always",
                            shareProcessNamespace=True, securityContext={"runAsUser": 33})
        self.assertEqual(self.inside("web", "id -u; touch /tmp/mark"), "33\n")
        cluster.close(stop_pods=False)
        cluster = self.open(data_dir=data)
        self.assertEqual(self.inside("web", "ls /tmp/mark"), "/tmp/mark\n")
        self.assertEqual(cluster.get("pod", "web")["status"]["podIP"], before["podIP"])
        cluster.exec("web", "busybox killall httpd", timeout=PATIENCE)
        cluster.wait("pod", "web", "jsonpath={.status.containerStatuses[0].restartCount}=1",
                     timeout=PATIENCE)


class Sandboxes(Case):
    def test_commands_and_files_work_once_strict_is_off(self):
        self.open()
        with self.assertRaisesRegex(skiff.SandboxEndedError, "run Skiff as root"):
            self.cluster.sandbox(IMAGE)
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", skiff.HostLimitationWarning)
            with self.cluster.sandbox(IMAGE, strict=False) as box:
                box.write_file("/work/in", "file ")
                self.assertEqual(box.exec("cat /work/in -", input="input").stdout, b"file input")
                self.assertTrue(box.exec("sleep 4001 & sleep 4002", timeout=0.3).timed_out)
                eventually(lambda: b"400" not in box.exec(["busybox", "ps"]).stdout)
                started = box.start(["busybox", "tty"], background=True, terminal=True)
                self.assertIn(b"/dev/pts/", box.attach(started.id).wait(PATIENCE).stdout)
                with self.assertRaises(ConnectionRefusedError):
                    box.connect(80)
                self.assertEqual(box.shell().run("rm /bin/sleep; echo ran").stdout, b"ran\n")
                self.assertGreater(box.usage().disk_bytes, 0)
                box.set_lifetime(None)
                box.stop()
                box.resume()
                self.assertEqual(box.read_file("/work/in"), b"file ")
                self.assertRaises(FileNotFoundError, box.stat, "/bin/sleep")


class Pulls(Case):
    def test_an_image_comes_from_a_registry(self):
        port = 5000  # The network namespace is the test's own.
        (HOME / "registry.yml").write_text(json.dumps({
            "version": 0.1, "storage": {"filesystem": {"rootdirectory": str(HOME / "registry")}},
            "http": {"addr": f"127.0.0.1:{port}"}}))
        registry = subprocess.Popen(["docker-registry", "serve", HOME / "registry.yml"],
                                    stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(registry.wait)
        self.addCleanup(registry.kill)
        layout = tempfile.mkdtemp()
        subprocess.run(["tar", "xf", IMAGE_FILE, "-C", layout], check=True)
        push = ["skopeo", "copy", "-q", "--dest-tls-verify=false", f"oci:{layout}",
                f"docker://127.0.0.1:{port}/pulled:1"]
        eventually(lambda: subprocess.run(push, check=False).returncode == 0)
        (HOME / "mirrors.yaml").write_text(
            json.dumps({"mirrors": {"example.test": {"endpoint": [f"http://127.0.0.1:{port}"]}}}))
        self.cluster = skiff.Cluster(registries=HOME / "mirrors.yaml")
        self.addCleanup(self.cluster.close)
        said = self.output("pulled", "cat /sealed/secret; ls /replaced; stat -c %u /data",
                           {"image": "example.test/pulled:1"})
        self.assertEqual(said.split(), ["kept", "new", "70"])


class Builds(Case):
    def test_steps_keep_modes_and_deletions(self):
        (HOME / "note").write_text("copied\n")
        image = (skiff.Image.from_registry(IMAGE).copy(HOME / "note", "/sealed/")
                 .run("rm -r /tree /replaced; mkdir /replaced; echo made > /made; chmod 0 /made;"
                      "chown 70:70 /made 2> /dev/null || true; stat -c %u /made > /owner"))
        reference = self.open().build_image(image, timeout=PATIENCE)
        self.assertEqual(
            self.output("built", "cat /sealed/note /made; ls /replaced; test ! -e /tree;"
                        "test $(stat -c %u /made) = $(cat /owner); stat -c %a /sealed /made",
                        {"image": reference}),
            "copied\nmade\n500\n0\n")


class SquashedOwners(Case):
    def test_files_have_one_owner_and_an_event_says_so(self):
        self.open()
        self.assertEqual(self.output("owner", "stat -c %u /data/row"), "0\n")
        self.assertRegex(self.warnings(), "no subordinate IDs.*usermod --add-subuids")
        self.assertRegex(self.warnings(), "limits are not enforced.*systemd-run")


class SubordinateOwners(Case):
    def test_files_keep_their_owners(self):
        self.open()
        said = self.output("owner", "chown 5:6 /data/more; stat -c %u:%g:%a /data /data/more")
        self.assertEqual(said.split(), ["70:70:700", "5:6:644"])
        self.assertNotIn("subordinate", self.warnings())
        self.cluster.create(pod("high", "true", securityContext={"runAsUser": 100000}))
        eventually(lambda: "beyond the 65536 subordinate IDs"
                   in json.dumps(self.cluster.get("pod", "high")["status"]))


class DelegatedCgroup(Case):
    def test_a_container_has_a_cgroup_of_its_own(self):
        self.open()
        self.start("member", "exec sleep 1000")
        self.assertEqual(self.inside("member", "grep -x 1 /sys/fs/cgroup/cgroup.procs"), "1\n")


class Limitations(Case):
    """Needs a host without a delegated cgroup."""

    DENY_ALL = ("{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: deny}, "
                "spec: {podSelector: {}}}")

    def setUp(self):
        self.warned = self.enterContext(warnings.catch_warnings(record=True))
        warnings.simplefilter("always")

    def reported(self, name):
        events = self.cluster.list("events", fields="reason=HostLimitation")
        return "\n".join(event["message"] for event in events if event["type"] == "Warning"
                         and event["involvedObject"]["name"] == name)

    def condition(self, name):
        conditions = self.cluster.get("pod", name)["status"]["conditions"]
        return next((one["message"] for one in conditions
                     if one["type"] == "skiff.dev/HostLimitation" and one["status"] == "True"), "")

    def test_a_limit_that_is_not_enforced_is_reported(self):
        cluster = self.open()
        self.start("plain", "exec sleep 1000")
        self.assertEqual((self.warned, self.condition("plain")), ([], ""))
        listed = {one.feature: one for one in cluster.host_limitations()}
        self.assertEqual(listed["memory-limits"].request, "")
        self.assertIn("Delegate=yes", listed["memory-limits"].remedy)
        annotations = cluster.get("node", "node-0")["metadata"]["annotations"]
        self.assertCountEqual(annotations["skiff.dev/host-limitations"].split(","), listed)

        effect = 'the memory limit of container "main" is not enforced'
        for name in "first", "second":
            self.start(name, "exec sleep 1000", {"resources": {"limits": {"memory": "16Mi"}}})
            self.assertIn(effect, self.condition(name))
            eventually(lambda name=name: effect in self.reported(name))
        self.assertEqual([(one.category, one.filename) for one in self.warned],
                         [(skiff.HostLimitationWarning, __file__)])
        self.assertIn(f"Pod default/first: {effect}", str(self.warned[0].message))
        self.assertEqual([one.feature for one in cluster.host_limitations() if one.request],
                         ["memory-limits"])

    def test_a_policy_that_isolates_nothing_is_reported_while_it_exists(self):
        cluster = self.open(runtime="process")
        cluster.create(pod("p", "exec sleep 1000", {"image": ""}, runtimeClassName="process"))
        cluster.wait("pod", "p", "condition=Ready", timeout=PATIENCE)
        cluster.apply(self.DENY_ALL)
        eventually(lambda: 'NetworkPolicy "deny" does not isolate the pod' in self.condition("p"))
        eventually(lambda: "the policy is not enforced" in self.reported("deny"))
        cluster.delete("networkpolicy", "deny")
        eventually(lambda: self.condition("p"), "")

    def test_strict_rejects_such_pods_before_they_run(self):
        cluster = self.open(runtime="process", strict=True)
        self.assertTrue(cluster.run(None, ["true"]).result(PATIENCE).succeeded)
        ran = HOME / "ran"
        self.assertFalse(cluster.run(None, ["touch", str(ran)], memory="32Mi")
                         .result(PATIENCE).succeeded)
        cluster.apply(self.DENY_ALL)
        self.assertFalse(cluster.run(None, ["touch", str(ran)]).result(PATIENCE).succeeded)
        self.assertFalse(ran.exists())
        rejected = [one["status"] for one in cluster.list("pods")
                    if one["status"]["phase"] == "Failed"]
        self.assertEqual([status["reason"] for status in rejected], ["HostLimitation"] * 2)
        for cause in "memory limit", 'NetworkPolicy "deny"':
            self.assertEqual(sum(cause in status["message"] for status in rejected), 1)

    def test_a_strict_pod_is_rejected_alone(self):
        self.open()
        limit = {"resources": {"limits": {"memory": "16Mi"}}}
        self.assertIn("memory limit",
                      self.rejection(annotated(pod("strict", "true", limit), strict="true")))
        self.assertEqual(self.output("lenient", "echo ran", limit), "ran\n")

    def test_isolation_that_needs_root_is_reported_or_rejected(self):
        self.open()
        self.start("shared", "exec sleep 1000", hostUsers=False)
        self.assertIn("all containers share one user namespace", self.condition("shared"))
        disk = {"resources": {"limits": {"ephemeral-storage": "16Mi"}}}
        why = self.rejection(annotated(pod("p", "true", disk, hostUsers=False), strict="true"))
        self.assertIn("does not get its own user namespace", why)
        self.assertIn("can overrun the ephemeral-storage limit", why)

    def test_a_rejected_replica_is_not_replaced_at_once(self):
        cluster = self.open(strict=True)
        template = pod("web", "exec sleep 1000", {"resources": {"limits": {"cpu": "1"}}},
                       restartPolicy="Always", terminationGracePeriodSeconds=30)
        cluster.create({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"},
                        "spec": {"selector": {"matchLabels": {"app": "web"}}, "template": {
                            "metadata": {"labels": {"app": "web"}}, "spec": template["spec"]}}})
        name = eventually(lambda: cluster.list("pods"))[0]["metadata"]["name"]
        eventually(lambda: "the CPU limit" in self.reported(name))
        cluster.settle(PATIENCE)
        self.assertEqual([one["status"]["phase"] for one in cluster.list("pods")], ["Pending"])
        cluster.delete("deployment", "web")
        eventually(lambda: cluster.list("pods"), [])

    def test_no_address_is_published_where_nothing_listens(self):
        cluster = self.open()
        cluster.apply("""
{apiVersion: v1, kind: Service, metadata: {name: web},
 spec: {type: LoadBalancer, ports: [{port: 80}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: site},
 spec: {defaultBackend: {service: {name: web, port: {number: 80}}}}}""")
        eventually(lambda: "not reachable from outside" in self.reported("web"))
        eventually(lambda: "the Ingress is not served" in self.reported("site"))
        conditions = eventually(lambda: cluster.get("service", "web")["status"].get("conditions"))
        self.assertEqual((conditions[0]["status"], conditions[0]["reason"]),
                         ("False", "HostLimitation"))
        cluster.settle(PATIENCE)
        for kind, name in ("service", "web"), ("ingress", "site"):
            self.assertFalse(cluster.get(kind, name)["status"]["loadBalancer"].get("ingress"))
        self.assertEqual(self.reported("kubernetes") + self.reported("kube-dns"), "")


class HostNetwork(Case):
    def test_pods_have_the_hosts_address(self):
        self.open()
        ready = {"readinessProbe": {"tcpSocket": {"port": 8080}, "periodSeconds": 1}}
        self.assertEqual(self.start("web", SERVE, ready)["podIP"], "192.0.2.1")
        said = self.output("client", "wget -qO- 192.0.2.1:8080; cat /etc/resolv.conf")
        self.assertRegex(said, "^web\n")
        self.assertNotIn("cluster.local", said)
        self.assertIn("Services and cluster DNS do not work", self.warnings())

    def test_a_pod_with_egress_rules_is_rejected(self):
        cluster = self.open()
        cluster.create(annotated(pod("ruled", "true"), egress="public"))
        cluster.wait("pod", "ruled", "jsonpath={.status.phase}=Failed", timeout=PATIENCE)
        self.assertIn("egress rules cannot be", cluster.get("pod", "ruled")["status"]["message"])


class NoNetwork(Case):
    def test_a_container_and_a_process_have_only_loopback(self):
        cluster = self.open()
        ready = {"readinessProbe": {"tcpSocket": {"port": 8080}, "periodSeconds": 1}}
        for runtime in "linux", "process":
            cluster.create(annotated(
                pod(runtime, "exec busybox httpd -f -p 127.0.0.1:8080", ready,
                    runtimeClassName=runtime), network="none"))
            cluster.wait("pod", runtime, "condition=Ready", timeout=PATIENCE)
            self.assertFalse(cluster.get("pod", runtime)["status"].get("podIP"))
            self.assertEqual(self.inside(runtime, "grep -c : /proc/net/dev"), "1\n")


class PodNetwork(Case):
    def test_services_dns_and_egress_also_after_a_restart(self):
        data = tempfile.mkdtemp()
        cluster = self.open(data_dir=data, nodes=2)
        self.assertNotIn("host's network", self.warnings())
        cluster.apply("{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {"
                      "selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}}")
        web = self.start("web", SERVE, nodeName="node-0")
        client = self.start("client", SERVE, nodeName="node-1")
        self.assertNotEqual(web["podIP"], client["podIP"])
        for _ in range(2):
            eventually(lambda: self.inside("client", "busybox timeout 2 wget -qO- web"), "web\n")
            self.assertEqual(
                self.inside("client", "(echo; sleep 0.3) | nc 192.0.2.2 8080"),
                "gateway 192.0.2.1\n")
            self.cluster.close(stop_pods=False)
            self.open(data_dir=data, nodes=2)
        self.assertEqual(self.output("late", "wget -qO- web"), "web\n")

    def test_a_service_sleeps_and_wakes(self):
        cluster = self.open()
        cluster.apply("{apiVersion: v1, kind: Service, metadata: {name: web, annotations: {"
                      "skiff.dev/idle-after: 1s}}, spec: {"
                      "selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}}")
        template = pod("web", SERVE, hostname="web", restartPolicy="Always")
        cluster.apply({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"},
                       "spec": {"selector": {"matchLabels": {"app": "web"}},
                                "template": {key: template[key] for key in ("metadata", "spec")}}})
        cluster.wait("service", "web", "condition=skiff.dev/Asleep", timeout=PATIENCE)
        self.assertEqual(self.output("client", "wget -qO- web"), "web\n")


class EgressRules(Case):
    def test_names_and_public_addresses(self):
        cluster = self.open()
        script = "".join(f"wget -qO- {host}/page 2>/dev/null || echo no; "
                         for host in ("a.example", "b.example", "192.168.0.7"))
        script += "nc 192.0.2.1 8080 2>/dev/null </dev/null || echo no"
        for network, expected, refusal in (
                (skiff.Allow("a.example"), b"page no no no", "b.example"),
                ("public", b"page page no no", "192.0.2.1:8080")):
            job = cluster.run(IMAGE, script, network=network)
            self.assertEqual(job.result(PATIENCE).output.split(), expected.split())
            self.assertIn(refusal, [each.destination for each in job.refusals()])


class Ipv6Only(Case):
    def test_addresses_services_and_egress_also_after_a_restart(self):
        data = tempfile.mkdtemp()
        cluster = self.open(data_dir=data, cluster_cidr="fd00:10:244::/56")
        self.assertNotIn("host's network", self.warnings())
        cluster.apply("{apiVersion: v1, kind: Service, metadata: {name: site}, spec: {"
                      "selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}}")
        web = self.start("web", SERVE, {"readinessProbe": {"httpGet": {"port": 8080},
                                                           "periodSeconds": 1}})
        for restart in True, False:
            eventually(lambda: self.inside("web", "busybox timeout 2 wget -qO- site"), "web\n")
            eventually(lambda: self.inside("web", "(echo; sleep 0.3) | nc -w 1 2001:db8::2 8080"),
                       "gateway 2001:db8::1\n")
            if restart:
                self.cluster.close(stop_pods=False)
                self.open(data_dir=data)
        self.assertEqual(web["hostIPs"], [{"ip": "2001:db8::1"}])


class Kubectl(Case):
    def test_port_forward_and_the_api_from_a_pod(self):
        cluster = self.open(listen="127.0.0.1:0")
        (HOME / "kubeconfig").write_text(cluster.kubeconfig)
        self.start("web", SERVE, {"readinessProbe": {"tcpSocket": {"port": 8080},
                                                     "periodSeconds": 1}})
        eventually(lambda: self.inside("web", "nc -w 2 kubernetes 443 </dev/null; echo $?"), "0\n")
        with subprocess.Popen(["kubectl", "--kubeconfig", HOME / "kubeconfig", "port-forward",
                               "web", "9000:8080"], stdout=subprocess.PIPE) as forward:
            try:
                self.assertRegex(forward.stdout.readline(), b"^Forwarding")
                with urllib.request.urlopen("http://127.0.0.1:9000", timeout=PATIENCE) as response:
                    self.assertEqual(response.read(), b"web\n")
            finally:
                forward.kill()


class Program(unittest.TestCase):
    def test_check_names_what_is_off(self):
        check = program("check")
        self.assertEqual(check.returncode, 0, check.stderr)
        self.assertRegex(check.stdout, "^ok +user namespaces")
        for name in "subordinate IDs", "resource limits", "pod network":
            self.assertRegex(check.stdout, f"off +{name}.*\n +remedy: ")

    def test_dev_adopts_its_pods_after_it_was_killed(self):
        self.assertEqual(program("image", "load", IMAGE_FILE).returncode, 0)
        (HOME / "pod.json").write_text(json.dumps(pod("kept", "echo $RANDOM; sleep 1000")))
        logs = []
        for ending in signal.SIGKILL, signal.SIGTERM:
            with start("dev", "--data-dir", HOME / ".local/share/skiff") as dev:
                self.assertEqual(program("apply", "-f", HOME / "pod.json").returncode, 0)
                logs.append(eventually(lambda: program("logs", "kept").stdout))
                dev.stop(ending)
        self.assertEqual(logs[0], logs[1])


class DockerFiles(unittest.TestCase):
    def test_exec_copy_and_diff(self):
        engine = docker_engine.Engine(temporary_directory(self.addCleanup))
        self.addCleanup(engine.close)
        docker = engine.start().docker
        container = docker("create", "-v", "/volume", docker_engine.IMAGE, "sleep", "999")
        self.addCleanup(engine.run, "rm", "-fv", container)
        note = engine.directory / "note"
        note.write_text("copied\n")
        note.chmod(0o644)
        docker("cp", note, f"{container}:/volume")
        docker("start", container)
        docker("exec", "-u", "nobody", container, "sh", "-c",
               "(id -u; cat /volume/note) > /tmp/out; chmod 0 /tmp/out")
        docker("kill", container)
        self.assertIn("65534\ncopied\n", docker("cp", f"{container}:/tmp/out", "-"))
        self.assertIn("A /tmp/out", docker("diff", container))


if __name__ == "__main__":
    unittest.main()
