"""The proxy on the wire: HTTP/1.1, HTTP/2, gRPC, WebSocket, back pressure and bad input."""

import contextlib
import hashlib
import http.client
import json
import queue
import socket
import ssl
import subprocess
import time

import grpc
import h2.config
import h2.connection
import h2.events
from ingress import backends
from ingress.ingress_case import (
    INGRESSES,
    IngressCase,
    connect,
    described,
    fetch,
    ingress,
    make_certificate,
    read_until,
    request,
    rule,
    served_by,
)
from support import eventually
from support.lan import main

HOST = "app.test"
POST = b"POST /smuggle HTTP/1.1\r\nHost: app.test\r\n"
HIDDEN = b"GET /hidden HTTP/1.1\r\nHost: app.test\r\n\r\n"
UPGRADE = (b"GET /ws HTTP/1.1\r\nHost: app.test\r\nConnection: keep-alive, Upgrade\r\n"
           b"Upgrade: websocket\r\nSec-WebSocket-Key: key\r\n\r\n")
FLOOD_BLOCKS = 1024  # 64 MiB, several times what the kernel buffers on two connections.


def settled(probe):
    """The value of a counter once it has stopped growing."""
    values = [None]

    def stands_still():
        time.sleep(0.1)
        values.append(probe())
        return values[-1] and values[-1] == values[-2]

    eventually(stands_still)
    return values[-1]


class Http2Client:
    def __init__(self, sock, host=HOST):
        self.sock, self.host, self.hints = sock, host, []
        self.h2 = h2.connection.H2Connection(h2.config.H2Configuration(
            validate_outbound_headers=False, normalize_outbound_headers=False))
        self.h2.initiate_connection()
        self.h2.increment_flow_control_window(1 << 30)

    def start(self, path, *fields, method="GET", body=None):
        stream = self.h2.get_next_available_stream_id()
        self.h2.send_headers(stream, [(":method", method), (":scheme", "https"), (":path", path),
                                      (":authority", self.host), *fields],
                             end_stream=body is None)
        if body is not None:
            self.h2.send_data(stream, body, end_stream=True)
        self.sock.sendall(self.h2.data_to_send())
        return stream

    def result(self, stream):
        """The status, or "reset", and the body. Only this stream gets window updates."""
        status, body = None, b""
        while data := self.sock.recv(65536):
            for event in self.h2.receive_data(data):
                if getattr(event, "stream_id", None) != stream:
                    continue
                if isinstance(event, h2.events.ResponseReceived):
                    status = int(dict(event.headers)[b":status"])
                elif isinstance(event, h2.events.InformationalResponseReceived):
                    self.hints.append(dict(event.headers))
                elif isinstance(event, h2.events.DataReceived):
                    body += event.data
                elif isinstance(event, h2.events.StreamEnded):
                    return status, body
                elif isinstance(event, h2.events.StreamReset):
                    return "reset", body
            self.sock.sendall(self.h2.data_to_send())
        return "reset", body


