"""Queued Jobs: applying them again, what their pods really request, and why they wait."""
import json
import subprocess
import unittest

import skiff
import support


def job(name, suspend=True, **pod):
    return {"apiVersion": "batch/v1", "kind": "Job",
            "metadata": {"name": name, "labels": {"skiff.dev/queue": "q"}},
            "spec": {"suspend": suspend, "template": {"spec": {
                "restartPolicy": "Never", "containers": [{"name": "c", "image": "app"}], **pod}}}}


def default_cpu(amount):
    return {"apiVersion": "v1", "kind": "LimitRange", "metadata": {"name": "defaults"},
            "spec": {"limits": [{"type": "Container", "defaultRequest": {"cpu": amount}}]}}


HEAVY = {"apiVersion": "node.k8s.io/v1", "kind": "RuntimeClass", "metadata": {"name": "heavy"},
         "handler": "fake", "overhead": {"podFixed": {"cpu": "1"}}}
SIDECAR_POLICY = """
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: sidecar}
spec:
  reinvocationPolicy: Never
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  mutations:
  - patchType: ApplyConfiguration
    applyConfiguration:
      expression: >
        Object{spec: Object.spec{containers: [Object.spec.containers{name: "proxy", image: "proxy",
          resources: Object.spec.containers.resources{requests: {"cpu": "1"}}}]}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: {name: sidecar}
spec: {policyName: sidecar}
"""


class QueueCase(unittest.TestCase):
    def open(self, *data_dir, **options):
        self.cluster = self.enterContext(
            skiff.Cluster(*data_dir, runtime="fake", nodes=0, clock="virtual", seed=1, **options))

    def admitted(self):
        self.cluster.advance(1)
        return [one["metadata"]["name"] for one in self.cluster.list("jobs")
                if not one["spec"]["suspend"]]


class ClientTest(QueueCase):
    def setUp(self):
        self.open(listen="127.0.0.1:0")
        self.remote = self.enterContext(skiff.connect(self.cluster.kubeconfig))
        self.cache = support.temporary_directory(self.addCleanup)
        (self.cache / "config").write_text(self.cluster.kubeconfig)

    def command(self, *words):
        return lambda manifest: subprocess.run(
            [*words, "--kubeconfig", self.cache / "config", "-f", "-"], check=True,
            input=json.dumps(manifest).encode(), stdout=subprocess.DEVNULL)

    def kubectl(self, *words):
        return self.command("kubectl", *words, "--validate=false", "--cache-dir", self.cache)

    def ways_to_apply(self):
        return {"library": self.cluster.apply, "connect": self.remote.apply,
                "skiff": self.command(support.SKIFF, "apply"), "client": self.kubectl("apply"),
                "server": self.kubectl("apply", "--server-side")}

    def state(self, name):
        self.assertIn(name, self.admitted())
        (pod,) = self.cluster.list("pods", labels=f"job-name={name}")
        return pod["metadata"]["uid"], self.cluster.get("job", name)["metadata"]["generation"]

    def test_applying_again_leaves_the_job_running(self):
        self.cluster.queue("q", max_running=9)
        for name, apply in self.ways_to_apply().items():
            with self.subTest(name):
                manifest = job(name)
                apply(manifest)
                before = self.state(name)
                apply(manifest)
                manifest["metadata"]["labels"]["team"] = "a"
                apply(manifest)
                self.assertEqual(self.state(name), before)
                self.assertEqual(self.cluster.get("job", name)["metadata"]["labels"]["team"], "a")

    def test_replacing_leaves_the_job_running(self):
        self.cluster.apply(default_cpu("1"))
        queue = self.cluster.queue("q", cpu=1)
        manifest = job("a")
        manifest["spec"].update(manualSelector=True, selector={"matchLabels": {"job-name": "a"}})
        manifest["spec"]["template"]["metadata"] = {"labels": {"job-name": "a"}}
        self.cluster.create(manifest)
        before = self.state("a")
        for write in self.kubectl("replace"), self.cluster.update, self.cluster.apply:
            write(manifest)
            self.assertEqual((self.state("a"), queue.status().used), (before, {"cpu": "1"}))

    def test_a_deliberate_suspension_works(self):
        self.cluster.queue("q", max_running=3)
        for name in "abc":
            self.cluster.apply(job(name))
        self.assertEqual(self.admitted(), ["a", "b", "c"])
        self.cluster.queue("q", max_running=0)
        self.remote.patch("job", "a", {"spec": {"suspend": True}})
        edited = self.cluster.get("job", "b")
        edited["spec"]["suspend"] = True
        self.cluster.update(edited)
        self.remote.apply({**job("c"), "spec": {"suspend": True}})
        for name, apply in self.ways_to_apply().items():
            apply(job(name, suspend=False))
            apply(job(name))
        self.assertEqual(self.admitted(), [])

    def test_a_patch_by_helm_suspends_only_a_job_that_helm_had_not_suspended(self):
        self.cluster.queue("q", max_running=2)
        jobs = {"apiVersion": "v1", "kind": "List", "items": [job("a"), job("b", suspend=False)]}
        self.kubectl("create", "--field-manager=helm")(jobs)
        self.assertEqual(self.admitted(), ["a", "b"])
        self.cluster.queue("q", max_running=0)
        self.command("kubectl", "patch", "--field-manager=helm", "--cache-dir", self.cache,
                     "-p", '{"spec": {"suspend": true}}')(jobs)
        self.assertEqual(self.admitted(), ["a"])

    def test_a_timeout_names_the_queue_and_the_cause(self):
        self.cluster.apply(default_cpu("2"))
        self.cluster.apply([job("a"), job("b")])
        for limits, cause in (({}, "does not exist"), ({"max_running": 0}, "paused"),
                              ({"cpu": 1}, "never fit: it requests cpu 2"),
                              ({"cpu": 3}, "position 1 of 1 .* 2 of 3 in use"),
                              ({"max_running": 1}, "1 running of at most 1")):
            self.cluster.queue("q", **limits)
            self.cluster.advance(1)
            for client in self.cluster, self.remote:
                with self.assertRaisesRegex(TimeoutError, f'waits in queue "q": .*{cause}'):
                    client.job("b").wait(0.01)


