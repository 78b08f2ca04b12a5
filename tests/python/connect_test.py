"""skiff.connect against `skiff dev`, or against the cluster that SKIFF_TEST_KUBECONFIG names."""
import asyncio
import contextlib
import json
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

import skiff
import skiff.aio
import support
import yaml
from aio_cases import AsyncCases
from client_cases import ENDLESS, ClientCases, deployment
from simulated import SOON, config_map, pod
from support.dev_cluster import DevCluster


def setUpModule():
    global DIRECTORY, KUBECONFIG
    DIRECTORY = pathlib.Path(unittest.enterModuleContext(tempfile.TemporaryDirectory()))
    KUBECONFIG = (os.environ.get("SKIFF_TEST_KUBECONFIG")
                  or unittest.enterModuleContext(DevCluster(DIRECTORY)).kubeconfig)
    # The default locations must not lead to a cluster of whoever runs the tests.
    unittest.enterModuleContext(mock.patch.dict(os.environ, HOME=str(DIRECTORY)))
    for name in ("KUBECONFIG", "KUBERNETES_SERVICE_HOST"):
        os.environ.pop(name, None)


def kubeconfig(cluster=None, user=None, context=None):
    """Returns the text of the kubeconfig with some entries changed."""
    config = yaml.safe_load(pathlib.Path(KUBECONFIG).read_text())
    config["clusters"][0]["cluster"].update(cluster or {})
    config["contexts"][0]["context"].update(context or {})
    config["users"][0]["user"] = user or config["users"][0]["user"]
    return json.dumps(config)


def in_new_namespace():
    with skiff.connect(KUBECONFIG) as admin:
        name = admin.create({"apiVersion": "v1", "kind": "Namespace",
                             "metadata": {"generateName": "test-"}})["metadata"]["name"]
        admin.wait("serviceaccount", "default", "create", name, SOON)
    return kubeconfig(context={"namespace": name})


