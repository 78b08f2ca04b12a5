"""`skiff job` and `skiff upload`, with programs of the node."""

import hashlib
import os
import pty
import signal
import subprocess
import unittest

import support
from support import SKIFF
from support.home import SOON, Home


class Jobs(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.home = cls.enterClassContext(Home())
        cls.home.start("dev", "--runtime", "process", "--listen", "127.0.0.1:0").await_ready()

    def test_uploads_a_pipeline_and_its_outputs(self):
        ok = self.home.ok
        self.home.write("tree/a", "a" * 2_000_000)
        self.home.write("local", "local\n")
        self.assertEqual(ok("upload", "create", "tree", "--name", "tree"), "tree\n")
        piped = ok("upload", "create", "-", given="piped\n").strip()
        digest = hashlib.sha256(b"piped\n").hexdigest()
        self.assertRegex(ok("upload", "list"), "^NAME +TYPE +SIZE +DIGEST\ntree +directory +1.9 MiB"
                         f".*\n{piped} +file +6 B +sha256:{digest}\n$")
        self.assertEqual(ok("job", "run", "first", "--upload", "t=tree", "--upload", f"p={piped}",
                            "-f", "l=local", "-i", "-o", "out/", "--", "sh", "-c",
                            "[ -f p ] && cat p l - > out/text && cp t/a out", given="in\n"),
                         "first\n")
        done = self.home.run("job", "run", "--from-job", "in=first:out/text", "-o", "copy",
                             "--save", "saved", "--env", "CODE=3", "--", "sh", "-c",
                             "tee copy < in; echo careful >&2; exit $CODE")
        self.assertEqual((done.returncode, done.stdout), (3, "piped\nlocal\nin\n"))
        self.assertRegex(done.stderr, r"created\ncareful\n.* failed \(ExitCode\)")
        self.assertEqual((self.home.path / "saved/copy").read_text(), done.stdout)
        self.assertTrue(ok("job", "cat", "first", "out/a") == "a" * 2_000_000)
        ok("job", "save", "first", "saved")
        self.assertEqual(sorted(os.listdir(self.home.path / "saved/out")), ["a", "text"])
        self.assertIn("absent", self.home.error("upload", "delete", "tree", "absent", piped))
        self.assertEqual(ok("upload", "ls", "--no-headers"), "")

    def test_the_log_of_a_job_without_a_pod(self):
        for name, command, tail in (("loud", ["seq", "3"], "2\n3\n"), ("silent", ["true"], "")):
            whole = self.home.ok("job", "run", name, "--wait", "-o", "absent", "--", *command)
            self.home.ok("delete", "pods", "-l", f"job-name={name}", "--wait")
            self.assertEqual(self.home.ok("logs", f"job/{name}"), whole)
            self.assertEqual(self.home.ok("logs", f"job/{name}", "--tail", "2"), tail)
        self.assertIn("has no pods", self.home.error("logs", "job/loud", "--timestamps"))
        self.assertIn("not found", self.home.error("logs", "job/nobody"))
        self.assertIn('"absent": the command did not write it',
                      self.home.error("job", "save", "loud", "saved"))

    def test_bad_arguments_are_named(self):
        for words, arguments in (("PATH=LOCAL", ["-f", "a"]), ("JOB:OUTPUT", ["--from-job", "a=b"]),
                                 ("only one", ["-i", "-f", "a=-"]), ("absent", ["-f", "a=absent"]),
                                 ("twice", ["-f", "a=b", "--upload", "a=c"]),
                                 ("--ttl", ["--ttl", "long"])):
            self.assertIn(words, self.home.error("job", "run", *arguments, "--", "true"))

    def test_a_terminal_shows_a_bar_and_ctrl_c_stores_nothing(self):
        master, slave = pty.openpty()
        with open(master, "rb", buffering=0) as screen, subprocess.Popen(
                [SKIFF, "upload", "create", "-", "--name", "endless"], env=self.home.environment,
                stdin=subprocess.PIPE, stderr=slave, bufsize=0) as upload:
            os.close(slave)
            os.set_blocking(master, False)
            support.eventually(lambda: upload.stdin.write(bytes(4096))
                               and b"B/s" in (screen.read(4096) or b""))
            upload.send_signal(signal.SIGINT)
            self.assertEqual(upload.wait(SOON), 1)
            self.assertIn(b"interrupted", screen.read(4096))
        self.assertNotIn("endless", self.home.ok("upload", "list"))


if __name__ == "__main__":
    support.require(root=True)
    support.isolate()
    support.main()
