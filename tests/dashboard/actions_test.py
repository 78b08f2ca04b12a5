"""Discovery, the editor, and the actions on Jobs, queues and nodes, in headless Chromium."""

import json
import unittest

import browser
from browser import ENTER, TAB, Browser
from demo_cluster import DemoCluster
from support.hosts import eventually

POD = {"containers": [{"name": "main", "image": "app:1"}], "terminationGracePeriodSeconds": 0}
JOB = {"template": {"spec": {**POD, "restartPolicy": "Never"}}}
# The kind has the name of a built-in one.
CUSTOM = """\
apiVersion: v1
kind: Namespace
metadata: {name: lab}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: services.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Service, plural: services}
  versions:
  - name: v1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
    additionalPrinterColumns: [{name: Colour, type: string, jsonPath: .spec.colour}]
---
apiVersion: example.com/v1
kind: Service
metadata: {name: first, namespace: lab}
spec: {colour: green, serial: 9007199254740993, managedFields: [kept]}
"""


def manifest(api_version, kind, name, labels=None, **fields):
    return {"apiVersion": api_version, "kind": kind,
            "metadata": {"name": name, "labels": labels or {}}, **fields}


class ActionsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(DemoCluster("--nodes", "2", manifest=None))
        cls.browser = cls.enterClassContext(Browser())
        cls.browser.open(cls.cluster.dashboard().link)
        cls.browser.see("Overview")

    def tearDown(self):
        self.browser.run("document.querySelector('dialog')?.close()")
        self.assertEqual(self.browser.errors(), [])

    def confirm(self, label):
        self.browser.click(f"[aria-label='{label}']")
        self.browser.click("dialog [type=submit]")
        eventually(lambda: self.browser.texts("dialog"), [])

    def text(self):
        return self.browser.run("return document.getElementById('editor')?.value ?? ''")

    def review(self, pattern, selector):
        self.browser.click("#review")
        self.browser.see(pattern, selector)

    def test_a_custom_resource_is_created_listed_edited_and_deleted(self):
        self.browser.go("create")
        self.browser.edit("", CUSTOM)
        self.review(r"\+ kind: Namespace.*checked when its CustomResourceDefinition", "main")
        self.browser.capture("create")
        self.assertIn("not found", self.cluster.error("get", "namespace/lab"))
        self.browser.click("#apply")
        self.browser.see("Applied 3 objects", "#toasts")
        self.browser.go("resources")
        self.browser.see("example.com Service")
        self.browser.capture("resources")
        self.browser.click("a[href='#/resources/services.example.com']")
        self.browser.see("Name.* Namespace Colour Age first lab green")
        self.browser.capture("custom-list")
        self.browser.click("td.name a")
        self.browser.see("Colour green")
        self.browser.capture("custom-object")
        self.browser.click(".tabs a:last-child")
        self.browser.edit("green", "red")
        self.assertIn("- kept", self.text())
        self.review(r"- colour: green \+ colour: red", ".diff")
        self.browser.click("#apply")
        self.browser.see("Colour red")
        self.assertEqual(self.cluster.get("services.example.com/first", "-n", "lab")["spec"],
                         {"colour": "red", "serial": 2**53 + 1, "managedFields": ["kept"]})
        self.confirm("Delete first")
        self.browser.see("This Service does not exist")
        self.browser.go("namespaces/-/lab")
        self.browser.click("[aria-label='Delete lab']")
        self.browser.press("la" + ENTER)
        self.browser.see("The name differs", "dialog")
        self.browser.click("dialog input")
        self.browser.press("b" + ENTER)
        self.browser.see("Deleting lab", "#toasts")

    def test_the_yaml_of_objects_without_a_resource_version(self):
        for name in ("scheduler", "controller-manager"):
            self.browser.go(f"componentstatuses/-/{name}/yaml")
            self.browser.see(f"name: {name}", "#yaml")

    def test_the_editor_shows_errors_and_conflicts_and_keeps_the_text(self):
        def store(**data):
            self.cluster.apply(manifest("v1", "ConfigMap", "settings", data=data))

        store(a="one", b="two", c="gone")
        self.browser.go("configmaps/default/settings/edit")
        for bad, error in (("a: [", "line"), ("a: x\n  a: z", "already set"),
                           ("a: x\nbogus:", "unknown field")):
            self.browser.edit("a: one", bad)
            self.review(error, "#editor-error")
            self.browser.edit(bad, "a: one")
        self.browser.edit("a: one", "a: mine")
        self.browser.edit("  c: gone\n", "")
        self.browser.go("pods")
        self.browser.go("configmaps/default/settings/edit")
        self.browser.call("POST", "/refresh", {})
        eventually(lambda: "a: mine" in self.text())
        self.review(r"- a: one .*\+ a: mine", ".diff")
        store(a="theirs", b="changed", c="gone")
        self.browser.click("#apply")
        self.browser.see("changed the same fields", "#editor-error")
        self.review('data.a was changed to "theirs"', "#conflicts")
        self.browser.capture("edit")
        self.assertEqual(self.cluster.get("configmap/settings")["data"]["a"], "theirs")
        self.browser.click("#apply")
        self.browser.see("Applied ConfigMap settings", "#toasts")
        self.assertEqual(self.cluster.get("configmap/settings")["data"],
                         {"a": "mine", "b": "changed"})
        self.browser.go("configmaps/default/settings/edit")
        self.browser.edit("a: mine", "a: unsaved")
        self.cluster.ok("delete", "configmap/settings")
        self.browser.see("This ConfigMap does not exist")
        self.assertIn("a: unsaved", self.text())

    def test_a_failing_workload_names_the_cause_and_is_repaired_while_it_scales(self):
        labels = {"app": "db"}
        made = manifest("apps/v1", "Deployment", "db", spec={
            "selector": {"matchLabels": labels}, "template": {"spec": POD, "metadata": {
                "labels": labels, "annotations": {"fake.skiff.dev/start-error": "no disk"}}}})
        self.cluster.apply(made)
        self.addCleanup(self.cluster.ok, "delete", "deployment/db")
        self.browser.go("deployments/default/db")
        self.browser.see(r"Pod db-[\w-]+: Container main could not start: no disk", ".notice")
        self.browser.go("deployments/default/db/edit")
        self.browser.edit("start-error: no disk", "output: ready")
        self.review(r"\+ fake.skiff.dev/output: ready", ".diff")
        self.cluster.apply(made | {"spec": made["spec"] | {"replicas": 2}})
        self.browser.click("#apply")
        self.browser.see("Ready / desired 2/2")

    def test_apply_shows_the_conflict_with_another_manager(self):
        self.cluster.apply(manifest("v1", "ConfigMap", "shared", data={"a": "theirs"}))
        self.browser.go("create")
        self.browser.edit("", json.dumps(manifest("v1", "Nothing", "x")))
        self.review("no such kind", "#editor-error")
        self.browser.edit("", json.dumps(manifest("v1", "ConfigMap", "shared", data={"a": "mine"})))
        self.review(r"conflict.*\.data\.a", "#conflicts")
        self.browser.click("#apply")
        eventually(lambda: self.cluster.get("configmap/shared")["data"], {"a": "mine"})

    def test_the_values_of_a_secret_are_hidden_until_asked_for(self):
        self.cluster.apply(manifest("v1", "Secret", "login", stringData={"password": "hunter2"}))
        for page, pattern in (("resources/secrets", "login default Opaque 1"),
                              ("secrets/default/login/yaml", "Show the YAML"),
                              ("secrets/default/login/edit", "Show the YAML"),
                              ("secrets/default/login", "password Show the value")):
            self.browser.go(page)
            self.browser.see(pattern)
            self.assertNotRegex(self.browser.run("return document.body.innerHTML") + self.text(),
                                "hunter2|aHVudGVyMg")
        self.browser.capture("secret")
        self.browser.click(".reveal")
        self.browser.see("password hunter2")
        self.browser.go("secrets/default/login/edit")
        self.browser.click(".reveal")
        self.browser.edit("aHVudGVyMg==", "bmV3")
        self.assertNotIn("bmV3", self.browser.run("return JSON.stringify(sessionStorage)"))
        self.review(r"\+ password: bmV3", ".diff")
        self.browser.click("#apply")
        self.browser.see("password Show the value")

    def test_jobs_and_cron_jobs(self):
        self.cluster.apply(manifest("batch/v1", "CronJob", "nightly", spec={
            "schedule": "0 3 29 2 *", "jobTemplate": {"spec": JOB}}))
        self.browser.go("cronjobs/default/nightly")
        for action, suspended in (("Suspend", True), ("Resume", False)):
            self.confirm(f"{action} nightly")
            self.assertEqual(self.cluster.get("cronjob/nightly")["spec"]["suspend"], suspended)
        self.confirm("Run now nightly")
        self.browser.see(r"^nightly-\w+ Running", "h1")
        self.browser.see("Controlled by CronJob nightly")
        name = self.browser.texts("h1")[0].split()[0]
        self.confirm(f"Suspend {name}")
        self.browser.see("Suspended.*No pods")
        self.confirm(f"Resume {name}")
        self.browser.see("Running", "h1")
        self.confirm(f"Rerun {name}")
        self.browser.see(rf"^{name}-\w+ Running", "h1")
        copy = self.browser.texts("h1")[0].split()[0]
        self.confirm(f"Delete {copy}")
        eventually(lambda: self.cluster.get("pods", "-l", f"job-name={copy}")["items"], [])
        self.cluster.ok("delete", "cronjob/nightly")

    def test_a_queue(self):
        self.browser.go("queues")
        self.browser.click("[aria-label^='New queue']")
        self.browser.press(f"uploads{TAB}1{ENTER}")
        self.browser.see("uploads default Open 0 of 1 0")
        for name in ("q1", "q2", "q3"):
            self.cluster.apply(manifest("batch/v1", "Job", name, {"skiff.dev/queue": "uploads"},
                                        spec={**JOB, "suspend": True}))
        self.browser.see("1 of 1 2")
        self.browser.capture("queues")
        self.browser.go("jobs/default/q3")
        self.browser.see("Queue uploads Position 2")
        self.browser.click("[aria-label='Set priority q3']")
        self.browser.press("5" + ENTER)
        self.browser.see("Position 1")
        self.browser.capture("queued-job")
        self.browser.go("queues/default/uploads")
        self.browser.see("q1 Running .* q3 Queued – 5 1 .* q2 Queued – 0 2")
        self.browser.capture("queue")
        for action, most in (("Pause", "0"), ("Resume", "1")):
            self.confirm(f"{action} uploads")
            self.assertEqual(
                self.cluster.get("configmap/skiff-queue-uploads")["data"]["max-running"], most)
        self.browser.click("[aria-label='Set limits uploads']")
        self.browser.press("2" + ENTER)
        self.browser.see("q3 Running")
        self.browser.go("jobs/default/q1")
        self.confirm("Rerun q1")
        self.browser.see(r"^q1-\w+ Queued", "h1")
        self.cluster.ok("delete", "jobs", "-l", "skiff.dev/queue=uploads")

    def test_a_drain_asks_about_unmanaged_pods_and_obeys_budgets(self):
        def unschedulable():
            return self.cluster.get("node/node-1")["spec"].get("unschedulable", False)

        labels = {"app": "guarded"}
        self.cluster.apply(manifest("v1", "Pod", "guarded", labels,
                                    spec={**POD, "nodeName": "node-1"}))
        self.cluster.apply(manifest("policy/v1", "PodDisruptionBudget", "guarded", spec={
            "minAvailable": 1, "selector": {"matchLabels": labels}}))
        self.cluster.apply(manifest("apps/v1", "DaemonSet", "agent", spec={
            "selector": {"matchLabels": {"app": "agent"}},
            "template": {"metadata": {"labels": {"app": "agent"}}, "spec": POD}}))
        self.browser.go("nodes/-/node-1")
        self.browser.see(r"agent-\w+ default Running .*guarded default Running")
        for action, expected in (("Cordon", True), ("Uncordon", False)):
            self.confirm(f"{action} node-1")
            self.assertEqual(unschedulable(), expected)
        self.browser.click("[aria-label='Drain node-1']")
        self.browser.click("dialog [type=submit]")
        self.browser.see("Nothing would replace these pods: default/guarded", "dialog")
        self.assertFalse(unschedulable())
        self.browser.click("dialog [name=unmanaged]")
        self.browser.click("dialog [type=submit]")
        self.browser.see("default/guarded: .*disruption budget", "dialog")
        self.browser.capture("drain")
        self.cluster.ok("delete", "poddisruptionbudget/guarded")
        self.browser.see("Drained node-1", "#toasts")
        left = self.cluster.get("pods", "--field-selector", "spec.nodeName=node-1")["items"]
        self.assertEqual([pod["metadata"]["labels"]["app"] for pod in left], ["agent"])
        self.assertTrue(unschedulable())

    def test_every_kind_has_a_list(self):
        self.browser.go("resources")
        self.browser.see("ClusterRole")
        failures = self.browser.run("""return (async () => {
            const { request } = await import('./lib/api.js');
            const { discover } = await import('./lib/discovery.js');
            const { apiPath } = await import('./lib/resources.js');
            const { all } = await discover();
            const kinds = all.filter(one => one.key && one.verbs.includes('list'));
            const accept = 'application/json;as=Table;v=v1;g=meta.k8s.io';
            const failures = kinds.length > 40 ? [] : ['too few kinds'];
            for (const { key } of kinds) {
              await request(apiPath(key) + '?limit=1', { accept })
                .then(table => table.rows.map(row => row.object.metadata.name))
                .catch(error => failures.push(`${key}: ${error.message}`));
            }
            return failures;
        })()""")
        self.assertEqual(failures, [])
        self.browser.go("resources/clusterroles.rbac.authorization.k8s.io")
        self.browser.click("td.name a[href$=cluster-admin]")
        self.browser.see("API version rbac.authorization.k8s.io/v1")
        self.browser.go("resources/nothing.example.com")
        self.browser.see("The cluster has no resource nothing.example.com")


if __name__ == "__main__":
    browser.main()
