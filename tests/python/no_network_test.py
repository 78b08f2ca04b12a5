"""The pod annotations skiff.dev/network and skiff.dev/strict."""
import unittest

import skiff
from real_pods import RealPodTest, main, output_of, pod, shell
from support import eventually

NETWORK, STRICT = "skiff.dev/network", "skiff.dev/strict"
SERVE = "exec busybox httpd -f -p 127.0.0.1:8080 -h /etc"


def annotated(name, annotations, *containers, **spec):
    manifest = pod(name, *(containers or [shell("true")]), **spec)
    manifest["metadata"]["annotations"] = annotations
    return manifest


class Validation(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(skiff.Cluster(runtime="fake"))

    def test_unknown_values_and_contradictions_are_rejected(self):
        none = {NETWORK: "none"}
        port = shell("true", ports=[{"containerPort": 80, "hostPort": 80}])
        probe = shell("true", livenessProbe={"tcpSocket": {"host": "192.0.2.1", "port": 80}})
        for manifest, message in (
                (annotated("p", {NETWORK: "None"}), 'must be "none"'),
                (annotated("p", {STRICT: "yes"}), 'must be "true" or "false"'),
                (annotated("p", none, hostNetwork=True), "cannot have hostNetwork"),
                (annotated("p", none, port), "cannot have the host port 80"),
                (annotated("p", none, probe), "probe or hook for the host 192.0.2.1"),
                (annotated("p", none, dnsConfig={"nameservers": ["192.0.2.1"]}), "name server")):
            job = {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "j"},
                   "spec": {"template": {key: manifest[key] for key in ("metadata", "spec")}}}
            for one in manifest, job:
                with self.subTest(message), self.assertRaisesRegex(skiff.InvalidError, message):
                    self.cluster.create(one)

    def test_the_annotations_cannot_change(self):
        both = {NETWORK: "none", STRICT: "true"}
        self.cluster.create(annotated("with", both))
        self.cluster.create(annotated("without", {}))
        for key, value in both.items():
            for name, change in ("with", None), ("without", value):
                patch = {"metadata": {"annotations": {key: change}}}
                with self.assertRaisesRegex(skiff.InvalidError, "sets the pod's isolation"):
                    self.cluster.patch("pod", name, patch)


class NoNetwork(RealPodTest):
    def test_only_loopback_from_the_start(self):
        script = ("grep -c : /proc/net/dev; grep -c nameserver /etc/resolv.conf || true; "
                  "busybox nc 192.0.2.1 80 2>&1 || true")
        for runtime in "linux", "process":
            self.cluster.create(annotated(runtime, {NETWORK: "none"}, shell(script),
                                          runtimeClassName=runtime))
            links, servers, refusal = output_of(self.cluster, runtime)
            self.assertEqual((links, servers), ("1", "0"))
            self.assertIn("Network is unreachable", refusal)
            self.assertFalse(self.cluster.get("pod", runtime)["status"].get("podIP"))

    def test_probes_reach_the_pods_localhost(self):
        for runtime in "linux", "process":
            name = f"web-{runtime}"
            container = shell(SERVE, startupProbe={"tcpSocket": {"port": 8080}, "periodSeconds": 1,
                                                   "failureThreshold": 60},
                              readinessProbe={"httpGet": {"port": 8080, "path": "/passwd"},
                                              "periodSeconds": 1})
            self.cluster.create(annotated(name, {NETWORK: "none"}, container,
                                          runtimeClassName=runtime))
            self.cluster.wait("pod", name, "condition=Ready", timeout=60)
        self.assertEqual(self.cluster.exec("web-linux", "hostname -i").stdout, b"127.0.0.1\n")

    def test_a_strict_pod_is_rejected_unless_a_policy_can_isolate_it(self):
        self.cluster.apply("{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, "
                           "metadata: {name: deny}, spec: {podSelector: {}}}")
        self.addCleanup(self.cluster.delete, "networkpolicy", "deny")
        self.cluster.create(annotated("open", {STRICT: "true"}, runtimeClassName="process"))
        self.cluster.create(annotated("closed", {STRICT: "true", NETWORK: "none"},
                                      shell("echo ran"), runtimeClassName="process"))
        eventually(lambda: self.cluster.get("pod", "open")["status"].get("reason"),
                   "HostLimitation")
        self.assertEqual(output_of(self.cluster, "closed"), ["ran"])


if __name__ == "__main__":
    main()
