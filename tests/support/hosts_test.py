"""A Host keeps its processes, name and /run to itself, and loses them with its power."""

import os
import signal
import unittest

from support import hosts, start


class Hosts(unittest.TestCase):
    def test_power_off_ends_the_processes_and_keeps_the_network(self):
        host = hosts.Host.new()
        self.addCleanup(host.close)
        host.boot("first")
        marker = f"/run/skiff-host-test-{os.getpid()}"
        self.assertEqual(host.sh(f"touch {marker}; ip address add 192.0.2.1 dev lo; hostname"),
                         "first\n")
        self.assertFalse(os.path.exists(marker))
        self.assertNotEqual(os.uname().nodename, "first")
        with start("dev", "--runtime", "fake", "--listen", "127.0.0.1:0", "--kubeconfig",
                   "/run/kubeconfig", host=host, env=dict(os.environ, HOME="/run")) as dev:
            self.assertIn("skiff", host.sh("cat /proc/[0-9]*/comm || true").split())
            host.power_off()
            self.assertEqual(dev.returncode, -signal.SIGKILL)
        host.boot("second")
        self.assertEqual(host.sh("hostname; ls /run"), "second\n")
        self.assertIn("192.0.2.1", host.sh("ip address"))


if __name__ == "__main__":
    hosts.main()
