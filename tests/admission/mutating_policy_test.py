"""MutatingAdmissionPolicies change objects, and are validated, as in Kubernetes."""

import base64
import json

from fixture import ADMISSION, MAPS, RBAC, ServerTest
from support import eventually, main
from support.machines import PODS, Api

POLICIES = f"{ADMISSION}/mutatingadmissionpolicies"
BINDINGS = f"{ADMISSION}/mutatingadmissionpolicybindings"
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
CONFIG_MAP = {"apiVersion": "v1", "kind": "ConfigMap"}
POD_SPEC = {"containers": [{"name": "main", "image": "app"}]}


def apply(expression):
    return {"patchType": "ApplyConfiguration", "applyConfiguration": {"expression": expression}}


def patch(expression):
    return {"patchType": "JSONPatch", "jsonPatch": {"expression": expression}}


def append(text):
    return apply(f"Object{{data: {{'log': object.data.log + {text}}}}}")


def policy(name, *mutations, resource="configmaps", version="*", operations=("CREATE",), **spec):
    return {"metadata": {"name": name}, "spec": {
        "reinvocationPolicy": "Never", "mutations": mutations, "matchConstraints": {
            "resourceRules": [{"operations": operations, "apiGroups": ["*"],
                               "apiVersions": [version], "resources": [resource]}]}, **spec}}


