"""kubectl attach and run, at real containers."""

import subprocess

from support import image
from support.kubectl import KubectlTest, main

READER = "while read line; do echo got $line; done; echo over; exit 3"


class Attach(KubectlTest):
    def run_pod(self, name, *options):
        return ("run", name, "--image", image.IMAGE, "--restart=Never", "--rm", *options, "--")

    def is_gone(self, name):
        self.assertIn(f'pods "{name}" not found', self.kubectl("get", "pod", name, code=1)[1])

    def test_run_at_a_terminal(self):
        shell = self.terminal(*self.run_pod("shell", "-it"), "sh", size=(33, 99))
        shell.read(until="If you don't see a command prompt")
        shell.type("stty size; tty; echo $TERM\n")
        shell.read(until="33 99\r\n/dev/pts/0\r\nxterm\r\n")
        shell.type("exit\n")
        self.assertEqual(shell.end(), 0)
        self.assertIn('pod "shell" deleted', shell.said)
        self.is_gone("shell")

    def test_run_reads_a_pipe_to_its_end(self):
        out, err = self.kubectl(*self.run_pod("reader", "-i"), "sh", "-c", READER, given=b"a\nb\n",
                                code=3)
        self.assertIn("got a\ngot b\nover\n", out)
        self.assertIn("pod default/reader terminated (Error)", err)
        self.is_gone("reader")

    def test_who_attaches_may_come_and_go(self):
        pod = image.pod("stays", READER)
        pod["spec"]["containers"][0]["stdin"] = True
        self.create(pod)
        for word in ("one", "two"):
            with subprocess.Popen(["kubectl", "attach", "-i", "stays"], env=self.environment,
                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                  stderr=subprocess.DEVNULL) as client:
                client.stdin.write(f"{word}\n".encode())
                client.stdin.flush()
                self.assertEqual(client.stdout.readline(), f"got {word}\n".encode())
                client.kill()
        self.assertEqual(self.kubectl("logs", "stays")[0], "got one\ngot two\n")
        out = self.kubectl("attach", "-i", "stays", given=b"three\n")[0]
        self.assertNotIn("over", out)  # It goes on without him.
        looks = self.terminal("attach", "stays")
        looks.read(until="If you don't see a command prompt")
        self.kubectl("delete", "pod", "stays", "--wait=false")
        self.assertEqual(looks.end(), 0)


if __name__ == "__main__":
    main()
