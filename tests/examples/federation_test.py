"""examples/federation moves replicas away from a cluster that fails, and back."""

import os
import signal
import subprocess
import sys
import unittest

from support import ROOT, SKIFF, eventually, machines, temporary_directory

EXAMPLE = ROOT / "examples/federation"
WEB = "/apis/apps/v1/namespaces/default/deployments/web"


def available(*clusters):
    answers = [cluster.api.ask("GET", WEB) for cluster in clusters]
    return [body["status"].get("availableReplicas", 0) if code == 200 else 0
            for code, body in answers]


class Federation(unittest.TestCase):
    def test_replicas_follow_the_healthy_clusters(self):
        directory = temporary_directory(self.addCleanup)
        east, west, south = clusters = [
            machines.Server(directory, name, self.addCleanup, "--runtime", "fake",
                            command="dev").start() for name in ("east", "west", "south")]
        library = os.path.join(os.path.dirname(SKIFF), "libskiff.so")
        program = self.enterContext(subprocess.Popen(
            [sys.executable, "-B", EXAMPLE / "federate.py", "--grace", "1", EXAMPLE / "web.yaml",
             *(cluster.kubeconfig for cluster in clusters)],
            env=dict(os.environ, PYTHONPATH=str(ROOT / "bindings/python"), SKIFF_LIBRARY=library)))
        self.addCleanup(program.kill)
        eventually(lambda: available(*clusters), [2, 2, 2])

        east.process.send_signal(signal.SIGSTOP)
        eventually(lambda: available(west, south), [3, 3])
        west.kill()
        eventually(lambda: available(south), [6])
        east.process.send_signal(signal.SIGCONT)
        west.start()
        eventually(lambda: available(*clusters), [2, 2, 2])

        south.api.call("PATCH", "/api/v1/nodes/node-0", {"spec": {"unschedulable": True}})
        eventually(lambda: available(*clusters), [3, 3, 0])


if __name__ == "__main__":
    unittest.main()
