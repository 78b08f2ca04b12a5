"""What a node's certificate allows: the Node authorizer, NodeRestriction, the kubelet's server."""

import ssl
import unittest

from support import eventually, temporary_directory
from support.machines import PODS, Api, Server, pod, simulated_worker

DEFAULT = "/api/v1/namespaces/default"
LEASES = "/apis/coordination.k8s.io/v1/namespaces"


def pod_using(name, node):
    """A pod that refers to the objects NAME-env, NAME-volume, NAME-pull and NAME-claim."""
    made = pod(name, node, imagePullSecrets=[{"name": f"{name}-pull"}], volumes=[
        {"name": "a", "secret": {"secretName": f"{name}-volume"}},
        {"name": "b", "projected": {"sources": [{"configMap": {"name": f"{name}-volume"}}]}},
        {"name": "c", "persistentVolumeClaim": {"claimName": f"{name}-claim"}}])
    made["metadata"].update(labels={"app": name}, annotations={"note": "private"})
    made["spec"]["containers"][0].update(
        envFrom=[{"secretRef": {"name": f"{name}-env"}}, {"configMapRef": {"name": f"{name}-env"}}],
        env=[{"name": "PASSWORD", "value": "private"}],
        ports=[{"name": "web", "containerPort": 80}])
    return made


