"""A rolling upgrade of three servers and a worker from the last release, under pods and writes.

SKIFF_RELEASED_BINARY names the released program. `ninja -C build rolling_upgrade_suite` sets it.
"""

import contextlib
import http.client
import itertools
import os
import threading
import unittest

from support import SKIFF, eventually, hosts, image, lan, real_cluster
from support.machines import PODS

RELEASED = os.environ["SKIFF_RELEASED_BINARY"]
DEFAULT = "/api/v1/namespaces/default"
ECHO = "echo.default.svc.cluster.local"
JOBS = "/apis/batch/v1/namespaces/default/jobs"


class Writer:
    """Creates ConfigMaps through each server in turn, and remembers the acknowledged ones."""

    def __init__(self, servers):
        self.servers, self.written, self.stopping = servers, [], threading.Event()
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    def _run(self):
        for number, server in enumerate(itertools.cycle(self.servers)):
            if self.stopping.wait(0.02):
                return
            name = f"written-{number}"
            with contextlib.suppress(OSError, http.client.HTTPException):
                status, _ = server.api.ask("POST", f"{DEFAULT}/configmaps",
                                           {"metadata": {"name": name}, "data": {"name": name}})
                self.written += [name] * (status == 201)

    def await_progress(self):
        before = len(self.written)
        eventually(lambda: len(self.written) > before + len(self.servers))

    def close(self):
        self.stopping.set()
        self.thread.join()


class RollingUpgrade(unittest.TestCase):
    def setUp(self):
        self.lan, self.numbers = lan.Lan(self.addCleanup, booted=True), itertools.count()
        self.servers = [self.lan.server(name, "--nodes", "1") for name in ("a", "b", "c")]
        self.worker = self.lan.worker("w")
        for machine in *self.servers, self.worker:
            machine.binary = RELEASED
        first = self.servers[0].start()
        for server in self.servers[1:]:
            first.add_member(server)
        for server in self.servers:
            image.load_image(server.data, self.lan.directory / "image.tar", RELEASED)
        self.worker.join(first)
        self.nodes = eventually(lambda: len(nodes := self.node_versions()) == 4 and sorted(nodes))
        self.pods = [self.lan.pod(first.api, f"on-{node}", node) for node in self.nodes]
        self.service = first.api.call("POST", f"{DEFAULT}/services", {
            "metadata": {"name": "echo"},
            "spec": {"selector": {"app": self.pods[-1].name}, "ports": [{"port": 8080}]}})
        self.stream = lan.LongStream(self.pods[0], self.pods[-1])
        self.addCleanup(self.stream.close)
        self.writer = Writer(self.servers)
        self.addCleanup(self.writer.close)

    @property
    def api(self):
        return self.servers[0].api

    def node_versions(self):
        return {node["metadata"]["name"]: node["status"]["nodeInfo"]["containerRuntimeVersion"]
                for node in self.api.get("/api/v1/nodes")["items"]}

    def run_on_each_node(self):
        names = {f"new-{next(self.numbers)}": node for node in self.nodes}
        for name, node in names.items():
            self.api.call("POST", PODS, image.pod(name, f"echo {name}", nodeName=node))
        for name in names:
            eventually(lambda name=name: self.api.phase(name), "Succeeded")
        for server, name in itertools.product(self.servers, names):
            eventually(lambda s=server, n=name: s.api.ask("GET", f"{PODS}/{n}/log"),
                       (200, f"{name}\n"))

    def assert_works(self):
        self.writer.await_progress()
        self.stream.assert_flows()
        self.run_on_each_node()
        for pod in self.pods:
            self.assertEqual(real_cluster.pid_with(pod.marker), pod.pid)
            status = self.api.get(f"{PODS}/{pod.name}")["status"]
            self.assertEqual((status["phase"], status["containerStatuses"][0]["restartCount"]),
                             ("Running", 0))
            eventually(lambda pod=pod: lan.resolve(pod, ECHO, hosts.UDP),
                       self.service["spec"]["clusterIP"])

    def replace(self, machine, binary):
        machine.stop()
        machine.binary = binary
        machine.start()
        self.assert_works()

    def start_job(self):
        """The Job counts its runs in the returned directory, and ends once that has `go`."""
        shared = self.lan.directory / "shared"
        shared.mkdir()
        script = "echo run >>/shared/runs; until [ -e /shared/go ]; do sleep 1; done"
        spec = image.pod("job", script, nodeName="w",
                         volumes=[{"name": "shared", "hostPath": {"path": str(shared)}}])["spec"]
        spec["containers"][0]["volumeMounts"] = [{"name": "shared", "mountPath": "/shared"}]
        self.api.call("POST", JOBS, {"metadata": {"name": "job"},
                                     "spec": {"template": {"spec": spec}}})
        eventually((shared / "runs").exists)
        return shared

    def test_pods_connections_and_writes_survive_and_a_machine_can_go_back(self):
        shared = self.start_job()
        self.assert_works()
        old = set(self.node_versions().values())
        for machine in *reversed(self.servers), self.worker:
            self.replace(machine, SKIFF)
        eventually(lambda: old & set(self.node_versions().values()), set())
        (shared / "go").touch()
        eventually(lambda: self.api.get(f"{JOBS}/job")["status"].get("succeeded"), 1)
        self.assertEqual((shared / "runs").read_text(), "run\n")

        self.replace(self.servers[1], RELEASED)
        self.writer.close()
        for server in self.servers:
            stored = {each["metadata"]["name"]: each["data"].get("name")
                      for each in server.api.get(f"{DEFAULT}/configmaps")["items"]}
            self.assertEqual([name for name in self.writer.written if stored.get(name) != name], [])


if __name__ == "__main__":
    lan.main()
