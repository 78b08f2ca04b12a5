"""A certificate authority that answers PodCertificateRequests with the openssl command."""

import base64
import os
import pathlib
import subprocess
import time

API = "/apis/certificates.k8s.io/v1"
BUNDLES = f"{API}/clustertrustbundles"
REQUESTS = f"{API}/namespaces/default/podcertificaterequests"
FAKETIME = next(pathlib.Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)
P256 = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256")
DAY = 24 * 3600


def openssl(*words, given=b"", env=None):
    return subprocess.run(["openssl", *map(str, words)], input=given, capture_output=True,
                          check=True, env=env).stdout


def timestamp(seconds):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))


def stub_request(*key):
    """A PKCS #10 request for a new key, as spec.stubPKCS10Request holds it."""
    return base64.b64encode(openssl("req", "-new", *(key or P256), "-nodes", "-keyout", os.devnull,
                                    "-subj", "/CN=stub", "-outform", "DER")).decode()


def condition(kind, message=""):
    return {"conditions": [{"type": kind, "status": "True", "reason": "Test", "message": message,
                            "lastTransitionTime": timestamp(time.time())}]}


def bundle(name, pem, signer=None, **labels):
    return {"metadata": {"name": name, "labels": labels},
            "spec": {"trustBundle": pem, **({"signerName": signer} if signer else {})}}


class Signer:
    def __init__(self, directory, name):
        self.key, self.file = directory / f"{name}.key", directory / f"{name}.crt"
        openssl("req", "-x509", *P256, "-nodes", "-keyout", self.key, "-out", self.file, "-subj",
                f"/CN={name}")
        self.pem = self.file.read_text()

    def status(self, stub, ahead=0, days=1):
        """The status of an issued request. It is due for renewal after ten minutes."""
        begin = int(time.time()) + ahead
        frozen = {**os.environ, "LD_PRELOAD": str(FAKETIME), "TZ": "UTC",
                  "FAKETIME": time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(begin))}
        leaf = openssl("x509", "-req", "-inform", "DER", "-CA", self.file, "-CAkey", self.key,
                       "-CAform", "PEM", "-subj", "/CN=pod", "-days", days,
                       given=base64.b64decode(stub), env=frozen)
        return {"certificateChain": leaf.decode(), "notBefore": timestamp(begin),
                "notAfter": timestamp(begin + days * DAY),
                "beginRefreshAt": timestamp(begin + 600), **condition("Issued")}
