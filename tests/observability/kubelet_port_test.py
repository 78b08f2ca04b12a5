"""The kubelet's port and the node proxy, on a server, a worker and `skiff dev`."""

import socket
import ssl
import unittest

import setting
from setting import DEFAULT, SERVER, WORKER, account, run, samples
from support import eventually, hosts, image, machines, real_cluster
from support.machines import PODS

METRICS = "/apis/metrics.k8s.io/v1beta1"


def may_get(*resources, **more):
    return {"apiGroups": [""], "resources": list(resources), "verbs": ["get"], **more}


def endpoint(node):
    status = node["status"]
    return status["addresses"][0]["address"], status["daemonEndpoints"]["kubeletEndpoint"]["Port"]


class KubeletPortTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server, cls.worker = setting.start_cluster(cls.addClassCleanup)
        cls.api = cls.server.api
        cls.token = account(cls.api, "scraper", may_get("nodes/metrics", "nodes/stats"))
        for node in SERVER, WORKER:
            cls.api.call("POST", f"{DEFAULT}/persistentvolumeclaims", {
                "metadata": {"name": node},
                "spec": {"accessModes": ["ReadWriteOnce"],
                         "resources": {"requests": {"storage": "1Gi"}}}})
            # The shell holds 4 MB, because the kernel reports small amounts of memory late.
            pod = image.pod(
                node, "held=$(printf %4000000s); while :; do :; done",
                nodeSelector={"kubernetes.io/hostname": node},
                volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": node}}])
            pod["spec"]["containers"][0].update(
                resources={"limits": {"cpu": "20m", "memory": "64Mi"}},
                volumeMounts=[{"name": "data", "mountPath": "/data"}],
                readinessProbe={"tcpSocket": {"port": 1}, "periodSeconds": 1})
            run(cls.api, pod)

    def kubelet(self, node, **credentials):
        """A client that verifies the port with the cluster's CA."""
        address, port = endpoint(self.api.get(f"/api/v1/nodes/{node}"))
        self.assertEqual(port, 10250)
        client = machines.Api(f"{address}:{port}", enter=self.server.enter, **credentials)
        client.tls.verify_mode, client.tls.check_hostname = ssl.CERT_REQUIRED, True
        client.tls.load_verify_locations(cadata=setting.cluster_ca(self.server))
        return client

    def readers(self):
        """For each node, functions that read a path directly and through the proxy."""
        for node in SERVER, WORKER:
            yield node, self.kubelet(node, token=self.token).get
            yield node, lambda path, node=node: self.api.get(f"/api/v1/nodes/{node}/proxy{path}")

    def test_cadvisor_series(self):
        for node, get in self.readers():
            of_pod = {"namespace": "default", "pod": node}
            main = {"container": "main", "image": image.IMAGE, **of_pod}
            eventually(lambda get=get, main=main: sum(samples(
                get("/metrics/cadvisor"), "container_cpu_cfs_throttled_periods_total", **main)))
            eventually(lambda get=get, main=main: sum(samples(
                get("/metrics/cadvisor"), "container_memory_rss", **main)) > 3_000_000)
            text = get("/metrics/cadvisor")
            for name in ("cpu_usage_seconds_total", "cpu_cfs_periods_total", "memory_rss",
                         "cpu_cfs_throttled_seconds_total", "memory_working_set_bytes"):
                [value] = samples(text, f"container_{name}", **main)
                self.assertGreater(value, 0, name)
            self.assertEqual(samples(text, "container_spec_cpu_quota", **main), [2000])
            self.assertEqual(samples(text, "container_spec_memory_limit_bytes", **main), [64 << 20])
            for direction in "receive", "transmit":  # The probe connects.
                [value] = samples(text, f"container_network_{direction}_bytes_total",
                                  interface="eth0", **of_pod)
                self.assertGreater(value, 0)
            self.assertEqual(len(samples(text, "container_cpu_usage_seconds_total", id="/")), 1)

    def test_kubelet_series_and_summary(self):
        for node, get in self.readers():
            text = get("/metrics")
            self.assertEqual(samples(text, "kubelet_node_name", node=node), [1])
            self.assertEqual(samples(text, "kubelet_running_pods"), [1])
            self.assertNotIn("apiserver_", text)
            [capacity], [available] = (
                samples(text, f"kubelet_volume_stats_{name}_bytes", persistentvolumeclaim=node)
                for name in ("capacity", "available"))
            self.assertTrue(0 < available < capacity)
            [pod] = get("/stats/summary")["pods"]
            self.assertEqual(pod["volume"][0]["pvcRef"], {"name": node, "namespace": "default"})
            self.assertEqual(pod["volume"][0]["capacityBytes"], capacity)
            self.assertEqual(pod["network"]["name"], "eth0")
            self.assertGreater(pod["containers"][0]["memory"]["rssBytes"], 0)
            self.assertTrue(samples(get("/metrics/resource"), "pod_cpu_usage_seconds_total"))
            self.assertTrue(samples(get("/metrics/slis"), "kubernetes_healthcheck"))
            eventually(lambda get=get: samples(get("/metrics/probes"), "prober_probe_total",
                                               probe_type="Readiness", result="failed"))

    def test_clients_need_credentials_and_a_role(self):
        of_worker = account(self.api, "one", may_get("nodes/proxy", resourceNames=[WORKER]))
        for node in SERVER, WORKER:
            def status(path, method="GET", node=node, **credentials):
                return self.kubelet(node, **credentials).ask(method, path)[0]

            self.assertEqual(status("/metrics"), 401)
            self.assertEqual(status("/metrics", token="wrong"), 401)
            self.assertEqual(status("/metrics", token=of_worker), 403)
            self.assertEqual(status("/metrics", identity=self.worker.pem()), 403)
            self.assertEqual(status("/pods", token=self.token), 403)
            self.assertEqual(status("/metrics", "POST", token=self.token), 405)
            self.assertEqual(status("/healthz", token=of_worker), 200 if node == WORKER else 403)
            self.assertEqual(status(f"/logs?node={node}", identity=self.server.admin_pem), 404)
            pods = self.kubelet(node, identity=self.server.admin_pem).get("/pods")["items"]
            self.assertEqual([pod["metadata"]["name"] for pod in pods], [node])
            self.assertEqual(self.api.ask("GET", f"{PODS}/{node}/log")[0], 200)

    def test_resource_metrics_outlast_an_unavailable_metrics_server(self):
        services = "/apis/apiregistration.k8s.io/v1/apiservices"
        name = "v1beta1.metrics.k8s.io"
        self.api.call("POST", services, {"metadata": {"name": name}, "spec": {
            "group": "metrics.k8s.io", "version": "v1beta1", "groupPriorityMinimum": 100,
            "versionPriority": 100, "insecureSkipTLSVerify": True,
            "service": {"namespace": "kube-system", "name": "metrics-server"}}})
        self.addCleanup(self.api.call, "DELETE", f"{services}/{name}")
        eventually(lambda: self.api.get(f"{services}/{name}")["status"]["conditions"][0]["status"],
                   "False")
        self.assertEqual(len(self.api.get(METRICS)["resources"]), 2)
        self.assertEqual(len(self.api.get(f"{METRICS}/nodes")["items"]), 2)


class DevTest(unittest.TestCase):
    def test_each_node_has_a_port_at_its_own_address_even_if_10250_is_taken(self):
        host, _ = real_cluster.host_on_a_lan(self.addCleanup)
        taken = self.enterContext(host.socket(hosts.TCP))
        taken.bind(("0.0.0.0", 10250))
        taken.listen()
        cluster = real_cluster.Cluster(host, self.addCleanup, "--nodes", "2")
        for name in "node-0", "node-1":
            address, port = endpoint(cluster.call("GET", f"/api/v1/nodes/{name}"))
            self.assertIn(f"10250 of {address} is in use or left to another kubelet, so this one "
                          f"uses port {port}",
                          cluster.log())
            client = machines.Api(f"{address}:{port}", enter=host.entered)
            client.tls = cluster.tls
            self.assertEqual(samples(client.get("/metrics"), "kubelet_node_name", node=name), [1])
            with host.entered(), self.assertRaises(ConnectionRefusedError):
                socket.create_connection(("192.0.2.1", port))


if __name__ == "__main__":
    setting.main()
