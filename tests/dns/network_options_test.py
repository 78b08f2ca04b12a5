"""The network options of `skiff dev` and `skiff server`, and how a cluster keeps them."""

import base64
import contextlib
import json
import pathlib
import socket
import ssl
import subprocess
import tempfile
import unittest
import urllib.request

from support import SKIFF, free_port, require, start

CUSTOM = ["--cluster-cidr", "10.42.0.0/16", "--service-cidr", "172.30.0.16/28",
          "--service-node-port-range", "8000-8002", "--cluster-domain", "Example.Test."]
API_NAME = "kubernetes.default.svc.example.test"


def free_address():
    return f"127.0.0.1:{free_port()}"


class Api:
    def __init__(self, kubeconfig, url):
        self.kubeconfig, self.url = kubeconfig, url

    def raw(self, verb, path, body=None):
        """Returns the decoded response, or the error text."""
        words = ["kubectl", "--kubeconfig", self.kubeconfig, verb, "--raw", path]
        done = subprocess.run(words + (["-f", "-"] if body else []), input=json.dumps(body),
                              capture_output=True, text=True, check=False)
        return json.loads(done.stdout) if done.returncode == 0 else done.stderr

    def create_service(self, name, ports=1, **spec):
        return self.raw("create", "/api/v1/namespaces/default/services", {
            "apiVersion": "v1", "kind": "Service", "metadata": {"name": name},
            "spec": {"ports": [{"name": f"p{i}", "port": 80 + i} for i in range(ports)], **spec}})


