"""Logs, attach, exec, resize, top, stats and pause, with the docker client and raw requests."""

import hashlib
import json
import os
import socket
import struct
import subprocess
import time

import support
from support.docker_engine import DOCKER, IMAGE, EngineTest, main


class Hijacked:
    """A connection that the daemon has taken over."""

    def __init__(self, test, path, body=None):
        self.socket = socket.socket(socket.AF_UNIX)
        test.addCleanup(self.socket.close)
        self.socket.settimeout(support.PATIENCE)
        self.socket.connect(str(test.engine.socket))
        data = b"" if body is None else json.dumps(body).encode()
        self.socket.sendall(
            f"POST {path} HTTP/1.1\r\nHost: docker\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n"
            f"Content-Type: application/json\r\nContent-Length: {len(data)}\r\n\r\n".encode()
            + data)
        test.assertIn(b" 101 ", self.until(b"\r\n\r\n"))

    def until(self, end):
        data = b""
        while not data.endswith(end):
            byte = self.socket.recv(1)
            assert byte, f"the stream ended after {data!r}"
            data += byte
        return data

    def rest(self):
        return b"".join(iter(lambda: self.socket.recv(1 << 16), b""))


def frames(data):
    """Returns stdout and stderr."""
    streams = {1: bytearray(), 2: bytearray()}
    at = 0
    while at < len(data):
        kind, size = struct.unpack_from(">BxxxI", data, at)
        streams[kind] += data[at + 8:at + 8 + size]
        at += 8 + size
    return bytes(streams[1]), bytes(streams[2])


