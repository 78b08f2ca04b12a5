"""Starts etcd and kube-apiserver as envtest does, for skiff-bench. Prints "NAME VALUE" lines.

    unshare --net python3 envtest.py SKIFF DIRECTORY ROUNDS

tests/envtest uses ControlPlane too.
"""
from __future__ import annotations

import contextlib
import http.client
import json
import os
import shutil
import ssl
import statistics
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

ENVTEST_POLL_S = 0.1


def make_certificates(directory: Path) -> None:
    """Writes what envtest writes: P-256 keys, with separate CAs for the server and its clients."""
    def make(name: str, subject: str, *options: str) -> None:
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                        "ec_paramgen_curve:P-256", "-nodes", "-subj", subject, "-keyout",
                        f"{name}.key", "-out", f"{name}.crt", *options],
                       cwd=directory, check=True, capture_output=True)

    make("apiserver", "/CN=localhost", "-addext", "subjectAltName=IP:127.0.0.1")
    for name in ("sa-signer", "client-ca"):
        make(name, f"/CN={name}")
    for name, subject in (("admin", "/CN=admin/O=system:masters"), ("jane", "/CN=jane")):
        make(name, subject, "-CA", "client-ca.crt", "-CAkey", "client-ca.key")


class ControlPlane(contextlib.ExitStack):
    """The programs of one assets directory. Needs a network namespace of its own."""

    def __init__(self, assets: Path, certificates: Path, poll_s: float) -> None:
        super().__init__()
        self.assets, self.certificates, self.poll_s = assets, certificates, poll_s
        self.processes: list[subprocess.Popen[bytes]] = []
        self.log = certificates / "log"

    def start(self, *flags: str, **variables: str) -> None:
        data, files = self.certificates / "etcd", self.certificates
        self.log.write_text("")
        self.callback(shutil.rmtree, data, ignore_errors=True)
        etcd = "http://127.0.0.1:2379"
        no_fsync = ["--unsafe-no-fsync=true"] if "--unsafe-no-fsync" in self.help("etcd") else []
        self.run("etcd", [f"--data-dir={data}", "--listen-peer-urls=http://127.0.0.1:2380",
                          f"--listen-client-urls={etcd}", f"--advertise-client-urls={etcd}",
                          *no_fsync], variables, http.client.HTTPConnection("127.0.0.1", 2379))
        self.help("kube-apiserver")
        self.run("kube-apiserver", [
            "--allow-privileged=true", "--bind-address=127.0.0.1", "--secure-port=6443",
            f"--cert-dir={files}", f"--client-ca-file={files}/client-ca.crt",
            "--disable-admission-plugins=ServiceAccount", f"--etcd-servers={etcd}",
            "--authorization-mode=RBAC", "--service-account-issuer=https://127.0.0.1:6443/",
            f"--service-account-key-file={files}/sa-signer.crt",
            f"--service-account-signing-key-file={files}/sa-signer.key",
            "--service-cluster-ip-range=10.0.0.0/24", *flags], variables, self.connection(None))
        while self.call("GET", "/api/v1/namespaces/default")[0] != 200:
            time.sleep(self.poll_s / 2)

    def help(self, name: str) -> str:
        return subprocess.check_output([self.assets / name, "--help"], stderr=subprocess.STDOUT,
                                       text=True)

    def run(self, name: str, flags: list[str], variables: dict[str, str],
            connection: http.client.HTTPConnection) -> None:
        with self.log.open("ab") as log:
            process = self.enter_context(subprocess.Popen(
                ["setpriv", "--pdeathsig", "TERM", self.assets / name, *flags], stdout=log,
                stderr=log, env={**os.environ, **variables}))
        self.callback(process.terminate)
        self.processes.append(process)
        deadline = time.monotonic() + 60
        while process.poll() is None and time.monotonic() < deadline:
            time.sleep(self.poll_s)  # envtest's first poll precedes the start, and so fails.
            with contextlib.suppress(OSError), contextlib.closing(connection):
                connection.request("GET", "/health" if name == "etcd" else "/healthz")
                if connection.getresponse().status == 200:
                    return
        raise RuntimeError(f"{name} did not start: {self.log.read_text()[-2000:]}")

    def connection(self, user: str | None) -> http.client.HTTPSConnection:
        tls = ssl.create_default_context(cafile=self.certificates / "apiserver.crt")
        if user is not None:
            tls.load_cert_chain(self.certificates / f"{user}.crt",
                                self.certificates / f"{user}.key")
        return http.client.HTTPSConnection("127.0.0.1", 6443, context=tls, timeout=60)

    def call(self, method: str, path: str, body: object = None,
             user: str | None = "admin") -> tuple[int, Any]:
        with contextlib.closing(self.connection(user)) as connection:
            connection.request(method, path, None if body is None else json.dumps(body),
                               {"Content-Type": "application/json"})
            response = connection.getresponse()
            return response.status, json.load(response)


def start_ms(assets: Path, certificates: Path, poll_s: float, *flags: str) -> float:
    with ControlPlane(assets, certificates, poll_s) as plane:
        began = time.monotonic()
        plane.start(*flags)
        return 1000 * (time.monotonic() - began)


def main() -> None:
    skiff, directory, rounds = sys.argv[1], Path(sys.argv[2]), int(sys.argv[3])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    subprocess.run([skiff, "envtest", directory / "skiff"], check=True, capture_output=True)
    (directory / "real").mkdir()
    for name in ("etcd", "kube-apiserver"):
        program = shutil.which(name, path=os.environ.get("SKIFF_KUBERNETES_BIN"))
        if program is None:
            sys.exit(f"SKIPPED: {name} is not in SKIFF_KUBERNETES_BIN, or on PATH if that is unset;"
                     " conda-forge has the packages etcd and kubernetes-server")
        (directory / "real" / name).symlink_to(Path(program).resolve())
    make_certificates(directory)
    samples: dict[str, list[float]] = {}
    for _ in range(rounds):
        for side in ("skiff", "real"):
            for figure, poll_s in (("start_ms", ENVTEST_POLL_S), ("healthy_ms", 0.005)):
                # Without a default route, kube-apiserver needs an address to advertise.
                samples.setdefault(f"{side}.{figure}", []).append(start_ms(
                    directory / side, directory, poll_s, "--advertise-address=192.0.2.1"))
    for figure, values in samples.items():
        print(figure, statistics.median(values))


if __name__ == "__main__":
    main()
