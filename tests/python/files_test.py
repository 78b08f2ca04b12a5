"""Uploads, streamed inputs, outputs and pipelines in real containers."""
import asyncio
import io
import os
import pty
import shutil
import sys
import threading
import time
import unittest
from unittest import mock

import real_pods
import skiff
import skiff.aio
import support
from file_cases import IMAGE, MIB, Endless, FileCases, Refusal, describe_tree, make_tree, refuse
from simulated import SOON

CLUSTER = None
# Ways to run a command. Without an image it is a program of the node.
WAYS = ({}, {"image": None}, {"user": "1000:100"}, {"user": 7, "user_namespace": True})


def setUpModule():
    global CLUSTER
    directory = support.temporary_directory(unittest.addModuleCleanup)
    real_pods.write_images(directory / "images.tar", {IMAGE: {}})
    CLUSTER = skiff.Cluster(directory / "data", listen="127.0.0.1:0")
    unittest.addModuleCleanup(CLUSTER.close)
    CLUSTER.load_image(directory / "images.tar")


class Embedded(FileCases, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.client = CLUSTER

    def test_a_tree_keeps_its_modes_empty_directories_and_links(self):
        small = make_tree(self.directory / "small")
        large = make_tree(self.directory / "large", 2 * MIB)
        files = {"copied": small, "shared": CLUSTER.upload(large)}
        for way in WAYS:
            with self.subTest(way):
                job, result = self.finish(
                    'copied/tool; shared/tool; find copied shared ! -type l ! -user "$(id -u)"; '
                    "cp -a shared again", files=files, outputs=["copied", "shared", "again"], **way)
                self.assertEqual(result.output, b"ran\nran\n")
                self.assertEqual(job.save_outputs(out := self.directory / job.name).errors, {})
                self.assertEqual(describe_tree(out / "copied"), describe_tree(small))
                for name in ("shared", "again"):
                    self.assertEqual(describe_tree(out / name), describe_tree(large))

    def test_no_job_changes_an_upload_for_another(self):
        files = {"file": CLUSTER.upload(b"f" * 2 * MIB),
                 "tree": CLUSTER.upload(make_tree(self.directory / "tree", 2 * MIB))}
        for way in (*WAYS, {}):
            with self.subTest(way):
                _, result = self.finish(
                    "set -e; cat file tree/link | wc -c; ls tree; stat -c %a file; echo 1 >> file; "
                    "chmod 600 file; echo 2 > tree/link; rm tree/tool; touch tree/new",
                    files=files, outputs=["file", "tree"], **way)
                self.assertEqual(result.output, b"4194304\nlink\nsub\ntool\n755\n")
                self.assertTrue(result.files == {"file": b"f" * 2 * MIB + b"1\n", "tree/new": b"",
                                                 "tree/sub/data": b"2\n"}, result.files.keys())

    def test_an_unchanged_shared_file_is_an_output(self):
        data = os.urandom(2 * MIB)
        for way in WAYS[:2]:
            _, result = self.finish("true", files={"a/in": CLUSTER.upload(data)}, outputs=["a/in"],
                                    **way)
            self.assertTrue(result.files == {"a/in": data}, result.file_errors)

    def test_a_tree_beyond_the_limits_creates_nothing(self):
        def count():
            return len(CLUSTER.list("jobs")), len(CLUSTER.list_uploads())

        tree, before = self.directory / "tree", count()
        for words, spoil in (("link", lambda: (tree / "out").symlink_to("../secret")),
                             ("link", lambda: (tree / "out").symlink_to("/etc/passwd")),
                             ("pipe", lambda: os.mkfifo(tree / "pipe")),
                             ("64", lambda: (tree / ("d/" * 70)).mkdir(parents=True))):
            tree.mkdir()
            spoil()
            with self.assertRaisesRegex(skiff.InvalidError, words):
                CLUSTER.upload(tree)
            with self.assertRaisesRegex(skiff.InvalidError, words):
                CLUSTER.run(IMAGE, "true", files={"tree": tree})
            shutil.rmtree(tree)
        with self.assertRaisesRegex(skiff.InvalidError, "directory"):
            CLUSTER.run(IMAGE, "true", stdin=self.directory)
        upload = CLUSTER.upload(b"1")
        with self.assertRaisesRegex(skiff.InvalidError, "256"):
            CLUSTER.run(IMAGE, "true", files={str(n): upload for n in range(257)})
        upload.delete()
        self.assertEqual(count(), before)

    def test_a_slow_transfer_has_a_bar_on_a_terminal(self):
        class Slow:
            left = 14

            def read(self, _):
                time.sleep(0.1)
                self.left -= 1
                return b"x" * (self.left > 0)

        master, slave = pty.openpty()
        with open(master, "rb", buffering=0) as screen, open(slave, "w") as terminal, \
                mock.patch.object(sys, "stderr", terminal):
            CLUSTER.upload(Slow())
            terminal.write("end\n")
            shown = screen.readline()
        self.assertRegex(shown, rb"^\r.* B/s\x1b\[K\r\x1b\[Kend")


class Connected(FileCases, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.client = cls.enterClassContext(skiff.connect(CLUSTER.kubeconfig))


class Asynchronous(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        self.client = await self.enterAsyncContext(skiff.aio.connect(CLUSTER.kubeconfig))

    async def test_uploads_pipelines_and_outputs(self):
        data, threads = os.urandom(3 * MIB), set()
        upload = await self.client.upload(
            io.BytesIO(data), progress=lambda *_: threads.add(threading.current_thread()))
        self.assertEqual(threads, {threading.current_thread()})
        self.assertEqual(await self.client.find_upload(upload.name), upload)
        self.assertIn(upload, await self.client.list_uploads())
        first = await self.client.run(IMAGE, "cat in - > out", files={"in": upload},
                                      stdin=io.BytesIO(b"!"), outputs=["out"])
        second = await self.client.run(IMAGE, "cat > out", stdin=first.output("out"),
                                       outputs=["out"])
        await second.wait(SOON)
        async with second.open("out") as file:
            self.assertTrue([await file.read(2), await file.read()] == [data[:2], data[2:] + b"!"])
        with self.assertRaises(ValueError):
            await file.read()
        saved = await second.save_outputs(support.temporary_directory(self.addCleanup))
        self.assertEqual(saved, skiff.SavedOutputs(1, len(data) + 1, {}))
        self.assertEqual([each.value async for each in self.client.map(
            "wc -c", [1], image=IMAGE, stdin=io.BytesIO(data))], [b"3145728\n"])
        async with self.client.sandbox(IMAGE, files={"/in": upload}) as box:
            await box.write_file("/lines", io.BytesIO(b"a\nb"))
            async with box.open("/in") as large, await box.open("/lines") as lines:
                self.assertTrue(await large.read() == data)
                self.assertEqual([line async for line in lines], [b"a\n", b"b"])
        for handle in (upload, second):
            await handle.delete()
        with self.assertRaises(skiff.NotFoundError):
            await second.poll()

    async def test_cancelling_a_task_ends_its_transfer(self):
        before, begun = await self.client.list_uploads(), asyncio.Event()
        task = asyncio.create_task(self.client.upload(Endless(), progress=lambda *_: begun.set()))
        await begun.wait()
        task.cancel()
        with self.assertRaises(asyncio.CancelledError):
            await task
        for stream, progress in ((Endless(refuse), None), (Endless(), refuse)):
            with self.assertRaises(Refusal):
                await self.client.upload(stream, progress=progress)
        support.eventually(lambda: "skiff-transfer" not in str(threading.enumerate()))
        self.assertEqual(await self.client.list_uploads(), before)


if __name__ == "__main__":
    real_pods.main()
