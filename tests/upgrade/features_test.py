"""What Kubernetes v1.36 and v1.37 changed in the control plane, on a virtual clock."""

import json
import unittest
import urllib.error
import urllib.request

import skiff
import support

CORE = "/api/v1/namespaces/default"
DEVICES = "/apis/resource.k8s.io/v1"
JOBS = "/apis/batch/v1/namespaces/default/jobs"
MAIN = {"name": "main", "image": "app:v1"}


def named(name, **rest):
    return {"metadata": {"name": name}, **rest}


def device_slice(device, **spec):
    return named("s", spec={"driver": "example.com", "allNodes": True, **spec,
                            "pool": {"name": "p", "generation": 1, "resourceSliceCount": 1},
                            "devices": [{"name": "d", **device}]})


def shared_device(**policy):
    return {"allowMultipleAllocations": True,
            "capacity": {"memory": {"value": "8", "requestPolicy": policy}}}


class ApiCase(unittest.TestCase):
    def setUp(self):
        self.cluster = skiff.Cluster(runtime="fake", clock="virtual", seed=1, nodes=1,
                                     listen="http://127.0.0.1:0")
        self.addCleanup(self.cluster.close)

    def ask(self, method, path, body=None):
        kind = "strategic-merge-patch+json" if method == "PATCH" else "json"
        request = urllib.request.Request(
            self.cluster.url + path, body and json.dumps(body).encode(),
            {"Content-Type": f"application/{kind}"}, method=method)
        try:
            with urllib.request.urlopen(request, timeout=60) as response:
                return response.status, json.load(response)
        except urllib.error.HTTPError as error:
            return error.code, json.load(error)

    def call(self, method, path, body=None):
        status, answer = self.ask(method, path, body)
        self.assertLess(status, 300, answer)
        return answer

    def settled(self, path):
        self.cluster.settle()
        return self.call("GET", path)

    def assert_invalid(self, method, path, body, words):
        status, answer = self.ask(method, path, body)
        self.assertEqual(status, 422, answer)
        self.assertIn(words, answer["message"])


class Lists(ApiCase):
    def test_a_continue_token_expires_although_it_is_used_and_the_list_can_go_on(self):
        for number in range(7):
            self.call("POST", f"{CORE}/secrets", named(f"s{number}"))
        page = f"{CORE}/secrets?limit=2&continue="
        token = self.call("GET", page)["metadata"]["continue"]
        for _ in range(4):
            self.cluster.advance(70)
            second = self.call("GET", page + token)
        self.cluster.advance(70)
        status, expired = self.ask("GET", page + token)
        self.assertEqual((status, expired["reason"]), (410, "Expired"))
        rest = self.call("GET", page + expired["metadata"]["continue"])
        self.assertEqual([one["metadata"]["name"] for one in rest["items"]], ["s2", "s3"])
        self.assertEqual(rest["metadata"]["remainingItemCount"], 3)
        # A later page has a token of its own age.
        third = self.call("GET", page + second["metadata"]["continue"])
        self.assertEqual(third["metadata"]["resourceVersion"],
                         second["metadata"]["resourceVersion"])


class Fields(ApiCase):
    def test_the_version_is_the_same_everywhere(self):
        version = self.call("GET", "/version")
        self.assertEqual((version["minor"], version["gitVersion"]), ("37", "v1.37.0"))
        node = self.settled("/api/v1/nodes")["items"][0]
        self.assertEqual(node["status"]["nodeInfo"]["kubeletVersion"], "v1.37.0")
        self.assertEqual(self.call("GET", "/openapi/v3/api/v1")["info"]["version"], "v1.37.0")

    def test_fields_behind_disabled_gates_are_accepted_and_not_stored(self):
        container = {**MAIN, "volumeMounts": [{"name": "v", "mountPath": "/v",
                                               "bindMountOptions": ["noexec"]}]}
        spec = {"containers": [container], "restartPolicy": "Never",
                "volumes": [{"name": "v", "emptyDir": {"mode": 0o700}}],
                "workloadRef": {"name": "w", "podGroup": "g"}}
        job = self.call("POST", f"{JOBS}?fieldValidation=Strict", named("j", spec={
            "template": {"spec": spec}, "scheduling": {"schedulingPolicy": {"basic": {}}}}))
        for field in "bindMountOptions", "mode", "workloadRef", "scheduling":
            self.assertNotIn(f'"{field}"', json.dumps(job["spec"]))
        made = self.call("POST", f"{DEVICES}/resourceslices",
                         device_slice({"attributes": {"a": {"int": 1, "ints": [1]}}}))
        self.assertEqual(made["spec"]["devices"][0]["attributes"], {"a": {"int": 1}})

    def test_a_service_name_may_start_with_a_digit(self):
        self.call("POST", f"{CORE}/services", named("3scale", spec={"ports": [{"port": 80}]}))
        backend = {"service": {"name": "3scale", "port": {"number": 80}}}
        self.call("POST", "/apis/networking.k8s.io/v1/namespaces/default/ingresses",
                  named("web", spec={"defaultBackend": backend}))

    def test_pod_level_resources_are_completed_from_the_containers(self):
        container = {**MAIN, "resources": {"limits": {"cpu": "100m", "memory": "64Mi"}}}
        pod = self.call("POST", f"{CORE}/pods", named("p", spec={
            "containers": [container], "resources": {"requests": {"cpu": "200m"}}}))
        amounts = {"cpu": "200m", "memory": "64Mi"}
        self.assertEqual(pod["spec"]["resources"], {"requests": amounts, "limits": amounts})
        self.assertEqual(pod["status"]["qosClass"], "Guaranteed")