class BlockingTest(ClientCases, unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(skiff.connect(in_new_namespace()))

    def test_errors_have_the_embedded_classes(self):
        self.cluster.create(config_map("a"))
        for error, call in (
                (skiff.AlreadyExistsError, lambda: self.cluster.create(config_map("a"))),
                (skiff.NotFoundError, lambda: self.cluster.get("widgets", "a")),
                (skiff.NotFoundError, lambda: self.cluster.delete("widgets", "a")),
                (skiff.InvalidError, lambda: self.cluster.delete("cm", "")),
                (skiff.InvalidError, lambda: self.cluster.get("cm", "a/b")),
                (skiff.InvalidError, lambda: self.cluster.create("a: [")),
                (skiff.InvalidError, lambda: self.cluster.apply("a: 1")),
                (skiff.InvalidError, lambda: self.cluster.create({**config_map("b"), "x": 1})),
                (skiff.InvalidError, lambda: self.cluster.list("cm", labels="a b c"))):
            self.assertRaises(error, call)
        for _ in range(2):
            self.cluster.delete("ConfigMap", "a")
        self.cluster.wait("cm", "a", "delete", timeout=SOON)

    def test_a_forked_child_has_connections_of_its_own(self):
        self.cluster.create(config_map("parent"))
        if (child := os.fork()) == 0:
            with contextlib.suppress(Exception), self.cluster:
                self.cluster.create(config_map("child"))
            os._exit(0)
        os.waitpid(child, 0)
        self.assertEqual(self.cluster.get("cm", "child")["metadata"]["name"], "child")

    def test_exec(self):
        handle = self.cluster.run("x", annotations=ENDLESS)
        with contextlib.closing(handle.follow_logs()) as log:
            next(log)
        target = f"job/{handle.name}"
        self.assertEqual(self.cluster.exec(target, ["echo", "a b"]),
                         skiff.ExecResult(0, b"a b\n", b""))
        self.assertEqual(self.cluster.exec(target, "exit 3").exit_code, 3)
        with self.assertRaisesRegex(skiff.NotFoundError, "absent"):
            self.cluster.exec("absent", "true")
        with self.assertRaisesRegex(skiff.NotFoundError, "no container side"):
            self.cluster.exec(target, "true", container="side")
        handle.cancel(SOON)
        self.cluster.create({**pod("early"), "spec": {**pod("")["spec"], "schedulerName": "none"}})
        with self.assertRaisesRegex(skiff.ConflictError, "work .* is not running"):
            self.cluster.exec("early", "true")


class AsyncTest(AsyncCases, unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        self.cluster = await skiff.aio.connect(await asyncio.to_thread(in_new_namespace))
        self.addAsyncCleanup(self.cluster.close)

    async def test_exec(self):
        await self.cluster.create(pod("shell"))
        await self.cluster.wait("pod", "shell", "condition=Ready", timeout=SOON)
        self.assertEqual((await self.cluster.exec("shell", "echo hi")).stdout, b"hi\n")


class ConfigurationTest(unittest.TestCase):
    def namespace_of(self, *arguments):
        with skiff.connect(*arguments) as cluster:
            return cluster.namespace

    def test_default_locations(self):
        with self.assertRaisesRegex(skiff.NotFoundError, "skiff dev"):
            skiff.connect()
        home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (home / ".kube").mkdir()
        with mock.patch.dict(os.environ, HOME=str(home)):
            for name in ("skiff", "config"):
                (home / ".kube" / name).write_text(kubeconfig(context={"namespace": name}))
                self.assertEqual(self.namespace_of(), name)
            os.environ["KUBECONFIG"] = f"{home}/absent:{home}/.kube/skiff:{home}/.kube/config"
            self.assertEqual(self.namespace_of(), "skiff")

    def test_in_cluster_configuration_uses_the_service_account(self):
        account = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        with skiff.connect(in_new_namespace()) as admin:
            token = admin.request(
                "POST", f"/api/v1/namespaces/{admin.namespace}/serviceaccounts/default/token",
                {"apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest",
                 "spec": {}}).json()["status"]["token"]
            admin.wait("cm", "kube-root-ca.crt", "create", timeout=SOON)
            (account / "ca.crt").write_text(admin.get("cm", "kube-root-ca.crt")["data"]["ca.crt"])
        (account / "token").write_text(token)
        (account / "namespace").write_text(admin.namespace)
        in_pod = """set -e; mount -t tmpfs none /var/run; mkdir -p /var/run/secrets/kubernetes.io
            cp -r "$1" /var/run/secrets/kubernetes.io/serviceaccount; exec "$0" -c "$2" """
        program = "import skiff; c = skiff.connect(); print(c.namespace); c.run('x')"
        done = subprocess.run(
            ["unshare", "--mount", "sh", "-c", in_pod, sys.executable, account, program],
            env={**os.environ, "KUBERNETES_SERVICE_HOST": "127.0.0.1",
                 "KUBERNETES_SERVICE_PORT": admin.url.rpartition(":")[2]},
            capture_output=True, text=True, check=False)
        self.assertEqual(done.stdout, admin.namespace + "\n", done.stderr)
        self.assertRegex(done.stderr,
                         f"ForbiddenError.*serviceaccount:{admin.namespace}:default.*jobs")

    def test_bad_configurations_are_reported(self):
        closed = self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        nobody = f"https://127.0.0.1:{closed.getsockname()[1]}"
        for error, pattern, argument in (
                (skiff.NotFoundError, "no kubeconfig at", DIRECTORY / "absent"),
                (skiff.InvalidError, "not valid YAML", "a: [\n"),
                (skiff.InvalidError, "not usable", "a: 1\n"),
                (skiff.UnavailableError, nobody, kubeconfig({"server": nobody})),
                (skiff.UnavailableError, "certificate", kubeconfig({"tls-server-name": "other"})),
                (skiff.UnsupportedError, "as-user-extra",
                 kubeconfig(user={"as": "jane", "as-user-extra": {"a": ["b"]}})),
                (skiff.ForbiddenError, "Unauthorized", kubeconfig(user={"token": "wrong"}))):
            with self.assertRaisesRegex(error, pattern):
                skiff.connect(argument)
        with self.assertRaisesRegex(skiff.InvalidError, "absent"):
            skiff.connect(KUBECONFIG, context="absent")


class EmbeddedServerTest(unittest.TestCase):
    def test_conditions_mean_the_same(self):
        def outcome(client, condition):
            try:
                return client.wait("deploy", "web", condition, timeout=0)
            except skiff.SkiffError as error:
                return type(error)

        with (skiff.Cluster(runtime="fake", listen="127.0.0.1:0") as embedded,
              skiff.connect(embedded.kubeconfig) as remote):
            embedded.apply(deployment("web"))
            embedded.settle()
            paths = ("{.spec.replicas}=1", "{.spec.replicas}=2", ".spec.replicas='1'", "{.none}",
                     '{.status.conditions[?(@.type=="Available")].status}=True', "{}", "{.spec",
                     "{.spec.template.spec.containers[0].name}=web", "{.status.conditions[*]}",
                     "{.status.conditions[9]}", "{$.spec['replicas']}",
                     r"{.spec.template.metadata.annotations.fake\.skiff\.dev/output}=started")
            for condition in ("create", "delete", "ready", "condition=", "condition=available",
                              "condition=Available=False", "condition=Other",
                              *(f"jsonpath={path}" for path in paths)):
                self.assertEqual(outcome(remote, condition), outcome(embedded, condition),
                                 condition)
            self.assertEqual(embedded.exec("deploy/web", "echo hi").stdout, b"hi\n")

    def test_exec_needs_no_listener(self):
        with skiff.Cluster(runtime="fake") as cluster:
            cluster.create(pod("shell"))
            cluster.wait("pod", "shell", "condition=Ready", timeout=SOON)
            self.assertEqual(cluster.exec("shell", "echo hi"), skiff.ExecResult(0, b"hi\n", b""))
            self.assertEqual(cluster.exec("shell", "exit 3").exit_code, 3)


if __name__ == "__main__":
    support.main()
