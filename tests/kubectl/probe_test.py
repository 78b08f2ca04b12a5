"""Probes of real containers."""

import re

from support import image
from support.kubectl import KubectlTest, eventually, main


class Probe(KubectlTest):
    def test_a_server_may_speak_tls(self):
        with open(self.environment["KUBECONFIG"], encoding="utf-8") as config:
            port = int(re.search(r"server: https://127\.0\.0\.1:(\d+)", config.read())[1])
        pod = image.pod("asked")
        pod["spec"]["containers"][0]["readinessProbe"] = {"httpGet": {
            "scheme": "HTTPS", "host": "127.0.0.1", "port": port, "path": "/readyz"}}
        self.create(pod)

    def test_a_command_that_is_not_there_ends_nobody(self):
        pod = image.pod("spared")
        pod["spec"]["restartPolicy"] = "Always"
        pod["spec"]["containers"][0]["livenessProbe"] = {
            "exec": {"command": ["nothing"]}, "periodSeconds": 1, "failureThreshold": 1}
        self.create(pod)
        eventually(lambda: "errored and resulted in unknown state" in
                   self.kubectl("events", "--for", "pod/spared")[0])
        restarts = "jsonpath={.status.containerStatuses[0].restartCount}"
        self.assertEqual(self.kubectl("get", "pod", "spared", "-o", restarts)[0], "0")


if __name__ == "__main__":
    main()
