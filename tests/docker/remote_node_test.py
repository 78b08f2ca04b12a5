"""Streams and files of a container that runs on another machine than the daemon."""

import pathlib
import unittest

import support
from support import lan
from support.docker_engine import DOCKER, IMAGE, IMAGES, Engine, busybox_layer


class RemoteNodeTest(unittest.TestCase):
    def test_streams_and_files(self):
        network = lan.Lan(self.addCleanup)
        engine = Engine(support.temporary_directory(self.addCleanup), images=None)
        server = network.server("server", "--nodes", "1", "--docker-socket", engine.socket)
        engine.data_dir = server.data
        engine.load(busybox_layer(), IMAGES)
        engine.process = server.start().process
        for node in server.api.get("/api/v1/nodes")["items"]:
            server.api.call("PATCH", f"/api/v1/nodes/{node['metadata']['name']}",
                            {"spec": {"unschedulable": True}})
        network.worker("worker").join(server)
        docker = engine.docker

        self.assertEqual(docker("run", "--rm", "-i", IMAGE, "cat", input="piped"), "piped")
        container = docker("create", "-t", IMAGE, "sh", "-c", "cat /note; exec sleep 999")
        self.addCleanup(engine.run, "rm", "-f", container)
        note = pathlib.Path(engine.directory, "note")
        note.write_text("copied\n")
        docker("cp", note, f"{container}:/")
        docker("start", container)
        pods = server.api.get("/api/v1/namespaces/docker/pods")["items"]
        self.assertEqual({pod["spec"]["nodeName"] for pod in pods}, {"worker"})
        support.eventually(lambda: docker("logs", container), "copied")
        self.assertEqual(docker("exec", "-u", "nobody", "-e", "A=b &c", "-w", "/tmp", container,
                                "sh", "-c", "echo $(id -u) $A $PWD | tee out"), "65534 b &c /tmp")
        self.assertEqual(engine.request("POST", f"/containers/{container}/resize?h=9&w=8")[0], 200)
        self.assertEqual(docker("exec", container, "stty", "-F", "/dev/console", "size"), "9 8")
        self.assertIn("sleep 999", docker("top", container))
        docker("kill", container)
        docker("cp", f"{container}:/tmp/out", note)
        self.assertEqual(note.read_text(), "65534 b &c /tmp\n")
        self.assertIn("A /note", docker("diff", container))
        self.assertEqual(docker("run", "--rm", docker("commit", container), "cat", "/note"),
                         "copied")


if __name__ == "__main__":
    support.require(DOCKER)
    lan.main()
