"""Create requests to which Skiff once responded differently from kube-apiserver.

If KUBE_APISERVER names that program, the same cases run against it instead.
"""

import os
import unittest

import support
import yaml
from api_comparison import outcomes, servers
from api_comparison.variants import changed

SCHEMA = "spec.versions.0.schema.openAPIV3Schema"
ISCSI = {"targetPortal": "a", "iqn": "iqn.2020-01.com.example:a"}
CRD = "CustomResourceDefinition things.a.b"
# A sample's kind and name, a field, its value, and then the causes, or a code without causes.
CASES = [
    ("ConfigMap s", "metadata.generation", -1, "metadata.generation:Invalid"),
    ("ConfigMap s", "metadata.resourceVersion", "text", 201),
    ("Pod s", "spec.serviceAccountName", "",
     "spec.volumes[6].projected.sources[0].serviceAccountToken:Forbidden"),
    ("Pod s", "spec.volumes.9.ephemeral.volumeClaimTemplate.metadata", {"name": ""}, 201),
    ("Pod t", "spec.volumes", [{"name": "a", "iscsi": {**ISCSI, "secretRef": {}}}], 201),
    ("Pod t", "spec.volumes", [{"name": "a", "iscsi": {**ISCSI, "initiatorName": "a"}}],
     "spec.volumes[0].iscsi.initiatorname:Invalid"),
    ("Pod u", "spec.resources.limits.a", "1", "spec.resources.limits[a]:Invalid"),
    ("Service w", "spec.ports", [{"port": 1, "nodePort": 1}], "spec.ports[0].nodePort:Forbidden"),
    ("Node s", "status.nodeInfo", {"swap": {"capacity": 0}},
     "metadata.nodeSwapStatus.capacity:Invalid"),
    ("Event s", "eventTime", "2020-01-01T00:00:00.000000Z",
     ("action:Required reportingComponent:Invalid reportingComponent:Required "
      "reportingInstance:Required")),
    ("Event t", "metadata.name", "", "metadata.name:Required"),
    ("Event t", "metadata.finalizers", ["a"], "metadata.finalizers[0]:Invalid"),
    ("DaemonSet s", "spec.updateStrategy.rollingUpdate.maxUnavailable", "a",
     ("spec.updateStrategy.rollingUpdate.maxUnavailable:Invalid "
      "spec.updateStrategy.rollingUpdate.maxUnavailable:Required")),
    ("DeviceClass s", "spec.selectors.0.cel", {}, "spec.selectors[0].cel.expression:Invalid"),
    ("ValidatingAdmissionPolicy s", "spec.failurePolicy", "", "spec.failurePolicy:NotSupported"),
    ("ValidatingAdmissionPolicy s", "spec.matchConstraints.matchPolicy", "",
     "spec.matchConstraints.matchPolicy:NotSupported"),
    ("APIService v1.x.y", "metadata.name", "", "metadata.name:Required"),
    ("APIService v1.x.y", "metadata.generateName", "a", "metadata.generateName:Invalid"),
    (CRD, "metadata.name", "", "metadata.name:Required"),
    (CRD, "metadata.generateName", "a", "metadata.generateName:Invalid"),
    (CRD, "spec.versions.0.storage", False, "spec.versions:Invalid status.storedVersions:Invalid"),
    (CRD, "spec.versions.0.name", "_", "spec.version:Invalid spec.versions[0].name:Invalid"),
    (CRD, "spec.versions.0.schema", None,
     "spec.selectableFields:Invalid spec.versions[0].schema.openAPIV3Schema:Required"),
    (CRD, f"{SCHEMA}.type", "", "spec.validation.openAPIV3Schema.type:Required"),
    ("CustomResourceDefinition parts.a.b", f"{SCHEMA}.properties",
     {"a": {"type": "string", "$schema": "a"}}, "spec.validation.openAPIV3Schema:Invalid"),
    ("CustomResourceDefinition parts.a.b", f"{SCHEMA}.default", {},
     ("spec.validation.openAPIV3Schema.default.apiVersion:Required "
      "spec.validation.openAPIV3Schema.default.kind:Required")),
    ("CustomResourceDefinition parts.a.b", SCHEMA,
     {"type": "object", "default": {"apiVersion": "a.b/v1", "kind": "Part"}}, 201),
    (CRD, f"{SCHEMA}.x-kubernetes-validations", [{"rule": "a", "optionalOldSelf": True}],
     ("spec.validation.openAPIV3Schema.x-kubernetes-validations[0].optionalOldSelf:Invalid "
      "spec.validation.openAPIV3Schema.x-kubernetes-validations[0].rule:Invalid")),
    *(("ValidatingWebhookConfiguration s", "webhooks.0.clientConfig.url", f"https://a/{path}",
       "webhooks[0].clientConfig.url:Required") for path in ("%", "%2", "%20%2z", "#%")),
    ("ValidatingWebhookConfiguration s", "webhooks.0.clientConfig.url", "https://a/%2F?%",
     "webhooks[0].clientConfig.url:Invalid"),
    ("ValidatingAdmissionPolicy s", "spec.variables.0.expression", "",
     "spec.validations[0].expression:Invalid spec.variables[0].expression:Required"),
    ("Widget s", "metadata.name", "", "<nil>:Invalid metadata.name:Required"),
    ("Service w", "spec.clusterIP", "a", "spec.clusterIPs[0]:Invalid"),
    ("Job t", "metadata.name", "a!", "metadata.name:Invalid spec.template.labels:Invalid"),
    ("Binding absent", "metadata.name", "", 400),
    ("Binding absent", "metadata.name", "a/b", 400),
    ("SubjectAccessReview ", "metadata", {"name": "", "namespace": "a", "uid": "a"}, 201),
    ("SubjectAccessReview ", "metadata.name", "a", "metadata:Invalid"),
    ("LocalSubjectAccessReview ", "metadata.namespace", "other", 400),
]


class CreatesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.client = cls.enterClassContext(
            servers.running("envtest", os.environ.get("KUBE_APISERVER")))
        cls.paths = cls.client.collections()
        cls.samples = {f"{sample['kind']} {sample['metadata'].get('name', '')}": sample
                       for folder in ("golden/answers", "api_comparison")
                       for sample in yaml.safe_load_all(
                           (support.ROOT / "tests" / folder / "samples.yaml").read_text())}

    def create(self, name, field, value, dry_run=False):
        steps = [int(step) if step.isdigit() else step for step in field.split(".")]
        body = changed(self.samples[name], steps, value)
        path = self.paths[f"{body['apiVersion']}/{body['kind']}"]
        return outcomes.create(self.client, path, body, dry_run)

    def test_codes_and_causes(self):
        for *change, wanted in CASES:
            for dry_run in True, False:
                with self.subTest(change=change, dry_run=dry_run):
                    outcome = self.create(*change, dry_run)
                    causes = " ".join(outcome.get("causes", [])).replace("FieldValue", "")
                    self.assertEqual(causes or outcome["code"], wanted)

    def test_only_a_dry_run_may_have_a_resource_version(self):
        for name in "ConfigMap s", "Namespace s", "Widget s":
            outcome = self.create(name, "metadata.resourceVersion", "7", dry_run=True)
            self.assertEqual(outcome["response"]["metadata"]["resourceVersion"], "7")
            outcome = self.create(name, "metadata.resourceVersion", "7")
            self.assertIn("resourceVersion should not be set", outcome["message"])

    def test_a_kind_that_counts_no_generations_keeps_the_given_one(self):
        for name, wanted in ("ConfigMap s", 5), ("Deployment s", 1):
            stored = self.create(name, "metadata.generation", 5)["stored"]
            self.assertEqual(stored["metadata"]["generation"], wanted)

    def test_an_empty_conversion_webhook_is_dropped(self):
        response = self.create(CRD, "spec.conversion.webhook", {}, dry_run=True)["response"]
        self.assertEqual(response["spec"]["conversion"], {"strategy": "None"})

    def test_responses_to_reviews(self):
        response = self.create("SelfSubjectReview ", "metadata.name", "a")["response"]
        self.assertEqual(list(response["metadata"]), ["creationTimestamp"])
        for kind in "fieldSelector", "labelSelector":
            field = f"spec.resourceAttributes.{kind}"
            for text, error in ("a=b", None), ("(", f"{field} ignored due to parse error"):
                review = self.create("SubjectAccessReview ", field, {"rawSelector": text})
                self.assertEqual(review["response"]["status"].get("evaluationError"), error)
                self.assertIn("managedFields", review["response"]["metadata"])


if __name__ == "__main__":
    support.main()
