"""HorizontalPodAutoscalers and published metrics, with simulated pods on a virtual clock."""
import math
import unittest

import skiff
from simulated import pod

HPA = "horizontalpodautoscalers.v2.autoscaling"
CPU = "fake.skiff.dev/cpu-usage"
NO_WINDOW = {"scaleDown": {"stabilizationWindowSeconds": 0}}


def workload(replicas=1, kind="Deployment", annotations=None, containers=None):
    containers = containers or {"main": {"cpu": "100m", "memory": "100Mi"}}
    labels = {"app": "web"}
    legacy = kind == "ReplicationController"
    return {"apiVersion": "v1" if legacy else "apps/v1", "kind": kind, "metadata": {"name": "web"},
            "spec": {"replicas": replicas,
                     "selector": labels if legacy else {"matchLabels": labels},
                     "template": {
                         "metadata": {"labels": labels, "annotations": annotations or {}},
                         "spec": {"containers": [
                             {"name": name, "image": "x:v1", "resources": {"requests": requests}}
                             for name, requests in containers.items()]}}}}


def autoscaler(*metrics, name="web", target=("apps/v1", "Deployment"), version="v2", **spec):
    if metrics:
        spec["metrics"] = list(metrics)
    return {"apiVersion": f"autoscaling/{version}", "kind": "HorizontalPodAutoscaler",
            "metadata": {"name": name},
            "spec": {"scaleTargetRef": {"apiVersion": target[0], "kind": target[1], "name": "web"},
                     "maxReplicas": 20, **spec}}


def average(value):
    return {"type": "AverageValue", "averageValue": str(value)}


def external(target=None, **identifier):
    return {"type": "External", "external": {"metric": {"name": "queue", **identifier},
                                             "target": target or average(10)}}


def cpu(percent=50):
    return {"type": "Resource", "resource": {
        "name": "cpu", "target": {"type": "Utilization", "averageUtilization": percent}}}


class AutoscalerCase(unittest.TestCase):
    members = 1

    def setUp(self):
        self.cluster = skiff.Cluster(runtime="fake", clock="virtual", seed=1, nodes=2,
                                     members=self.members)
        self.addCleanup(self.cluster.close)

    def start(self, *manifests):
        for manifest in manifests:
            self.cluster.apply(manifest)
            self.cluster.settle()

    def replicas(self, kind="deployment"):
        self.cluster.settle()
        return self.cluster.get(kind, "web")["spec"]["replicas"]

    def after(self, seconds):
        self.cluster.advance(seconds)
        return self.replicas()

    def publish(self, value, kind="deployment", **options):
        self.cluster.publish_metric("queue", value, **options)
        return self.replicas(kind)

    def condition(self, kind):
        conditions = self.cluster.get(HPA, "web")["status"]["conditions"]
        return next(one for one in conditions if one["type"] == kind)

    def events(self, reason):
        return [event["message"]
                for event in self.cluster.list("events", "default", fields=f"reason={reason}")]

    def pod_names(self):
        return [one["metadata"]["name"] for one in self.cluster.list("pods", "default")]

    def annotate(self, name, key, value):
        changed = self.cluster.get("pod", name)
        changed["metadata"].setdefault("annotations", {})[key] = value
        self.cluster.update(changed)


