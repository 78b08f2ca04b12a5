"""Builds and snapshots whose pods run on workers, for a server that has no node."""

import unittest

import image_case
import rootfs
import skiff
from registries import MockRegistry
from support import eventually, image, lan
from support.machines import PODS


class Workers(unittest.TestCase):
    def setUp(self):
        self.lan = lan.Lan(self.addCleanup)
        self.server = self.lan.server("s1").start()
        self.workers = [self.lan.worker(name).join(self.server) for name in ("w1", "w2")]
        self.enterContext(self.server.enter())
        self.cluster = self.enterContext(skiff.connect(self.server.kubeconfig))

    def output(self, name, node, reference, script):
        made = image.pod(name, script, nodeName=node)
        made["metadata"]["annotations"] = {"skiff.dev/keep-files": "true"}
        made["spec"]["containers"][0]["image"] = reference
        self.cluster.create(made)
        eventually(lambda: self.server.api.phase(name), "Succeeded")
        return self.server.api.get(f"{PODS}/{name}/log")

    def test_images_travel_between_the_server_and_its_workers(self):
        root = rootfs.with_busybox(self.lan.directory / "root")
        built = self.cluster.build_image(
            skiff.Image.from_rootfs(root).run("head -c 9000000 /dev/urandom > /large; touch /gone")
            .run("md5sum /large > /sum; rm /gone"), timeout=image_case.SOON)
        for node in "w1", "w2":
            self.assertEqual(self.output(node, node, built, "md5sum -c /sum; test ! -e /gone"),
                             "/large: OK\n")

        context = self.lan.directory / "context"
        context.mkdir()
        (context / "bound").write_text("bound ")
        (context / "Dockerfile").write_text(
            f"FROM {built}\nRUN --mount=target=/in --mount=type=secret,id=s "
            "--mount=type=cache,target=/cache cat /in/bound /run/secrets/s > /mounted\n")
        mounted = self.cluster.build_image(
            skiff.Image.from_dockerfile(context, secrets={"s": "secret"}), timeout=image_case.SOON)
        self.assertEqual(self.output("mounted", "w2", mounted, "cat /mounted"), "bound secret")

        # Only w1 can reach this registry, so the server gets the base's layers from w1.
        with self.workers[0].enter():
            registry = MockRegistry(self.addCleanup, image_case.Image(
                image_case.busybox(), image_case.tar(image_case.file("base", b"base\n"))))
        self.output("pulled", "w1", registry.name, "echo added > /added; busybox rm /bin/id")
        saved = self.cluster.save_container_image("pulled")
        self.assertEqual(self.output("saved", "w2", saved, "cat /base /added; test ! -e /bin/id"),
                         "base\nadded\n")

        self.workers[0].stop()
        with self.assertRaisesRegex(skiff.UnavailableError, "w1 cannot be reached"):
            self.cluster.save_container_image("pulled")


if __name__ == "__main__":
    image_case.main("nft")
