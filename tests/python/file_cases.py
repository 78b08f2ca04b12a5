"""Files of any size, however the cluster is reached. files_test.py runs the cases for each way."""
import hashlib
import io
import os
import pathlib
import signal
import stat
import threading
import zipfile

import skiff
from simulated import SOON
from support import eventually, temporary_directory

IMAGE = "plain:v1"
MIB = 1 << 20


def sha256(data):
    return hashlib.sha256(data).hexdigest()


def make_tree(root, size=10):
    (root / "sub/empty").mkdir(parents=True)
    (root / "sub/data").write_bytes(b"d" * size)
    (root / "tool").write_text("#!/bin/sh\necho ran\n")
    (root / "link").symlink_to("sub/data")
    for name, mode in ((".", 0o755), ("sub", 0o750), ("sub/empty", 0o700), ("sub/data", 0o640),
                       ("tool", 0o711)):
        (root / name).chmod(mode)
    return root


def describe_tree(root):
    def describe(path):
        if path.is_symlink():
            return os.readlink(path)
        return stat.filemode(path.stat().st_mode), path.is_file() and sha256(path.read_bytes())

    return {str(path.relative_to(root)): describe(path) for path in root.rglob("*")}


class Endless:
    """A stream that calls `then` before each read after its first 3 MiB."""

    def __init__(self, then=lambda: None):
        self.sent, self.then, self.threads = 0, then, set()

    def read(self, size):
        self.threads.add(threading.current_thread())
        if self.sent >= 3 * MIB:
            self.then()
        self.sent += size
        return bytes(size)


class Refusal(Exception):
    pass


def refuse(*_):
    raise Refusal


