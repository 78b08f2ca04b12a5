"""The manifest directory, on servers with simulated pods.

Most cases wait for the delay before pruning, so all of them run at once, each on its own server.
"""

import concurrent.futures
import contextlib
import json
import os
import shutil
import signal
import subprocess
import time
import unittest

import support
import yaml
from support import SKIFF, eventually, temporary_directory
from support.image import write_archive
from support.machines import Server

PAST_PRUNE_DELAY = 8  # Seconds.
MAPS = "/api/v1/namespaces/default/configmaps"
CRDS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
WIDGETS = "/apis/example.com/v1/namespaces/team/widgets"
WIDGET = "{apiVersion: example.com/v1, kind: Widget, metadata: {name: one, namespace: team}}\n"
WIDGET_CRD = """apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Widget, plural: widgets}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
"""
POD = {"restartPolicy": "Never", "containers": [{"name": "main", "image": "app"}]}
CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}}


def document(kind, name, api="v1", meta=None, **fields):
    return yaml.safe_dump({"apiVersion": api, "kind": kind,
                           "metadata": {"name": name, **(meta or {})}, **fields}, sort_keys=False)


def config(name, **data):
    return document("ConfigMap", name, data=data or {"first": "one", "second": "two"})


class Machine(Server):
    """A server with a manifest directory."""

    def __init__(self, cleanup, name="a", **options):
        directory = temporary_directory(cleanup)
        self.files = directory / "manifests"
        self.files.mkdir()
        super().__init__(directory, name, cleanup, "--runtime", "fake", "--manifest-dir",
                         self.files, **options)

    def write(self, name, *documents):
        (self.files / name).parent.mkdir(parents=True, exist_ok=True)
        (self.files / ".new").write_text("---\n".join(documents))
        (self.files / ".new").rename(self.files / name)

    def exists(self, path):
        status, found = self.api.ask("GET", path)
        return status == 200 and "deletionTimestamp" not in found["metadata"]

    def maps(self):
        return {one["metadata"]["name"]: one for one in self.api.get(MAPS)["items"]
                if one["metadata"]["name"] != "kube-root-ca.crt"}

    def await_maps(self, *names):
        eventually(lambda: sorted(self.maps()), sorted(names), interval=0.2)

    def await_event(self, reason, *parts):
        def matches(event):
            return event["reason"] == reason and all(part in event["message"] for part in parts)
        path = "/api/v1/namespaces/kube-system/events"
        eventually(lambda: any(map(matches, self.api.get(path)["items"])), interval=0.2,
                   what=f"the event {reason} with {parts}")

    def await_failing(self, count):
        eventually(lambda: f"\nskiff_manifest_failing_files {count}\n" in self.api.get("/metrics"),
                   interval=0.2, what=f"{count} failing files")

    def assert_unchanged(self, before):
        time.sleep(PAST_PRUNE_DELAY)
        assert self.maps() == before, self.log()


def applies_prunes_and_moves(cleanup):
    machine = Machine(cleanup, command="dev")
    role = {"kind": "ClusterRole", "name": "reader", "api": "rbac.authorization.k8s.io/v1"}
    machine.write("a.yaml", config("stays"), config("moves"), document(**role), config("leaves"))
    machine.write("sub/b.json", json.dumps(yaml.safe_load(config("goes"))))
    for name in ".#a.yaml", "#a.yaml", "a.yaml~", ".a.yaml.swp", "a.yaml.dpkg-new", ".git/x.yaml":
        machine.write(name, config("ignored"))
    (machine.files / "sub/loop").symlink_to("..")
    before = machine.start().maps()
    assert sorted(before) == ["goes", "leaves", "moves", "stays"]

    # The namespace of a cluster-wide object means nothing, so this is still the same role.
    machine.write("a.yaml", config("stays", first="new"), document(**role, meta={"namespace": "x"}))
    machine.write("z.yml", config("moves"))
    (machine.files / "sub/b.json").unlink()
    machine.await_maps("moves", "stays")
    assert machine.maps()["moves"] == before["moves"]
    assert machine.maps()["stays"]["data"] == {"first": "new"}
    assert machine.exists("/apis/rbac.authorization.k8s.io/v1/clusterroles/reader")
    machine.await_event("Pruned", "a.yaml", "ConfigMap leaves")
    assert "a.yaml: pruned ConfigMap leaves" in machine.log()

    for name in os.listdir(machine.files):
        path = machine.files / name
        shutil.rmtree(path) if path.is_dir() else path.unlink()
    machine.await_event("ReadFailed", "no manifest is left", ".allow-empty")
    (machine.files / ".allow-empty").touch()
    machine.await_maps()
    records = "/api/v1/namespaces/kube-system/configmaps?labelSelector=skiff.dev/manifest-record"
    eventually(lambda: machine.api.get(records)["items"], [])


