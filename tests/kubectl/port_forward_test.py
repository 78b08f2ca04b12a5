"""kubectl port-forward, to ports of real pods."""

import concurrent.futures
import os
import re
import socket
import subprocess
import threading

from support import image
from support.kubectl import SOON, KubectlTest, main

ECHO = 7000


def exchange(port, data):
    """All that comes back for `data`."""
    with socket.create_connection(("127.0.0.1", port), SOON) as client:
        def send():
            client.sendall(data)
            client.shutdown(socket.SHUT_WR)
        sender = threading.Thread(target=send)
        sender.start()
        back = b"".join(iter(lambda: client.recv(1 << 16), b""))
        sender.join()
        return back


class PortForward(KubectlTest):
    WEBSOCKETS = "true"

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.environment["KUBECTL_PORT_FORWARD_WEBSOCKETS"] = cls.WEBSOCKETS
        echo = image.pod("echo", f"exec busybox nc -ll -p {ECHO} -e cat")
        echo["spec"]["containers"][0]["readinessProbe"] = {"tcpSocket": {"port": ECHO},
                                                           "periodSeconds": 1}
        cls.create(echo)

    def forward(self, port, pod="echo"):
        """The client, and where it listens."""
        client = subprocess.Popen(["kubectl", "port-forward", pod, f":{port}"],
                                  env=self.environment, stdout=subprocess.PIPE,
                                  stderr=subprocess.PIPE, text=True)
        self.addCleanup(client.communicate)
        self.addCleanup(client.kill)
        return client, int(re.search(r":(\d+) ->", client.stdout.readline())[1])

    def test_connections_do_not_mix(self):
        local = self.forward(ECHO)[1]
        sent = [os.urandom(size) for size in (5 << 20, 1, 1000, *[100_000] * 20)]
        # Not more at once: busybox lets three wait, of which one may be a probe, and resets others.
        with concurrent.futures.ThreadPoolExecutor(2) as clients:
            back = list(clients.map(lambda data: exchange(local, data), sent))
        self.assertTrue(back == sent)

    def test_a_pod_without_a_network(self):
        closed = image.pod("closed", f"exec busybox nc -ll -p {ECHO} -e cat")
        closed["metadata"]["annotations"] = {"skiff.dev/network": "none"}
        closed["spec"]["containers"][0]["readinessProbe"] = {"tcpSocket": {"port": ECHO},
                                                             "periodSeconds": 1}
        self.create(closed)
        self.assertEqual(exchange(self.forward(ECHO, "closed")[1], b"hello"), b"hello")
        kept = self.kubectl("patch", "pod", "closed", "--subresource=status", "--type=merge",
                            "-p", '{"metadata": {"annotations": null}}', "-o", "yaml")
        self.assertIn("skiff.dev/network: none", kept[0])

    def test_nobody_listens(self):
        client, local = self.forward(ECHO + 1)
        self.assertEqual(exchange(local, b""), b"")
        said = client.communicate(timeout=SOON)[1]
        self.assertRegex(said, f"error forwarding port {ECHO + 1} to pod echo, uid .*refused")
        self.assertEqual(client.returncode, 1)


class PortForwardWithoutWebSocket(PortForward):
    WEBSOCKETS = "false"


if __name__ == "__main__":
    main()
