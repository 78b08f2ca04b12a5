"""Kubernetes' Python client against `skiff dev`: typed objects, watches, streams, the dynamic
client, custom resources, leader election.

    python3 python_client_test.py                    the client that is installed, as Debian has it
    python3 python_client_test.py --newest DIR       the newest one of PyPI, installed in DIR once
    python3 python_client_test.py --newest DIR --fetch      only installs it
    python3 python_client_test.py [--newest DIR] Streams.test_ports      this test
"""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

from support import skip
from support.dev_cluster import DevCluster

PATIENCE_S = 60
MERGE = "application/merge-patch+json"
JSON = "application/json-patch+json"


def run_with_newest(directory, arguments):
    """Goes on as the Python of a virtual environment that has it, made once; skips where there is
    no way to PyPI."""
    python = os.path.join(directory, "bin", "python")
    done = pathlib.Path(directory, "done")
    if not done.exists():
        for command in ([sys.executable, "-m", "venv", "--clear", directory],
                        [python, "-m", "pip", "install", "--quiet", "kubernetes"]):
            said = subprocess.run(command, capture_output=True, text=True, check=False)
            if said.returncode != 0:
                skip(f"cannot install the newest Python client: {' '.join(command)}: "
                     f"{(said.stdout + said.stderr).strip()[-300:]}")
        done.touch()
    if arguments == ["--fetch"]:
        sys.exit(0)
    os.execv(python, [python, "-B", __file__, *arguments])


if sys.argv[1:2] == ["--newest"]:
    run_with_newest(os.path.abspath(sys.argv[2]), sys.argv[3:])

try:
    import kubernetes
    from kubernetes import client, dynamic, stream, utils, watch
    from kubernetes.leaderelection import electionconfig, leaderelection
    from kubernetes.leaderelection.resourcelock.configmaplock import ConfigMapLock
except ImportError as missing:
    skip(f"needs python3-kubernetes: {missing}")


def pod_spec(**more):
    return client.V1PodSpec(containers=[client.V1Container(name="main", image="busybox")], **more)


def config_map(name, **data):
    return client.V1ConfigMap(metadata=client.V1ObjectMeta(name=name), data=data)


def await_object(listing, name, condition, namespace="default"):
    """The object of that name, once it is so."""
    for event in watch.Watch().stream(listing, namespace, field_selector=f"metadata.name={name}",
                                      timeout_seconds=PATIENCE_S):
        if event["type"] != "BOOKMARK" and condition(event["object"]):
            return event["object"]
    raise AssertionError(f"{name}: it never came to that")


