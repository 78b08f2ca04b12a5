"""The kubelet's pulls: policies, secrets, events, back-off, cancellation and garbage collection."""

import base64
import json
import os
import subprocess
import threading
import unittest

import image_case
from image_case import Image, file, tar
from registries import MockRegistry, RealRegistry, reply
from support import eventually

BASE = image_case.busybox()


def version(text):
    return Image(BASE, tar(file("version", text.encode())))


class Pods(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.skiff = image_case.Skiff(cls.addClassCleanup)
        cls.public = RealRegistry(cls.skiff)
        cls.private = RealRegistry(cls.skiff, private=True)
        cls.skiff.start(
            *cls.skiff.registries(
                {
                    "mirrors": {"hub.test": {"endpoint": [f"http://{cls.public.host}"]}},
                    "configs": {cls.private.host: {"tls": {"ca_file": cls.private.ca_file}}},
                    "disable-default-registry-endpoint": True,
                }
            )
        )

    def shows(self, name, image, **more):
        self.skiff.pod(name, image, "cat /version", **more)
        return self.skiff.outcome(name)

    def has_event(self, name, text):
        eventually(lambda: text in self.skiff.events(name))

    def secret(self, name, auths, legacy=False):
        kind = "dockercfg" if legacy else "dockerconfigjson"
        self.skiff.apply(
            {
                "apiVersion": "v1",
                "kind": "Secret",
                "metadata": {"name": name},
                "type": f"kubernetes.io/{kind}",
                "stringData": {f".{kind}": json.dumps(auths if legacy else {"auths": auths})},
            }
        )
        return {"imagePullSecrets": [{"name": "absent"}, {"name": name}]}

    def test_policies(self):
        name = "hub.test/app:v1"
        self.public.push(version("one"), "app:v1")
        self.assertIn("ErrImageNeverPull", self.shows("never", name, imagePullPolicy="Never"))
        self.assertEqual(self.shows("first", name), "one")
        self.has_event("first", f'Pulling: Pulling image "{name}"')
        self.has_event("first", f'Pulled: Successfully pulled image "{name}" in ')
        self.public.push(version("two"), "app:v1")
        self.assertEqual(self.shows("cached", name), "one")
        self.has_event("cached", "already present on machine")
        self.assertEqual(self.shows("always", name, imagePullPolicy="Always"), "two")
        self.assertEqual(
            self.shows("pinned", f"{name}@{version('one').top['digest']}", imagePullPolicy="Never"),
            "one",
        )
        self.assertNotIn("already present", self.skiff.events("first"))

    def test_a_loaded_image_is_used_without_asking(self):
        registry = MockRegistry(self.addCleanup, version("remote"))
        self.skiff.load(version("local"), registry.name)
        self.assertEqual(self.shows("loaded", registry.name, imagePullPolicy="Always"), "local")
        self.assertEqual(registry.requests, [])

    def test_a_private_image_needs_the_secret_even_when_it_is_stored(self):
        image, host = version("private"), self.private.host
        name = self.private.push(image, "team/app:v1")
        good = {"username": "user", "password": "secret"}
        spec = self.secret(
            "plain",
            {
                f"{host}/team": {"username": "user", "password": "old"},
                f"https://{host}/v1/": good,
                "other.test": {},
            },
        )
        self.assertEqual(self.shows("owner", name, spec=spec), "private")
        self.has_event("owner", "Unable to retrieve some image pull secrets (absent)")
        self.assertIn("access denied", self.shows("stranger", name))
        self.assertIn(
            "ErrImageNeverPull",
            self.shows("by-id", image.config["digest"], imagePullPolicy="Never"),
        )
        elsewhere = self.secret("elsewhere", {f"{host}/other": good, "127.0.0.1:1": good})
        self.assertIn("access denied", self.shows("mismatch", name, spec=elsewhere))
        spec = self.secret(
            "legacy",
            {host.replace("127", "*", 1): {"auth": base64.b64encode(b"user:secret").decode()}},
            legacy=True,
        )
        self.assertEqual(self.shows("peer", name, spec=spec, imagePullPolicy="Never"), "private")

    def test_a_pull_secret_does_not_go_to_a_mirror(self):
        skiff = image_case.Skiff(self.addCleanup)
        mirror = MockRegistry(
            self.addCleanup,
            version("x"),
            lambda request: reply(401, headers={"WWW-Authenticate": "Basic"}),
        )
        self.skiff = skiff
        skiff.start(
            *skiff.registries(
                {
                    "mirrors": {"hub.test": {"endpoint": [mirror.host]}},
                    "disable-default-registry-endpoint": True,
                }
            )
        )
        spec = self.secret("hub", {"hub.test": {"username": "user", "password": "secret"}})
        self.assertIn("access denied", self.shows("mirrored", "hub.test/a:v1", spec=spec))
        self.assertEqual({each.headers["Authorization"] for each in mirror.requests}, {None})

    def test_back_off_and_recovery(self):
        registry = MockRegistry(
            self.addCleanup, version("late"), lambda request: reply(404, b"not yet")
        )
        self.assertIn("not found: status 404: not yet", self.shows("late", registry.name))
        self.has_event("late", "BackOff: Back-off pulling image")
        eventually(lambda: self.skiff.state("late")["waiting"]["reason"] == "ImagePullBackOff")
        registry.hook = lambda request: None
        eventually(lambda: "terminated" in self.skiff.state("late"))
        self.assertEqual(self.skiff.outcome("late"), "late")

    def test_an_invalid_name(self):
        self.assertIn(
            'InvalidImageName: Failed to apply default image tag "Upper:v1": couldn\'t parse',
            self.shows("invalid", "Upper:v1"),
        )

    def test_replicas_share_one_pull(self):
        release = threading.Event()
        registry = MockRegistry(
            self.addCleanup, version("shared"), lambda request: release.wait() and None
        )
        self.addCleanup(release.set)
        for i in range(4):
            self.skiff.pod(f"replica{i}", registry.name, "cat /version")
            self.has_event(f"replica{i}", "Pulling")
        release.set()
        self.assertEqual([self.skiff.outcome(f"replica{i}") for i in range(4)], ["shared"] * 4)
        self.assertEqual(registry.count("GET", "/manifests/"), 1)

    def test_an_image_in_use_stays(self):
        registry = MockRegistry(self.addCleanup, version("busy"))
        self.skiff.pod("busy", registry.name, "sleep 1000")
        eventually(lambda: "running" in self.skiff.state("busy"))
        self.assertIn("a container uses it", self.skiff.run("image", "rm", registry.name, code=1))
        self.assertNotIn(registry.name, self.skiff.run("image", "prune", "--all"))
        self.skiff.run("delete", "pod", "busy")
        eventually(lambda: registry.name in self.skiff.run("image", "prune"))


class OwnCluster(unittest.TestCase):
    def test_hanging_pulls_hold_up_nothing(self):
        skiff = image_case.Skiff(self.addCleanup)
        release = threading.Event()
        registry = MockRegistry(
            self.addCleanup,
            version("slow"),
            lambda request: (
                registry.image.layers[1]["digest"] in request.path and release.wait() and None
            ),
        )
        self.addCleanup(release.set)
        skiff.load(Image(BASE), "quick:v1")
        skiff.start()
        for i in range(12):
            skiff.pod(f"slow{i}", f"{registry.host}/app:v{i}")
        staging = skiff.data / "images/staging"
        eventually(lambda: len(list(staging.iterdir())) == 12)
        skiff.pod("quick", "quick:v1")
        self.assertEqual(skiff.outcome("quick"), "ran\n")
        skiff.run("delete", "pod", "slow0")
        skiff.pod("slow1", "quick:v1")
        self.assertEqual(skiff.outcome("slow1"), "ran\n")
        eventually(lambda: len(list(staging.iterdir())) == 10)
        skiff.stop()
        self.assertEqual((skiff.server.returncode, list(staging.iterdir())), (0, []))

    def test_a_filling_disk_loses_only_unused_pulled_images(self):
        skiff = image_case.Skiff(self.addCleanup)
        store = skiff.data / "images"
        store.mkdir(parents=True)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=20m", "none", store], check=True)
        self.addCleanup(subprocess.run, ["umount", "-l", store], check=True)
        old, fresh = (
            MockRegistry(self.addCleanup, Image(tar(file(name, bytes(6 << 20))))) for name in "ab"
        )
        skiff.load(Image(tar(file("own", bytes(6 << 20)))), "own:v1")
        skiff.run("image", "pull", old.name)
        for config in store.glob("blobs/*/*"):
            os.utime(config, (0, 0))
        skiff.run("image", "pull", fresh.name)
        skiff.start()
        eventually(lambda: old.name not in skiff.names())
        self.assertEqual(skiff.names(), [fresh.name, "docker.io/library/own:v1"])


if __name__ == "__main__":
    image_case.main("docker-registry", "skopeo", "openssl")
