"""The hub: logs users in, gives each a pod with that user's claim, and passes cells on to it."""
from __future__ import annotations

import contextlib
import hmac
import html
import http.client
import http.cookies
import http.server
import secrets
import threading
import urllib.parse
from typing import Any

import skiff

NAMESPACE = "notebooks"
IMAGE = "notebook:v1"
NOTEBOOK_PORT = 8080
MAX_BYTES = 1 << 20
LOGIN_PAGE = """<h1>Notebooks</h1><form method=post action=/login>
<input name=user placeholder=user> <input name=password type=password placeholder=password>
<button>Log in</button></form>"""
NOTEBOOK_PAGE = """<h1>{user}'s notebook</h1><form method=post action=/run target=output>
<textarea name=cell rows=8 cols=80>ls -l</textarea><br><button>Run</button></form>
<iframe name=output width=660 height=300></iframe>
<form method=post action=/logout><button>Log out</button></form>"""


def claim_of(user: str) -> dict[str, Any]:
    return {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": user},
            "spec": {"storageClassName": "homes", "accessModes": ["ReadWriteOnce"],
                     "resources": {"requests": {"storage": "1Gi"}}}}


def pod_of(user: str) -> dict[str, Any]:
    labels = {"app": "notebook"}
    metadata = {"name": user, "labels": labels}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": {
        # The scheduler takes a node with the fewest notebooks.
        "topologySpreadConstraints": [{
            "maxSkew": 1, "topologyKey": "kubernetes.io/hostname",
            "whenUnsatisfiable": "DoNotSchedule", "labelSelector": {"matchLabels": labels}}],
        "automountServiceAccountToken": False,
        "securityContext": {"runAsUser": 1000, "runAsGroup": 1000, "fsGroup": 1000},
        "containers": [{
            "name": "notebook", "image": IMAGE,
            "command": ["sh", "-c", f"trap exit TERM; httpd -f -p {NOTEBOOK_PORT} -h /srv & wait"],
            "env": [{"name": "HOME", "value": "/home"}],
            "resources": {"requests": {"cpu": "100m"}, "limits": {"memory": "64Mi"}},
            "readinessProbe": {"tcpSocket": {"port": NOTEBOOK_PORT}, "periodSeconds": 1},
            "volumeMounts": [{"name": "home", "mountPath": "/home"},
                             {"name": "server", "mountPath": "/srv/cgi-bin"}]}],
        "volumes": [{"name": "home", "persistentVolumeClaim": {"claimName": user}},
                    {"name": "server",
                     "configMap": {"name": "notebook-server", "defaultMode": 0o555}}]}}


class Hub(http.server.ThreadingHTTPServer):
    def __init__(self, address: str, cluster: skiff.Cluster, passwords: dict[str, str]) -> None:
        super().__init__((address, 0), Handler)
        self.cluster, self.passwords = cluster, passwords
        self.locks = {user: threading.Lock() for user in passwords}
        self.sessions: dict[str, str] = {}  # Users by token.

    def log_in(self, user: str) -> str:
        """Starts the user's notebook unless it runs, and returns a session token."""
        with self.locks[user]:
            for manifest in claim_of(user), pod_of(user):
                with contextlib.suppress(skiff.AlreadyExistsError):
                    self.cluster.create(manifest, NAMESPACE)
            self.cluster.wait("pod", user, "condition=Ready", NAMESPACE, timeout=60)
            token = secrets.token_urlsafe()
            self.sessions[token] = user
            return token

    def log_out(self, user: str) -> None:
        """Ends the user's sessions and removes the pod. The claim stays."""
        with self.locks[user]:
            for token, owner in list(self.sessions.items()):
                if owner == user:
                    del self.sessions[token]
            with contextlib.suppress(skiff.NotFoundError):
                self.cluster.delete("pod", user, NAMESPACE)
            self.cluster.wait("pod", user, "delete", NAMESPACE, timeout=60)

    def run_cell(self, user: str, cell: str) -> bytes:
        address = self.cluster.get("pod", user, NAMESPACE)["status"]["podIP"]
        with contextlib.closing(http.client.HTTPConnection(address, NOTEBOOK_PORT, 40)) as notebook:
            notebook.request("POST", "/cgi-bin/run", cell.replace("\r\n", "\n").encode())
            return notebook.getresponse().read(MAX_BYTES)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: Hub

    def respond(self, status: int, body: bytes, headers: dict[str, str] | None = None) -> None:
        self.send_response(status)
        for name, value in {"Content-Type": "text/plain; charset=utf-8",
                            "Content-Length": str(len(body)), **(headers or {})}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def start_page(self, token: str) -> None:
        cookie = f"session={token}; Secure; HttpOnly; SameSite=Strict"
        self.respond(303, b"", {"Location": "/", "Set-Cookie": cookie})

    def user(self) -> str | None:
        cookie = http.cookies.SimpleCookie(self.headers["Cookie"]).get("session")
        return self.server.sessions.get(cookie.value) if cookie else None

    def do_GET(self) -> None:
        user = self.user()
        page = NOTEBOOK_PAGE.format(user=html.escape(user)) if user else LOGIN_PAGE
        self.respond(200, page.encode(), {"Content-Type": "text/html; charset=utf-8"})

    def do_POST(self) -> None:
        size = self.headers["Content-Length"] or ""
        if not size.isdecimal() or int(size) > MAX_BYTES:
            self.respond(400, b"send a form with its length\n", {"Connection": "close"})
            return
        form = dict(urllib.parse.parse_qsl(self.rfile.read(int(size)).decode(errors="replace")))
        try:
            self.serve_form(form)
        except (skiff.SkiffError, OSError, http.client.HTTPException) as error:
            self.respond(503, f"{error}\n".encode())

    def serve_form(self, form: dict[str, str]) -> None:
        if self.path == "/login":
            password = self.server.passwords.get(form.get("user", ""))
            given = form.get("password", "")
            if password and hmac.compare_digest(password.encode(), given.encode()):
                self.start_page(self.server.log_in(form["user"]))
            else:
                self.respond(403, b"the user or the password is wrong\n")
        elif (user := self.user()) is None:
            self.respond(403, b"log in first\n")
        elif self.path == "/run":
            self.respond(200, self.server.run_cell(user, form.get("cell", "")))
        elif self.path == "/logout":
            self.server.log_out(user)
            self.start_page("")
        else:
            self.respond(404, b"not found\n")
