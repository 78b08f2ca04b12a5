"""A stopped sandbox keeps its files through failures, races and dying clients."""

import concurrent.futures
import contextlib
import json
import os
import subprocess
import sys
import threading
import unittest

import skiff
import support
from as_user_test import user_with
from support import eventually, image, temporary_directory
from support.api_proxy import ApiProxy, failure
from support.image import IMAGE

SOON = 60
JOURNAL = "skiff.dev/stopping-sandbox"
CLUSTER = None
CLIENT = """
import sys, skiff
box = skiff.connect(sys.argv[1]).find_sandbox(sys.argv[2])
getattr(box, sys.argv[3])()
sys.stdin.read()
"""


def setUpModule():
    global CLUSTER
    directory = temporary_directory(unittest.addModuleCleanup)
    image.write_image(directory / "image.tar")
    CLUSTER = skiff.Cluster(listen="127.0.0.1:0")
    unittest.addModuleCleanup(CLUSTER.close)
    CLUSTER.load_image(directory / "image.tar")


def state_of(box):
    return {each.name: each.state for each in CLUSTER.sandboxes()}.get(box.name)


def journal_of(box):
    """Returns the journal that the stop of this stopped sandbox has had."""
    pod = CLUSTER.get("pods", box.name, box.namespace)
    blob = json.loads(pod["metadata"]["annotations"]["skiff.dev/run-data"])[-1]["blob"]
    pod["metadata"] = {key: pod["metadata"][key]
                       for key in ("name", "namespace", "labels", "annotations")}
    return {"apiVersion": "v1", "kind": "Secret", "type": "skiff.dev/upload",
            "metadata": {"generateName": "journal-", "labels": {JOURNAL: "old"}},
            "stringData": {"blob": blob, "pod": json.dumps(pod)}}


class Case(unittest.TestCase):
    def sandbox(self, name=IMAGE, **options):
        box = self.enterContext(CLUSTER.sandbox(name, **options))
        box.write_file("/kept", "x")
        return box

    def assert_resumes(self, box, content=b"x"):
        box.resume()
        self.assertEqual(box.read_file("/kept"), content)


class Images(Case):
    def test_the_image_stays_when_its_name_moves_before_or_after_the_stop(self):
        source = self.sandbox()

        def move_name(text):
            source.write_file("/version", text)
            return source.snapshot("moving:v1")

        early = self.sandbox(move_name("early"))
        early.stop()
        late = self.sandbox(move_name("late"))
        name = move_name("last")
        late.stop()
        CLUSTER.remove_image(name)  # This also deletes the layers that no name needs.
        for box, version in ((early, b"early"), (late, b"late")):
            self.assert_resumes(box)
            self.assertEqual(box.read_file("/version"), version)


class Resumes(Case):
    def test_one_that_fails_while_nobody_waits_is_still_stopped(self):
        secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "needed"}}
        CLUSTER.create(secret)
        box = self.sandbox(secrets=["needed"])
        box.stop()
        CLUSTER.delete("secrets", "needed")
        CLUSTER.patch("pods", box.name, {"spec": {"schedulingGates": None}})
        eventually(lambda: any(each.name == box.name and each.state == "stopped"
                               and "needed" in each.detail for each in CLUSTER.sandboxes()))
        CLUSTER.find_sandbox(box.name).stop()
        self.assertTrue(CLUSTER.get("pods", box.name)["spec"]["schedulingGates"])
        CLUSTER.create(secret)
        self.addCleanup(CLUSTER.delete, "secrets", "needed")
        self.assert_resumes(box)

    def test_one_that_finds_no_node_can_be_stopped_again(self):
        box = self.sandbox()
        node = CLUSTER.get("pods", box.name)["spec"]["nodeName"]
        box.stop()
        CLUSTER.patch("pods", box.name, {"spec": {"nodeSelector": {"wanted": "yes"}}})
        with self.assertRaises(TimeoutError):
            box.resume(timeout=0.1)
        box.stop()
        self.assertEqual(state_of(box), "stopped")
        CLUSTER.patch("nodes", node, {"metadata": {"labels": {"wanted": "yes"}}})
        self.assert_resumes(box)


