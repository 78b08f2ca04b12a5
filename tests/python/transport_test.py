"""What a connection does about broken connections, throttling, credentials, proxies and rights."""
import asyncio
import base64
import concurrent.futures
import json
import os
import pathlib
import sys
import threading
import time
import unittest
from unittest import mock

import skiff
import skiff.aio
import support
import yaml
from client_cases import ENDLESS
from simulated import SOON, config_map
from support import eventually
from support.api_proxy import ApiProxy, failure, kubeconfig_for

RBAC = "rbac.authorization.k8s.io"
PLUGIN = """
import json, pathlib, sys
answers = pathlib.Path(sys.argv[1])
first, *rest = json.loads(answers.read_text())
answers.write_text(json.dumps(rest))
print(json.dumps({"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential",
                  "status": first}))
"""


def answers(part, *responses):
    """Answers the first requests whose heads contain `part`."""
    left = list(responses)
    return lambda head: left.pop(0) if part in head and left else None


class FaultTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(skiff.Cluster(runtime="fake", listen="http://127.0.0.1:0"))
        self.proxy = self.enterContext(ApiProxy(self.cluster.url))
        self.remote = self.enterContext(skiff.connect(self.proxy.kubeconfig))

    def test_a_watch_resumes_and_relists(self):
        def taken(count):
            return [(event.type, event.object["metadata"]["name"])
                    for event in (watch.next(SOON) for _ in range(count))]

        for name in "ac":
            self.cluster.create(config_map(name))
        with self.remote.watch("cm", "default", fields="metadata.name!=kube-root-ca.crt") as watch:
            self.assertEqual(taken(2), [("ADDED", "a"), ("ADDED", "c")])
            self.proxy.answer = answers("watch=true", failure(503, "ServiceUnavailable"))
            self.proxy.break_connections()
            self.cluster.create(config_map("brief"))
            self.cluster.delete("cm", "brief")
            self.cluster.create(config_map("b", big="x" * 300000))
            self.assertEqual(taken(3), [("ADDED", "brief"), ("DELETED", "brief"), ("ADDED", "b")])

            self.proxy.answer = lambda head: failure(503, "ServiceUnavailable")
            self.proxy.break_connections()
            self.cluster.delete("cm", "a")
            self.cluster.patch("cm", "b", {"data": None})
            self.cluster.delete("cm", "c")
            self.cluster.create(config_map("c"))
            self.proxy.answer = answers("watch=true", failure(410, "Expired"))
            self.assertEqual(taken(4), [("MODIFIED", "b"), ("DELETED", "c"), ("ADDED", "c"),
                                        ("DELETED", "a")])
            threading.Timer(0.05, watch.close).start()
            self.assertEqual(list(watch), [])

    def test_a_wait_survives_a_broken_connection(self):
        async def wait_and_cancel():
            async with skiff.aio.connect(self.proxy.kubeconfig) as remote:
                job = await remote.run("x", annotations=ENDLESS)
                waiting = asyncio.create_task(job.wait(SOON))
                while not any("watch=true" in head for head in self.proxy.heads):
                    await asyncio.sleep(0.01)
                self.proxy.break_connections()
                await asyncio.to_thread(self.cluster.job(job.name).cancel, SOON)
                return await waiting

        self.assertEqual(asyncio.run(wait_and_cancel()).reason, "Cancelled")

    def test_following_a_log_waits_out_an_outage_before_the_start(self):
        def fail_once_watching(head):
            watching = any("watch=true" in each for each in self.proxy.heads)
            if watching and "/pods/late " in head and not self.cluster.list("pods", labels="go"):
                self.cluster.patch("pod", "late", {"metadata": {"labels": {"go": "1"}},
                                                   "spec": {"schedulingGates": None}})
                return failure(503, "ServiceUnavailable")
            return None

        self.cluster.create({"apiVersion": "v1", "kind": "Pod",
                             "metadata": {"name": "late", "annotations": ENDLESS},
                             "spec": {"schedulingGates": [{"name": "wait"}],
                                      "containers": [{"name": "main", "image": "x"}]}})
        self.proxy.answer = fail_once_watching
        self.assertEqual(next(self.remote.follow_logs("late")), b"started\n")

    def test_a_throttled_request_is_repeated(self):
        self.proxy.answer = answers("/namespaces/default ", failure(429, "TooManyRequests"))
        self.assertEqual(self.remote.get("ns", "default")["metadata"]["name"], "default")

    def test_http_statuses_have_their_classes(self):
        for code, error in ((410, skiff.ExpiredError), (500, skiff.InternalError),
                            (504, skiff.UnavailableError), (507, skiff.ExhaustedError)):
            self.proxy.answer = lambda head, code=code: failure(code, "Why")
            with self.assertRaises(error) as caught:
                self.remote.get("pod", "a")
            self.assertEqual((caught.exception.status["code"], caught.exception.reason),
                             (code, "Why"))

    def test_closing_ends_an_exec_that_is_still_opening(self):
        def stall(head):
            if "/exec?" in head:
                threading.Thread(target=self.remote.close).start()
                ended.wait()

        job, ended = self.remote.run("x", annotations=ENDLESS), threading.Event()
        self.addCleanup(ended.set)
        next(job.follow_logs())
        self.proxy.answer = stall
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            opening = pool.submit(self.remote.exec, f"job/{job.name}", "true")
            with self.assertRaisesRegex(skiff.UnavailableError, "closed"):
                opening.result(45)  # The handshake's own timeout gives the same error after 60.

    def test_a_log_pauses_for_its_reader(self):
        pieces, sent = 100, []
        self.proxy.answer = lambda head: (200, "x" * (pieces << 20)) if "/log?" in head else None
        self.proxy.on_answered = lambda: sent.append(received)
        received = 0
        with self.remote.open_logs("any") as log:
            while piece := log.next(SOON):
                received += len(piece)
                if received == len(piece):
                    time.sleep(1)
        self.assertEqual(received, (pieces << 20) + 2)
        self.assertGreater(eventually(lambda: sent)[0], pieces << 19)

    def test_proxy_variables_are_ignored(self):
        with mock.patch.dict(os.environ, HTTP_PROXY=self.proxy.url):
            self.proxy.heads.clear()
            with self.assertRaises(skiff.UnavailableError):
                skiff.connect(kubeconfig_for("http://0.0.0.0:1"))
        self.assertEqual(self.proxy.heads, [])

    def test_fields_of_a_newer_server_are_kept(self):
        pod = {"metadata": {"name": "a", "resourceVersion": "1"}, "spec": {"newField": [1]}}
        listed = {"metadata": {"resourceVersion": "1"}, "items": [pod]}
        self.proxy.answer = lambda head: (200, pod if "/pods/a" in head else listed)
        with self.remote.watch("pods") as watch:
            for got in (self.remote.get("pod", "a"), *self.remote.list("pods"),
                        watch.next(SOON).object):
                self.assertEqual(got["spec"], {"newField": [1]})


class CredentialsTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(skiff.Cluster(runtime="fake", listen="127.0.0.1:0"))
        self.directory = support.temporary_directory(self.addCleanup)
        config = yaml.safe_load(self.cluster.kubeconfig)
        self.admin, self.server = config["users"][0]["user"], config["clusters"][0]["cluster"]

    def connect(self, user, **cluster):
        return self.enterContext(skiff.connect(
            kubeconfig_for(self.cluster.url, user, {**self.server, **cluster})))

    def token(self, account):
        self.cluster.create({"apiVersion": "v1", "kind": "ServiceAccount",
                             "metadata": {"name": account}})
        path = f"/api/v1/namespaces/default/serviceaccounts/{account}/token"
        return self.cluster.request("POST", path, {"spec": {}}).json()["status"]["token"]

    def plugin(self, *statuses):
        path = pathlib.Path(self.directory) / "answers"
        path.write_text(json.dumps(statuses))
        return {"exec": {"apiVersion": "client.authentication.k8s.io/v1", "command": sys.executable,
                         "args": ["-c", PLUGIN, str(path)], "interactiveMode": "Never"}}

    def who(self, client):
        review = {"apiVersion": "authentication.k8s.io/v1", "kind": "SelfSubjectReview"}
        return client.create(review)["status"]["userInfo"]["username"].rpartition(":")[2]

    def test_a_plugin_runs_again_only_when_its_token_is_refused(self):
        remote = self.connect(self.plugin({"token": "wrong"}, {"token": self.token("robot")}))
        self.assertEqual([self.who(remote), self.who(remote)], ["robot", "robot"])

    def test_a_forked_child_keeps_the_plugins_token(self):
        remote = self.connect(self.plugin({"token": self.token("robot")}))
        if (child := os.fork()) == 0:
            try:
                os._exit(self.who(remote) != "robot")
            finally:
                os._exit(2)
        self.assertEqual(os.waitpid(child, 0)[1], 0)

    def test_a_plugin_may_give_a_certificate(self):
        pem = {name: base64.b64decode(self.admin[f"client-{key}-data"]).decode() for name, key in
               (("clientCertificateData", "certificate"), ("clientKeyData", "key"))}
        self.assertEqual(self.who(self.connect(self.plugin(pem))),
                         self.who(self.connect(self.admin)))

    def test_a_plugin_that_fails_is_reported(self):
        with self.assertRaisesRegex(skiff.ForbiddenError, "not enough values"):
            self.connect(self.plugin())

    def test_a_token_file_is_read_again(self):
        path = pathlib.Path(self.directory) / "token"
        path.write_text(self.token("first"))
        remote = self.connect({"tokenFile": str(path)})
        self.assertEqual(self.who(remote), "first")
        path.write_text(self.token("second"))
        self.assertEqual(self.who(remote), "second")

    def test_impersonation(self):
        self.assertEqual(self.who(self.connect({**self.admin, "as": "jane"})), "jane")

    def test_requests_streams_and_exec_go_through_the_proxy(self):
        proxy = self.enterContext(ApiProxy(self.cluster.url))
        remote = self.connect(self.admin, **{"proxy-url": proxy.url})
        job = remote.run("x", annotations=ENDLESS)
        self.assertTrue(next(job.follow_logs()))
        tunnels = len(proxy.heads)
        self.assertEqual(remote.exec(f"job/{job.name}", "echo hi").stdout, b"hi\n")
        self.assertGreater(len(proxy.heads), tunnels)
        self.assertEqual({head.split()[0] for head in proxy.heads}, {"CONNECT"})

    def test_the_right_to_read_logs_is_enough_for_them(self):
        result = self.cluster.run("x", annotations={"fake.skiff.dev/output": "hi"}).wait(SOON)
        self.cluster.apply([
            {"apiVersion": f"{RBAC}/v1", "kind": "Role", "metadata": {"name": "logs"},
             "rules": [{"apiGroups": [""], "resources": ["pods/log"], "verbs": ["get"]}]},
            {"apiVersion": f"{RBAC}/v1", "kind": "RoleBinding", "metadata": {"name": "logs"},
             "roleRef": {"apiGroup": RBAC, "kind": "Role", "name": "logs"},
             "subjects": [{"kind": "User", "name": "jane"}]}])
        remote, pod = self.connect({**self.admin, "as": "jane"}), result.containers[0].pod
        self.assertEqual(remote.logs(pod, offset=1), b"i\n")
        self.assertEqual(remote.logs(pod, offset=-1), b"hi\n")
        self.assertRaises(skiff.NotFoundError, remote.logs, pod, "absent")
        self.assertRaises(skiff.ForbiddenError, remote.get, "pod", pod)
        self.assertRaises(skiff.ForbiddenError, remote.watch, "pods", "default")


