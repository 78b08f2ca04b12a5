"""CSI volumes on a worker, with driver.py in a pod. The test provisions and resizes by hand."""

import json
import signal
import subprocess

from deployment import NAME, STORAGE
from driver_case import NODES, SECRETS, DriverCase, block_consumer
from storage_case import CLAIMS, NODE, VOLUMES, claim, consumer, main
from support import eventually, image
from support.machines import PODS, Api

CONTEXT = "csi.storage.k8s.io/"


class CsiTest(DriverCase):
    def test_registration_is_reported(self):
        eventually(lambda: self.api.get(f"{STORAGE}/csinodes/{NODE}")["spec"]["drivers"],
                   [{"name": NAME, "nodeID": NODE, "topologyKeys": [f"{NAME}/rack"]}])
        meta = self.api.get(f"{NODES}/{NODE}")["metadata"]
        self.assertEqual(meta["labels"][f"{NAME}/rack"], "one")
        self.assertEqual(json.loads(meta["annotations"]["csi.volume.kubernetes.io/nodeid"]),
                         {NAME: NODE})

    def test_two_pods_share_one_staged_volume(self):
        names = {"nodeStage": "stage", "nodePublish": "publish", "controllerPublish": "controller"}
        secrets = {f"{step}SecretRef": {"name": name, "namespace": "default"}
                   for step, name in names.items()}
        data = self.provision("shared", volumeAttributes={"tier": "gold"}, **secrets)
        uid = self.start(consumer("first", "shared", "echo hello > /data/file; sleep 1000",
                                  securityContext={"fsGroup": 1234}))
        eventually(lambda: (data / "file").exists() and (data / "file").read_text(), "hello\n")
        self.assertEqual((data / "file").stat().st_gid, 1234)
        reader = {"persistentVolumeClaim": {"claimName": "shared", "readOnly": True}}
        self.assertRegex(self.output(consumer("second", reader, "cat /data/file; rm /data/file")),
                         "(?s)hello.*Read-only|Read-only.*hello")
        [stage] = self.backend.calls("NodeStageVolume", "shared")
        self.assertEqual(stage["secrets"], {"key": "stage"})
        self.assertEqual(stage["volume_capability"]["mount"], {"mount_flags": ["noatime"]})
        first, second = self.backend.calls("NodePublishVolume", "shared")
        self.assertEqual(first["secrets"], {"key": "publish"})
        self.assertEqual(first["target_path"],
                         f"/var/lib/kubelet/pods/{uid}/volumes/kubernetes.io~csi/shared/mount")
        self.assertEqual(first["volume_context"], {
            "tier": "gold", CONTEXT + "pod.name": "first", CONTEXT + "pod.namespace": "default",
            CONTEXT + "pod.uid": uid, CONTEXT + "serviceAccount.name": "default",
            CONTEXT + "ephemeral": "false"})
        self.assertEqual((first.get("readonly"), second.get("readonly")), (None, True))
        self.assertEqual(self.backend.calls("NodeUnstageVolume", "shared"), [])
        for field in ("volumesInUse", "volumesAttached"):
            self.assertIn(f"kubernetes.io/csi/{NAME}^shared", self.node_status(field))
        self.check_rights_of_the_node()
        self.delete("first")
        self.assertEqual(len(self.backend.calls("NodeUnstageVolume", "shared")), 1)
        self.assertEqual(list(self.worker.data.glob(f"nodes/*/kubelet/pods/{uid}")), [])
        eventually(lambda: self.attached_nodes("shared"), [])
        self.assertEqual((data / "file").read_text(), "hello\n")

    def check_rights_of_the_node(self):
        node = Api(self.server.address, self.worker.pem())
        for method, path, body, status in [
                ("GET", f"{SECRETS}/stage", None, 200),
                ("GET", f"{SECRETS}/controller", None, 403),
                ("GET", f"{STORAGE}/volumeattachments", None, 403),
                ("POST", f"{STORAGE}/csinodes", {"metadata": {"name": "other"}, "spec": {}}, 403),
                ("PATCH", f"{CLAIMS}/shared/status", {"status": {"phase": "Lost"}}, 403),
                ("PATCH", f"{CLAIMS}/shared", {"metadata": {"labels": {"a": "b"}}}, 403)]:
            self.assertEqual(node.ask(method, path, body)[0], status, path)

    def test_inline_volume_gets_its_secret_and_tokens(self):
        driver = f"{STORAGE}/csidrivers/{NAME}"
        self.api.call("PATCH", driver, {"spec": {"tokenRequests": [{"audience": "vault"}]}})
        self.addCleanup(self.api.call, "PATCH", driver, {"spec": {"tokenRequests": None}})
        source = {"csi": {"driver": NAME, "nodePublishSecretRef": {"name": "publish"}}}
        self.start(consumer("inline", source, "echo 1 > /data/file; sleep 1000"))
        eventually(lambda: list(self.backend.data.glob("inline/*/file")))
        publish = self.backend.calls("NodePublishVolume")[-1]
        self.assertEqual(publish["secrets"], {"key": "publish"})
        self.assertNotIn("staging_target_path", publish)
        tokens = json.loads(publish["volume_context"][CONTEXT + "serviceAccount.tokens"])
        review = self.api.call("POST", "/apis/authentication.k8s.io/v1/tokenreviews", {
            "spec": {"token": tokens["vault"]["token"], "audiences": ["vault"]}})
        self.assertEqual(review["status"]["user"]["username"],
                         "system:serviceaccount:default:default")
        self.delete("inline")
        self.assertEqual(list((self.backend.data / "inline").iterdir()), [])

    def test_block_volume(self):
        data = self.provision("raw", "Block")
        pod = block_consumer("raw", "raw",
                             "echo first > /dev/raw; busybox sync; head -c 5 /dev/raw")
        self.assertEqual(self.output(pod), "first")
        self.assertEqual(data.read_bytes()[:5], b"first")

    def test_read_only_block_volumes_reject_writes(self):
        files = {"by-claim": self.provision("by-claim", "Block"),
                 "by-volume": self.provision("by-volume", "Block", readOnly=True),
                 "local": self.provision_local_device("local")}
        for name, data in files.items():
            with self.subTest(name), open(data, "r+b", buffering=0) as disk:
                disk.write(b"first")
                source = {"claimName": name, "readOnly": name != "by-volume"}
                pod = block_consumer(name, {"persistentVolumeClaim": source},
                                     "exec 2>&1; echo later > /dev/raw; head -c 5 /dev/raw")
                self.assertRegex(self.output(pod), "not permitted\nfirst$")
                self.assertEqual(data.read_bytes()[:5], b"first")

    def test_fs_group_continues_after_a_file_that_cannot_be_changed(self):
        data = self.provision("squashed")
        for name in "locked", "open":
            (data / name).touch()
        subprocess.run(["chattr", "+i", data / "locked"], check=True)
        self.addCleanup(subprocess.run, ["chattr", "-i", data / "locked"], check=True)
        self.start(consumer("squashed", "squashed", securityContext={"fsGroup": 1234}))
        self.await_event("squashed", "FailedFsGroup", "locked: Operation not permitted")
        self.assertEqual([(data / name).stat().st_gid for name in (".", "open", "locked")],
                         [1234, 1234, 0])
        self.delete("squashed")

    def test_rejected_expansion_waits_for_the_next_pod(self):
        self.provision("offline")
        self.start(consumer("offline", "offline"))
        path = f"{CLAIMS}/offline"
        self.api.call("PATCH", f"{VOLUMES}/offline", {"spec": {"capacity": {"storage": "2Mi"}}})
        with self.fault("fail-NodeExpandVolume", "FAILED_PRECONDITION"):
            self.api.call("PATCH", f"{path}/status", {
                "status": {"allocatedResourceStatuses": {"storage": "NodeResizePending"}}})
            self.await_event("offline", "VolumeResizeFailed", "injected failure")
            self.assertIn("NodeResizeError", json.dumps(self.api.get(path)["status"]))
            self.api.call("PATCH", path, {"metadata": {"labels": {"changed": "yes"}}})
            self.output(image.pod("meanwhile", "sleep 1"))
            self.delete("offline")
        self.assertEqual(len(self.backend.calls("NodeExpandVolume", "offline")), 1)
        self.output(consumer("offline", "offline", "true"))
        self.assertEqual(self.api.get(path)["status"]["capacity"]["storage"], "2Mi")

    def test_volumes_with_one_handle_share_an_attachment(self):
        self.provision("twin")
        self.api.call("POST", VOLUMES, {"metadata": {"name": "alias"}, "spec": {
            **self.api.get(f"{VOLUMES}/twin")["spec"], "claimRef": None}})
        self.api.call("POST", CLAIMS, claim("alias", "", "1Mi", volumeName="alias"))
        (self.backend.data / "nodes/far").touch()
        self.api.call("POST", NODES, {"spec": {"unschedulable": True}, "metadata": {
            "name": "far",
            "annotations": {"volumes.kubernetes.io/controller-managed-attach-detach": "true"}}})
        self.addCleanup(self.api.call, "DELETE", f"{NODES}/far")

        def attached():
            return self.attached_nodes("twin") + self.attached_nodes("alias")
        self.start(consumer("twin", "twin"))
        self.api.call("POST", PODS, consumer("far", "alias", nodeName="far"))
        self.await_event("far", "Multi-Attach error", NODE)
        self.start(consumer("near", "alias"))
        self.delete("twin")
        self.assertEqual(attached(), [NODE])
        self.delete("near")
        eventually(attached, ["far"])
        self.api.call("DELETE", f"{PODS}/far?gracePeriodSeconds=0")
        eventually(attached, [])

    def test_read_write_once_pod_holds_without_the_scheduler(self):
        self.provision("sole", access="ReadWriteOncePod")
        self.start(consumer("owner", "sole"))
        self.api.call("POST", PODS, consumer("waiter", "sole", nodeName=NODE))
        self.await_event("waiter", "FailedMount", "already in use by another pod")
        self.delete("owner")
        self.await_phase("waiter", "Running")
        self.delete("waiter")

    def test_node_completes_an_expansion(self):
        self.provision("grown", nodeExpandSecretRef={"name": "expand", "namespace": "default"})
        self.start(consumer("grown", "grown"))
        self.api.call("PATCH", f"{VOLUMES}/grown", {"spec": {"capacity": {"storage": "2Mi"}}})
        with self.fault("fail-NodeExpandVolume"):
            self.api.call("PATCH", f"{CLAIMS}/grown/status", {
                "status": {"allocatedResourceStatuses": {"storage": "NodeResizePending"}}})
            self.await_event("grown", "VolumeResizeFailed", "injected failure")
        eventually(lambda: self.api.get(f"{CLAIMS}/grown")["status"]["capacity"]["storage"], "2Mi")
        self.assertNotIn("Resize", json.dumps(self.api.get(f"{CLAIMS}/grown")["status"]))
        call = self.backend.calls("NodeExpandVolume", "grown")[-1]
        self.assertEqual((call["capacity_range"], call["secrets"]),
                         ({"required_bytes": str(2 << 20)}, {"key": "expand"}))
        self.delete("grown")

    def test_failures_are_explained_and_retried(self):
        data = self.provision("flaky")
        (data / "precious").touch()
        with self.fault("skip-NodePublishVolume"):
            with self.fault("fail-NodeStageVolume"):
                with self.fault("fail-ControllerPublishVolume"):
                    self.api.call("POST", PODS, consumer("flaky", "flaky"))
                    self.await_event("flaky", "FailedAttachVolume", "injected failure")
                self.await_event("flaky", "FailedMount", "NodeStageVolume", "injected failure")
            self.await_event("flaky", "FailedMount", "nothing is mounted", "Bidirectional")
        self.await_phase("flaky", "Running")
        with self.fault("skip-NodeUnpublishVolume"):
            self.api.call("DELETE", f"{PODS}/flaky")
            self.await_event("flaky", "FailedUnMount", "still mounted")
            self.assertTrue(self.exists(f"{PODS}/flaky"))
            self.assertEqual(self.attached_nodes("flaky"), [NODE])
        eventually(lambda: not self.exists(f"{PODS}/flaky"))
        self.assertTrue((data / "precious").exists())

    def test_pod_that_waits_for_an_unknown_driver_can_be_deleted(self):
        self.api.call("POST", PODS, consumer("unknown", {"csi": {"driver": "absent.skiff.test"}}))
        self.await_event("unknown", "FailedMount", "absent.skiff.test not found")
        self.delete("unknown")

    def test_teardown_after_the_node_and_the_driver_were_killed(self):
        data = self.provision("orphan")
        (data / "precious").touch()
        uid = self.start(consumer("orphan", "orphan"))
        self.delete("driver")
        self.worker.stop(signal.SIGKILL)
        self.api.call("DELETE", f"{PODS}/orphan?gracePeriodSeconds=0")
        self.worker.start()
        eventually(lambda: not list(self.worker.data.glob(f"nodes/*/volumes/{uid}")))
        self.assertEqual(len(self.mounts(uid)), 1)
        self.assertEqual(self.attached_nodes("orphan"), [NODE])
        self.start_driver()
        eventually(lambda: self.attached_nodes("orphan"), [])
        self.assertEqual(self.mounts("kubelet"), [])
        self.assertTrue((data / "precious").exists())

    def test_volume_is_staged_again_after_all_pods_were_stopped(self):
        data = self.provision("kept")
        self.start(consumer("kept", "kept", "echo start >> /data/log; sleep 1000",
                            restartPolicy="Always"))
        eventually((data / "log").exists)
        self.stop_worker()
        self.worker.start()
        eventually((data / "log").read_text, "start\nstart\n")
        self.delete("kept")

    def test_read_write_once_volume_waits_for_the_other_node(self):
        self.provision("single")
        (self.backend.data / "nodes/lost").touch()
        self.api.call("POST", NODES, {
            "metadata": {"name": "lost", "annotations": {
                "volumes.kubernetes.io/controller-managed-attach-detach": "true"}},
            "spec": {"unschedulable": True},
            "status": {"volumesInUse": [f"kubernetes.io/csi/{NAME}^single"]}})
        self.addCleanup(self.api.call, "DELETE", f"{NODES}/lost")
        self.api.call("POST", PODS, consumer("before", "single", nodeName="lost"))
        eventually(lambda: self.attached_nodes("single"), ["lost"])
        self.api.call("DELETE", f"{PODS}/before?gracePeriodSeconds=0")
        self.api.call("POST", PODS, consumer("after", "single"))
        self.await_event("after", "Multi-Attach error", "lost")
        self.api.call("PATCH", f"{NODES}/lost", {"spec": {"taints": [
            {"key": "node.kubernetes.io/out-of-service", "effect": "NoExecute"}]}})
        self.await_phase("after", "Running")
        self.assertEqual(self.attached_nodes("single"), [NODE])
        self.delete("after")

    def test_a_sub_path_leaves_the_mounts_below_a_shared_source(self):
        shared = self.directory / "shared"
        for path in shared, shared / "part/inner":
            path.mkdir(parents=True)
            subprocess.run(["mount", "-t", "tmpfs", "--make-shared", "test", path], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", shared], check=True)
        (shared / "part/inner/file").write_text("kept")
        pod = consumer("part", {"hostPath": {"path": str(shared)}}, "cat /data/inner/file")
        pod["spec"]["containers"][0]["volumeMounts"][0]["subPath"] = "part"
        self.assertEqual(self.output(pod), "kept")
        self.assertTrue((shared / "part/inner").is_mount())

    def test_bidirectional_mount_reaches_a_container_that_started_before(self):
        pod = image.pod("fuse", containers=("reader", "mounter"),
                        volumes=[{"name": "data", "emptyDir": {}}])
        reader, mounter = pod["spec"]["containers"]
        reader["command"][2] = "until cat /data/sub/file 2> /dev/null; do sleep 0.1; done"
        mounter["command"][2] = "mkdir /data/sub; busybox mount --bind /root /data/sub; " \
                                "echo mounted > /root/file"
        mounter["securityContext"] = {"privileged": True}
        for container, mode in (reader, "HostToContainer"), (mounter, "Bidirectional"):
            container["volumeMounts"] = [
                {"name": "data", "mountPath": "/data", "mountPropagation": mode}]
        uid = self.api.call("POST", PODS, pod)["metadata"]["uid"]
        self.await_phase("fuse", "Succeeded")
        self.assertEqual(self.api.get(f"{PODS}/fuse/log?container=reader"), "mounted\n")
        eventually(lambda: self.mounts(uid), [])


if __name__ == "__main__":
    main("protoc", "chattr", "/usr/sbin/losetup")
