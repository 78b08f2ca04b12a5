"""Plans that exceed etcd's request limit are committed in steps. The limit here is 100 kB."""

import unittest

from etcd_members import Etcd
from support import eventually, temporary_directory
from support.machines import PODS, Server

JOBS = "/apis/batch/v1/namespaces/default/jobs"
NODES = "/api/v1/nodes"
COUNT = 12
GANG = {"pod-group.scheduling.sigs.k8s.io/name": "gang",
        "pod-group.scheduling.sigs.k8s.io/min-available": str(COUNT)}


def spec(size=14_000, **more):
    return {"restartPolicy": "Never", "terminationGracePeriodSeconds": 600,
            "containers": [{"name": "main", "image": "app", "args": ["x" * size]}], **more}


def condition(item, kind):
    return next((one for one in item["status"].get("conditions", []) if one["type"] == kind), {})


class LargePlans(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = temporary_directory(cls.addClassCleanup)
        etcd = Etcd(directory, cls.addClassCleanup, flags=["--max-request-bytes=100000"])
        cls.api = Server(directory, "a", cls.addClassCleanup, *etcd.flags).start().api
        # Its grace period passes while the other cases run.
        cls.add_node("silent")
        cls.add_pods("silent", nodeName="silent")

    @classmethod
    def add_node(cls, name):
        cls.api.call("POST", NODES, {"metadata": {"name": name}, "status": {
            "allocatable": {"pods": "110", "cpu": str(COUNT)},
            "conditions": [{"type": "Ready", "status": "True"}]}})

    @classmethod
    def add_pods(cls, group, **more):
        for number in range(COUNT):
            name = f"{group}-{number}"
            cls.api.call("POST", PODS, {"metadata": {"name": name, "labels": {"group": group}},
                                        "spec": spec(**more)})
            cls.api.call("PATCH", f"{PODS}/{name}/status", {"status": {
                "phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}})

    def pods(self, selector):
        return self.api.get(f"{PODS}?labelSelector={selector}")["items"]

    def deleted(self, group):
        return sum("deletionTimestamp" in pod["metadata"] for pod in self.pods(f"group={group}"))

    def start_job(self, name, count, size):
        self.api.call("POST", JOBS, {"metadata": {"name": name}, "spec": {
            "parallelism": count, "completions": count,
            "template": {"spec": spec(size, schedulerName="none")}}})
        eventually(lambda: self.api.get(f"{JOBS}/{name}")["status"].get("active"), count)

    def outcome(self, name, kind):
        eventually(lambda: condition(self.api.get(f"{JOBS}/{name}"), kind))
        status = self.api.get(f"{JOBS}/{name}")["status"]
        self.assertEqual(status["uncountedTerminatedPods"], {})
        return status.get("succeeded", 0), status.get("failed", 0)

    def test_a_job_meets_its_deadline_and_counts_each_pod_once(self):
        self.start_job("late", COUNT, 14_000)
        self.api.call("PATCH", f"{JOBS}/late", {"spec": {"activeDeadlineSeconds": 1}})
        self.assertEqual(self.outcome("late", "Failed"), (0, COUNT))

    def test_a_job_completes_although_it_and_one_pod_exceed_the_limit(self):
        self.start_job("wide", 3, 60_000)
        for pod in self.pods("job-name=wide"):
            self.api.call("PATCH", f"{PODS}/{pod['metadata']['name']}/status",
                          {"status": {"phase": "Succeeded"}})
        self.assertEqual(self.outcome("wide", "Complete"), (3, 0))
        self.assertEqual([pod["metadata"].get("finalizers") for pod in self.pods("job-name=wide")],
                         [None] * 3)

    def test_a_collection_is_deleted(self):
        self.add_node("swept")
        self.add_pods("swept", nodeName="swept")
        self.api.call("DELETE", f"{PODS}?labelSelector=group=swept")
        self.assertEqual(self.deleted("swept"), COUNT)

    def test_a_gang_is_bound(self):
        self.add_node("gang")
        self.api.call("PATCH", f"{NODES}/gang", {"metadata": {"labels": {"for": "gang"}}})
        for number in range(COUNT):
            self.api.call("POST", PODS, {
                "metadata": {"name": f"gang-{number}", "labels": {"group": "gang", **GANG}},
                "spec": spec(nodeSelector={"for": "gang"})})
        eventually(lambda: sum("nodeName" in pod["spec"] for pod in self.pods("group=gang")), COUNT)

    def test_a_taint_evicts_every_pod_with_its_reason(self):
        self.add_node("tainted")
        self.add_pods("tainted", nodeName="tainted")
        self.api.call("PATCH", f"{NODES}/tainted",
                      {"spec": {"taints": [{"key": "gone", "effect": "NoExecute"}]}})
        eventually(lambda: self.deleted("tainted"), COUNT)
        self.assertEqual({condition(pod, "DisruptionTarget").get("reason")
                          for pod in self.pods("group=tainted")}, {"DeletionByTaintManager"})

    def test_the_pods_of_a_silent_node_are_not_ready(self):
        eventually(lambda: condition(self.api.get(f"{NODES}/silent"), "Ready")["status"], "Unknown",
                   patience=120)
        self.assertEqual({condition(pod, "Ready")["status"] for pod in self.pods("group=silent")},
                         {"False"})


if __name__ == "__main__":
    unittest.main()
