"""`skiff envtest`, and its stand-ins started with the flags that envtest passes."""
import base64
import http.server
import json
import os
import pathlib
import ssl
import subprocess
import tempfile
import threading
import unittest

from envtest import ControlPlane, make_certificates
from support.hosts import eventually, main

SKIFF = pathlib.Path(os.environ["SKIFF_BINARY"]).resolve()
CORE = "/api/v1/namespaces/default"
POD = {"metadata": {"name": "web"},
       "spec": {"serviceAccountName": "absent", "containers": [{"name": "web", "image": "web"}]}}
NODE = {"metadata": {"name": "node"},
        "status": {"allocatable": {"cpu": "1", "memory": "1Gi", "pods": "10"},
                   "conditions": [{"type": "Ready", "status": "True"}]}}


def fill(directory, **variables):
    return subprocess.run([SKIFF, "envtest", directory], capture_output=True, text=True,
                          env={**os.environ, **variables}, check=False)


def decode(part):
    return base64.urlsafe_b64decode(part + "==")


class Webhook(http.server.BaseHTTPRequestHandler):
    """Rejects every request, with its own request line as the reason."""

    def do_POST(self):
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        review["response"] = {"uid": review.pop("request")["uid"], "allowed": False,
                              "status": {"message": self.requestline}}
        body = json.dumps(review).encode()
        self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Type: application/json\r\n"
                         b"Content-Length: %d\r\n\r\n%s" % (len(body), body))


