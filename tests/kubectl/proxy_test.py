"""Servers in real pods, by kubectl get --raw and through kubectl proxy as a browser has them."""

import http.client
import json
import re
import socket
import subprocess
import urllib.error
import urllib.request

from support import image
from support.kubectl import SOON, KubectlTest, main

WEB = r"""mkdir -p /tmp/www/there /tmp/www/cgi-bin; cd /tmp/www
echo '<a href="/there/">' >links.html
echo hello >index.html; echo there >there/index.html
printf '#!/bin/sh\necho\nexec /bin/busybox wc -c\n' >cgi-bin/count
busybox chmod +x cgi-bin/count; exec busybox httpd -f -p 8080 -h /tmp/www"""
# Switches to a protocol of its own: what it is sent comes back.
ECHO = r"""printf 'HTTP/1.1 101 Switching Protocols\r\nUpgrade: echo\r\nConnection: Upgrade\r\n\r\n'
exec cat"""
PODS = "/api/v1/namespaces/default/pods"
SERVICE = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"}, "spec": {
    "selector": {"app": "web"}, "ports": [{"port": 80, "targetPort": 8080}]}}


class Proxy(KubectlTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        web = image.pod("web", WEB)
        web["metadata"]["labels"] = {"app": "web"}
        web["spec"]["containers"][0].update(
            ports=[{"containerPort": 8080}],
            readinessProbe={"tcpSocket": {"port": 8080}, "periodSeconds": 1})
        echo = image.pod("echo", 'exec busybox nc -ll -p 7000 -e sh -c "$ECHO"')
        echo["spec"]["containers"][0].update(
            env=[{"name": "ECHO", "value": ECHO}],
            readinessProbe={"tcpSocket": {"port": 7000}, "periodSeconds": 1})
        local = image.pod("local", "exec busybox httpd -f -p 127.0.0.1:8080 -h /tmp")
        cls.create(web, echo, local)
        cls.kubectl("create", "-f", "-", given=json.dumps(SERVICE).encode())
        proxy = subprocess.Popen(["kubectl", "proxy", "--port=0"], env=cls.environment,
                                 stdout=subprocess.PIPE, text=True)
        cls.addClassCleanup(proxy.communicate)
        cls.addClassCleanup(proxy.kill)
        cls.port = int(re.search(r":(\d+)\s", proxy.stdout.readline())[1])

    def test_links_lead_back_through_the_proxy(self):
        self.assertEqual(self.kubectl("get", "--raw", f"{PODS}/web/proxy/links.html")[0],
                         f'<a href="{PODS}/web/proxy/there/">\n')

    def test_raw(self):
        for name in ("pods/web", "pods/web:8080", "services/web", "services/web:80"):
            path = f"/api/v1/namespaces/default/{name}/proxy/index.html"
            self.assertEqual(self.kubectl("get", "--raw", path)[0], "hello\n")

    def test_a_browser_follows_links(self):
        # The server sends it on to "/there/".
        with urllib.request.urlopen(f"http://127.0.0.1:{self.port}{PODS}/web/proxy/there") as page:
            self.assertEqual(page.read(), b"there\n")
            self.assertTrue(page.url.endswith("/web/proxy/there/"))

    def test_a_large_body(self):
        url = f"http://127.0.0.1:{self.port}{PODS}/web/proxy/cgi-bin/count"
        with urllib.request.urlopen(url, data=bytes(10 << 20)) as answer:
            self.assertEqual(int(answer.read()), 10 << 20)

    def test_a_response_before_the_end_of_the_body(self):
        # The server rejects a POST to a file, and closes without reading it.
        for _ in range(10):
            said = self.kubectl("create", "--raw", f"{PODS}/web/proxy/index.html", "-v=6", "-f",
                                "-", given=bytes(10 << 20), code=1)[1]
            self.assertIn("501 Not Implemented", said)

    def test_what_is_not_there(self):
        with self.assertRaises(urllib.error.HTTPError) as refused:
            urllib.request.urlopen(f"http://127.0.0.1:{self.port}{PODS}/web:81/proxy/")
        self.assertEqual(refused.exception.code, 503)
        self.assertRegex(json.load(refused.exception)["message"],
                         r"^error trying to reach service: dial tcp [\d.]+:81: connect: connection "
                         "refused$")
        # What listens for its own pod alone is not for others.
        said = self.kubectl("get", "--raw", f"{PODS}/local:8080/proxy/", code=1)[1]
        self.assertIn("connection refused", said)

    def test_another_protocol(self):
        with socket.create_connection(("127.0.0.1", self.port), SOON) as client:
            client.sendall((f"GET {PODS}/echo:7000/proxy/ HTTP/1.1\r\nHost: localhost\r\n"
                            "Connection: Upgrade\r\nUpgrade: echo\r\n\r\n").encode())
            answer = http.client.HTTPResponse(client)
            answer.begin()
            self.assertEqual((answer.status, answer.getheader("Upgrade")), (101, "echo"))
            client.sendall(b"the end")
            back = b""
            while not back.endswith(b"the end"):
                back += client.recv(4096)


if __name__ == "__main__":
    main()