class PublishedMetricTest(AutoscalerCase):
    def test_a_published_value_acts_at_once_and_scaling_down_waits_five_minutes(self):
        self.start(workload(), autoscaler(external()))
        self.assertEqual(self.condition("ScalingActive")["reason"], "FailedGetExternalMetric")
        began = self.cluster.now
        self.assertEqual(self.publish(35), 4)
        self.assertLess((self.cluster.now - began).total_seconds(), 1)
        self.assertEqual(self.events("SuccessfulRescale"),
                         ["New size: 4; reason: external metric queue above target"])
        self.assertEqual(self.publish(43), 4)  # Within the tolerance.
        self.assertEqual(self.publish(0), 4)
        self.assertEqual(self.condition("AbleToScale")["reason"], "ScaleDownStabilized")
        self.assertEqual(self.after(280), 4)
        self.assertEqual(self.after(40), 1)
        self.assertEqual(self.condition("ScalingLimited")["reason"], "TooFewReplicas")

    def test_frequent_values_do_not_raise_the_default_rate(self):
        self.start(workload(), autoscaler(external()))
        self.assertEqual([self.publish(value) for value in (900, 901, 902)], [4, 4, 4])
        self.assertEqual(self.condition("ScalingLimited")["reason"], "ScaleUpLimit")
        self.assertEqual([self.after(15.1) for _ in range(3)], [8, 16, 20])
        self.assertEqual(self.condition("ScalingLimited")["reason"], "TooManyReplicas")

    def test_frequent_values_do_not_compound_a_ratio(self):
        self.start(workload(40), autoscaler(external({"type": "Value", "value": "10"}),
                                            maxReplicas=200, behavior=NO_WINDOW))
        self.assertEqual([self.publish(8 - step / 1000) for step in range(5)], [32] * 5)
        self.assertEqual(self.after(15.1), 26)
        self.assertEqual(self.publish(10), 26)
        self.after(16)
        self.assertEqual([self.publish(15 - step / 1000) for step in range(5)], [39] * 5)
        self.assertEqual(self.publish(20), 52)  # A higher ratio still acts at once.

    def test_frequent_values_do_not_compound_a_per_pod_metric(self):
        self.start(workload(20, annotations={CPU: "40m"}))
        self.after(400)
        self.start(autoscaler(cpu(), external(), behavior=NO_WINDOW))
        self.assertEqual([self.publish(step) for step in range(1, 6)], [16] * 5)

    def test_policies_limit_both_directions(self):
        policies = [{"type": "Pods", "value": 2, "periodSeconds": 60},
                    {"type": "Percent", "value": 50, "periodSeconds": 60}]
        self.start(workload(8), autoscaler(external(), behavior={
            "scaleUp": {"policies": policies, "selectPolicy": "Min"},
            "scaleDown": {"policies": policies, "stabilizationWindowSeconds": 0}}))
        self.assertEqual(self.publish(120), 10)
        self.assertEqual([self.after(50), self.after(15), self.after(75)], [10, 12, 12])
        self.assertEqual(self.publish(0), 6)
        self.assertEqual([self.after(50), self.after(15), self.after(60)], [6, 3, 1])

    def test_a_scale_up_window_a_tolerance_and_a_disabled_direction(self):
        self.start(workload(10), autoscaler(external(), behavior={
            "scaleUp": {"stabilizationWindowSeconds": 60, "tolerance": "0.01"},
            "scaleDown": {"selectPolicy": "Disabled"}}))
        self.assertEqual(self.publish(105), 10)
        self.assertEqual(self.condition("AbleToScale")["reason"], "ScaleUpStabilized")
        self.assertEqual(self.after(65), 11)
        self.publish(0)
        self.assertEqual(self.after(900), 11)

    def test_the_selected_series_are_added_up(self):
        selector = {"matchLabels": {"region": "east"}}
        self.start(workload(), autoscaler(external(selector=selector)))
        self.assertEqual(self.publish(90, labels={"region": "west"}), 1)
        self.assertEqual(self.publish(20, labels={"region": "east", "shard": "a"}), 2)
        self.assertEqual(self.publish(10, labels={"region": "east", "shard": "b"}), 3)

    def test_an_object_metric_with_a_value_target(self):
        self.start(workload(2), autoscaler({"type": "Object", "object": {
            "describedObject": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"},
            "metric": {"name": "queue"}, "target": {"type": "Value", "value": "10"}}}))
        self.assertEqual(self.publish(15), 2)  # That is the External metric of the same name.
        self.assertEqual(self.publish(15, object="deploy/web"), 3)
        current = self.cluster.get(HPA, "web")["status"]["currentMetrics"][0]["object"]["current"]
        self.assertEqual(current, {"value": "15"})

    def test_pods_without_a_value_only_damp_a_change(self):
        self.start(workload(4), autoscaler({"type": "Pods", "pods": {
            "metric": {"name": "queue"}, "target": average(10)}}, behavior=NO_WINDOW))
        first = self.pod_names()[0]
        self.assertEqual(self.publish(30, object=f"pod/{first}"), 4)  # The others count as 0.
        self.assertEqual(self.publish(0, object=f"pod/{first}"), 3)  # The others count as 10.

    def test_a_series_goes_with_its_object(self):
        self.start(pod("one"))
        self.cluster.publish_metric("queue", 1, object="pod/one")
        published = "skiff.dev/published-metric"
        self.assertEqual(len(self.cluster.list("configmaps", labels=published)), 1)
        self.cluster.delete("pod", "one")
        self.cluster.advance(60)
        self.assertEqual(self.cluster.list("configmaps", labels=published), [])

    def test_a_failing_metric_allows_only_scaling_up(self):
        self.start(workload(2), autoscaler(external(name="absent"), external(), behavior=NO_WINDOW))
        self.assertEqual(self.publish(40), 4)
        self.assertEqual(self.publish(0), 4)
        self.assertEqual(self.condition("ScalingActive")["status"], "False")

    def test_bad_input_is_rejected(self):
        for error, text, arguments in (
                (skiff.InvalidError, "name", {"name": "a/b"}),
                (skiff.InvalidError, "value", {"value": math.nan}),
                (skiff.InvalidError, "value", {"value": 1e16}),
                (skiff.InvalidError, "labels", {"labels": {"a": 1}}),
                (skiff.InvalidError, "labels", {"labels": {"a b": "c"}}),
                (skiff.InvalidError, "KIND/NAME", {"object": "web"}),
                (skiff.InvalidError, "not in a namespace", {"object": "node/node-0"}),
                (skiff.NotFoundError, "absent", {"object": "deployment/absent"}),
                (skiff.NotFoundError, "absent", {"namespace": "absent"})):
            with self.subTest(arguments), self.assertRaisesRegex(error, text):
                self.cluster.publish_metric(**{"name": "queue", "value": 1, **arguments})


