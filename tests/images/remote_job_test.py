"""A C program on one machine runs a Job with files on a cluster of two others."""

import pathlib
import subprocess
import unittest

import image_case
import rootfs
import skiff
from support import PATIENCE, SKIFF, lan

PROGRAM = pathlib.Path(SKIFF).parent / "remote_job"


class RemoteJob(unittest.TestCase):
    def test_files_go_in_and_out(self):
        network = lan.Lan(self.addCleanup)
        server = network.server("s1").start()
        network.worker("w1").join(server)
        self.enterContext(network.host("client").entered())
        with skiff.connect(server.kubeconfig) as cluster:
            root = rootfs.with_busybox(network.directory / "root")
            image = cluster.build_image(skiff.Image.from_rootfs(root), timeout=image_case.SOON)

        def run():
            return subprocess.run([PROGRAM, server.kubeconfig, image], capture_output=True,
                                  text=True, timeout=2 * PATIENCE, check=False)

        expected = "1 : done\n2 : \n3 out: a file and standard input\n"
        done = run()
        self.assertEqual((done.stdout, done.stderr, done.returncode), (expected, "", 0))

        server.kill()
        done = run()
        self.assertEqual(done.returncode, 1)
        self.assertIn(f"{server.address} cannot be reached", done.stderr)


if __name__ == "__main__":
    image_case.main("nft")
