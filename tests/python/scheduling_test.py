"""Gangs, bin-packing and the program's own schedulers. Simulated nodes have 4 CPUs."""
import collections
import logging
import pathlib
import subprocess
import sys
import threading
import unittest

import skiff
from simulated import SOON, job
from skiff import Cluster, errors

NAME = "pod-group.scheduling.sigs.k8s.io/name"
SIZE = "pod-group.scheduling.sigs.k8s.io/min-available"


def pod(name, cpu="3", labels=None, annotations=None, **spec):
    container = {"name": "work", "image": "x:v1", "resources": {"requests": {"cpu": cpu}}}
    return {"apiVersion": "v1", "kind": "Pod",
            "metadata": {"name": name, "labels": labels or {}, "annotations": annotations or {}},
            "spec": {"containers": [container], **spec}}


def member(name, size, **options):
    return pod(name, labels={NAME: name.split("-")[0], SIZE: str(size)}, **options)


def definition(group, version):
    schema = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    return {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
            "metadata": {"name": f"podgroups.{group}",
                         "annotations": {"api-approved.kubernetes.io": "unapproved, a test"}},
            "spec": {"group": group, "scope": "Namespaced",
                     "names": {"kind": "PodGroup", "plural": "podgroups"},
                     "versions": [{"name": version, "served": True, "storage": True,
                                   "schema": {"openAPIV3Schema": schema}}]}}


class SchedulingTest(unittest.TestCase):
    def open(self, nodes=3, clock="virtual", **options):
        self.cluster = Cluster(runtime="fake", clock=clock, nodes=nodes, **options)
        self.addCleanup(self.cluster.close)

    def create(self, *objects):
        for each in objects:
            self.cluster.create(each)
        self.cluster.settle()

    def delete(self, *names):
        for name in names:
            self.cluster.delete("pods", name, grace=0)
        self.cluster.settle()

    def bound(self):
        return {each["metadata"]["name"]: each["spec"]["nodeName"]
                for each in self.cluster.list("pods", "default") if "nodeName" in each["spec"]}

    def reason(self, name):
        return self.cluster.get("pods", name)["status"]["conditions"][0]["message"]