class Typed(unittest.TestCase):
    def setUp(self):
        self.core = client.CoreV1Api()
        self.apps = client.AppsV1Api()

    def test_create_read_replace_delete(self):
        made = self.core.create_namespaced_config_map("default", config_map("crud", a="1"))
        self.assertTrue(made.metadata.uid)
        made.data["b"] = "2"
        changed = self.core.replace_namespaced_config_map("crud", "default", made)
        self.assertEqual(changed.data, {"a": "1", "b": "2"})
        with self.assertRaises(client.ApiException) as conflict:
            self.core.replace_namespaced_config_map("crud", "default", made)
        self.assertEqual((conflict.exception.status, conflict.exception.reason), (409, "Conflict"))
        deleted = self.core.delete_namespaced_config_map("crud", "default")
        if not isinstance(deleted, dict):  # Newer clients do not make a V1Status of it.
            deleted = deleted.to_dict()
        self.assertEqual((deleted["status"], deleted["details"]["name"]), ("Success", "crud"))
        with self.assertRaises(client.ApiException) as gone:
            self.core.read_namespaced_config_map("crud", "default")
        self.assertEqual(gone.exception.status, 404)

    def test_an_error_tells_its_causes(self):
        with self.assertRaises(client.ApiException) as wrong:
            self.core.create_namespaced_config_map("default", config_map("No_Name"), dry_run="Some")
        body = json.loads(wrong.exception.body)
        self.assertEqual((wrong.exception.status, body["reason"]), (422, "Invalid"))
        self.assertEqual([cause["field"] for cause in body["details"]["causes"]], ["dryRun"])

    def test_some_deletions_answer_with_the_object(self):
        account = client.V1ServiceAccount(metadata=client.V1ObjectMeta(name="gone"))
        self.core.create_namespaced_service_account("default", account)
        deleted = self.core.delete_namespaced_service_account("gone", "default")
        self.assertEqual((deleted.kind, deleted.metadata.name), ("ServiceAccount", "gone"))

    def test_patches(self):
        self.core.create_namespaced_config_map("default", config_map("patched", a="1"))
        merged = self.core.patch_namespaced_config_map("patched", "default", {"data": {"b": "2"}})
        self.assertEqual(merged.data, {"a": "1", "b": "2"})
        by_json = self.core.patch_namespaced_config_map(
            "patched", "default", [{"op": "remove", "path": "/data/a"}])
        self.assertEqual(by_json.data, {"b": "2"})

    def test_a_deployment_runs_and_is_scaled(self):
        labels = {"app": "web"}
        template = client.V1PodTemplateSpec(metadata=client.V1ObjectMeta(labels=labels),
                                            spec=pod_spec())
        spec = client.V1DeploymentSpec(replicas=1, template=template,
                                       selector=client.V1LabelSelector(match_labels=labels))
        self.apps.create_namespaced_deployment("default", client.V1Deployment(
            metadata=client.V1ObjectMeta(name="web"), spec=spec))
        listing = self.apps.list_namespaced_deployment
        await_object(listing, "web", lambda web: web.status.ready_replicas == 1)
        scale = self.apps.read_namespaced_deployment_scale("web", "default")
        scale.spec.replicas = 2
        self.apps.replace_namespaced_deployment_scale("web", "default", scale)
        await_object(listing, "web", lambda web: web.status.ready_replicas == 2)
        pods = self.core.list_namespaced_pod("default", label_selector="app=web").items
        self.assertEqual({pod.status.phase for pod in pods}, {"Running"})
        nodes = {node.metadata.name for node in self.core.list_node().items}
        self.assertIn(pods[0].spec.node_name, nodes)

    def test_a_job_runs_and_its_log_is_read(self):
        batch = client.BatchV1Api()
        annotations = {"fake.skiff.dev/run-seconds": "0.1", "fake.skiff.dev/output": "one\ntwo"}
        template = client.V1PodTemplateSpec(metadata=client.V1ObjectMeta(annotations=annotations),
                                            spec=pod_spec(restart_policy="Never"))
        batch.create_namespaced_job("default", client.V1Job(
            metadata=client.V1ObjectMeta(name="count"), spec=client.V1JobSpec(template=template)))
        job = await_object(batch.list_namespaced_job, "count",
                           lambda job: job.status.succeeded == 1)
        self.assertTrue(job.status.completion_time)
        pod, = self.core.list_namespaced_pod("default", label_selector="job-name=count").items
        log = self.core.read_namespaced_pod_log(pod.metadata.name, "default")
        self.assertEqual(log, "one\ntwo\n")
        followed = watch.Watch().stream(self.core.read_namespaced_pod_log, name=pod.metadata.name,
                                        namespace="default")
        self.assertEqual([next(followed), next(followed)], ["one", "two"])
        batch.delete_namespaced_job("count", "default", propagation_policy="Foreground")

    def test_a_watch_tells_every_change_in_order(self):
        begin = self.core.list_namespaced_config_map("default").metadata.resource_version
        self.core.create_namespaced_config_map("default", config_map("watched", a="1"))
        self.core.patch_namespaced_config_map("watched", "default", {"data": {"a": "2"}})
        self.core.delete_namespaced_config_map("watched", "default")
        seen = []
        watcher = watch.Watch()
        for event in watcher.stream(self.core.list_namespaced_config_map, "default",
                                    field_selector="metadata.name=watched",
                                    resource_version=begin, timeout_seconds=PATIENCE_S):
            seen.append((event["type"], event["object"].data["a"]))
            if len(seen) == 3:
                watcher.stop()
        self.assertEqual(seen, [("ADDED", "1"), ("MODIFIED", "2"), ("DELETED", "2")])

    def test_pages_join_to_the_whole_list(self):
        for number in range(5):
            self.core.create_namespaced_config_map("kube-public", config_map(f"page-{number}"))
        whole = self.core.list_namespaced_config_map("kube-public")
        names, page = [], None
        while page is None or page.metadata._continue:
            more = {} if page is None else {"_continue": page.metadata._continue}
            page = self.core.list_namespaced_config_map("kube-public", limit=2, **more)
            names += [item.metadata.name for item in page.items]
        self.assertEqual(names, [item.metadata.name for item in whole.items])
        self.core.delete_collection_namespaced_config_map("kube-public")
        secrets = self.core.list_namespaced_secret("kube-public", watch=False).items
        self.assertEqual(secrets, [])

    def test_a_manifest_of_several_documents(self):
        with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
            file.write("apiVersion: v1\nkind: Secret\nmetadata: {name: s}\nstringData: {a: b}\n"
                       "---\napiVersion: batch/v1\nkind: Job\nmetadata: {name: j}\nspec:\n"
                       "  template:\n    spec: {restartPolicy: Never, "
                       "containers: [{name: a, image: b}]}\n")
            file.flush()
            utils.create_from_yaml(client.ApiClient(), file.name)
        self.assertEqual(self.core.read_namespaced_secret("s", "default").data, {"a": "Yg=="})
        job = client.BatchV1Api().read_namespaced_job("j", "default")
        self.assertEqual(job.spec.completions, 1)


