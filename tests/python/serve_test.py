"""Client.serve: a program behind a Service that sleeps."""

import asyncio
import os
import unittest
import urllib.request

import skiff
import skiff.aio
import support
from support import eventually, image, temporary_directory
from support.image import IMAGE

SOON = 60
CLUSTER = None
HTTPD = "sleep 0.2; mkdir /www; echo $WORD > /www/index.html; exec busybox httpd -f -p 8080 -h /www"


def setUpModule():
    global CLUSTER
    directory = temporary_directory(unittest.addModuleCleanup)
    image.write_image(directory / "image.tar")
    CLUSTER = skiff.Cluster(listen="127.0.0.1:0")
    unittest.addModuleCleanup(CLUSTER.close)
    CLUSTER.load_image(directory / "image.tar")


def page(address):
    with urllib.request.urlopen(address.url, timeout=SOON) as response:
        return response.read()


def objects_of(name):
    return [kind for kind in ("services", "deployments", "pods")
            if CLUSTER.list(kind, labels=f"skiff.dev/served={name}")]


class Serve(unittest.TestCase):
    def test_it_answers_at_once_sleeps_wakes_and_goes_with_its_service(self):
        address = CLUSTER.serve(IMAGE, HTTPD, port=8080, idle=1, env={"WORD": "$(HOME)"})
        self.assertEqual(str(address),
                         CLUSTER.get("services", address.name)["spec"]["clusterIP"] + ":8080")
        self.assertEqual(page(address), b"$(HOME)\n")
        eventually(lambda: objects_of(address.name), ["services", "deployments"])
        self.assertEqual(page(address), b"$(HOME)\n")
        CLUSTER.delete("services", address.name)
        eventually(lambda: objects_of(address.name), [])

    def test_a_second_call_updates_it_also_while_it_sleeps(self):
        with skiff.connect(CLUSTER.kubeconfig) as remote:
            def serve(word, idle):
                return remote.serve(IMAGE, HTTPD, port=8080, idle=idle, name="site",
                                    env={"WORD": word})

            first = serve("one", 1)
            self.addCleanup(CLUSTER.delete, "services", "site")
            eventually(lambda: objects_of("site"), ["services", "deployments"])
            self.assertEqual(serve("two", 600), first)
            self.assertEqual(page(first), b"two\n")
            with self.assertRaises(skiff.InvalidError):
                remote.serve(IMAGE, HTTPD, port=9090, name="site", memory="much")
            self.assertEqual(page(first), b"two\n")
            self.assertEqual(serve("three", None), first)
            eventually(lambda: page(first), b"three\n")

    def test_a_failure_says_why_and_leaves_nothing(self):
        for error, text, command, options in (
                (skiff.ConflictError, "code 3.*no database", "echo no database; exit 3", {}),
                (skiff.TimeoutError, "port 8080", "sleep 1000", {"start_timeout": 1}),
                (skiff.InvalidError, "memory|quantit", HTTPD, {"memory": "much"}),
                (skiff.InvalidError, "replicas", HTTPD, {"replicas": 0})):
            with self.subTest(text), self.assertRaisesRegex(error, f"(?s)serve bad.*({text})"):
                CLUSTER.serve(IMAGE, command, port=8080, name="bad", **options)
            eventually(lambda: objects_of("bad"), [])
        self.assertRaises(skiff.InvalidError, CLUSTER.serve, IMAGE, port=65536)
        self.assertRaises(TypeError, CLUSTER.serve, IMAGE, port=80, prot=80)

    def test_it_does_not_take_over_another_service(self):
        before = CLUSTER.get("services", "kubernetes")
        with self.assertRaises(skiff.AlreadyExistsError):
            CLUSTER.serve(IMAGE, HTTPD, port=8080, name="kubernetes")
        self.assertEqual(CLUSTER.get("services", "kubernetes"), before)

    def test_simulated_nodes_are_reported(self):
        with skiff.Cluster(runtime="fake") as simulated:
            self.assertRaises(skiff.UnsupportedError, simulated.serve, "web", port=80)

    def test_asyncio(self):
        async def main():
            async with skiff.aio.connect(CLUSTER.kubeconfig) as client:
                return await client.serve(IMAGE, HTTPD, port=8080, env={"WORD": "a"})

        address = asyncio.run(main())
        self.addCleanup(CLUSTER.delete, "services", address.name)
        self.assertEqual(page(address), b"a\n")


if __name__ == "__main__":
    support.require("/bin/busybox", root=True)
    support.isolate()
    os.environ.pop("KUBECONFIG", None)
    support.main()
