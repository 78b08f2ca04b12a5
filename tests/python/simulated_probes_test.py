"""Probes and hooks of simulated pods pass, unless an annotation injects a failure."""
import unittest

from skiff import Cluster

FAIL = "fake.skiff.dev/fail"
HANDLERS = [{"httpGet": {"path": "/healthz", "port": "web"}}, {"tcpSocket": {"port": 80}},
            {"grpc": {"port": 80}}, {"exec": {"command": ["check"]}}]


def container(handler, name="main"):
    hook = {"httpGet": {"port": 80}}
    return {"name": name, "image": "x:v1", "ports": [{"name": "web", "containerPort": 80}],
            "startupProbe": handler, "readinessProbe": handler, "livenessProbe": handler,
            "lifecycle": {"postStart": hook, "preStop": hook}}


class SimulatedProbeTest(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(runtime="fake", clock="virtual", seed=1)
        self.addCleanup(self.cluster.close)

    def start(self, name, containers, annotations=None, **spec):
        self.cluster.create({"apiVersion": "v1", "kind": "Pod",
                             "metadata": {"name": name, "annotations": annotations or {}},
                             "spec": {"containers": containers, **spec}})

    def statuses(self, name):
        """Lets more time pass than any threshold needs."""
        self.cluster.advance(45)
        return self.cluster.get("pod", name)["status"]["containerStatuses"]

    def warnings(self):
        return {event["reason"] for event in self.cluster.list("events")
                if event["type"] == "Warning"}

    def test_every_kind_of_probe_and_hook_passes(self):
        for number, handler in enumerate(HANDLERS):
            self.start(f"p{number}", [container(handler)])
            [status] = self.statuses(f"p{number}")
            self.assertEqual((status["ready"], status["restartCount"]), (True, 0), handler)
            self.cluster.delete("pod", f"p{number}")
        self.cluster.advance(1)
        self.assertEqual(self.warnings(), set())

    def test_a_probe_of_a_host_network_pods_loopback_passes(self):
        self.start("p", [container({"tcpSocket": {"host": "127.0.0.1", "port": 1}})],
                   hostNetwork=True)
        self.assertTrue(self.statuses("p")[0]["ready"])

    def test_readiness_fails_while_the_annotation_is_there(self):
        self.start("p", [container(HANDLERS[0], "a"), container(HANDLERS[3], "b")])
        for annotations, ready in (({}, [True, True]), ({f"{FAIL}.b": "readiness"}, [True, False]),
                                   ({FAIL: "preStop, readiness"}, [False, False]),
                                   ({}, [True, True])):
            self.cluster.settle()
            pod = self.cluster.get("pod", "p")
            pod["metadata"]["annotations"] = annotations
            self.cluster.update(pod)
            self.assertEqual([(s["ready"], s["restartCount"]) for s in self.statuses("p")],
                             [(each, 0) for each in ready])
        self.assertEqual(self.warnings(), {"Unhealthy"})

    def test_other_injected_failures_restart_the_container(self):
        for handler in ("startup", "liveness", "postStart"):
            self.start(handler.lower(), [container(HANDLERS[1])], {FAIL: handler})
            self.assertGreater(self.statuses(handler.lower())[0]["restartCount"], 0, handler)
        self.assertIn("FailedPostStartHook", self.warnings())
        self.assertNotIn("FailedPreStopHook", self.warnings())

    def test_an_injected_pre_stop_failure_is_an_event(self):
        self.start("p", [container(HANDLERS[2])], {FAIL: "preStop"})
        self.assertTrue(self.statuses("p")[0]["ready"])
        self.cluster.delete("pod", "p")
        self.cluster.advance(1)
        self.assertEqual(self.warnings(), {"FailedPreStopHook"})


if __name__ == "__main__":
    unittest.main()
