"""Stopping `skiff dev` or a worker with its pods honours hooks and grace periods."""

import os
import signal
import unittest
import unittest.mock

from support import PATIENCE, eventually, image, lan, machines, real_cluster

UNTIL_RELEASED = "until [ -e /out/release ]; do sleep 0.1; done"


class Stop(unittest.TestCase):
    def setUp(self):
        self.lan = lan.Lan(self.addCleanup)
        self.out = self.lan.directory / "out"
        self.out.mkdir()

    def dev(self, *flags):
        server = machines.Server(self.lan.directory, "dev", self.addCleanup, *flags, command="dev",
                                 host=self.lan.host("dev"))
        image.load_image(server.data, self.lan.directory / "image.tar")
        return server.start()

    def container(self, name, on_term, **fields):
        script = (f"trap '{on_term}; echo {name} >>/out/steps; exit' TERM; : >/out/{name}; "
                  if on_term else f": >/out/{name}; ") + "sleep 1000 & wait"
        return {"name": name, "image": image.IMAGE, "command": ["sh", "-c", script],
                "env": [{"name": "MARKER", "value": str(self.out)}],
                "volumeMounts": [{"name": "out", "mountPath": "/out"}], **fields}

    def run_pod(self, server, container, grace=600, **spec):
        name = container["name"]
        pod = image.pod(name, terminationGracePeriodSeconds=grace,
                        volumes=[{"name": "out", "hostPath": {"path": str(self.out)}}], **spec)
        pod["spec"]["containers"] = [container]
        server.api.call("POST", machines.PODS, pod)
        eventually((self.out / name).exists)
        eventually(lambda: server.api.phase(name), "Running")

    def steps(self):
        return (self.out / "steps").read_text().split() if (self.out / "steps").exists() else []

    def assert_ends(self, daemon):
        self.assertEqual(daemon.process.wait(PATIENCE), 0)
        self.assertEqual(real_cluster.pids_with(f"MARKER={self.out}"), [])

    def test_hooks_then_the_signal_then_sidecars_on_all_nodes_at_once(self):
        server = self.dev("--nodes", "2")
        hook = {"preStop": {"exec": {"command": ["sh", "-c", "echo hook >>/out/steps"]}}}
        self.run_pod(server, self.container("db", UNTIL_RELEASED, lifecycle=hook),
                     nodeName="node-0",
                     initContainers=[self.container("sidecar", ":", restartPolicy="Always")])
        self.run_pod(server, self.container("deaf", None), grace=1, nodeName="node-0")
        self.run_pod(server, self.container("other", ":"), nodeName="node-1",
                     restartPolicy="Always")
        server.process.terminate()
        eventually(lambda: "waiting for 1 pod to stop: default/db (up to 5" in server.log())
        self.assertCountEqual(self.steps(), ["hook", "other"])
        self.assertEqual(server.api.phase("db"), "Running")
        (self.out / "release").touch()
        self.assert_ends(server)
        self.assertEqual(self.steps()[2:], ["db", "sidecar"])

        server.stop()
        server.start()  # A container that was told to exit has not completed its work.
        eventually(lambda: server.api.phase("db"), "Failed")
        eventually(lambda: real_cluster.pids_with(f"MARKER={self.out}"))
        server.stop()

    def test_a_second_signal_ends_the_wait(self):
        server = self.dev()
        self.run_pod(server, self.container("deaf", None))
        server.process.send_signal(signal.SIGINT)
        eventually(lambda: "default/deaf" in server.log())
        server.process.send_signal(signal.SIGINT)
        self.assert_ends(server)

    def test_a_worker_runs_hooks_and_the_environment_limits_its_wait(self):
        server = self.lan.server("a").start()
        image.load_image(server.data, self.lan.directory / "image.tar")
        with unittest.mock.patch.dict(os.environ, SKIFF_STOP_TIMEOUT="soon"):
            self.assertIn("not a duration", self.lan.server("b").refusal())
        with unittest.mock.patch.dict(os.environ, SKIFF_STOP_TIMEOUT="5s"):
            worker = self.lan.worker("w").join(server, "--stop-pods")
        hook = {"preStop": {"exec": {"command": ["sh", "-c", "echo hook >>/out/steps; sleep 999"]}}}
        self.run_pod(server, self.container("deaf", None, lifecycle=hook))
        worker.process.terminate()
        self.assert_ends(worker)
        self.assertEqual(self.steps(), ["hook"])


if __name__ == "__main__":
    os.environ.pop("SKIFF_STOP_TIMEOUT", None)
    lan.main()
