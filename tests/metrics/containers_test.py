"""The usage of real containers, and scrapes of their Prometheus endpoints."""

import json

from support import image
from support.hosts import eventually
from support.kubectl import KubectlTest, main

PODS = "/apis/metrics.k8s.io/v1beta1/namespaces/default/pods"
CUSTOM = "/apis/custom.metrics.k8s.io/v1beta2/namespaces/default"
# dd holds a 32 MiB buffer, and copies for ever.
BUSY = "/bin/busybox dd if=/dev/zero of=/dev/null bs=32M"
EXPORTER = r"""
mkdir /tmp/www; cd /tmp/www; /bin/busybox httpd -p 9100; n=0
while n=$((n + 5)); do
  echo '# TYPE backlog gauge
backlog{queue="a",note="x\"y,}"} 7
backlog{queue="b"} 1.5e1 1700000000000
backlog{queue="c"} NaN
broken{queue="d 1
jobs_total '$n > new; /bin/busybox mv new stats; sleep 0.2
done"""


class ContainerMetricsTest(KubectlTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        busy = image.pod("busy", containers=("copy", "idle"))
        busy["spec"]["containers"][0].update(command=["sh", "-c", BUSY],
                                             resources={"limits": {"cpu": "100m"}})
        exporter, silent = image.pod("exporter", EXPORTER), image.pod("silent")
        process = image.pod("process", runtimeClassName="process")
        for one in (exporter, silent):
            one["metadata"]["annotations"] = {"prometheus.io/scrape": "true",
                                              "prometheus.io/port": "9100",
                                              "prometheus.io/path": "/stats"}
        pods = {"apiVersion": "v1", "kind": "List", "items": [busy, exporter, silent, process]}
        cls.kubectl("create", "-f", "-", given=json.dumps(pods).encode())
        cls.addClassCleanup(cls.kubectl, "delete", "pods", "--all")  # Faster than a shutdown.
        cls.kubectl("wait", "--for", "condition=Ready", "pods", "--all")

    def raw(self, path):
        return json.loads(self.kubectl("get", "--raw", path)[0])

    def items(self, path):
        """The items, or None while the API answers 404."""
        try:
            return self.raw(path)["items"]
        except AssertionError as error:
            self.assertIn("NotFound", str(error))
            return None

    def top(self):
        """Millicores and MiB by pod and container."""
        eventually(lambda: self.items(PODS))  # kubectl fails on an empty list.
        rows = self.kubectl("top", "pods", "--containers", "--no-headers")[0].splitlines()
        return {(pod, name): (int(cpu[:-1]), int(memory[:-2]))
                for pod, name, cpu, memory in (row.split() for row in rows)}

    def test_kubectl_top(self):
        def plausible():
            usage = self.top()
            cpu, memory = usage.get(("busy", "copy"), (0, 0))
            return 20 <= cpu <= 150 and 32 <= memory < 48 and ("process", "main") in usage and usage

        cpu, memory = eventually(plausible)["busy", "idle"]
        self.assertLess(cpu, 20)
        self.assertLess(memory, 8)
        name, cpu, _, memory, _ = self.kubectl("top", "nodes", "--no-headers")[0].split()
        self.assertEqual(name, "node-0")
        self.assertGreater(int(cpu[:-1]), 0)
        self.assertGreater(int(memory[:-2]), 32)

    def test_the_kubelet_endpoints(self):
        node = "/api/v1/nodes/node-0/proxy"
        eventually(lambda: len(self.raw(f"{node}/stats/summary")["pods"]), 4)
        summary = self.raw(f"{node}/stats/summary")
        self.assertGreater(summary["node"]["fs"]["capacityBytes"], 0)
        self.assertGreater(summary["node"]["rlimit"]["curproc"], 4)
        busy = next(one for one in summary["pods"] if one["podRef"]["name"] == "busy")
        self.assertGreater(busy["cpu"]["usageCoreNanoSeconds"], 0)
        self.assertRegex(self.kubectl("get", "--raw", f"{node}/metrics/resource")[0],
                         r'\ncontainer_memory_working_set_bytes'
                         r'\{container="copy",namespace="default",pod="busy"\} [1-9]\d+ \d+\n')

    def test_scraped_values(self):
        found = eventually(lambda: self.items(f"{CUSTOM}/pods/*/backlog"))
        self.assertEqual([(one["describedObject"]["name"], one["value"]) for one in found],
                         [("exporter", "22")])
        found = self.items(f"{CUSTOM}/pods/exporter/backlog?metricLabelSelector=queue%3Da")
        self.assertEqual(found[0]["value"], "7")
        found = self.items("/apis/external.metrics.k8s.io/v1beta1/namespaces/default/backlog")
        self.assertCountEqual([one["metricLabels"] for one in found], [
            {"pod": "exporter", "queue": "a", "note": 'x"y,}'}, {"pod": "exporter", "queue": "b"}])
        rate = eventually(lambda: self.items(f"{CUSTOM}/pods/exporter/jobs_per_second"))[0]["value"]
        self.assertLess(int(rate.removesuffix("m")) / (1000 if rate.endswith("m") else 1), 35)
        self.assertIn("scrape pod silent: ",
                      self.kubectl("get", "--raw", f"{CUSTOM}/pods/silent/backlog", code=1)[1])

    def test_many_samples_are_summed_or_refused(self):
        self.kubectl("create", "namespace", "many")
        self.addCleanup(self.kubectl, "delete", "pods", "--all", "-n", "many")
        for name, count in ("some", 15000), ("flood", 100001):
            pod = image.pod(name, f"""cd /tmp
                busybox seq {count} | busybox sed 's/.*/q{{n="&"}} 0.0004/' > metrics
                busybox httpd -f -p 9100""")
            pod["metadata"]["annotations"] = {"prometheus.io/scrape": "true",
                                              "prometheus.io/port": "9100"}
            self.kubectl("create", "-n", "many", "-f", "-", given=json.dumps(pod).encode())
        custom = CUSTOM.replace("default", "many")
        self.assertEqual(eventually(lambda: self.items(f"{custom}/pods/some/q"))[0]["value"], "6")
        eventually(lambda: "more than 100,000 samples"
                   in self.kubectl("get", "--raw", f"{custom}/pods/flood/q", code=1)[1])
        self.assertIn("may be incomplete; scrape pod flood", self.kubectl(
            "get", "--raw", "/apis/external.metrics.k8s.io/v1beta1/namespaces/many/q", code=1)[1])


if __name__ == "__main__":
    main()
