"""Exploration ignores generated and allocated values, and still reports wrong uses of them."""

import hashlib
import secrets
import unittest

import skiff

POD = {"containers": [{"name": "main", "image": "main"}]}


def make(cluster, kind, name, version="v1", **fields):
    return cluster.create({"apiVersion": version, "kind": kind, "metadata": {"name": name},
                           **fields})


def service(cluster, name):
    return make(cluster, "Service", name, spec={"type": "NodePort", "ports": [{"port": 80}]})


def workload(cluster, kind, name, note="", **spec):
    labels = {"app": name}
    make(cluster, kind, name, "apps/v1", spec={
        "selector": {"matchLabels": labels}, **spec,
        "template": {"metadata": {"labels": labels, "annotations": {"note": note}}, "spec": POD}})


def differences(scenario):
    """Compares scenario(cluster, True), which gets other random values, with two calls of
    scenario(cluster, False)."""
    @skiff.controller("op", "configmaps", labels="parent")
    def controller(api, *_):
        api.apply("{apiVersion: v1, kind: Secret, metadata: {name: child}}")

    with skiff.Cluster(runtime="fake", clock="virtual", nodes=3, controllers=[controller],
                       test_api=True) as cluster:
        cluster.test_request("POST", "/exploration", {"client": "op", "replay": "crash:1"})
        while not (run := cluster.test_request("POST", "/exploration/next"))["done"]:
            cluster.apply("{apiVersion: v1, kind: ConfigMap, "
                          "metadata: {name: parent, labels: {parent: a}}}")
            if run["point"]:
                make(cluster, "Pod", "brief", spec=POD)
                cluster.settle()
                cluster.delete("pod", "brief")
            scenario(cluster, bool(run["point"]))
            cluster.test_request("POST", "/exploration/finish", {})
        report = cluster.test_request("GET", "/exploration")
    return ([line for finding in report["findings"] for line in finding["differences"]],
            [line.partition("runs: ")[2] for line in report["summary"].splitlines()[1:]])


class GeneratedValuesTest(unittest.TestCase):
    maxDiff = None

    def test_values_of_the_cluster_are_recognized_wherever_they_appear(self):
        def scenario(cluster, _):
            spec = service(cluster, "db")["spec"]
            port = spec["ports"][0]["nodePort"]
            url = f"http://{spec['clusterIP']}:{port}/"
            make(cluster, "Secret", "url", stringData={"url": url})
            workload(cluster, "Deployment", "long" * 13, url, replicas=2)
            workload(cluster, "DaemonSet", "agent", url)
            workload(cluster, "StatefulSet", "db", url, replicas=3)
            cluster.settle()
            pods = cluster.list("pods", labels="app=db")
            make(cluster, "Endpoints", "db", subsets=[{"ports": [{"port": port}], "addresses": [
                {"ip": ip} for ip in sorted(pod["status"]["podIP"] for pod in pods)]}])
            make(cluster, "ConfigMap", "places", data={
                pod["metadata"]["name"]: f"{pod['spec']['nodeName']} {pod['status']['hostIP']}"
                for pod in pods})
        self.assertEqual(differences(scenario), ([], []))

    def test_values_of_the_program_are_learned_and_listed(self):
        def scenario(cluster, _):
            uid = service(cluster, "db")["metadata"]["uid"]
            make(cluster, "ConfigMap", "sum", data={"a": hashlib.sha256(uid.encode()).hexdigest()})
            for word in secrets.token_hex(5), secrets.token_hex(5):
                workload(cluster, "Deployment", f"worker-{word}", word)
        self.assertEqual(differences(scenario), (
            [], ["deployments.apps default/worker-*", "configmaps default/sum: data.a"]))

    def test_a_copied_revision_is_no_finding(self):
        def scenario(cluster, _):
            revision = service(cluster, "db")["metadata"]["resourceVersion"]
            make(cluster, "ConfigMap", "copy", data={"from": revision})
        self.assertEqual(differences(scenario)[0], [])

    def test_wrong_uses_are_reported(self):
        def scenario(cluster, wrong):
            a, b, gone = (service(cluster, name)["spec"]["clusterIP"] for name in "abc")
            cluster.delete("service", "c")
            make(cluster, "ConfigMap", "use",
                 data={"clusterIP": gone if wrong else a, "peer": b if wrong else a})
            make(cluster, "Secret", "login",
                 stringData={"user": "ann"} | ({} if wrong else {"key": secrets.token_hex()}))
            for _ in range(1 + wrong):
                make(cluster, "Secret", f"own-{secrets.token_hex(5)}")
        self.assertEqual([line.partition(";")[0] for line in differences(scenario)[0]], [
            "secrets default/own-*: 2 objects",
            'configmaps default/use: data.clusterIP is "<released>"',
            'configmaps default/use: data.peer is "<address of services default/b>"',
            "secrets default/login: data.key is absent"])


if __name__ == "__main__":
    unittest.main()
