"""The Jobs and clients of release 2dbcdbce, whose files are in Secrets, keep working.

With SKIFF_RELEASED_BINARY, that release writes the data directory, and its Python package is the
client. Otherwise this version is the server throughout, and the test sends that client's requests.
"""

import base64
import json
import os
import pathlib
import subprocess
import sys

from file_case import SOON, FileCase
from support import SKIFF, eventually, image, lan

RELEASED = os.environ.get("SKIFF_RELEASED_BINARY")
JOBS = "/apis/batch/v1/namespaces/default/jobs"
SECRETS = "/api/v1/namespaces/default/secrets"
SCRIPT = "cat in in > out; echo done"
CONTENT = bytes(range(256)) * 400  # This version would make blobs of it and of the output.


def released_client(server, code):
    build = pathlib.Path(RELEASED).parent
    return subprocess.run(
        [sys.executable, "-B", "-c",
         f"import sys, skiff; cluster = skiff.connect({str(server.kubeconfig)!r}); {code}"],
        env={**os.environ, "PYTHONPATH": str(build.parent / "bindings/python"),
             "SKIFF_LIBRARY": str(build / "libskiff.so")},
        input=CONTENT, stdout=subprocess.PIPE, timeout=SOON, check=True).stdout


def submit(server, name, queue=None):
    if RELEASED:
        released_client(server, f"cluster.run({image.IMAGE!r}, {SCRIPT!r}, name={name!r}, "
                        "files={'in': sys.stdin.buffer.read()}, outputs=['out'], "
                        f"queue={queue!r})")
        return
    notes = {"skiff.dev/run": "true", "skiff.dev/run-inputs": "1",
             "skiff.dev/run-outputs": '["out"]'}
    container = {"name": "main", "image": image.IMAGE, "command": ["sh", "-c", SCRIPT],
                 "workingDir": "/work"}
    uid = server.api.call("POST", JOBS, {
        "metadata": {"name": name, "annotations": {"skiff.dev/run-uploading": "true"}},
        "spec": {"suspend": True, "backoffLimit": 0, "template": {
            "metadata": {"annotations": notes},
            "spec": {"restartPolicy": "Never", "containers": [container]}}}})["metadata"]["uid"]
    bundle = json.dumps([{"path": "in", "size": len(CONTENT)}]).encode() + b"\n" + CONTENT
    server.api.call("POST", SECRETS, {
        "metadata": {"name": f"run-input-{uid}-0", "ownerReferences": [
            {"apiVersion": "batch/v1", "kind": "Job", "name": name, "uid": uid}]},
        "type": "skiff.dev/run-input", "immutable": True,
        "data": {"data": base64.b64encode(bundle).decode()}})
    server.api.call("PATCH", f"{JOBS}/{name}", {
        "metadata": {"annotations": {"skiff.dev/run-uploading": None},
                     "labels": {"skiff.dev/queue": queue}},
        "spec": {"suspend": bool(queue)}})


def read_output(server, name):
    if RELEASED:
        return released_client(
            server, f"sys.stdout.buffer.write(cluster.job({name!r}).result().files['out'])")
    eventually(lambda: server.api.get(f"{JOBS}/{name}")["status"].get("completionTime"))
    uid = server.api.get(f"{JOBS}/{name}")["metadata"]["uid"]
    (secret,) = server.api.get(f"{SECRETS}?labelSelector=skiff.dev/output-of={uid}")["items"]
    index, content = base64.b64decode(secret["data"]["data"]).split(b"\n", 1)
    assert json.loads(index) == [{"path": "out", "size": len(content)}], index
    return content


class OlderFormatTest(FileCase):
    def test_finished_and_waiting_jobs_and_their_client_keep_working(self):
        server = self.lan.server("a", "--nodes", "1", "--eviction-hard", "none")
        server.binary = RELEASED or SKIFF
        image.load_image(server.data, self.directory / "image.tar", server.binary)
        server.start()
        submit(server, "finished")
        self.assertTrue(read_output(server, "finished") == CONTENT * 2)
        submit(server, "waiting", queue="later")
        server.stop()
        server.binary = SKIFF
        cluster = self.connect(server.start())
        self.assertIsNone(cluster.job("waiting").poll())
        cluster.queue("later", 1)
        submit(server, "new")
        for name in "finished", "waiting", "new":
            with self.subTest(name):
                job = cluster.job(name)
                result = self.finish(job)
                self.assertEqual(result.stdout, b"done\n")
                self.assertTrue(result.files == {"out": CONTENT * 2})
                self.assertEqual(job.save_outputs(self.directory / name).errors, {})
                self.assertTrue((self.directory / name / "out").read_bytes() == CONTENT * 2)
                with job.open("out") as file:
                    self.assertTrue(file.read() == CONTENT * 2)
                self.assertTrue(read_output(server, name) == CONTENT * 2)


if __name__ == "__main__":
    lan.main()