def incomplete_files_delete_nothing(cleanup):
    machine = Machine(cleanup)
    texts = {}
    for name in "word", "line", "name", "key", "syntax", "empty", "open":
        machine.write(f"{name}.yaml", config(f"{name}-first"), config(f"{name}-second"))
        texts[name] = (machine.files / f"{name}.yaml").read_text()
    before = machine.start().maps()
    machine.write("word.yaml", texts["word"].split("wo\n")[0])
    machine.write("line.yaml", texts["line"].split("  second:")[0])
    machine.write("name.yaml", texts["name"].split("irst\n")[0])
    machine.write("key.yaml", texts["key"].split("st: one")[0])
    machine.write("syntax.yaml", "{apiVersion: v1, kind: Con")
    machine.write("empty.yaml", "")
    with open(machine.files / "open.yaml", "w", encoding="utf-8") as writer:
        writer.write(config("open-first"))
        writer.flush()
        for name in "word", "line", "name", "key":
            machine.await_event("ReadFailed", f"{name}.yaml", "cut off")
        machine.await_event("ReadFailed", "empty.yaml", "is empty")
        machine.await_event("ReadFailed", "open.yaml", "open for writing")
        machine.await_failing(7)
        assert "syntax.yaml: the file is not applied" in machine.log()
        machine.stop(signal.SIGKILL)
        machine.start().assert_unchanged(before)
    for name in "word", "name", "key", "syntax", "empty":
        machine.write(f"{name}.yaml", texts[name])
    machine.write("line.yaml", config("line-first", first="one"), "")
    machine.await_maps(*(before.keys() - {"open-second", "line-second"}))
    machine.await_failing(0)


def missing_directory_deletes_nothing(cleanup):
    machine = Machine(cleanup)
    machine.files.rmdir()
    assert "No such file or directory" in machine.refusal()
    machine.write("a.yaml", config("one"))
    before = machine.start().maps()
    machine.stop()
    machine.files.rename(machine.directory / "elsewhere")
    machine.start().await_event("ReadFailed", "No such file or directory")
    machine.files.mkdir()  # This is how a mount point looks without its file system.
    machine.await_event("ReadFailed", "a.yaml", "an empty directory")
    machine.assert_unchanged(before)
    (machine.files / ".keep").touch()
    machine.await_maps()


def directory_without_manifests_deletes_nothing(cleanup):
    machine = Machine(cleanup)
    machine.write("sub/a.yaml", config("one"))
    before = machine.start().maps()
    (machine.files / "sub/a.yaml").unlink()
    for name in "README.md", ".keep", "comments.yaml":
        machine.write(name, "# Nothing yet.\n")
    machine.await_event("ReadFailed", "no manifest is left in the manifest directory")
    machine.stop(signal.SIGKILL)
    machine.start().assert_unchanged(before)


def slow_clone_deletes_nothing(cleanup):
    whole, part = Machine(cleanup), Machine(cleanup)
    part.write("other.yaml", config("other"))
    before = {}
    for machine, clone in (whole, whole.files), (part, part.files / "app"):
        machine.write("app/a.yaml", config("one"))
        before[machine] = machine.start().maps()
        shutil.rmtree(clone)
        (clone / ".git/objects").mkdir(parents=True)
        machine.await_event("ReadFailed", "no manifest is left")
    part.assert_unchanged(before[part])
    assert whole.maps() == before[whole]


def slow_checkout_deletes_nothing(cleanup):
    machine = Machine(cleanup)
    machine.write("a.yaml", config("one"))
    machine.write("b.yaml", config("two"))
    before = machine.start().maps()
    machine.write("../.git/index.lock")
    (machine.files / "b.yaml").unlink()
    machine.await_event("ReadFailed", "git is writing", "index.lock")
    machine.assert_unchanged(before)
    (machine.directory / ".git/index.lock").unlink()
    machine.await_maps("one")


def slow_copy_deletes_nothing(cleanup):
    machine = Machine(cleanup)
    machine.write("a.yaml", config("one"))
    machine.write("z.yaml", config("two"))
    before = machine.start().maps()
    (machine.files / "z.yaml").unlink()
    for size in range(PAST_PRUNE_DELAY * 5):
        machine.write(".image.tar.Xq3fZ1", "x" * size)
        time.sleep(0.2)
    assert machine.maps() == before
    machine.await_maps("one")