class EmbeddedRequestTest(unittest.TestCase):
    def test_every_kind_of_cluster_takes_requests(self):
        for options in ({}, {"listen": "127.0.0.1:0"}, {"listen": "http://127.0.0.1:0"},
                        {"clock": "virtual"}, {"members": 3}):
            with self.subTest(**options), skiff.Cluster(runtime="fake", **options) as cluster:
                path = "/api/v1/namespaces/default/configmaps"
                self.assertEqual(cluster.request("POST", path, config_map("a")).status, 201)
                self.assertEqual(cluster.get("cm", "a")["metadata"]["name"], "a")
                refused = cluster.as_user("jane").request("GET", path)
                self.assertEqual(refused.status, 403)
                self.assertIn('User "jane"', refused.json()["message"])

    def test_a_name_cannot_add_a_group(self):
        with skiff.Cluster(runtime="fake") as cluster:
            for name, group in (("jane", "dev\nsystem:masters"), ("jane", "dev,system:masters"),
                                ("system:kube-scheduler\nx", "dev")):
                with self.assertRaises(skiff.InvalidError):
                    cluster.as_user(name, [group]).request("GET", "/api/v1/pods")

    def test_a_users_open_log_outlives_its_client(self):
        with skiff.Cluster(runtime="fake") as cluster:
            job = cluster.run("x", annotations=ENDLESS)
            user = cluster.as_user("a", ["system:masters"])
            log = user.follow_logs(f"job/{job.name}")
            next(log)
            user.close()
            job.cancel(SOON)
            self.assertEqual(list(log), [])

    def test_a_request_follows_a_restored_state(self):
        with skiff.Cluster(runtime="fake", clock="virtual") as cluster:
            saved, path = cluster.save(), "/api/v1/namespaces/default/configmaps/a"
            cluster.create(config_map("a"))
            self.assertEqual(cluster.request("GET", path).status, 200)
            cluster.restore(saved)
            self.assertEqual(cluster.request("GET", path).status, 404)


if __name__ == "__main__":
    support.main()
