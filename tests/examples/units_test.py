"""examples/units starts programs in order on every node, and restarts them."""

import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

from support import ROOT, SKIFF, hosts, real_cluster

EXAMPLE = ROOT / "examples/units"
LIBRARY = os.path.join(os.path.dirname(SKIFF), "libskiff.so")
ENVIRONMENT = dict(os.environ, PYTHONPATH=str(ROOT / "bindings/python"), SKIFF_LIBRARY=LIBRARY)
PROGRAM = [sys.executable, "-B", EXAMPLE / "units.py"]


class Units(unittest.TestCase):
    def test_order_and_restart(self):
        cluster = real_cluster.Cluster(hosts.Namespace(), self.addCleanup, "--nodes", "2",
                                       "--runtime", "process")
        shared = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shared.chmod(0o777)
        file = shared / "units.toml"
        file.write_text((EXAMPLE / "units.toml").read_text().replace("/tmp/", f"{shared}/"))
        program = self.enterContext(subprocess.Popen(
            [*PROGRAM, file, cluster.directory / "kubeconfig"], env=ENVIRONMENT, text=True,
            stdout=subprocess.PIPE))
        self.addCleanup(program.kill)

        def restarts():
            return {(pod["spec"]["nodeName"], status["name"]): status["restartCount"]
                    for pod in cluster.call("GET", "/api/v1/namespaces/units/pods")["items"]
                    for status in pod["status"].get("containerStatuses", []) if status["ready"]}

        self.assertEqual(program.stdout.readline(), "ready\n")
        lines = [program.stdout.readline() for _ in range(6)]
        names = ["spool", "collector", "reporter"]
        for node in "node-0", "node-1":
            self.assertEqual([line for line in lines if line.startswith(node)],
                             [f"{node}: {name} is up\n" for name in names])
        # A unit that started too early would have failed.
        wanted = {(node, name): 0 for node in ("node-0", "node-1") for name in names}
        self.assertEqual(restarts(), wanted)

        subprocess.run(["pkill", "-KILL", "-xf", f"tail -f {shared}/units-node-1/log"], check=True)
        hosts.eventually(restarts, wanted | {("node-1", "reporter"): 1})
        (shared / "units-node-0/spool").unlink()
        hosts.eventually(lambda: {node for node, _ in restarts()}, {"node-1"})

    def test_a_cycle_is_refused(self):
        refused = subprocess.run(
            [*PROGRAM, "/dev/stdin"], env=ENVIRONMENT, text=True, capture_output=True, check=False,
            input='a = {command = "true", requires = ["a"]}')
        self.assertIn("these units require each other", refused.stderr)


if __name__ == "__main__":
    hosts.main()