class FileCases:
    """A subclass provides `client`."""

    def setUp(self):
        self.directory = temporary_directory(self.addCleanup)

    def finish(self, command, image=IMAGE, **options):
        job = self.client.run(image, command, **options)
        result = job.result(SOON)
        self.assertTrue(result.succeeded, result)
        return job, result

    def test_files_above_32_mib_go_in_and_out(self):
        data, seen = os.urandom(MIB) * 33, []
        (self.directory / "in").write_bytes(data)
        job, result = self.finish(
            "cat in - > out/large; echo small > out/small; cp out/small /abs",
            stdin=io.BytesIO(b"!"), files={"in": self.directory / "in"},
            outputs=["out/", "/abs", "absent"], progress=lambda *now: seen.append(now))
        self.assertEqual(seen[-1][0], seen[-1][1])
        self.assertGreaterEqual(seen[-1][0], len(data))
        self.assertEqual(result.files, {"out/small": b"small\n", "/abs": b"small\n"})
        self.assertIn("32 MiB", result.file_errors["out/large"])
        saved = job.save_outputs(self.directory / "a/b", progress=lambda *now: seen.append(now))
        self.assertEqual((saved.files, saved.bytes, [*saved.errors]),
                         (3, len(data) + 13, ["absent"]))
        self.assertEqual(seen[-1][0], seen[-1][1])
        self.assertTrue((self.directory / "a/b/out/large").read_bytes() == data + b"!")
        self.assertEqual((self.directory / "a/b/abs").read_text(), "small\n")
        with job.open("out/large") as file:
            self.assertTrue(file.read(5) == data[:5] and file.read() == data[5:] + b"!")
        with self.assertRaises(ValueError):
            file.read()
        with self.assertRaises(Refusal):
            job.save_outputs(self.directory / "refused", progress=refuse)
        for error, path in ((skiff.NotFoundError, "absent"), (skiff.InvalidError, "out")):
            with self.assertRaisesRegex(error, path):
                job.open(path)
        job.delete()
        with self.assertRaises(skiff.NotFoundError):
            job.open("out/small")

    def test_an_open_output_is_a_binary_file(self):
        with zipfile.ZipFile(packed := io.BytesIO(), "w") as archive:
            archive.writestr("first", "one\ntwo\n")
            archive.writestr("filler", os.urandom(2 * MIB))
        job, _ = self.finish("cat > a.zip; seq 2 > text", stdin=packed.getvalue(),
                             outputs=["a.zip", "text"])
        with job.open("a.zip") as file, zipfile.ZipFile(file) as archive:
            self.assertEqual(archive.read("first"), b"one\ntwo\n")
        with io.TextIOWrapper(job.open("text")) as text:
            self.assertEqual(list(text), ["1\n", "2\n"])
        with job.open("a.zip") as file:
            self.assertEqual(self.client.upload(file).digest, "sha256:" + sha256(packed.getvalue()))

    def test_an_upload_is_found_listed_and_deleted(self):
        data = os.urandom(3 * MIB)
        (self.directory / "in").write_bytes(data)
        upload = self.client.upload(str(self.directory / "in"), name="named")
        self.assertEqual((upload.name, upload.digest, upload.size, upload.is_directory),
                         ("named", "sha256:" + sha256(data), len(data), False))
        self.assertEqual(self.client.upload(io.BytesIO(data), name="named"), upload)
        self.assertEqual(self.client.find_upload("named"), upload)
        self.assertIn(upload, self.client.list_uploads())
        with self.assertRaises(skiff.AlreadyExistsError):
            self.client.upload(b"other", name="named")
        self.client.queue("closed", max_running=0)
        job = self.client.run(IMAGE, "sha256sum", stdin=upload, queue="closed")
        for call in (lambda: job.open("a"), lambda: job.save_outputs(self.directory)):
            self.assertRaises(skiff.ConflictError, call)
        upload.delete()
        self.client.queue("closed", max_running=1)
        self.assertEqual(job.result(SOON).stdout.decode()[:64], sha256(data))
        for call in (upload.delete, lambda: self.client.find_upload("named"),
                     lambda: self.client.run(IMAGE, "true", stdin=upload),
                     lambda: self.client.upload(self.directory / "absent")):
            self.assertRaises(skiff.NotFoundError, call)

    def test_a_pipeline_passes_files_and_trees_and_failures(self):
        self.client.queue("first", max_running=0)
        first = self.client.run(IMAGE, "mkdir out/empty; head -c 2000000 /dev/zero > out/model",
                                outputs=["out/"], queue="first")
        broken = self.client.run(IMAGE, "echo > out; exit 7", outputs=["out"], queue="first")
        second = self.client.run(IMAGE, "wc -c < m > n; wc -c >> n; ls all >> n", outputs=["n"],
                                 files={"m": first.output("out/model"), "all": first.output("out")},
                                 stdin=first.output("out/model"))
        third = self.client.run(IMAGE, "cat", stdin=second.output("n"))
        lacking = self.client.run(IMAGE, "true", files={"a": first.output("out/absent")})
        failing = self.client.run(IMAGE, "true", files={"a": broken.output("out")})
        self.assertIsNone(second.poll())
        self.client.queue("first", max_running=2)
        self.assertEqual(third.result(SOON).stdout, b"2000000\n2000000\nempty\nmodel\n")
        result = failing.result(SOON)
        self.assertEqual((result.succeeded, result.reason), (False, "InputJobFailed"))
        self.assertRegex(result.message, f"{broken.name}.*code 7")
        result = lacking.result(SOON)
        self.assertEqual(result.cause, "InputUnavailable")
        self.assertIn("out/absent", result.message)
        with self.assertRaisesRegex(skiff.NotFoundError, "nobody"):
            self.client.run(IMAGE, "true", stdin=self.client.job("nobody").output("a"))

    def test_the_log_outlives_the_pod(self):
        for lines in (2, 100000):
            job, before = self.finish(f"seq {lines}; echo careful >&2")
            self.client.delete("pod", before.containers[0].pod)
            self.client.wait("pod", before.containers[0].pod, "delete", timeout=SOON)
            after = job.result(SOON)
            self.assertEqual((after.stderr, after.log_error), (b"careful\n", ""))
            self.assertTrue(after.stdout == b"".join(b"%d\n" % n for n in range(1, lines + 1)))
            self.assertTrue(job.logs() == before.output)

    def test_an_exception_or_ctrl_c_ends_a_transfer(self):
        def interrupt():
            os.kill(os.getpid(), signal.SIGINT)

        before = len(self.client.list("jobs")), self.client.list_uploads()
        for send in (self.client.upload,
                     lambda source, **more: self.client.run(IMAGE, "true", stdin=source, **more)):
            self.assertRaises(Refusal, send, stream := Endless(refuse))
            self.assertEqual(stream.threads, {threading.current_thread()})
            self.assertRaises(Refusal, send, Endless(), progress=refuse)
            self.assertRaises(KeyboardInterrupt, send, Endless(interrupt))
            self.assertRaisesRegex(TypeError, "binary", send, io.StringIO("text"))
            self.assertRaisesRegex(TypeError, "progress", send, b"", progress=3)
        self.assertEqual((len(self.client.list("jobs")), self.client.list_uploads()), before)
        eventually(lambda: "skiff-transfer" not in str(threading.enumerate()))

    def test_a_map_shares_its_inputs(self):
        class Broken:
            def read(self, _):
                raise OSError("the tape broke")

        before, tree = self.client.list_uploads(), make_tree(self.directory / "tree", 2 * MIB)
        own = self.client.upload(b"123")
        results = self.client.map(
            # A directory keeps its inode only if rename(2) works.
            'i=$(stat -c %i tree/sub); mv tree/sub moved; wc -c < shared; wc -c; '
            '[ "$i" = "$(stat -c %i moved)" ] && ls moved', image=IMAGE, max_in_flight=1,
            files={"shared": io.BytesIO(bytes(33 * MIB)), "tree": tree}, stdin=io.BytesIO(b"1"),
            inputs=["a", own, {"shared": io.BytesIO(b"12")}, {"shared": Broken()},
                    {"shared": pathlib.Path("/absent")}])
        values = [next(results).value]
        self.assertEqual(len(self.client.list_uploads()), len(before) + 2)
        values += [each.value or each.error for each in results]
        self.assertEqual(values[:3], [b"%d\n%d\ndata\nempty\n" % sizes
                                      for sizes in ((33 * MIB, 1), (33 * MIB, 3), (2, 1))])
        self.assertIn("the tape broke", values[3])
        self.assertIn("/absent", values[4])
        own.delete()
        self.assertEqual(self.client.list_uploads(), before)
        with self.assertRaises(Refusal):
            list(self.client.map("true", [{"a": Endless(refuse)}], image=IMAGE))

    def test_a_sandbox_begins_with_uploads(self):
        files = {"/data/file": self.client.upload(b"f" * 2 * MIB),
                 "/tree": self.client.upload(make_tree(self.directory / "tree"))}
        for _ in range(2):
            with self.client.sandbox(IMAGE, files=files) as box:
                done = box.exec("wc -c < /data/file; /tree/tool; echo > /data/file; rm /tree/tool")
                self.assertEqual((done.stdout, done.stderr), (b"2097152\nran\n", b""))
        with self.assertRaisesRegex(TypeError, "upload"):
            self.client.sandbox(IMAGE, files={"a": b"bytes"})
        with self.assertRaisesRegex(skiff.InvalidError, "namespace"):
            self.client.sandbox(IMAGE, files=files, namespace="kube-public")
        files["/tree"].delete()
        with self.assertRaises(skiff.NotFoundError):
            self.client.sandbox(IMAGE, files=files)
