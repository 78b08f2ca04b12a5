"""The Authorization header that each kind of kubeconfig user gives, on a mock API server."""
import base64
import contextlib
import http.server
import json
import ssl
import subprocess
import sys
import threading
import unittest
import urllib.parse

import skiff
import support
from support.api_proxy import kubeconfig_for

PODS = {"resources": [{"name": "pods", "kind": "Pod", "namespaced": True}]}


def id_token(expiry):
    parts = ({"alg": "RS256"}, {"iss": "issuer", "exp": expiry}, "signature")
    return ".".join(base64.urlsafe_b64encode(json.dumps(part).encode()).decode().rstrip("=")
                    for part in parts)


@contextlib.contextmanager
def serving(answer, tls=None):
    """Yields the URL of a server that sends `answer(request, body)` as JSON."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            sent = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
            body = json.dumps(answer(self, sent)).encode()
            self.send_response(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        do_POST = do_GET

        def log_message(self, *_):
            pass

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        yield f"http{'s' if tls else ''}://127.0.0.1:{server.server_port}"
        server.shutdown()


class AuthorizationTest(unittest.TestCase):
    def setUp(self):
        self.directory = support.temporary_directory(self.addCleanup)
        self.file = self.directory / "kubeconfig"
        self.url = self.enterContext(serving(
            lambda request, _: {**PODS, "seen": request.headers["Authorization"]}))

    def header(self, user=None):
        if user is not None:
            self.file.write_text(kubeconfig_for(self.url, user))
        with skiff.connect(self.file) as client:
            return client.request("GET", "/").json()["seen"]

    def provider(self, name, config):
        return {"auth-provider": {"name": name, "config": config}}

    def test_stored_credentials(self):
        (self.directory / "token").write_text("file\n")
        lasting = {"access-token": "a", "expiry": "2999-01-01T00:00:00Z",
                   "expires-on": "32000000000"}
        for user, expected in (
                ({}, None), ({"username": "u", "password": "p"}, "Basic dTpw"),
                ({"tokenFile": "token"}, "Bearer file"),
                ({"token": "inline", "tokenFile": "token"}, "Bearer inline"),
                ({"token": "inline", **self.provider("gcp", lasting)}, "Bearer a"),
                (self.provider("azure", lasting), "Bearer a")):
            self.assertEqual(self.header(user), expected, user)

    def test_an_expired_token_that_cannot_be_renewed_names_the_remedy(self):
        old = {"access-token": "a", "expiry": "2001-01-01T00:00:00Z", "expires-on": "1",
               "id-token": id_token(1)}
        for name, remedy in ("gcp", "gke-gcloud"), ("azure", "kubelogin"), ("oidc", "log in again"):
            with self.assertRaisesRegex(skiff.ForbiddenError, remedy):
                self.header(self.provider(name, old))

    def test_gcp_runs_its_command(self):
        script = self.directory / "gcloud.py"
        script.write_text("""print('{"credential": {"access_token": "new"}}')""")
        self.assertEqual(self.header(self.provider(
            "gcp", {"cmd-path": sys.executable, "cmd-args": str(script)})), "Bearer new")

    def test_oidc_renews_its_token_and_stores_it(self):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-nodes", "-subj", "/CN=issuer",
                        "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", "key", "-out", "ca",
                        "-pkeyopt", "ec_paramgen_curve:P-256"],
                       cwd=self.directory, check=True, capture_output=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self.directory / "ca", self.directory / "key")
        fresh, redeemed = id_token(32000000000), []

        def answer(request, body):
            if request.command == "GET":
                return {"token_endpoint": f"{issuer}/token"}
            redeemed.extend(urllib.parse.parse_qs(body)["refresh_token"])
            return {"id_token": fresh, "refresh_token": "the-second-refresh-token"}

        issuer = self.enterContext(serving(answer, tls))
        user = self.provider("oidc", {
            "idp-issuer-url": issuer, "idp-certificate-authority": "ca", "client-id": "skiff",
            "id-token": id_token(1), "refresh-token": "the-first-refresh-token"})
        self.assertEqual([self.header(user), self.header()], [f"Bearer {fresh}"] * 2)
        self.assertEqual(redeemed, ["the-first-refresh-token"])
        self.assertIn("the-second-refresh-token", self.file.read_text())

    def test_a_plugin_runs_again_when_its_credential_expires(self):
        plugin = self.directory / "plugin"
        plugin.write_text("""#!/bin/sh
echo >> runs
printf '{"apiVersion": "client.authentication.k8s.io/v1beta1", "kind": "ExecCredential",
  "status": {"token": "%s%s", "expirationTimestamp": "2001-01-01T00:00:00Z"}}' $WORD $(wc -l < runs)
""")
        plugin.chmod(0o700)
        header = self.header({"exec": {"apiVersion": "client.authentication.k8s.io/v1beta1",
                                       "command": "./plugin",
                                       "env": [{"name": "WORD", "value": "run"}]}})
        runs = len((self.directory / "runs").read_text())
        self.assertGreater(runs, 1)
        self.assertEqual(header, f"Bearer run{runs}")


if __name__ == "__main__":
    support.main()