class Devices(ApiCase):
    def test_a_taint_rule_records_when_its_effect_changed(self):
        rules = f"{DEVICES}/devicetaintrules"
        self.assert_invalid("POST", rules, named("r", spec={"taint": {"key": "hot"}}),
                            "spec.taint.effect: Required value")
        made = self.call("POST", rules, named("r", spec={"taint": {"key": "k", "effect": "None"}}))
        self.cluster.advance(60)
        same = self.call("PATCH", f"{rules}/r", {"spec": {"taint": {"value": "very"}}})
        self.assertEqual(same["spec"]["taint"]["timeAdded"], made["spec"]["taint"]["timeAdded"])
        other = self.call("PATCH", f"{rules}/r", {"spec": {"taint": {"effect": "NoExecute"}}})
        self.assertGreater(other["spec"]["taint"]["timeAdded"], made["spec"]["taint"]["timeAdded"])
        self.assertEqual(other["metadata"]["generation"], 3)

    def test_the_new_fields_of_devices_are_stored_and_validated(self):
        slices = f"{DEVICES}/resourceslices?dryRun=All"
        counters = [{"counterSet": "gpu", "counters": {"memory": {"value": "1"}}}]
        for device in ({"consumesCounters": counters},
                       {"bindingConditions": ["a"], "bindingFailureConditions": ["b"]},
                       shared_device(default="2", validValues=["1", "2"]),
                       shared_device(default="1500m", validRange={"min": "1", "step": "500m"})):
            made = self.call("POST", slices, device_slice(device))
            self.assertEqual(made["spec"]["devices"], [{"name": "d", **device}])
        for device, words in (
                ({"taints": [{"key": "k", "effect": "Later"}]}, "Unsupported value"),
                ({"consumesCounters": counters * 2}, "Duplicate value"),
                ({"nodeName": "n"}, "can only be set if `perDeviceNodeSelection`"),
                ({"bindingConditions": ["a"]}, "bindingFailureConditions are required"),
                (shared_device(validValues=["1"]), "default: Required value"),
                (shared_device(default="3", validValues=["1", "2"]), "default value is not valid"),
                (shared_device(default="9", validRange={"min": "9"}), "min is larger than"),
                (shared_device(default="1", validRange={"min": "1", "step": "0"}), "than zero"),
                (shared_device(default="2", validRange={"min": "1", "step": "2"}), "a multiple")):
            with self.subTest(words):
                self.assert_invalid("POST", slices, device_slice(device), words)


class Controllers(ApiCase):
    def test_a_suspended_job_runs_again_with_other_resources(self):
        template = {"metadata": {"annotations": {"fake.skiff.dev/run-seconds": "3600"}},
                    "spec": {"containers": [MAIN], "restartPolicy": "Never"}}
        self.call("POST", JOBS, named("j", spec={"template": template}))
        self.cluster.advance(5)
        resources = {"requests": {"cpu": "200m"}}
        change = {"spec": {"template": {"spec": {
            "containers": [{"name": "main", "resources": resources}]}}}}
        self.assert_invalid("PATCH", f"{JOBS}/j", change, "field is immutable")
        self.call("PATCH", f"{JOBS}/j", {"spec": {"suspend": True}})
        self.cluster.advance(60)
        self.call("PATCH", f"{JOBS}/j", change)
        self.call("PATCH", f"{JOBS}/j", {"spec": {"suspend": False}})
        (pod,) = self.settled(f"{CORE}/pods")["items"]
        self.assertEqual(pod["spec"]["containers"][0]["resources"], resources)

    def test_a_bound_claim_says_since_when_it_is_unused(self):
        def unused():
            (condition,) = self.settled(f"{CORE}/persistentvolumeclaims/c")["status"]["conditions"]
            self.assertEqual(condition["type"], "Unused")
            return condition["status"], condition["lastTransitionTime"]

        self.call("POST", f"{CORE}/persistentvolumeclaims", named("c", spec={
            "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}))
        volumes = [{"name": "v", "persistentVolumeClaim": {"claimName": "c"}}]
        for name in "a", "b":
            self.call("POST", f"{CORE}/pods",
                      named(name, spec={"containers": [MAIN], "volumes": volumes}))
        self.cluster.advance(5)
        in_use = unused()
        self.assertEqual(in_use[0], "False")
        self.call("DELETE", f"{CORE}/pods/a")
        self.cluster.advance(60)
        self.assertEqual(unused(), in_use)
        self.call("DELETE", f"{CORE}/pods/b")
        self.cluster.advance(60)
        self.assertEqual(unused()[0], "True")
        self.assertGreater(unused()[1], in_use[1])


if __name__ == "__main__":
    support.main()
