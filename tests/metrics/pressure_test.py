"""Node pressure with real containers. A threshold of 100 % is always met."""

import json
import signal
import unittest

from support import hosts, image
from support.hosts import Namespace, eventually
from support.real_cluster import PODS, Cluster

SLEEP = "trap exit TERM; echo started; sleep 1000 & wait"


class RealPressureTest(unittest.TestCase):
    def test_the_pod_that_uses_most_is_evicted_first(self):
        host = Namespace.new()
        self.addCleanup(host.close)
        cluster = Cluster(host, self.addCleanup)
        scripts = {"disk": "head -c 2000000 /dev/zero > /tmp/data",
                   "idle": "head -c 500000 /dev/zero > /tmp/data"}
        scripts["pids"] = "for i in 1 2 3 4 5 6; do sleep 1000 & done"
        for name, script in scripts.items():
            cluster.call("POST", PODS, image.pod(name, f"{script}; {SLEEP}"))
        for name in scripts:
            eventually(lambda name=name: cluster.call("GET", f"{PODS}/{name}")["status"]["phase"],
                       "Running")
            eventually(lambda name=name: cluster.call("GET", f"{PODS}/{name}/log"), "started\n")

        def evictions():
            events = cluster.call("GET", "/api/v1/events?fieldSelector=reason=Evicted")["items"]
            events.sort(key=lambda event: int(event["metadata"]["resourceVersion"]))
            return [(event["involvedObject"]["name"], event["message"]) for event in events]

        for name, resource, condition, victim in (
                ("nodefs.available", "ephemeral-storage", "disk-pressure", "disk"),
                ("pid.available", "pids", "pid-pressure", "pids")):
            cluster.stop(signal.SIGKILL)  # The pods go on running.
            cluster.flags = ("--eviction-hard", f"{name}<100%")
            cluster.start()
            found = eventually(lambda resource=resource: [
                pod for pod, message in evictions() if f"resource: {resource}." in message])
            self.assertEqual(found[0], victim)
            eventually(lambda condition=condition: f"node.kubernetes.io/{condition}"
                       in json.dumps(cluster.call("GET", "/api/v1/nodes/node-0")["spec"]))
            eventually(lambda victim=victim: cluster.call("GET", f"{PODS}/{victim}")["status"]
                       .get("reason"), "Evicted")


if __name__ == "__main__":
    hosts.main()