class Restriction(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = temporary_directory(cls.addClassCleanup)
        cls.server = Server(directory, "server", cls.addClassCleanup).start()
        cls.admin = cls.server.api
        cls.worker = simulated_worker(directory, "mine", cls.addClassCleanup, "127.0.0.2")
        cls.other = simulated_worker(directory, "theirs", cls.addClassCleanup, "127.0.0.3")
        for worker in cls.worker, cls.other:
            worker.join(cls.server)
            cls.admin.call("POST", PODS, pod_using(worker.name, worker.name))
        cls.node = Api(cls.server.address, cls.worker.pem())

    def allowed(self, method, path, body=None):
        status, answer = self.node.ask(method, path, body)
        self.assertIn(status, (200, 201, 403, 404), answer)
        return status != 403

    def test_a_node_reads_only_what_its_pods_refer_to(self):
        for path in ("secrets/{}-env", "secrets/{}-volume", "secrets/{}-pull", "configmaps/{}-env",
                     "configmaps/{}-volume", "persistentvolumeclaims/{}-claim", "pods/{}",
                     "secrets?fieldSelector=metadata.name={}-volume",
                     "pods?fieldSelector=spec.nodeName={}"):
            self.assertTrue(self.allowed("GET", f"{DEFAULT}/{path.format('mine')}"), path)
            self.assertFalse(self.allowed("GET", f"{DEFAULT}/{path.format('theirs')}"), path)
        for path in (f"{DEFAULT}/secrets", f"{DEFAULT}/secrets/mine-claim", "/api/v1/pods",
                     "/api/v1/namespaces/kube-system/secrets/mine-env", f"{PODS}/mine/log",
                     "/api/v1/secrets?fieldSelector=metadata.name=mine-env",
                     "/api/v1/secrets?view=addresses", f"{PODS}/theirs?view=addresses",
                     "/api/v1/pods?fieldSelector=spec.nodeName!=mine", "/apis/apps/v1/deployments"):
            self.assertFalse(self.allowed("GET", path), path)
        for path in ("/api/v1/nodes", "/api/v1/services", "/api/v1/namespaces",
                     "/apis/discovery.k8s.io/v1/endpointslices",
                     "/apis/networking.k8s.io/v1/servicecidrs",
                     "/apis/networking.k8s.io/v1/networkpolicies"):
            self.assertTrue(self.allowed("GET", path), path)

    def test_a_node_sees_only_labels_and_addresses_of_other_pods(self):
        listed = self.node.get(f"{PODS}?view=addresses&labelSelector=app=theirs")["items"]
        self.assertEqual(listed[0]["metadata"]["labels"], {"app": "theirs"})
        self.assertEqual(listed[0]["spec"]["containers"][0]["ports"][0]["name"], "web")
        watched = self.node.get(f"{PODS}?view=addresses&watch=1&timeoutSeconds=1")
        self.assertIn('"app":"theirs"', watched)
        for text in str(listed), watched:
            self.assertNotIn("private", text)
            self.assertNotIn("theirs-env", text)

    def test_a_node_changes_only_its_own_objects(self):
        label = {"metadata": {"labels": {"rack": "a"}}}
        self.assertTrue(self.allowed("PATCH", "/api/v1/nodes/mine", label))
        self.assertTrue(self.allowed("PATCH", f"{PODS}/mine/status", {"status": {"message": "m"}}))
        self.admin.call("POST", "/api/v1/nodes", {"metadata": {"name": "far"}, "status": {
            "addresses": [{"type": "InternalIP", "address": "192.0.2.5"}]}})
        role = {"metadata": {"labels": {"node-restriction.kubernetes.io/trusted": "yes"}}}
        for method, path, body in (
                ("PATCH", "/api/v1/nodes/theirs", label),
                ("PATCH", "/api/v1/nodes/theirs/status", label),
                ("PATCH", "/api/v1/nodes/mine", role),
                ("PATCH", "/api/v1/nodes/mine/status", role),
                ("PATCH", "/api/v1/nodes/mine", {"spec": {"taints": [
                    {"key": "a", "effect": "NoSchedule"}]}}),
                ("PATCH", "/api/v1/nodes/mine", {"spec": {"podCIDR": "10.9.0.0/24"}}),
                ("PATCH", "/api/v1/nodes/mine/status", {"status": {"addresses": [
                    {"type": "InternalIP", "address": "192.0.2.5"}]}}),
                ("POST", "/api/v1/nodes", {"metadata": {"name": "new"}}),
                ("DELETE", "/api/v1/nodes/mine", None),
                ("PATCH", "/api/v1/nodes/mine/status", {"status": {"nodeInfo": None}}),
                ("DELETE", "/skiff/v1/node", None),
                ("POST", PODS, pod("new", "mine")),
                ("PATCH", f"{PODS}/mine", label),
                ("PATCH", f"{PODS}/mine/status", label),
                ("PATCH", f"{PODS}/theirs/status", {"status": {"message": "m"}}),
                ("DELETE", f"{PODS}/theirs", None),
                ("POST", f"{PODS}/theirs/eviction", {"metadata": {"name": "theirs"}}),
                ("PATCH", f"{LEASES}/kube-node-lease/leases/theirs", label),
                ("POST", f"{LEASES}/kube-node-lease/leases", {"metadata": {"name": "new"}}),
                ("POST", f"{LEASES}/kube-system/leases", {"metadata": {"name": "mine"}})):
            self.assertFalse(self.allowed(method, path, body), (method, path, body))

    def test_a_node_gets_tokens_only_for_its_own_pods(self):
        path = f"{DEFAULT}/serviceaccounts/default/token"

        def bound_to(name):
            uid = self.admin.get(f"{PODS}/{name}")["metadata"]["uid"]
            return {"spec": {"boundObjectRef": {"apiVersion": "v1", "kind": "Pod", "name": name,
                                                "uid": uid}}}

        self.assertEqual(self.node.ask("POST", path, bound_to("mine"))[0], 201)
        self.assertFalse(self.allowed("POST", path, bound_to("theirs")))
        self.assertFalse(self.allowed("POST", path, {"spec": {}}))

    def test_the_kubelet_streams_only_to_the_api_server(self):
        self.admin.call("POST", PODS, pod("plain", "mine"))
        eventually(lambda: self.admin.phase("plain"), "Running")
        self.admin.get(f"{PODS}/plain/log")
        node = self.admin.get("/api/v1/nodes/mine")
        address = node["metadata"]["annotations"]["skiff.dev/kubelet-address"]
        for identity in (None, self.server.admin_pem, self.other.pem(),
                         self.other.pem("servingCertificate")):
            client, path = Api(address, identity), "/logs?node=mine&namespace=default&pod=plain"
            self.assertIn(client.ask("GET", path)[0], (401, 404), identity)
            client.tls.minimum_version = ssl.TLSVersion.TLSv1_3  # As an API server connects.
            with self.assertRaises(OSError, msg=identity):
                client.ask("GET", path)


if __name__ == "__main__":
    unittest.main()
