"""A node that stops with its pods ends them in order of priority, and unmounts in between."""

import json
import os
import signal

from driver_case import DriverCase
from storage_case import consumer, main
from support import PATIENCE, eventually

TEARDOWN = ["NodeUnpublishVolume", "NodeUnstageVolume"]


class ShutdownTest(DriverCase):
    def start_writer(self, name, priority, on_term="exit", source=None):
        """Starts a pod that notes its start and SIGTERM in the driver's list of calls."""
        def note(what):
            return f"echo '{json.dumps({'method': what, 'volume_id': name})}' >> /calls"
        self.api.call("POST", "/apis/scheduling.k8s.io/v1/priorityclasses",
                      {"metadata": {"name": name}, "value": priority})
        if source is None:
            self.provision(name)
        script = (f"stop() {{ {note('SIGTERM')}; {on_term}; }}; trap stop TERM; {note('start')}; "
                  "while true; do sleep 0.1; done; true")
        pod = consumer(name, source or name, script, priorityClassName=name)
        spec = pod["spec"]
        spec["terminationGracePeriodSeconds"] = 1000
        spec["volumes"].append({"name": "log", "hostPath": {"path": f"{self.backend.data}/calls"}})
        spec["containers"][0]["volumeMounts"].append({"name": "log", "mountPath": "/calls"})
        self.start(pod)
        eventually(lambda: self.backend.calls("start", name))

    def steps(self, *names):
        calls = map(json.loads, (self.backend.data / "calls").read_text().splitlines())
        return [(call["volume_id"], call["method"]) for call in calls
                if call.get("volume_id") in names and call["method"] in ["SIGTERM", *TEARDOWN]]

    def tearDown(self):
        self.worker.start()

    def test_priorities_stop_in_turn_and_the_driver_last(self):
        self.start_writer("high", 1000)  # The driver has the priority 0.
        self.start_writer("middle", 10, source={"emptyDir": {}})
        self.start_writer("low", -5, "sleep 0.5; echo saved > /data/file; exit")
        self.stop_worker()
        self.assertEqual(self.steps("low", "middle", "high"), [
            *[("low", step) for step in ["SIGTERM", *TEARDOWN]], ("middle", "SIGTERM"),
            *[("high", step) for step in ["SIGTERM", *TEARDOWN]]])
        self.assertEqual((self.backend.data / "volumes/low/data/file").read_text(), "saved\n")

    def test_second_signal_keeps_the_order(self):
        self.start_writer("stubborn", 0, "true")
        self.worker.process.send_signal(signal.SIGTERM)
        eventually(lambda: "default/stubborn" in self.worker.log())
        self.worker.process.send_signal(signal.SIGTERM)
        self.worker.process.wait(PATIENCE)
        self.stop_worker()
        self.assertEqual([step for _, step in self.steps("stubborn")], ["SIGTERM", *TEARDOWN])

    def test_failing_driver_is_reported_and_does_not_block_the_stop(self):
        self.start_writer("stuck", 0)
        with self.fault("fail-NodeUnpublishVolume"):
            self.stop_worker()
        self.assertIn("has not unmounted the volumes of pod default/stuck", self.worker.log())


if __name__ == "__main__":
    os.environ.pop("SKIFF_STOP_TIMEOUT", None)
    main("protoc")