class ResourceMetricTest(AutoscalerCase):
    def test_cpu_utilization(self):
        self.start(workload(2, annotations={CPU: "75m"}), autoscaler(cpu(), behavior=NO_WINDOW))
        self.assertEqual(self.replicas(), 3)
        current = self.cluster.get(HPA, "web")["status"]["currentMetrics"][0]["resource"]["current"]
        self.assertEqual(current, {"averageUtilization": 75, "averageValue": "75m"})
        for name in self.pod_names():
            self.annotate(name, CPU, "0")
        self.assertEqual(self.after(16), 1)

    def test_one_container_and_an_average_value(self):
        self.start(
            workload(containers={"main": {}, "proxy": {}}, annotations={
                "fake.skiff.dev/memory-usage": "1Gi", "fake.skiff.dev/memory-usage.main": "30Mi"}),
            autoscaler({"type": "ContainerResource", "containerResource": {
                "name": "memory", "container": "main", "target": average("10Mi")}}))
        self.assertEqual(self.replicas(), 3)

    def test_the_start_up_spike_of_an_unready_pod_is_ignored(self):
        probed = workload(2, annotations={CPU: "50m"})
        probed["spec"]["template"]["spec"]["containers"][0]["readinessProbe"] = {
            "tcpSocket": {"port": 80}}
        self.start(probed)
        self.annotate(self.pod_names()[0], "fake.skiff.dev/fail", "readiness")
        self.annotate(self.pod_names()[0], CPU, "4")
        self.cluster.advance(40)
        self.start(autoscaler(cpu()))
        self.assertEqual(self.after(16), 2)

    def test_a_finished_pod_is_skipped_and_a_missing_request_is_named(self):
        finished, running = pod("test", run_seconds=0), pod("stray")
        for one in (finished, running):
            one["metadata"]["labels"] = {"app": "web"}
        self.start(workload(annotations={CPU: "100m"}), finished)
        self.cluster.advance(1)
        self.start(autoscaler(cpu(), maxReplicas=2))
        self.assertEqual(self.replicas(), 2)
        self.start(running)
        self.cluster.advance(16)
        self.assertIn("missing request for cpu in container work of Pod stray",
                      self.condition("ScalingActive")["message"])


