"""The man page and the shell completions that the program generates."""
import re
import shutil
import subprocess
import unittest

import support
from support import SKIFF

DRIVERS = {
    "bash": 'source <("$0" completion bash); COMP_WORDS=(skiff "$@"); COMP_CWORD=$#; _skiff;'
            'echo "${COMPREPLY[@]}"',
    # These functions replace zsh's completion system, which needs a terminal.
    "zsh": 'compdef() { }; _files() { }; compadd() { shift; print -- ${(M)@:#$words[-1]*} };'
           'source <("$0" completion zsh); words=(skiff "$@"); CURRENT=$#words; _skiff',
}


def output(*command):
    return subprocess.check_output(command, text=True)


class ReferenceTest(unittest.TestCase):
    def test_the_manual_has_every_command_and_option(self):
        manual = output(SKIFF, "manual").replace("\\&", "").replace("\\-", "-")
        sections = dict(part.split("\n", 1) for part in manual.split("\n.SS skiff ")[1:])
        commands = re.findall(r"^  (\w+) ", output(SKIFF, "--help"), re.MULTILINE)
        self.assertLessEqual({"dev", "image load", *commands}, set(sections))
        for command, text in sections.items():
            if command != "help":
                listed = output(SKIFF, *command.split(), "--help")
                for option in re.findall(r"^  (?:-\w,)?(--[\w-]+)", listed, re.MULTILINE):
                    self.assertTrue(option == "--help" or option in text, (command, option))
        self.assertIn("(default: 127.0.0.1:6443)", sections["dev"])

    def complete(self, shell):
        for words, wanted in ((["snap"], "snapshot"), (["snapshot", ""], "save restore"),
                              (["help", "token", ""], "create list revoke"),
                              (["-n", "team", "logs", "--foll"], "--follow"),
                              (["image", "load", "--na"], "--name"),
                              (["apply", "-f", ""], "")):
            self.assertEqual(output(shell, "-c", DRIVERS[shell], SKIFF, *words).strip(), wanted)

    def test_bash(self):
        self.complete("bash")

    @unittest.skipUnless(shutil.which("zsh"), "zsh is not installed")
    def test_zsh(self):
        self.complete("zsh")


if __name__ == "__main__":
    support.main()
