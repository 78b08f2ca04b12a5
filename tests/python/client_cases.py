"""Test cases that hold for an embedded cluster and for a connection, on simulated pods."""
import importlib.util
import json
import pathlib
import re
import tempfile
import unittest

import skiff
from simulated import SOON, config_map, job
from support import eventually

ENDLESS = {"fake.skiff.dev/run-seconds": "100000", "fake.skiff.dev/output": "started"}
QUICK = {"fake.skiff.dev/run-seconds": "0", "fake.skiff.dev/output": "hello"}
POOLS = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: pools.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Pool, plural: pools}
  versions:
  - name: v1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
    subresources: {scale: {specReplicasPath: .spec.size, statusReplicasPath: .status.size}}
"""


def deployment(name):
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": {
        "selector": {"matchLabels": {"app": name}},
        "template": {"metadata": {"labels": {"app": name}, "annotations": ENDLESS},
                     "spec": {"containers": [{"name": "web", "image": "web"}]}}}}


def times_out_with(case, handle, pattern):
    """Waits briefly, again and again, until the TimeoutError matches."""
    def message():
        with case.assertRaises(skiff.TimeoutError) as caught:
            handle.wait(0.05)
        return str(caught.exception)

    eventually(lambda: pattern if re.search(pattern, said := message()) else said, pattern)


class ClientCases:
    """A mixin for a TestCase whose `self.cluster` has an empty default namespace."""

    def pods(self):
        return self.cluster.list("pods", self.cluster.namespace)

    def test_run_returns_a_handle(self):
        handle = self.cluster.run("work:v1", ["train", "$(HOME)"], env={"A": "1"}, cpu=0.25,
                                  memory="64Mi", timeout=600, annotations=QUICK)
        result = handle.result(SOON)
        self.assertEqual((result.succeeded, result.exit_code, result.output), (True, 0, b"hello\n"))
        self.assertEqual(handle.poll(), handle.wait(0))
        self.assertEqual(handle.cancel(SOON), handle.poll())
        self.assertEqual(handle.logs(offset=1), b"ello\n")
        self.assertEqual(self.cluster.logs(f"job/{handle.name}"), b"hello\n")
        self.assertEqual(b"".join(self.cluster.follow_logs(f"job/{handle.name}", offset=2)),
                         b"llo\n")
        container = self.pods()[0]["spec"]["containers"][0]
        self.assertEqual(container["command"], ["train", "$$(HOME)"])
        self.assertEqual(container["env"], [{"name": "A", "value": "1"}])
        self.assertEqual(container["resources"]["limits"], {"cpu": "250m", "memory": "64Mi"})

    def test_run_rejects_bad_arguments(self):
        for arguments in ({"timeout": 0}, {"memory": "much"}, {"cpu": -1}, {"name": "Not A Name"}):
            with self.assertRaises(skiff.InvalidError, msg=arguments):
                self.cluster.run("x", **arguments)
        with self.assertRaisesRegex(skiff.InvalidError, "an image, a command or both"):
            self.cluster.run(None)
        with self.assertRaises(skiff.NotFoundError):
            self.cluster.job("absent").wait()

    def test_cancel_stops_the_pods_and_every_handle_sees_it(self):
        handle = self.cluster.run("x", annotations=ENDLESS)
        log = handle.follow_logs(start_timeout=SOON)
        self.assertEqual(next(log), b"started\n")
        self.assertIsNone(handle.poll())
        self.assertEqual(handle.cancel(SOON).reason, "Cancelled")
        self.assertEqual([pod for pod in self.pods() if pod["status"]["phase"] == "Running"], [])
        self.assertEqual(list(log), [])
        self.assertEqual(self.cluster.job(handle.name).wait(0).reason, "Cancelled")

    def test_a_suspended_job_says_so_and_can_be_cancelled(self):
        manifest = job("held")
        manifest["spec"]["suspend"] = True
        self.cluster.create(manifest)
        handle = self.cluster.job("held")
        times_out_with(self, handle, "suspended")
        self.assertEqual(handle.logs(), b"")
        with self.assertRaisesRegex(skiff.NotFoundError, "job/held has no pod"):
            self.cluster.logs("job/held")
        self.assertEqual(handle.cancel(SOON).reason, "Cancelled")
        self.assertEqual(list(handle.follow_logs()), [])

    def test_a_timeout_says_why_a_pod_is_unschedulable(self):
        handle = self.cluster.run("x", cpu=4096)
        times_out_with(self, handle, "unschedulable: .*Insufficient cpu")
        with self.assertRaisesRegex(skiff.TimeoutError, "to start: .*Insufficient cpu"):
            next(handle.follow_logs(start_timeout=0))
        self.cluster.patch("job", handle.name, {"spec": {"activeDeadlineSeconds": 1}})
        result = handle.wait(SOON)
        self.assertEqual(result.reason, "DeadlineExceeded")
        self.assertIn("Insufficient cpu", result.message)

    def test_a_timeout_says_why_no_pod_was_created(self):
        manifest = job("refused")
        manifest["spec"]["template"]["spec"]["serviceAccountName"] = "absent"
        self.cluster.create(manifest)
        times_out_with(self, self.cluster.job("refused"), "no active pod: FailedCreate.*absent")

    def test_run_job_and_wait_jobs(self):
        self.assertEqual(self.cluster.run_job(json.dumps(job("bad", exit_code=3))).exit_code, 3)
        self.cluster.apply([job("a"), job("b")])
        self.assertEqual({result.name: result.succeeded
                          for result in self.cluster.wait_jobs(["a", "b", "bad"], timeout=SOON)},
                         {"a": True, "b": True, "bad": False})

    def test_patch_merges(self):
        old = self.cluster.create(config_map("settings", a="1", b="2"))["metadata"]
        patched = self.cluster.patch("cm", "settings", {"data": {"a": None, "c": "3"}})
        self.assertEqual(patched["data"], {"b": "2", "c": "3"})
        with self.assertRaises(skiff.ConflictError):
            self.cluster.patch("cm", "settings", {
                "metadata": {"resourceVersion": old["resourceVersion"]}, "data": {"b": "0"}})
        for patch in ({"metadata": {"name": "other"}}, {"date": {"a": "1"}}):
            with self.assertRaises(skiff.InvalidError, msg=patch):
                self.cluster.patch("cm", "settings", patch)
        with self.assertRaises(skiff.NotFoundError):
            self.cluster.patch("cm", "absent", {})
        with self.assertRaises(TypeError):
            self.cluster.patch("cm", "settings", [{"op": "remove", "path": "/data"}])

    def test_scale(self):
        self.cluster.apply([deployment("web"), config_map("settings")])
        self.cluster.scale("deploy", "web", 3)
        self.cluster.wait("deploy", "web", "jsonpath={.status.readyReplicas}=3", timeout=SOON)
        self.assertEqual(self.cluster.logs("deployment/web"), b"started\n")
        for call in (lambda: self.cluster.scale("deploy", "web", -1),
                     lambda: self.cluster.scale("cm", "settings", 1),
                     lambda: self.cluster.logs("cm/settings")):
            self.assertRaises(skiff.InvalidError, call)

    def test_scale_a_custom_resource(self):
        self.cluster.apply(POOLS)
        self.cluster.wait("crd", "pools.example.com", "condition=Established", timeout=SOON)
        self.cluster.apply({"apiVersion": "example.com/v1", "kind": "Pool",
                            "metadata": {"name": "p"}, "spec": {"size": 1}})
        self.cluster.scale("pool", "p", 4)
        self.assertEqual(self.cluster.get("pools.example.com", "p")["spec"], {"size": 4})

    def test_apply_takes_paths(self):
        with tempfile.TemporaryDirectory() as name:
            directory = pathlib.Path(name)
            with self.assertRaisesRegex(skiff.InvalidError, "has no .yaml"):
                self.cluster.apply(directory)
            (directory / "a.json").write_text(json.dumps(config_map("a")))
            (directory / "b.yaml").write_text(
                "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: b}\ndata: {day: 2024-01-02}\n")
            (directory / "notes.txt").write_text("not a manifest")
            for manifest, expected in (
                    (f"{name}/b.yaml", [("b", "created")]),
                    (directory, [("a", "created"), ("b", "unchanged")]),
                    ([directory / "a.json"], [("a", "unchanged")]),
                    (config_map("a", x="1"), [("a", "configured")])):
                self.assertEqual([(each["name"], each["outcome"])
                                  for each in self.cluster.apply(manifest)], expected)
            self.assertEqual(self.cluster.get("cm", "b")["data"], {"day": "2024-01-02"})
            with self.assertRaisesRegex(skiff.NotFoundError, "absent.yaml"):
                self.cluster.apply(directory / "absent.yaml")
            with self.assertRaisesRegex(skiff.InvalidError, "notes.txt"):
                self.cluster.apply(directory / "notes.txt")

    @unittest.skipUnless(importlib.util.find_spec("kubernetes"), "needs python3-kubernetes")
    def test_model_objects_are_manifests(self):
        from kubernetes import client as k8s
        self.cluster.apply([k8s.V1ConfigMap(metadata=k8s.V1ObjectMeta(name="m"), data={"a": "1"})])
        self.assertEqual(self.cluster.get("cm", "m")["data"], {"a": "1"})
        template = k8s.V1PodTemplateSpec(
            metadata=k8s.V1ObjectMeta(annotations=QUICK),
            spec=k8s.V1PodSpec(restart_policy="Never",
                               containers=[k8s.V1Container(name="c", image="x")]))
        model = k8s.V1Job(metadata=k8s.V1ObjectMeta(generate_name="model-"),
                          spec=k8s.V1JobSpec(template=template))
        self.assertTrue(self.cluster.run_job(model, timeout=SOON).succeeded)
