#!/usr/bin/env python3
"""Hosts 200 web applications behind one Ingress. Each runs only while it has visitors."""
from __future__ import annotations

import argparse
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parent.parent / "bindings/python"))

import skiff

IMAGE = "platform:1"
SERVE = 'echo "This is $0" > /www/index.html; trap exit TERM; httpd -f -p 8080 -h /www & wait'


def application(name: str, idle: str) -> list[dict[str, Any]]:
    labels = {"app": name}
    # It is born asleep, so nothing runs before the first visit.
    asleep = {"skiff.dev/asleep-replicas": "1"}
    return [
        {"apiVersion": "v1", "kind": "Service",
         "metadata": {"name": name, "annotations": {"skiff.dev/idle-after": idle}},
         "spec": {"selector": labels, "ports": [{"port": 80, "targetPort": 8080}]}},
        {"apiVersion": "apps/v1", "kind": "Deployment",
         "metadata": {"name": name, "annotations": asleep},
         "spec": {"replicas": 0, "selector": {"matchLabels": labels}, "template": {
             "metadata": {"labels": labels},
             "spec": {"enableServiceLinks": False, "containers": [
                 {"name": "web", "image": IMAGE, "command": ["sh", "-c", SERVE, name]}]}}}}]


def ingress(names: list[str]) -> dict[str, Any]:
    rules = [{"host": f"{name}.localhost", "http": {"paths": [{
        "path": "/", "pathType": "Prefix",
        "backend": {"service": {"name": name, "port": {"number": 80}}}}]}} for name in names]
    return {"apiVersion": "networking.k8s.io/v1", "kind": "Ingress",
            "metadata": {"name": "platform"}, "spec": {"rules": rules}}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--idle", default="30s", help="the idle time (default: %(default)s)")
    idle = parser.parse_args().idle
    names = [f"app-{number}" for number in range(200)]
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with (tempfile.TemporaryDirectory() as directory,
          skiff.Cluster(f"{directory}/cluster") as cluster):
        subprocess.run(["sh", HERE.parent / "make-image.sh", IMAGE, f"{directory}/image.tar"],
                       check=True)
        cluster.load_image(f"{directory}/image.tar")
        for name in names:
            cluster.apply(application(name, idle))
        for name in names:
            cluster.wait("service", name, "condition=skiff.dev/Asleep", timeout=60)
        cluster.apply(ingress(names))
        print(f"ready at http://{names[0]}.localhost/ to http://{names[-1]}.localhost/", flush=True)
        shown = None
        while True:
            awake = sorted(pod["metadata"]["labels"]["app"] for pod in cluster.list("pods"))
            if awake != shown:
                print("awake:", " ".join(awake) or "none", flush=True)
            shown = awake
            time.sleep(0.2)


if __name__ == "__main__":
    try:
        main()
    except KeyboardInterrupt:
        pass
