"""Python and shell sessions in a sandbox: embedded, connected, and in skiff.aio."""

import asyncio
import concurrent.futures
import contextlib
import os
import shutil
import signal
import subprocess
import sys
import threading
import unittest

import skiff
import skiff.aio
import support
from support import eventually, temporary_directory

from images import rootfs

SOON = 60
CLUSTER = IMAGE = BOX = None
DYING_CLIENT = """
import os, sys, skiff
session = skiff.connect(sys.argv[1]).find_sandbox(sys.argv[2]).python("orphan")
session.run("import time; kept = 5; print('up'); time.sleep(0.5); print('old')",
            on_output=lambda _: os.kill(os.getpid(), 9))
"""


def setUpModule():
    global CLUSTER, IMAGE, BOX
    directory = temporary_directory(unittest.addModuleCleanup)
    root = rootfs.add_matplotlib(rootfs.with_apt_and_pip(directory / "root"))
    rootfs.add_program(root, shutil.which("bash"))
    CLUSTER = skiff.Cluster(listen="127.0.0.1:0")
    unittest.addModuleCleanup(CLUSTER.close)
    IMAGE = CLUSTER.build_image(skiff.Image.from_rootfs(root))
    BOX = CLUSTER.sandbox(IMAGE, working_dir="/work")