class NetworkOptionsTest(unittest.TestCase):
    def setUp(self):
        self.dir = self.enterContext(tempfile.TemporaryDirectory(prefix="skiff-options-"))

    def arguments(self, name, words):
        return [*words, "--runtime", "fake", "--listen", "127.0.0.1:0", "--data-dir",
                f"{self.dir}/{name}", "--kubeconfig", f"{self.dir}/{name}.config"]

    @contextlib.contextmanager
    def running(self, name, *words):
        with start(*self.arguments(name, words)) as run:
            yield Api(f"{self.dir}/{name}.config", run.url)

    def refusal(self, name, *words):
        done = subprocess.run([SKIFF, *self.arguments(name, words)], capture_output=True, text=True,
                              timeout=60, check=False)
        self.assertEqual(done.returncode, 1)
        return done.stderr

    def check_custom(self, api, service):
        spec = api.create_service(service, type="NodePort")["spec"]
        self.assertRegex(spec["clusterIP"], r"^172\.30\.0\.(1[89]|2\d|30)$")
        self.assertIn(spec["ports"][0]["nodePort"], range(8000, 8003))
        self.assertEqual(api.raw("get", "/.well-known/openid-configuration")["issuer"],
                         f"https://{API_NAME}")

    def test_options_reach_objects_tokens_and_certificate(self):
        with self.running("a", "dev", *CUSTOM) as api:
            self.check_custom(api, "web")
            cidr = api.raw("get", "/apis/networking.k8s.io/v1/servicecidrs/kubernetes")
            self.assertEqual(cidr["spec"]["cidrs"], ["172.30.0.16/28"])
            service = api.raw("get", "/api/v1/namespaces/default/services/kubernetes")
            self.assertEqual(service["spec"]["clusterIP"], "172.30.0.17")
            self.assertIn("does not match", api.create_service("old", clusterIP="10.96.0.20"))
            self.assertIn("valid ports is 8000-8002", api.raw(
                "create", "/api/v1/namespaces/default/services",
                {"metadata": {"name": "old"},
                 "spec": {"type": "NodePort", "ports": [{"port": 80, "nodePort": 30000}]}}))

            token = api.raw("create", "/api/v1/namespaces/default/serviceaccounts/default/token",
                            {"spec": {}})["status"]["token"]
            claims = json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))
            self.assertEqual([claims["iss"], *claims["aud"]], [f"https://{API_NAME}"] * 2)
            review = api.raw("create", "/apis/authentication.k8s.io/v1/tokenreviews",
                             {"spec": {"token": token}})
            self.assertTrue(review["status"]["authenticated"])

            context = ssl.create_default_context(cafile=f"{self.dir}/a/pki/ca.crt")
            for name in (API_NAME, "172.30.0.17"):
                with socket.create_connection(("127.0.0.1", int(api.url.split(":")[2]))) as plain:
                    context.wrap_socket(plain, server_hostname=name).close()

            request = urllib.request.Request(
                f"{api.url}/.well-known/openid-configuration",
                headers={"Host": API_NAME, "Authorization": f"Bearer {token}"})
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                                 urllib.request.HTTPSHandler(context=context))
            with opener.open(request) as response:
                self.assertEqual(json.load(response)["jwks_uri"],
                                 f"https://{API_NAME}/openid/v1/jwks")

    def test_small_ranges_are_exhausted_and_reused(self):
        with self.running("a", "dev", *CUSTOM) as api:
            self.assertIn("every node port of 8000-8002 is taken",
                          api.create_service("wide", ports=4, type="NodePort"))
            ports = api.create_service("web", ports=3, type="NodePort")["spec"]["ports"]
            self.assertEqual(sorted(port["nodePort"] for port in ports), [8000, 8001, 8002])
            results = [api.create_service(f"s{i}") for i in range(13)]
            self.assertIn("every address for services is taken", results[-1])
            services = api.raw("get", "/api/v1/services")["items"]
            self.assertEqual(len({one["spec"]["clusterIP"] for one in services}), 14)
            self.assertEqual(len(services), 14)
            api.raw("delete", "/api/v1/namespaces/default/services/web")
            self.check_custom(api, "again")

    def test_data_directory_and_snapshot_keep_the_settings(self):
        with self.running("a", "dev", *CUSTOM):
            pass
        for option, value in zip(CUSTOM[::2], ["10.43.0.0/16", "10.96.0.0/16", "1-2", "other"]):
            self.assertRegex(self.refusal("a", "dev", option, value),
                             f"{option[2:].replace('-', '_')}: the cluster was created with "
                             f".* cannot change to {value}")
        with self.running("a", "dev") as api:
            self.check_custom(api, "reopened")
        with self.running("a", "dev", *CUSTOM) as api:
            self.check_custom(api, "repeated")
        for words in (["save", "--offline", "--data-dir", f"{self.dir}/a"],
                      ["restore", "--data-dir", f"{self.dir}/b"]):
            subprocess.run([SKIFF, "snapshot", *words, f"{self.dir}/saved"], check=True,
                           stdout=subprocess.DEVNULL)
        with self.running("b", "dev") as api:
            self.check_custom(api, "restored")
        pathlib.Path(f"{self.dir}/b/network.json").write_text("{", encoding="utf-8")
        self.assertIn("network.json is damaged", self.refusal("b", "dev"))

    def test_cluster_with_defaults_refuses_another_range(self):
        with self.running("a", "dev"):
            pass
        self.assertIn("created with 10.96.0.0/16",
                      self.refusal("a", "dev", "--service-cidr", "10.43.0.0/16"))

    def test_joining_member_adopts_the_settings(self):
        second = free_address()
        with self.running("a", "server", "--name", "a", "--peer-listen", free_address(), *CUSTOM):
            token = subprocess.run(
                [SKIFF, "member", "add", "--data-dir", f"{self.dir}/a", "b", second],
                capture_output=True, text=True, check=True).stdout.strip()
            join = ["server", "--name", "b", "--peer-listen", second, "--join", token]
            self.assertIn("created with example.test",
                          self.refusal("b", *join, "--cluster-domain", "other"))
            with self.running("b", *join) as api:
                self.check_custom(api, "web")

    def test_invalid_values_are_refused(self):
        for option, value, message in [
                ("--service-cidr", "10.1.0.0/16,10.2.0.0/16", "has two ranges of one family"),
                ("--service-cidr", "10.0.0.0", "is not a range such as"),
                ("--service-cidr", "10.0.0.1/16", "write 10.0.0.0/16"),
                ("--service-cidr", "10.0.0.0/29", "prefix length from 8 to 28"),
                ("--service-cidr", "127.1.0.0/16", "reserved range 127.0.0.0/8"),
                ("--cluster-cidr", "10.0.0.0/25", "prefix length from 8 to 24"),
                ("--cluster-cidr", "10.0.0.0/8", "overlaps service_cidr 10.96.0.0/16"),
                ("--service-node-port-range", "9-8", "is not FIRST-LAST"),
                ("--service-node-port-range", "1-65536", "is not FIRST-LAST"),
                ("--service-node-port-range", "80", "is not FIRST-LAST"),
                ("--cluster-domain", "a..b", "is not a DNS name"),
                ("--cluster-domain", "a." * 61 + "b", "at most 121 characters")]:
            with self.subTest(value):
                self.assertIn(message, self.refusal("a", "dev", option, value))


if __name__ == "__main__":
    require("kubectl")
    unittest.main()
