"""A rotation of the client CA with a real container and an open `kubectl exec`."""

import shutil
import subprocess

from support import SKIFF, kubectl
from support.image import pod


class RealPodTest(kubectl.KubectlTest):
    def test_the_pod_keeps_running_and_the_old_exec_ends(self):
        self.create(pod("app", "cat /proc/sys/kernel/random/uuid > /started; sleep 1000"))
        started = kubectl.eventually(lambda: self.kubectl(
            "exec", "app", "--", "sh", "-c", "cat /started; true")[0])
        lost = shutil.copy(self.environment["KUBECONFIG"], f"{self.directory}/lost")
        shell = self.enterContext(subprocess.Popen(
            ["kubectl", "--kubeconfig", lost, "exec", "app", "--", "sh", "-c",
             "echo open; sleep 1000"], env=self.environment, stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL))
        self.addCleanup(shell.kill)
        self.assertEqual(shell.stdout.readline(), b"open\n")
        subprocess.run([SKIFF, "certificate", "rotate-client-ca", "--data-dir",
                        f"{self.directory}/data", "--kubeconfig", self.environment["KUBECONFIG"]],
                       env=self.environment, check=True)
        shell.wait(kubectl.SOON)
        self.assertIn("logged in", self.kubectl("--kubeconfig", lost, "get", "pods", code=1)[1])
        self.assertEqual(self.kubectl("exec", "app", "--", "cat", "/started")[0], started)


if __name__ == "__main__":
    kubectl.main()
