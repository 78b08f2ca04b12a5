"""A reader of a log that falls behind its rotation is told so."""

import contextlib
import http.client
import os
import re
import signal
import subprocess
import unittest

from support import SKIFF, hosts, image
from support.hosts import PATIENCE, eventually
from support.real_cluster import Cluster

FLOOD_BYTES = 4000 * 25_000
SCRIPT = ("echo first; until test -e /signals/go; do sleep 0.1; done; "
          f"yes {'x' * 3999} | head -c {FLOOD_BYTES}; echo last; touch /signals/done; sleep 600")


class SlowReader(unittest.TestCase):
    def test_followers_report_the_lines_that_they_miss(self):
        cluster = Cluster(hosts.Namespace(), self.addCleanup)
        signals = cluster.directory / "signals"
        signals.mkdir()
        (cluster.directory / "compose.yaml").write_text(
            f"services: {{app: {{image: '{image.IMAGE}', stop_grace_period: 0s, "
            f"volumes: [./signals:/signals], command: [sh, -c, '{SCRIPT}']}}}}")
        command = [SKIFF, "compose", "-p", "flood"]
        place = {"cwd": cluster.directory, "stdout": subprocess.PIPE, "text": True,
                 "env": {"HOME": str(cluster.directory), "PATH": os.environ["PATH"]}}
        subprocess.run([*command, "up", "-d"], check=True, **place)
        poller = self.enterContext(
            subprocess.Popen([*command, "logs", "-f"], stderr=subprocess.STDOUT, **place))
        self.addCleanup(poller.kill)
        self.assertEqual(poller.stdout.readline(), "app | first\n")
        poller.send_signal(signal.SIGSTOP)

        pods = "/api/v1/namespaces/flood/pods"
        name = cluster.call("GET", pods)["items"][0]["metadata"]["name"]
        connection = self.enterContext(contextlib.closing(http.client.HTTPSConnection(
            cluster.url.hostname, cluster.url.port, context=cluster.tls, timeout=PATIENCE)))
        connection.request("GET", f"{pods}/{name}/log?follow=true")
        response = connection.getresponse()
        self.assertEqual(response.readline(), b"first\n")
        (signals / "go").touch()
        eventually((signals / "done").exists)

        received = dropped = 0
        while (line := response.readline()) != b"last\n":
            self.assertTrue(line)
            if notice := re.match(rb"skiff: this reader fell behind.* dropped (\d+) bytes", line):
                dropped += int(notice[1])
            else:
                received += len(line)
        self.assertGreater(dropped, 0)
        self.assertEqual(received + dropped, FLOOD_BYTES)
        poller.send_signal(signal.SIGCONT)
        self.assertIn("lines may be missing", poller.stdout.readline())


if __name__ == "__main__":
    hosts.main()
