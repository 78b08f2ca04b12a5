"""The manifest directory while the data directory's disk is full."""

import contextlib
import os
import subprocess
import unittest

import support
from manifest_dir.directory_test import Machine, config
from support import eventually
from support.image import write_image


class FullDiskTest(unittest.TestCase):
    def test_objects_are_pruned_and_the_rest_waits_for_space(self):
        machine = Machine(self.addCleanup)
        machine.data.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64m", "disk", machine.data], check=True)
        self.addCleanup(subprocess.run, ["umount", "-l", machine.data], check=True)
        machine.write("a.yaml", config("leaves"), config("stays"))
        machine.write("b.yaml", config("goes"))
        machine.start("--eviction-hard", "none")
        filler = machine.data / "filler"
        with open(filler, "wb", buffering=0) as file, contextlib.suppress(OSError):
            while True:
                file.write(bytes(1 << 20))
        # The write-ahead log is preallocated, so writes succeed until that space is used up.
        big = {"metadata": {"generateName": "big-"}, "data": {"a": "x" * 150_000}}
        eventually(lambda: machine.api.ask(
            "POST", "/api/v1/namespaces/kube-public/configmaps", big)[0], 429)

        machine.write("a.yaml", config("stays"))
        os.unlink(machine.files / "b.yaml")
        machine.write("c.yaml", config("new"))
        write_image(machine.directory / "image.tar")
        (machine.directory / "image.tar").rename(machine.files / "image.tar")
        machine.await_event("ApplyFailed", "c.yaml", "the disk is full")
        machine.await_event("ImportFailed", "image.tar", "No space left")
        machine.await_maps("stays")
        filler.unlink()
        machine.await_maps("stays", "new")
        machine.await_failing(0)
        self.assertIn("busybox", machine.skiff("image", "ls"))


if __name__ == "__main__":
    support.require(root=True)
    support.main()
