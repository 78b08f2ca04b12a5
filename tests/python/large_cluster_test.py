"""What keeps a large cluster cheap: lightweight nodes, routed watches and the limit on Events."""
import unittest

import skiff
from simulated import SOON, ClusterTest, config_map, pod


def bound_pod(name, node, namespace="default"):
    manifest = pod(name)
    manifest["metadata"]["namespace"] = namespace
    manifest["spec"]["nodeName"] = node
    return manifest


def deployment(replicas):
    labels = {"app": "many"}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "many"},
            "spec": {"replicas": replicas, "selector": {"matchLabels": labels}, "template": {
                "metadata": {"labels": labels},
                "spec": {"containers": [{"name": "work", "image": "x:v1"}]}}}}


class LightweightNodeTest(unittest.TestCase):
    def test_more_than_a_thousand_nodes_run_pods_and_stay_ready(self):
        with skiff.Cluster(runtime="fake", nodes=1001, lightweight_nodes=True,
                           clock="virtual") as cluster:
            cluster.create(bound_pod("last", "node-1000"))
            cluster.create(bound_pod("broken", "node-1") | {"metadata": {
                "name": "broken", "annotations": {"fake.skiff.dev/start-error": "no such file"}}})
            cluster.advance(60)
            self.assertEqual(cluster.get("pod", "last")["status"]["phase"], "Running")
            self.assertEqual([node for node in cluster.list("nodes") if node["spec"].get("taints")],
                             [])
            self.assertEqual({event["type"] for event in cluster.list("events")
                              if event["source"]["component"] == "kubelet"}, {"Warning"})

    def test_a_burst_of_pods_starts_in_real_time(self):
        with skiff.Cluster(runtime="fake", nodes=3, lightweight_nodes=True) as cluster:
            cluster.create(deployment(250))
            cluster.wait("deployment", "many", "jsonpath={.status.readyReplicas}=250", timeout=SOON)
            cluster.scale("deployment", "many", 0)
            cluster.settle()
            self.assertEqual(cluster.list("pods"), [])

    def test_the_limits_are_explained(self):
        for options, words in (
                ({"nodes": 1001}, "lightweight_nodes allows 50000"),
                ({"nodes": 50001, "lightweight_nodes": True}, "not from 0 to 50000"),
                ({"runtime": "process", "lightweight_nodes": True}, "choose the runtime fake")):
            with self.assertRaisesRegex(skiff.InvalidError, words):
                skiff.Cluster(**{"runtime": "fake", **options})


class RoutedWatchTest(ClusterTest):
    nodes = 0

    def take(self, watch, count):
        events = [watch.next(SOON) for _ in range(count)]
        return [(event.type, event.object["metadata"]["name"]) for event in events]

    def test_a_watch_by_node_sees_the_pods_of_that_node_alone(self):
        self.cluster.create(bound_pod("before", "n1"))
        self.cluster.create(bound_pod("elsewhere", "n10"))
        with self.cluster.watch("pods", fields="spec.nodeName=n1") as watch:
            self.assertEqual(self.take(watch, 1), [("ADDED", "before")])
            self.cluster.create(pod("unbound"))
            self.cluster.create(bound_pod("other", "n"))
            self.cluster.create(bound_pod("system", "n1", "kube-system"))
            self.cluster.delete("pod", "before", grace=0)
            seen = self.take(watch, 2)
            self.assertEqual(seen[0], ("ADDED", "system"))
            if seen[1] == ("MODIFIED", "before"):
                seen += self.take(watch, 1)
            self.assertEqual(seen[-1], ("DELETED", "before"))
        with self.cluster.watch("pods", fields="spec.nodeName=n1") as watch:
            self.cluster.create(bound_pod("zebra", "n1"))
            self.assertEqual(sorted(self.take(watch, 2)), [("ADDED", "system"), ("ADDED", "zebra")])

    def test_a_watch_by_name_ignores_longer_names(self):
        self.cluster.create(config_map("ab"))
        with self.cluster.watch("cm", "default", fields="metadata.name=a") as watch:
            self.cluster.create(config_map("abc"))
            self.cluster.create(config_map("a"))
            self.assertEqual(self.take(watch, 1), [("ADDED", "a")])


class SilentLogTest(ClusterTest):
    def test_the_log_of_a_simulated_pod_without_output_can_be_read_and_followed(self):
        self.cluster.create(pod("silent", run_seconds=0.5))
        self.assertEqual(list(self.cluster.follow_logs("silent")), [])
        self.assertEqual(self.cluster.logs("silent"), b"")


class EventLimitTest(unittest.TestCase):
    def test_the_oldest_routine_events_are_deleted(self):
        with skiff.Cluster(runtime="fake", nodes=35, clock="virtual") as cluster:
            cluster.create({"apiVersion": "v1", "kind": "Event", "metadata": {"name": "mine"},
                            "type": "Normal", "involvedObject": {"namespace": "default"}})
            cluster.create(pod("broken", start_error="no such file"))
            cluster.create(pod("first"))
            cluster.settle()
            self.assertTrue(cluster.list("events", fields="involvedObject.name=first"))
            cluster.create(deployment(3500))
            cluster.settle()
            cluster.create(pod("last"))
            cluster.settle()
            events = cluster.list("events")
            about = {(event["involvedObject"].get("name"), event["type"]) for event in events}
            self.assertLessEqual({(None, "Normal"), ("broken", "Warning"), ("last", "Normal")},
                                 about)
            self.assertNotIn(("first", "Normal"), about)
            self.assertAlmostEqual(len(events), 10000, delta=300)


if __name__ == "__main__":
    unittest.main()
