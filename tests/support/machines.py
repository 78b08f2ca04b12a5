"""`skiff server` and `skiff node` processes, and an HTTPS client for their API."""

import base64
import contextlib
import http.client
import json
import os
import pathlib
import signal
import ssl
import subprocess

import yaml

from support import PATIENCE, SKIFF, Daemon, free_port

PODS = "/api/v1/namespaces/default/pods"


def request_form(method):
    """The HTTP method and the content type. APPLY stands for a server-side apply."""
    kind = {"PATCH": "merge-patch+json", "APPLY": "apply-patch+yaml"}.get(method, "json")
    return "PATCH" if method == "APPLY" else method, f"application/{kind}"


class Api:
    """Calls one server as one user. `enter` returns a context in which sockets are opened."""

    def __init__(self, address, identity=None, token=None, enter=contextlib.nullcontext):
        self.address, self.token, self.enter = address, token, enter
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.tls.check_hostname = False
        self.tls.verify_mode = ssl.CERT_NONE
        if identity:
            self.tls.load_cert_chain(identity)

    def ask(self, method, path, body=None):
        """The status, and the body as JSON or text."""
        method, kind = request_form(method)
        headers = {"Content-Type": kind}
        if self.token:
            headers["Authorization"] = f"Bearer {self.token}"
        connection = http.client.HTTPSConnection(self.address, context=self.tls, timeout=PATIENCE)
        with self.enter(), contextlib.closing(connection):
            connection.request(method, path, body and json.dumps(body), headers)
            response = connection.getresponse()
            text = response.read().decode()
        is_json = text.startswith("{") and "watch=" not in path
        return response.status, json.loads(text) if is_json else text

    def call(self, method, path, body=None):
        status, answer = self.ask(method, path, body)
        assert status < 300, f"{method} {path}: {answer}"
        return answer

    def get(self, path):
        return self.call("GET", path)

    def phase(self, pod):
        return self.get(f"{PODS}/{pod}")["status"]["phase"]


class Process:
    """A long-running `skiff` command with a data directory and a log."""

    def __init__(self, directory, name, cleanup, host=None):
        self.name, self.host = name, host
        self.enter = host.entered if host else contextlib.nullcontext
        self.directory, self.data = directory, directory / name
        self.binary, self.process = SKIFF, None
        cleanup(self.kill)

    def launch(self, *words):
        self.process = Daemon(*words, "--data-dir", self.data, binary=self.binary, host=self.host,
                              log=f"{self.data}.log",
                              env=dict(os.environ, HOME=str(self.directory)))

    def await_ready(self):
        return self.process.await_ready()

    def log(self):
        return pathlib.Path(f"{self.data}.log").read_text(errors="replace")

    def stop(self, how=signal.SIGTERM):
        code = self.process.stop(how)
        assert code == 0 or how == signal.SIGKILL, f"{code}: {self.log()}"

    def failure(self, *words):
        """Runs a command that is expected to fail, and returns its last line."""
        self.launch(*words)
        printed, _ = self.process.communicate(timeout=PATIENCE)
        assert (self.process.returncode, printed) == (1, ""), self.log()
        return self.log().splitlines()[-1]

    def kill(self):
        if self.process is not None:
            self.stop(signal.SIGKILL)


class Server(Process):
    def __init__(self, directory, name, cleanup, *flags, ip="127.0.0.1", command="server",
                 host=None):
        super().__init__(directory, name, cleanup, host)
        self.address, self.peer = f"{ip}:{free_port()}", f"{ip}:{free_port()}"
        self.kubeconfig = pathlib.Path(f"{self.data}.kubeconfig")
        self.words = [command, "--listen", self.address, "--kubeconfig", self.kubeconfig, *flags]
        if command == "server":
            self.words += ["--name", name, "--peer-listen", self.peer]

    def start(self, *flags):
        self.launch(*self.words, *flags)
        self.await_ready()
        user = yaml.safe_load(self.kubeconfig.read_text())["users"][0]["user"]
        self.admin_pem = pathlib.Path(f"{self.data}.pem")
        self.admin_pem.write_bytes(base64.b64decode(user["client-certificate-data"]) +
                                   base64.b64decode(user["client-key-data"]))
        self.api = Api(self.address, self.admin_pem, enter=self.enter)
        return self

    def refusal(self, *flags):
        return self.failure(*self.words, *flags)

    def skiff(self, *words):
        return subprocess.run([self.binary, *words, "--data-dir", self.data], check=True,
                              text=True, stdout=subprocess.PIPE).stdout.strip()

    def token(self, *flags):
        return self.skiff("token", "create", *flags)

    def add_member(self, other):
        other.start("--join", self.skiff("member", "add", other.name, other.peer))
        self.skiff("member", "promote", other.name)


class Worker(Process):
    def __init__(self, directory, name, cleanup, *flags, host=None):
        super().__init__(directory, name, cleanup, host)
        self.flags = flags

    def start(self, *flags):
        self.launch("node", *self.flags, *flags)
        self.ready_line = self.await_ready()
        return self

    def join(self, server, *flags):
        return self.start("--server", f"https://{server.address}", "--token", server.token(), *flags)

    def refusal(self, *flags):
        """Runs a worker that is expected to fail, and returns its last line."""
        return self.failure("node", *self.flags, *flags)

    def identity(self):
        return json.loads((self.data / "worker/identity.json").read_text())

    def pem(self, which="clientCertificate"):
        """A file with one of the node's current certificates and its key."""
        path = pathlib.Path(f"{self.data}.{which}.pem")
        path.write_text(self.identity()["enrollment"][which] +
                        (self.data / "worker/node.key").read_text())
        return path


def simulated_worker(directory, name, cleanup, ip, node_name=None):
    return Worker(directory, name, cleanup, "--runtime", "fake", "--name", node_name or name,
                  "--node-ip", ip)


def pod(name, node, **spec):
    spec.setdefault("containers", [{"name": "main", "image": "app"}])
    return {"metadata": {"name": name},
            "spec": {"nodeName": node, "terminationGracePeriodSeconds": 1, **spec}}