class Streams(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.core = client.CoreV1Api()
        cls.core.create_namespaced_pod("default", client.V1Pod(
            metadata=client.V1ObjectMeta(name="shell"), spec=pod_spec()))
        await_object(cls.core.list_namespaced_pod, "shell",
                     lambda pod: pod.status.phase == "Running")

    def run_in_pod(self, *command, **how):
        return stream.stream(self.core.connect_get_namespaced_pod_exec, "shell", "default",
                             command=list(command), stdout=True, stderr=True, **how)

    def test_what_a_command_says_and_ends_with(self):
        self.assertEqual(self.run_in_pod("echo", "hello"), "hello\n")
        ended = self.run_in_pod("exit", "3", _preload_content=False)
        ended.run_forever(timeout=PATIENCE_S)
        self.assertEqual(ended.returncode, 3)

    def test_a_command_gets_its_input(self):
        cat = self.run_in_pod("cat", stdin=True, _preload_content=False)
        for line in ("one", "two"):
            cat.write_stdin(f"{line}\n")
            self.assertEqual(cat.readline_stdout(timeout=PATIENCE_S), line)
        cat.close()

    def test_ports(self):
        ports = stream.portforward(self.core.connect_get_namespaced_pod_portforward, "shell",
                                   "default", ports="80,81")
        for port in (81, 80):
            socket = ports.socket(port)
            socket.settimeout(PATIENCE_S)
            socket.sendall(b"hello")
            self.assertEqual(socket.recv(5), b"hello")
        ports.close()


class Dynamic(unittest.TestCase):
    def setUp(self):
        self.dynamic = dynamic.DynamicClient(client.ApiClient())

    def test_what_discovery_finds_can_be_used(self):
        maps = self.dynamic.resources.get(api_version="v1", kind="ConfigMap")
        body = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "dynamic"}}
        place = {"name": "dynamic", "namespace": "default"}
        maps.create(body=body, namespace="default")
        maps.patch(body={"data": {"x": "1", "y": "1"}}, content_type=MERGE, **place)
        maps.patch(body={"data": {"x": None}}, **place)
        test = {"op": "test", "path": "/data/y", "value": "1"}
        maps.patch(body=[test], content_type=JSON, **place)
        self.assertEqual(maps.get(**place).to_dict()["data"], {"y": "1"})
        maps.delete(**place)
        with self.assertRaises(dynamic.exceptions.NotFoundError):
            maps.get(**place)
        for kind in ("Deployment", "Lease", "Ingress", "ClusterRole"):
            self.assertTrue(self.dynamic.resources.get(kind=kind).name)

    def test_who_applies_owns(self):
        maps = self.dynamic.resources.get(api_version="v1", kind="ConfigMap")

        def apply(value, **how):
            body = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "applied"},
                    "data": {"x": value}}
            how.update(name="applied", namespace="default")
            try:
                return maps.server_side_apply(body=body, **how).data.x
            except dynamic.exceptions.DynamicApiError as error:
                if error.status != 0:
                    raise
            # No request was sent: Debian's client needs the body of an apply as text.
            return maps.server_side_apply(body=json.dumps(body), **how).data.x

        self.assertEqual(apply("1", field_manager="anna"), "1")
        with self.assertRaises(dynamic.exceptions.ConflictError) as conflict:
            apply("2", field_manager="bert")
        self.assertIn("anna", str(conflict.exception))
        self.assertEqual(apply("2", field_manager="bert", force_conflicts=True), "2")

    def test_custom_resources(self):
        schema = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
        names = {"plural": "boats", "singular": "boat", "kind": "Boat"}
        crds = self.dynamic.resources.get(api_version="apiextensions.k8s.io/v1",
                                          kind="CustomResourceDefinition")
        crds.create(body={
            "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
            "metadata": {"name": "boats.example.com"},
            "spec": {"group": "example.com", "scope": "Namespaced", "names": names, "versions": [
                {"name": "v1", "served": True, "storage": True,
                 "schema": {"openAPIV3Schema": schema}}]}})
        for event in crds.watch(field_selector="metadata.name=boats.example.com",
                                timeout=PATIENCE_S):
            conditions = event["raw_object"].get("status", {}).get("conditions") or []
            if any(one["type"] == "Established" and one["status"] == "True" for one in conditions):
                break
        place = ("example.com", "v1", "default", "boats")
        custom = client.CustomObjectsApi()
        custom.create_namespaced_custom_object(*place, {
            "apiVersion": "example.com/v1", "kind": "Boat", "metadata": {"name": "b"}, "sails": 1})
        changed = custom.patch_namespaced_custom_object(*place, "b", {"sails": 2})
        self.assertEqual(changed["sails"], 2)
        boats = self.dynamic.resources.get(api_version="example.com/v1", kind="Boat")
        self.assertEqual([boat.sails for boat in boats.get(namespace="default").items], [2])
        custom.delete_namespaced_custom_object(*place, "b")
        self.assertEqual(custom.list_namespaced_custom_object(*place)["items"], [])


class Election(unittest.TestCase):
    def test_one_of_two_leads(self):
        def candidate(name):
            config = electionconfig.Config(
                ConfigMapLock("election", "default", name), lease_duration=17, renew_deadline=15,
                retry_period=5, onstarted_leading=lambda: None, onstopped_leading=None)
            return leaderelection.LeaderElection(config)

        anna, bert = candidate("anna"), candidate("bert")
        self.assertTrue(anna.try_acquire_or_renew())
        self.assertFalse(bert.try_acquire_or_renew())
        self.assertTrue(anna.try_acquire_or_renew())
        client.CoreV1Api().delete_namespaced_config_map("election", "default")
        self.assertTrue(bert.try_acquire_or_renew())
        self.assertFalse(anna.try_acquire_or_renew())


if __name__ == "__main__":
    print(f"kubernetes {kubernetes.__version__} of {os.path.dirname(kubernetes.__path__[0])}")
    with tempfile.TemporaryDirectory(prefix="skiff-python-client-") as place_of_cluster:
        with DevCluster(place_of_cluster) as cluster:
            kubernetes.config.load_kube_config(cluster.kubeconfig)
            result = unittest.main(exit=False, warnings="ignore").result
    sys.exit(not result.wasSuccessful())