class TargetTest(AutoscalerCase):
    def test_built_in_kinds_and_a_target_that_comes_later(self):
        self.cluster.publish_metric("queue", 30)
        for target in (("v1", "ReplicationController"), ("apps/v1", "StatefulSet")):
            self.start(autoscaler(external(), target=target))
            self.assertEqual(self.condition("AbleToScale")["reason"], "FailedGetScale")
            self.start(workload(kind=target[1]))
            self.assertEqual(self.replicas(target[1]), 3)
            self.cluster.delete(HPA, "web")

    def test_a_custom_resource(self):
        self.start({
            "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
            "metadata": {"name": "pools.example.com"},
            "spec": {"group": "example.com", "scope": "Namespaced",
                     "names": {"plural": "pools", "kind": "Pool"},
                     "versions": [{
                         "name": "v1", "served": True, "storage": True,
                         "schema": {"openAPIV3Schema": {
                             "type": "object", "x-kubernetes-preserve-unknown-fields": True}},
                         "subresources": {"scale": {
                             "specReplicasPath": ".spec.replicas",
                             "statusReplicasPath": ".status.replicas",
                             "labelSelectorPath": ".spec.selector"}}}]}},
            {"apiVersion": "example.com/v1", "kind": "Pool", "metadata": {"name": "web"},
             "spec": {"replicas": 1, "selector": "app=web"}},
            autoscaler(external(), target=("example.com/v1", "Pool")))
        self.assertEqual(self.publish(30, kind="pools"), 3)

    def test_bounds_hold_without_metrics_and_zero_disables(self):
        self.start(workload(9), autoscaler(external(), minReplicas=2, maxReplicas=3))
        self.assertEqual(self.replicas(), 3)
        self.cluster.scale("deployment", "web", 0)
        self.assertEqual(self.publish(50), 0)
        self.assertEqual(self.condition("ScalingActive")["reason"], "ScalingDisabled")

    def test_a_workload_scales_to_zero_and_back_unless_a_user_paused_it(self):
        self.start(workload(), autoscaler(external({"type": "Value", "value": "10"}),
                                          minReplicas=0, behavior=NO_WINDOW))
        self.assertEqual(self.cluster.get(HPA, "web")["metadata"]["generation"], 1)
        self.assertEqual(self.publish(0), 0)
        self.assertEqual(self.condition("ScaledToZero")["status"], "True")
        self.assertEqual(self.after(60), 0)
        self.assertEqual(self.publish(10), 1)
        self.assertEqual(self.condition("ScaledToZero")["status"], "False")
        self.cluster.scale("deployment", "web", 0)
        self.assertEqual(self.publish(50), 0)
        self.assertEqual(self.condition("ScalingActive")["reason"], "ScalingDisabled")

    def test_two_autoscalers_of_one_workload_do_not_fight(self):
        self.start(workload(), autoscaler(external()), autoscaler(external(), name="other"))
        self.assertEqual(self.publish(50), 1)
        self.assertEqual(self.condition("ScalingActive")["reason"], "AmbiguousSelector")

    def test_a_rejected_scale_write_is_reported_and_repeated(self):
        self.start(workload(), autoscaler(external()))
        self.cluster.fail_writes(count=1000, kind="deployments", error="Forbidden")
        self.cluster.publish_metric("queue", 30)
        self.assertEqual(self.after(1), 1)
        self.assertEqual(self.condition("AbleToScale")["reason"], "FailedUpdateScale")
        self.cluster.heal_writes()
        self.assertEqual(self.after(16), 3)

    def test_metrics_survive_applying_another_version(self):
        self.start(autoscaler(version="v1", targetCPUUtilizationPercentage=30))
        for manifest, metrics in ((autoscaler(), [cpu(30)]),
                                  (autoscaler(external()), [external()]),
                                  (autoscaler(version="v1"), [external()])):
            self.start(manifest)
            self.assertEqual(self.cluster.get(HPA, "web")["spec"]["metrics"], metrics)

    def test_a_restored_cluster_has_the_saved_value(self):
        self.start(workload(), autoscaler(external(), behavior=NO_WINDOW))
        self.assertEqual(self.publish(20), 2)
        saved = self.cluster.save()
        self.assertEqual(self.publish(40), 4)
        self.cluster.restore(saved)
        self.assertEqual(self.after(60), 2)


class SeveralMembersTest(AutoscalerCase):
    members = 3

    def test_a_new_leader_goes_on_with_the_published_value(self):
        self.start(workload(), autoscaler(external()))
        self.assertEqual(self.publish(60), 4)
        leader = next(i for i, member in enumerate(self.cluster.members()) if member.leader)
        self.cluster.kill_member(leader)
        self.assertEqual(self.after(30), 6)


if __name__ == "__main__":
    unittest.main()
