"""kubectl debug, at real containers."""

import json

from support import image
from support.kubectl import KubectlTest, eventually, main


class Debug(KubectlTest):
    def debug(self, *words):
        return ("debug", "--image", image.IMAGE, *words)

    def status(self, name):
        pod = json.loads(self.kubectl("get", "pod", name, "-o", "json")[0])
        return pod["status"]["ephemeralContainerStatuses"]

    def test_a_shell_beside_a_container_sees_its_processes(self):
        self.create(image.pod("watched", "exec sleep 4321"))
        shell = self.terminal(*self.debug("-it", "watched", "--target=main", "-c", "look"), "--",
                              "sh")
        shell.read(until="If you don't see a command prompt")
        shell.type("ps; kill -0 1; echo signals: $?\n")
        shell.read(until="signals: 0")
        self.assertRegex(shell.said, r"\b1 .*sleep 4321")
        self.assertIn("running", self.status("watched")[0]["state"])
        shell.type("exit 5\n")
        shell.end()
        eventually(lambda: "terminated" in self.status("watched")[0]["state"])
        ended = self.status("watched")[0]
        self.assertEqual((ended["state"]["terminated"]["exitCode"], ended["restartCount"]), (5, 0))
        # What comes after it is none of the target's.
        self.kubectl(*self.debug("watched", "-c", "apart", "--profile=general"), "--", "ps")
        eventually(lambda: "terminated" in self.status("watched")[1]["state"])
        self.assertNotIn("sleep", self.kubectl("logs", "watched", "-c", "apart")[0])

    def test_a_pod_with_a_user_namespace(self):
        mapped = image.pod("mapped", "exec sleep 4321")
        mapped["spec"]["hostUsers"] = False
        self.create(mapped)
        look = "ps; cat /proc/self/uid_map; busybox stat -Lc owner=%u:%g /dev/stdin; exit\n"
        for words in self.debug("-it", "mapped", "--target=main"), ("exec", "-it", "mapped"):
            shell = self.terminal(*words, "--", "sh")
            shell.read(until="If you don't see a command prompt" if "debug" in words else "# ")
            shell.type(look)
            shell.end()
            self.assertRegex(shell.said, r"(?s)\b1 .*sleep 4321.* 0 +\d{5,} +65536.*owner=0:5")

    def test_the_end_of_the_input_ends_the_visit(self):
        self.create(image.pod("quiet"))
        self.kubectl(*self.debug("-i", "quiet", "-c", "look"), "--", "cat", given=b"hi\n")
        eventually(lambda: self.kubectl("logs", "quiet", "-c", "look")[0] == "hi\n")
        self.assertIn("running", self.status("quiet")[0]["state"])

    def test_it_ends_with_its_target(self):
        self.create(image.pod("brief", "while [ ! -e /tmp/end ]; do sleep 0.1; done",
                              containers=("main", "other")))
        self.kubectl(*self.debug("brief", "--target=main", "-c", "look"), "--", "sleep", "1000")
        eventually(lambda: "running" in self.status("brief")[0]["state"])
        self.kubectl("exec", "brief", "-c", "main", "--", "sh", "-c", "echo > /tmp/end")
        eventually(lambda: "terminated" in self.status("brief")[0]["state"])
        self.assertEqual(self.status("brief")[0]["state"]["terminated"]["exitCode"], 137)

    def test_a_copy_with_another_container(self):
        self.create(image.pod("original", "exec sleep 4321"))
        shell = self.terminal(*self.debug("-it", "original", "--copy-to=copy", "--share-processes",
                                          "-c", "look"), "--", "sh")
        shell.read(until="If you don't see a command prompt")
        shell.type("ps\nexit\n")
        shell.end()
        self.assertIn("sleep 4321", shell.said)
        self.kubectl("delete", "pod", "copy")


if __name__ == "__main__":
    main()
