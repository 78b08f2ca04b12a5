"""`docker compose` runs a web application with a database, a build and a volume."""

import json
import pathlib
import urllib.request

import service_images
from support import eventually
from support.docker_engine import COMPOSE, EngineTest, main

PROJECT = pathlib.Path(__file__).resolve().parent / "acceptance/shop"


class Shop(EngineTest):
    images = None

    def compose(self, *words):
        return self.docker("compose", *words, cwd=PROJECT, timeout=110)

    def visit(self):
        address = self.compose("port", "web", "8080")
        self.assertTrue(address.startswith("127.0.0.1:"), address)

        def get():
            try:
                with urllib.request.urlopen(f"http://{address}/cgi-bin/visit") as reply:
                    return reply.read().decode().strip()
            except OSError:
                return None
        return eventually(get)

    def test_the_data_outlives_the_containers_until_the_volume_is_removed(self):
        self.engine.load(service_images.layer(only_postgres=True),
                         {"postgres:test": service_images.IMAGES["postgres:test"]})
        self.compose("up", "--build", "--wait")
        self.assertEqual([self.visit(), self.visit()], ["visits: 1", "visits: 2"])
        services = [json.loads(line) for line in self.compose("ps", "--format=json").splitlines()]
        self.assertEqual({each["Service"]: (each["State"], each["Health"]) for each in services},
                         {"db": ("running", "healthy"), "web": ("running", "")})
        self.assertIn("ready to accept connections", self.compose("logs", "db"))
        count = ("psql", "-U", "shop", "-Atc", "select count(*) from visits")
        self.assertEqual(self.compose("exec", "-T", "db", *count), "2")
        self.assertEqual(self.compose("run", "--rm", "-T", "--entrypoint=", "web", *count), "2")

        before = self.compose("ps", "-q")
        self.compose("up", "--wait")
        self.assertEqual(self.compose("ps", "-q"), before)

        self.compose("down")
        self.assertEqual(self.docker("ps", "-aq"), "")
        self.compose("up", "--wait")
        self.assertEqual(self.visit(), "visits: 3")

        self.compose("down", "--volumes", "--rmi=local")
        self.assertEqual(self.docker("volume", "ls", "-q", "--filter=name=shop"), "")
        self.assertEqual(self.docker("network", "ls", "-q", "--filter=type=custom"), "")
        self.assertEqual(self.docker("images", "-q", "shop-web"), "")


if __name__ == "__main__":
    main(COMPOSE, service_images.POSTGRES)
