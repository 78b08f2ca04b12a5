"""Claims, volumes and the scheduler on simulated nodes and a virtual clock."""
import unittest

import skiff

DRIVER = "local-path.skiff.dev"
DEFAULT = {"storageclass.kubernetes.io/is-default-class": "true"}


def claim_spec(size="1Gi", modes=("ReadWriteOnce",), **spec):
    return {"accessModes": list(modes), "resources": {"requests": {"storage": size}}, **spec}


def claim(name, size="1Gi", **spec):
    return {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name},
            "spec": claim_spec(size, **spec)}


def volume(name, size="1Gi", node=None, labels=None, **spec):
    spec = {"accessModes": ["ReadWriteOnce"], "capacity": {"storage": size},
            "hostPath": {"path": f"/srv/{name}"}, **spec}
    if node:
        spec["nodeAffinity"] = {"required": {"nodeSelectorTerms": [{"matchExpressions": [
            {"key": "kubernetes.io/hostname", "operator": "In", "values": [node]}]}]}}
    return {"apiVersion": "v1", "kind": "PersistentVolume",
            "metadata": {"name": name, "labels": labels or {}}, "spec": spec}


def storage_class(name, provisioner=DRIVER, annotations=None, **fields):
    return {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": provisioner,
            "metadata": {"name": name, "annotations": annotations or {}}, **fields}


def pod(name, *sources, cpu="0", **spec):
    """Each source is the name of a claim, or a volume source."""
    volumes = [{"name": f"v{i}", **({"persistentVolumeClaim": {"claimName": source}}
                                    if isinstance(source, str) else source)}
               for i, source in enumerate(sources)]
    mounts = [{"name": one["name"], "mountPath": f"/{one['name']}"} for one in volumes]
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": {
        "terminationGracePeriodSeconds": 0, "volumes": volumes, **spec,
        "containers": [{"name": "main", "image": "x", "volumeMounts": mounts,
                        "resources": {"requests": {"cpu": cpu}}}]}}


class VolumesTest(unittest.TestCase):
    def setUp(self):
        self.cluster = skiff.Cluster(runtime="fake", clock="virtual", seed=3, nodes=3)
        self.addCleanup(self.cluster.close)

    def create(self, *objects):
        for one in objects:
            self.cluster.create(one)
        self.cluster.settle()

    def delete(self, kind, *names):
        for name in names:
            self.cluster.delete(kind, name)
        self.cluster.settle()

    def edit(self, kind, name, change):
        found = self.cluster.get(kind, name)
        change(found)
        self.cluster.update(found)
        self.cluster.settle()

    def phase(self, kind, name):
        return self.cluster.get(kind, name)["status"]["phase"]

    def bound_to(self, name):
        self.assertEqual(self.phase("pvc", name), "Bound")
        return self.cluster.get("pvc", name)["spec"]["volumeName"]

    def node_of(self, name):
        self.assertEqual(self.phase("pods", name), "Running")
        return self.cluster.get("pods", name)["spec"]["nodeName"]

    def events(self, name):
        return "\n".join(f"{one['type']} {one['reason']}: {one['message']}"
                         for one in self.cluster.list("events")
                         if one["involvedObject"]["name"] == name)