class GangTest(SchedulingTest):
    def test_a_gang_waits_for_its_last_member(self):
        self.open()
        self.create(member("a-0", 3), member("a-1", 3))
        self.assertEqual(self.bound(), {})
        self.assertEqual(self.reason("a-0"),
                         "pod group default/a is waiting: fewer than its 3 pods exist.")
        self.create(member("a-2", 3))
        self.assertEqual(len(set(self.bound().values())), 3)

    def test_a_gang_that_does_not_fit_holds_nothing(self):
        self.open()
        self.create(pod("other"), *(member(f"a-{i}", 3) for i in range(3)))
        self.assertEqual(list(self.bound()), ["other"])
        for i in range(3):
            self.assertIn("3 pods must be placed together, but only 2 fit; pod a-2: 0/3 nodes are "
                          "available: 3 Insufficient cpu.", self.reason(f"a-{i}"))
        self.create(pod("later"))
        self.assertIn("later", self.bound())
        self.delete("other", "later")
        self.assertEqual(sorted(self.bound()), ["a-0", "a-1", "a-2"])

    def test_two_gangs_that_arrive_interleaved_run_one_after_the_other(self):
        self.open(nodes=4)
        self.create(*(member(f"{gang}-{i}", 3) for i in range(3) for gang in "ab"))
        self.assertEqual(sorted(self.bound()), ["a-0", "a-1", "a-2"])
        self.delete("a-0")
        self.assertEqual(sorted(self.bound()), ["a-1", "a-2"])
        self.delete("a-1", "a-2")
        self.assertEqual(sorted(self.bound()), ["b-0", "b-1", "b-2"])

    def test_members_beyond_the_minimum_and_replacements_are_placed_alone(self):
        self.open()
        self.create(*(member(f"a-{i}", 2) for i in range(4)))
        self.assertEqual(sorted(self.bound()), ["a-0", "a-1", "a-2"])
        self.delete("a-0", "a-1")
        self.assertEqual(sorted(self.bound()), ["a-2", "a-3"])

    def test_small_members_leave_room_for_a_large_one(self):
        self.open(nodes=2)
        self.create(member("a-0", 3, cpu="1"), member("a-1", 3, cpu="1"), member("a-2", 3, cpu="4"))
        self.assertEqual(len(self.bound()), 3)

    def test_members_may_have_affinity_to_a_younger_member(self):
        self.open(nodes=2)
        term = {"labelSelector": {"matchLabels": {"app": "lead"}},
                "topologyKey": "kubernetes.io/hostname"}
        near = {"podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
        lead = member("a-2", 3, cpu="1")
        lead["metadata"]["labels"]["app"] = "lead"
        self.create(*(member(f"a-{i}", 3, cpu="1", affinity=near) for i in range(2)), lead)
        self.assertEqual((len(self.bound()), len(set(self.bound().values()))), (3, 1))

    def test_a_failed_binding_binds_no_member(self):
        self.open()
        self.create(pod("other", cpu="4"), *(member(f"a-{i}", 3) for i in range(3)))
        self.cluster.fail_writes(count=1000, kind="pods", name="a-1")
        self.cluster.delete("pods", "other", grace=0)
        self.cluster.advance(5)
        self.assertEqual(self.bound(), {})
        self.cluster.heal_writes()
        self.cluster.advance(30)
        self.assertEqual(len(self.bound()), 3)

    def test_the_size_comes_from_either_pod_group_kind(self):
        for group, version, metadata in (
                ("scheduling.x-k8s.io", "v1alpha1",
                 {"labels": {"scheduling.x-k8s.io/pod-group": "g"}}),
                ("scheduling.volcano.sh", "v1beta1",
                 {"annotations": {"scheduling.k8s.io/group-name": "g"}})):
            with self.subTest(group):
                self.open()
                self.create(definition(group, version))
                self.create(pod("a", **metadata), pod("b", **metadata))
                self.assertIn("its PodGroup does not exist", self.reason("b"))
                pod_group = {"apiVersion": f"{group}/{version}", "kind": "PodGroup",
                             "metadata": {"name": "g"}, "spec": {"minMember": 3}}
                self.create(pod_group)
                self.assertIn("fewer than its 3 pods exist", self.reason("b"))
                self.cluster.update({**self.cluster.get(f"podgroups.{group}", "g"),
                                     "spec": {"minMember": 2}})
                self.cluster.settle()
                self.assertEqual(len(self.bound()), 2)

    def test_a_missing_or_invalid_size_is_reported(self):
        self.open()
        self.create(pod("a", labels={"scheduling.x-k8s.io/pod-group": "g"}), member("b", "many"))
        self.assertEqual(list(self.bound()), ["a"])
        events = self.cluster.list("events", "default", fields="reason=PodGroupIgnored")
        self.assertEqual([event["involvedObject"]["name"] for event in events], ["a"])
        self.assertIn('min-available is "many", which is not a positive integer', self.reason("b"))

    def test_the_last_pod_of_a_job_counts_those_that_succeeded(self):
        self.open()
        manifest = job("train", run_seconds=10)
        manifest["spec"].update(parallelism=3, completions=4)
        annotations = manifest["spec"]["template"]["metadata"]["annotations"]
        annotations["scheduling.volcano.sh/group-min-member"] = "3"
        self.create(manifest)
        self.cluster.advance(60)
        self.assertEqual(self.cluster.get("jobs", "train")["status"]["succeeded"], 4)

    def test_a_gang_with_claims_gets_its_volumes(self):
        self.open()
        for i in range(2):
            self.create({"apiVersion": "v1", "kind": "PersistentVolumeClaim",
                         "metadata": {"name": f"data-{i}"},
                         "spec": {"accessModes": ["ReadWriteOnce"],
                                  "resources": {"requests": {"storage": "1Gi"}}}})
        self.create(member("a-launcher", 3), *(
            member(f"a-{i}", 3,
                   volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": f"data-{i}"}}])
            for i in range(2)))
        self.assertEqual(len(set(self.bound().values())), 3)


class StrategyTest(SchedulingTest):
    def pods_per_node(self, **spec):
        self.create(*(pod(f"p-{i}", cpu="1", **spec) for i in range(6)))
        return sorted(collections.Counter(self.bound().values()).values())

    def test_the_scheduler_name_overrides_the_clusters_strategy(self):
        for strategy, name, expected in ((None, "default-scheduler", [2, 2, 2]),
                                         (None, "skiff-binpack", [2, 4]),
                                         ("binpack", "default-scheduler", [2, 4]),
                                         ("binpack", "skiff-spread", [2, 2, 2])):
            with self.subTest(strategy=strategy, name=name):
                self.open(scheduling_strategy=strategy)
                self.assertEqual(self.pods_per_node(schedulerName=name), expected)

    def test_an_unknown_strategy_is_rejected(self):
        with self.assertRaisesRegex(errors.InvalidError, '"tight" is not one of spread, binpack'):
            self.open(scheduling_strategy="tight")


class CustomSchedulerTest(SchedulingTest):
    def open_with(self, decide, **options):
        self.open(schedulers=[skiff.Scheduler("mine", decide)], **options)

    def test_the_offer_has_free_resources_and_only_feasible_nodes(self):
        seen = []

        def decide(offer):
            seen.append((offer.pods[0].requests,
                         {node.name: node.free["cpu"] for node in offer.pods[0].nodes}))
            offer.accept(offer.pods[0], min(offer.nodes, key=lambda node: node.free["cpu"]))

        self.open_with(decide)
        self.create(pod("full", cpu="4", nodeName="node-0"), pod("half", "2", nodeName="node-1"))
        self.create(pod("a", cpu="1", schedulerName="mine"),
                    pod("huge", cpu="9", schedulerName="mine"), pod("b", schedulerName="other"))
        self.assertEqual(seen, [({"cpu": 1000}, {"node-1": 2000, "node-2": 4000})])
        self.assertEqual(self.bound(), {"full": "node-0", "half": "node-1", "a": "node-1"})
        self.assertEqual(self.reason("huge"), "0/3 nodes are available: 3 Insufficient cpu.")

    def test_declined_pods_are_offered_again_with_a_new_pod(self):
        def pairs(offer):
            if len(offer.pods) < 2:
                return offer.decline("waiting for a partner")
            for each, node in zip(offer.pods, offer.nodes):
                offer.accept(each, node)

        self.open_with(pairs)
        self.create(pod("a", schedulerName="mine"))
        self.assertEqual(self.reason("a"),
                         'scheduler "mine" declined the offered nodes: waiting for a partner')
        self.create(pod("b", schedulerName="mine"))
        self.assertEqual(self.bound(), {"a": "node-0", "b": "node-1"})

    def test_retry_after_repeats_the_offer(self):
        offers = []

        def decide(offer):
            offers.append(offer)
            offer.decline(retry_after=20)

        self.open_with(decide)
        self.create(pod("a", schedulerName="mine"))
        self.cluster.advance(70)
        self.assertEqual(len(offers), 4)
        with self.assertRaisesRegex(ValueError, "only during"):
            offers[0].decline()

    def test_an_assignment_that_overcommits_a_node_is_not_bound(self):
        def same_node(offer):
            for each in offer.pods:
                offer.accept(each, offer.nodes[0])

        self.open_with(same_node, members=3)
        self.cluster.apply([pod(f"p-{i}", schedulerName="mine") for i in range(4)])
        self.cluster.settle()
        self.assertEqual(sorted(self.bound().values()), ["node-0", "node-1", "node-2"])

    def test_a_callback_that_raises_binds_nothing_and_is_retried(self):
        broken = [True]

        def decide(offer):
            offer.accept(offer.pods[0], offer.nodes[0])
            if broken:
                self.cluster.list("pods")

        self.open_with(decide)
        with self.assertLogs("skiff", logging.WARNING):
            self.cluster.create(pod("a", schedulerName="mine"))
            self.cluster.advance(0.5)
        self.assertEqual(self.reason("a"),
                         'scheduler "mine" failed: a callback of the cluster must not call it')
        broken.clear()
        self.cluster.advance(2)
        self.assertEqual(self.bound(), {"a": "node-0"})

    def test_a_blocked_callback_does_not_delay_other_pods(self):
        entered, release = threading.Event(), threading.Event()

        def decide(offer):
            entered.set()
            release.wait(SOON)
            offer.accept(offer.pods[0], offer.nodes[0])

        self.open_with(decide, clock="real", nodes=1)
        self.addCleanup(release.set)
        self.cluster.create(pod("slow", cpu="1m", schedulerName="mine"))
        self.assertTrue(entered.wait(SOON))
        self.cluster.create(pod("fast", cpu="1m"))
        self.cluster.wait("pods", "fast", "condition=PodScheduled", timeout=SOON)
        self.assertNotIn("slow", self.bound())
        release.set()
        self.cluster.wait("pods", "slow", "condition=PodScheduled", timeout=SOON)

    def test_bad_names_are_rejected(self):
        for names in (["default-scheduler"], ["a", "a"], [""], ["Mine"]):
            with self.assertRaisesRegex(errors.InvalidError, f'scheduler "{names[0]}"'):
                self.open(schedulers=[skiff.Scheduler(name, print) for name in names])

    def test_the_example(self):
        example = pathlib.Path(__file__).parents[2] / "examples/data_locality_scheduler.py"
        output = subprocess.run([sys.executable, "-B", example], check=True, text=True,
                                stdout=subprocess.PIPE).stdout
        self.assertEqual(output.splitlines(), [
            "a-1: node-0", "a-2: node-1", "b-1: node-2",
            ('b-2: scheduler "data-locality" declined the offered nodes: no node with the '
             "shard has enough CPU")])


if __name__ == "__main__":
    unittest.main()
