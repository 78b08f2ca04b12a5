"""`as_user` has every call of Client, each under the RBAC rights that it needs over HTTP."""

import asyncio
import concurrent.futures
import pathlib
import tempfile
import unittest

import real_pods
import skiff
import skiff.aio

SOON = 60
RBAC = "rbac.authorization.k8s.io"
WEB = """{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {
  selector: {matchLabels: {app: web}}, template: {
    metadata: {labels: {app: web}, annotations: {fake.skiff.dev/output: up}},
    spec: {containers: [{name: web, image: web}]}}}}"""


def user_with(cluster, *rights):
    """Returns a new user with rights such as "get,list pods" in the namespace `default`."""
    rules = [{"apiGroups": ["*"], "verbs": verbs.split(","), "resources": resources.split(",")}
             for verbs, resources in map(str.split, rights)]
    name = cluster.create({"apiVersion": f"{RBAC}/v1", "kind": "Role", "rules": rules,
                           "metadata": {"generateName": "user-"}})["metadata"]["name"]
    cluster.create({"apiVersion": f"{RBAC}/v1", "kind": "RoleBinding", "metadata": {"name": name},
                    "roleRef": {"apiGroup": RBAC, "kind": "Role", "name": name},
                    "subjects": [{"kind": "User", "name": name}]})
    return cluster.as_user(name)


class RightsTest(unittest.TestCase):
    def check_rights(self, call, *rights):
        """Fails unless the call needs each of the rights. Returns its result with all of them."""
        for missing in rights:
            with self.subTest(missing), self.assertRaises(skiff.ForbiddenError):
                call(user_with(self.cluster, *(right for right in rights if right != missing)))
        return call(user_with(self.cluster, *rights))


