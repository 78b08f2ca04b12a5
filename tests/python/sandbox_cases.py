"""What a sandbox does however it is reached. sandbox_test.py runs these cases for each way."""

import contextlib
import io
import os
import pathlib
import signal
import socket
import time
import urllib.request
import warnings
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import skiff
from support import eventually, temporary_directory
from support.image import IMAGE

SOON = 60


class SharedSandbox:
    """A subclass provides `client`. Its cases share `box`."""

    @classmethod
    def open_box(cls):
        cls.box = cls.client.sandbox(IMAGE, env={"KEPT": "$(HOME)"}, working_dir="/work")
        cls.addClassCleanup(cls.box.terminate)
        cls.box.write_file("/etc/passwd",
                           "root:x:0:0::/root:/bin/sh\nann:x:1000:100::/ann:/bin/sh\n")
        cls.box.write_file("/etc/group", "users:x:100:\nextra:x:7:bob,ann\n")

    def sandbox(self, **options):
        box = self.client.sandbox(IMAGE, **options)
        self.addCleanup(box.terminate)
        return box

    def output(self, command, **options):
        done = self.box.exec(command, **options)
        self.assertEqual((done.exit_code, done.stderr), (0, b""))
        return done.stdout.decode()

    def runs(self, marker):
        return marker in self.output(["ps"])

    def read_until(self, running, wanted):
        seen = b""
        while wanted not in seen:
            event = running.next(SOON)
            self.assertIsInstance(event, skiff.Output, seen)
            seen += event.data
        return seen


