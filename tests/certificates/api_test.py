"""Validation, admission and authorization of ClusterTrustBundles and PodCertificateRequests."""

import base64
import copy
import itertools
import subprocess
import unittest

import support
from signer import BUNDLES, FAKETIME, REQUESTS, Signer, bundle, condition, stub_request
from support import eventually, temporary_directory
from support.machines import PODS, Api, Server, pod, simulated_worker

SIGNER = "example.com/pods"
RBAC = "/apis/rbac.authorization.k8s.io/v1"
ACCOUNTS = "/api/v1/namespaces/default/serviceaccounts"
CERTIFICATE = {"signerName": SIGNER, "keyType": "ED25519", "keyPath": "key"}


def projecting(name, node, *sources):
    return pod(name, node, volumes=[{"name": "v", "projected": {"sources": list(sources)}}])


class CertificateApi(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = temporary_directory(cls.addClassCleanup)
        cls.server = Server(directory, "server", cls.addClassCleanup).start()
        cls.admin = cls.server.api
        worker = simulated_worker(directory, "mine", cls.addClassCleanup, "127.0.0.2")
        cls.node = Api(cls.server.address, worker.join(cls.server).pem())
        cls.signer, cls.stub = Signer(directory, "ca"), stub_request()
        cls.numbers = itertools.count()

    def rejected(self, code, text, method, path, body=None, api=None):
        status, answer = (api or self.admin).ask(method, path, body)
        self.assertEqual(status, code, answer)
        self.assertIn(text, answer["message"])

    def request(self, **spec):
        return {"metadata": {"name": f"r{next(self.numbers)}"}, "spec": {
            "signerName": SIGNER, "podName": "p", "podUID": "1", "serviceAccountName": "default",
            "serviceAccountUID": "2", "nodeName": "n", "nodeUID": "3",
            "stubPKCS10Request": self.stub, **spec}}

    def created(self, **spec):
        made = self.admin.call("POST", REQUESTS, self.request(**spec))
        return f"{REQUESTS}/{made['metadata']['name']}"

    def account(self, name, signer_verb, signer):
        """A user who may write both kinds, and has one right on a signer."""
        group = ["certificates.k8s.io"]
        self.admin.call("POST", ACCOUNTS, {"metadata": {"name": name}})
        self.admin.call("POST", f"{RBAC}/clusterroles", {"metadata": {"name": name}, "rules": [
            {"apiGroups": group, "verbs": ["*"],
             "resources": ["clustertrustbundles", "podcertificaterequests/status"]},
            {"apiGroups": group, "verbs": [signer_verb], "resources": ["signers"],
             "resourceNames": [signer]}]})
        self.admin.call("POST", f"{RBAC}/clusterrolebindings", {
            "metadata": {"name": name}, "roleRef": {"kind": "ClusterRole", "name": name},
            "subjects": [{"kind": "ServiceAccount", "name": name, "namespace": "default"}]})
        token = self.admin.call("POST", f"{ACCOUNTS}/{name}/token", {"spec": {}})["status"]["token"]
        return Api(self.server.address, token=token)

    def table(self, *words):
        said = subprocess.check_output(
            ["kubectl", "--kubeconfig", self.server.kubeconfig, "--cache-dir",
             self.server.directory / "cache", "get", *words], text=True)
        return [line.split() for line in said.splitlines()]

    def test_bundles_are_validated(self):
        pem = self.signer.pem
        leaf = self.signer.status(self.stub)["certificateChain"]
        for text, made in (
                ("at least one trust anchor", bundle("b", "text")),
                ("duplicate trust anchor (indices [0 1])", bundle("b", pem + pem)),
                ("entry 1 does not have the CA bit set", bundle("b", pem + leaf)),
                ("entry 1 is not valid PEM", bundle("b", pem + leaf[:200])),
                ("bad block type", bundle("b", self.signer.key.read_text())),
                ('must not have ":"', bundle("a:b", pem)),
                ("must be named with prefix example.com:pods:", bundle("b", pem, SIGNER))):
            self.rejected(422, text, "POST", BUNDLES, made)
        name = "example.com:listed:a"
        self.admin.call("POST", BUNDLES, bundle(name, pem, "example.com/listed"))
        self.rejected(422, "field is immutable", "PATCH", f"{BUNDLES}/{name}",
                      {"spec": {"signerName": SIGNER}})
        self.assertEqual(
            self.table("clustertrustbundles",
                       "--field-selector=spec.signerName=example.com/listed"),
            [["NAME", "SIGNERNAME"], [name, "example.com/listed"]])

    def test_a_signers_bundle_needs_the_right_to_attest(self):
        user, pem = self.account("attester", "attest", "mine.test/*"), self.signer.pem
        user.call("POST", BUNDLES, bundle("unsigned", pem))
        user.call("POST", BUNDLES, bundle("mine.test:a:1", pem, "mine.test/a"))
        other = bundle("other.test:a:1", pem, "other.test/a")
        self.rejected(403, "not permitted to attest", "POST", BUNDLES, other, user)
        self.admin.call("POST", BUNDLES, other)
        self.rejected(403, "not permitted to attest", "PATCH", f"{BUNDLES}/other.test:a:1",
                      {"metadata": {"labels": {"live": "true"}}}, user)

    def test_the_servers_authority_is_published_and_restored(self):
        self.admin.call("POST", BUNDLES, bundle("any", self.signer.pem))
        query = f"{BUNDLES}?fieldSelector=spec.signerName=kubernetes.io/kube-apiserver-serving"
        first, = eventually(lambda: self.admin.get(query)["items"])
        root = self.admin.get("/api/v1/namespaces/default/configmaps/kube-root-ca.crt")
        self.assertEqual(first["spec"]["trustBundle"], root["data"]["ca.crt"])
        self.admin.call("DELETE", f"{BUNDLES}/{first['metadata']['name']}")
        second, = eventually(lambda: self.admin.get(query)["items"])
        self.assertEqual(second["spec"], first["spec"])

    def test_requests_are_validated(self):
        damaged = bytearray(base64.b64decode(self.stub))
        damaged[-1] ^= 1
        for text, spec in (
                ("must be a valid PKCS#10", {"stubPKCS10Request": "AAAA"}),
                ("invalid signature", {"stubPKCS10Request": base64.b64encode(damaged).decode()}),
                ("3072 or 4096", {"stubPKCS10Request": stub_request("-newkey", "rsa:1024")}),
                ("spec.podUID", {"podUID": ""}),
                ("[3600, 7862400]", {"maxExpirationSeconds": 3599}),
                ("[3600, 86400]", {"signerName": "kubernetes.io/a", "maxExpirationSeconds": 86401}),
                ("domain-prefixed", {"unverifiedUserAnnotations": {"plain": ""}})):
            self.rejected(422, text, "POST", REQUESTS, self.request(**spec))
        path = self.created(podName="listed")
        self.assertEqual(self.admin.get(path)["spec"]["maxExpirationSeconds"], 86400)
        self.rejected(422, "field is immutable", "PATCH", path, {"spec": {"podName": "q"}})
        self.assertEqual(
            self.table("podcertificaterequests", "--field-selector=spec.podName=listed")[1][1:],
            ["listed", "default", "n", SIGNER, "Pending"])

    def test_a_request_is_answered_once_with_a_fitting_certificate(self):
        path, good = self.created() + "/status", self.signer.status(self.stub)
        for text, status in (
                ("requested public key", self.signer.status(stub_request())),
                ("within 5 minutes", self.signer.status(self.stub, ahead=3600)),
                ("<= spec.maxExpirationSeconds", self.signer.status(self.stub, days=2)),
                ("10 minutes after", {**good, "beginRefreshAt": good["notBefore"]}),
                ("NotAfter time encoded", {**good, "notAfter": good["notBefore"]}),
                ("at least one certificate", {**good, "certificateChain": "text"}),
                ("unless transitioning", {**good, "conditions": []}),
                ("must be empty when denying", {**good, **condition("Denied")}),
                ("Unsupported value", condition("Approved"))):
            self.rejected(422, text, "PATCH", path, {"status": status})
        self.rejected(403, "not permitted to sign", "PATCH", path, {"status": good},
                      self.account("stranger", "sign", "example.com/other"))
        self.account("issuer", "sign", SIGNER).call("PATCH", path, {"status": good})
        self.rejected(422, "immutable after", "PATCH", path, {"status": condition("Failed")})

    def test_projections_are_validated(self):
        for text, source in (
                ("either name or signerName", {"clusterTrustBundle": {"path": "t"}}),
                ("only one of",
                 {"clusterTrustBundle": {"path": "t", "name": "a", "signerName": SIGNER}}),
                ("path: Required", {"clusterTrustBundle": {"name": "a"}}),
                ("keyType: Unsupported", {"podCertificate": {**CERTIFICATE, "keyType": "DSA"}}),
                ("at least one of", {"podCertificate": {**CERTIFICATE, "keyPath": ""}}),
                ("must not contain '..'", {"podCertificate": {**CERTIFICATE, "keyPath": "../k"}}),
                ("duplicate paths",
                 {"podCertificate": {**CERTIFICATE, "certificateChainPath": "key"}})):
            self.rejected(422, text, "POST", PODS, projecting("bad", "mine", source))

    def test_a_node_requests_only_what_its_pods_project(self):
        uids = {name: self.admin.call("POST", PODS, projecting(
            name, name, {"podCertificate": CERTIFICATE}))["metadata"]["uid"]
                for name in ("mine", "theirs")}
        good = self.request(
            podName="mine", podUID=uids["mine"], nodeName="mine",
            nodeUID=self.admin.get("/api/v1/nodes/mine")["metadata"]["uid"],
            serviceAccountUID=self.admin.get(f"{ACCOUNTS}/default")["metadata"]["uid"])
        for change in ({"nodeName": "theirs"}, {"nodeUID": "x"}, {"podUID": "x"},
                       {"podName": "theirs", "podUID": uids["theirs"]},
                       {"serviceAccountName": "other"}, {"serviceAccountUID": "x"},
                       {"signerName": "example.com/other"}):
            bad = copy.deepcopy(good)
            bad["spec"].update(change)
            self.rejected(403, "can only request certificates", "POST", REQUESTS, bad, self.node)
        own = f"{REQUESTS}/{self.node.call('POST', REQUESTS, good)['metadata']['name']}"
        for path in own, f"{REQUESTS}?fieldSelector=spec.nodeName=mine", BUNDLES:
            self.node.get(path)
        for method, path in (("GET", self.created()), ("GET", REQUESTS), ("DELETE", own),
                             ("PATCH", f"{own}/status"), ("POST", BUNDLES)):
            self.rejected(403, "forbidden", method, path, {"metadata": {"name": "a"}}, self.node)


if __name__ == "__main__":
    if FAKETIME is None:
        support.skip("needs libfaketime")
    support.require("openssl", "kubectl")
    support.main()
