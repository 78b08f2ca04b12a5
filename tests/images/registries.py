"""Registries on loopback: Debian's docker-registry, and a mock whose responses a test can alter."""

import http.server
import json
import os
import socket
import subprocess
import threading
import types

from support import eventually, free_port

# The bcrypt hash of "secret".
HTPASSWD = "user:$2b$04$f4JHPSyVfBe./leNnxdjoOqlGXXgJYxBssPKHAbjk94ae6oOt/olS\n"


class RealRegistry:
    """With `private`, it needs TLS and the password of user:secret."""

    def __init__(self, skiff, private=False):
        port = free_port()
        self.host = f"127.0.0.1:{port}"
        self.dir = skiff.dir / f"registry-{port}"
        self.dir.mkdir()
        self.ca_file = str(self.dir / "cert.pem")
        config = {
            "version": "0.1",
            "http": {"addr": self.host},
            "storage": {"filesystem": {"rootdirectory": str(self.dir / "blobs")}},
        }
        if private:
            key = str(self.dir / "key.pem")
            subprocess.run(
                [
                    "openssl",
                    "req",
                    "-x509",
                    "-newkey",
                    "ec",
                    "-pkeyopt",
                    "ec_paramgen_curve:P-256",
                    "-nodes",
                    "-subj",
                    "/CN=registry",
                    "-addext",
                    "subjectAltName=IP:127.0.0.1",
                    "-keyout",
                    key,
                    "-out",
                    self.ca_file,
                ],
                check=True,
                capture_output=True,
            )
            (self.dir / "htpasswd").write_text(HTPASSWD)
            config["http"]["tls"] = {"certificate": self.ca_file, "key": key}
            config["auth"] = {"htpasswd": {"realm": "test", "path": str(self.dir / "htpasswd")}}
        (self.dir / "config.yml").write_text(json.dumps(config))
        server = subprocess.Popen(
            ["docker-registry", "serve", self.dir / "config.yml"],
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        )
        skiff.cleanup(server.wait)
        skiff.cleanup(server.kill)

        def listening():
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port)) == 0

        eventually(listening)

    def push(self, image, name, *flags):
        archive = self.dir / "image.tar"
        archive.write_bytes(image.archive("pushed"))
        subprocess.run(
            [
                "skopeo",
                "--insecure-policy",
                "copy",
                "-q",
                "--dest-tls-verify=false",
                "--dest-creds=user:secret",
                *flags,
                f"oci-archive:{archive}",
                f"docker://{self.host}/{name}",
            ],
            check=True,
            env={"PATH": os.environ["PATH"], "HOME": str(self.dir)},
        )
        return f"{self.host}/{name}"


def reply(status, body=b"", headers=None, cut_after=None):
    data = body if isinstance(body, bytes) else json.dumps(body).encode()
    return types.SimpleNamespace(
        status=status, body=data, headers=headers or {}, cut_after=cut_after
    )


class MockRegistry:
    """Serves `image` under every name. `hook(request)` may return a reply in place of `serve`'s."""

    def __init__(self, cleanup, image, hook=lambda request: None):
        self.image, self.hook, self.requests = image, hook, []
        mock = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def handle(self):
                try:
                    super().handle()
                except ConnectionError:  # The client has given up.
                    pass

            def answer(self):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                request = types.SimpleNamespace(
                    method=self.command, path=self.path, headers=self.headers, body=body.decode()
                )
                mock.requests.append(request)
                response = mock.hook(request) or mock.serve(request)
                self.send_response(response.status)
                for name, value in {
                    "Content-Length": len(response.body),
                    **response.headers,
                }.items():
                    self.send_header(name, str(value))
                self.end_headers()
                if self.command != "HEAD":
                    self.wfile.write(response.body[: response.cut_after])
                self.close_connection = response.cut_after is not None

            do_GET = do_HEAD = do_POST = answer

            def log_message(self, *_):
                pass

        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.host = f"127.0.0.1:{server.server_port}"
        self.name = f"{self.host}/app:v1"
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        cleanup(server.server_close)
        cleanup(server.shutdown)

    def serve(self, request):
        last = request.path.split("?")[0].rsplit("/", 1)[1]
        digest = last if last.startswith("sha256:") else self.image.top["digest"]
        data = self.image.blobs.get(digest)
        if data is None:
            return reply(404, {"errors": [{"message": "blob unknown"}]})
        if "Range" not in request.headers:
            return reply(200, data, {"Docker-Content-Digest": digest})
        start = int(request.headers["Range"][len("bytes=") : -1])
        return reply(
            206, data[start:], {"Content-Range": f"bytes {start}-{len(data) - 1}/{len(data)}"}
        )

    def count(self, method, part):
        return sum(each.method == method and part in each.path for each in self.requests)
