"""Admission webhooks of a cluster, played by a server of this test, and kubectl."""

import base64
import contextlib
import http.server
import json
import ssl
import subprocess
import threading

from support import image
from support.kubectl import SOON, KubectlTest, eventually, main


class Review(http.server.BaseHTTPRequestHandler):
    """Labels pods, denies those that are called "bad", and keeps quiet about "slow" ones."""

    protocol_version = "HTTP/1.1"
    ended = threading.Event()

    def do_POST(self):  # pylint: disable=invalid-name
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        request = review.pop("request")
        name = request.get("name")  # Of a controller's pods the server makes it up.
        response = {"uid": request["uid"], "allowed": name != "bad"}
        if name == "slow":
            self.ended.wait(SOON)
        if not response["allowed"]:
            response["status"] = {"code": 403, "message": "no bad pods", "reason": "Forbidden"}
        elif self.path.startswith("/label"):
            labels = {**request["object"]["metadata"].get("labels", {}), "seen": "yes"}
            patch = [{"op": "add", "path": "/metadata/labels", "value": labels}]
            response["patchType"] = "JSONPatch"
            response["patch"] = base64.b64encode(json.dumps(patch).encode()).decode()
            response["warnings"] = ["a label was added"]
        body = json.dumps({**review, "response": response}).encode()
        with contextlib.suppress(OSError):  # Nobody waits for it any more.
            self.send_response(200)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    def log_message(self, *_):
        pass


def configuration(kind, url, authority, **more):
    """Of one webhook, about new pods."""
    return {"apiVersion": "admissionregistration.k8s.io/v1", "kind": kind,
            "metadata": {"name": "pods"}, "webhooks": [{
                "name": "pods.hooks.test", "sideEffects": "None", "admissionReviewVersions": ["v1"],
                "clientConfig": {"url": url, "caBundle": base64.b64encode(authority).decode()},
                "rules": [{"operations": ["CREATE"], "apiGroups": [""], "apiVersions": ["v1"],
                           "resources": ["pods"]}], **more}]}


class Webhooks(KubectlTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        certificate, key = f"{cls.directory}/hooks.crt", f"{cls.directory}/hooks.key"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                        "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=hooks", "-addext",
                        "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate],
                       check=True, capture_output=True)
        with open(certificate, "rb") as file:
            cls.authority = file.read()
        cls.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Review)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        cls.server.socket = context.wrap_socket(cls.server.socket, server_side=True)
        cls.url = f"https://127.0.0.1:{cls.server.server_port}"
        threading.Thread(target=cls.server.serve_forever, daemon=True).start()
        cls.addClassCleanup(cls.server.server_close)
        cls.addClassCleanup(cls.server.shutdown)
        cls.addClassCleanup(Review.ended.set)

    def configure(self, kind, path, **more):
        made = configuration(kind, self.url + path, self.authority, **more)
        self.kubectl("apply", "-f", "-", given=json.dumps(made).encode())
        self.addCleanup(self.kubectl, "delete", kind, "pods", "--ignore-not-found")

    def try_pod(self, name, code=0, *words):
        given = json.dumps(image.pod(name)).encode()
        return self.kubectl("create", "-f", "-", *words, given=given, code=code)[1]

    def test_pods_are_changed_and_denied(self):
        self.configure("MutatingWebhookConfiguration", "/label")
        self.assertEqual(self.try_pod("good"), "Warning: a label was added\n")
        labels = self.kubectl("get", "pod", "good", "-o", "jsonpath={.metadata.labels}")[0]
        self.assertEqual(labels, '{"seen":"yes"}')
        denied = self.try_pod("bad", 1)
        self.assertIn('Error from server (Forbidden): error when creating "STDIN": admission '
                      'webhook "pods.hooks.test" denied the request: no bad pods', denied)
        listed = self.kubectl("get", "mutatingwebhookconfigurations")[0].split()
        self.assertEqual(listed[:5], ["NAME", "WEBHOOKS", "AGE", "pods", "1"])

    def test_pods_of_a_controller_pass_too(self):
        self.configure("MutatingWebhookConfiguration", "/label")
        job = {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "work"},
               "spec": {"template": {"spec": image.pod("", "true")["spec"]}}}
        self.kubectl("create", "-f", "-", given=json.dumps(job).encode())
        seen = ("get", "pods", "-l", "job-name=work,seen=yes", "-o", "name")
        eventually(lambda: self.kubectl(*seen)[0])

    def test_failures_are_open_or_closed(self):
        kind = "ValidatingWebhookConfiguration"
        self.configure(kind, "/check", timeoutSeconds=1)
        self.assertIn('Error from server (InternalError): error when creating "STDIN": Internal '
                      'error occurred: failed calling webhook "pods.hooks.test": failed to call '
                      f'webhook: Post "{self.url}/check?timeout=1s": context deadline exceeded',
                      self.try_pod("slow", 1))
        self.configure(kind, "/check", timeoutSeconds=1, failurePolicy="Ignore")
        self.try_pod("slow")
        self.assertIn("denied the request", self.try_pod("bad", 1, "--dry-run=server"))


if __name__ == "__main__":
    main()