class SimulatedTest(RightsTest):
    def setUp(self):
        self.cluster = self.enterContext(skiff.Cluster(runtime="fake", clock="virtual"))
        self.cluster.apply(WEB)
        self.cluster.settle()
        self.pod = self.cluster.list("pods")[0]["metadata"]["name"]

    def test_text_is_never_a_path_on_the_host(self):
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "host.yaml")
        file.write_text("{apiVersion: v1, kind: ConfigMap, metadata: {name: host}}")
        admin = self.cluster.as_user("ann", ["system:masters"])
        for text in (str(file), [str(file)]):
            with self.assertRaises(skiff.InvalidError):
                admin.apply(text)
        self.assertEqual(admin.apply(file)[0]["outcome"], "created")

    def test_it_is_a_client(self):
        self.assertIsInstance(self.cluster.as_user("jane"), skiff.Client)
        self.assertIsInstance(self.cluster.as_user("jane"), skiff.UserObjects)

    def test_patch_and_scale(self):
        labels = {"metadata": {"labels": {"a": "b"}}}
        patched = self.check_rights(lambda user: user.patch("deploy", "web", labels),
                                    "patch deployments")
        self.assertEqual(patched["metadata"]["labels"], {"a": "b"})
        self.check_rights(lambda user: user.scale("deploy", "web", 3), "patch deployments/scale")
        self.assertEqual(self.cluster.get("deploy", "web")["spec"]["replicas"], 3)

    def test_a_patch_cannot_escalate(self):
        user = user_with(self.cluster, "patch roles")
        role = self.cluster.list("roles", "default")[0]["metadata"]["name"]
        everything = {"rules": [{"apiGroups": ["*"], "verbs": ["*"], "resources": ["*"]}]}
        with self.assertRaisesRegex(skiff.ForbiddenError, "not currently held"):
            user.patch("role", role, everything)

    def test_watch_and_wait(self):
        with self.check_rights(lambda user: user.watch("pods", "default"), "watch pods") as watch:
            self.assertEqual(watch.next(SOON).object["metadata"]["name"], self.pod)
        for namespace in (None, "kube-system"):
            with self.assertRaises(skiff.ForbiddenError):
                user_with(self.cluster, "watch pods").watch("pods", namespace)
        self.check_rights(lambda user: user.wait("pod", self.pod, "condition=Ready"), "get pods")

    def test_logs_and_exec(self):
        self.assertEqual(self.check_rights(lambda user: user.logs(self.pod), "get pods/log"),
                         b"up\n")
        self.assertEqual(self.check_rights(lambda user: next(user.follow_logs("deploy/web")),
                                           "get deployments", "get,list,watch pods",
                                           "get pods/log"), b"up\n")
        result = self.check_rights(lambda user: user.exec(self.pod, ["echo", "hi"]),
                                   "get pods", "create pods/exec")
        self.assertEqual(result.stdout, b"hi\n")

    def test_jobs_queues_and_metrics(self):
        result = self.check_rights(lambda user: user.run("app").result(SOON), "create jobs",
                                   "get,list,watch jobs", "get,list pods", "get pods/log")
        self.assertTrue(result.succeeded)
        status = self.check_rights(lambda user: user.queue("q", max_running=1).status(),
                                   "get,create,update,list configmaps", "list jobs")
        self.assertEqual(status.waiting, 0)
        self.check_rights(lambda user: user.publish_metric("load", 1), "* configmaps")

    def test_faults_are_forbidden(self):
        with self.assertRaisesRegex(skiff.ForbiddenError, "cannot inject a fault"):
            self.cluster.as_user("jane").kill_node("node-0")

    def test_closing(self):
        with self.cluster.as_user("ann", ["system:masters"]) as ann:
            ann.get("pod", self.pod)
        with self.assertRaises(skiff.UnavailableError):
            ann.get("pod", self.pod)
        ann = self.cluster.as_user("ann", ["system:masters"])
        with concurrent.futures.ThreadPoolExecutor() as pool, ann.watch("secrets") as watch:
            waits = [pool.submit(ann.wait, "pod", self.pod, "delete"), pool.submit(watch.next)]
            self.cluster.close()
            for wait in waits:
                self.assertIsInstance(wait.exception(SOON), skiff.UnavailableError)

    def test_asyncio(self):
        async def main():
            async with skiff.aio.Cluster(runtime="fake") as cluster:
                async with cluster.as_user("ann", ["system:masters"]) as ann:
                    self.assertTrue((await (await ann.run("app")).result(SOON)).succeeded)
                async with cluster.as_user("jane") as jane:
                    with self.assertRaises(skiff.ForbiddenError):
                        await jane.run("app")

        asyncio.run(main())


class ContainersTest(RightsTest, real_pods.RealPodTest):
    def test_sandboxes(self):
        pods = "create,get,list,watch pods"
        owner = user_with(self.cluster, pods, "delete pods", "create pods/exec,pods/image")
        with owner.sandbox("plain:v1", strict=False, user_namespace=False) as box:
            self.assertEqual(box.exec("echo hi").stdout, b"hi\n")
            self.assertIn("skiff.local/default/", box.snapshot())
            with self.assertRaisesRegex(skiff.ForbiddenError, '"names"'):
                box.snapshot("nginx:latest")
            other = user_with(self.cluster, pods).find_sandbox(box.name)
            for call in (lambda: other.exec("true"), other.snapshot, other.terminate):
                with self.assertRaises(skiff.ForbiddenError):
                    call()

    def test_the_steps_of_a_build_run_as_the_user(self):
        image = skiff.Image.from_registry("plain:v1").run("echo built > /file")
        with self.assertRaisesRegex(skiff.SkiffError, 'cannot create resource "pods"'):
            user_with(self.cluster, "create builds", "get,list,watch pods").build_image(image)
        with self.assertRaisesRegex(skiff.ForbiddenError, '"builds"'):
            user_with(self.cluster, "* pods").build_image(image)
        built = user_with(self.cluster, "create builds", "* pods").build_image(image)
        self.assertEqual(self.cluster.run(built, "cat /file").result(SOON).output, b"built\n")


if __name__ == "__main__":
    real_pods.main()
