"""Published ports. The cluster has two nodes, and containers run on both."""

import signal
import socket
import subprocess
import sys
import urllib.request

import support
from support import eventually
from support.docker_engine import IMAGE, EngineTest, main

SERVE = "hostname > /tmp/index.html; exec httpd -f -p 80 -h /tmp"
UDP_ECHO = """import socket
server = socket.socket(type=socket.SOCK_DGRAM)
server.bind(("", 69))
while True:
    server.sendto(*server.recvfrom(512))
"""


def get(port, host="127.0.0.1"):
    """Returns the server's host name, or None if the connection is refused."""
    try:
        with urllib.request.urlopen(f"http://{host}:{port}/", timeout=support.PATIENCE) as reply:
            return reply.read().decode().strip()
    except urllib.error.URLError as error:
        if isinstance(error.reason, ConnectionRefusedError):
            return None
        raise


class Ports(EngineTest):
    options = ("--nodes", "2")

    def serve(self, *words):
        return self.detach(*words, IMAGE, "sh", "-c", SERVE)

    def port(self, container, port="80/tcp"):
        return int(self.engine.inspect(container)["NetworkSettings"]["Ports"][port][0]["HostPort"])

    def serves(self, container, port, host="127.0.0.1"):
        eventually(lambda: get(port, host) == container[:12])

    def test_chosen_ports_lead_to_containers_on_every_node(self):
        self.docker("network", "create", "front")
        nodes = set()
        while len(nodes) < 2:
            container = self.serve("-P", "--expose=80", "--network=front")
            self.serves(container, self.port(container))
            address = self.engine.inspect(container)["NetworkSettings"]["Networks"]["front"]
            nodes.add(address["IPAddress"].rpartition(".")[0])
        # Another container reaches the port through its gateway.
        url = f"http://{address['Gateway']}:{self.port(container)}/"
        self.assertEqual(self.docker("run", "--rm", IMAGE, "wget", "-qO-", url), container[:12])

    def test_a_port_refuses_connections_until_the_container_listens(self):
        container = self.detach("-p", "80", IMAGE, "sleep", "1000")
        port = self.port(container)
        self.assertIsNone(get(port))
        self.docker("exec", "-d", container, "sh", "-c", SERVE)
        self.serves(container, port)

    def test_a_fixed_port_has_one_owner_and_is_free_after_its_exit(self):
        first = self.serve("-p", "8080:80", "--expose=81")
        self.serves(first, 8080)
        self.assertEqual(self.docker("ps", "--format={{.Ports}}", "--filter=publish=8080"),
                         "81/tcp, 0.0.0.0:8080->80/tcp")
        second = self.docker("create", "-p", "8080:80", IMAGE, "sh", "-c", SERVE)
        self.addCleanup(self.docker, "rm", "-f", second)
        self.assertIn("port is already allocated", self.fails("start", second))
        self.docker("stop", "-t0", first)
        self.assertEqual(self.docker("port", first), "")
        self.docker("start", second)
        self.serves(second, 8080)
        self.assertEqual(self.port(self.serve("-p", "8080-8081:80")), 8081)

    def test_ports_follow_disconnect_and_connect(self):
        container = self.serve("-p", "8085:80")
        self.serves(container, 8085)
        self.docker("network", "disconnect", "bridge", container)
        self.assertEqual((self.docker("port", container), get(8085)), ("", None))
        self.docker("network", "connect", "bridge", container)
        self.serves(container, 8085)

    def test_a_port_of_another_program_fails_the_start(self):
        with socket.create_server(("127.0.0.1", 0)) as server:
            port = server.getsockname()[1]
            self.assertIn("address already in use",
                          self.fails("run", "--rm", "-p", f"{port}:80", IMAGE, "true"))

    def test_a_port_on_one_address(self):
        subprocess.run(["ip", "address", "add", "192.0.2.1/32", "dev", "lo"], check=True)
        local, other = self.serve("-p", "127.0.0.1:8090:80"), self.serve("-p", "192.0.2.1:8091:80")
        self.serves(local, 8090)
        self.serves(other, 8091, "192.0.2.1")
        self.assertEqual([get(8090, "192.0.2.1"), get(8091)], [None, None])
        for address, text in ("192.0.2.2", "Cannot assign"), ("[::1]", "HostIp"):
            self.assertIn(text, self.fails("run", "--rm", "-p", f"{address}::80", IMAGE, "true"))

    def test_udp(self):
        container = self.detach("-p", "69/udp", IMAGE, "sleep", "1000")
        # Busybox has no UDP server.
        pid = self.engine.inspect(container)["State"]["Pid"]
        server = self.enterContext(subprocess.Popen(
            ["nsenter", f"--target={pid}", "--net", sys.executable, "-c", UDP_ECHO]))
        self.addCleanup(server.kill)

        def ask():
            with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client:
                client.settimeout(0.2)
                client.sendto(b"ping", ("127.0.0.1", port))
                try:
                    return client.recv(512)
                except TimeoutError:
                    return None
        port = self.port(container, "69/udp")
        self.assertEqual(eventually(ask), b"ping")

    def test_ports_work_while_skiff_is_down_and_after_its_restart(self):
        container = self.serve("-p", "80", "-p", "8095:80")
        self.serves(container, 8095)
        before = self.docker("port", container)
        self.engine.process.stop(signal.SIGKILL)
        self.assertEqual(get(8095), container[:12])
        self.engine.start()
        self.assertEqual(self.docker("port", container), before)
        self.serves(container, 8095)
        self.docker("restart", "-t0", container)
        self.serves(container, 8095)


if __name__ == "__main__":
    main()
