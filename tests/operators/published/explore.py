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


def is_kopf_finalizer_bug(finding):
    """kopf 1.45 adds its finalizer with a JSON patch that tests the resourceVersion. If the reply
    is lost, the retry gets 422, and kopf keeps the patch for the next event. There it skips the
    handlers because a patch is pending. That patch changes nothing, so no further event comes."""
    return finding["point"].startswith("lost-reply:") and re.search(
        r"^write \d+: (patch \S+ \S+) \(200\)\nfault: .*\n(?:.*\n)*write: \1 \(422\)$",
        "\n".join(finding["timeline"]), re.MULTILINE)


def is_kopf_status_bug(finding):
    """kopf marks an object as handled in write 6, and writes the status subresource afterwards.
    After a crash between the two, the handler does not run again, and the status is lost."""
    return finding["point"] == "crash:6" and finding["differences"][0].endswith(
        "devserverusers.devserver.io/ann: it has no {.status.phase}")


def is_dask_phase_race(finding):
    """One handler creates the Service and later sets the phase Pending. Another sets Running when
    it sees that Service. If the second is faster, the DaskCluster stays Pending."""
    lines = finding["differences"]
    return re.search(r'phase is "(Pending|Running)"', lines[-1]) and all(
        re.match(r"daskclusters\S+ \S+ (status.phase|\S+/last-handled-configuration) is", line)
        for line in lines)


def is_dask_lost_retry(finding):
    """The handler that creates the components runs only in the phase Created. If it fails after
    the Service exists, the other handler sets Running, and the worker group is never created."""
    return finding["point"].startswith("lost-reply:") and re.search(
        r"^write \d+: create services default/shop-scheduler \(201\)\nfault: ",
        "\n".join(finding["timeline"]), re.MULTILINE)


class PublishedControllers(unittest.TestCase):
    def explore(self, program, manifest, awaited, *options):
        scenario = f'"$SKIFF" apply -f {manifest} && "$SKIFF" wait --timeout 110s {awaited}'
        done = subprocess.run(
            [support.SKIFF, "test", "explore", "--json", "--nodes", "2", "--program", program,
             "--scenario", scenario, *options,
             *shlex.split(os.environ.get("EXPLORE_OPTIONS", ""))],
            cwd=Path(__file__).parent, stdout=subprocess.PIPE, check=False)
        self.assertIn(done.returncode, (0, 1))
        report = json.loads(done.stdout)
        print(report["report"], flush=True)
        self.assertRegex(report["summary"], r"\d (same|different|failed)")
        self.assertEqual([finding["point"] for finding in report["findings"]
                          if not (program.startswith(KOPF) and is_kopf_finalizer_bug(finding))
                          and not is_kopf_status_bug(finding) and not is_dask_lost_retry(finding)
                          and not is_dask_phase_race(finding)], [])

    def test_kube_controller_manager(self):
        controllers = ",".join(f"{kind}-controller"
                               for kind in ("deployment", "replicaset", "statefulset", "daemonset"))
        self.explore('exec "$PROGRAMS/kubernetes/bin/kube-controller-manager" --secure-port=0 '
                     f'--kubeconfig="$KUBECONFIG" --leader-elect=false --controllers={controllers}',
                     "workloads.yaml", "--for create pod/db-0", "--controllers-off", controllers)

    def test_dask_operator(self):
        [crds] = PROGRAMS.glob(
            "venv/lib/*/site-packages/dask_kubernetes/operator/deployment/helm/*/crds")
        self.explore(KOPF + "dask_kubernetes.operator.controller", "dask.yaml",
                     "--for create daskworkergroup/shop-default", "-f", crds, *KOPF_OPTIONS)

    def test_devserver_operator(self):
        self.explore(KOPF + "devserver.operator.operator", "devserver.yaml",
                     "--for 'jsonpath={.status.phase}=Ready' devserveruser/ann", "-f",
                     "devserver-crd.yaml", *KOPF_OPTIONS)


if __name__ == "__main__":
    support.main()
