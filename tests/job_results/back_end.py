"""A test case with a data directory, and back ends on it that can be killed."""
import os
import pathlib
import signal
import subprocess
import sys
import textwrap
import unittest

import skiff
import support
from python.real_pods import write_images
from support.image import BUSYBOX

IMAGE = "plain:v1"
SOON = 90


class BackEndTest(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(support.temporary_directory(self.addCleanup))
        self.data, self.shared = self.directory / "data", self.directory / "shared"
        self.shared.mkdir()
        write_images(self.directory / "images.tar", {IMAGE: {}})
        with self.open() as cluster:
            cluster.load_image(self.directory / "images.tar")
        self.addCleanup(lambda data: skiff.Cluster(data).close(timeout=0), self.data)

    def open(self):
        return skiff.Cluster(self.data)

    def program(self, code):
        """Returns the command of a back end that runs `code` and kills itself. Its function
        `start` runs a script with /shared mounted, and waits for the script's first line."""
        return [sys.executable, "-B", "-c", textwrap.dedent(f"""
            import os, skiff
            cluster = skiff.Cluster({str(self.data)!r})
            def start(name, script, **options):
                job = cluster.run({IMAGE!r}, script, name=name,
                                  volumes={{"/shared": {str(self.shared)!r}}}, **options)
                next(job.follow_logs())
            """) + textwrap.dedent(code) + "\nos.kill(os.getpid(), 9)"]

    def run_and_kill(self, code):
        ended = subprocess.run(self.program(code), timeout=SOON, check=False)
        self.assertEqual(ended.returncode, -signal.SIGKILL)

    def files(self, name):
        return [pathlib.Path(parent, name) for parent, _, names in os.walk(self.data)
                if name in names]

    def await_exits(self, count):
        support.eventually(lambda: len(self.files("main.0.exit")) >= count)


def main():
    support.require(BUSYBOX, root=True)
    support.isolate(mounts=True)
    support.main()
