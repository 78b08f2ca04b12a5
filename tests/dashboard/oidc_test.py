"""Signing in to the dashboard by OIDC, over HTTP and in Chromium."""

import contextlib
import http.client
import json
import socket
import ssl
import unittest
import urllib.parse

import browser
from browser import Browser
from support import PATIENCE, eventually, free_port, temporary_directory
from support.home import Home
from support.oidc import Provider, self_signed

PODS = "/api/v1/namespaces/default/pods"
BINDING = json.dumps({
    "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding",
    "metadata": {"name": "jane"}, "roleRef": {"kind": "ClusterRole", "name": "view"},
    "subjects": [{"kind": "User", "name": "oidc:jane"}]})


class SignInTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.directory = temporary_directory(cls.addClassCleanup)
        cls.provider = Provider(cls.directory, cls.addClassCleanup)
        cls.home = cls.enterClassContext(Home())
        cls.home.dev("--authentication-config", cls.provider.write_config())
        cls.home.ok("apply", "-f", "-", given=BINDING)

    def setUp(self):
        vars(self.provider).update(lifetime=3600, overrides={}, secret=None, refreshes=True,
                                   refresh_tokens={}, down=False)

    def dashboard(self, *flags):
        self.port = free_port()
        process = self.home.start("dashboard", "--listen", f"127.0.0.1:{self.port}",
                                  *self.provider.dashboard_flags(), *flags)
        self.addCleanup(process.stop)
        return process.stdout.readline().strip()

    def ask(self, method, path, session="", body=None, **headers):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port)) as connection:
            connection.request(method, path, body and json.dumps(body),
                               {"Authorization": f"Bearer {session}", **headers})
            response = connection.getresponse()
            return response.status, json.load(response)

    def authorize(self):
        """What the page has when the provider has redirected to it."""
        _, begun = self.ask("POST", "/sign-in")
        self.assertIn("code_challenge_method=S256", begun["url"])
        headers, _, _ = self.provider.answer("POST", begun["url"].removeprefix(self.provider.url),
                                             "user=jane", {})
        query = urllib.parse.urlsplit(headers["Location"]).query
        return {"attempt": begun["attempt"], **dict(urllib.parse.parse_qsl(query))}

    def sign_in(self):
        status, answer = self.ask("POST", "/session", body=self.authorize())
        self.assertEqual(status, 200, answer)
        return answer["session"]

    def watch(self, session):
        """A watch by WebSocket, as a file that ends with it."""
        stream = self.enterContext(socket.create_connection(("127.0.0.1", self.port), PATIENCE))
        stream.sendall((f"GET {PODS}?watch=1 HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\n"
                        "Connection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
                        f"Sec-WebSocket-Key: {'A' * 22}==\r\n"
                        f"Sec-WebSocket-Protocol: session.{session}\r\n\r\n").encode())
        file = self.enterContext(stream.makefile("rb"))
        self.assertIn(b" 101 ", file.readline())
        return file

    def test_a_session_has_the_users_permissions_until_sign_out(self):
        self.provider.secret = "s3:cr/et"
        self.dashboard("--oidc-client-secret-file", self.home.write("secret", "s3:cr/et\n"))
        self.assertEqual(self.ask("GET", PODS)[0], 401)
        session = self.sign_in()
        eventually(lambda: self.ask("GET", PODS, session)[0], 200)
        status, denied = self.ask("GET", "/api/v1/secrets", session)
        self.assertEqual(status, 403)
        self.assertIn('User "oidc:jane"', denied["message"])
        watch = self.watch(session)
        self.assertEqual(len(self.provider.refresh_tokens), 1)
        self.ask("DELETE", "/session", session)
        watch.read()
        self.assertEqual(self.ask("GET", PODS, session)[0], 401)
        eventually(lambda: len(self.provider.refresh_tokens) == 0)

    def test_state_verifier_nonce_and_code_belong_to_one_attempt(self):
        self.dashboard()

        def refusal(body):
            status, answer = self.ask("POST", "/session", body=body)
            self.assertEqual(status, 401)
            return answer["message"]

        own, other = self.authorize(), self.authorize()
        self.assertIn("not started in this tab", refusal(other | {"attempt": own["attempt"]}))
        self.assertIn("invalid_grant", refusal(own | {"code": other["code"]}))
        self.assertEqual(self.ask("POST", "/session", body=own)[0], 200)
        self.assertIn("invalid_grant", refusal(own))
        for claim, why in [("nonce", "nonce"), ("aud", "audience"), ("iss", "issuer")]:
            self.provider.overrides = {claim: "other"}
            self.assertIn(why, refusal(self.authorize()))

    def test_tokens_are_refreshed_until_the_provider_refuses(self):
        self.dashboard()
        self.provider.lifetime = 4
        session = self.sign_in()
        self.provider.down = True
        eventually(lambda: self.ask("GET", PODS, session)[0], 503)
        self.provider.down = False
        eventually(lambda: self.ask("GET", PODS, session)[0], 200)
        watch = self.watch(session)
        self.provider.overrides = {"sub": "another"}
        watch.read()
        eventually(lambda: self.ask("GET", PODS, session)[0], 401)

    def test_a_session_without_a_refresh_token_ends_with_its_token(self):
        self.dashboard()
        self.provider.lifetime, self.provider.refreshes = 4, False
        session = self.sign_in()
        eventually(lambda: self.ask("GET", "/session", session)[0], 401)

    def test_other_machines_need_tls_and_the_external_name(self):
        flags = self.provider.dashboard_flags()
        for more, why in [(["--listen", "0.0.0.0:0"], "needs --external-url"),
                          (["--external-url", "http://dash.test"], "needs TLS"),
                          (["--external-url", "https://dash.test/x"], "no path")]:
            self.assertIn(why, self.home.error("dashboard", *flags, *more))
        self.assertEqual(self.dashboard("--external-url", "https://Dash.test:443/"),
                         "https://dash.test/")
        for host, origin, status in [("dash.test", "https://dash.test", 200),
                                     ("dash.test", "http://dash.test", 403),
                                     ("other.test", "https://dash.test", 403)]:
            self.assertEqual(self.ask("POST", "/sign-in", Host=host, Origin=origin)[0], status)

    def test_a_browser_signs_in_and_out_over_https(self):
        certificate, key = self_signed(self.directory, "dashboard")
        url = self.dashboard("--tls-cert-file", certificate, "--tls-key-file", key)
        self.assertEqual(ssl.get_server_certificate(("127.0.0.1", self.port)),
                         certificate.read_text())
        with Browser() as page:
            self.provider.sign_in(page, url, "jane")
            page.see("oidc:jane", ".shell")
            self.assertNotIn("code=", page.run("return location.href"))
            page.run("[...document.querySelectorAll('button')]"
                     ".find(button => button.innerText === 'Sign out').click()")
            page.see("Sign in with 127.0.0.1", "#sign-in")
            self.provider.sign_in(page, url, "jane")
            page.see("oidc:jane", ".shell")
            page.run("return fetch('/session', {method: 'DELETE', headers: "
                     "{Authorization: `Bearer ${localStorage.session}`}}).then(() => null)")
            page.see("You are not signed in")
            self.provider.overrides = {"groups": [1]}
            self.provider.sign_in(page, url, "jane")
            page.see("The cluster does not accept this account")
            self.assertEqual(page.errors(), [])


if __name__ == "__main__":
    browser.main()
