"""Real Prometheus, syslog-ng and metrics-server in pods, configured as for any cluster.

The programs are the machine's files, which the pods mount. run_suite.sh starts this.
"""

import os
import pathlib
import sysconfig
import unittest
import urllib.parse

import setting
import support
import yaml
from setting import DEFAULT, SERVER, WORKER, account, run, with_host_paths
from support import eventually, image
from support.machines import PODS

LIBRARIES = {path: path for path in ("/usr", "/lib", "/lib64") if os.path.exists(path)}
SECRETS = "/var/run/secrets/kubernetes.io/serviceaccount"
SHIPPER_CONFIG = """@version: current
@include "/opt/usr/share/syslog-ng/include/scl/kubernetes/*.conf"
log {
  source { kubernetes(); };
  filter { not program("shipper"); };
  destination {
    file("/out/lines" template("${.k8s.namespace_name} ${.k8s.pod_name} $MESSAGE\\n"));
  };
};
"""


def rule(resources, verbs="get list watch", group=""):
    return {"apiGroups": [group], "resources": resources.split(), "verbs": verbs.split()}


def scrape_job(name, role, path="/metrics", relabel=()):
    """A job as in Prometheus' example for Kubernetes: it verifies with the cluster's CA."""
    return {"job_name": name, "scheme": "https", "metrics_path": path,
            "kubernetes_sd_configs": [{"role": role}], "relabel_configs": list(relabel),
            "tls_config": {"ca_file": f"{SECRETS}/ca.crt"},
            "authorization": {"credentials_file": f"{SECRETS}/token"}}


def prometheus_config():
    only_api = {"source_labels": [f"__meta_kubernetes_{label}" for label in (
        "namespace", "service_name", "endpoint_port_name")],
                "action": "keep", "regex": "default;kubernetes;https"}
    jobs = [scrape_job("apiservers", "endpoints", relabel=[only_api])]
    for path in ("", "/cadvisor", "/probes", "/resource", "/slis"):
        jobs.append(scrape_job(f"kubelet{path}", "node", f"/metrics{path}"))
    for path in ("", "/cadvisor"):
        jobs.append(scrape_job(f"proxy{path}", "node", relabel=[
            {"target_label": "__address__", "replacement": "kubernetes.default.svc:443"},
            {"source_labels": ["__meta_kubernetes_node_name"], "target_label": "__metrics_path__",
             "replacement": f"/api/v1/nodes/$1/proxy/metrics{path}"}]))
    return {"global": {"scrape_interval": "5s"}, "scrape_configs": jobs}


class AddOnsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server, cls.worker = setting.start_cluster(cls.addClassCleanup)
        cls.api = cls.server.api
        cls.api.call("POST", f"{DEFAULT}/persistentvolumeclaims", {
            "metadata": {"name": "data"},
            "spec": {"accessModes": ["ReadWriteOnce"],
                     "resources": {"requests": {"storage": "1Gi"}}}})
        app = image.pod("app", nodeSelector={"kubernetes.io/hostname": WORKER},
                        volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}])
        app["spec"]["containers"][0].update(resources={"limits": {"cpu": "100m"}},
                                            volumeMounts=[{"name": "data", "mountPath": "/data"}])
        run(cls.api, app)

    def run_program(self, pod):
        path = f"{PODS}/{pod['metadata']['name']}"
        run(self.api, with_host_paths(pod, LIBRARIES))
        self.addCleanup(self.api.call, "DELETE", path)
        self.addCleanup(lambda: print(self.api.get(f"{path}/log?tailLines=10")))

    def test_prometheus_has_every_target_up(self):
        config = support.temporary_directory(self.addCleanup)
        (config / "prometheus.yml").write_text(yaml.safe_dump(prometheus_config()))
        account(self.api, "prometheus",
                rule("nodes nodes/metrics nodes/proxy services endpoints pods"),
                {"nonResourceURLs": ["/metrics"], "verbs": ["get"]})
        self.run_program(with_host_paths(image.pod(
            "prometheus", "exec /prometheus --config.file /config/prometheus.yml "
            "--storage.tsdb.path /tmp/data", nodeName=SERVER, serviceAccountName="prometheus"),
            {config: "/config", os.environ["PROMETHEUS"]: "/prometheus"}))

        def get(path):
            status, answer = self.api.ask("GET", f"{PODS}/prometheus:9090/proxy/api/v1/{path}")
            return answer["data"] if status == 200 else {}

        eventually(lambda: [(target["health"], target["lastError"])
                            for target in get("targets").get("activeTargets", [])],
                   [("up", "")] * 15)
        # The selectors are those of kube-prometheus' rules.
        for query in (
                'irate(container_cpu_usage_seconds_total{pod="app",image!=""}[5m])',
                'container_memory_working_set_bytes{pod="app",container!="",image!=""}',
                'container_memory_rss{pod="app",image!=""}',
                'container_memory_cache{pod="app",image!=""}',
                'increase(container_cpu_cfs_throttled_periods_total{pod="app",container!=""}[5m])',
                'rate(container_network_receive_packets_dropped_total{pod="app"}[5m])',
                "kubelet_volume_stats_available_bytes / kubelet_volume_stats_capacity_bytes",
                "kubelet_running_pods * on(instance, job) group_left(node) kubelet_node_name",
                "kubelet_pod_start_duration_seconds_bucket"):
            path = f"query?query={urllib.parse.quote(query)}"
            with self.subTest(query):
                eventually(lambda path=path: get(path).get("result"))

    def test_syslog_ng_ships_lines_with_their_pod_and_namespace(self):
        libraries = f"/opt/usr/lib/syslog-ng:/opt/usr/lib/{sysconfig.get_config_var('MULTIARCH')}"
        command = (f"LD_LIBRARY_PATH={libraries}:{libraries.replace('/usr', '')} exec "
                   "/opt/usr/sbin/syslog-ng --foreground --stderr --no-caps --cfgfile /out/config "
                   "--module-path $(echo /opt/usr/lib/syslog-ng/[0-9]*) --persist-file /tmp/state "
                   "--pidfile /tmp/pid --control /tmp/control")
        for node in SERVER, WORKER:  # One has the standard directories, and the other its own.
            out = support.temporary_directory(self.addCleanup)
            (out / "config").write_text(SHIPPER_CONFIG)
            (out / "lines").touch()
            shipper = image.pod(f"shipper-{node}", command, ("shipper",), nodeName=node)
            with_host_paths(shipper, {os.environ["SYSLOG_NG"]: "/opt", "/var/log": "/var/log"})
            self.run_program(with_host_paths(shipper, {out: "/out"}, read_only=False))
            script = """echo hello; until [ -e /out/rotate ]; do sleep 0.1; done
                yes $(printf %01000d 0) | head -n 11000; echo after the rotation; sleep 1000"""
            run(self.api, with_host_paths(image.pod(f"web-{node}", script, nodeName=node),
                                          {out: "/out"}))
            for line in "hello", "after the rotation":
                shipped = f"default web-{node} {line}\n"
                eventually(lambda out=out, shipped=shipped: shipped in (out / "lines").read_text())
                (out / "rotate").touch()
            self.assertEqual((out / "lines").read_text().count("0" * 1000), 11000)

    @unittest.skipUnless("METRICS_SERVER" in os.environ, "METRICS_SERVER is not set")
    def test_metrics_server_takes_over_the_resource_metrics(self):
        account(self.api, "metrics-server", rule("nodes/metrics", "get"),
                rule("pods nodes configmaps"),
                rule("tokenreviews", "create", "authentication.k8s.io"),
                rule("subjectaccessreviews", "create", "authorization.k8s.io"))
        pod = image.pod(
            "metrics-server", "exec /metrics-server --cert-dir=/tmp --secure-port=10250 "
            "--kubelet-preferred-address-types=InternalIP,ExternalIP,Hostname "
            "--kubelet-use-node-status-port --metric-resolution=15s",
            nodeName=WORKER, serviceAccountName="metrics-server")
        pod["metadata"]["labels"] = {"app": "metrics-server"}
        pod["spec"]["containers"][0]["readinessProbe"] = {
            "httpGet": {"path": "/readyz", "port": 10250, "scheme": "HTTPS"}, "periodSeconds": 2}
        self.api.call("POST", f"{DEFAULT}/services", {
            "metadata": {"name": "metrics-server"},
            "spec": {"selector": pod["metadata"]["labels"],
                     "ports": [{"name": "https", "port": 443, "targetPort": 10250}]}})
        self.api.call("POST", "/apis/apiregistration.k8s.io/v1/apiservices", {
            "metadata": {"name": "v1beta1.metrics.k8s.io"}, "spec": {
                "group": "metrics.k8s.io", "version": "v1beta1", "groupPriorityMinimum": 100,
                "versionPriority": 100, "insecureSkipTLSVerify": True,
                "service": {"namespace": "default", "name": "metrics-server"}}})
        program = pathlib.Path(os.environ["METRICS_SERVER"]).resolve()
        self.run_program(with_host_paths(pod, {program: "/metrics-server"}))

        def versions():  # Only the built-in API has v1. Every request before the change succeeds.
            self.assertEqual(len(self.api.get("/apis/metrics.k8s.io/v1beta1/nodes")["items"]), 2)
            return [one["version"] for one in self.api.get("/apis/metrics.k8s.io")["versions"]]

        eventually(versions, ["v1beta1"], patience=120)
        self.assertEqual(versions(), ["v1beta1"])
        usage = self.api.get("/apis/metrics.k8s.io/v1beta1/namespaces/default/pods/app")
        self.assertEqual(usage["containers"][0]["name"], "main")


if __name__ == "__main__":
    setting.main()
