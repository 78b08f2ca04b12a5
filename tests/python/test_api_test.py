"""The test control API in process: faults aimed at a controller, and how end states compare."""

import itertools
import time
import unittest
import uuid

import skiff
from skiff import errors


def config_map(data=None, **metadata):
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data or {}}


def secret(**metadata):
    return {"apiVersion": "v1", "kind": "Secret", "metadata": metadata}


def open_cluster(reconcile, clock="virtual"):
    def on_parent(api, _, name):
        for parent in api.list("configmaps", labels="parent", fields=f"metadata.name={name}"):
            reconcile(api, parent)
    controller = skiff.controller("op", "configmaps", labels="parent")(on_parent)
    return skiff.Cluster(runtime="fake", clock=clock, controllers=[controller], test_api=True)


def create_and_change(cluster):
    for size in "12":
        cluster.apply(config_map({"size": size}, name="parent", labels={"parent": ""}))
        cluster.test_request("POST", "/settle")


def explore(reconcile, scenario=create_and_change, clock="virtual", **options):
    with open_cluster(reconcile, clock) as cluster:
        cluster.test_request("POST", "/exploration", {"client": "op", **options})
        while not cluster.test_request("POST", "/exploration/next")["done"]:
            try:
                scenario(cluster)
                error = ""
            except errors.NotFoundError as raised:
                error = str(raised)
            cluster.test_request("POST", "/exploration/finish", {"error": error})
        report = cluster.test_request("GET", "/exploration")
        cluster.test_request("DELETE", "/exploration")
        assert not cluster.list("configmaps", labels="parent")
        return report


def differences(report):
    return {finding["point"]: finding["differences"] for finding in report["findings"]}


def mirror(api, parent):
    api.apply(config_map(parent["data"], name="copy"))
    api.apply(secret(name="second"))


def generate_child(api, parent):
    """Creates a child unless its cache shows one, and notes in the parent that it has run."""
    if not api.list("secrets", labels="child"):
        api.create(secret(generateName="child-", labels={"child": ""}))
    parent["metadata"]["labels"]["parent"] = "seen"
    api.update(parent)


class ExplorationTest(unittest.TestCase):
    def test_a_correct_controller_passes_every_fault(self):
        for clock in ("virtual", "real"):
            report = explore(mirror, clock=clock)
            self.assertTrue(report["passed"] and report["complete"], report["report"])
            self.assertIn(f": {report['points']} same.", report["summary"])

    def test_a_crash_and_a_lost_reply_interrupt_a_sequence_of_writes(self):
        def reconcile(api, _):
            if not api.list("secrets", fields="metadata.name=first"):
                api.create(secret(name="first"))
                api.create(secret(name="second"))
        report = explore(reconcile, replayCommand="replay {}")
        missing = ["secrets default/second: is missing"]
        self.assertEqual(differences(report), {"crash:1": missing, "lost-reply:1": missing})
        self.assertIn("Replay: replay crash:1\n", report["report"])
        self.assertEqual(differences(explore(reconcile, replay="crash:1")), {"crash:1": missing})
        self.assertFalse(explore(reconcile, replay="crash:9")["passed"])
        self.assertTrue(explore(reconcile, ignore=["secrets"])["passed"])

    def test_a_stale_read_duplicates_a_generated_child(self):
        self.assertEqual(differences(explore(generate_child)),
                         {"stale-read:1": ["secrets default/child-*: 2 objects; undisturbed, 1"]})

    def test_a_missed_event_skips_a_state(self):
        def reconcile(api, parent):
            api.apply(secret(name="size-" + parent["data"]["size"]))
        self.assertEqual(differences(explore(reconcile, faults=["missed-event"])),
                         {"missed-event:configmaps:1": ["secrets default/size-1: is missing"]})

    def test_a_scenario_that_checks_held_events_is_inconclusive(self):
        def scenario(cluster):
            for size in "12":
                cluster.apply(config_map({"size": size}, name="parent", labels={"parent": ""}))
                cluster.test_request("POST", "/settle")
                cluster.get("configmap", "copy")
        report = explore(mirror, scenario, faults=["missed-event"])
        self.assertTrue(report["passed"])
        self.assertIn("1 inconclusive", report["summary"])

    def test_generated_names_and_times_are_ignored(self):
        counter = itertools.count()

        def reconcile(api, parent):
            children = api.list("secrets", labels="child") or [
                api.create(secret(generateName="child-", labels={"child": ""}))]
            meta = children[0]["metadata"]
            api.apply(config_map({
                "text": f"{meta['name']} ({meta['uid']}) since {meta['creationTimestamp']}",
                meta["name"]: str(uuid.uuid4()), "at": str(time.time()),
                "counter": str(next(counter)), **parent["data"]}, name="note"))
        report = explore(reconcile, clock="real", faults=["crash", "lost-reply"])
        self.assertTrue(report["passed"], report["report"])
        self.assertEqual([line.partition("between undisturbed runs: ")[2]
                          for line in report["summary"].splitlines()[1:]],
                         ["configmaps default/note: data.counter"])

    def test_the_pods_and_history_of_a_deployment_compare_equal(self):
        def reconcile(api, parent):
            api.apply({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"},
                       "spec": {"type": "NodePort", "selector": {"app": "web"},
                                "ports": [{"port": 80}]}})
            api.apply({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"},
                       "spec": {"replicas": 2, "selector": {"matchLabels": {"app": "web"}},
                                "template": {"metadata": {"labels": {"app": "web"}}, "spec": {
                                    "containers": [{"name": "web",
                                                    "image": "web:" + parent["data"]["size"]}]}}}})
        report = explore(reconcile, clock="real", faults=["crash", "missed-event"])
        self.assertTrue(report["passed"], report["report"])
        self.assertNotIn("Ignored", report["summary"])

    def test_undisturbed_runs_that_disagree_stop_the_exploration(self):
        counter = itertools.count()
        with self.assertRaisesRegex(errors.ConflictError, "end with different objects"):
            explore(lambda api, _: api.create(secret(name=f"own-{next(counter)}")))


class CallbackTest(unittest.TestCase):
    def test_a_controller_sees_its_restart_but_cannot_settle(self):
        seen = []

        def reconcile(api, _):
            with self.assertRaises(errors.InvalidError):
                cluster.test_request("POST", "/settle")
            seen.append(cluster.test_request("GET", "/clients/op")["restarts"])
            api.apply(secret(name="child"))
        with open_cluster(reconcile) as cluster:
            cluster.test_request("POST", "/clients/op/fault", {"point": "crash:1"})
            create_and_change(cluster)
            self.assertEqual(seen, [0, 1, 1])


if __name__ == "__main__":
    unittest.main()