class RequestsTest(QueueCase):
    def test_what_admission_adds_is_counted(self):
        full = {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "none"},
                "spec": {"hard": {"pods": "0"}}}
        for setting, pod in ((default_cpu("1"), {}), ([default_cpu("1"), full], {}),
                             (HEAVY, {"runtimeClassName": "heavy"}), (SIDECAR_POLICY, {}),
                             (HEAVY, {"resources": {"limits": {"cpu": "1"}}})):
            with self.subTest(setting):
                self.open()
                self.cluster.apply([job(name, **pod) for name in "abc"])
                self.cluster.apply(setting)
                queue = self.cluster.queue("q", cpu=2)
                self.assertEqual((self.admitted(), queue.status().used), (["a", "b"], {"cpu": "2"}))

    def test_new_defaults_change_only_the_waiting_jobs_also_after_a_restart(self):
        directory = support.temporary_directory(self.addCleanup)
        self.open(directory)
        self.cluster.queue("q", cpu=4)
        self.cluster.apply([default_cpu("5"), job("a"), job("b"), job("c")])
        self.assertEqual(self.admitted(), [])
        self.cluster.apply(default_cpu("3"))
        self.assertEqual(self.admitted(), ["a"])
        self.cluster.close(stop_pods=False)
        self.open(directory)
        self.cluster.apply(default_cpu("1"))
        self.assertEqual(self.admitted(), ["a", "b"])

    def test_a_running_job_counts_by_its_pods(self):
        self.open()
        queue = self.cluster.queue("q", max_running=5)
        self.cluster.apply([default_cpu("1"), job("a", suspend=False)])
        self.cluster.patch("job", "a", {"spec": {"parallelism": 3}})
        self.cluster.advance(1)
        self.assertEqual(queue.status().used, {"cpu": "1"})  # It has one completion.
        wide = job("b")
        wide["spec"]["parallelism"] = 1
        self.cluster.apply(wide)
        self.cluster.advance(1)
        self.cluster.patch("job", "b", {"spec": {"parallelism": 3}})
        self.cluster.advance(1)
        self.assertEqual(queue.status().used, {"cpu": "4"})

    def test_a_job_whose_pod_cannot_be_measured_waits_and_blocks_no_other(self):
        self.open()
        self.cluster.queue("q", cpu=2)
        self.cluster.apply([job("a", serviceAccountName="later"), job("b")])
        self.assertEqual(self.admitted(), ["b"])
        with self.assertRaisesRegex(TimeoutError, "cannot be created: .*later"):
            self.cluster.job("a").wait(0.01)
        self.cluster.apply("{apiVersion: v1, kind: ServiceAccount, metadata: {name: later}}")
        self.cluster.advance(10)
        self.assertEqual(self.admitted(), ["a", "b"])

    def test_a_backlog_larger_than_one_batch_stays_within_the_limit(self):
        self.open()
        self.cluster.apply([default_cpu("1"), *(job(f"j{i:03}") for i in range(150))])
        self.cluster.queue("q", cpu=70)
        self.assertEqual(self.admitted(), [f"j{i:03}" for i in range(70)])


if __name__ == "__main__":
    support.require("kubectl")
    support.main()
