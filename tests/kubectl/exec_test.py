"""kubectl exec and cp, into real containers."""

import hashlib
import os
import pathlib
import subprocess

from support import image
from support.kubectl import KubectlTest, eventually, main


class Exec(KubectlTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.create(image.pod("one"), image.pod("two", containers="ab"))
        cls.create(image.pod("over", "true"), until="jsonpath={.status.phase}=Succeeded")

    def sh(self, text, *options, pod="one", **more):
        return self.kubectl("exec", *options, pod, "--", "sh", "-c", text, **more)

    def test_streams_and_exit_codes(self):
        self.assertEqual(self.sh("echo out; echo err >&2"), ("out\n", "err\n"))
        self.assertEqual(self.sh("exit 7", code=7)[1],
                         "command terminated with exit code 7\n")
        self.sh("kill -9 $$", code=137)
        self.assertEqual(self.sh("cat", given=b"not asked for"), ("", ""))

    def test_much_goes_in_and_out(self):
        much = os.urandom(6 << 20)
        self.assertIn(hashlib.md5(much).hexdigest(), self.sh("md5sum", "-i", given=much)[0])
        back = subprocess.run(["kubectl", "exec", "-i", "one", "--", "cat"], input=much, check=True,
                              env=self.environment, stdout=subprocess.PIPE).stdout
        self.assertEqual(hashlib.md5(back).digest(), hashlib.md5(much).digest())

    def test_which_container(self):
        out, err = self.sh("echo $HOSTNAME", pod="two")
        self.assertEqual(out, "two\n")
        self.assertIn("Defaulted container \"a\" out of: a, b", err)
        self.sh("true", "-c", "b", pod="two")
        for words, wanted in {
                ("one", "-c", "c"): "container c is not valid for pod one",
                ("none",): 'pods "none" not found',
                ("over",): "cannot exec into a container in a completed pod; current phase is "
                           "Succeeded"}.items():
            self.assertIn(wanted, self.kubectl("exec", *words, "--", "true", code=1)[1])

    def test_programs_that_are_missing(self):
        said = self.kubectl("exec", "one", "--", "missing", code=1)[1]
        self.assertIn('exec: "missing": executable file not found in $PATH', said)

    def test_terminal(self):
        shell = self.terminal("exec", "-it", "one", "--", "sh", size=(33, 99))
        shell.type("stty size; echo $TERM\n")
        shell.read(until="33 99\r\nxterm")
        shell.resize(44, 111)
        shell.type("while test \"$(stty size)\" = '33 99'; do sleep 0.02; done; stty size\n")
        shell.read(until="44 111\r\n")
        shell.type("exit 5\n")
        self.assertEqual(shell.end(), 5)

    def test_nothing_stays_of_a_client_that_is_gone(self):
        for options in ("-i", "-it"):
            client = self.terminal("exec", options, "one", "--", "sh", "-c",
                                   "sleep 777 & echo there; cat")
            client.read(until="there")
            os.kill(client.pid, 9)
            client.end()
            eventually(lambda: "777" not in self.sh("ps")[0])

    def test_copies(self):
        here = pathlib.Path(self.directory)
        for path, text in {"tree/a": "one", "tree/below/b": "two" * 100000}.items():
            (here / path).parent.mkdir(parents=True, exist_ok=True)
            (here / path).write_text(text)
        self.kubectl("cp", f"{here}/tree", "one:/tmp/tree")
        self.kubectl("cp", "one:/tmp/tree", f"{here}/back")
        for path in ("a", "below/b"):
            self.assertEqual((here / "back" / path).read_text(), (here / "tree" / path).read_text())


class ExecWithoutWebSocket(Exec):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.environment["KUBECTL_REMOTE_COMMAND_WEBSOCKETS"] = "false"


if __name__ == "__main__":
    main()