class Binding(VolumesTest):
    def test_a_claim_takes_the_smallest_volume_that_fits(self):
        self.create(volume("small", "1Gi"), volume("medium", "5Gi"), volume("large", "9Gi"),
                    volume("classy", "2Gi", storageClassName="gold"),
                    volume("read-only", "2Gi", accessModes=["ReadOnlyMany"]),
                    volume("block", "2Gi", volumeMode="Block"))
        self.create(claim("data", "2Gi", storageClassName=""))
        self.assertEqual(self.bound_to("data"), "medium")
        self.assertEqual(self.cluster.get("pvc", "data")["status"]["capacity"], {"storage": "5Gi"})
        self.assertEqual((self.phase("pv", "medium"), self.phase("pv", "large")),
                         ("Bound", "Available"))
        self.cluster.assert_idle(600)

    def test_selector_volume_name_and_claim_ref(self):
        self.create(volume("a"), volume("b", "2Gi", labels={"disk": "ssd"}), volume("c", "3Gi"),
                    volume("d", "4Gi", claimRef={"namespace": "default", "name": "reserved"}))
        self.create(claim("selected", storageClassName="",
                          selector={"matchLabels": {"disk": "ssd"}}),
                    claim("named", storageClassName="", volumeName="c"), claim("reserved"))
        self.assertEqual([self.bound_to(name) for name in ("selected", "named", "reserved")],
                         ["b", "c", "d"])
        self.create(claim("late", storageClassName="", volumeName="c"))
        self.assertIn("already bound to a different claim", self.events("late"))

    def test_a_burst_of_claims_gets_distinct_volumes(self):
        self.create(*(claim(f"c{i}", storageClassName="") for i in range(20)))
        self.create(*(volume(f"v{i}") for i in range(20)))
        self.assertEqual(len({self.bound_to(f"c{i}") for i in range(20)}), 20)

    def test_a_claim_that_no_volume_fits_says_why_until_one_does(self):
        self.create(volume("small"))
        self.create(claim("data", "2Gi", storageClassName=""), pod("app", "data"), pod("other"))
        self.cluster.advance(3 * 3600)  # Longer than events last.
        self.assertIn("small: the volume is too small (1Gi, requested 2Gi)", self.events("data"))
        self.assertIn("unbound immediate PersistentVolumeClaims", self.events("app"))
        self.assertEqual((self.phase("pods", "app"), self.phase("pods", "other")),
                         ("Pending", "Running"))
        self.create(volume("large", "2Gi", node="node-2"))
        self.assertEqual(self.node_of("app"), "node-2")

    def test_other_causes_are_named(self):
        self.create(storage_class("cloud", "disks.example.com",
                                  volumeBindingMode="WaitForFirstConsumer"),
                    claim("classless", storageClassName="nowhere"), claim("unused"),
                    claim("raw", volumeMode="Block"), claim("external", storageClassName="cloud"),
                    pod("lacks", "missing"), pod("raw-user", "raw"), pod("waits", "external"),
                    pod("pinned", "classless", nodeName="node-0"))
        for name, cause in {"classless": 'storageclass.storage.k8s.io "nowhere" not found',
                            "unused": "waiting for first consumer",
                            "external": "external provisioner 'disks.example.com'",
                            "lacks": 'persistentvolumeclaim "missing" not found',
                            "raw-user": "volumeMode Block is not supported",
                            "waits": 'waiting for persistentvolumeclaim "external"',
                            "pinned": 'persistentvolumeclaim "classless" is not bound'}.items():
            self.assertIn(cause, self.events(name))
        self.assertEqual(self.phase("pods", "pinned"), "Pending")

    def test_the_scheduler_binds_delayed_claims_to_volumes_on_one_node(self):
        self.create(storage_class("disks", "kubernetes.io/no-provisioner",
                                  volumeBindingMode="WaitForFirstConsumer"),
                    *(volume(name, node=node, storageClassName="disks") for name, node in
                      (("a", "node-0"), ("b", "node-1"), ("c", "node-1"))),
                    *(claim(name, storageClassName="disks") for name in "wxyz"))
        self.assertEqual(self.phase("pvc", "x"), "Pending")
        self.create(pod("two", "x", "y"), pod("one", "z"))
        self.assertEqual((self.node_of("two"), self.node_of("one")), ("node-1", "node-0"))
        self.create(pod("none", "w"))
        self.assertIn("3 node(s) didn't find available persistent volumes", self.events("none"))

    def test_a_retained_volume_is_released_and_can_be_bound_again(self):
        self.create(volume("kept"), volume("doomed", "2Gi", persistentVolumeReclaimPolicy="Delete"))
        self.create(claim("first", storageClassName=""), claim("big", "2Gi", storageClassName=""))
        self.delete("pvc", "first", "big")
        self.create(claim("second", storageClassName=""))
        self.assertEqual((self.phase("pv", "kept"), self.phase("pvc", "second")),
                         ("Released", "Pending"))
        self.assertEqual(self.phase("pv", "doomed"), "Failed")
        self.edit("pv", "kept", lambda found: found["spec"].pop("claimRef"))
        self.assertEqual(self.bound_to("second"), "kept")

    def test_a_claim_whose_volume_is_removed_is_lost(self):
        self.create(volume("disk"), claim("data", storageClassName=""))
        self.delete("pv", "disk")
        self.edit("pv", "disk", lambda found: found["metadata"].pop("finalizers"))
        self.assertEqual(self.phase("pvc", "data"), "Lost")

    def test_read_write_once_pod_admits_one_pod_at_a_time(self):
        self.create(claim("data", modes=["ReadWriteOncePod"]), pod("a", "data"), pod("b", "data"))
        self.assertEqual((self.phase("pods", "a"), self.phase("pods", "b")), ("Running", "Pending"))
        self.assertIn("ReadWriteOncePod", self.events("b"))
        self.delete("pods", "a")
        self.assertEqual(self.phase("pods", "b"), "Running")


