"""auto_complete and pod_rules, and the addresses and idleness of simulated workloads."""
import ipaddress
import json
import subprocess
import sys
import unittest

import skiff
import support

SIDECAR = {"name": "proxy", "image": "proxy", "restartPolicy": "Always"}


def template(image="app", labels=None, annotations=None, **spec):
    annotations = {f"fake.skiff.dev/{key}": value for key, value in (annotations or {}).items()}
    return {"metadata": {"labels": labels or {}, "annotations": annotations},
            "spec": {"containers": [{"name": "main", "image": image}], **spec}}


def pod(name, *arguments, **options):
    made = template(*arguments, **options)
    made["metadata"]["name"] = name
    return {"apiVersion": "v1", "kind": "Pod", **made}


def job(name, **options):
    return {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": name},
            "spec": {"backoffLimit": 0, "template": template(restartPolicy="Never", **options)}}


def deployment(name, **options):
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name},
            "spec": {"selector": {"matchLabels": {"app": name}},
                     "template": template(labels={"app": name}, **options)}}


class SimulatedTest(unittest.TestCase):
    def write(self, text):
        path = support.temporary_directory(self.addCleanup) / "rules.yaml"
        path.write_text(text)
        return path

    def open(self, *manifests, rules=None, **options):
        if rules is not None:
            options["pod_rules"] = self.write(json.dumps(
                {"rules": [{"match": match, "set": settings} for match, settings in rules]}))
        self.cluster = self.enterContext(
            skiff.Cluster(runtime="fake", clock="virtual", seed=1, **options))
        for manifest in manifests:
            self.cluster.create(manifest)
        self.cluster.advance(5)
        return self.cluster

    def phases(self):
        return {one["metadata"]["name"]: one["status"]["phase"]
                for one in self.cluster.list("pods")}

    def exit_code(self, name):
        [status] = self.cluster.get("pod", name)["status"]["containerStatuses"]
        return status["state"].get("terminated", {}).get("exitCode")


class AutoComplete(SimulatedTest):
    PODS = (pod("init", initContainers=[{"name": "copy", "image": "app"}, SIDECAR]),
            pod("never", restartPolicy="Never", initContainers=[SIDECAR]),
            pod("on-failure", restartPolicy="OnFailure"),
            pod("server"))

    def test_without_the_option_nothing_ends(self):
        self.open(*self.PODS)
        self.assertEqual(self.phases(), {"init": "Pending", "never": "Running",
                                         "on-failure": "Running", "server": "Running"})

    def test_what_is_meant_to_end_ends(self):
        cluster = self.open(*self.PODS, auto_complete=True)
        self.assertEqual(self.phases(), {"init": "Running", "never": "Succeeded",
                                         "on-failure": "Succeeded", "server": "Running"})
        cluster.assert_idle(600)  # Nothing is restarted.

    def test_only_this_option_excuses_a_missing_secret(self):
        web = pod("web")
        web["spec"]["containers"][0]["envFrom"] = [{"secretRef": {"name": "made-by-a-hook"}}]
        self.open(web, rules=[({}, {"output": "hello"})])
        self.assertEqual(self.phases(), {"web": "Pending"})
        self.open(web, auto_complete=True)
        self.assertEqual(self.phases(), {"web": "Running"})

    def test_annotations_come_first(self):
        cluster = self.open(*(pod(name, restartPolicy="Never", annotations=annotations)
                              for name, annotations in {"slow": {"run-seconds": "60"},
                                                        "endless": {"run-seconds.main": "never"},
                                                        "broken": {"exit-code": "3"}}.items()),
                            auto_complete=True)
        self.assertEqual(self.phases(),
                         {"slow": "Running", "endless": "Running", "broken": "Failed"})
        saved = cluster.save()
        for _ in range(2):
            cluster.advance(60)
            self.assertEqual(self.phases(),
                             {"slow": "Succeeded", "endless": "Running", "broken": "Failed"})
            cluster.restore(saved)

    def test_the_pytest_plugin_takes_the_options(self):
        rules = self.write("rules: [{set: {output: ruled}}, {set: {run-seconds: 7200}}]")
        (rules.parent / "test_it.py").write_text(f"""
import pytest

@pytest.fixture(scope="module")
def skiff_options():
    return {{"auto_complete": True, "pod_rules": "rules.yaml", "auto_advance": True}}

@pytest.mark.parametrize("attempt", range(3))
def test_job(skiff_cluster, attempt):
    skiff_cluster.create({job("work")!r})
    assert skiff_cluster.wait_job("work", timeout=60).succeeded
    assert skiff_cluster.logs("job/work") == b"ruled\\n"
""")
        done = subprocess.run([sys.executable, "-B", "-m", "pytest", "-q", "-p",
                               "skiff.pytest_plugin", "-p", "no:cacheprovider", "test_it.py"],
                              capture_output=True, text=True, cwd=rules.parent, check=False)
        self.assertIn("3 passed", done.stdout)