class StreamsTest(EngineTest):
    def create(self, *words):
        container = self.docker("create", *words)
        self.addCleanup(self.engine.run, "rm", "-fv", container)
        return container

    def post(self, path, body=None, expected=(200, 201, 204)):
        status, reply = self.engine.request("POST", path, body)
        self.assertIn(status, expected, reply)
        return reply

    def test_run_has_both_streams_from_the_first_byte(self):
        done = self.engine.run("run", "--rm", IMAGE, "sh", "-c", "printf a; printf b >&2; exit 7")
        self.assertEqual((done.stdout, done.stderr, done.returncode), ("a", "b", 7))

    def test_run_passes_binary_input_through(self):
        data = os.urandom(8 << 20)
        done = self.engine.run("run", "--rm", "-i", IMAGE, "cat", input=data, text=False)
        self.assertEqual(hashlib.sha256(done.stdout).digest(), hashlib.sha256(data).digest())

    def test_automatic_removal_waits_for_a_slow_reader(self):
        container = self.create("--rm", IMAGE, "head", "-c", "300000", "/dev/zero")
        stream = Hijacked(self, f"/containers/{container}/attach?stream=1&stdout=1")
        self.post(f"/containers/{container}/start")
        support.eventually(lambda: self.engine.request("GET", f"/containers/{container}/json")[0],
                           404)
        self.assertEqual(frames(stream.rest()), (bytes(300000), b""))

    def test_removal_while_a_client_reads_the_old_output(self):
        container = self.detach(IMAGE, "seq", "100000")
        self.docker("wait", container)
        stream = Hijacked(self, f"/containers/{container}/attach?logs=1&stdout=1")
        self.docker("rm", container)
        self.assertTrue(frames(stream.rest())[0].endswith(b"\n100000\n"))

    def test_exec_as_another_user_keeps_added_groups(self):
        container = self.detach("--group-add", "999", IMAGE, "sleep", "999")
        self.assertEqual(self.docker("exec", "-u", "nobody", container, "id", "-G"), "65534 999")

    def test_input_sent_before_the_start_arrives_after_the_client_has_left(self):
        container = self.create("-i", IMAGE, "cat")
        stream = Hijacked(self, f"/containers/{container}/attach?stream=1&stdin=1")
        stream.socket.sendall(b"early\n")
        stream.socket.close()
        self.docker("start", container)
        self.assertEqual(self.docker("wait", container), "0")
        self.assertEqual(self.docker("logs", container), "early")

    def test_each_attach_gets_its_own_run_and_the_log_has_all(self):
        container = self.create(IMAGE, "sh", "-c", "echo >> /runs; wc -l < /runs")
        self.assertEqual(self.docker("logs", container), "")
        self.assertEqual(self.docker("start", "-a", container), "1")
        self.assertEqual(self.docker("start", "-a", container), "2")
        self.assertEqual(self.docker("logs", container), "1\n2")
        old = Hijacked(self, f"/containers/{container}/attach?logs=1&stdout=1")
        self.assertEqual(frames(old.rest()), (b"1\n2\n", b""))

    def test_attach_ends_when_the_start_fails_or_the_container_is_removed(self):
        container = self.create(IMAGE, "/missing")
        path = f"/containers/{container}/attach?stream=1&stdout=1"
        stream = Hijacked(self, path)
        self.fails("start", container)
        self.assertEqual(stream.rest(), b"")
        stream = Hijacked(self, path)
        self.docker("rm", container)
        self.assertEqual(stream.rest(), b"")

    def test_terminal_resizes_and_detaches(self):
        container = self.create("-it", IMAGE, "sh", "-c",
                                "printf '> '; while read x; do stty size; done")
        stream = Hijacked(
            self, f"/containers/{container}/attach?stream=1&stdin=1&stdout=1&detachKeys=ctrl-x,q")
        self.docker("start", container)
        stream.until(b"> ")
        self.post(f"/containers/{container}/resize?h=31&w=101")
        stream.socket.sendall(b"\n")
        stream.until(b"31 101\r\n")
        stream.socket.sendall(b"\x18q")
        self.assertEqual(stream.rest(), b"")
        self.assertTrue(self.engine.inspect(container)["State"]["Running"])
        self.assertIn("31 101", self.docker("logs", container))

    def test_terminal_has_its_size_from_the_start(self):
        container = self.post("/containers/create", {
            "Image": IMAGE, "Cmd": ["stty", "size"], "Tty": True,
            "HostConfig": {"ConsoleSize": [12, 34], "AutoRemove": True}})["Id"]
        stream = Hijacked(self, f"/containers/{container}/attach?stream=1&stdout=1")
        self.docker("start", container)
        self.assertEqual(stream.rest(), b"12 34\r\n")

    def test_logs_select_streams_lines_and_times(self):
        container = self.detach(IMAGE, "sh", "-c",
                                "echo 1; sleep .1; echo 2 >&2; sleep .1; printf 3")
        followed = self.engine.run("logs", "-f", container)
        self.assertEqual((followed.stdout, followed.stderr), ("1\n3", "2\n"))
        self.assertEqual(self.docker("logs", "--tail", "1", container), "3")
        middle = self.engine.run("logs", "-t", container).stderr.split()[0]
        self.assertEqual(self.docker("logs", "--since", middle, container), "3")
        self.assertEqual(self.docker("logs", "--until", middle, container), "1")
        status, body = self.engine.request("GET", f"/containers/{container}/logs?stderr=1")
        self.assertEqual((status, frames(body)), (200, (b"", b"2\n")))
        self.assertEqual(self.engine.request("GET", f"/containers/{container}/logs")[0], 400)

    def test_exec(self):
        container = self.detach("-e", "KEPT=1", "-e", "SET=old", IMAGE, "sleep", "999")
        done = self.engine.run("exec", "-u", "nobody", "-w", "/tmp", "-e", "SET=new", container,
                               "sh",
                               "-c", "echo $(id -u) $PWD $HOME $KEPT $SET; echo e >&2; exit 3")
        self.assertEqual((done.stdout, done.stderr, done.returncode),
                         ("65534 /tmp /home 1 new\n", "e\n", 3))
        self.assertEqual(self.docker("exec", "-i", container, "wc", "-c", input="x" * 999999),
                         "999999")
        capabilities = [container, "grep", "CapEff", "/proc/self/status"]
        self.assertGreater(self.docker("exec", "--privileged", *capabilities),
                           self.docker("exec", *capabilities))
        self.assertEqual(self.docker("exec", container, "sh", "-c", "sleep 999 & echo done"),
                         "done")
        for words, code, text in ((("-u", "ghost", container, "true"), 126, "unable to find user"),
                                  (("-w", "/none", container, "true"), 127, "/none"),
                                  ((container, "missing"), 127, "not found in $PATH")):
            done = self.engine.run("exec", *words)
            self.assertEqual(done.returncode, code)
            self.assertIn(text, done.stdout)
        self.docker("kill", container)
        self.assertIn("is not running", self.fails("exec", container, "true"))

    def test_exec_outlives_its_client_and_runs_once(self):
        container = self.detach(IMAGE, "sleep", "999")
        script = ("echo ready; until [ -e /go ]; do sleep .02; done; "
                  "head -c 5000000 /dev/zero && exit 5")
        command = self.post(f"/containers/{container}/exec",
                            {"Cmd": ["sh", "-c", script], "AttachStdout": True})["Id"]
        stream = Hijacked(self, f"/exec/{command}/start", {})
        stream.until(b"ready\n")
        stream.socket.close()
        self.assertEqual(self.engine.inspect(container)["ExecIDs"], [command])
        self.docker("exec", "-d", container, "touch", "/go")
        support.eventually(lambda: self.engine.request("GET",
                                                       f"/exec/{command}/json")[1]["ExitCode"], 5)
        self.post(f"/exec/{command}/start", {}, expected=[409])
        self.assertIn("Nice",
                      self.post(f"/containers/{container}/exec", {"Cmd": ["true"], "Nice": 1},
                                        expected=[400])["message"])

    def test_exec_with_a_terminal(self):
        container = self.detach(IMAGE, "sleep", "999")
        command = self.post(f"/containers/{container}/exec", {
            "Cmd": ["sh", "-c", "while stty size; do read x; done"], "Tty": True,
            "AttachStdin": True, "AttachStdout": True, "ConsoleSize": [20, 70]})["Id"]
        stream = Hijacked(self, f"/exec/{command}/start", {"Tty": True})
        stream.until(b"20 70\r\n")
        self.post(f"/exec/{command}/resize?h=21&w=71")
        stream.socket.sendall(b"\n")
        stream.until(b"21 71\r\n")
        stream.socket.sendall(b"\x10\x11")
        self.assertEqual(stream.rest(), b"")
        self.assertTrue(self.engine.request("GET", f"/exec/{command}/json")[1]["Running"])

    def test_top_and_stats(self):
        container = self.detach("-m", "64m", IMAGE, "sleep", "999")
        self.docker("exec", "-d", container, "sleep", "998")
        top = self.engine.request("GET", f"/containers/{container}/top")[1]
        self.assertEqual(sorted(row[-1] for row in top["Processes"]), ["sleep 998", "sleep 999"])
        self.assertIn("ps_args", self.fails("top", container, "-Z"))
        stats = self.engine.request("GET", f"/containers/{container}/stats?stream=0&one-shot=1")[1]
        self.assertEqual((stats["pids_stats"]["current"], stats["memory_stats"]["limit"]),
                         (2, 64 << 20))
        self.assertGreater(stats["cpu_stats"]["cpu_usage"]["total_usage"], 0)
        self.assertIn("eth0", stats["networks"])
        self.assertIn("/ 64MiB", self.docker("stats", "--no-stream", container))

    def test_pause(self):
        container = self.detach(IMAGE, "sh", "-c", "while :; do echo; sleep .01; done")
        lines = lambda: len(self.engine.run("logs", container).stdout)
        self.assertIn("not paused", self.fails("unpause", container))
        self.docker("pause", container)
        self.assertEqual(self.engine.inspect(container)["State"]["Status"], "paused")
        self.assertIn("already paused", self.fails("pause", container))
        self.assertIn("is paused", self.fails("exec", container, "true"))
        frozen = lines()
        time.sleep(0.1)
        self.assertEqual(lines(), frozen)
        self.docker("unpause", container)
        support.eventually(lambda: lines() > frozen)

    def test_streams_work_after_the_daemon_was_killed(self):
        container = self.detach("-i", IMAGE, "sh", "-c", "echo before; read x; echo $x")
        follower = subprocess.Popen([DOCKER, "logs", "-f", container], env=self.engine.env,
                                    stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        with follower:
            self.assertEqual(follower.stdout.readline(), b"before\n")
            self.engine.restart()
        self.assertEqual(self.docker("exec", container, "echo", "in"), "in")
        stream = Hijacked(self, f"/containers/{container}/attach?stream=1&stdin=1&stdout=1")
        stream.socket.sendall(b"after\n")
        self.assertEqual(frames(stream.rest()), (b"after\n", b""))
        self.assertEqual(self.docker("logs", container), "before\nafter")


if __name__ == "__main__":
    main()