class CommandCases(SharedSandbox):
    def test_streams_are_bytes_and_apart(self):
        done = self.box.exec("cat; echo no >&2; exit 70", input=b"\xff\0in")
        self.assertEqual(done,
                         skiff.CommandResult(70, 0, False, False, b"\xff\0in", b"no\n", False))
        self.assertEqual(self.output("cat; echo end"), "end\n")

    def test_output_is_read_while_input_is_written_and_is_bounded(self):
        data = os.urandom(5 << 20)
        self.assertTrue(self.box.exec(["cat"], input=data).stdout == data)
        self.assertEqual(self.output("echo unread", input=data), "unread\n")
        done = self.box.exec(["cat"], input=data, max_output=10)
        self.assertEqual((done.exit_code, done.stdout, done.truncated), (0, data[:10], True))

    def test_environment_directory_user_and_long_arguments(self):
        self.assertEqual(self.output("echo $KEPT $A $PWD", env={"A": "b=c"}), "$(HOME) b=c /work\n")
        self.assertEqual(self.output("echo $PWD", working_dir="../tmp"), "/tmp\n")
        self.assertEqual(self.output("id -u; id -G; echo $HOME >/dev/stdout", user="ann"),
                         "1000\n100 7\n/ann\n")
        self.assertEqual(self.output("id -u; id -g", user="5:extra"), "5\n7\n")
        self.assertEqual(len(self.output(["echo", *["x" * 65535] * 16])), 1 << 20)

    def test_a_command_that_cannot_start_says_why(self):
        for error, words, command, options in (
                (FileNotFoundError, "not found in", ["nope"], {}),
                (PermissionError, "permission denied", ["/etc/passwd"], {}),
                (FileNotFoundError, "/gone", ["ls"], {"working_dir": "/gone"}),
                (skiff.InvalidError, "too long", ["echo", "x" * (1 << 20)], {}),
                (skiff.InvalidError, "nobody", ["id"], {"user": "nobody"}),
                (skiff.InvalidError, "A=B", ["id"], {"env": {"A=B": ""}}),
                (skiff.InvalidError, "zero byte", ["id"], {"env": {"A": "\0"}}),
                (skiff.InvalidError, "above 0", ["id"], {"timeout": 0})):
            with self.subTest(words), self.assertRaisesRegex(error, words):
                self.box.exec(command, **options)

    def test_a_timeout_kills_the_whole_tree_and_keeps_the_output(self):
        script = "(busybox setsid sh -c 'trap \"\" HUP TERM; echo up; sleep 4001' &); sleep 4002"
        with self.box.start("sleep 4003") as bystander:
            for seconds in (0.5, 3, 20):  # Until the machine is fast enough to print in time.
                if (done := self.box.exec(script, timeout=seconds)).stdout:
                    break
            self.assertEqual((done.timed_out, done.signal, done.stdout), (True, 9, b"up\n"))
            self.assertFalse(self.runs("4001") or self.runs("4002"))
            self.assertIsNone(bystander.next(0))

    def test_a_timeout_an_exit_code_and_a_signal_differ(self):
        for script, code, number in (("exit 124", 124, 0), ("exit 137", 137, 0),
                                     ("kill -TERM $$", 143, 15), ("kill -KILL $$", 137, 9)):
            done = self.box.exec(script, timeout=SOON)
            self.assertEqual((done.exit_code, done.signal, done.timed_out), (code, number, False))

    def test_a_command_ends_although_its_child_holds_the_output(self):
        self.assertEqual(self.output("sleep 4004 & echo left"), "left\n")
        eventually(lambda: self.runs("sleep 4004"))

    def test_closing_the_handle_kills_a_command_that_reads_no_input(self):
        with self.box.start("sleep 4005 & sleep 4006", open_input=True) as running:
            running.write(bytes(2 << 20))
            with self.assertRaises(TimeoutError):
                running.wait(0.05)
            self.assertTrue(self.runs("4006"))
        eventually(lambda: not self.runs("4005") and not self.runs("4006"))

    def test_input_and_signals_reach_a_running_command(self):
        script = "trap 'echo bye; exit 3' USR1; read a; echo got $a; sleep 1000 & wait"
        with self.box.start(script, open_input=True) as running:
            running.write("this\n")
            self.read_until(running, b"got this\n")
            running.close_input()
            with self.assertRaisesRegex(skiff.ConflictError, "closed"):
                running.write("more")
            running.signal(signal.SIGUSR1)
            done = running.wait(SOON)
            self.assertEqual((done.exit_code, done.stdout), (3, b"bye\n"))

    def test_a_terminal_has_a_size_and_control_characters(self):
        script = "stty size; read a; stty size; echo $TERM >&2; exec sleep 1000"
        with self.box.start(script, terminal=(100, 30), user="ann") as running:
            self.read_until(running, b"30 100\r\n")
            running.resize(50, 10)
            running.write("\n")
            self.read_until(running, b"10 50\r\nxterm\r\n")
            running.write("\x03")
            self.assertEqual(running.wait(SOON).exit_code, 128 + signal.SIGINT)
        self.assertEqual(self.output(["cat"], terminal=True, input="a\n"), "a\r\na\r\n")

    def test_a_background_command_is_listed_and_attachable(self):
        with self.box.start("echo early; cat; exit 5", background=True, open_input=True) as first:
            self.read_until(first, b"early\n")
        again = self.client.find_sandbox(self.box.name)
        self.assertIn(skiff.BackgroundCommand(first.id, ["sh", "-c", "echo early; cat; exit 5"],
                                              None), again.commands())
        with again.attach(first.id) as second:
            second.write("late\n")
            second.close_input()
            self.assertEqual(b"".join(piece.data for piece in second), b"early\nlate\n")
        self.assertEqual(again.commands()[-1].exit, skiff.CommandExit(5, 0, False, False))
        self.assertEqual(again.attach(first.id).wait(SOON).stdout, b"early\nlate\n")
        with self.assertRaises(skiff.NotFoundError):
            again.attach(first.id + 1)

    def test_a_background_command_needs_no_reader_and_keeps_its_timeout(self):
        with self.box.start("head -c 5000000 /dev/zero; echo end", background=True) as loud:
            pass
        eventually(lambda: self.box.commands()[-1].exit)
        with self.box.attach(loud.id) as late:
            done = late.wait(SOON)
            self.assertEqual(len(done.stdout) + late.lost_bytes, 5000004)
            self.assertTrue(done.truncated and done.stdout.endswith(b"end\n"))
        self.box.start(["sleep", "1000"], background=True, timeout=0.2).close()
        self.assertTrue(eventually(lambda: self.box.commands()[-1].exit).timed_out)

    def test_a_port_can_be_reached_without_a_network(self):
        with self.assertRaises(ConnectionRefusedError):
            self.box.connect(8000)
        with self.box.start("busybox nc -ll -p 8000 -e /bin/cat"):
            eventually(lambda: ":8000" in self.output("busybox netstat -ltn"))
            with self.box.connect(8000) as connection:
                connection.settimeout(SOON)
                connection.sendall(b"ping")
                connection.shutdown(socket.SHUT_WR)
                self.assertEqual(connection.makefile("rb").read(), b"ping")

    def test_a_forwarded_port_serves_any_client(self):
        self.box.write_file("/www/index.html", page := os.urandom(3 << 20))
        with self.assertRaisesRegex(TimeoutError, "port 8001"):
            self.box.wait_for_port(8001, timeout=0)
        fetch = urllib.request.build_opener(urllib.request.ProxyHandler({})).open
        with self.box.forward(8001) as forward:
            with self.assertRaises(OSError):
                fetch(forward.url, timeout=SOON)
            self.assertIsInstance(forward.last_error, ConnectionRefusedError)
            with self.assertRaisesRegex(skiff.AlreadyExistsError, "in use"):
                self.box.forward(8001, forward.port)
            with self.box.start("sleep 0.1; exec busybox httpd -f -p 8001 -h /www"):
                self.box.wait_for_port(8001, SOON)
                idle = socket.create_connection(("127.0.0.1", forward.port), SOON)
                with idle, fetch(f"{forward}/index.html", timeout=SOON) as response:
                    self.assertTrue(response.read() == page)
                    forward.close()
                    self.assertEqual(idle.recv(1), b"")
        with self.assertRaises(ConnectionRefusedError):
            socket.create_connection(("127.0.0.1", forward.port))

    def test_the_input_of_a_terminal_ends_for_every_reader(self):
        for script, given, ending in (("cat", "no newline", "no newlineno newline"),
                                      ("cat; cat; echo end", "a\n", "end\r\n"),
                                      ("sleep 0.1; sh -i; echo end", None, "end\r\n")):
            with self.subTest(script):
                self.assertTrue(self.output(script, terminal=True, input=given,
                                            timeout=SOON).endswith(ending))

    def test_dropping_the_handle_of_a_running_command_warns(self):
        with self.assertWarnsRegex(RuntimeWarning, "sleep 4008.*background=True"):
            self.box.start("sleep 4008")
        with warnings.catch_warnings(record=True) as caught:
            warnings.simplefilter("always")
            self.box.start(["sleep", "1000"]).close()
            self.box.start(["echo"]).wait(SOON)
        self.assertEqual([each for each in caught if each.category is RuntimeWarning], [])


