"""Explores unmodified, published controllers. run_suite.sh installs them and runs this."""

import json
import os
import re
import shlex
import subprocess
import unittest
from pathlib import Path

import support

PROGRAMS = Path(os.environ["PROGRAMS"])
KOPF = 'exec "$PROGRAMS/venv/bin/kopf" run --standalone --all-namespaces -m '
# kopf runs a failed handler again after 60 seconds.
KOPF_OPTIONS = ["--patience", "75s", "--quiet-period", "500ms", "--start-timeout", "2m"]


class PublishedControllers(unittest.TestCase):
    def explore(self, program, manifest, *options, known_bugs=()):
        """Every difference must match one of the regular expressions `known_bugs`."""
        done = subprocess.run(
            [support.SKIFF, "test", "explore", "--json", "--nodes", "2", "--program", program,
             "--scenario", f'"$SKIFF" apply -f {manifest}', *options,
             *shlex.split(os.environ.get("EXPLORE_OPTIONS", ""))],
            cwd=Path(__file__).parent, stdout=subprocess.PIPE, check=False)
        self.assertIn(done.returncode, (0, 1))
        report = json.loads(done.stdout)
        print(report["report"], flush=True)
        self.assertIn(" same", report["summary"])
        self.assertEqual([(finding["point"], line)
                          for finding in report["findings"] for line in finding["differences"]
                          if not any(re.fullmatch(bug, line) for bug in known_bugs)], [])

    def test_kube_controller_manager(self):
        controllers = ",".join(f"{kind}-controller"
                               for kind in ("deployment", "replicaset", "statefulset", "daemonset"))
        self.explore('exec "$PROGRAMS/kubernetes/bin/kube-controller-manager" --secure-port=0 '
                     f'--kubeconfig="$KUBECONFIG" --leader-elect=false --controllers={controllers}',
                     "workloads.yaml", "--controllers-off", controllers)

    def test_dask_operator(self):
        [crds] = PROGRAMS.glob(
            "venv/lib/*/site-packages/dask_kubernetes/operator/deployment/helm/*/crds")
        self.explore(KOPF + "dask_kubernetes.operator.controller", "dask.yaml", "-f", crds,
                     *KOPF_OPTIONS)

    def test_devserver_operator(self):
        self.explore(KOPF + "devserver.operator.operator", "devserver.yaml", "-f",
                     "devserver-crd.yaml", *KOPF_OPTIONS)


if __name__ == "__main__":
    support.main()
