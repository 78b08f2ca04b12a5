"""The options of `run` on simulated pods: what they become, what is refused, and time limits."""
import base64
import ctypes
import pathlib
import unittest

import skiff
import support
from simulated import SOON
from skiff import _run
from skiff._library import lib, take
from support.api_proxy import ApiProxy, as_other_kubernetes

MINUTE = {"fake.skiff.dev/run-seconds": "60", "fake.skiff.dev/output": "up"}


class OptionsTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(skiff.Cluster(runtime="fake", clock="virtual"))

    def stored(self, **options):
        return self.cluster.get("job", self.cluster.run("x", **options).name)

    def test_options_become_fields_of_the_job(self):
        job = self.stored(user="5:6", labels={"a": "b"}, gpus=2, retries=3, ttl=0.5, network=False,
                          pids=9, disk="1Gi", workdir="/w", pull_secrets=["p"], strict=True,
                          volumes={"/d": "claim:data:ro"}, user_namespace=True)
        meta, pod = job["spec"]["template"]["metadata"], job["spec"]["template"]["spec"]
        main = pod["containers"][0]
        self.assertEqual((job["metadata"]["labels"]["a"], meta["labels"]["a"]), ("b", "b"))
        self.assertEqual((job["spec"]["backoffLimit"], job["spec"]["ttlSecondsAfterFinished"]),
                         (3, 1))
        self.assertLessEqual({"skiff.dev/network": "none", "skiff.dev/pids-limit": "9",
                              "skiff.dev/strict": "true"}.items(), meta["annotations"].items())
        self.assertEqual((pod["automountServiceAccountToken"], pod["hostUsers"]), (False, False))
        self.assertEqual(pod["imagePullSecrets"], [{"name": "p"}])
        self.assertEqual(pod["volumes"][0]["persistentVolumeClaim"], {"claimName": "data"})
        self.assertTrue(main["volumeMounts"][0]["readOnly"])
        self.assertEqual(main["securityContext"], {"runAsUser": 5, "runAsGroup": 6})
        self.assertEqual(main["resources"]["limits"],
                         {"nvidia.com/gpu": "2", "ephemeral-storage": "1Gi"})

    def test_a_job_joins_its_queue_with_or_without_inputs(self):
        for stdin in (None, b""):
            job = self.stored(queue="q", priority=-2, queue_user="u", stdin=stdin)
            self.assertTrue(job["spec"]["suspend"])
            self.assertEqual(job["metadata"]["labels"]["skiff.dev/queue"], "q")
            annotations = job["metadata"]["annotations"]
            self.assertNotIn("skiff.dev/run-uploading", annotations)
            self.assertEqual((annotations["skiff.dev/queue-priority"],
                              annotations["skiff.dev/queue-user"]), ("-2", "u"))

    def test_inputs_above_32_mib_stay_out_of_the_store(self):
        job = self.cluster.run("x", files={"a": bytes(skiff.MAX_INPUT_BYTES)}, stdin="1")
        self.assertLess(len(str(self.cluster.list("secrets") + self.cluster.list("jobs"))), 20000)
        self.assertTrue(job.wait(SOON).succeeded)

    def test_bad_options_create_nothing(self):
        for words, options in (
                ("10000 input", {"files": {str(n): "" for n in range(10005)}}),
                (r'"\.\."', {"files": {"a/../b": ""}}), ("root", {"outputs": ["/"]}),
                ("1 to 1024", {"outputs": [""]}), ("directory, not", {"files": {"a/": ""}}),
                ("twice", {"files": {"a": "", "/work/a": ""}}),
                ("both", {"files": {"a": "", "a.b": "", "a/b": ""}}),
                ("mount at /proc", {"outputs": ["/proc/1/environ"]}),
                ("mount at /d", {"outputs": ["o"], "workdir": "/d", "volumes": {"/d": "/tmp"}}),
                ("claim:NAME", {"volumes": {"/d": "data"}}), ("absolute", {"workdir": "w"}),
                ("UID", {"user": "root"}), ("negative", {"retries": -1}),
                ("above 0", {"run_timeout": 0}), ("above 0", {"ttl": float("nan")}),
                ("need a queue", {"priority": 1}), ("network", {"network": "no"})):
            with self.assertRaisesRegex(skiff.InvalidError, words):
                self.cluster.run("x", **options)
        with self.assertRaisesRegex(skiff.NotFoundError, "absent"):
            self.cluster.run("x", files={"a": pathlib.Path("/absent")})
        with skiff.Cluster(runtime="process", nodes=0) as real:
            for options in ({"network": False}, {"outputs": ["/tmp/out"]}):
                with self.assertRaisesRegex(skiff.InvalidError, "image"):
                    real.run(None, "true", **options)
            self.assertEqual(real.list("jobs"), [])
        self.assertEqual(self.cluster.list("jobs") + self.cluster.list("secrets"), [])

    def test_run_timeout_leaves_out_the_wait_for_a_node(self):
        jobs = [self.cluster.run("x", cpu=3, run_timeout=limit, annotations=MINUTE)
                for limit in (61, 61, 61, 59)]
        self.assertEqual([job.wait(SOON).cause for job in jobs], ["", "", "", "RunTimeout"])

    def test_retries_and_ttl(self):
        job = self.cluster.run("x", retries=2, ttl=600,
                               annotations={"fake.skiff.dev/exit-code": "1"})
        self.assertEqual(len(job.wait(SOON).containers), 3)
        self.cluster.advance(601)
        self.assertEqual(self.cluster.list("jobs"), [])

    def test_a_job_whose_client_died_during_the_upload_fails(self):
        requests = ctypes.c_void_p()
        self.assertEqual(lib.skiff_job_plan(b"simulated", *_run.encode("x", None, {"stdin": "a"}),
                                            ctypes.byref(requests), None), 0)
        only_the_job = take(requests).splitlines()[0]
        job = self.cluster.job(self.cluster.create(only_the_job)["metadata"]["name"])
        self.assertEqual(job.wait(SOON).cause, "InputsIncomplete")
        self.assertEqual(self.cluster.list("pods"), [])

    def test_a_node_reaches_only_the_files_of_its_own_pods(self):
        job = self.stored(stdin="a", outputs=["out"], annotations=MINUTE, name="a")
        uid = job["metadata"]["uid"]
        self.cluster.settle()
        pod = self.cluster.list("pods")[0]["metadata"]
        own, other = (self.cluster.as_user(f"system:node:{name}", ["system:nodes"])
                      for name in ("node-0", "node-1"))
        own.get("secret", f"run-input-{uid}-0")
        owner = {"apiVersion": "batch/v1", "kind": "Job", "name": "a", "uid": uid}
        meta = {"name": f"run-output-{pod['uid']}-0", "labels": {"skiff.dev/output-of": uid},
                "annotations": {"skiff.dev/pod": pod["name"], "skiff.dev/parts": "1",
                                "skiff.dev/ended": "1"}, "ownerReferences": [owner]}
        secret = {"apiVersion": "v1", "kind": "Secret", "type": "skiff.dev/run-output",
                  "metadata": meta}
        with self.assertRaises(skiff.ForbiddenError):
            other.get("secret", f"run-input-{uid}-0")
        for node, wrong in ((other, secret), (own, {**secret, "type": "Opaque"}), *(
                (own, {**secret, "metadata": {**meta, **change}}) for change in (
                    {"name": "db"}, {"ownerReferences": []}, {"finalizers": ["a.b/c"]},
                    {"labels": {"skiff.dev/output-of": "another"}}))):
            with self.assertRaises(skiff.ForbiddenError):
                node.create(wrong)
        own.create(secret)


