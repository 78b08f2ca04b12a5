"""Runs a three-tier application on Skiff, and one experiment on it. See README.md.

    sudo python3 examples/experiments/run.py [--serve]
"""

import argparse
import json
import os
import secrets
import shutil
import signal
import socket
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeVar

import debian_image

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
SKIFF = os.environ.get("SKIFF_BINARY", str(ROOT / "build/skiff"))
POSTGRES = max((path.name for path in Path("/usr/lib/postgresql").glob("[0-9]*")), default="15")
IMAGE_PACKAGES = ["coreutils", "dash", "nginx", f"postgresql-{POSTGRES}",
                  f"postgresql-client-{POSTGRES}", "python3", "python3-kubernetes",
                  "python3-psycopg2", "tzdata"]
PATIENCE_SECONDS = 180
T = TypeVar("T")


def wait_for(what: str, attempt: Callable[[], T | None]) -> T:
    """Calls `attempt` until it returns a value. A network error counts as none."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    cause: OSError | None = None
    while time.monotonic() < deadline:
        try:
            if (result := attempt()) is not None:
                return result
        except OSError as error:
            cause = error
        time.sleep(0.2)
    raise TimeoutError(f"gave up waiting for {what}") from cause


def request(url: str, body: object = None) -> Any:
    """Sends a GET, or a POST if there is a body, and returns the JSON response."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    data = None if body is None else json.dumps(body).encode()
    with opener.open(url, data, timeout=30) as response:
        return json.load(response)


class Application:
    """A registry, a cluster and the application on it, all with their files in `work`."""

    def __init__(self, work: Path) -> None:
        self.work = work
        self.registry_address = ""
        self.url = ""
        self._registry: subprocess.Popen[bytes] | None = None
        self._skiff: subprocess.Popen[bytes] | None = None

    def start_registry(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as probe:
            self.registry_address = f"127.0.0.1:{probe.getsockname()[1]}"
        config = self.work / "registry.yaml"
        config.write_text(json.dumps({
            "version": "0.1", "http": {"addr": self.registry_address},
            "storage": {"filesystem": {"rootdirectory": str(self.work / "registry")}}}))
        with (self.work / "registry.log").open("w") as log:
            self._registry = subprocess.Popen(["docker-registry", "serve", config], stdout=log,
                                              stderr=log, start_new_session=True)
        wait_for("the registry", lambda: request(f"http://{self.registry_address}/v2/"))

    def push_image(self) -> None:
        layout = self.work / "image"
        sources = {f"/app/{path.name}": path.read_text() for path in HERE.glob("app/*.py")}
        debian_image.build(layout, IMAGE_PACKAGES, sources,
                           {"Env": [f"PATH=/usr/lib/postgresql/{POSTGRES}/bin:/usr/sbin:/usr/bin",
                                    "CRYPTOGRAPHY_OPENSSL_NO_LEGACY=1"]})  # Not in the image.
        subprocess.run(["skopeo", "--insecure-policy", "copy", "--quiet", "--dest-tls-verify=false",
                        "--dest-compress-format=gzip", "--dest-compress-level=1", f"oci:{layout}",
                        f"docker://{self.registry_address}/experiments:v1"], check=True)
        shutil.rmtree(layout)

    def start_skiff(self) -> None:
        with (self.work / "skiff.log").open("a") as log:
            self._skiff = subprocess.Popen(
                [SKIFF, "dev", "--data-dir", self.work / "data", "--listen", "127.0.0.1:0",
                 "--kubeconfig", self.work / "kubeconfig"], stdout=subprocess.PIPE, stderr=log,
                start_new_session=True)
        assert self._skiff.stdout is not None
        if b"ready at" not in self._skiff.stdout.readline():
            raise RuntimeError(f"skiff dev failed: {(self.work / 'skiff.log').read_text()}")

    def stop_skiff(self, how: signal.Signals = signal.SIGTERM) -> None:
        if self._skiff is not None:
            self._skiff.send_signal(how)
            self._skiff.communicate()
            self._skiff = None

    def kubectl(self, *words: str) -> str:
        """Runs kubectl, or Skiff's own client if kubectl is not installed."""
        environment = dict(os.environ, KUBECONFIG=str(self.work / "kubeconfig"),
                           HOME=str(self.work))
        return subprocess.run([shutil.which("kubectl") or SKIFF, *words], env=environment,
                              check=True, stdout=subprocess.PIPE, text=True).stdout

    def deploy(self) -> None:
        text = (HERE / "manifest.yaml").read_text().replace("localhost:5000", self.registry_address)
        manifest = self.work / "manifest.yaml"
        manifest.write_text(text.replace("change-me", secrets.token_urlsafe()))
        self.kubectl("apply", "-f", str(manifest))
        service = json.loads(self.kubectl("get", "service", "frontend", "-o", "json"))
        self.url = f"http://127.0.0.1:{service['spec']['ports'][0]['nodePort']}"
        wait_for("the application", self.experiments)

    def experiments(self) -> list[dict[str, Any]]:
        return list(request(f"{self.url}/api/experiments"))

    def submit(self, below: int) -> int:
        return int(request(f"{self.url}/api/experiments", {"below": below})["id"])

    def result(self, experiment: int) -> dict[str, Any]:
        """Waits until the experiment's Job has stored its result."""
        return wait_for(f"experiment {experiment}", lambda: next(
            (one for one in self.experiments() if one["id"] == experiment and one["pod"]), None))

    def close(self) -> None:
        self.stop_skiff()
        if self._registry is not None:
            self._registry.terminate()
            self._registry.wait()


def demonstrate(application: Application, serve: bool) -> None:
    print("Building an image from Debian's packages and pushing it to a local registry")
    application.start_registry()
    application.push_image()
    print("Starting a cluster, and nginx, the back end and PostgreSQL on it")
    application.start_skiff()
    application.deploy()
    print(f"Submitting an experiment to {application.url}")
    result = application.result(application.submit(1_000_000))
    print(f"Pod {result['pod']} counted {result['primes']} primes below {result['below']}\n")
    for kind in "pods", "jobs", "pvc":
        print(application.kubectl("get", kind))
    if serve:
        print(f"Open {application.url}, or: export KUBECONFIG={application.work}/kubeconfig")
        print("Ctrl-C removes everything.", flush=True)
        signal.pause()


def main() -> None:
    parser = argparse.ArgumentParser(description="Runs a three-tier application on Skiff.")
    parser.add_argument("--serve", action="store_true", help="keep running until Ctrl-C")
    serve = parser.parse_args().serve
    if os.geteuid() != 0:
        raise SystemExit("running containers needs root; run this with sudo")
    if not os.path.exists(SKIFF):
        subprocess.run(["sh", ROOT / "tools/setup.sh", "skiff"], check=True)
    subprocess.run(["sh", ROOT / "tools/install_packages.sh", HERE / "packages.txt"], check=True)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with tempfile.TemporaryDirectory(prefix="skiff-experiments-") as work:
        application = Application(Path(work))
        try:
            demonstrate(application, serve)
        except KeyboardInterrupt:
            print("Stopping")
        except TimeoutError:
            print(application.kubectl("get", "pods"), application.kubectl("get", "events"))
            raise
        finally:
            application.close()


if __name__ == "__main__":
    main()