class MutatingPolicies(ServerTest):
    def bind(self, name, *mutations, binding=None, **spec):
        self.create(POLICIES, policy(name, *mutations, **spec))
        self.create(BINDINGS, {"metadata": {"name": name},
                               "spec": {"policyName": name, **(binding or {})}})

    def try_map(self, **labels):
        return self.api.ask("POST", f"{MAPS}?dryRun=All", {
            "metadata": {"name": "m", "labels": labels}, "data": {"log": ""}})

    def log(self, **labels):
        status, made = self.try_map(**labels)
        self.assertEqual(status, 201, made)
        return made["data"]["log"]

    def test_an_injected_container_is_merged_defaulted_and_admitted_again(self):
        self.bind("sidecar", apply("""Object{spec: Object.spec{containers: [
            Object.spec.containers{name: "proxy", image: "proxy:1"},
            Object.spec.containers{name: "main", ?workingDir: optional.of("/w"),
                ?tty: optional.none(),
                env: [Object.spec.containers.env{name: "USER", value: request.userInfo.username}]}
            ]}}"""), resource="pods")
        made = self.create(PODS, {"metadata": {"name": "p"}, "spec": POD_SPEC})
        proxy, app = made["spec"]["containers"]
        self.assertEqual((app["image"], app["workingDir"]), ("app", "/w"))
        self.assertEqual(app["env"], [{"name": "USER", "value": "kubernetes-admin"}])
        self.assertEqual(proxy["imagePullPolicy"], "IfNotPresent")
        self.assertEqual(proxy["volumeMounts"], app["volumeMounts"])

    def test_the_server_starts_although_a_policy_breaks_a_bootstrap_object(self):
        self.bind("bootstrap", patch('[JSONPatch{op: "add", path: "/rules", value: "text"}]'),
                  resource="clusterroles")
        self.api.call("DELETE", f"{RBAC}/clusterroles/system:basic-user")
        self.server.stop()
        type(self).api = self.server.start().api
        self.api.call("DELETE", f"{POLICIES}/bootstrap")

    def test_json_patches_and_their_test_operation(self):
        self.bind("labels", patch("""[
            JSONPatch{op: "test", path: "/metadata/labels/on", value: "yes"},
            JSONPatch{op: "add", path: "/metadata/labels/" + jsonpatch.escapeKey("a.io/b"),
                      value: "c"},
            JSONPatch{op: "move", from: "/metadata/labels/on", path: "/data/log"},
            JSONPatch{op: "add", path: "/binaryData", value: Object.binaryData{raw: b"hi"}}]"""))
        made = self.try_map(on="yes")[1]
        self.assertEqual((made["metadata"]["labels"], made["data"], made["binaryData"]),
                         ({"a.io/b": "c"}, {"log": "yes"}, {"raw": "aGk="}))
        self.assertEqual(self.try_map(on="no")[1]["metadata"]["labels"], {"on": "no"})

    def test_parameters_variables_and_match_conditions(self):
        for name in "x", "y":
            self.create(MAPS, {"metadata": {"name": name, "labels": {"param": ""}}})
        self.bind("params", append("variables.word"), append("variables.word"),
                  paramKind=CONFIG_MAP,
                  variables=[{"name": "word", "expression":
                              "params.metadata.name + string(size(object.data.log))"}],
                  matchConditions=[{"name": "on",
                                    "expression": "object.metadata.labels.on != 'no'"}],
                  binding={"paramRef": {"selector": {"matchLabels": {"param": ""}},
                                        "parameterNotFoundAction": "Deny"},
                           "matchResources": {"objectSelector": {"matchExpressions": [
                               {"key": "on", "operator": "Exists"}]}}})
        self.assertEqual([self.log(on="yes"), self.log(on="no"), self.log()], ["x0x2y4y6", "", ""])
        self.api.call("DELETE", f"{MAPS}?labelSelector=param")
        status, error = self.try_map(on="yes")
        self.assertEqual((status, error["reason"]), (403, "Forbidden"))
        self.assertIn("failed to configure binding: no params found", error["message"])

    def test_reinvocation_after_policies_and_webhooks(self):
        self.bind("a", append("'a'"), reinvocationPolicy="IfNeeded")
        self.bind("b", append("'b'"))
        self.assertEqual(self.log(), "aba")

        def respond(request):
            change = [{"op": "add", "path": "/data/log",
                       "value": request["object"]["data"]["log"] + "W"}]
            return {"allowed": True, "patchType": "JSONPatch",
                    "patch": base64.b64encode(json.dumps(change).encode()).decode()}

        self.admit_by_webhook(respond)
        self.assertEqual(self.log(), "abWa")

    def test_failures_follow_the_failure_policy(self):
        self.bind("bad", append("'unused'"))
        for mutation, cause in (
                (apply("Object{data: {'a': object.nothing}}"), "no such key: nothing"),
                (apply("Object{metadata: Object.meta{name: 'x'}}"), 'expected "Object.metadata"'),
                (apply("Object{unknown: 1}"), ".unknown: field not declared in schema"),
                (apply("Object{data: {'a': 1}}"), ".data.a: expected string"),
                (apply("Object{data: {1: 'a'}}"), "map key 1 is not a string"),
                (apply("Object{data: {'a': quantity('1')}}"), "JSON cannot represent"),
                (apply("Object{metadata: Object.metadata{ownerReferences: [{'uid': 'u'}]}}"),
                 "may not mutate atomic arrays, maps or structs: .metadata.ownerReferences[0]"),
                (patch("[JSONPatch{op: 'remove', path: '/data/none'}]"), "missing path")):
            with self.subTest(cause):
                spec = {"mutations": [mutation, append("'next'")], "failurePolicy": "Fail"}
                self.api.call("PATCH", f"{POLICIES}/bad", {"spec": spec})
                status, error = self.try_map()
                self.assertEqual((status, error["reason"]), (403, "Invalid"))
                self.assertIn("policy 'bad' with binding 'bad' denied request: ", error["message"])
                self.assertIn(cause, error["message"])
                self.api.call("PATCH", f"{POLICIES}/bad", {"spec": {"failurePolicy": "Ignore"}})
                self.assertEqual(self.log(), "next")
        self.api.call("PATCH", f"{POLICIES}/bad", {"spec": {"mutations": [
            patch("[JSONPatch{op: 'add', path: '/unknown', value: 1}]")]}})
        status, error = self.try_map()
        self.assertEqual(status, 500)
        self.assertIn('unknown field "unknown"', error["message"])

    def test_writes_of_controllers_and_the_scale_subresource(self):
        self.bind("pods", apply("Object{metadata: Object.metadata{labels: {'seen': 'yes'}}}"),
                  resource="pods")
        self.bind("scale", apply("Object{spec: Object.spec{replicas: 2}}"),
                  resource="deployments/scale", operations=["UPDATE"])
        self.create(DEPLOYMENTS, {"metadata": {"name": "d"}, "spec": {
            "selector": {"matchLabels": {"app": "d"}},
            "template": {"metadata": {"labels": {"app": "d"}}, "spec": POD_SPEC}}})
        self.api.call("PATCH", f"{DEPLOYMENTS}/d/scale", {"spec": {"replicas": 9}})
        eventually(lambda: len(self.api.get(f"{PODS}?labelSelector=seen,app")["items"]), 2)

    def test_custom_resources_merge_by_their_schema_in_the_matched_version(self):
        schema = {"type": "object", "properties": {
            "size": {"type": "number"}, "ports": {
                "type": "array", "x-kubernetes-list-type": "map",
                "x-kubernetes-list-map-keys": ["name"], "items": {
                    "type": "object", "required": ["name"], "properties": {
                        "name": {"type": "string"}, "port": {"type": "integer", "default": 80}}}}}}
        self.define("widgets", {"v1": schema, "v2": schema})
        self.bind("widgets", apply("""Object{spec: Object.spec{
            size: 0.5, ports: [Object.spec.ports{name: object.apiVersion}]}}"""),
                  resource="widgets", version="v2")
        made = self.api.call("POST", "/apis/example.com/v1/namespaces/default/widgets", {
            "apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "w"},
            "spec": {"ports": [{"name": "own", "port": 1}]}})
        self.assertEqual((made["apiVersion"], made["spec"]["size"]), ("example.com/v1", 0.5))
        self.assertEqual({one["name"]: one["port"] for one in made["spec"]["ports"]},
                         {"own": 1, "example.com/v2": 80})

    def test_policies_and_deletes_are_exempt(self):
        self.create(MAPS, {"metadata": {"name": "old"}})
        self.bind("all", apply("Object{data: object.nothing}"), resource="*", operations=["*"])
        self.assertEqual(self.try_map()[0], 403)
        self.api.call("DELETE", f"{MAPS}/old")
        self.api.call("PATCH", f"{BINDINGS}/all", {"spec": {"policyName": "none"}})
        self.assertEqual(self.log(), "")

    def test_defaults_and_generation(self):
        spec = self.create(POLICIES, policy("p", append("'a'")))["spec"]
        self.assertEqual((spec["failurePolicy"], spec["matchConstraints"]["matchPolicy"]),
                         ("Fail", "Equivalent"))
        changed = self.api.call("PATCH", f"{POLICIES}/p", {"spec": {"failurePolicy": "Ignore"}})
        self.assertEqual(changed["metadata"]["generation"], 2)

    def test_invalid_policies_are_rejected(self):
        good = append("'a'")
        for body, field, text in (
                (policy("p"), "mutations", "at least one"),
                (policy("p", good, reinvocationPolicy=""), "reinvocationPolicy", "Required"),
                (policy("p", good, operations=["DELETE"]), "operations", "Unsupported"),
                (policy("p", {"patchType": "Merge"}), "patchType", "Unsupported"),
                (policy("p", {"patchType": "JSONPatch"}), "jsonPatch", "must be specified"),
                (policy("p", {**patch("[]"), **good}), "jsonPatch", "must not be specified"),
                (policy("p", apply(" ")), "expression", "Required"),
                (policy("p", apply("Object.spec{}")), "expression", "must evaluate to Object"),
                (policy("p", patch("[Object{}]")), "expression", "list(JSONPatch)"),
                (policy("p", patch("[JSONPatch{op: 1}]")), "expression", "field 'op'"),
                (policy("p", patch("[JSONPatch{to: ''}]")), "expression", "undefined field 'to'"),
                (policy("p", apply("Pod{}")), "expression", "undeclared reference to 'Pod'"),
                (policy("p", append("params.a")), "expression", "undeclared reference"),
                (policy("p", good, variables=[{"name": "v", "expression": "Object{}"}]),
                 "variables[0].expression", "undeclared reference")):
            with self.subTest(field=field, text=text):
                status, error = self.api.ask("POST", POLICIES, body)
                self.assertEqual(status, 422, error)
                (cause,) = error["details"]["causes"]
                self.assertTrue(cause["field"].endswith(field), cause)
                self.assertIn(text, cause["message"])
        self.assertEqual(self.api.ask("POST", BINDINGS, {"metadata": {"name": "b"}})[0], 422)

    def test_an_author_must_be_able_to_read_the_parameters(self):
        self.grant("admissionregistration.k8s.io", ["*"])
        alice = Api(self.server.address, token="alice")
        body = policy("p", append("params.data.key"), paramKind=CONFIG_MAP)
        self.assertIn('"get" permission', alice.ask("POST", POLICIES, body)[1]["message"])
        self.create(POLICIES, body)
        self.assertIn('"get" permission', alice.ask("POST", BINDINGS, {
            "metadata": {"name": "b"}, "spec": {"policyName": "p", "paramRef": {
                "name": "x", "parameterNotFoundAction": "Deny"}}})[1]["message"])


if __name__ == "__main__":
    main()
