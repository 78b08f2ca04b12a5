"""A back end responds to a large upload before it has read it, and closes at once."""

import contextlib
import http.client
import socket
import ssl
import threading

from ingress import backends
from ingress.ingress_case import IngressCase, connect, make_certificate, read_until, rule
from support import eventually, hosts

BLOCKS = 1600
BODY = b"denied" * 100


def reject_uploads(listener, tls, head):
    with contextlib.suppress(OSError):
        while True:
            plain = listener.accept()[0]
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            with tls.wrap_socket(plain, server_side=True) if tls else plain as sock:
                read_until(sock, b"\r\n\r\n")
                for _ in range(20):
                    sock.recv(65536)
                sock.sendall(head + BODY)


def upload(host):
    def send():
        with contextlib.suppress(OSError):
            for _ in range(BLOCKS):
                sock.sendall(backends.BLOCK)

    with connect() as sock, http.client.HTTPResponse(sock) as response:
        sock.sendall(f"POST / HTTP/1.1\r\nHost: {host}\r\n"
                     f"Content-Length: {BLOCKS * len(backends.BLOCK)}\r\n\r\n".encode())
        sender = threading.Thread(target=send)
        sender.start()
        try:
            response.begin()
            return response.status, response.read()
        except http.client.IncompleteRead as cut:
            return response.status, cut.partial
        finally:
            with contextlib.suppress(OSError):
                sock.shutdown(socket.SHUT_WR)
            sender.join()


class EarlyResponse(IngressCase):
    def check(self, name, tls=None, length=b"Content-Length: 600\r\n"):
        listener = self.enterContext(socket.create_server((backends.ADDRESS, 0)))
        threading.Thread(target=reject_uploads, daemon=True,
                         args=(listener, tls, b"HTTP/1.1 401 No\r\n" + length + b"\r\n")).start()
        self.service(name, listener.getsockname()[1])
        self.apply(name, rule(name, ("/", name)), annotations={
            "backend-protocol": "HTTPS" if tls else "HTTP", "proxy-body-size": "0"})
        eventually(lambda: all(upload(name)[0] != 503 for _ in range(4)))
        self.assertEqual({upload(name) for _ in range(30)}, {(401, BODY)})

    def test_plain(self):
        self.check("plain")

    def test_without_a_length(self):
        self.check("unsized", length=b"")

    def test_tls(self):
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(*make_certificate(self.cluster.directory, "inner", "inner"))
        self.check("secure", tls)


if __name__ == "__main__":
    hosts.main()
