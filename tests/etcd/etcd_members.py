"""Real etcd members on loopback addresses, and `skiff server` processes that use them."""

import json
import os
import signal
import subprocess

from support import eventually, free_port
from support.machines import Server

MAPS = "/api/v1/namespaces/default/configmaps"
LEADER_LEASE = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/skiff-leader"


def make_certificate(directory, name, authority=None):
    """Writes NAME.crt and NAME.key: a CA, or a certificate for 127.0.0.1 that `authority` signs."""
    signed = ["-CA", f"{authority}.crt", "-CAkey", f"{authority}.key", "-addext",
              "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=CA:FALSE"]
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={name}", "-out",
                    f"{name}.crt", "-keyout", f"{name}.key", *(signed if authority else [])],
                   cwd=directory, check=True, capture_output=True)


class Etcd:
    """An etcd cluster. With `tls`, it accepts only clients with a certificate of its CA."""

    def __init__(self, directory, cleanup, count=1, tls=False, flags=()):
        self.directory, self.tls, self.etcd_flags = directory, tls, list(flags)
        scheme = "https" if tls else "http"
        self.urls = [f"{scheme}://127.0.0.1:{free_port()}" for _ in range(count)]
        self.peers = [f"http://127.0.0.1:{free_port()}" for _ in range(count)]
        self.processes = {}
        self.flags = ["--datastore", ",".join(self.urls)]
        if tls:
            make_certificate(directory, "etcd-ca")
            make_certificate(directory, "etcd-server", "etcd-ca")
            make_certificate(directory, "etcd-client", "etcd-ca")
            self.flags += ["--datastore-cafile", f"{directory}/etcd-ca.crt",
                           "--datastore-certfile", f"{directory}/etcd-client.crt",
                           "--datastore-keyfile", f"{directory}/etcd-client.key"]
            self.etcd_flags += ["--client-cert-auth", "--trusted-ca-file=etcd-ca.crt",
                                "--cert-file=etcd-server.crt", "--key-file=etcd-server.key"]
        cleanup(self.kill_all)
        for member in range(count):
            self.start(member)
        self.await_healthy()

    def start(self, member):
        cluster = ",".join(f"m{number}={url}" for number, url in enumerate(self.peers))
        url, peer = self.urls[member], self.peers[member]
        with open(self.directory / f"etcd-{member}.log", "ab") as log:
            self.processes[member] = subprocess.Popen(
                ["etcd", f"--name=m{member}", f"--listen-client-urls={url}",
                 f"--advertise-client-urls={url}", f"--listen-peer-urls={peer}",
                 f"--initial-advertise-peer-urls={peer}", f"--initial-cluster={cluster}",
                 "--heartbeat-interval=50", "--election-timeout=500", *self.etcd_flags],
                cwd=self.directory, stdout=log, stderr=log)

    def ctl(self, *words, check=True):
        tls = ["--cacert=etcd-ca.crt", "--cert=etcd-client.crt", "--key=etcd-client.key"]
        return subprocess.run(
            ["etcdctl", f"--endpoints={','.join(self.urls)}", *(tls if self.tls else []), *words],
            cwd=self.directory, env=dict(os.environ, ETCDCTL_API="3"), capture_output=True,
            check=check)

    def await_healthy(self):
        eventually(lambda: self.ctl("--command-timeout=300ms", "get", "x", check=False).returncode,
                   0)

    def revision(self):
        return json.loads(self.ctl("get", "x", "-w", "json").stdout)["header"]["revision"]

    def leader(self):
        members = json.loads(self.ctl("endpoint", "status", "-w", "json").stdout)
        for member in members:
            if member["Status"]["header"]["member_id"] == member["Status"].get("leader"):
                return self.urls.index(member["Endpoint"])
        return 0

    def kill(self, member):
        process = self.processes.pop(member)
        process.send_signal(signal.SIGKILL)
        process.wait()

    def kill_all(self):
        for member in list(self.processes):
            self.kill(member)

    def server(self, name, cleanup, *flags):
        """A server that has not been started."""
        return Server(self.directory, name, cleanup, *self.flags, *flags)


def config_map(name, value="1"):
    return {"metadata": {"name": name}, "data": {"value": value}}


def leader_of(server):
    status, lease = server.api.ask("GET", LEADER_LEASE)
    return lease["spec"].get("holderIdentity", "").partition("_")[0] if status == 200 else ""