class Protocols(IngressCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.trust = cls.certificate("app", HOST)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*make_certificate(cls.cluster.directory, "inner", "inner"))
        cls.service("secure", backends.HttpBackend("secure", cls.addClassCleanup, context).port)
        cls.service("grpc", backends.grpc_backend(cls.addClassCleanup),
                    app_protocol="kubernetes.io/h2c")
        cls.call("POST", INGRESSES, ingress("secure", rule(HOST, ("/secure", "secure")),
                                            annotations={"backend-protocol": "HTTPS"}))
        cls.call("POST", INGRESSES, ingress("app",
                                            rule(HOST, ("/", "a"), ("/b", "b"), ("/t", "grpc")),
                                            tls=[{"secretName": "app"}]))
        eventually(lambda: served_by(HOST, trust=cls.trust), "a")
        # The last test looks at these, so that their time runs out beside the other tests.
        cls.slow_head = cls.enterClassContext(connect())
        cls.slow_head.sendall(b"GET / HTTP/1.1\r\nHost: ")
        cls.silent = [cls.enterClassContext(connect(port=port)) for port in (80, 443)]

    def raw(self, data):
        with connect() as sock:
            sock.sendall(data)
            return read_until(sock)

    def http2(self):
        return Http2Client(self.enterContext(connect(HOST, self.trust, protocols=["h2"])))

    def test_forwarded_fields_cannot_be_forged(self):
        seen = described(f"{HOST}:8000", source="127.0.0.7", headers={
            "X-Forwarded-For": "1.1.1.1", "X_Forwarded_Proto": "https", "Forwarded": "for=1.1.1.1",
            "X-Real-IP": "1.1.1.1", "Connection": "X-Hop, X-Forwarded-For", "X-Hop": "1",
            "Accept-Encoding": "br", "Proxy": "x"})["headers"]
        self.assertEqual(sorted(seen), [
            ["accept-encoding", "br"], ["host", "app.test:8000"], ["x-forwarded-for", "127.0.0.7"],
            ["x-forwarded-host", "app.test:8000"], ["x-forwarded-port", "8000"],
            ["x-forwarded-proto", "http"], ["x-real-ip", "127.0.0.7"]])

    def test_connections_are_kept_alive(self):
        with connect() as sock:
            self.assertEqual(request(sock, HOST, "/b", "HEAD").body, b"")
            ports = {json.loads(request(sock, HOST, "/b").body)["port"] for _ in range(5)}
            self.assertEqual(len(ports), 1)
            self.assertEqual([request(sock, HOST, "/b/stale").status for _ in range(3)], [200] * 3)
            before = len(self.b.seen)
            self.assertEqual(request(sock, HOST, "/b/stale", "POST").status, 502)
            self.assertEqual(len(self.b.seen), before + 1)

    def test_pipelining_and_old_clients(self):
        ahead = b"".join(b"GET /%d HTTP/1.1\r\nHost: app.test\r\n\r\n" % n for n in range(3))
        replies = self.raw(ahead + b"GET /trailers HTTP/1.0\r\nHost: app.test\r\n\r\n")
        self.assertRegex(replies, rb'(?s)"/0".*"/1".*"/2".*Connection: close\r\n\r\nok$')
        with connect() as sock:
            for byte in POST + b"Transfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\nA: b\r\n\r\n":
                sock.sendall(bytes([byte]))
            self.assertIn(b'"size": 3', read_until(sock, b"}"))

    def test_kinds_of_responses(self):
        self.assertEqual(fetch(HOST, "/until-close").body, b"all of it")
        hints = b"GET /early-hints HTTP/1.1\r\nHost: app.test\r\nConnection: close\r\n\r\n"
        self.assertRegex(self.raw(hints),
                         b"^HTTP/1.1 103 Early Hints\r\nLink: </a.css>\r\n\r\nHTTP/1.1 204 ")
        self.assertRegex(self.raw(hints.replace(b"1.1", b"1.0")), b"^HTTP/1.1 204 ")
        client = self.http2()
        self.assertEqual((client.result(client.start("/early-hints"))[0], client.hints),
                         (204, [{b":status": b"103", b"link": b"</a.css>"}]))
        with connect() as sock:
            sock.sendall(b"GET /trailers HTTP/1.1\r\nHost: app.test\r\n\r\n")
            self.assertRegex(read_until(sock, b"7\r\n\r\n"), b"2\r\nok\r\n0\r\nSum: 7\r\n\r\n$")
        self.assertEqual(described(HOST, "/secure", "POST", bytes(300_000))["size"], 300_000)

    def test_request_trailers(self):
        reply = self.raw(POST + b"Transfer-Encoding: chunked\r\nConnection: close\r\n\r\n"
                         b"1\r\nx\r\n0\r\nSum: 7\r\nX-Real-IP: forged\r\n\r\n")
        self.assertIn(b'["trailer-line", "Sum: 7"]', reply)
        self.assertNotIn(b"forged", reply)

    def test_bodies_stream_in_both_directions(self):
        with connect(HOST, self.trust) as sock:
            sock.sendall(b"POST /duplex HTTP/1.1\r\nHost: app.test\r\nExpect: 100-continue\r\n"
                         b"Transfer-Encoding: chunked\r\n\r\n")
            self.assertRegex(read_until(sock, b"chunked\r\n\r\n"), b"^HTTP/1.1 100 ")
            for word in b"one", b"two":
                sock.sendall(b"3\r\n%s\r\n" % word)
                self.assertIn(word, read_until(sock, word))
            sock.sendall(b"0\r\n\r\n")
            self.assertRegex(read_until(sock), b"0\r\n\r\n$")

    def test_a_slow_reader_slows_the_back_end(self):
        with connect() as sock:
            connection = http.client.HTTPConnection(HOST)
            connection.sock, self.b.sent = sock, 0
            connection.request("GET", "/b/flood", headers={"Blocks": FLOOD_BLOCKS})
            self.assertLess(settled(lambda: self.b.sent), 32 << 20)
            self.assertEqual(served_by(HOST), "a")
            self.assertTrue(connection.getresponse().read() == backends.BLOCK * FLOOD_BLOCKS)

    def test_a_slow_back_end_slows_the_sender(self):
        body = memoryview(backends.BLOCK * FLOOD_BLOCKS)
        with connect() as sock:
            sock.sendall(b"PUT /b/wait HTTP/1.1\r\nHost: app.test\r\nContent-Length: %d\r\n\r\n"
                         % len(body))
            patience, sent = sock.gettimeout(), 0
            sock.settimeout(0.2)
            with contextlib.suppress(TimeoutError):
                while sent < len(body):
                    sent += sock.send(body[sent:])
            self.assertLess(sent, 32 << 20)
            self.b.release.set()
            sock.settimeout(patience)
            sock.sendall(body[sent:])
            self.assertIn(hashlib.sha256(body).hexdigest().encode(), read_until(sock, b"}"))

    def test_a_websocket_outlives_its_ingress(self):
        self.call("POST", INGRESSES, ingress("ws", rule(HOST, ("/ws", "b"))))
        eventually(lambda: {served_by(HOST, "/ws") for _ in range(4)}, {"b"})
        with connect() as plain, connect(HOST, self.trust) as secure:
            for sock in plain, secure:
                sock.sendall(UPGRADE + b"early")
                self.assertRegex(read_until(sock, b"early"),
                                 b"(?s)^HTTP/1.1 101 .*for-key.*: websocket\r\n\r\nhelloearly$")
            self.call("DELETE", f"{INGRESSES}/ws")
            eventually(lambda: {served_by(HOST, "/ws") for _ in range(4)}, {"a"})
            for sock in plain, secure:
                sock.sendall(b"\x81\x02hi")
                self.assertEqual(read_until(sock, b"hi"), b"\x81\x02hi")
            plain.shutdown(socket.SHUT_WR)
            self.assertEqual(read_until(plain), b"bye")
        self.assertEqual(served_by(HOST, headers={"Connection": "Upgrade", "Upgrade": "h2c"}), "a")

    def test_http2_with_curl(self):
        upload = self.cluster.directory / "upload"
        upload.write_bytes(backends.BLOCK * 64)
        for flags in (["--http2", f"https://{HOST}/"],
                      ["--http2-prior-knowledge", f"http://{HOST}/"]):
            def curl(path, *words, flags=flags):
                return subprocess.run(
                    ["curl", "-sS", "--noproxy", "*", "--cacert", self.trust, "--connect-to",
                     "::127.0.0.1:", "-w", "%{http_version}", *words, flags[0], flags[1] + path],
                    check=True, stdout=subprocess.PIPE).stdout
            self.assertRegex(curl("up", "-T", upload).decode(),
                             hashlib.sha256(upload.read_bytes()).hexdigest() + ".*}2$")
            self.assertTrue(curl("flood", "-H", "Blocks: 64") == upload.read_bytes() + b"2")

    def test_http2_streams_are_independent(self):
        client, self.b.sent = self.http2(), 0
        client.start("/b/flood", ("blocks", str(FLOOD_BLOCKS)))
        self.assertLess(settled(lambda: self.b.sent), 32 << 20)
        self.assertEqual(client.result(client.start("/dies"))[0], "reset")
        many = [(f"x-{n}", "v") for n in range(600)]
        self.assertEqual(client.result(client.start("/", *many))[0], 431)
        status, body = client.result(client.start("/", ("cookie", "a=1"), ("cookie", "b=2")))
        self.assertEqual(status, 200)
        self.assertIn(["cookie", "a=1; b=2"], json.loads(body)["headers"])

    def test_http2_cannot_smuggle(self):
        for path, fields in (("/", [("content-length", "0")]),
                             ("/", [("transfer-encoding", "chunked")]),
                             ("/", [("x", "y\r\n\r\n" + HIDDEN.decode())]),
                             ("/ HTTP/1.1\r\n\r\nGET /hidden", [])):
            client = self.http2()
            stream = client.start(path, *fields, method="POST", body=HIDDEN)
            self.assertEqual(client.result(stream)[0], "reset", fields)
        self.assertEqual(served_by(HOST), "a")
        self.assertNotIn("/hidden", self.a.seen)

    def test_grpc(self):
        options = [("grpc.default_authority", HOST), ("grpc.ssl_target_name_override", HOST),
                   ("grpc.enable_http_proxy", 0)]
        credentials = grpc.ssl_channel_credentials(self.trust.read_bytes())
        for channel in (grpc.secure_channel("127.0.0.1:443", credentials, options),
                        grpc.insecure_channel("127.0.0.1:80", options)):
            self.addCleanup(channel.close)
            message = backends.BLOCK * 32
            echoed, call = channel.unary_unary("/t/echo").with_call(message, timeout=60)
            self.assertTrue(echoed == message)
            self.assertEqual(dict(call.trailing_metadata()), {"client": "127.0.0.1"})
            failed = channel.unary_unary("/t/fail").future(b"", timeout=60)
            self.assertEqual((failed.code(), failed.details()),
                             (grpc.StatusCode.NOT_FOUND, "no such thing"))
            words = queue.Queue()
            chat = channel.stream_stream("/t/chat")(iter(words.get, None), timeout=60)
            for word in b"ping", b"pong":
                words.put(word)
                self.assertEqual(next(chat), word.upper())
            words.put(None)
            self.assertEqual((list(chat), chat.code()), ([], grpc.StatusCode.OK))

    def test_malformed_requests(self):
        chunked = b"Transfer-Encoding: chunked\r\n"
        for data, status in (
                (POST + b"Content-Length: 5\r\n" + chunked + b"\r\n0\r\n\r\n", 400),
                (POST + b"Content-Length: 0\r\nContent-Length: 9\r\n\r\n", 400),
                (POST + b"Content-Length: +0\r\n\r\n", 400),
                (POST + b"Content-Length: 18446744073709551616\r\n\r\n", 400),
                (POST + b"Transfer-Encoding : chunked\r\n\r\n0\r\n\r\n", 400),
                (POST + b"Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n", 501),
                (POST + chunked * 2 + b"\r\n0\r\n\r\n", 400),
                (POST.replace(b"1.1", b"1.0") + chunked + b"\r\n0\r\n\r\n", 400),
                (POST + chunked + b"\r\n1\nx\r\n0\r\n\r\n", 400),
                (POST + chunked + b"\r\n1\r\nxyz0\r\n\r\n", 400),
                (POST + chunked + b"\r\n0x0\r\n\r\n", 400),
                (POST + chunked + b"\r\n10000000000000000\r\n\r\n", 400),
                (POST + b"X: a\r\n b\r\n\r\n", 400),
                (POST + b"X: a\rContent-Length: 3\r\n\r\n", 400),
                (POST + b"Host: other\r\n\r\n", 400),
                (b"GET / HTTP/1.1\r\nConnection: close\r\n\r\n", 400),
                (b"GET / HTTP/1.1\r\nConnection: close\r\nHost: a@b/c\r\n\r\n", 400),
                (b"GET /\r/ HTTP/1.1\r\nConnection: close\r\nHost: app.test\r\n\r\n", 400),
                (b"GET / HTTP/3.0\r\n\r\n", 505),
                (POST + b"X: y\r\n" * 200 + b"\r\n", 431),
                (POST + b"X: " + b"y" * 300_000, 431)):
            with self.subTest(data=data[:120]):
                reply = self.raw(data + HIDDEN)
                self.assertRegex(reply, b"^HTTP/1.1 %d " % status)
                self.assertEqual(reply.count(b"HTTP/1.1 "), 1)
        self.assertNotIn("/hidden", self.a.seen)

    def test_broken_back_ends(self):
        for path in "/silent", "/garbage", "/ambiguous", "/unasked-upgrade":
            self.assertEqual(served_by(HOST, path), 502, path)
        for path in "/dies", "/dies-chunked":
            self.assertRaises(http.client.IncompleteRead, fetch, HOST, path)
        with connect() as sock:
            self.assertEqual(request(sock, HOST, "/surplus").body, b"ok")
            self.assertIn(b'"/next"', request(sock, HOST, "/next").body)

    def test_z_slow_clients_are_dropped_and_open_requests_do_not_block_a_stop(self):
        self.assertRegex(read_until(self.slow_head), b"^HTTP/1.1 408 ")
        self.assertEqual([read_until(sock) for sock in self.silent], [b"", b""])
        client = self.http2()
        client.start("/wait")
        with connect() as tunnel, connect(port=443):
            tunnel.sendall(UPGRADE)
            read_until(tunnel, b"hello")
            self.assertEqual(self.cluster.stop(), 0, self.cluster.log())


if __name__ == "__main__":
    main()
