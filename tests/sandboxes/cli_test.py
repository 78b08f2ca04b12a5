"""`skiff exec` and `skiff cp` against a server whose only node is a worker process."""

import os
import subprocess

import support
from support import SKIFF, image, kubectl, temporary_directory

kubectl.ON_WORKER = True


class ContainerCommands(kubectl.KubectlTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.create(image.pod("web", containers=("first", "second")))

    def skiff(self, *words, given=b"", code=0):
        done = subprocess.run([SKIFF, *words], env=self.environment, input=given, check=False,
                              capture_output=True, timeout=support.PATIENCE)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stdout, done.stderr.decode()

    def test_exec_passes_streams_words_and_the_exit_code(self):
        self.assertEqual(self.skiff("exec", "web", "-c", "second", "--", "sh", "-c",
                                    'cat; echo "$0"; echo no >&2; exit 7', "[a,b]",
                                    given=b"unread", code=7), (b"[a,b]\n", "no\n"))
        data = os.urandom(3 << 20)
        out, err = self.skiff("exec", "-i", "pod/web", "--", "cat", given=data)
        self.assertTrue(out == data)
        self.assertIn('Defaulted container "first"', err)

    def test_exec_has_a_terminal_that_follows_the_local_one(self):
        terminal = kubectl.Terminal([SKIFF, "exec", "-it", "web", "--", "sh"], self.environment)
        terminal.read("# ")
        terminal.resize(11, 91)
        terminal.type("until [ \"$(stty size)\" = '11 91' ]; do sleep 0.1; done; exit 4\n")
        self.assertEqual(terminal.end(), 4)

    def test_errors_say_what_is_wrong(self):
        for words, said in ((["exec", "web"], "no command"),
                            (["exec", "none", "--", "ls"], "not found"),
                            (["exec", "web", "-c", "third", "--", "ls"], "third is not valid"),
                            (["exec", "web", "--", "nope"], "executable file not found"),
                            (["cp", "a", "b"], "exactly one"),
                            (["cp", "web:/none", "b"], "No such file"),
                            (["cp", "/none", "web:/b"], "local file")):
            with self.subTest(words):
                self.assertIn(said, self.skiff(*words, code=1)[1])

    def test_reading_a_pod_does_not_allow_exec_or_cp(self):
        self.kubectl("create", "role", "reader", "--verb=get", "--resource=pods")
        self.kubectl("create", "rolebinding", "reader", "--role=reader", "--user=eve")
        for words in (["exec", "--as=eve", "web", "--", "ls"], ["cp", "--as=eve", "web:/bin", "x"]):
            self.assertIn('"pods/exec"', self.skiff(*words, code=1)[1])

    def test_cp_copies_files_and_trees_as_cp_does(self):
        local = temporary_directory(self.addCleanup)
        (local / "tree/sub").mkdir(parents=True)
        (local / "tree/sub/big").write_bytes(data := os.urandom(3 << 20))
        (local / "tree/out").symlink_to("/etc/passwd")
        (local / "back").mkdir()
        self.skiff("cp", local / "tree", "default/web:/tmp")
        self.assertIn('skipped "/tmp/tree/out"',
                      self.skiff("cp", "web:/tmp/tree", local / "back")[1])
        self.assertTrue((local / "back/tree/sub/big").read_bytes() == data)
        self.skiff("cp", "-c", "second", "/dev/stdin", "web:/new/name", given=b"piped")
        self.assertEqual(self.skiff("cp", "-c", "second", "web:/new/name", "/dev/stdout")[0],
                         b"piped")


if __name__ == "__main__":
    kubectl.main()
