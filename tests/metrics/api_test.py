"""The metrics APIs and /metrics of `skiff dev` with simulated pods."""

import base64
import contextlib
import http.server
import json
import os
import pathlib
import shutil
import ssl
import subprocess
import tempfile
import threading
import unittest
import urllib.parse
import urllib.request

import yaml
from support import hosts, image, start
from support.hosts import eventually
from support.kubectl import SOON, KubectlTest

RESOURCES = "/apis/metrics.k8s.io/v1beta1"
EXTERNAL = "/apis/external.metrics.k8s.io/v1beta1"
CUSTOM = "/apis/custom.metrics.k8s.io/v1beta2"


class SimulatedCluster(KubectlTest):
    flags = ()

    @classmethod
    def setUpClass(cls):
        cls.directory = tempfile.mkdtemp(prefix="skiff-metrics-")
        cls.addClassCleanup(shutil.rmtree, cls.directory, ignore_errors=True)
        config = f"{cls.directory}/kubeconfig"
        cls.environment = dict(os.environ, KUBECONFIG=config, HOME=cls.directory)
        cls.server = start("dev", "--runtime", "fake", "--nodes", "2", "--listen", "127.0.0.1:0",
                           "--data-dir", f"{cls.directory}/data", "--kubeconfig", config,
                           *cls.flags)
        cls.addClassCleanup(cls.server.stop, patience=SOON)

    def raw(self, path):
        return json.loads(self.kubectl("get", "--raw", path)[0])

    @classmethod
    def apply(cls, *objects):
        given = json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}).encode()
        cls.kubectl("apply", "--validate=false", "-f", "-", given=given)


def simulated(name, node, cpu, memory):
    made = image.pod(name, nodeName=node)
    made["metadata"].update(labels={"app": name}, annotations={
        "fake.skiff.dev/cpu-usage": cpu, "fake.skiff.dev/memory-usage": memory})
    return made


def published(name, value, **data):
    return {"apiVersion": "v1", "kind": "ConfigMap",
            "metadata": {"name": name, "labels": {"skiff.dev/published-metric": "true", "a": "b"}},
            "data": {"metric": name, "value": value, **data}}


class Adapter(http.server.BaseHTTPRequestHandler):
    """An external metrics adapter whose only metric has the value 30."""

    def do_GET(self):
        body = {"kind": "ExternalMetricValueList", "items": [{"value": "30"}]}
        if self.path == EXTERNAL:
            body = {"kind": "APIResourceList", "resources": [
                {"name": "queue", "namespaced": True, "verbs": ["get"], "kind": "List"}]}
        data = json.dumps(body).encode()
        self.send_response(200 if self.path.startswith(EXTERNAL) else 404)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    def log_message(self, *_):
        pass


