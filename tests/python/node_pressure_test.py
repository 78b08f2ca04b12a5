"""Node-pressure conditions and evictions."""
import unittest

import skiff
from simulated import pod


def using(name, memory, request=None, priority_class=None):
    made = pod(name, memory_usage=memory)
    if request is not None:
        made["spec"]["containers"][0]["resources"] = {"requests": {"memory": request}}
    if priority_class is not None:
        made["spec"]["priorityClassName"] = priority_class
    return made


class SimulatedPressureTest(unittest.TestCase):
    """A node on a virtual clock has 8 GiB."""

    def open(self, thresholds, *pods):
        self.cluster = skiff.Cluster(runtime="fake", clock="virtual", eviction_hard=thresholds)
        self.addCleanup(self.cluster.close)
        self.cluster.apply([{"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass",
                             "metadata": {"name": "high"}, "value": 1000}, *pods])
        self.cluster.settle()

    def evicted(self):
        return {one["metadata"]["name"] for one in self.cluster.list("pods", "default")
                if one["status"].get("reason") == "Evicted"}

    def pressure(self):
        node = self.cluster.get("node", "node-0")
        return ([one["type"] for one in node["status"]["conditions"]
                 if one["type"] != "Ready" and one["status"] == "True"],
                [taint["key"] for taint in node["spec"].get("taints", [])])

    def test_the_order_is_excess_then_priority_then_usage(self):
        order = [using("far-above-request", "900Mi", "100Mi"), using("best-effort", "300Mi"),
                 using("above-request", "1Gi", "900Mi"), using("high", "2Gi", None, "high"),
                 using("within-request", "1Gi", "1Gi")]
        self.open("memory.available<100%", *order,
                  using("critical", "1Gi", None, "system-cluster-critical"))
        names = [one["metadata"]["name"] for one in order]
        self.cluster.advance(0.5)
        for count in range(1, len(names) + 1):
            self.cluster.advance(2)
            self.assertEqual(self.evicted(), set(names[:count]))
        self.cluster.advance(60)
        self.assertEqual(self.evicted(), set(names))

    def test_eviction_ends_with_the_shortage_and_the_condition_five_minutes_later(self):
        self.open("memory.available<1Gi", using("small", "1Gi"), using("large", "6500Mi"))
        self.cluster.advance(60)
        self.assertEqual(self.evicted(), {"large"})
        status = self.cluster.get("pod", "large")["status"]
        self.assertEqual(status["message"], "The node was low on resource: memory. "
                         "Threshold quantity: 1Gi, available: 668Mi. ")
        self.assertIn(("DisruptionTarget", "TerminationByKubelet"),
                      [(one["type"], one.get("reason")) for one in status["conditions"]])
        self.assertEqual(self.pressure(),
                         (["MemoryPressure"], ["node.kubernetes.io/memory-pressure"]))
        for late in (using("late-best-effort", "0"), using("late-burstable", "0", "1Mi")):
            late["spec"]["nodeName"] = "node-0"
            self.cluster.apply(late)
        self.cluster.advance(250)
        self.assertEqual(self.evicted(), {"large", "late-best-effort"})
        self.assertEqual(self.pressure(), ([], []))

    def test_nothing_is_evicted_by_default(self):
        self.open(None, using("large", "20Gi"))
        self.cluster.advance(600)
        self.assertEqual((self.evicted(), self.pressure()), (set(), ([], [])))

    def test_malformed_thresholds_are_rejected(self):
        for text in ("memory.available>1Gi", "cpu<1", "pid.available<101%", "nodefs.available<-1"):
            with self.subTest(text), self.assertRaisesRegex(skiff.InvalidError, "eviction_hard"):
                skiff.Cluster(runtime="fake", eviction_hard=text)


if __name__ == "__main__":
    unittest.main()
