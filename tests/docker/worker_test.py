"""Containers that the scheduler puts on another machine than the socket's."""

import unittest

from images.image_case import Image
from images.registries import MockRegistry
from support import lan, require
from support.docker_engine import DOCKER, Engine, busybox_layer


class OnAWorker(unittest.TestCase):
    def test_loaded_and_pulled_images_run_there(self):
        network = lan.Lan(self.addCleanup)
        engine = Engine(network.directory, images=None)
        server = network.server("server", "--nodes", "1", "--docker-socket", engine.socket).start()
        engine.process = server
        network.worker("worker").join(server)
        for node in server.api.get("/api/v1/nodes")["items"]:
            if (name := node["metadata"]["name"]) != "worker":
                server.api.call("PATCH", f"/api/v1/nodes/{name}", {"spec": {"unschedulable": True}})
        engine.docker("import", "-", "loaded", input=busybox_layer(), text=False)
        with server.enter():  # The worker cannot reach this registry.
            pulled = MockRegistry(self.addCleanup, Image(busybox_layer())).name
        engine.docker("pull", pulled)
        for image in ("loaded", pulled):
            self.assertEqual(engine.docker("run", image, "/bin/echo", "hello"), "hello")
        pods = server.api.get("/api/v1/namespaces/docker/pods")["items"]
        self.assertEqual([pod["spec"]["nodeName"] for pod in pods], ["worker", "worker"])


if __name__ == "__main__":
    require(DOCKER)
    lan.main()