class Rules(SimulatedTest):
    def test_images(self):
        images = {"plain": "host:5000/db", "tag": "host:5000/db:1", "other": "host:5000/dbx:1",
                  "digest": "host:5000/db:1@sha256:" + "0" * 64, "pattern": "a/b/tool:v2.1",
                  "old": "a/b/tool:v1", "host": "registry:5000/x"}
        self.open(*(pod(name, image, restartPolicy="Never") for name, image in images.items()),
                  rules=[({"image": image}, {"run-seconds": 0})
                         for image in ("host:5000/db", "*/tool:v2*", "registry")])
        self.assertEqual({name for name, phase in self.phases().items() if phase == "Succeeded"},
                         {"plain", "tag", "digest", "pattern"})

    def test_owners(self):
        cron_job = {"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": "report"},
                    "spec": {"schedule": "* * * * *", "jobTemplate": {"spec": job("")["spec"]}}}
        owners = ["Deployment/web", "CronJob", "job/back*", "ReplicaSet"]
        cluster = self.open(deployment("web"), deployment("web-two"), job("backup"), job("other-1"),
                            cron_job, pod("alone"),
                            rules=[*(({"owner": one}, {"output": one}) for one in owners),
                                   ({}, {"output": "any"})])
        cluster.advance(60)
        [run] = cluster.get("cronjob", "report")["status"]["active"]
        expected = {"deployment/web": "Deployment/web", "deployment/web-two": "ReplicaSet",
                    "job/backup": "job/back*", "job/" + run["name"]: "CronJob",
                    "job/other-1": "any", "alone": "any"}
        self.assertEqual({name: cluster.logs(name).decode().strip() for name in expected}, expected)

    def test_all_conditions_must_hold_and_the_first_setting_wins(self):
        def named(name, **options):
            return pod(name, restartPolicy="Never", **options)

        self.open(named("both", labels={"a": "1", "b": "true"}), named("one", labels={"a": "1"}),
                  named("none"), named("own", labels={"a": "1"}, annotations={"exit-code": "9"}),
                  named("held", labels={"hold": "yes"}), named("oom", image="big"),
                  auto_complete=True,
                  rules=[({"namespace": "kube-*"}, {"exit-code": 7}),
                         ({"container": "proxy"}, {"exit-code": 8}),
                         ({"labels": {"a": 1, "b": True}, "image": "app"}, {"exit-code": 2}),
                         ({"labels": "a in (1,2)", "container": "m*"}, {"exit-code": 3}),
                         ({"labels": "hold"}, {"run-seconds": "never"}),
                         ({"image": "big"}, {"oom": True})])
        self.assertEqual({name: self.exit_code(name) for name in self.phases()},
                         {"both": 2, "one": 3, "none": 0, "own": 9, "held": None, "oom": 137})

    def test_failures_follow_labels(self):
        web = pod("web")
        web["spec"]["containers"][0]["readinessProbe"] = {"tcpSocket": {"port": 80}}
        cluster = self.open(web, rules=[({"labels": "sick"}, {"fail": "readiness"})])
        for label, ready in (("yes", False), (None, True)):
            cluster.patch("pod", "web", {"metadata": {"labels": {"sick": label}}})
            cluster.advance(45)
            self.assertIs(cluster.get("pod", "web")["status"]["containerStatuses"][0]["ready"],
                          ready)

    def test_usage_drives_an_autoscaler_which_then_is_idle(self):
        web = deployment("web")
        web["spec"]["template"]["spec"]["containers"][0]["resources"] = {"requests": {"cpu": 1}}
        autoscaler = {"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler",
                      "metadata": {"name": "web"},
                      "spec": {"maxReplicas": 3, "scaleTargetRef": {
                          "apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}}}
        cluster = self.open(web, autoscaler, rules=[({"labels": "app=web"}, {"cpu-usage": 1})])
        cluster.advance(7200)
        self.assertEqual(len(self.phases()), 3)
        cluster.assert_idle(600)
        for name in self.phases():
            cluster.patch("pod", name,
                          {"metadata": {"annotations": {"fake.skiff.dev/cpu-usage": "0"}}})
        cluster.settle()
        with self.assertRaisesRegex(skiff.ConflictError, "updated .*horizontalpodautoscalers"):
            cluster.assert_idle(600)

    def test_a_rule_overrides_the_default_of_run(self):
        cluster = self.open(rules=[({"image": "slow"}, {"run-seconds": 3600})])
        for run, slow in ((lambda: cluster.run_job(job("a", image="slow")), True),
                          (lambda: cluster.run_job(job("b")), False),
                          (lambda: cluster.run("slow").wait(), True),
                          (lambda: cluster.run(
                              "slow", annotations={"fake.skiff.dev/run-seconds": "0"}).wait(),
                           False)):
            began = cluster.now
            self.assertTrue(run().succeeded)
            self.assertEqual((cluster.now - began).total_seconds() >= 3600, slow)

    def test_bad_files_are_rejected(self):
        for text, message in {
                "rules: [": "rules.yaml: ",
                "- set: {oom: true}": 'under "rules:"',
                "rule: []": 'unknown field "rule"',
                "rules: {}": "rules must be a list",
                "rules: [{match: {}}]": r"rules\[0\].set must have at least one",
                "rules: [{match: {img: a}}]": 'match has an unknown field "img"',
                "rules: [{match: {image: }}]": "match.image is empty",
                "rules: [{match: {image: [a]}}]": "match.image must be a string",
                "rules: [{match: {owner: Job/}}]": "match.owner must be KIND",
                "rules: [{match: {labels: 'a in'}}]": "match.labels is not a label selector",
                "rules: [{match: {labels: {version: 1.10}}}]": "in quotes",
                "rules: [{set: {runSeconds: 1}}]": 'unknown field "runSeconds"',
                "rules: [{set: {run-seconds: 5m}}]": "set.run-seconds must be a number",
                "rules: [{set: {run-seconds: -1}}]": "set.run-seconds must be a number",
                "rules: [{set: {exit-code: 256}}]": "from 0 to 255",
                "rules: [{set: {oom: 1}}]": "true or false",
                "rules: [{set: {fail: ready}}]": "set.fail must name",
                "rules: [{set: {cpu-usage: much}}]": "must be a quantity",
                "rules: [{set: {output: }}]": "set.output must be a string"}.items():
            with self.subTest(text), self.assertRaisesRegex(skiff.InvalidError, message):
                skiff.Cluster(runtime="fake", pod_rules=self.write(text))
        with self.assertRaisesRegex(skiff.NotFoundError, "pod rules file .*absent"):
            skiff.Cluster(runtime="fake", pod_rules=self.write("").with_name("absent"))
        skiff.Cluster(runtime="fake", pod_rules=self.write("# No rules yet.")).close()


class Addresses(SimulatedTest):
    def test_pods_take_addresses_from_the_cluster_cidr(self):
        for cidr in ("10.77.0.0/16", "192.168.6.0/23"):
            cluster = self.open(pod("a", nodeName="node-0"), pod("b", nodeName="node-1"),
                                nodes=2, cluster_cidr=cidr)
            cluster.restore(cluster.save())
            cluster.restart_node("node-1")
            cluster.create(pod("c", nodeName="node-1"))
            cluster.advance(60)
            subnets = dict(zip(("node-0", "node-1"),
                               ipaddress.ip_network(cidr).subnets(new_prefix=24)))
            for one in cluster.list("pods"):
                node = one["spec"]["nodeName"]
                self.assertIn(ipaddress.ip_address(one["status"]["podIP"]), subnets[node])
                self.assertEqual(cluster.get("node", node)["spec"]["podCIDR"], str(subnets[node]))

    def test_a_range_that_is_too_small_is_rejected(self):
        with self.assertRaisesRegex(skiff.InvalidError, "3 nodes needs a /24.* has 2"):
            self.open(nodes=3, cluster_cidr="10.77.0.0/23")


if __name__ == "__main__":
    support.main()
