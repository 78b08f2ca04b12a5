"""An HTTPS client for the configuration that `skiff test start` and PUT /clients/NAME return."""

import http.client
import json
import pathlib
import ssl
import subprocess
import tempfile
import urllib.parse

from support import SKIFF

CONTROL = "/skiff/test/v1"
MAPS = "/api/v1/namespaces/default/configmaps"


class Api:
    def __init__(self, config, token=None):
        self.config = config
        self.address = urllib.parse.urlsplit(config["url"]).netloc
        self.headers = {"Authorization": f"Bearer {token}"} if token else {}
        self.tls = ssl.create_default_context(cadata=config["certificateAuthority"])
        if token is None:
            with tempfile.NamedTemporaryFile("w") as file:
                file.write(config["clientCertificate"] + config["clientKey"])
                file.flush()
                self.tls.load_cert_chain(file.name)

    def send(self, method, path, body=None):
        """Returns the connection, without waiting for the response."""
        connection = http.client.HTTPSConnection(self.address, context=self.tls, timeout=90)
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        text = body if isinstance(body, str) or body is None else json.dumps(body)
        connection.request(method, path, text, {"Content-Type": kind, **self.headers})
        return connection

    def call(self, method, path, body=None):
        """Returns the status and the decoded body."""
        connection = self.send(method, path, body)
        try:
            response = connection.getresponse()
            return response.status, json.loads(response.read())
        finally:
            connection.close()

    def ok(self, method, path, body=None):
        status, result = self.call(method, path, body)
        assert status < 300, (method, path, status, result)
        return result

    def control(self, path, method="POST", **body):
        return self.ok(method, CONTROL + path, body)


def start(cleanup, *options):
    """Returns the administrator's client of a new cluster, which `cleanup` ends."""
    process = subprocess.Popen([SKIFF, "test", "start", "--watch-stdin", *options],
                               stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    cleanup(process.communicate)
    return Api(json.loads(process.stdout.readline()))


def config_map(name, **data):
    return {"metadata": {"name": name}, "data": data}


def has_ended(pid):
    try:
        return ") Z " in pathlib.Path(f"/proc/{pid}/stat").read_text()
    except OSError:
        return True
