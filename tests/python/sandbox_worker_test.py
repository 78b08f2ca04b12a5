"""Sandboxes of an embedded cluster whose only node is a worker process."""

import unittest

import skiff
import support
from sandbox_cases import CommandCases, FileCases, LifeCases
from support import image, start, temporary_directory


class OnWorker(CommandCases, FileCases, LifeCases, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = temporary_directory(cls.addClassCleanup)
        image.load_image(directory / "data", directory / "image.tar")
        cls.client = skiff.Cluster(directory / "data", nodes=0, listen="127.0.0.1:0")
        cls.addClassCleanup(cls.client.close)
        worker = start("node", "--server", cls.client.url, "--stop-pods", "--data-dir",
                       directory / "worker", "--token", skiff.create_join_token(directory / "data"))
        cls.addClassCleanup(worker.stop)
        cls.open_box()

    def test_a_pool_reserves_its_sandboxes_on_the_worker(self):
        with self.client.sandbox_pool(image.IMAGE, size=1) as pool, pool.acquire() as box:
            self.assertEqual(box.exec("echo pooled").stdout, b"pooled\n")


if __name__ == "__main__":
    support.require("/bin/busybox", root=True)
    support.isolate()
    support.main()
