"""An API server of somebody else's behind an APIService: kubectl finds its kind and gets its
objects, and it learns who asks.

SKIFF_BINARY is the program, KUBECTL the client, if it is not the one in the PATH. Without a client
the test is skipped.
"""

import base64
import http.server
import json
import os
import pathlib
import shutil
import ssl
import subprocess
import sys
import tempfile
import threading

from support import eventually, skip
from support.dev_cluster import DevCluster

VERSION = "gauges.test/v1"
RESOURCES = {"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": VERSION, "resources": [
    {"name": "gauges", "singularName": "gauge", "namespaced": True, "kind": "Gauge",
     "verbs": ["get", "list"], "shortNames": ["gg"]}]}


GAUGE = {"type": "object", "description": "Shows how full something is.", "properties": {
    "reading": {"type": "integer", "description": "In litres."}},
         "x-kubernetes-group-version-kind": [
             {"group": "gauges.test", "version": "v1", "kind": "Gauge"}]}
OPENAPI = {"openapi": "3.0.0", "info": {"title": "gauges", "version": "1"},
           "paths": {f"/apis/{VERSION}/namespaces/{{namespace}}/gauges": {"get": {
               "responses": {"200": {"description": "OK"}}, "x-kubernetes-action": "list",
               "x-kubernetes-group-version-kind": GAUGE["x-kubernetes-group-version-kind"][0]}}},
           "components": {"schemas": {"Gauge": GAUGE}}}


class Gauges(http.server.BaseHTTPRequestHandler):
    """Has one object, which is called after whoever asks."""

    def do_GET(self):  # pylint: disable=invalid-name
        gauge = {"kind": "Gauge", "apiVersion": VERSION, "metadata": {
            "name": self.headers["X-Remote-User"], "namespace": "default"}}
        path = self.path.partition("?")[0]
        answer = {f"/apis/{VERSION}": RESOURCES,
                  "/openapi/v3": {"paths": {f"apis/{VERSION}": {
                      "serverRelativeURL": f"/openapi/v3/apis/{VERSION}?hash=1"}}},
                  f"/openapi/v3/apis/{VERSION}": OPENAPI,
                  f"/apis/{VERSION}/namespaces/default/gauges": {
                      "kind": "GaugeList", "apiVersion": VERSION, "metadata": {}, "items": [gauge]},
                  }.get(path)
        body = json.dumps(answer).encode()
        self.send_response(404 if answer is None else 200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


def serve(directory, client_authority):
    """Lets in whom that authority has signed. The server, and what vouches for it."""
    certificate, key = f"{directory}/gauges.crt", f"{directory}/gauges.key"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:prime256v1", "-nodes", "-keyout", key, "-out", certificate,
                    "-subj", "/CN=gauges", "-addext", "subjectAltName=DNS:gauges.default.svc"],
                   check=True, capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    context.load_verify_locations(cadata=client_authority)
    context.verify_mode = ssl.CERT_REQUIRED
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Gauges)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server, pathlib.Path(certificate).read_bytes()


def registration(port, authority):
    service = {"kind": "Service", "apiVersion": "v1",
               "metadata": {"name": "gauges", "namespace": "default"},
               "spec": {"type": "ExternalName", "externalName": "localhost"}}
    api = {"kind": "APIService", "apiVersion": "apiregistration.k8s.io/v1",
           "metadata": {"name": "v1.gauges.test"},
           "spec": {"group": "gauges.test", "version": "v1", "groupPriorityMinimum": 100,
                    "versionPriority": 100, "caBundle": base64.b64encode(authority).decode(),
                    "service": {"name": "gauges", "namespace": "default", "port": port}}}
    return json.dumps({"kind": "List", "apiVersion": "v1", "items": [service, api]})


def main():
    kubectl = shutil.which(os.environ.get("KUBECTL", "kubectl"))
    if kubectl is None:
        skip("needs kubectl")
    with tempfile.TemporaryDirectory(prefix="skiff-aggregation-") as directory, \
            DevCluster(directory, nodes=0) as cluster:
        environment = {"PATH": os.environ["PATH"], "HOME": directory,
                       "KUBECONFIG": cluster.kubeconfig}

        def run(*arguments, given=None):
            done = subprocess.run([kubectl, *arguments], env=environment, input=given, text=True,
                                  stdout=subprocess.PIPE, check=True)
            return done.stdout

        # The server makes it when it has started.
        trust = eventually(lambda: run("get", "configmap", "-n", "kube-system", "-o", "json",
                                       "--ignore-not-found", "extension-apiserver-authentication"))
        trust = json.loads(trust)["data"]
        assert json.loads(trust["requestheader-username-headers"]) == ["X-Remote-User"], trust
        server, authority = serve(directory, trust["requestheader-client-ca-file"])
        run("apply", "-f", "-", given=registration(server.server_port, authority))
        run("wait", "--for=condition=Available", "apiservice/v1.gauges.test", "--timeout=20s")
        found = run("api-resources", "--api-group=gauges.test", "--no-headers")
        assert found.split() == ["gauges", "gg", VERSION, "true", "Gauge"], found
        names = run("get", "gg", "-o", "name")
        assert names == "gauge.gauges.test/kubernetes-admin\n", names
        explained = run("explain", "gauges.reading")
        assert "In litres." in explained, explained
        server.shutdown()
    return 0


if __name__ == "__main__":
    sys.exit(main())
