"""The replica count of sleeping workloads under other writers, and what shows that they sleep."""

import json
import subprocess
import time
import unittest

from sleep.apps import GREETER, HTTPD, App, connect, converse, get
from support import SKIFF, eventually, lan
from support.real_cluster import SERVICES, Cluster, host_on_a_lan

HELLO = 200, "hello\n"
RBAC = "/apis/rbac.authorization.k8s.io/v1/namespaces/default"
ZERO = {"spec": {"replicas": 0}}


class Workloads(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.host, _ = host_on_a_lan(cls.addClassCleanup)
        cls.cluster = Cluster(cls.host, cls.addClassCleanup)
        hourly = {"readinessProbe": {"tcpSocket": {"port": 8080}, "periodSeconds": 3600}}
        options = {"applied": {"replicas": 2}, "stateful": {"kind": "StatefulSet", "replicas": 2},
                   "probed": {"container": hourly}}
        # They fall asleep side by side.
        cls.apps = {name: App(cls.cluster, name, HTTPD, **options.get(name, {})) for name in (
            "applied", "stateful", "probed", "shown", "freed", "shared", "scaled", "zero-scale",
            "zero-patch", "patched", "zero-apply", "zero-kubectl")}
        cls.apps.update({name: App(cls.cluster, name, GREETER) for name in ("autoscaled", "late")})
        for app in cls.apps.values():
            app.create()

    def asleep(self, name):
        self.apps[name].await_sleep()
        return self.apps[name]

    def skiff(self, *words, given=None):
        with self.host.entered():
            return subprocess.run([SKIFF, *words], input=given, text=True, check=False,
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                  env={"KUBECONFIG": self.cluster.directory / "kubeconfig"}).stdout

    def test_a_repeated_apply_changes_nothing_and_a_new_template_rolls_out(self):
        app = self.asleep("applied")
        generation = app.generation()
        self.assertEqual(app.create()["metadata"]["generation"], generation)
        container = app.manifest["spec"]["template"]["spec"]["containers"][0]
        container["command"][2] = HTTPD.replace("hello", "new")
        self.assertEqual(app.create()["spec"]["replicas"], 2)
        self.assertEqual(get(self.host, app.ip), (200, "new\n"))
        app.await_sleep()
        with connect(self.host, app.ip):
            eventually(app.replicas, 2)
            # The controller has not taken the field from the applier.
            app.manifest["spec"]["replicas"] = 3
            self.assertEqual(app.create()["spec"]["replicas"], 3)

    def test_the_patches_of_kubectl_apply_and_rollout_undo_keep_the_sleep(self):
        app = self.asleep("patched")
        self.cluster.call("PATCH", app.path, {"spec": {"replicas": 1}})
        self.assertEqual((app.replicas(), app.remembered()), (0, "1"))
        self.cluster.call("PATCH", app.path,
                          [{"op": "replace", "path": "/metadata/annotations", "value": {"a": "b"}}],
                          headers={"Content-Type": "application/json-patch+json"})
        self.assertEqual((app.replicas(), app.remembered()), (0, "1"))

    def test_a_stateful_set_returns_to_its_size(self):
        app = self.asleep("stateful")
        with connect(self.host, app.ip):
            self.assertEqual(get(self.host, app.ip), HELLO)
            eventually(lambda: [pod["metadata"]["name"] for pod in app.pods()],
                       ["stateful-0", "stateful-1"])

    def test_a_probe_with_a_long_period_does_not_delay_the_wake_up(self):
        self.assertEqual(get(self.host, self.asleep("probed").ip), HELLO)

    def test_a_workload_that_the_user_scaled_to_zero_stays_there(self):
        apps = [self.asleep(f"zero-{way}") for way in ("scale", "patch", "apply", "kubectl")]
        self.cluster.call("PATCH", f"{apps[0].path}/scale", ZERO)
        self.cluster.call("PATCH", apps[1].path, ZERO)
        apps[2].manifest["spec"]["replicas"] = 0
        apps[2].create()
        self.cluster.call("PATCH", apps[3].path, {"metadata": {"annotations": {
            "kubectl.kubernetes.io/last-applied-configuration": json.dumps(ZERO)}}})
        for app in apps:
            eventually(app.phase, "ScaledToZero")
            eventually(lambda app=app: self.host.ask(app.ip, 80), "refused")
            self.assertEqual(app.replicas(), 0)
        self.cluster.call("PATCH", f"{apps[0].path}/status",
                          {"metadata": {"annotations": {"skiff.dev/asleep-replicas": "5"}}})
        self.assertEqual((apps[0].remembered(), apps[0].replicas()), (None, 0))

    def test_a_connection_from_before_the_annotation_is_activity(self):
        app = self.apps["late"]
        def annotate(idle):
            self.cluster.call("PATCH", app.service_path,
                              {"metadata": {"annotations": {"skiff.dev/idle-after": idle}}})
        annotate(None)
        eventually(app.phase, None)
        eventually(lambda: self.host.sh(f"busybox nc {app.ip} 80 < /dev/null || true"), "hello\n")
        with connect(self.host, app.ip) as client:
            self.assertEqual(converse(client), "hello\nagain\n")
            annotate("1s")
            time.sleep(3)
            self.assertEqual(converse(client, greeted=True), "again\n")
            self.assertEqual(app.replicas(), 1)

    def test_scaling_up_wakes_and_sets_the_size(self):
        app = self.asleep("scaled")
        self.cluster.call("PATCH", f"{app.path}/scale", {"spec": {"replicas": 3}})
        eventually(app.remembered, "3")

    def test_an_autoscaler_rests_during_the_sleep_and_continues_after_it(self):
        app = self.asleep("autoscaled")
        scalers = "/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers"
        self.cluster.call("POST", scalers, {"metadata": {"name": app.name}, "spec": {
            "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": app.name},
            "minReplicas": 2, "maxReplicas": 4}})
        eventually(lambda: "ScalingDisabled" in str(self.cluster.call("GET", scalers)))
        self.assertEqual(app.replicas(), 0)
        with connect(self.host, app.ip) as client:
            self.assertEqual(converse(client), "hello\nagain\n")
            eventually(app.replicas, 2)
        app.await_sleep()
        self.assertEqual(app.remembered(), "2")

    def test_two_services_of_one_workload_sleep_together(self):
        app = self.asleep("shared")
        other = App(self.cluster, "second", service={"selector": {"app": app.name}})
        eventually(other.phase, "Asleep")
        eventually(lambda: self.host.ask(other.ip, 80, timeout=0.1), "timeout")
        with connect(self.host, other.ip):
            self.assertEqual(get(self.host, other.ip), HELLO)
            generation = app.generation()
            time.sleep(2)
            self.assertEqual((app.generation(), app.phase()), (generation, "Awake"))

    def test_removing_the_annotation_restores_the_workload(self):
        app = self.asleep("freed")
        self.cluster.call("PATCH", app.service_path,
                          {"metadata": {"annotations": {"skiff.dev/idle-after": None}}})
        eventually(lambda: (app.replicas(), app.phase()), (1, None))
        eventually(lambda: len(app.pods()), 1)
        for path in app.path, app.service_path:
            metadata = self.cluster.call("GET", path)["metadata"]
            self.assertNotIn("skiff.dev", str(metadata.get("annotations")))

    def test_describe_and_metrics_show_the_sleep(self):
        self.asleep("shown")
        self.assertRegex(self.skiff("describe", "service", "shown"), r"skiff.dev/Asleep +True")
        self.assertRegex(self.skiff("describe", "deployment", "shown"),
                         r"Asleep: +until the next connection, and then 1 replica")
        self.assertIn('skiff_service_asleep{namespace="default",service="shown"} 1\n',
                      self.cluster.call("GET", "/metrics"))

    def test_what_cannot_sleep_says_why(self):
        with self.assertRaisesRegex(AssertionError, "must be a duration from 1s"):
            App(self.cluster, "soon", notes={"idle-after": "soon"})
        headless = App(self.cluster, "headless", service={"clusterIP": "None"})
        eventually(headless.phase, "Unsupported")
        self.assertIn("headless", eventually(lambda: self.cluster.events("CannotSleep"))[0])
        eventually(App(self.cluster, "alone").phase, "NoWorkload")

    def test_the_annotation_needs_the_permission_to_scale(self):
        def grant(name, group, *resources):
            self.cluster.call("POST", f"{RBAC}/roles", {"metadata": {"name": name}, "rules": [
                {"apiGroups": [group], "resources": resources, "verbs": ["*"]}]})
            self.cluster.call("POST", f"{RBAC}/rolebindings", {
                "metadata": {"name": name}, "subjects": [{"kind": "User", "name": "ann"}],
                "roleRef": {"kind": "Role", "name": name}})

        def annotate(path):
            return self.cluster.call("PATCH", path, {"metadata": {"annotations": {
                "skiff.dev/idle-after": "1h"}}}, headers={"Impersonate-User": "ann"})

        self.cluster.service("anns", {"app": "none"})
        grant("services", "", "services", "services/status")
        for path in f"{SERVICES}/anns", f"{SERVICES}/anns/status":
            with self.assertRaisesRegex(AssertionError, "permission to update deployments/scale"):
                annotate(path)
        grant("scale", "apps", "deployments/scale", "statefulsets/scale")
        metadata = annotate(f"{SERVICES}/anns")["metadata"]
        self.assertIn("skiff.dev/idle-after", metadata["annotations"])


if __name__ == "__main__":
    lan.main()
