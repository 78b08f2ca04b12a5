"""The socket, HTTP framing, API versions, events, and the option in the library and in pytest."""

import json
import os
import signal
import socket
import stat
import subprocess
import sys
import time
import unittest

import skiff
import support
from support.docker_engine import DOCKER, IMAGE, Engine, EngineTest, UnixConnection, main


class Protocol(EngineTest):
    def raw(self, *pieces):
        """Sends the pieces, and returns all that the daemon sends until it closes."""
        connection = UnixConnection(self.engine.socket)
        connection.connect()
        with connection.sock as client:
            for piece in pieces:
                client.sendall(piece)
            client.shutdown(socket.SHUT_WR)
            return b"".join(iter(lambda: client.recv(65536), b""))

    def test_only_the_owner_can_open_the_socket(self):
        self.assertEqual(stat.S_IMODE(self.engine.socket.stat().st_mode), 0o600)

    def test_the_client_negotiates_the_version(self):
        versions = json.loads(self.docker("version", "--format", "json"))
        self.assertEqual(versions["Client"]["ApiVersion"], "1.44")
        self.assertEqual(versions["Server"]["MinAPIVersion"], "1.24")
        for prefix in ("", "/v1.24", "/v1.44"):
            self.assertEqual(self.engine.request("GET", f"{prefix}/_ping"), (200, b"OK"))
        for prefix, words in (("/v1.23", "too old"), ("/v1.99", "too new"), ("/v2.0", "too new")):
            status, body = self.engine.request("GET", f"{prefix}/version")
            self.assertEqual(status, 400)
            self.assertIn(words, body["message"])

    def test_info_and_disk_usage(self):
        self.assertRegex(self.docker("info"), r"Images: 1\n(.|\n)*Swarm: inactive")
        self.assertRegex(self.docker("system", "df"), r"Images +1 +0 +[\d.]+MB")
        self.assertIn("busybox", self.docker("system", "df", "-v"))

    def test_what_is_out_of_scope_says_so(self):
        self.assertIn("does not support Swarm mode", self.fails("service", "ls"))
        self.assertIn("does not support Docker plugins", self.fails("plugin", "ls"))
        self.assertIn("BuildKit", self.engine.request("POST", "/session")[1]["message"])
        self.assertEqual(self.engine.request("GET", "/nothing"),
                         (404, {"message": "page not found"}))

    def test_an_unread_body_does_not_disturb_the_next_request(self):
        chunk = b"10000\r\n" + b"x" * 0x10000 + b"\r\n"
        replies = self.raw(
            b"POST /nothing HTTP/1.1\r\nHost: d\r\nTransfer-Encoding: chunked\r\n\r\n",
            *[chunk] * 100, b"0\r\n", b"\r\nHEAD /_ping HTTP/1.1\r\nHost: d\r\n\r\n",
            b"GET /_ping HTTP/1.0\r\n\r\n")
        self.assertRegex(replies,
                         rb"(?s)^HTTP/1.1 404 .*HTTP/1.1 200 .*\r\n\r\nHTTP/1.0 200 .*\r\nOK$")

    def test_malformed_requests_are_refused(self):
        self.assertTrue(self.raw(b"nonsense\r\n\r\n").startswith(b"HTTP/1.1 400 "))
        self.assertEqual(self.engine.request("POST", "/auth", b"{")[0], 400)
        self.assertIn("invalid filter 'colour'", self.fails("events", "--filter", "colour=red"))

    def test_events_are_streamed_and_replayed(self):
        connection = UnixConnection(self.engine.socket)
        self.addCleanup(connection.close)
        connection.request("GET", '/events?filters={"event":["untag"]}')
        stream = connection.getresponse()
        self.docker("tag", IMAGE, "watched:v1")
        self.docker("rmi", "watched:v1")
        event = json.loads(stream.readline())
        self.assertEqual((event["Action"], event["Actor"]["Attributes"]),
                         ("untag", {"name": "watched:v1"}))
        replayed = self.docker("events", "--since", "1h", "--until", time.time(), "--filter",
                               "image=watched", "--format", "{{.Action}}")
        self.assertEqual(replayed.split(), ["tag", "untag"])

    def test_a_stream_ends_when_its_client_goes(self):
        def sockets():
            with open("/proc/net/unix", encoding="utf-8") as table:
                return table.read().count(str(self.engine.socket))

        connection = UnixConnection(self.engine.socket)
        connection.request("GET", "/events")
        connection.getresponse().close()
        connection.close()
        support.eventually(lambda: sockets() == 1)  # The listener.


class Option(unittest.TestCase):
    def setUp(self):
        self.directory = support.temporary_directory(self.addCleanup)

    def test_the_socket_survives_a_kill_and_goes_with_a_stop(self):
        engine = Engine(self.directory)
        self.addCleanup(engine.close)
        identity = engine.start().request("GET", "/info")[1]["ID"]
        engine.restart(signal.SIGKILL)
        self.assertEqual(engine.request("GET", "/info")[1]["ID"], identity)
        with self.assertRaisesRegex(skiff.SkiffError, "docker_socket: another process listens"):
            skiff.Cluster(runtime="linux", docker_socket=engine.socket)
        connection = UnixConnection(engine.socket)
        self.addCleanup(connection.close)
        connection.request("GET", "/events")
        self.assertEqual(connection.getresponse().status, 200)
        engine.close()
        self.assertFalse(engine.socket.exists())

    def test_bad_options_are_refused(self):
        path = self.directory / "notes"
        path.write_text("keep")
        with self.assertRaisesRegex(skiff.SkiffError, "is not a socket"):
            skiff.Cluster(runtime="linux", docker_socket=path)
        self.assertEqual(path.read_text(), "keep")
        with self.assertRaisesRegex(skiff.SkiffError, "needs the runtime linux"):
            skiff.Cluster(runtime="fake", docker_socket=self.directory / "socket")

    def test_the_pytest_fixture_sets_docker_host(self):
        (self.directory / "test_fixture.py").write_text(f"""
import os, subprocess
def test_version(skiff_docker):
    assert "skiff-docker-" in os.environ["DOCKER_HOST"] and "DOCKER_CONTEXT" not in os.environ
    assert b"Skiff" in subprocess.check_output([{DOCKER!r}, "version"])
    assert skiff_docker.get("namespace", "docker")
""")
        done = subprocess.run(
            [sys.executable, "-m", "pytest", "-q", "-p", "skiff.pytest_plugin", self.directory],
            env={**os.environ, "DOCKER_CONTEXT": "other", "DOCKER_CONFIG": str(self.directory)},
            capture_output=True, text=True, check=False)
        self.assertIn("1 passed", done.stdout, done.stdout + done.stderr)


if __name__ == "__main__":
    main()
