"""The harness over HTTP and from the command line, and who may use it."""

import json
import subprocess
import unittest

from api_client import CONTROL, MAPS, Api, config_map, start
from support import SKIFF, main, temporary_directory
from support.dev_cluster import DevCluster


def skiff_test(kubeconfig, *words):
    return subprocess.run([SKIFF, "test", *words, "--kubeconfig", kubeconfig], capture_output=True,
                          text=True, check=False)


class RoutesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.api = start(cls.addClassCleanup, "--clock", "virtual", "--nodes", "2")
        cls.api.control("/save", name="clean")

    def setUp(self):
        self.api.control("/restore", name="clean")

    def shell(self, *words):
        done = skiff_test(self.api.config["kubeconfigPath"], *words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def test_the_clock_and_the_objects_are_restored(self):
        began = self.api.control("/settle")["time"]
        self.shell("save")
        self.api.ok("POST", MAPS, config_map("later"))
        self.shell("advance", "24h")
        self.shell("settle")
        self.shell("assert-idle", "1m")
        self.assertGreater(self.api.control("/settle")["time"][:10], began[:10])
        self.shell("restore")
        self.assertEqual(self.api.control("/settle")["time"], began)
        self.assertEqual(self.api.call("GET", MAPS + "/later")[0], 404)
        self.api.control("/saved/default", "DELETE")
        self.assertEqual(self.api.call("POST", CONTROL + "/restore")[0], 404)

    def test_faults_of_the_cluster(self):
        self.shell("fault", "killNode", "node=node-1")
        self.assertEqual([node["alive"] for node in json.loads(self.shell("inspect"))["nodes"]],
                         [True, False])
        self.shell("fault", "failWrites", "count=2", "objectKind=configmap", "name=7",
                   "error=Conflict")
        self.assertEqual([self.api.call("POST", MAPS, config_map("7"))[0] for _ in range(3)],
                         [409, 409, 201])

    def test_every_route_of_the_openapi_document_is_served(self):
        paths = json.loads(self.shell("openapi"))["paths"]
        self.assertIn(CONTROL + "/exploration/next", paths)
        for path, methods in paths.items():
            for method in methods:
                status, error = self.api.call(method.upper(), path.replace("{name}", "x"), {"x": 1})
                self.assertEqual(status, 400, (method, path))
                self.assertIn('the field "x" is unknown', error["message"])

    def test_bad_requests_name_their_mistake(self):
        for method, path, body, status, message in [
                ("POST", "/advance", {}, 400, '"seconds" is required'),
                ("POST", "/advance", {"seconds": -1}, 400, "must be a number from 0"),
                ("POST", "/advance", {"seconds": "1h"}, 400, "must be a number from 0"),
                ("POST", "/settle", "[", 400, "POST /settle"),
                ("POST", "/settle", "[]", 400, "must be a JSON object"),
                ("GET", "/settle", None, 400, "takes POST, not GET"),
                ("GET", "/absent", None, 404, "no route"),
                ("POST", "/faults", {"kind": "flood"}, 400, "is not one of killNode"),
                ("POST", "/faults", {"kind": "killNode", "node": "x"}, 404, "x"),
                ("PUT", "/clients/a:b", {}, 400, "client name"),
                ("GET", "/clients/absent", None, 404, "no test client"),
                ("POST", "/exploration/next", {}, 404, "no exploration")]:
            got, error = self.api.call(method, CONTROL + path, body)
            self.assertEqual(got, status, (path, error))
            self.assertIn(message, error["message"])

    def test_a_role_that_allows_everything_is_not_enough(self):
        self.api.ok("POST", "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", {
            "metadata": {"name": "everything"},
            "roleRef": {"kind": "ClusterRole", "name": "cluster-admin"},
            "subjects": [{"kind": "ServiceAccount", "name": "default", "namespace": "default"}]})
        token = self.api.ok("POST", "/api/v1/namespaces/default/serviceaccounts/default/token",
                            {"spec": {}})["status"]["token"]
        account = Api(self.api.config, token)
        account.ok("GET", MAPS)
        self.assertEqual(account.call("POST", CONTROL + "/settle")[0], 403)
        self.assertIn(Api(self.api.config, "").call("POST", CONTROL + "/settle")[0], (401, 403))

    def test_it_is_off_by_default(self):
        with DevCluster(temporary_directory(self.addCleanup)) as cluster:
            for command in ("settle", "inspect"):
                self.assertIn("the cluster has no test control API",
                              skiff_test(cluster.kubeconfig, command).stderr)


if __name__ == "__main__":
    main()