def run_briefly(session, code, timeout):
    """Runs a cell with a timeout that may end before a loaded machine has given it the turn."""
    for _ in range(SOON // 2):
        with contextlib.suppress(skiff.ExhaustedError):
            return session.run(code, timeout=timeout)
    raise AssertionError("the session stays busy")


def until_timed_out(session, code):
    """Returns the result of code that prints and then hangs, with a timeout that lets it print."""
    session.run("")
    for seconds in (0.2, 3, 20):
        if (result := run_briefly(session, code, seconds)).stdout:
            break
    return result


class Cases:
    """A subclass provides `box`."""

    def python(self, **options):
        return self.enterContext(self.box.python(self._testMethodName[-30:], **options))

    def test_a_cell_has_a_value_streams_and_state(self):
        session = self.python(env={"WORD": "é"})
        self.assertEqual(session.run("x = 6\nx * 7"),
                         skiff.CellResult("42", b"", b"", None, [], 0, False, False, False))
        done = session.run("import os, sys\nprint(os.environ['WORD'], x, _, end='')\n"
                           "os.system('echo sub >&2'); sys.stdout.buffer.write(b'\\1\\xff'); None")
        self.assertEqual((done.value, done.stdout, done.stderr),
                         (None, "é 6 42".encode() + b"\1\xff", b"sub\n"))
        self.assertIsNone(session.run("").error)
        self.assertEqual(session.run(f"len({'x' * (1 << 20)!r})").value, str(1 << 20))

    def test_output_arrives_while_the_cell_runs_and_none_is_lost(self):
        session, pieces, gate = self.python(), [], f"/tmp/gate-{type(self).__name__}"

        def release(piece):
            pieces.append(piece)
            if len(pieces) == 1:
                self.box.write_file(gate, "")

        done = session.run(f"import os, time\nprint('first')\nwhile not os.path.exists({gate!r}):\n"
                           "    time.sleep(0.01)\nprint('x' * 5_000_000)", on_output=release,
                           max_output=8, timeout=SOON)
        self.assertEqual((done.stdout, done.truncated, done.timed_out), (b"first\nxx", True, False))
        self.assertEqual(sum(len(piece.data) for piece in pieces), 5_000_007)

    def test_a_timeout_interrupts_and_keeps_the_state(self):
        session = self.python()
        done = until_timed_out(session, "kept = 1; print('up')\nwhile True: pass")
        self.assertEqual((done.timed_out, done.state_lost, done.error.name),
                         (True, False, "KeyboardInterrupt"))
        self.assertNotIn("<string>", done.error.traceback)
        self.assertEqual(session.run("kept").value, "1")

    def test_a_crash_says_that_the_state_is_lost(self):
        session = self.python()
        done = session.run("import ctypes; kept = 1; print('before'); ctypes.string_at(0)")
        self.assertEqual((done.state_lost, done.stdout, done.error.name),
                         (True, b"before\n", "SessionLost"))
        self.assertIn("SIGSEGV", done.error.message)
        self.assertEqual(session.run("kept").error.name, "NameError")
        pid = session.run("import os; os.getpid()").value
        self.box.exec(f"kill -9 {pid}; while [ -e /proc/{pid} ]; do :; done", timeout=SOON)
        with self.assertRaisesRegex(skiff.SessionLostError, "SIGKILL.*has not run"):
            session.run("open('/tmp/ran', 'w')")
        self.assertEqual(session.run("import os; os.path.exists('/tmp/ran')").value, "False")

    def test_handles_share_a_session_and_take_turns(self):
        first = self.python()
        first.run("count = 0")
        second = self.box.python(first.name)
        self.assertEqual((first.is_new, second.is_new), (True, False))
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            results = list(pool.map(
                lambda n: (first, second)[n % 2].run(f"count += 1; print({n})"), range(40)))
        self.assertEqual([each.stdout for each in results], [b"%d\n" % n for n in range(40)])
        self.assertEqual(second.run("count").value, "40")
        self.assertEqual(self.box.commands(), [])
        first.close()
        with self.assertRaisesRegex(skiff.SessionLostError, "closed"):
            second.run("count")
        self.assertEqual(second.run("count").error.name, "NameError")


class Connected(Cases, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.box = cls.enterClassContext(skiff.connect(CLUSTER.kubeconfig)).find_sandbox(BOX.name)


class Embedded(Cases, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.box = BOX

    def test_an_error_has_its_traceback_and_keeps_the_state(self):
        session = self.python()
        session.run("def divide(n):\n    return 1 / n")
        done = session.run("kept = 1\ndivide(0)")
        self.assertEqual((done.exit_code, done.error.name, done.error.message),
                         (1, "ZeroDivisionError", "division by zero"))
        self.assertRegex(done.error.traceback,
                         r'(?s)^Traceback[^"]*"<cell 2>", line 2.*"<cell 1>".*return 1 / n')
        for code, name in (("1 +", "SyntaxError"), ("import sys; sys.exit(3)", "SystemExit"),
                           ("input()", "EOFError"), (b"'\xff'", "UnicodeDecodeError"),
                           ("class A:\n def __repr__(self): raise KeyError\nA()", "KeyError"),
                           ("import os; os.fork() and os.wait(); 1 / 0", "ZeroDivisionError")):
            with self.subTest(code):
                self.assertEqual(session.run(code).error.name, name)
        self.assertEqual(session.run("kept").value, "1")

    def test_a_write_that_a_signal_or_a_pause_interrupts_loses_nothing(self):
        session = self.python()
        session.run("import signal, sys; signal.signal(signal.SIGALRM, lambda *_: None)\n"
                    "signal.setitimer(signal.ITIMER_REAL, 0.001, 0.001)")
        for name in "stdout", "stderr":
            with self.subTest(name):
                done = session.run(f"print('x' * 20_000_000, file=sys.{name})", max_output=1 << 25)
                self.assertEqual(len(getattr(done, name)), 20_000_001)

    def test_files_of_the_working_directory_can_be_imported_but_do_not_break_the_session(self):
        self.box.write_file("own/traceback.py", "raise RuntimeError")
        self.box.write_file("own/mine.py", "VALUE = 7")
        self.assertEqual(self.python(working_dir="own").run("import mine; mine.VALUE").value, "7")

    def test_an_image_may_wrap_the_standard_streams(self):
        self.box.write_file("/site/sitecustomize.py", "import io, sys\nsys.stdout = "
                            "io.TextIOWrapper(sys.stdout.buffer, 'utf-16-le', write_through=True)")
        done = self.python(env={"PYTHONPATH": "/site"}).run("print('a', end='')")
        self.assertEqual(done.stdout, b"a\0")

    def test_figures_are_png_files(self):
        session = self.python()
        done = session.run("import matplotlib.pyplot as plt\nplt.plot([1, 2]); plt.show()\n"
                           "plt.bar([1], [2])")
        self.assertIsNone(done.error, done)
        self.assertEqual([png[:4] + png[-8:-4] for png in done.figures], [b"\x89PNGIEND"] * 2)
        self.assertNotEqual(*done.figures)
        self.assertEqual(session.run("1").figures, [])
        self.assertEqual(len(session.run("plt.Figure()").figures), 1)

    def test_a_cell_that_ignores_the_interrupt_is_killed(self):
        session = self.python()
        session.run("import signal, time; signal.signal(signal.SIGINT, signal.SIG_IGN)")
        done = run_briefly(session, "time.sleep(1000)", 0.05)
        self.assertEqual((done.timed_out, done.state_lost), (True, True))
        self.assertIn("did not react", done.error.message)

    def test_a_stop_refuses_files_that_would_cost_the_host_far_more_than_their_size(self):
        many_holes = """
with open("/big", "wb", buffering=0) as file:
    for index in range(65538):
        os.pwrite(file.fileno(), b"x", index * 8192)
    os.pwrite(file.fileno(), b"x", 1 << 38)
"""
        long_links = """
os.remove("/big")
for _ in range(15):
    os.mkdir("d" * 250)
    os.chdir("d" * 250)
for index in range(72000):
    open(f"{index}", "w").close() if index < 2 else os.link(f"{index % 2}", f"{index}")
"""
        with CLUSTER.sandbox(IMAGE) as box:
            for code, why in ((many_holes, "/big.*holes"), (long_links, "paths")):
                box.exec(["python3", "-c", "import os" + code])
                with self.assertRaisesRegex(skiff.InvalidError, why):
                    box.stop()

    def test_running_out_of_memory_is_named(self):
        with CLUSTER.sandbox(IMAGE, memory="64Mi") as box:
            self.assertIn("out of memory", box.python().run("b'x' * (1 << 28)").error.message)

    def test_a_busy_session_says_so_and_can_be_interrupted(self):
        session, running = self.python(), threading.Event()
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            long = pool.submit(session.run, "print('up')\nwhile True: __import__('time').sleep(1)",
                               on_output=lambda _: running.set(), timeout=SOON)
            self.assertTrue(running.wait(SOON))
            with self.assertRaisesRegex(skiff.ExhaustedError, "another caller"):
                session.run("late = 1", timeout=0.01)
            session.interrupt()
            self.assertEqual((long.result().error.name, long.result().timed_out),
                             ("KeyboardInterrupt", False))
        self.assertEqual(session.run("late").error.name, "NameError")

    def test_a_session_outlives_a_client_that_is_killed_in_a_cell(self):
        died = subprocess.run([sys.executable, "-c", DYING_CLIENT, CLUSTER.kubeconfig, BOX.name],
                              check=False)
        self.assertEqual(died.returncode, -signal.SIGKILL)
        with self.box.python("orphan") as session:
            done = session.run("print(kept)", timeout=SOON)
            self.assertEqual((session.is_new, done.stdout), (False, b"5\n"))

    def test_bad_options_are_refused(self):
        with self.assertRaisesRegex(FileNotFoundError, "python9"):
            self.box.python("missing", program="python9")
        with self.assertRaisesRegex(skiff.InvalidError, "name"):
            self.box.python("../x")
        with self.assertRaisesRegex(TypeError, "cwd"):
            self.box.shell(cwd="/")
        with self.assertRaisesRegex(skiff.InvalidError, "above 0"):
            self.python().run("1", timeout=0)
        with self.box.shell() as shell, self.assertRaisesRegex(skiff.InvalidError, "zero byte"):
            shell.run("echo \0")

    def test_a_shell_keeps_its_directory_variables_and_functions(self):
        self.box.exec("mkdir /ash; ln -s /usr/bin/busybox /ash/sh")
        for program in ("sh", "bash", "/ash/sh"):
            with self.subTest(program), self.box.shell(program=program) as shell:
                shell.run("cd /tmp; plain='it'\\''s Áé'; export OUT=1\nsay() { echo \"$plain\"; }")
                done = shell.run("pwd; say; cat; cat <<END\n$(env | grep -c '^OUT=\\|^SKIFF')\n"
                                 "END\nprintf no >&2; (exit 3)")
                self.assertEqual((done.stdout.decode(), done.stderr, done.exit_code),
                                 ("/tmp\nit's Áé\n1\n", b"no", 3))
                self.assertEqual(shell.run("if then").exit_code, 2)
                for code in ("sleep 1000", "while :; do :; done"):
                    done = until_timed_out(shell, f"echo up; {code}; echo on")
                    self.assertEqual((done.stdout, done.exit_code, done.timed_out),
                                     (b"up\n", 130, True))
                self.assertEqual(shell.run("break").exit_code, 0)
                self.assertEqual(shell.run("set -u; echo $PWD").stdout, b"/tmp\n")
                done = shell.run("echo bye; exit 4")
                self.assertEqual((done.stdout, done.exit_code, done.state_lost),
                                 (b"bye\n", 4, True))
                self.assertEqual(shell.run("pwd").stdout, b"/work\n")

    def test_closing_kills_what_the_session_started(self):
        with self.box.shell() as shell:
            shell.run("sleep 4011 &")
            eventually(lambda: b"sleep 4011" in self.box.exec(["ps"]).stdout)
        self.assertNotIn(b"sleep 4011", self.box.exec(["ps"]).stdout)


class Asynchronous(unittest.IsolatedAsyncioTestCase):
    async def test_cells_wait_without_threads_and_cancelling_interrupts(self):
        async with skiff.aio.connect(CLUSTER.kubeconfig) as cluster:
            box = await cluster.find_sandbox(BOX.name)
            shells = [await box.shell(f"aio-{number}") for number in range(12)]
            started = asyncio.Queue()
            cells = [asyncio.create_task(shell.run("kept=1; echo up; while :; do sleep 0.1; done",
                                                   on_output=started.put)) for shell in shells]
            for _ in cells:
                await asyncio.wait_for(started.get(), SOON)
            for cell in cells:
                cell.cancel()
            for shell in shells:
                async with shell:
                    done = await asyncio.wait_for(shell.run("echo $kept"), SOON)
                    self.assertEqual(done.stdout, b"1\n")
            async with box.python("aio") as session:
                self.assertEqual((await session.run("1 + 1")).value, "2")
                for _ in range(SOON // 2):
                    with contextlib.suppress(skiff.ExhaustedError):  # See run_briefly.
                        done = await session.run("while True: pass", timeout=0.1)
                        break
                self.assertTrue(done.timed_out)


if __name__ == "__main__":
    support.require("/bin/busybox", "bash", root=True)
    support.isolate()
    os.environ.pop("KUBECONFIG", None)
    support.main()
