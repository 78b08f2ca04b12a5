"""A minimal API client for the operators that are programs. It reads $KUBECONFIG."""

import base64
import http.client
import json
import os
import ssl
import tempfile

import yaml


class Api:
    def __init__(self):
        with open(os.environ["KUBECONFIG"], encoding="utf-8") as file:
            config = yaml.safe_load(file)
        cluster, user = config["clusters"][0]["cluster"], config["users"][0]["user"]
        self._address = cluster["server"].removeprefix("https://")
        self._tls = ssl.create_default_context(
            cadata=base64.b64decode(cluster["certificate-authority-data"]).decode())
        with tempfile.NamedTemporaryFile(buffering=0) as chain:
            for field in ("client-certificate-data", "client-key-data"):
                chain.write(base64.b64decode(user[field]))
            self._tls.load_cert_chain(chain.name)

    def request(self, method, path, body=None, content_type="application/json"):
        connection = http.client.HTTPSConnection(self._address, context=self._tls)
        connection.request(method, path, body and json.dumps(body), {"Content-Type": content_type})
        return connection.getresponse()
