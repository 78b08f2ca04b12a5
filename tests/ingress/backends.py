"""Servers that stand for the endpoints of Services: HTTP/1.1, with or without TLS, and gRPC."""

import concurrent.futures
import contextlib
import hashlib
import http.server
import json
import socket
import threading

import grpc

ADDRESS = "192.0.2.1"  # The test gives it to its own loopback link.
BLOCK = bytes(range(256)) * 256

# The last element of the path selects one of these responses. The connection closes after it.
RAW = {
    "dies": b"HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\npart",
    "dies-chunked": b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\npart\r\n",
    "silent": b"",
    "garbage": b"SSH-2.0-server\r\n\r\n",
    "ambiguous": b"HTTP/1.1 200 OK\r\nContent-Length: 1\r\n"
                 b"Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
    "unasked-upgrade": b"HTTP/1.1 101 Go\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n",
    "until-close": b"HTTP/1.0 200 OK\nServer: old\n\nall of it",
    "early-hints": b"HTTP/1.1 103 Early Hints\r\nLink: </a.css>\r\n\r\n"
                   b"HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n",
    "moved": b"HTTP/1.1 302 Found\r\nLocation: http://inner/x\r\nServer: old\r\n"
             b"Set-Cookie: a=b; Path=/in/x; Domain=.inner\r\nConnection: close\r\n\r\n",
    "trailers": b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nConnection: close\r\n\r\n"
                b"2;x=y\r\nok\r\n0\r\nSum: 7\r\n\r\n",
}


class Handler(http.server.BaseHTTPRequestHandler):
    """Describes the request in JSON, unless the last element of its path asks for more."""

    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def parts(self):
        if self.headers["Transfer-Encoding"]:
            while size := int(self.rfile.readline().strip() or b"0", 16):
                yield self.rfile.read(size + 2)[:-2]
            while line := self.rfile.readline().strip():
                self.headers["Trailer-Line"] = line.decode()
            return
        left = int(self.headers["Content-Length"] or 0)
        while left and (part := self.rfile.read(min(left, len(BLOCK)))):
            left -= len(part)
            yield part

    def serve(self):
        self.server.seen.append(self.path)
        action = self.path.rpartition("/")[2]
        with contextlib.suppress(OSError):
            if action in RAW:
                self.wfile.write(RAW[action])
                self.close_connection = True
            elif self.headers["Upgrade"]:
                self.tunnel()
            else:
                getattr(self, f"act_{action}", self.describe)()

    do_GET = do_HEAD = do_POST = do_PUT = serve

    def describe(self):
        digest, size = hashlib.sha256(), 0
        for part in self.parts():
            digest.update(part)
            size += len(part)
        body = json.dumps({
            "name": self.server.name, "path": self.path, "port": self.client_address[1],
            "size": size, "sha256": digest.hexdigest(),
            "headers": [[key.lower(), value] for key, value in self.headers.items()]}).encode()
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (
            len(body), b"" if self.command == "HEAD" else body))

    def tunnel(self):
        self.wfile.write(b"HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: "
                         b"websocket\r\nSec-WebSocket-Accept: for-%s\r\n\r\nhello"
                         % self.headers["Sec-WebSocket-Key"].encode())
        while data := self.rfile.read1(65536):
            self.wfile.write(data)
        self.wfile.write(b"bye")
        self.close_connection = True

    def act_duplex(self):
        self.wfile.write(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n")
        for part in self.parts():
            self.wfile.write(b"%x\r\n%s\r\n" % (len(part), part))
        self.wfile.write(b"0\r\n\r\n")

    def act_flood(self):
        blocks = int(self.headers["Blocks"])
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n" % (blocks * len(BLOCK)))
        self.server.sent = 0
        for _ in range(blocks):
            self.wfile.write(BLOCK)
            self.server.sent += len(BLOCK)

    def act_verify(self):
        """An authentication server. The client's field Verdict is the status."""
        self.server.asked = self.command, self.headers
        self.wfile.write(b"HTTP/1.1 %s X\r\nX-User: ann\r\nX-Other: 1\r\nSet-Cookie: fresh=1\r\n"
                         b"WWW-Authenticate: Bearer\r\nContent-Length: 0\r\n\r\n"
                         % self.headers.get("Verdict", "401").encode())

    def act_wait(self):
        self.server.release.wait()
        self.describe()

    def act_surplus(self):
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"
                         b"HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\npoison")

    def act_stale(self):
        """Closes a kept-alive connection just as a request arrives."""
        self.close_connection = getattr(self, "used", False)
        self.used = True
        if not self.close_connection:
            self.describe()


class HttpBackend(http.server.ThreadingHTTPServer):
    request_queue_size = 256

    def __init__(self, name, cleanup, tls=None, address=ADDRESS):
        super().__init__((address, 0), Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.name, self.port = name, self.server_address[1]
        self.seen, self.sent, self.release = [], 0, threading.Event()
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()
        cleanup(self.server_close)
        cleanup(self.shutdown)
        cleanup(self.release.set)

    def server_bind(self):
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.socket.bind(self.server_address)  # Without the base class's DNS query.
        self.server_address = self.socket.getsockname()

    def handle_error(self, *_):
        pass


def grpc_backend(cleanup):
    """Returns the port of an h2c server with the methods /t/echo, /t/fail and /t/chat."""

    def echo(request, context):
        client = dict(context.invocation_metadata())["x-real-ip"]
        context.set_trailing_metadata([("client", client)])
        return request

    def fail(_, context):
        context.abort(grpc.StatusCode.NOT_FOUND, "no such thing")

    server = grpc.server(concurrent.futures.ThreadPoolExecutor(4), handlers=[
        grpc.method_handlers_generic_handler("t", {
            "echo": grpc.unary_unary_rpc_method_handler(echo),
            "fail": grpc.unary_unary_rpc_method_handler(fail),
            "chat": grpc.stream_stream_rpc_method_handler(
                lambda requests, _: (request.upper() for request in requests))})])
    port = server.add_insecure_port(f"{ADDRESS}:0")
    server.start()
    cleanup(server.stop, 0)
    return port
