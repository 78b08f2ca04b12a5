"""`skiff dashboard` over HTTP: login links, the origin checks, and whose permissions apply."""

import base64
import contextlib
import http.client
import http.server
import json
import os
import pty
import signal
import subprocess
import unittest
import urllib.parse

from demo_cluster import DemoCluster
from support import SKIFF, start

MAPS = "/api/v1/namespaces/default/configmaps"
HANDSHAKE = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13",
             "Sec-WebSocket-Key": base64.b64encode(bytes(16)).decode()}


class Page:
    """The requests that the page makes after it was opened by a link."""

    def __init__(self, link):
        url = urllib.parse.urlparse(link)
        self.host, self.token = url.netloc, url.fragment.removeprefix("login=")

    def send(self, method, path, body=None, headers=None):
        with contextlib.closing(http.client.HTTPConnection(self.host, timeout=60)) as connection:
            connection.request(method, path, body and json.dumps(body), {
                "Authorization": f"Bearer {self.token}", "Content-Type": "application/json",
                **(headers or {})})
            response = connection.getresponse()
            response.text = response.read().decode()
        return response

    def sign_in(self):
        self.token = json.loads(self.send("POST", "/session").text)["session"]
        return self


class ServerTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(DemoCluster(manifest=None))
        cls.page = Page(cls.cluster.dashboard().link).sign_in()

    def test_a_link_works_once_and_is_no_session(self):
        link = self.cluster.dashboard().link
        self.assertRegex(link, r"^http://127\.0\.0\.1:\d+/#login=[\w-]{32}$")
        self.assertEqual(Page(link).send("GET", MAPS).status, 401)
        page = Page(link).sign_in()
        again = Page(link).send("POST", "/session")
        self.assertEqual(again.status, 401)
        self.assertIn("already used", again.text)
        self.assertEqual(page.send("POST", "/session").status, 401)
        self.assertEqual(page.send("GET", MAPS).status, 200)
        page.send("DELETE", "/session")
        self.assertEqual(page.send("GET", MAPS).status, 401)

    def test_a_link_expires(self):
        page = Page(self.cluster.dashboard("--link-ttl", "1us").link)
        self.assertEqual(page.send("POST", "/session").status, 401)

    def test_enter_prints_another_link_and_a_signal_stops(self):
        keyboard, terminal = pty.openpty()
        self.addCleanup(os.close, keyboard)
        self.addCleanup(os.close, terminal)
        with subprocess.Popen([SKIFF, "dashboard"], env=self.cluster.environment, stdin=terminal,
                              stdout=subprocess.PIPE, text=True) as process:
            try:
                Page(process.stdout.readline().strip()).sign_in()
                os.write(keyboard, b"\n")
                second = Page(process.stdout.readline().strip()).sign_in()
                self.assertEqual(second.send("GET", "/version").status, 200)
            finally:
                process.send_signal(signal.SIGINT)
        self.assertEqual(process.returncode, 0)

    def test_other_origins_and_host_names_are_rejected(self):
        made = {"metadata": {"name": "guarded"}}
        port = self.page.host.split(":")[1]
        for headers in ({"Origin": "http://other.example"}, {"Origin": "http://127.0.0.1:1"},
                        {"Origin": "null"}, {"Host": f"other.example:{port}"},
                        {"Host": f"127.0.0.1.example:{port}"},
                        {"Host": "other.example", "Origin": "http://other.example"}):
            with self.subTest(headers):
                self.assertEqual(self.page.send("POST", MAPS, made, headers).status, 403)
        self.assertEqual(self.page.send("POST", MAPS, made, {"Authorization": ""}).status, 401)
        forwarded = {"Host": "localhost:8001", "Origin": "http://localhost:8001"}
        self.assertEqual(self.page.send("POST", MAPS, made, forwarded).status, 201)

    def test_a_websocket_needs_the_session_and_the_origin(self):
        def status(token, origin):
            return self.page.send("GET", f"{MAPS}?watch=1", headers={
                **HANDSHAKE, "Authorization": "", "Origin": origin,
                "Sec-WebSocket-Protocol": f"session.{token}"}).status

        self.assertEqual(status("wrong", f"http://{self.page.host}"), 401)
        self.assertEqual(status(self.page.token, "http://127.0.0.1:1"), 403)
        self.assertEqual(status(self.page.token, f"http://{self.page.host}"), 101)

    def test_every_response_has_the_policy_and_no_cookie(self):
        for path, status in (("/", 200), ("/vendor/chart.js", 200), (MAPS, 200), ("/metrics", 404),
                             ("/api/../metrics", 404), ("/api/%2e%2e/metrics", 404)):
            with self.subTest(path):
                response = self.page.send("GET", path)
                self.assertEqual(response.status, status)
                policy = response.headers["Content-Security-Policy"]
                self.assertIn("default-src 'none'", policy)
                self.assertIn("frame-ancestors 'none'", policy)
                self.assertNotIn("unsafe", policy)
                self.assertIsNone(response.headers["Set-Cookie"])
                self.assertIsNone(response.headers["Access-Control-Allow-Origin"])

    def test_the_page_has_the_permissions_of_the_kubeconfig(self):
        jane = Page(self.cluster.dashboard("--as", "jane").link).sign_in()
        for path in (MAPS, "/skiff/members"):
            denied = jane.send("GET", path, headers={"Impersonate-Group": "system:masters"})
            self.assertEqual(denied.status, 403)
            self.assertIn('User "jane" cannot', json.loads(denied.text)["message"])
        members = json.loads(self.page.send("GET", "/skiff/members").text)["members"]
        self.assertEqual([(one["leader"], one["self"]) for one in members], [(True, True)])

    def test_only_managed_fields_are_dropped_wherever_the_response_is_split(self):
        kept = {"name": ',"managedFields":[', "managed": [1], "managedField": [], "z": "\\"}
        fields = [{"a": '"]', "b": [[], "\\"], "c": "["}]
        item = json.dumps({"metadata": {"uid": "1", "managedFields": fields, **kept}},
                          separators=(",", ":"))

        class Api(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_GET(self):
                self.send_response(200)
                self.send_header("Content-Type", "application/json")
                self.send_header("Transfer-Encoding", "chunked")
                self.end_headers()
                parts = [part for i in range(1, len(item)) for part in (item[:i], f"{item[i:]},")]
                for part in ['{"items":[', *parts, *item, "]}", ""]:
                    self.wfile.write(f"{len(part):x}\r\n{part}\r\n".encode())

        api = self.cluster.serve(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Api))
        page = Page(self.cluster.dashboard("--server", f"http://{api.address}").link).sign_in()
        self.assertEqual(json.loads(page.send("GET", MAPS).text)["items"],
                         [{"metadata": {"uid": "1", **kept}}] * len(item))

    def test_bad_input_is_explained(self):
        error = self.cluster.error
        self.assertIn("want HOST:PORT", error("dashboard", "--listen", "8080"))
        self.assertIn("is in use", error("dashboard", "--listen", self.page.host))
        self.assertIn("must be positive", error("dashboard", "--link-ttl", "0"))

    def test_dev_names_the_command_and_a_stopped_cluster_is_reported(self):
        with DemoCluster(manifest=None) as other:
            page = Page(other.dashboard().link).sign_in()
            other.server.terminate()
            other.server.wait()
            response = page.send("GET", MAPS)
            self.assertEqual(response.status, 502)
            self.assertIn(f"cannot reach {other.server.url}", response.text)
            self.assertIn("cannot be reached", other.error("dashboard"))
            with start("dev", "--runtime", "fake", "--listen", "127.0.0.1:0", env=other.environment,
                       stderr=subprocess.STDOUT) as dev:
                lines = [dev.ready_line, dev.stdout.readline()]
        self.assertRegex(lines[0], r"^ready at \S+ \(export KUBECONFIG=\S+\)$")
        self.assertIn("`skiff dashboard`", lines[1])


if __name__ == "__main__":
    unittest.main()
