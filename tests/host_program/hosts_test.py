"""Skiff works in, and never ends, a host that does what ordinary programs do."""

import os
import pathlib
import signal
import subprocess
import sys
import unittest

import skiff
import support
from support.image import BUSYBOX

LIBRARY = os.environ.get("SKIFF_LIBRARY", str(support.BUILD / "libskiff.so"))
NATIVE = [os.environ.get("SKIFF_NATIVE_HOST", support.BUILD / "native_host")]
PYTHON = ["unshare", "--mount", sys.executable, "-B",
          pathlib.Path(__file__).resolve().with_name("python_host.py")]


class HostTest(unittest.TestCase):
    def run_host(self, program, scenario, **variables):
        """Returns the host's working directory."""
        directory = pathlib.Path(support.temporary_directory(self.addCleanup))
        # glibc overwrites freed memory, so that the use of a destroyed object fails.
        variables.update(SKIFF_LIBRARY=LIBRARY, MALLOC_PERTURB_="165",
                         GLIBC_TUNABLES="glibc.malloc.tcache_count=0")
        with self.subTest(scenario, linked="LD_PRELOAD" in variables):
            host = subprocess.run([*program, scenario], cwd=directory, env=os.environ | variables,
                                  capture_output=True, timeout=150, check=False)
            self.assertEqual(host.returncode, 0, host.stderr.decode(errors="replace")[-2000:])
        return directory

    def test_closed_standard_streams(self):
        self.run_host(NATIVE, "closed_input")
        self.run_host(PYTHON, "closed_before")
        self.run_host(PYTHON, "closed_after")

    def test_plugin(self):
        self.run_host(NATIVE, "reload")

    def test_signals(self):
        for scenario in ("ignored_signals", "reaper_and_timer", "broken_pipe", "file_size_limit"):
            self.run_host(PYTHON, scenario)

    def test_a_failed_tool_is_noticed_without_sigchld(self):
        self.run_host(PYTHON, "failing_tool")

    def test_directory_and_umask(self):
        self.run_host(PYTHON, "changed_directory")
        self.run_host(PYTHON, "open_umask")

    def test_small_stacks(self):
        self.run_host(NATIVE, "small_stacks", LD_PRELOAD=LIBRARY)
        self.run_host(PYTHON, "small_stack")

    def test_locale(self):
        # Turkish has a decimal comma, grouped digits, and another lower case of "I".
        locales = support.temporary_directory(self.addCleanup)
        subprocess.run(["localedef", "-i", "tr_TR", "-f", "ISO-8859-9", f"{locales}/tr_TR"],
                       check=True)
        variables = {"LOCPATH": str(locales), "LC_ALL": "tr_TR", "LANGUAGE": "tr"}
        directory = self.run_host(NATIVE, "locale", **variables)
        self.check_stored(directory, "web", replicas=2)
        self.run_host(PYTHON, "translated_errors", **variables)

    def check_stored(self, directory, deployment, replicas):
        with skiff.Cluster(directory / "server", runtime="fake", nodes=0) as cluster:
            self.assertEqual(cluster.get("deployment", deployment)["spec"]["replicas"], replicas)

    def test_exit_while_busy(self):
        self.check_stored(self.run_host(NATIVE, "exit"), "busy", replicas=150)
        self.run_host(NATIVE, "exit_after_openssl")
        self.run_host(NATIVE, "exit_from_thread", LD_PRELOAD=LIBRARY)
        self.run_host(NATIVE, "exit_from_signal", LD_PRELOAD=LIBRARY)
        self.run_host(PYTHON, "exit_while_busy")

    def test_an_exit_handler_uses_the_cluster(self):
        self.run_host(NATIVE, "close_at_exit")
        self.run_host(NATIVE, "use_at_exit", LD_PRELOAD=LIBRARY)
        self.check_stored(self.run_host(NATIVE, "use_at_exit"), "web", replicas=2)

    def test_the_program_without_streams_and_with_a_small_stack(self):
        home = support.temporary_directory(self.addCleanup)
        options = {"cwd": home, "env": {"HOME": str(home), "PATH": os.environ["PATH"],
                                        "SKIFF_HOST_PATHS": "private"}}
        program = ["bash", "-c", 'trap "" CHLD; ulimit -s 256; exec "$@" <&- >&- 2>&-', "-",
                   support.SKIFF]
        server = subprocess.Popen([*program, "dev", "--runtime", "fake", "--data-dir", "data"],
                                  **options)
        self.addCleanup(server.wait)
        self.addCleanup(server.kill)
        ready = [*program, "wait", "node/node-0", "--for=condition=Ready"]
        support.eventually(
            lambda: server.poll() is not None or subprocess.call(ready, **options) == 0)
        server.send_signal(signal.SIGTERM)
        self.assertEqual(server.wait(60), 0)


if __name__ == "__main__":
    support.require(BUSYBOX, "localedef", "/usr/sbin/mke2fs", root=True)
    support.isolate()
    support.main()
