"""A home directory of its own, `skiff dev` with simulated pods, and servers on loopback."""

import contextlib
import http.server
import json
import os
import pathlib
import socket
import socketserver
import subprocess
import tempfile
import threading
import unittest

from support import SKIFF, Daemon

SOON = 60  # A generous bound for what ought to come at once, in seconds.


def config_map(name, **metadata):
    return json.dumps({"apiVersion": "v1", "kind": "ConfigMap",
                       "metadata": {"name": name, **metadata}})


class Home(contextlib.ExitStack):
    def __init__(self):
        super().__init__()
        self.path = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.environment = {"HOME": str(self.path), "PATH": os.environ["PATH"]}
        self.environment.update(item for item in os.environ.items() if "SAN_OPTIONS" in item[0])

    def write(self, name, content):
        path = self.path / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content if isinstance(content, bytes) else content.encode())
        return path

    def start(self, *words):
        return self.enter_context(Daemon(*words, env=self.environment, cwd=self.path))

    def dev(self, *words):
        """The process, with the cluster's `url`."""
        process = self.start("dev", "--runtime", "fake", "--listen", "127.0.0.1:0", *words)
        process.await_ready()
        return process

    def run(self, *words, given="", **variables):
        return subprocess.run([SKIFF, *words], env=self.environment | variables, cwd=self.path,
                              input=given, text=True, capture_output=True, check=False,
                              timeout=SOON)

    def ok(self, *words, **more):
        result = self.run(*words, **more)
        assert result.returncode == 0, f"{words}: {result.stderr}"
        return result.stdout

    def error(self, *words, **more):
        result = self.run(*words, **more)
        assert result.returncode > 0, f"{words} returned {result.returncode}: {result.stdout}"
        return result.stderr

    def serve(self, server):
        self.enter_context(server)
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        self.callback(server.shutdown)
        server.address = f"127.0.0.1:{server.server_address[1]}"
        return server

    def http_server(self, respond):
        """`respond(path)` gives status, headers and body. `requests` has paths and headers."""
        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                server.requests.append((self.path, self.headers))
                status, headers, body = respond(self.path)
                self.send_response(status)
                for name, value in headers.items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(body.encode())

            def log_message(self, *_):
                pass

        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        server.requests = []
        return self.serve(server)

    def relay(self, url):
        """Passes connections on to the port of `url`, and counts them in `connections`."""
        def copy(source, sink):
            with contextlib.suppress(OSError):
                while data := source.recv(65536):
                    sink.sendall(data)
                sink.shutdown(socket.SHUT_RDWR)

        class Handler(socketserver.BaseRequestHandler):
            def handle(self):
                server.connections += 1
                with socket.create_connection(("127.0.0.1", int(url.split(":")[2]))) as upstream:
                    threading.Thread(target=copy, args=(upstream, self.request),
                                     daemon=True).start()
                    copy(self.request, upstream)

        server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler)
        server.connections = 0
        return self.serve(server)


class HomeTest(unittest.TestCase):
    def setUp(self):
        self.home = self.enterContext(Home())