class MetricsApiTest(SimulatedCluster):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.create(simulated("a", "node-0", "250m", "64Mi"), simulated("b", "node-0", "1", "1Gi"),
                   simulated("c", "node-1", "-5", "much"))

    def rows(self, *words):
        return [row.split() for row in self.kubectl(*words, "--no-headers")[0].splitlines()]

    def test_top_and_tables(self):
        self.assertEqual(self.rows("top", "pods", "-l", "app in (a,b,c)"),
                         [["a", "250m", "64Mi"], ["b", "1000m", "1024Mi"], ["c", "0m", "0Mi"]])
        self.assertEqual([(row[0], row[1], row[3]) for row in self.rows("top", "nodes")],
                         [("node-0", "1250m", "1088Mi"), ("node-1", "0m", "0Mi")])
        self.assertEqual(self.rows("get", "podmetrics", "--field-selector", "metadata.name=a"),
                         [["a", "250m", "64Mi", "0s"]])
        self.assertEqual(self.rows("get", "nodemetrics", "node-1"), [["node-1", "0", "0", "0s"]])

    def test_errors(self):
        self.assertEqual(self.raw(f"{RESOURCES}/namespaces/absent/pods")["items"], [])
        for path, text in ((f"{RESOURCES}/nodes/absent", "NotFound"),
                           (f"{RESOURCES}/services", "NotFound"),
                           (f"{RESOURCES}/pods?watch=1", "MethodNotAllowed"),
                           (f"{RESOURCES}/pods?labelSelector=a+in", "BadRequest"),
                           (f"{EXTERNAL}/namespaces/default/absent", "the metric absent")):
            self.assertIn(text, self.kubectl("get", "--raw", path, code=1)[1], path)

    def test_published_values(self):
        self.apply(published("depth", "1500m"), published("load", "3", object="pods/a"))
        item, = self.raw(f"{EXTERNAL}/namespaces/default/depth?labelSelector=a%3Db")["items"]
        self.assertEqual((item["value"], item["metricLabels"]), ("1500m", {"a": "b"}))
        item, = self.raw(f"{CUSTOM}/namespaces/default/pods/*/load")["items"]
        self.assertEqual((item["value"], item["describedObject"]["name"]), ("3", "a"))

    def test_both_versions_are_served(self):
        group = self.raw("/apis/metrics.k8s.io")
        self.assertEqual([each["version"] for each in group["versions"]], ["v1", "v1beta1"])
        for version in "metrics.k8s.io/v1", "metrics.k8s.io/v1beta1":
            listed = self.raw(f"/apis/{version}/nodes")
            self.assertEqual((listed["apiVersion"], listed["items"][0]["metadata"]["name"]),
                             (version, "node-0"))

    def test_the_view_role_reads_metrics(self):
        self.assertIn("Forbidden", self.kubectl("top", "pod", "a", "--as", "viewer", code=1)[1])
        self.kubectl("create", "rolebinding", "viewer", "--clusterrole", "view", "--user", "viewer")
        self.assertEqual(self.rows("top", "pod", "a", "--as", "viewer"), [["a", "250m", "64Mi"]])
        self.assertIn("Forbidden", self.kubectl("top", "pods", "-A", "--as", "viewer", code=1)[1])

    def test_an_adapter_takes_precedence(self):
        pem = f"{self.directory}/adapter.pem"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=a",
                        "-keyout", pem, "-out", pem], check=True, capture_output=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(pem)
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Adapter))
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        name = "v1beta1.external.metrics.k8s.io"
        self.apply(
            published("queue", "10"),
            {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "adapter"},
             "spec": {"type": "ExternalName", "externalName": "127.0.0.1"}},
            {"apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService",
             "metadata": {"name": name}, "spec": {
                 "group": "external.metrics.k8s.io", "version": "v1beta1", "versionPriority": 100,
                 "groupPriorityMinimum": 100, "insecureSkipTLSVerify": True, "service": {
                     "namespace": "default", "name": "adapter", "port": server.server_port}}})
        self.kubectl("wait", "--for", "condition=Available", f"apiservice/{name}")
        queue = f"{EXTERNAL}/namespaces/default/queue"
        self.assertEqual(self.raw(queue)["items"][0]["value"], "30")
        self.kubectl("create", "deployment", "web", "--image", "x:v1")
        self.apply({
            "apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler",
            "metadata": {"name": "web"}, "spec": {
                "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"},
                "maxReplicas": 9, "metrics": [{"type": "External", "external": {
                    "metric": {"name": "queue"},
                    "target": {"type": "AverageValue", "averageValue": "10"}}}]}})
        self.kubectl("wait", "--for", "jsonpath={.spec.replicas}=3", "deployment/web")
        self.kubectl("delete", "apiservice", name)
        eventually(lambda: self.raw(queue)["items"][0]["value"], "10")

    def prometheus_config(self):
        settings = yaml.safe_load(pathlib.Path(self.environment["KUBECONFIG"]).read_text())
        cluster, user = settings["clusters"][0]["cluster"], settings["users"][0]["user"]
        tls = {}
        for key, data in (("ca_file", cluster["certificate-authority-data"]),
                          ("cert_file", user["client-certificate-data"]),
                          ("key_file", user["client-key-data"])):
            tls[key] = f"{self.directory}/{key}"
            pathlib.Path(tls[key]).write_bytes(base64.b64decode(data))
        targets = [urllib.parse.urlparse(cluster["server"]).netloc]
        return {"global": {"scrape_interval": "1s"}, "scrape_configs": [
            {"job_name": path, "metrics_path": path, "scheme": "https", "tls_config": tls,
             "static_configs": [{"targets": targets}]}
            for path in ("/metrics", "/api/v1/nodes/node-0/proxy/metrics/resource")]}

    @unittest.skipUnless(shutil.which("prometheus"), "needs the Debian package prometheus")
    def test_prometheus_scrapes_the_server_and_a_node(self):
        self.create(image.pod("scheduled"))
        config = pathlib.Path(self.directory, "prometheus.yaml")
        config.write_text(json.dumps(self.prometheus_config()))
        prometheus = self.enterContext(subprocess.Popen(
            ["prometheus", f"--config.file={config}", "--web.listen-address=127.0.0.1:9090",
             f"--storage.tsdb.path={self.directory}/tsdb", "--log.level=error",
             "--scrape.discovery-reload-interval=100ms"]))
        self.addCleanup(prometheus.kill)

        def query(expression):
            url = "http://127.0.0.1:9090/api/v1/query?query=" + urllib.parse.quote(expression)
            direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            with contextlib.suppress(OSError), direct.open(url) as response:
                return [float(one["value"][1]) for one in json.load(response)["data"]["result"]]
            return []

        eventually(lambda: query("up"), [1, 1])
        self.assertEqual(query('container_memory_working_set_bytes{pod="a"}'), [64 << 20])
        for expression in (
                'sum(apiserver_request_total{verb="POST",resource="pods",code="201"}) >= 4',
                'sum(apiserver_request_duration_seconds_count{verb="POST",resource="pods"}) >= 4',
                'apiserver_storage_objects{resource="nodes"} == 2',
                "histogram_quantile(0.5, etcd_request_duration_seconds_bucket) > 0",
                "kubelet_pod_start_duration_seconds_count >= 4",
                'scheduler_schedule_attempts_total{result="scheduled"} >= 1',
                "scheduler_scheduling_algorithm_duration_seconds_count >= 1",
                "scheduler_framework_extension_point_duration_seconds_count >= 1",
                'workqueue_adds_total{name="node-controller"} >= 2',
                'workqueue_work_duration_seconds_count{name="node-controller"} >= 2'):
            with self.subTest(expression):
                eventually(lambda expression=expression: query(expression))


class DisabledTest(SimulatedCluster):
    flags = ("--disable", "metrics")

    def test_the_apis_are_absent_and_the_kubelet_answers(self):
        self.assertIn("Metrics API not available", self.kubectl("top", "nodes", code=1)[1])
        self.assertIn("NotFound", self.kubectl("get", "--raw", EXTERNAL, code=1)[1])
        summary = self.raw("/api/v1/nodes/node-1/proxy/stats/summary")
        self.assertEqual(summary["node"]["nodeName"], "node-1")


if __name__ == "__main__":
    hosts.main()