class OtherKubernetesTest(unittest.TestCase):
    """The client takes this cluster for one that does not know the annotations of `run`."""

    def setUp(self):
        self.cluster = self.enterContext(skiff.Cluster(runtime="fake", listen="http://127.0.0.1:0"))
        proxy = self.enterContext(ApiProxy(self.cluster.url, as_other_kubernetes))
        self.remote = self.enterContext(skiff.connect(proxy.kubeconfig))

    def test_what_it_would_ignore_is_refused(self):
        for options in ({"stdin": ""}, {"outputs": ["a"]}, {"network": False}, {"pids": 1},
                        {"strict": True}, {"queue": "q"}):
            with self.assertRaisesRegex(skiff.UnsupportedError, next(iter(options))):
                self.remote.run("x", **options)
        with self.assertRaisesRegex(skiff.InvalidError, "1 MiB"):
            self.remote.run("x", files={"a": bytes((1 << 20) + 1)})

    def test_files_are_mounted_and_a_cancel_keeps_the_log(self):
        job = self.remote.run("x", files={"a": "A"}, run_timeout=600, retries=2, annotations=MINUTE)
        next(job.follow_logs())
        (pod,), (secret,) = self.cluster.list("pods"), self.cluster.list("secrets")
        self.assertEqual(pod["spec"]["activeDeadlineSeconds"], 600)
        mounts = {each["mountPath"]: each for each in pod["spec"]["containers"][0]["volumeMounts"]}
        self.assertEqual(base64.b64decode(secret["data"][mounts["/work/a"]["subPath"]]), b"A")
        self.assertEqual(job.cancel(SOON).cause, "Cancelled")
        self.assertNotIn("activeDeadlineSeconds", self.cluster.get("job", job.name)["spec"])
        result = job.result(SOON)
        self.assertEqual(result.output, b"up\n")
        with self.assertRaises(skiff.UnsupportedError):
            _ = result.stderr

    def test_an_invalid_image_ends_the_wait(self):
        job = self.remote.run("X", cpu=4096)  # No kubelet overwrites the status of this pod.
        self.cluster.settle()
        pod, = self.cluster.list("pods")
        pod["status"]["containerStatuses"] = [
            {"name": "main", "image": "X", "state": {"waiting": {"reason": "InvalidImageName"}}}]
        self.cluster.update_status(pod)
        self.assertEqual(job.wait(SOON).cause, "ImageUnavailable")


if __name__ == "__main__":
    support.main()