class FileCases(SharedSandbox):
    def local(self):
        return temporary_directory(self.addCleanup)

    def test_files_are_written_read_listed_and_removed(self):
        data = os.urandom((3 << 20) + 1)
        self.box.write_file("a/b/big", data, mode=0o751)
        self.box.write_file("/work/a/b/empty", "longer")
        self.box.write_file("/work/a/b/empty", "")
        self.output("busybox ln -s big a/b/link")
        self.assertTrue(self.box.read_file("a/b/link") == data)
        self.assertEqual([(each.name, each.mode, each.size, each.uid, each.link_target)
                          for each in self.box.list_files("a/b")],
                         [("big", 0o100751, len(data), 0, ""), ("empty", 0o100644, 0, 0, ""),
                          ("link", 0o120777, 3, 0, "big")])
        self.assertEqual(self.output("stat -c %u:%g a/b/big"), "0:0\n")
        self.assertEqual(self.box.stat("a/b/link").size, len(data))
        self.assertIn(b"Linux", self.box.read_file("/proc/version"))
        self.box.remove("a")
        self.assertNotIn("a", [each.name for each in self.box.list_files()])

    def test_files_are_streamed_both_ways(self):
        data = os.urandom(5 << 20)
        self.box.write_file("streams/a", io.BytesIO(data), mode=0o600)
        self.assertEqual(self.box.stat("streams/a").mode & 0o777, 0o600)
        with self.box.open("streams/a") as file:
            self.box.write_file("streams/b", file)
            file.seek(-3, os.SEEK_END)
            self.assertEqual(file.read(), data[-3:])
        with self.box.open("streams/b") as file:
            self.assertTrue(file.read(7) + file.read() == data)
        self.box.open("streams/b").close()
        self.assertRaises(FileNotFoundError, self.box.open, "streams/none")
        self.assertRaises(IsADirectoryError, self.box.open, "streams")
        self.assertRaises(PermissionError, self.box.open, "streams/a", user="ann")
        with self.assertRaisesRegex(ValueError, "closed file"):
            self.box.write_file("streams/c", file)
        self.box.remove("streams")

    def test_file_errors_are_distinct_and_name_the_path(self):
        self.box.write_file("/errors/secret", "1234", mode=0o600)
        self.output("busybox mkfifo /errors/fifo")
        box = self.box
        for error, path, call in (
                (FileNotFoundError, "/errors/none", box.read_file),
                (FileNotFoundError, "/errors/none", box.remove),
                (IsADirectoryError, "/errors", box.read_file),
                (IsADirectoryError, "/errors", lambda path: box.write_file(path, "x")),
                (NotADirectoryError, "/errors/secret", box.list_files),
                (NotADirectoryError, "/errors/secret/x", lambda path: box.write_file(path, "x")),
                (PermissionError, "/errors/secret", lambda path: box.read_file(path, user="ann")),
                (PermissionError, "/errors/d", lambda path: box.make_directory(path, user="ann")),
                (skiff.InvalidError, "/errors/fifo", box.read_file),
                (skiff.InvalidError, "/dev/zero", box.read_file),
                (skiff.InvalidError, "/", box.remove),
                (skiff.ExhaustedError, "/errors/secret", lambda p: box.read_file(p, max_bytes=3)),
                (skiff.ExhaustedError, "/proc/version", lambda p: box.read_file(p, max_bytes=3))):
            with self.subTest(path=path, error=error), self.assertRaisesRegex(error, path):
                call(path)

    def test_links_resolve_inside_the_root(self):
        outside = self.local()
        (outside / "file").write_text("host")
        self.box.write_file(outside / "file", "sandbox")
        self.output(f"cd /tmp; busybox ln -s {outside} abs; busybox ln -s ../../..{outside} rel")
        for directory in ("/tmp/abs", "/tmp/rel", f"/../..{outside}"):
            self.assertEqual(self.box.read_file(f"{directory}/file"), b"sandbox")
            self.box.write_file(f"{directory}/new", "x")
        for magic in ("/proc/1/exe", f"/proc/1/root{outside}/file", "/proc/self/fd/0"):
            with self.subTest(magic), self.assertRaises(OSError):
                self.box.read_file(magic)
        self.assertEqual(os.listdir(outside), ["file"])

    def test_trees_are_copied_both_ways(self):
        source, back = self.local(), self.local() / "back"
        (source / "sub/empty").mkdir(parents=True)
        (source / "sub/big").write_bytes(data := os.urandom((2 << 20) + 7))
        (source / os.fsdecode(b"run \xff")).write_text("#!/bin/sh\necho ran")
        (source / os.fsdecode(b"run \xff")).chmod(0o755)
        for name, target in (("sub/in", "../sub/big"), ("abs", "/etc/passwd"), ("up", "../x"),
                             ("self", "."), ("through", "self/..")):
            (source / name).symlink_to(target)
        os.mkfifo(source / "fifo")
        self.assertEqual(self.box.copy_in(source, "/tree/in"), [str(source / "fifo")])
        self.assertEqual(self.output("/tree/in/run*"), "ran\n")
        self.assertEqual(self.box.copy_out("/tree/in", back),
                         ["/tree/in/abs", "/tree/in/through", "/tree/in/up"])
        self.assertTrue((back / "sub/in").read_bytes() == data and (back / "sub/empty").is_dir())
        self.assertTrue(os.access(os.fsencode(back) + b"/run \xff", os.X_OK))

    def test_a_copy_out_loses_nothing_and_follows_no_local_link(self):
        local, other = self.local(), self.local()
        self.box.write_file("/out/dir/file", "new content")
        (local / "old").write_text("old")
        with self.assertRaises(skiff.ExhaustedError):
            self.box.copy_out("/out/dir/file", local / "old", max_bytes=3)
        self.assertEqual([(each.name, each.read_text()) for each in local.iterdir()],
                         [("old", "old")])
        (local / "dir").symlink_to(other)
        with self.assertRaises(NotADirectoryError):
            self.box.copy_out("/out", local)
        self.assertEqual(os.listdir(other), [])
        with self.assertRaisesRegex(FileNotFoundError, "local file"):
            self.box.copy_in(pathlib.Path(local / "none"), "/out/none")

    def test_a_tilde_is_the_home_directory(self):
        home = self.output("echo ~").strip()
        self.box.write_file("~/note", "mine")
        self.box.write_file("~ann/note", "hers")
        self.box.write_file("./~/note", "literal")
        self.assertEqual(self.output("cat ~/note /ann/note /work/~/note"), "minehersliteral")
        self.assertEqual(self.box.read_file("~/note", user="ann"), b"hers")
        self.assertEqual(self.output("pwd", working_dir="~").strip(), home)
        # A local path may be a name that the sandbox has chosen, so there it is only a name.
        host_home, local = self.local(), self.local()
        with mock.patch.dict(os.environ, HOME=str(host_home)), contextlib.chdir(local):
            self.box.copy_out("./~", "~")
        self.assertEqual((local / "~/note").read_text(), "literal")
        self.assertEqual(list(host_home.iterdir()), [])
        self.box.remove("./~")

    def test_a_file_is_copied_into_a_directory_with_its_time(self):
        local, back = self.local(), self.local()
        (local / "data.csv").write_text("1")
        os.utime(local / "data.csv", (0, 1_500_000_000))
        for directory in ("/tmp", "/new/"):
            self.box.copy_in(local / "data.csv", directory)
            self.assertEqual(self.box.stat(f"{directory}/data.csv").modified, 1_500_000_000)
        with self.assertRaises(IsADirectoryError):
            self.box.copy_out("/new/data.csv", back)
        self.box.copy_out("/new/data.csv", back / "data.csv")
        self.assertEqual((back / "data.csv").stat().st_mtime, 1_500_000_000)

    def test_a_second_copy_replaces_read_only_files_and_links(self):
        source = self.local()
        (source / "target").write_text("3")
        (source / "entry").symlink_to("target")
        (source / "object").write_text("old")
        (source / "object").chmod(0o444)
        self.box.make_directory("/again", mode=0o777)
        self.box.copy_in(source, "/again/tree", user="ann")
        for name, text in (("entry", "1"), ("object", "2")):
            (source / name).unlink()
            (source / name).write_text(text)
        self.box.copy_in(source, "/again/tree", user="ann")
        self.assertEqual(self.output("cd /again/tree; cat entry object target"), "123")