def follows_swapped_links(cleanup):
    machine = Machine(cleanup)

    def publish(version):
        (machine.files / "..next").symlink_to(version)
        (machine.files / "..next").rename(machine.files / "..data")

    machine.write("..1/a.yaml", config("one", version="1"), config("two"))
    machine.write("..2/a.yaml", config("one", version="2"))
    publish("..1")
    (machine.files / "a.yaml").symlink_to("..data/a.yaml")
    before = machine.start().maps()
    publish("..missing")
    machine.await_failing(1)
    machine.assert_unchanged(before)
    publish("..2")
    machine.await_maps("one")
    assert machine.maps()["one"]["data"] == {"version": "2"}


def retries_until_dependencies_exist(cleanup):
    machine = Machine(cleanup)
    machine.write("a.yaml", WIDGET, config("unaffected"))
    machine.start().await_event("ApplyFailed", "a.yaml", "Widget team/one")
    assert list(machine.maps()) == ["unaffected"]
    machine.api.call("POST", CRDS, yaml.safe_load(WIDGET_CRD))
    machine.await_event("ApplyFailed", 'namespaces "team" not found')
    hooks = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
    machine.api.call("POST", hooks, {"metadata": {"name": "down"}, "webhooks": [{
        "name": "down.example.com", "admissionReviewVersions": ["v1"], "sideEffects": "None",
        "clientConfig": {"url": f"https://127.0.0.1:{support.free_port()}"},
        "rules": [{"apiGroups": ["example.com"], "apiVersions": ["*"], "operations": ["*"],
                   "resources": ["*"]}]}]})
    machine.api.call("POST", "/api/v1/namespaces", {"metadata": {"name": "team"}})
    machine.await_event("ApplyFailed", "down.example.com")
    machine.api.call("DELETE", f"{hooks}/down")
    eventually(lambda: machine.exists(f"{WIDGETS}/one"), interval=0.2)
    machine.await_failing(0)


def keeps_data_and_objects_of_others(cleanup):
    machine = Machine(cleanup)
    labels = {"app": "db"}
    claims = "/api/v1/namespaces/default/persistentvolumeclaims"
    machine.write("a.yaml", WIDGET, WIDGET_CRD, document("Namespace", "team"),
                  document("Namespace", "unused"), document("Namespace", "stores"),
                  document("Service", "pruned", meta={"namespace": "unused"},
                           spec={"selector": labels, "ports": [{"port": 80}]}),
                  document("Namespace", "shared"),
                  document("Namespace", "default", meta={"labels": labels}),
                  document("PersistentVolumeClaim", "kept", spec=CLAIM,
                           meta={"namespace": "stores"}),
                  document("PersistentVolumeClaim", "scratch", spec=CLAIM,
                           meta={"annotations": {"skiff.dev/prune": "with-data"}}),
                  document("ConfigMap", "pinned",
                           meta={"annotations": {"skiff.dev/prune": "false"}}),
                  document("StatefulSet", "db", "apps/v1", spec={
                      "selector": {"matchLabels": labels},
                      "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Delete"},
                      "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": CLAIM}],
                      "template": {"metadata": {"labels": labels},
                                   "spec": {"containers": POD["containers"]}}}))
    machine.start()
    eventually(lambda: machine.exists(f"{WIDGETS}/one") and machine.exists(f"{claims}/data-db-0"))
    eventually(lambda: machine.api.get(f"{claims}/data-db-0")["metadata"].get("ownerReferences"))
    machine.api.call("POST", "/apis/example.com/v1/namespaces/default/widgets",
                     {"apiVersion": "example.com/v1", "kind": "Widget",
                      "metadata": {"name": "own"}})
    machine.api.call("POST", "/api/v1/namespaces/shared/secrets", {"metadata": {"name": "own"}})
    machine.write("b.yaml", document("ConfigMap", "inside", meta={"namespace": "team"}))
    (machine.files / "a.yaml").unlink()
    for name, why in {"PersistentVolumeClaim stores/kept": "its data",
                      "Namespace stores": "the claim kept", "StatefulSet db": "the claim data-db-0",
                      "Namespace team": "ConfigMap team/inside", "ConfigMap pinned": '"false"',
                      "Namespace default": "did not create it", "Namespace shared": "Secret own",
                      "CustomResourceDefinition widgets": "such as own"}.items():
        machine.await_event("NotPruned", name, why)
    for path in (f"{claims}/scratch", f"{WIDGETS}/one", "/api/v1/namespaces/unused"):
        eventually(lambda path=path: not machine.exists(path))
    for path in (f"{claims}/data-db-0", "/api/v1/namespaces/stores/persistentvolumeclaims/kept",
                 "/api/v1/namespaces/team", f"{CRDS}/widgets.example.com", f"{MAPS}/pinned"):
        assert machine.exists(path), path


