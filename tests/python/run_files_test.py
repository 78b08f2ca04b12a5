"""`run` in real containers: inputs, outputs, streams, time limits and the causes of failure."""
import contextlib
import http.server
import io
import os
import threading
import unittest

import real_pods
import skiff
import support
from simulated import SOON
from support import eventually

IMAGE = "plain:v1"
WAITS = "trap 'exit 0' TERM; echo progress; echo part > part; sleep 600 & wait"


class Absent(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_error(404)

    do_HEAD = do_GET

    def log_message(self, *_):
        pass


class ContainerTest(real_pods.RealPodTest):
    images = {IMAGE: {}, "volume:v1": {"Volumes": {"/empty": {}}}}  # noqa: RUF012

    def result(self, command, image=IMAGE, **options):
        return self.cluster.run(image, command, **options).result(SOON)

    def secrets(self, job):
        return [secret for secret in self.cluster.list("secrets")
                if secret["metadata"]["ownerReferences"][0]["name"] == job.name]

    def test_files_and_streams_pass_whole_and_go_with_the_job(self):
        data = os.urandom(2 << 20)
        (self.directory / "tree/deep").mkdir(parents=True)
        (self.directory / "tree/deep/leaf").write_text("leaf")
        job = self.cluster.run(
            IMAGE, ["./main.sh"], user=1000, stdin=io.BytesIO(data[:100000]),
            outputs=["out/", "/new/dir/id"],
            files={"main.sh": "#!/bin/sh\ncat /dev/stdin; printf 'e\\r\\n\\0' >&2; mkdir out/a\n"
                              "mv data out/a/; cp /in/deep/leaf out; id -u > /new/dir/id; >out/0",
                   "data": data, "/in": self.directory / "tree"})
        result = job.result(SOON)
        self.assertEqual((result.cause, result.stderr, result.file_errors), ("", b"e\r\n\0", {}))
        self.assertEqual(result.stdout, data[:100000])
        expected = {"out/a/data": data, "out/leaf": b"leaf", "out/0": b"", "/new/dir/id": b"1000\n"}
        self.assertTrue(result.files == expected, result.files.keys())
        self.cluster.delete("pod", result.containers[0].pod)
        self.cluster.wait("pod", result.containers[0].pod, "delete", timeout=SOON)
        self.assertTrue(job.result(SOON).files == expected)
        self.assertEqual(len(self.secrets(job)), 2)  # The small inputs, and the pod's results.
        self.assertLess(len(str(self.secrets(job))), 100000)
        self.cluster.delete("job", job.name)
        eventually(lambda: not self.secrets(job))

    def test_files_in_an_isolated_pod_with_a_disk_of_its_own(self):
        result = self.result("cat in /dev/stdin > out; stat -c %u in; ls /sys/class/net", user=7,
                             files={"in": "a"}, stdin="b", outputs=["out"], network=False,
                             user_namespace=True, strict=True, disk="16Mi")
        self.assertEqual((result.output, result.files), (b"7\nlo\n", {"out": b"ab"}), result)

    def test_an_image_definition_is_built_first(self):
        image = skiff.Image.from_registry(IMAGE).run("echo built > /note")
        self.assertEqual(self.result(["cat", "/note"], image).stdout, b"built\n")
        result, = self.cluster.map("cat $1", ["/note"], image=image)
        self.assertEqual(result.value, b"built\n")

    def test_inputs_leave_the_rest_of_the_image_visible(self):
        result = self.result("cat seed more /etc/passwd; pwd; echo v > /empty/v", "volume:v1",
                             workdir="/seeded", files={"more": "more\n", "/etc/passwd": "mine\n"},
                             outputs=["/empty"])
        self.assertEqual((result.output, result.files),
                         (b"seed\nmore\nmine\n/seeded\n", {"/empty/v": b"v\n"}))

    def test_only_regular_files_within_the_limits_are_returned(self):
        secret = self.directory / "secret"
        secret.write_text("of the host")
        result = self.result(
            f"ln -s {secret} link; rmdir dir; ln -s {self.directory} dir; mkfifo fifo; "
            "mknod zero c 1 5; truncate -s 33M sparse; echo > good; rm /seeded/seed; "
            "touch $(printf 'out/\\377'); mkdir -p out/$(yes d/ | head -70 | tr -d '\\n')",
            outputs=["link", "dir/secret", "fifo", "zero", "sparse", "good", "absent", "out/",
                     "/seeded/seed"])
        self.assertEqual((result.succeeded, result.files), (True, {"good": b"\n"}))
        expected = {"link": "is a symbolic link", "dir/secret": "through a symbolic link",
                    "fifo": "FIFO", "zero": "device", "sparse": "beyond 32 MiB",
                    "absent": "did not write", "/seeded/seed": "did not write",
                    "out/\ufffd": "not UTF-8", "out" + "/d" * 64: "64 directories deep"}
        self.assertEqual(result.file_errors.keys(), expected.keys())
        for path, words in expected.items():
            self.assertIn(words, result.file_errors[path])
        with self.cluster.job(result.name).open("sparse") as file:
            self.assertTrue(file.read() == bytes(33 << 20))

    def test_too_many_output_files_are_reported(self):
        result = self.result("cd out; seq 10050 | xargs touch", outputs=["out/"])
        self.assertEqual(len(result.files), 10000)
        self.assertIn("incomplete", result.file_errors["out"])
        self.assertEqual(self.cluster.job(result.name).save_outputs(self.directory / "many"),
                         skiff.SavedOutputs(10050, 0, {}))

    def test_output_survives_both_limits_and_a_cancel(self):
        options = {"outputs": ["part"]}
        jobs = {"RunTimeout": self.cluster.run(IMAGE, WAITS, run_timeout=3, **options),
                "Timeout": self.cluster.run(IMAGE, WAITS, **options),
                "Cancelled": self.cluster.run(IMAGE, WAITS, retries=3, **options)}
        for job in jobs.values():
            eventually(job.logs, b"progress\n")
            next(job.follow_logs())
        self.cluster.patch("job", jobs["Timeout"].name, {"spec": {"activeDeadlineSeconds": 1}})
        jobs["Cancelled"].cancel(SOON)
        for cause, job in jobs.items():
            result = job.result(SOON)
            self.assertEqual((result.succeeded, result.cause, result.stdout, result.files),
                             (False, cause, b"progress\n", {"part": b"part\n"}))

    def test_the_result_names_the_cause(self):
        busybox = real_pods.BUSYBOX.read_bytes()
        with open("/bin/true", "rb") as dynamic:
            files = {"script": "#!/no/python\n", "dos": "#!/bin/sh\r\n", "dynamic": dynamic.read(),
                     "arm": busybox[:18] + b"\xb7\x7f" + busybox[20:4096]}
        cases = [
            ("ExitCode", "code 3", "exit 3", {}),
            ("OutOfMemory", "limit is 16Mi", ["tail", "/dev/zero"], {"memory": "16Mi"}),
            ("CommandNotFound", '"absent"', ["absent"], {}),
            ("CommandNotFound", "127", "absent", {}),
            ("InterpreterNotFound", '"/no/python"', ["./script"], {"files": files}),
            ("InterpreterNotFound", r'"/bin/sh\r"', ["dos"],
             {"files": files, "env": {"PATH": "/bin:/work"}}),
            ("InterpreterNotFound", "dynamic loader", ["./dynamic"], {"files": files}),
            ("NotExecutable", "format", ["arm"], {"files": files, "env": {"PATH": "/work"}}),
            ("ArgumentTooLong", "too long", "true # " + "x" * 200000, {}),
            ("ArgumentTooLong", "too long", ["true"], {"env": {"A": "x" * 200000}}),
            ("StartError", "/etc/hosts", ["true"], {"files": {"/etc/hosts": ""}}),
            ("StartError", '"/seeded": Is a directory', ["true"], {"files": {"/seeded": ""}})]
        jobs = [self.cluster.run(IMAGE, command, **options) for _, _, command, options in cases]
        for job, (cause, words, _, _) in zip(jobs, cases):
            result = job.result(SOON)
            self.assertEqual((result.reason, result.cause), ("BackoffLimitExceeded", cause), result)
            self.assertIn(words, result.message)

    def test_an_image_that_can_never_be_had_ends_the_wait(self):
        registry = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Absent))
        threading.Thread(target=registry.serve_forever, daemon=True).start()
        self.addCleanup(registry.shutdown)
        for image in ("Python:3", f"127.0.0.1:{registry.server_port}/absent:v1"):
            result = self.result("true", image, outputs=["out"])
            self.assertEqual((result.cause, result.file_errors),
                             ("ImageUnavailable", {"out": "no pod has stored it"}))
            self.assertIn(image, result.message)

    def test_a_quota_that_rejects_files_is_reported(self):
        self.cluster.apply("""{apiVersion: v1, kind: Namespace, metadata: {name: tight}}\n---
{apiVersion: v1, kind: ResourceQuota, metadata: {name: none, namespace: tight},
 spec: {hard: {secrets: "0"}}}""")
        self.cluster.settle()
        with self.assertRaisesRegex(skiff.ForbiddenError, "quota"):
            self.cluster.run(IMAGE, "true", stdin="a", namespace="tight")
        self.assertEqual(self.cluster.list("jobs", "tight"), [])
        result = self.result("echo > out", outputs=["out"], namespace="tight")
        self.assertEqual((result.succeeded, result.cause), (False, "OutputLost"))
        self.assertIn("quota", result.message)

    def test_volumes_and_secrets_reach_the_command(self):
        self.cluster.apply("{apiVersion: v1, kind: Namespace, metadata: {name: keys}}\n---\n"
                           "{apiVersion: v1, kind: Secret, metadata: {name: db, namespace: keys}, "
                           "stringData: {KEY: k}}")
        self.addCleanup(self.cluster.delete, "secret", "db", "keys")
        (shared := self.directory / "shared").mkdir()
        result = self.result("echo $KEY > /rw/a; cat /ro/a /db/KEY; touch /ro/b", namespace="keys",
                             secrets=["db"],
                             volumes={"/rw": shared, "/ro": f"{shared}:ro", "/db": "secret:db"})
        self.assertEqual(result.stdout, b"k\nk")
        self.assertIn(b"Read-only", result.stderr)

    def test_a_program_of_the_node_has_a_private_directory(self):
        result = self.result("cat $PWD/a/in - > out; rm a/in; ln -s /etc/shadow link", None,
                             stdin="2", files={"a/in": "1"}, outputs=["."])
        self.assertEqual((result.files, result.file_errors),
                         ({"out": b"12"}, {"link": "it is a symbolic link"}))

    def test_a_followed_log_ends_after_the_status_has_the_exit(self):
        # Storing the output delays the status.
        job = self.cluster.run(IMAGE, "echo up; sleep 1; head -c 3000000 /dev/zero > out",
                               outputs=["out"])
        self.assertEqual(b"".join(job.follow_logs()), b"up\n")
        pod, = self.cluster.list("pods", labels=f"job-name={job.name}")
        self.assertIn("terminated", pod["status"]["containerStatuses"][0]["state"])