class LocalPath(VolumesTest):
    def test_pods_follow_their_volume_which_goes_with_its_claim(self):
        self.create(claim("data", modes=["ReadWriteMany"]), *(pod(name, "data") for name in "abcd"))
        self.assertEqual(len({self.node_of(name) for name in "abcd"}), 1)
        self.assertNotIn("Warning", self.events("a") + self.events("data"))
        self.cluster.assert_idle(600)
        node = self.node_of("a")
        self.delete("pods", *"abcd")
        self.delete("pvc", "data")
        self.assertEqual(self.cluster.list("pv"), [])
        self.assertNotIn("skiff.dev", str(self.cluster.get("nodes", node)["metadata"].get(
            "annotations")))
        self.cluster.assert_idle(600)

    def test_a_burst_of_pods_provisions_only_where_they_fit(self):
        cpus = self.cluster.get("nodes", "node-0")["status"]["allocatable"]["cpu"]
        self.create(*(claim(name) for name in "abc"))
        self.create(*(pod(name, name, cpu=cpus) for name in "abc"))
        self.assertEqual(len({self.node_of(name) for name in "abc"}), 3)

    def test_many_volumes_are_deleted_at_once(self):
        self.create(storage_class("now", allowedTopologies=[{"matchLabelExpressions": [
            {"key": "kubernetes.io/hostname", "values": ["node-1"]}]}]))
        names = [f"c{i}" for i in range(70)]
        self.create(*(claim(name, storageClassName="now") for name in names))
        self.assertEqual([one["spec"]["csi"]["volumeAttributes"]["node"]
                          for one in self.cluster.list("pv")], ["node-1"] * 70)
        self.delete("pvc", *names)
        self.assertEqual(self.cluster.list("pv"), [])

    def test_a_pod_that_names_its_node_gets_a_volume_there(self):
        self.create(claim("data"), pod("app", "data", nodeName="node-1"))
        self.cluster.advance(60)
        self.assertEqual(self.node_of("app"), "node-1")

    def test_a_default_class_of_the_user_wins_even_if_it_is_older(self):
        self.create(storage_class("mine", annotations=DEFAULT))
        self.cluster.advance(10)
        self.delete("storageclasses", "local-path")
        self.assertEqual(self.cluster.get("storageclasses", "local-path")["provisioner"], DRIVER)
        self.assertEqual(self.cluster.create(claim("data"))["spec"]["storageClassName"], "mine")

    def test_a_claim_without_a_class_gets_a_default_that_comes_later(self):
        self.edit("storageclasses", "local-path",
                  lambda found: found["metadata"].pop("annotations"))
        self.create(claim("data"))
        self.assertEqual(self.phase("pvc", "data"), "Pending")
        self.create(storage_class("mine", annotations=DEFAULT))
        self.assertEqual(self.phase("pvc", "data"), "Bound")

    def test_expansion(self):
        self.create(claim("data"), pod("app", "data"))
        self.edit("pvc", "data", lambda found: found["spec"].update(claim_spec("3Gi")))
        self.assertEqual(self.cluster.get("pvc", "data")["status"]["capacity"], {"storage": "3Gi"})
        self.assertEqual(self.cluster.get("pv", self.bound_to("data"))["spec"]["capacity"],
                         {"storage": "3Gi"})

    def test_a_shared_directory_serves_all_nodes(self):
        self.create(storage_class("shared", parameters={"sharedDirectory": "/mnt/shared"}),
                    claim("data", modes=["ReadWriteMany"], storageClassName="shared"),
                    *(pod(f"p{i}", "data", nodeSelector={"kubernetes.io/hostname": f"node-{i}"})
                      for i in range(3)))
        self.assertEqual(len({self.node_of(f"p{i}") for i in range(3)}), 3)
        self.delete("pods", "p0", "p1", "p2")
        self.delete("pvc", "data")
        self.assertEqual(self.cluster.list("pv"), [])

    def test_an_ephemeral_volume_goes_with_its_pod_and_never_takes_another_claim(self):
        source = {"ephemeral": {"volumeClaimTemplate": {"spec": claim_spec()}}}
        self.create(claim("app-v0"), pod("app", source))
        self.assertEqual(self.phase("pods", "app"), "Pending")
        self.assertIn("was not created for this pod", self.events("app"))
        self.delete("pvc", "app-v0")
        self.assertEqual(self.phase("pods", "app"), "Running")
        self.delete("pods", "app")
        self.assertEqual(self.cluster.list("pvc") + self.cluster.list("pv"), [])

    def test_a_lost_node_explains_its_pods_and_does_not_block_deletion(self):
        on_node = {"nodeSelector": {"kubernetes.io/hostname": "node-1"}}
        self.create(claim("a"), claim("b"), pod("app", "a", "b", **on_node))
        released = self.bound_to("a")
        self.delete("pods", "app")
        self.cluster.kill_node("node-1")
        self.cluster.advance(120)
        self.delete("pvc", "a")
        self.assertEqual(self.phase("pv", released), "Released")
        self.assertIn("is not ready", self.events(released))
        self.delete("nodes", "node-1")
        self.create(pod("again", "b"))
        self.assertIn('"b" is stored on node "node-1", which does not exist', self.events("again"))
        self.assertEqual([one["metadata"]["name"] for one in self.cluster.list("pv")],
                         [self.bound_to("b")])

    def test_retain_withdraws_a_deletion_that_the_node_has_not_seen(self):
        self.create(claim("data"), pod("app", "data"))
        name, node = self.bound_to("data"), self.node_of("app")
        self.delete("pods", "app")
        self.cluster.kill_node(node)
        self.delete("pvc", "data")
        self.edit("pv", name,
                  lambda found: found["spec"].update(persistentVolumeReclaimPolicy="Retain"))
        self.assertNotIn(name, str(self.cluster.get("nodes", node)["metadata"].get("annotations")))
        self.cluster.restart_node(node)
        self.delete("pv", name)
        self.assertEqual(self.cluster.list("pv"), [])

    def test_failed_writes_are_retried(self):
        self.cluster.create(claim("data"))
        for kind in "persistentvolumes", "persistentvolumeclaims":
            self.cluster.fail_writes(3, kind=kind)
        self.create(pod("app", "data"))
        self.cluster.advance(120)
        self.assertEqual(self.phase("pods", "app"), "Running")

    def test_save_and_restore(self):
        self.create(claim("data"), pod("app", "data"))
        name = self.bound_to("data")
        saved = self.cluster.save()
        for _ in range(2):
            self.delete("pods", "app")
            self.delete("pvc", "data")
            self.assertEqual(self.cluster.list("pv"), [])
            self.cluster.restore(saved)
            self.cluster.settle()
            self.assertEqual((self.bound_to("data"), self.phase("pods", "app")), (name, "Running"))
            self.cluster.assert_idle(60)


if __name__ == "__main__":
    unittest.main()