class LifeCases(SharedSandbox):
    def test_a_stopped_sandbox_keeps_its_name_labels_and_files(self):
        box = self.sandbox(labels={"case": "stop"}, user=1000, working_dir="/work", disk="64Mi")
        other = self.client.find_sandbox(box.name)
        box.remove("/bin/yes", user=0)
        box.exec("echo 1 > a; busybox ln a b; busybox chmod 750 a; busybox truncate -s 1G sparse")
        shell = box.shell()
        with box.start(["sleep", "1000"]) as running, ThreadPoolExecutor() as pool:
            waiting = pool.submit(running.wait, SOON)
            box.stop()
            with contextlib.suppress(skiff.SandboxStoppedError):  # It may see the stop first.
                self.assertEqual(waiting.result().signal, 9)
        for number in (1, 2):
            box.stop()
            other.stop()
            (info,) = self.client.sandboxes(labels={"case": "stop"})
            self.assertEqual((info.name, info.state, info.image), (box.name, "stopped", IMAGE))
            with self.assertRaisesRegex(skiff.SandboxStoppedError, "resume"):
                box.exec(["echo"])
            with self.assertRaises(skiff.AlreadyExistsError):
                self.client.sandbox(IMAGE, name=box.name)
            self.client.find_sandbox(box.name).resume()
            box.resume()
            self.assertEqual(
                box.exec("echo more >> b; wc -l < a; stat -c '%u %s' sparse; ls /bin/yes").stdout,
                b"%d\n1000 1073741824\n" % (number + 1))
        with self.assertRaises(skiff.SessionLostError):
            shell.run("true")
        with self.assertRaisesRegex(skiff.UnavailableError, "has been resumed"):
            other.stat("a")
        self.assertEqual(other.stat("a").mode & 0o777, 0o750)
        box.stop()
        other.terminate()
        self.assertEqual(self.client.sandboxes("case=stop"), [])
        self.assertEqual(self.client.list("secrets", "default"), [])
        with self.assertRaisesRegex(skiff.SandboxEndedError, "deleted"):
            box.resume()

    def test_usage_counts_cpu_memory_and_disk(self):
        box = self.sandbox()
        before = box.usage()
        box.write_file("/usage", bytes(8 << 20))
        with box.start("busybox dd if=/dev/zero bs=40M count=1 | sleep 1000"):
            eventually(lambda: box.usage().memory_bytes > 40 << 20)
        after = box.usage()
        self.assertGreater(after.cpu_seconds, before.cpu_seconds)
        self.assertEqual((after.disk_bytes - before.disk_bytes + (1 << 19)) >> 20, 8)

    def test_the_lifetime_can_be_shortened(self):
        box = self.sandbox(lifetime=None)
        with self.assertRaisesRegex(skiff.InvalidError, "above 0"):
            box.set_lifetime(0)
        with box.start(["sleep", "1000"]) as running:
            box.set_lifetime(0.2)
            with self.assertRaises((skiff.SandboxEndedError, skiff.UnavailableError)):
                running.wait(SOON)
        # The node may report the cause later than a call waits for it.
        eventually(lambda: self.client.get("pods", box.name)["status"]["phase"], "Failed")
        with self.assertRaisesRegex(skiff.SandboxEndedError, "lifetime"):
            box.exec(["echo"])

    def test_an_ended_sandbox_fails_every_call_and_is_not_mistaken_for_its_successor(self):
        first = self.sandbox(name="twice")
        with first.start(["sleep", "1000"]) as running:
            first.terminate()
            with self.assertRaisesRegex(skiff.SandboxEndedError, "deleted"):
                running.wait(SOON)
        second = self.sandbox(name="twice")
        with self.assertRaisesRegex(skiff.SandboxEndedError, "deleted"):
            first.write_file("/file", "x")
        first.terminate()
        self.assertEqual(second.exec("ls /file").exit_code, 1)
        with self.assertRaises(skiff.AlreadyExistsError):
            self.client.sandbox(IMAGE, name="twice")

    def test_a_second_snapshot_keeps_the_changes_and_deletions_of_the_first(self):
        reference = IMAGE
        for removed, written in (("/bin/yes", "/first"), ("/bin/wc", "/second")):
            with self.client.sandbox(reference) as box:
                box.remove(removed)
                box.write_file(written, written, user=0)
                self.assertEqual(box.exec(["busybox", "chown", "7:8", written]).exit_code, 0)
                reference = box.snapshot()
        with self.assertRaises(skiff.SandboxEndedError):
            box.snapshot()
        with self.client.sandbox(reference) as box:
            self.assertFalse({"yes", "wc"} & {each.name for each in box.list_files("/bin")})
            self.assertEqual(box.exec("cat /first /second; stat -c ' %u:%g' /first").stdout,
                             b"/first/second 7:8\n")

    def test_the_lifetime_ends_it(self):
        started = time.monotonic()
        with self.assertRaisesRegex(skiff.SandboxEndedError, "lifetime of 1 seconds"):
            self.sandbox(name="brief", lifetime=1).exec(["sleep", "1000"])
        self.assertGreaterEqual(time.monotonic() - started, 1)