class ClusterLayoutTest(unittest.TestCase):
    def setUp(self):
        self.directory = support.temporary_directory(self.addCleanup)
        real_pods.write_images(self.directory / "images.tar", {IMAGE: {}})

    def test_a_connected_client_and_a_pod_on_a_worker(self):
        data = os.urandom(1 << 20)
        with skiff.Cluster(self.directory / "server", nodes=0, listen="127.0.0.1:0") as cluster, \
                skiff.connect(cluster.kubeconfig) as remote:
            token = skiff.create_join_token(self.directory / "server")
            with skiff.Worker(self.directory / "worker", cluster.url, token, name="edge",
                              runtime="process"):
                job = remote.run(None, "cat in - > out; echo o; echo e >&2", files={"in": data},
                                 stdin=b"!", outputs=["out"])
                result = job.result(SOON)
                self.assertEqual((result.stdout, result.stderr), (b"o\n", b"e\n"))
                self.assertTrue(result.files == {"out": data + b"!"})
            self.assertTrue(job.result(SOON, logs=False).files == result.files)

    def test_a_command_that_ends_while_the_cluster_is_down(self):
        (gate := self.directory / "gate").mkdir()
        with contextlib.ExitStack() as stack:
            cluster = skiff.Cluster(self.directory / "data")
            stack.callback(lambda: cluster.close())
            cluster.load_image(self.directory / "images.tar")
            job = cluster.run(IMAGE, "echo up; until [ -e /gate/open ]; do sleep 0.1; done; "
                              "cp in out; rm /gate/open", files={"in": "kept"}, outputs=["out"],
                              volumes={"/gate": gate})
            next(job.follow_logs())
            cluster.close(stop_pods=False)
            (gate / "open").touch()
            eventually(lambda: not (gate / "open").exists())
            cluster = skiff.Cluster(self.directory / "data")
            self.assertEqual(cluster.job(job.name).result(SOON).files, {"out": b"kept"})


if __name__ == "__main__":
    real_pods.main()
