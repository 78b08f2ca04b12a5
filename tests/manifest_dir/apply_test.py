"""Which documents the manifest directory accepts, and when it replaces a Job."""

import json
import pathlib
import signal
import unittest

import support
import yaml
from manifest_dir.directory_test import (
    CLAIM,
    CRDS,
    MAPS,
    WIDGET_CRD,
    Machine,
    config,
    document,
    run_cases,
)
from support import eventually
from support.machines import PODS

DATA = pathlib.Path(__file__).resolve().parent / "data"
JOBS = "/apis/batch/v1/namespaces/default/jobs"
LARGE = "x" * 300_000


def job(image, meta=None, **spec):
    pod = {"restartPolicy": "Never", "containers": [{"name": "main", "image": image}]}
    return document("Job", "migrate", "batch/v1", meta, spec={"template": {"spec": pod}, **spec})


def job_uid(machine):
    return machine.api.ask("GET", f"{JOBS}/migrate")[1]["metadata"].get("uid")


def await_new_job(machine, old):
    eventually(lambda: job_uid(machine) not in (None, old), interval=0.2)
    return job_uid(machine)


def await_finished(machine):
    eventually(lambda: machine.api.get(f"{JOBS}/migrate")["status"].get("completionTime"))


def objects_grow_and_shrink(cleanup):
    machine = Machine(cleanup)
    machine.write("a.yaml", config("one", first="1"))
    # The calls of a host program have this field manager.
    machine.start().api.call("PATCH", f"{MAPS}/one?fieldManager=skiff",
                             {"data": {"own": "by hand"}})
    for data in {"second": LARGE}, {"third": LARGE}, {"fourth": "4"}, {"fifth": "5"}:
        machine.write("a.yaml", config("one", **data))
        eventually(lambda: set(machine.maps()["one"]["data"]), {"own", *data}, interval=0.2)
        assert machine.maps()["one"]["metadata"]["annotations"] == {"skiff.dev/prune": "true"}


def defaults_leave_with_their_fields(cleanup):
    machine = Machine(cleanup)
    path = "/apis/apps/v1/namespaces/default/deployments/web"

    def write(**container):
        labels = {"app": "web"}
        machine.write("a.yaml", document("Deployment", "web", "apps/v1", spec={
            "selector": {"matchLabels": labels}, "template": {
                "metadata": {"labels": labels},
                "spec": {"containers": [{"name": "main", "image": "app", **container}]}}}))

    write(livenessProbe={"httpGet": {"port": 80}})
    machine.start().api.call("PATCH", f"{path}?fieldManager=skiff", {"spec": {"replicas": 0}})
    write(args=[LARGE])
    eventually(lambda: "livenessProbe" not in str(machine.api.get(path)["spec"]), interval=0.2)
    assert machine.api.get(path)["spec"]["replicas"] == 0


def large_objects_are_applied_and_pruned(cleanup):
    machine = Machine(cleanup)
    crd = yaml.safe_load(WIDGET_CRD)
    crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"].update(
        description=LARGE, properties={"text": {"type": "string"}, "old": {"type": "string"}})
    widget = document("Widget", "one", "example.com/v1", text=LARGE)
    machine.write("crd.json", json.dumps(crd))
    machine.write("a.yaml", config("large", text=LARGE), widget)
    machine.write("c.yaml", document("Widget", "grows", "example.com/v1", old="small"))
    machine.write("b.yaml", config("stays"))
    machine.start()
    eventually(lambda: machine.exists("/apis/example.com/v1/namespaces/default/widgets/one"))
    grows = "/apis/example.com/v1/namespaces/default/widgets/grows"
    eventually(lambda: machine.exists(grows))
    machine.write("c.yaml", document("Widget", "grows", "example.com/v1", text=LARGE))
    eventually(lambda: machine.api.get(grows).keys() & {"old", "text"}, {"text"}, interval=0.2)
    machine.write("a.yaml", config("large", text=LARGE)[:-100])
    machine.await_event("ReadFailed", "cut off")
    assert machine.maps()["large"]["data"]["text"] == LARGE
    for name in "crd.json", "a.yaml", "c.yaml":
        (machine.files / name).unlink()
    machine.await_maps("stays")
    eventually(lambda: not machine.exists(f"{CRDS}/widgets.example.com"))


def exported_objects_are_applied(cleanup):
    machine = Machine(cleanup)
    meta = {"resourceVersion": "12345", "uid": "0c7f3c52-6c0d-4a55-9d39-5a1d0e4b7f10",
            "creationTimestamp": "2024-01-01T00:00:00Z", "annotations": None,
            "managedFields": [{"manager": "kubectl", "operation": "Update"}]}
    machine.start()
    for data in {"first": "1"}, {"second": "2"}, {"third": LARGE}:
        machine.write("a.yaml", document("ConfigMap", "one", meta=meta, data=data))
        eventually(lambda: [list(one["data"]) for one in machine.maps().values()], [list(data)],
                   interval=0.2)


