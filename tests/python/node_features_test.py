"""Pods go only to nodes that enforce what they ask for. The Nodes here have the status that each
release reports."""
import json
import unittest
import urllib.error
import urllib.request

import skiff
import support

MAIN = {"name": "c", "image": "app"}
NO_NETWORK = {"network": "none"}
CLAIMS = """
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: sized},
 provisioner: local-path.skiff.dev, volumeBindingMode: WaitForFirstConsumer,
 parameters: {enforceSize: "true"}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: sized}, spec: {
 storageClassName: sized, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: block}, spec: {volumeMode: Block,
 accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, hostPath: {path: /dev/example}}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: block}, spec: {volumeMode: Block,
 storageClassName: "", accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
"""


def pod(name, annotations=None, **spec):
    annotations = {f"skiff.dev/{key}": value for key, value in (annotations or {}).items()}
    return {"apiVersion": "v1", "kind": "Pod", "spec": {"containers": [MAIN], **spec},
            "metadata": {"name": name, "annotations": annotations}}


def claim(name, **source):
    return [{"name": "v", "persistentVolumeClaim": {"claimName": name, **source}}]


# Each is named after the feature that it needs.
PODS = [pod("nonetwork", NO_NETWORK), pod("strict", {"strict": "true"}),
        pod("usernamespaces", hostUsers=False), pod("pidslimit", {"pids-limit": "9"}),
        pod("namedusers", {"user": "app"}), pod("tmpfsoptions", {"tmpfs-options": "v:noexec"}),
        pod("sandbox", containers=[{**MAIN, "command": ["skiff:init", "60"]}]),
        pod("runtimeout", {"run-timeout": "1s"}), pod("runfiles", {"run-outputs": '["a"]'}),
        pod("enforcesize", volumes=claim("sized")), pod("keepfiles", {"keep-files": "true"}),
        pod("keepvolumes", {"keep-volumes": "true"}), pod("egress", {"egress": "public"}),
        pod("readonlyblock", volumes=claim("block", readOnly=True),
            containers=[{**MAIN, "volumeDevices": [{"name": "v", "devicePath": "/dev/v"}]}])]
ALL = {one["metadata"]["name"] for one in PODS}


class NodeFeaturesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        with skiff.Cluster(runtime="fake", clock="virtual") as cluster:
            cluster.settle()
            cls.current = cluster.list("nodes")[0]["status"]

    def open(self, *release):
        self.cluster = self.enterContext(skiff.Cluster(runtime="fake", nodes=0, clock="virtual",
                                                       listen="http://127.0.0.1:0"))
        self.cluster.create({"apiVersion": "v1", "kind": "Node", "metadata": {
            "name": "n", "labels": {"kubernetes.io/hostname": "n"}}})
        self.report(*release)

    def report(self, version=None, features=()):
        status = self.current if version is None else {
            **self.current, "nodeInfo": {"containerRuntimeVersion": version},
            "declaredFeatures": list(features)}
        self.cluster.advance(1)
        self.cluster.update_status({**self.cluster.get("node", "n"), "status": status})

    def pending(self):
        self.cluster.advance(11)
        return {one["metadata"]["name"]: one["status"]["conditions"][0]["message"]
                for one in self.cluster.list("pods") if not one["spec"].get("nodeName")}

    def test_a_pod_waits_for_a_node_with_its_features(self):
        standard = {"usernamespaces", "readonlyblock"}
        for version, features, waiting in (
                ("skiff://0.1.0", [], ALL),
                ("skiff://0.1.0", self.current["declaredFeatures"], ALL),
                ("skiff://0.2.0", ["InPlacePodVerticalScalingInitContainers"],
                 {"keepvolumes", "readonlyblock", "egress"}),
                ("skiff://0.2.0", ["SkiffStrict"], ALL - {"strict"}),
                ("", [], ALL - standard),
                ("containerd://2.0.0", ["SkiffStrict"], ALL - standard - {"strict"})):
            with self.subTest(version=version, features=features):
                self.open(version, features)
                self.cluster.apply(CLAIMS)
                self.cluster.apply([*PODS, pod("plain", {"run": "true"})])
                pending = self.pending()
                self.assertEqual(set(pending), waiting)
                for name, message in pending.items():
                    self.assertIn(f"didn't declare the feature skiff{name} ", message.lower())
                self.report()
                self.assertEqual(self.pending(), {})

    def test_a_node_name_a_binding_and_a_daemon_set_are_checked(self):
        self.open("skiff://0.1.0")
        template = pod("a", NO_NETWORK)
        template["metadata"]["labels"] = {"app": "a"}
        self.cluster.create({"apiVersion": "apps/v1", "kind": "DaemonSet",
                             "metadata": {"name": "a"}, "spec": {
            "selector": {"matchLabels": {"app": "a"}},
            "template": {key: template[key] for key in ("metadata", "spec")}}})
        ((name, message),) = self.pending().items()
        self.assertIn("SkiffNoNetwork", message)
        with self.assertRaisesRegex(skiff.ForbiddenError, 'node "n" .*SkiffNoNetwork'):
            self.cluster.create(pod("b", NO_NETWORK, nodeName="n"))
        binding = urllib.request.Request(
            f"{self.cluster.url}/api/v1/namespaces/default/pods/{name}/binding",
            json.dumps({"metadata": {"name": name}, "target": {"name": "n"}}).encode(),
            {"Content-Type": "application/json"})
        with self.assertRaises(urllib.error.HTTPError) as refused:
            urllib.request.urlopen(binding, timeout=60)
        self.assertIn(b"SkiffNoNetwork", refused.exception.read())

    def test_a_downgrade_deletes_isolated_pods_and_warns_of_others(self):
        self.open()
        self.cluster.apply([pod("a", NO_NETWORK), pod("b", hostUsers=False), pod("c"),
                            pod("d", {"network": "filtered"})])
        self.assertEqual(self.pending(), {})
        self.report("skiff://0.1.0", self.current["declaredFeatures"])
        self.cluster.advance(1)
        self.assertEqual([one["metadata"]["name"] for one in self.cluster.list("pods")
                          if "deletionTimestamp" not in one["metadata"]], ["b", "c"])
        events = self.cluster.list("events", fields="reason=NodeFeatureMissing")
        self.assertEqual({event["involvedObject"]["name"] for event in events}, {"a", "b", "d"})


if __name__ == "__main__":
    support.main()