class Journals(Case):
    def with_stale_journal(self):
        box = self.sandbox()
        box.stop()
        journal = journal_of(box)
        box.resume()
        journal["metadata"]["labels"][JOURNAL] = CLUSTER.get("pods", box.name)["metadata"]["uid"]
        CLUSTER.create(journal)
        return box

    def test_a_stale_one_does_not_undo_terminate(self):
        box = self.with_stale_journal()
        box.terminate()
        self.assertIsNone(state_of(box))

    def test_a_stale_one_is_deleted_by_the_next_stop(self):
        box = self.with_stale_journal()
        box.write_file("/kept", "new")
        box.stop()
        self.assertEqual(CLUSTER.list("secrets", labels=JOURNAL), [])
        self.assert_resumes(box, b"new")

    def test_an_error_in_listing_them_is_not_taken_for_the_end_of_the_sandbox(self):
        def fail_for_secrets(head):
            return failure(500, "InternalError") if "/secrets?" in head else None

        with (skiff.Cluster(runtime="fake", listen="http://127.0.0.1:0") as cluster,
              ApiProxy(cluster.url, fail_for_secrets) as proxy,
              skiff.connect(proxy.kubeconfig) as remote):
            for call in (lambda: remote.find_sandbox("missing"), remote.sandboxes):
                with self.assertRaisesRegex(skiff.SkiffError, "InternalError"):
                    call()
            proxy.answer = lambda head: failure(403, "Forbidden") if "/secrets?" in head else None
            self.assertEqual(remote.sandboxes(), [])
            self.assertRaises(skiff.NotFoundError, remote.find_sandbox, "missing")

    def test_only_a_user_who_may_create_pods_writes_one(self):
        user = user_with(CLUSTER, "create,patch secrets")
        plain = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "plain"}}
        user.create(plain)
        self.addCleanup(CLUSTER.delete, "secrets", "plain")
        with self.assertRaisesRegex(skiff.ForbiddenError, "create pods"):
            user.patch("secrets", "plain", {"metadata": {"labels": {JOURNAL: "old"}}})
        with self.assertRaisesRegex(skiff.ForbiddenError, "create pods"):
            user.create({**plain, "metadata": {"name": "other", "labels": {JOURNAL: "old"}}})

    def test_a_pod_that_would_be_refused_is_reported_and_loses_nothing(self):
        def enforce(level):
            CLUSTER.patch("namespaces", "policy", {
                "metadata": {"labels": {"pod-security.kubernetes.io/enforce": level}}})

        CLUSTER.create({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "policy"}})
        box = self.sandbox(namespace="policy")
        enforce("restricted")
        with box.start(["sleep", "1000"]) as running:
            with self.assertRaisesRegex(skiff.ConflictError, "would be refused.*PodSecurity"):
                box.stop()
            self.assertIsNone(running.next(0))
        enforce("privileged")
        box.stop()
        CLUSTER.create(journal_of(box), "policy")
        enforce("restricted")
        CLUSTER.delete("pods", box.name, "policy")
        for call in (box.resume, lambda: CLUSTER.find_sandbox(box.name, "policy")):
            with self.assertRaisesRegex(skiff.ConflictError, "PodSecurity.*kept for a week"):
                call()
        enforce("privileged")
        self.assert_resumes(box)


class Races(Case):
    def test_simultaneous_stops_all_succeed(self):
        box = self.sandbox()
        handles = [CLUSTER.find_sandbox(box.name) for _ in range(3)]
        with concurrent.futures.ThreadPoolExecutor(3) as threads:
            list(threads.map(lambda each: each.stop(), handles))
        self.assert_resumes(box)

    def test_a_write_that_is_acknowledged_during_a_stop_is_kept(self):
        box = self.sandbox()
        box.write_file("/a", "")
        box.write_file("/slow", bytes(32 << 20))
        written, begun = [], threading.Event()

        def write():
            with contextlib.suppress(skiff.SandboxStoppedError, skiff.UnavailableError):
                while True:
                    box.write_file(f"/dir/{len(written)}", "x")
                    written.append(str(len(written)))
                    begun.set()

        with concurrent.futures.ThreadPoolExecutor(1) as thread, box.open("/slow"):
            writing = thread.submit(write)
            self.assertTrue(begun.wait(SOON))
            box.stop()
            writing.result(SOON)
        box.resume()
        self.assertLessEqual(set(written), {each.name for each in box.list_files("/dir")})

    def test_a_client_that_is_killed_loses_nothing(self):
        box = self.sandbox()
        for call, kind, labels in (("stop", "secrets", None), ("stop", "secrets", JOURNAL),
                                   ("resume", "pods", None)):
            if call == "resume":
                box.stop()
            command = [sys.executable, "-c", CLIENT, CLUSTER.kubeconfig, box.name, call]
            with CLUSTER.watch(kind, labels=labels) as changes:
                while changes.next(0.2) is not None:
                    pass
                with subprocess.Popen(command, stdin=subprocess.PIPE) as client:
                    changed = changes.next(SOON)
                    client.kill()
            self.assertIsNotNone(changed)
            box.stop()
            self.assert_resumes(box)


class Contents(Case):
    def test_files_that_cannot_be_stored_are_named_and_the_sandbox_goes_on(self):
        box = self.sandbox()
        for name, make in (("/.wh.x", "echo > /.wh.x"),
                           ("/huge", "busybox truncate -s 2000G /huge")):
            self.assertEqual(box.exec(make).exit_code, 0)
            with self.assertRaisesRegex(skiff.InvalidError, name):
                box.stop()
            box.remove(name)
        box.stop()
        self.assert_resumes(box)

    def test_the_lifetime_goes_on_after_a_stop_that_failed(self):
        for seconds in (1, 10, 60):  # Until the machine is fast enough to stop it in time.
            box = self.sandbox()
            box.write_file("/.wh.x", "")
            box.set_lifetime(seconds)
            with self.assertRaises(skiff.SkiffError) as raised:
                box.stop()
            if isinstance(raised.exception, skiff.InvalidError):
                break
        self.assertIsInstance(raised.exception, skiff.InvalidError)
        eventually(lambda: state_of(box), "ended", patience=SOON + seconds)


if __name__ == "__main__":
    support.require("/bin/busybox", root=True)
    support.isolate()
    os.environ.pop("KUBECONFIG", None)
    support.main()
