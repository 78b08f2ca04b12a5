#!/usr/bin/env python3
"""Runs the notebook service on an embedded cluster of two nodes. README.md shows how to use it."""
from __future__ import annotations

import argparse
import os
import secrets
import signal
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parent.parent / "bindings/python"))

import hub
import skiff

HOST = "notebooks.localhost"
USERS = "alice", "bob", "carol"


def make_files(directory: Path) -> None:
    """Makes the image and a self-signed certificate."""
    (directory / "homes").mkdir(exist_ok=True)
    subprocess.run(["sh", HERE.parent / "make-image.sh", hub.IMAGE, directory / "image.tar"],
                   check=True)
    if not (directory / "tls.crt").exists():
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                        "ec_paramgen_curve:P-256", "-nodes", "-days", "365", "-subj", f"/CN={HOST}",
                        "-addext", f"subjectAltName=DNS:{HOST}", "-keyout", "tls.key", "-out",
                        "tls.crt"], cwd=directory, check=True, capture_output=True)


def deploy(cluster: skiff.Cluster, directory: Path, address: str, port: int) -> None:
    cluster.load_image(directory / "image.tar")
    cluster.apply(HERE / "manifest.yaml")
    # The volumes are in a directory that both nodes see, so a claim does not tie a user to a node.
    cluster.apply({"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass",
                   "metadata": {"name": "homes"}, "provisioner": "local-path.skiff.dev",
                   "parameters": {"sharedDirectory": str(directory / "homes")}})
    cluster.apply({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "hub-tls"},
                   "type": "kubernetes.io/tls", "stringData": {
                       name: (directory / name).read_text() for name in ("tls.crt", "tls.key")}},
                  hub.NAMESPACE)
    # The hub is this process, so its Service has no selector.
    cluster.apply({"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice",
                   "metadata": {"name": "hub", "labels": {"kubernetes.io/service-name": "hub"}},
                   "addressType": "IPv4", "ports": [{"name": "http", "port": port}],
                   "endpoints": [{"addresses": [address]}]}, hub.NAMESPACE)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", nargs="?", type=Path, default=Path("/var/lib/skiff-notebooks"),
                        help="for the cluster and the users' files (default: %(default)s)")
    directory = parser.parse_args().directory.resolve()
    if os.geteuid() != 0:
        sys.exit("run.py: running pods needs root: sudo python3 examples/notebooks/run.py")
    directory.mkdir(mode=0o700, parents=True, exist_ok=True)
    make_files(directory)
    passwords = {user: secrets.token_hex(8) for user in USERS}
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with skiff.Cluster(directory / "cluster", nodes=2, listen="127.0.0.1:0") as cluster:
        (directory / "kubeconfig").touch(mode=0o600)
        (directory / "kubeconfig").write_text(cluster.kubeconfig)
        cluster.wait("node", "node-0", "condition=Ready", timeout=60)
        address = cluster.get("node", "node-0")["status"]["addresses"][0]["address"]
        with hub.Hub(address, cluster, passwords) as server:
            deploy(cluster, directory, address, server.server_port)
            for user, password in passwords.items():
                print(f"user {user} password {password}")
            print(f"ready at https://{HOST}/ with the certificate {directory}/tls.crt", flush=True)
            try:
                server.serve_forever()
            except KeyboardInterrupt:
                for user in USERS:
                    server.log_out(user)


if __name__ == "__main__":
    main()