def keeps_edits_across_restart_and_restore(cleanup):
    old, new = Machine(cleanup, "old"), Machine(cleanup, "new")
    job = "/apis/batch/v1/namespaces/default/jobs/once"
    secret = "/api/v1/namespaces/default/secrets/password"
    kept = (config("edited"), config("deleted"),
            document("Secret", "password", stringData={"word": "first"}),
            document("Job", "once", "batch/v1", spec={"template": {"spec": POD}}))
    old.write("a.yaml", *kept, config("changes"), config("leaves"))
    old.start().api.call("PATCH", f"{MAPS}/edited", {"data": {"first": "by hand"}})
    old.api.call("PATCH", secret, {"data": {"word": "bmV3"}})
    old.api.call("DELETE", f"{MAPS}/deleted")
    old.api.call("DELETE", f"{job}?propagationPolicy=Background")
    old.stop()
    old.start()
    assert old.exists(f"{MAPS}/deleted")
    old.skiff("snapshot", "save", old.directory / "snapshot")
    old.stop()

    new.write("a.yaml", *kept, config("changes", first="new"))
    new.skiff("snapshot", "restore", old.directory / "snapshot", "--name", new.name,
              "--peer-listen", new.peer)
    new.start().await_maps("edited", "deleted", "changes")
    assert new.maps()["edited"]["data"]["first"] == "by hand"
    assert new.maps()["changes"]["data"] == {"first": "new"}
    assert new.api.get(secret)["data"] == {"word": "bmV3"}
    assert not new.exists(job)


def members_hold_different_files(cleanup):
    first, second = Machine(cleanup, "first"), Machine(cleanup, "second")
    first.write("a.yaml", config("shared"), config("of-first"))
    second.write("a.yaml", config("shared"), config("of-second"))
    first.start().api.call("PATCH", f"{MAPS}/shared", {"data": {"first": "by hand"}})
    first.add_member(second)
    first.await_maps("shared", "of-first", "of-second")
    assert first.maps()["shared"]["data"]["first"] == "by hand"
    for machine in first, second:
        (machine.files / ".allow-empty").touch()
    (first.files / "a.yaml").unlink()
    first.await_maps("shared", "of-second")
    (second.files / "a.yaml").unlink()
    first.await_maps()


def first_declaration_wins(cleanup):
    machine = Machine(cleanup)
    machine.write("a.yaml", config("twice", file="a"), config("same"))
    machine.write("b.yaml", config("twice", file="b"), config("same"))
    machine.start().await_event("ApplyFailed", "b.yaml", "ConfigMap twice", "a.yaml")
    assert machine.maps()["twice"]["data"] == {"file": "a"}
    (machine.files / "a.yaml").unlink()
    eventually(lambda: machine.maps()["twice"]["data"], {"file": "b"}, interval=0.2)
    machine.await_failing(0)
    machine.assert_unchanged(machine.maps())


def imports_images(cleanup):
    machine = Machine(cleanup)
    write_archive(machine.files / "first.tar", bytes(1024), [(["first:v1"], {})])
    machine.start("--verbose")
    assert "first" in machine.skiff("image", "ls")
    write_archive(machine.directory / "second.tar", bytes(2048), [(["second:v1"], {})])
    whole = (machine.directory / "second.tar").read_bytes()
    (machine.files / "second.tar").write_bytes(whole[:1500])
    machine.await_event("ImportFailed", "second.tar")
    machine.await_failing(1)
    (machine.files / "second.tar").write_bytes(whole)
    machine.await_failing(0)
    machine.skiff("image", "prune")
    assert "second" in machine.skiff("image", "ls")
    machine.stop()
    subprocess.run([SKIFF, "image", "rm", "--data-dir", machine.data, "second:v1"], check=True,
                   stdout=subprocess.DEVNULL)
    machine.start("--verbose")
    assert "second" in machine.skiff("image", "ls")
    assert machine.log().count("first.tar: imported") == 1, machine.log()


CASES = [applies_prunes_and_moves, incomplete_files_delete_nothing,
         missing_directory_deletes_nothing, follows_swapped_links, retries_until_dependencies_exist,
         keeps_data_and_objects_of_others, keeps_edits_across_restart_and_restore,
         members_hold_different_files, first_declaration_wins, imports_images,
         directory_without_manifests_deletes_nothing, slow_clone_deletes_nothing,
         slow_checkout_deletes_nothing, slow_copy_deletes_nothing]


def run_case(case):
    with contextlib.ExitStack() as stack:
        case(stack.callback)


def run_cases(test, cases):
    with concurrent.futures.ThreadPoolExecutor(len(cases)) as pool:
        for case, result in [(case, pool.submit(run_case, case)) for case in cases]:
            with test.subTest(case.__name__):
                result.result()


class ManifestDirectoryTest(unittest.TestCase):
    def test_cases(self):
        run_cases(self, CASES)


if __name__ == "__main__":
    support.main()