def ports_may_share_a_number(cleanup):
    machine = Machine(cleanup).start()

    def protocols():
        service = machine.api.ask("GET", "/api/v1/namespaces/default/services/dns")[1]
        return [port["protocol"] for port in service.get("spec", {}).get("ports", [])]

    for wanted in ["TCP"], ["TCP", "UDP"], ["UDP"]:
        ports = [{"name": one.lower(), "port": 53, "protocol": one} for one in wanted]
        machine.write("a.yaml", document("Service", "dns", spec={"ports": ports}))
        eventually(protocols, wanted, interval=0.2)


def finished_job_runs_again_only_after_a_change(cleanup):
    machine = Machine(cleanup, command="dev")
    machine.write("a.yaml", job("app:1"))
    await_finished(machine.start("--auto-complete"))
    first = job_uid(machine)
    machine.write("a.yaml", yaml.safe_dump(yaml.safe_load(job("app:1"))), config("reordered"))
    machine.await_maps("reordered")
    for text, error in (job(""), "Required value"), (job("app:2", typo=1), "unknown field"):
        machine.write("a.yaml", text)
        machine.await_event("ApplyFailed", error)
        assert job_uid(machine) == first
    machine.write("a.yaml", job("app:2"))
    second = await_new_job(machine, first)
    await_finished(machine)
    assert "replacing Job migrate" in machine.log()
    machine.write("a.yaml", job("app:2", backoffLimit=9))
    await_new_job(machine, second)


def running_job_ends_before_its_successor_starts(cleanup):
    machine = Machine(cleanup, command="dev")
    machine.write("a.yaml", job("app:1"))
    machine.start()
    eventually(lambda: machine.api.get(PODS)["items"])
    first = job_uid(machine)
    machine.write("a.yaml", job("app:1", backoffLimit=9))
    eventually(lambda: machine.api.get(f"{JOBS}/migrate")["spec"]["backoffLimit"], 9)
    pod = f"{PODS}/{machine.api.get(PODS)['items'][0]['metadata']['name']}"
    machine.api.call("PATCH", pod, {"metadata": {"finalizers": ["example.com/slow"]}})
    machine.write("a.yaml", job("app:2"))
    machine.await_event("ApplyFailed", "previous Job")
    machine.stop(signal.SIGKILL)
    assert job_uid(machine.start()) == first
    machine.api.call("PATCH", pod, {"metadata": {"finalizers": None}})
    await_new_job(machine, first)
    machine.await_failing(0)


def jobs_of_others_and_owners_of_claims_stay(cleanup):
    machine = Machine(cleanup).start()
    own = job("app:1", {"annotations": {"skiff.dev/prune": "false"}})
    uid = machine.api.call("POST", JOBS, yaml.safe_load(own))["metadata"]["uid"]
    machine.write("a.yaml", job("app:2"))
    machine.await_event("ApplyFailed", "spec.template")
    owner = {"apiVersion": "batch/v1", "kind": "Job", "name": "migrate", "uid": uid}
    machine.api.call("POST", "/api/v1/namespaces/default/persistentvolumeclaims",
                     {"metadata": {"name": "results", "ownerReferences": [owner]}, "spec": CLAIM})
    machine.api.call("PATCH", f"{JOBS}/migrate",
                     {"metadata": {"annotations": {"skiff.dev/prune": "true"}}})
    machine.await_event("ApplyFailed", "the claim results")
    assert job_uid(machine) == uid


def servers_replace_a_job_once(cleanup):
    first, second = Machine(cleanup, "first"), Machine(cleanup, "second")
    first.write("a.yaml", job("app:2"))
    second.write("a.yaml", job("app:1"))
    uid = job_uid(first.start())
    first.add_member(second)
    first.await_event("ApplyFailed", "spec.template")
    second.write("a.yaml", job("app:2"))
    second.await_failing(0)
    assert job_uid(first) == uid
    first.write("a.yaml", job("app:3"))
    uid = await_new_job(first, uid)
    second.write("a.yaml", job("app:3"), document("Job", "next", "batch/v1",
                                                  spec=yaml.safe_load(job("app"))["spec"]))
    eventually(lambda: first.exists(f"{JOBS}/next"), interval=0.2)
    assert job_uid(first) == uid


def records_of_an_earlier_release_are_honoured(cleanup):
    machine = Machine(cleanup).start()
    for one in json.loads((DATA / "2dbcdbce.json").read_text()):
        machine.api.call("POST", f"/api/v1/namespaces/{one['metadata']['namespace']}/configmaps",
                         one)
    machine.stop()
    expired = (DATA / "jobs.yaml").read_text().split("---\n")[0]
    machine.write("jobs.yaml", expired)
    machine.start().await_maps()
    assert machine.api.get(JOBS)["items"] == []


class ApplyTest(unittest.TestCase):
    def test_cases(self):
        run_cases(self, [
            objects_grow_and_shrink, large_objects_are_applied_and_pruned,
            exported_objects_are_applied, ports_may_share_a_number,
            finished_job_runs_again_only_after_a_change,
            running_job_ends_before_its_successor_starts, jobs_of_others_and_owners_of_claims_stay,
            defaults_leave_with_their_fields, servers_replace_a_job_once,
            records_of_an_earlier_release_are_honoured])


if __name__ == "__main__":
    support.main()
