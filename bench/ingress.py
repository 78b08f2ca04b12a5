"""The Ingress proxy beside nginx, for skiff-bench. Prints one "PROXY NAME VALUE" line a figure.

    unshare --net --mount python3 ingress.py SKIFF DIRECTORY ROUNDS SECONDS

wrk loads each proxy in turn. Both have a thread or process per core, up to four, keep connections
to the same back end alive, and add the same X-Forwarded-* fields.
"""
from __future__ import annotations

import contextlib
import json
import os
import re
import statistics
import subprocess
import sys
from pathlib import Path

BACKEND = "198.18.0.1"
HOST = "bench.test"
PORTS = {"skiff": (80, 443), "nginx": (8080, 8443)}
CASES = {"http": ("http", "small"), "https": ("https", "small"), "http_1mib": ("http", "large")}
NGINX = """daemon off; user root; worker_processes {workers}; pid {name}.pid; error_log stderr;
events {{ worker_connections 1024; }}
http {{ access_log off; keepalive_requests 100000000; proxy_temp_path temp; {body} }}"""
BACKEND_SERVER = f"""server {{ listen {BACKEND}:9000; root .; sendfile on;
  location /small {{ return 200 "{'x' * 1024}"; }} }}"""
PROXY_SERVER = f"""
upstream backend {{ server {BACKEND}:9000; keepalive 256; keepalive_requests 100000000; }}
server {{ listen 8080 reuseport; listen 8443 ssl reuseport; ssl_protocols TLSv1.3;
  ssl_certificate tls.crt; ssl_certificate_key tls.key;
  location / {{ proxy_pass http://backend; proxy_http_version 1.1; proxy_set_header Connection "";
    proxy_set_header Host $host; proxy_set_header X-Forwarded-For $remote_addr;
    proxy_set_header X-Forwarded-Host $host; proxy_set_header X-Forwarded-Port $server_port;
    proxy_set_header X-Forwarded-Proto $scheme; proxy_set_header X-Real-IP $remote_addr; }} }}"""


def sh(script: str, text: str = "") -> str:
    return subprocess.run(["sh", "-ec", script], check=True, stdout=subprocess.PIPE, text=True,
                          input=text).stdout


def start(stack: contextlib.ExitStack, *words: str) -> subprocess.Popen[bytes]:
    process = stack.enter_context(subprocess.Popen(["setpriv", "--pdeathsig", "TERM", *words],
                                                   stdout=subprocess.PIPE))
    stack.callback(process.terminate)
    return process


def start_nginx(stack: contextlib.ExitStack, name: str, workers: int, body: str) -> int:
    Path(f"{name}.conf").write_text(NGINX.format(name=name, workers=workers, body=body))
    return start(stack, "/usr/sbin/nginx", "-e", "stderr", "-p", f"{Path.cwd()}/", "-c",
                 f"{name}.conf").pid


def start_skiff(stack: contextlib.ExitStack, skiff: str) -> int:
    os.environ.update(HOME=str(Path.cwd()), KUBECONFIG=str(Path.cwd() / "kubeconfig"))
    process = start(stack, skiff, "dev", "--listen", "127.0.0.1:0", "--kubeconfig", "kubeconfig")
    if process.stdout is None or not process.stdout.readline().startswith(b"ready"):
        raise RuntimeError("skiff dev did not start")
    metadata = {"name": "web", "labels": {"kubernetes.io/service-name": "web"}}
    objects: list[dict[str, object]] = [
        {"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/tls",
         "stringData": {name: Path(name).read_text() for name in ("tls.crt", "tls.key")}},
        {"apiVersion": "v1", "kind": "Service", "spec": {"ports": [{"port": 80}]}},
        {"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "addressType": "IPv4",
         "ports": [{"port": 9000}], "endpoints": [{"addresses": [BACKEND]}]},
        {"apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "spec": {
            "tls": [{"secretName": "web"}], "rules": [{"host": HOST, "http": {"paths": [{
                "path": "/", "pathType": "Prefix",
                "backend": {"service": {"name": "web", "port": {"number": 80}}}}]}}]}}]
    for one in objects:
        sh(f"{skiff} apply -f -", json.dumps({"metadata": metadata, **one}))
    return process.pid


def cpu_seconds(pid: int) -> float:
    """The CPU time of a process and its running children."""
    total = 0.0
    for one in [str(pid), *Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]:
        for task in Path(f"/proc/{one}/task").iterdir():
            with contextlib.suppress(OSError):
                total += int((task / "schedstat").read_text().split()[0]) / 1e9
    return total


def load(url: str, pid: int, seconds: int) -> tuple[float, float]:
    """Returns the requests per second, and the proxy's CPU time per request in microseconds."""
    before = cpu_seconds(pid)
    report = sh(f"wrk -t1 -c64 -d{seconds}s --timeout 30s -H 'Host: {HOST}' {url}")
    used = cpu_seconds(pid) - before
    found = re.search(r"(?s)([1-9]\d*) requests in .*Requests/sec: +([\d.]+)", report)
    if found is None or "Non-2xx" in report or "Socket errors" in report:
        raise RuntimeError(f"requests to {url} failed:\n{report}")
    return float(found[2]), 1e6 * used / int(found[1])


def main() -> None:
    skiff, directory, rounds, seconds = sys.argv[1:]
    os.chdir(directory)
    Path("large").write_bytes(bytes(1 << 20))
    sh(f"mount -t tmpfs run /run; ip link set lo up; ip address add {BACKEND}/32 dev lo;"
       "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "
       f"-subj /CN={HOST} -keyout tls.key -out tls.crt 2> /dev/null")
    with contextlib.ExitStack() as stack:
        start_nginx(stack, "backend", 1, BACKEND_SERVER)
        workers = min(len(os.sched_getaffinity(0)), 4)
        pids = {"nginx": start_nginx(stack, "proxy", workers, PROXY_SERVER),
                "skiff": start_skiff(stack, skiff)}
        for _, port in PORTS.values():
            sh(f"curl -fsk --noproxy '*' --retry 10 --retry-delay 1 --retry-all-errors "
               f"-H 'Host: {HOST}' https://127.0.0.1:{port}/small")
        for case, (scheme, path) in CASES.items():
            samples: dict[str, list[tuple[float, float]]] = {name: [] for name in PORTS}
            for _ in range(int(rounds)):
                for name, ports in PORTS.items():
                    url = f"{scheme}://127.0.0.1:{ports[scheme == 'https']}/{path}"
                    samples[name].append(load(url, pids[name], int(seconds)))
            for name, taken in samples.items():
                print(name, f"{case}_requests_per_s", statistics.median(one[0] for one in taken))
                print(name, f"{case}_cpu_us", statistics.median(one[1] for one in taken))


if __name__ == "__main__":
    main()