class DirectoryTest(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_it_is_filled_and_can_be_filled_again(self):
        assets = self.directory / "new/assets"
        done = fill(assets, PATH=str(self.directory))
        self.assertEqual((done.returncode, done.stdout), (0, f"{assets}\n"))
        self.assertIn("kubectl is not on PATH", done.stderr)
        (self.directory / "kubectl").touch(0o755)
        self.assertEqual(fill(assets, PATH=f"{assets}:{self.directory}").stderr, "")
        self.assertEqual({path.name: path.resolve() for path in assets.iterdir()},
                         {"etcd": SKIFF, "kube-apiserver": SKIFF,
                          "kubectl": self.directory / "kubectl"})

    def test_other_programs_are_not_replaced(self):
        real = self.directory / "kube-apiserver"
        real.write_text("real")
        self.assertIn("is not a link to skiff; choose another", fill(self.directory).stderr)
        self.assertEqual((os.listdir(self.directory), real.read_text()), ([real.name], "real"))
        self.assertIn("cannot create the directory", fill(real / "below").stderr)


class ControlPlaneTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.directory = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        make_certificates(cls.directory)
        fill(cls.directory / "assets").check_returncode()

    def start(self, *flags, **variables):
        self.plane = ControlPlane(self.directory / "assets", self.directory, 0.01)
        self.addCleanup(self.plane.close)
        self.plane.start(*flags, **variables)

    def ok(self, method, path, body=None):
        status, answer = self.plane.call(method, path, body)
        self.assertLess(status, 300, answer)
        return answer

    def names(self, path):
        return [item["metadata"]["name"] for item in self.ok("GET", path)["items"]]

    def test_it_starts_as_bare_as_kube_apiserver_and_stops_cleanly(self):
        self.start()
        self.assertEqual(self.names("/api/v1/services"), ["kubernetes"])
        self.assertEqual(self.ok("GET", f"{CORE}/services/kubernetes")["spec"]["clusterIP"],
                         "10.0.0.1")
        for path in ("/api/v1/nodes", "/api/v1/serviceaccounts", f"{CORE}/configmaps",
                     "/apis/storage.k8s.io/v1/storageclasses",
                     "/apis/networking.k8s.io/v1/ingressclasses"):
            self.assertEqual(self.names(path), [], path)
        self.assertEqual(self.plane.call("GET", f"{CORE}/pods", user="jane")[0], 403)
        self.plane.close()
        self.assertEqual([process.returncode for process in self.plane.processes], [0, 0])
        self.assertEqual(self.plane.log.read_text(), "")

    def test_tokens_have_the_given_issuer_and_key(self):
        self.start()
        self.ok("POST", f"{CORE}/serviceaccounts", {"metadata": {"name": "robot"}})
        token = self.ok("POST", f"{CORE}/serviceaccounts/robot/token", {})["status"]["token"]
        self.assertEqual(json.loads(decode(token.split(".")[1]))["iss"], "https://127.0.0.1:6443/")
        key = self.ok("GET", "/openid/v1/jwks")["keys"][0]
        public = subprocess.check_output(["openssl", "pkey", "-pubout", "-outform", "DER", "-in",
                                          self.directory / "sa-signer.key"])
        self.assertEqual(decode(key["x"]) + decode(key["y"]), public[-64:])

    def test_the_doubled_slash_in_envtests_webhook_urls_is_removed(self):
        self.start()
        certificate = self.directory / "apiserver.crt"
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(certificate, self.directory / "apiserver.key")
        server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Webhook))
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        self.addCleanup(server.shutdown)
        self.ok("POST", "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations", {
            "metadata": {"name": "pods"}, "webhooks": [{
                "name": "pods.example.com", "admissionReviewVersions": ["v1"],
                "sideEffects": "None", "clientConfig": {
                    "url": f"https://127.0.0.1:{server.server_port}//validate",
                    "caBundle": base64.b64encode(certificate.read_bytes()).decode()},
                "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"],
                           "resources": ["pods"]}]}]})
        self.assertIn("POST /validate?", self.plane.call("POST", f"{CORE}/pods", POD)[1]["message"])

    def test_only_the_named_controllers_run(self):
        for controllers, node in (("scheduler,serviceaccount-controller", "node"),
                                  ("serviceaccount-controller", None)):
            self.start(SKIFF_ENVTEST_CONTROLLERS=controllers)
            self.ok("POST", "/api/v1/nodes", NODE)
            self.ok("POST", f"{CORE}/pods", POD)
            # The scheduler would bind the pod while this controller answers these writes.
            for name in "abcde":
                self.ok("POST", "/api/v1/namespaces", {"metadata": {"name": name}})
                eventually(lambda name=name: self.names(
                    f"/api/v1/namespaces/{name}/serviceaccounts"), ["default"])
            eventually(lambda: self.ok("GET", f"{CORE}/pods/web")["spec"].get("nodeName"), node)
            self.assertEqual(self.names(f"{CORE}/configmaps"), [])
            self.plane.close()

    def test_all_controllers_come_with_a_node(self):
        self.start(SKIFF_ENVTEST_CONTROLLERS="all")
        self.ok("POST", f"{CORE}/pods", POD)
        eventually(lambda: self.ok("GET", f"{CORE}/pods/web")["status"]["phase"], "Running")

    def test_further_flags(self):
        self.start("--authorization-mode", "AlwaysAllow", "--audit-log-path=-",
                   "--enable-admission-plugins=ServiceAccount,AlwaysPullImages")
        self.assertEqual(self.plane.call("GET", f"{CORE}/pods", user="jane")[0], 200)
        self.assertEqual(self.plane.call("GET", f"{CORE}/pods", user=None)[0], 401)
        self.assertIn("absent", self.plane.call("POST", f"{CORE}/pods", POD)[1]["message"])
        self.assertRegex(self.plane.log.read_text(),
                         "AlwaysPullImages has no effect\nWarning: --audit-log-path has no effect")

    def test_bad_settings_are_named(self):
        key = self.directory / "jane.key"
        for flag, variables, message in (
                ("--authorization-mode=Webhook", {}, '"Webhook" is not supported'),
                ("--client-ca-file=/absent", {}, "--client-ca-file: .*/absent"),
                (f"--client-ca-file={key}", {}, "holds no PEM certificate"),
                (f"--tls-private-key-file={key}", {}, "are not a certificate and its key"),
                ("--service-account-signing-key-file=/dev/null", {}, "key-file: /dev/null"),
                ("word", {}, '"word" is not a flag'),
                ("", {"SKIFF_ENVTEST_CONTROLLERS": "gc"}, '"gc" is not one of all, .*scheduler'),
                ("", {"SKIFF_ENVTEST_NODES": "many"}, '"many" is not a number')):
            with self.subTest(message), self.assertRaisesRegex(RuntimeError, message):
                self.start(flag, **variables)
            self.plane.close()


if __name__ == "__main__":
    main()
