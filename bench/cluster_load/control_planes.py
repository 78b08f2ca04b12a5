"""Starts Skiff or a Kubernetes control plane on loopback, each with TLS and a durable store."""
from __future__ import annotations

import os
import shutil
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Self

from api_client import TOKEN, Client, encode

# The benchmark has a network namespace to itself, so fixed ports are free.
API_PORT = 6443
ETCD_URL = "http://127.0.0.1:2379"
KUBERNETES_PROGRAMS = ("etcd", "kube-apiserver", "kube-scheduler")
START_LIMIT_S = 300


class ControlPlane:
    """A set of server processes and a client. Use it in a `with` statement."""

    client: Client
    start_s = 0.0
    expects_heartbeats = False

    def __init__(self, scratch: Path) -> None:
        self.directory = Path(tempfile.mkdtemp(dir=scratch))
        self.processes: list[subprocess.Popen[bytes]] = []
        self.tokens = self.directory / "tokens.csv"
        self.tokens.write_text(f'{TOKEN},bench,bench,"system:masters"\n')

    def start(self) -> None:
        raise NotImplementedError

    def stop(self) -> None:
        for process in reversed(self.processes):
            process.kill()
            process.wait()

    def __enter__(self) -> Self:
        try:
            self.start()
        except BaseException:
            self.stop()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.client.close()
        self.stop()

    def spawn(self, *argv: str | Path) -> None:
        with (self.directory / f"{Path(argv[0]).name}.log").open("wb") as log:
            self.processes.append(subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", "--", *argv], stdout=log, stderr=log,
                env={**os.environ, "HOME": str(self.directory)}))

    def log(self, program: str) -> str:
        return (self.directory / f"{program}.log").read_text(errors="replace")

    def wait_for(self, program: str, ready: Callable[[], bool]) -> None:
        deadline = time.monotonic() + START_LIMIT_S
        while not ready():
            if self.processes[-1].poll() is not None or time.monotonic() > deadline:
                raise RuntimeError(f"{program} did not start:\n{self.log(program)[-1500:]}")
            time.sleep(0.005)

    def memory_mib(self, field: str = "VmRSS") -> float:
        """Sums a field of /proc/PID/status over the processes."""
        texts = (Path(f"/proc/{process.pid}/status").read_text() for process in self.processes)
        return sum(int(text.partition(f"{field}:")[2].split()[0]) for text in texts) / 1024

    def cpu_s(self) -> float:
        texts = (Path(f"/proc/{process.pid}/stat").read_text() for process in self.processes)
        ticks = sum(int(word) for text in texts for word in text.rpartition(")")[2].split()[11:13])
        return ticks / os.sysconf("SC_CLK_TCK")


class Skiff(ControlPlane):
    expects_heartbeats = True
    command: tuple[str, ...] = ("dev",)

    def __init__(self, scratch: Path, program: str, *options: str, durable: bool = True) -> None:
        super().__init__(scratch)
        self.program = program
        self.data = self.directory / "data"
        self.options = [*options, *(["--data-dir", str(self.data)] if durable else [])]

    def start(self) -> None:
        begin = time.monotonic()
        self.spawn(self.program, *self.command, "--listen", f"127.0.0.1:{API_PORT}",
                   "--token-auth-file", self.tokens, "--kubeconfig", self.directory / "kubeconfig",
                   *self.options)
        name = Path(self.program).name
        self.wait_for(name, lambda: "ready at" in self.log(name))
        self.start_s = time.monotonic() - begin
        self.client = Client(API_PORT)

    def stop(self) -> None:
        for process in reversed(self.processes):
            process.terminate()  # Lets Skiff remove its pods.
            process.wait()


def find_kubernetes() -> dict[str, str]:
    """Returns the paths of those programs of the baseline that are installed."""
    path = os.pathsep.join(os.environ[name] for name in ("SKIFF_KUBERNETES_BIN", "PATH")
                           if os.environ.get(name))
    found = {name: shutil.which(name, path=path) for name in KUBERNETES_PROGRAMS}
    return {name: program for name, program in found.items() if program}


def start_etcd(plane: ControlPlane) -> None:
    plane.spawn(find_kubernetes()["etcd"], "--data-dir", plane.directory / "etcd",
                "--listen-client-urls", ETCD_URL, "--advertise-client-urls", ETCD_URL)


class SkiffOnEtcd(Skiff):
    command = ("server", "--name", "bench", "--datastore", ETCD_URL)

    def start(self) -> None:
        start_etcd(self)
        super().start()


class Kubernetes(ControlPlane):
    """etcd, kube-apiserver and kube-scheduler. No controller manager runs."""

    def start(self) -> None:
        programs = find_kubernetes()
        key = self.directory / "accounts.key"
        subprocess.run(["openssl", "genrsa", "-out", key, "2048"], check=True, capture_output=True)
        begin = time.monotonic()
        start_etcd(self)
        self.spawn(
            programs["kube-apiserver"], f"--etcd-servers={ETCD_URL}", f"--secure-port={API_PORT}",
            "--bind-address=127.0.0.1", "--advertise-address=192.0.2.1",
            "--endpoint-reconciler-type=none", f"--cert-dir={self.directory}",
            f"--token-auth-file={self.tokens}", "--authorization-mode=RBAC",
            "--service-cluster-ip-range=10.96.0.0/16", f"--service-account-key-file={key}",
            f"--service-account-signing-key-file={key}", "--service-account-issuer=https://bench",
            # Only the controller manager would remove the taint that this plugin adds.
            "--disable-admission-plugins=TaintNodesByCondition")
        self.wait_for("kube-apiserver", self._serves)
        self.spawn(programs["kube-scheduler"], f"--config={self._scheduler_config()}",
                   "--secure-port=0")
        self.start_s = time.monotonic() - begin
        self.client.send_all([encode("POST", "/api/v1/namespaces/default/serviceaccounts",
                                     {"metadata": {"name": "default"}})])

    def _serves(self) -> bool:
        try:
            if not hasattr(self, "client"):
                self.client = Client(API_PORT)
            self.client.fetch("/readyz")
            self.client.fetch("/api/v1/namespaces/default")
        except (ConnectionRefusedError, RuntimeError):
            time.sleep(0.05)
            return False
        return True

    def _scheduler_config(self) -> Path:
        kubeconfig = self.directory / "kubeconfig"
        kubeconfig.write_text(f"""
apiVersion: v1
kind: Config
current-context: bench
contexts: [{{name: bench, context: {{cluster: bench, user: bench}}}}]
users: [{{name: bench, user: {{token: {TOKEN}}}}}]
clusters:
- name: bench
  cluster: {{server: "https://127.0.0.1:{API_PORT}", insecure-skip-tls-verify: true}}
""")
        config = self.directory / "scheduler.yaml"
        config.write_text(f"""
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
leaderElection: {{leaderElect: false}}
clientConnection: {{kubeconfig: "{kubeconfig}", qps: 100000, burst: 100000}}
""")
        return config
