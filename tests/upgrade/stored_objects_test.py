"""Objects that the last v1.35 release (798a7014) stored open whole and can be updated.

data/798a7014.tar.gz holds that release's data directory, and objects.json: what it answered for
each object. `stored_objects_test.py --record RELEASED_BINARY` writes it. Its keys belong to no
cluster but this test's.
"""

import contextlib
import json
import pathlib
import sys
import tarfile
import unittest

import support
import yaml
from support import ROOT, temporary_directory
from support.machines import Server

STORED = pathlib.Path(__file__).resolve().parent / "data/798a7014.tar.gz"
SAMPLES = ROOT / "tests/golden/answers/samples.yaml"
# Kinds that would restrict the other samples, and kinds that controllers change as they age.
LEFT_OUT = ("LimitRange", "ResourceQuota", "APIService", "MutatingWebhookConfiguration",
            "ValidatingWebhookConfiguration", "ValidatingAdmissionPolicyBinding",
            "CertificateSigningRequest", "Event", "Node")
# Objects that Kubernetes v1.37 rejects, or whose defaults have changed.
OUTDATED = """
- apiVersion: v1
  kind: Service
  metadata: {name: outdated}
  spec: {type: LoadBalancer, ports: [{port: 80}], externalIPs: [192.000.2.1],
         loadBalancerSourceRanges: [10.1.2.3/8]}
- apiVersion: networking.k8s.io/v1
  kind: NetworkPolicy
  metadata: {name: outdated}
  spec: {podSelector: {}, ingress: [{from: [{ipBlock: {cidr: 10.1.2.3/8}}]}]}
- apiVersion: v1
  kind: Pod
  metadata: {name: outdated}
  spec:
    hostAliases: [{ip: "::ffff:192.0.2.1", hostnames: [a]}]
    resources: {requests: {cpu: 1}}
    containers: [{name: c, image: app, resources: {limits: {cpu: 1, memory: 1Gi}}}]
"""


def server_in(directory, cleanup):
    return Server(directory, "data", cleanup, "--nodes", "0", command="dev")


def collection_of(api, sample):
    """Returns the path of the sample's collection, or None if such objects are not stored."""
    version = sample["apiVersion"]
    root = "/api/v1" if version == "v1" else f"/apis/{version}"
    resource = next(one for one in api.get(root)["resources"]
                    if one["kind"] == sample["kind"] and "/" not in one["name"])
    namespace = "/namespaces/default" if resource["namespaced"] else ""
    return f"{root}{namespace}/{resource['name']}" if "watch" in resource["verbs"] else None


def record(binary, cleanup):
    directory = temporary_directory(cleanup)
    server = server_in(directory, cleanup)
    server.binary = binary
    api = server.start().api
    samples = [*yaml.safe_load(OUTDATED), *yaml.safe_load_all(SAMPLES.read_text(encoding="utf-8"))]
    paths = []
    for sample in samples:
        collection = collection_of(api, sample)
        sample.get("spec", {}).pop("ttlSecondsAfterFinished", None)
        if sample["kind"] == "Pod":
            sample["spec"].pop("nodeName", None)  # A pod on a missing node is deleted.
        if collection and sample["kind"] not in LEFT_OUT:
            status, answer = api.ask("POST", collection, sample)
            if status == 201:
                paths.append(f"{collection}/{answer['metadata']['name']}")
    server.stop()
    api = server.start().api  # The controllers have now removed what had no owner.
    answers = {path: api.ask("GET", path) for path in paths}
    server.stop()
    objects = {path: body for path, (status, body) in answers.items() if status == 200}
    (directory / "objects.json").write_text(json.dumps(objects), encoding="utf-8")
    with tarfile.open(STORED, "w:gz") as archive:
        archive.add(directory / "objects.json", "objects.json")
        archive.add(server.data, "data", filter=lambda one: None if "reserve" in one.name else one)


def content(stored):
    """Returns the part of an object that no controller changes."""
    rest = {key: value for key, value in stored.items() if key not in ("metadata", "status")}
    return rest, {key: stored["metadata"].get(key) for key in ("uid", "creationTimestamp")}


class StoredObjects(unittest.TestCase):
    maxDiff = None

    def test_every_object_opens_whole_and_can_be_updated(self):
        directory = temporary_directory(self.addCleanup)
        with tarfile.open(STORED) as archive:
            archive.extractall(directory)
        objects = json.loads((directory / "objects.json").read_text(encoding="utf-8"))
        self.assertGreater(len({one["kind"] for one in objects.values()}), 35)
        self.assertEqual(sum(path.endswith("/outdated") for path in objects), 3)
        api = server_in(directory, self.addCleanup).start().api
        for path, before in objects.items():
            with self.subTest(path):
                self.assertEqual(content(api.get(path)), content(before))
                after = api.call("PATCH", path, {"metadata": {"labels": {"updated": "yes"}}})
                if after["kind"] == "CSIDriver":
                    self.assertIs(after["spec"].pop("preventPodSchedulingIfMissing"), False)
                self.assertEqual(content(after), content(before))
                self.assertEqual(after["metadata"]["labels"]["updated"], "yes")
        service = "/api/v1/namespaces/default/services/outdated"
        status, answer = api.ask("PATCH", service, {"spec": {"externalIPs": ["192.000.2.2"]}})
        self.assertEqual(status, 200, answer)  # Kubernetes v1.37 would reject this address.
        roles = "/apis/rbac.authorization.k8s.io/v1/clusterroles"
        self.assertIn("devicetaintrules", str(api.get(f"{roles}/system:kube-scheduler")["rules"]))


if __name__ == "__main__":
    if sys.argv[1:2] == ["--record"]:
        with contextlib.ExitStack() as stack:
            record(sys.argv[2], stack.callback)
    else:
        support.main()
