"""A server that the cases of a class share, and a webhook server."""

import base64
import contextlib
import http.server
import json
import ssl
import subprocess
import threading
import unittest

from support import eventually, temporary_directory
from support.machines import Server

ADMISSION = "/apis/admissionregistration.k8s.io/v1"
CRDS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
MAPS = "/api/v1/namespaces/default/configmaps"
RBAC = "/apis/rbac.authorization.k8s.io/v1"


class ServerTest(unittest.TestCase):
    """Each of USERS has its name as its token, and is in the group `testers`."""

    USERS = ("alice", "bob")

    @classmethod
    def setUpClass(cls):
        cls.directory = temporary_directory(cls.addClassCleanup)
        tokens = cls.directory / "tokens"
        tokens.write_text("".join(f"{user},{user},{user},testers\n" for user in cls.USERS))
        cls.server = Server(cls.directory, "a", cls.addClassCleanup, "--runtime", "fake",
                            "--token-auth-file", tokens, command="dev").start()
        cls.api = cls.server.api

    def create(self, path, body):
        """Creates an object that is deleted after the case."""
        made = self.api.call("POST", path, body)
        self.addCleanup(self.api.ask, "DELETE", f"{path}/{made['metadata']['name']}")
        return made

    def grant(self, group, resources):
        self.create(f"{RBAC}/clusterroles", {"metadata": {"name": "testers"}, "rules": [
            {"apiGroups": [group], "resources": resources, "verbs": ["*"]}]})
        self.create(f"{RBAC}/clusterrolebindings", {
            "metadata": {"name": "testers"}, "subjects": [{"kind": "Group", "name": "testers"}],
            "roleRef": {"kind": "ClusterRole", "name": "testers"}})

    def condition(self, path, kind):
        found = self.api.get(path).get("status", {}).get("conditions") or []
        return next((one for one in found if one["type"] == kind), {})

    def define(self, plural, versions, **spec):
        """Defines a custom resource of example.com, stored in its first version."""
        path = f"{CRDS}/{plural}.example.com"
        self.create(CRDS, {"metadata": {"name": f"{plural}.example.com"}, "spec": {
            "group": "example.com", "scope": "Namespaced",
            "names": {"plural": plural, "kind": plural.capitalize()[:-1]},
            "versions": [{"name": name, "served": True, "storage": index == 0,
                          "schema": {"openAPIV3Schema": {"type": "object", "properties": {
                              "spec": schema}}}}
                         for index, (name, schema) in enumerate(versions.items())], **spec}})
        eventually(lambda: self.condition(path, "Established").get("status"), "True")
        return path

    def serve_webhook(self, respond):
        """Serves reviews; `respond` maps a request to a response. Returns a clientConfig."""

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                request = review.pop("request")
                body = json.dumps({**review, "response": {"uid": request["uid"],
                                                          **respond(request)}}).encode()
                with contextlib.suppress(OSError):  # The caller may have gone.
                    self.send_response(200)
                    self.send_header("Content-Type", "application/json")
                    self.send_header("Content-Length", str(len(body)))
                    self.end_headers()
                    self.wfile.write(body)

            def log_message(self, *_):
                pass

        class Listener(http.server.ThreadingHTTPServer):
            request_queue_size = 128

        certificate, key = self.directory / "hook.crt", self.directory / "hook.key"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                        "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=hook", "-addext",
                        "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate],
                       check=True, capture_output=True)
        listener = Listener(("127.0.0.1", 0), Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        listener.socket = context.wrap_socket(listener.socket, server_side=True)
        threading.Thread(target=listener.serve_forever, args=(0.02,), daemon=True).start()
        self.addCleanup(listener.server_close)
        self.addCleanup(listener.shutdown)
        return {"url": f"https://127.0.0.1:{listener.server_port}",
                "caBundle": base64.b64encode(certificate.read_bytes()).decode()}

    def admit_by_webhook(self, respond, group="", resource="configmaps", operation="CREATE"):
        self.create(f"{ADMISSION}/mutatingwebhookconfigurations", {
            "metadata": {"name": "hook"}, "webhooks": [{
                "name": "hook.example.com", "sideEffects": "None", "timeoutSeconds": 30,
                "admissionReviewVersions": ["v1"], "clientConfig": self.serve_webhook(respond),
                "rules": [{"operations": [operation], "apiGroups": [group], "apiVersions": ["*"],
                           "resources": [resource]}]}]})
