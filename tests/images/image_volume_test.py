"""Image volumes: their content, subPath, pulls, and protection from removal."""

import json
import unittest

import image_case
from image_case import Image, directory, file, symlink, tar
from registries import MockRegistry, RealRegistry
from support import eventually

BASE = image_case.busybox()
TOOLS = "tools:test"


def data(text):
    return Image(tar(file("version", text.encode())))


class ImageVolumes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.skiff = image_case.Skiff(cls.addClassCleanup)
        cls.private = RealRegistry(cls.skiff, private=True)
        cls.skiff.load(Image(BASE), TOOLS)
        cls.skiff.load(Image(
            BASE,
            tar(file("gone"), directory("dir"), file("dir/a", b"a\n", uid=70, gid=71)),
            tar(file(".wh.gone"), file("dir/b", b"b\n"), symlink("link", "/dir"),
                symlink("etc", "../../../../../../../../../etc"))), "layers:test")
        cls.skiff.start(*cls.skiff.registries(
            {"configs": {cls.private.host: {"tls": {"ca_file": cls.private.ca_file}}}}))

    def create(self, name, reference, script="cat /v/version", mounts=({"mountPath": "/v"},),
               policy=None, **spec):
        source = {"reference": reference, **({"pullPolicy": policy} if policy else {})}
        self.skiff.pod(name, TOOLS, script, {"volumes": [{"name": "v", "image": source}], **spec},
                       volumeMounts=[{"name": "v", **mount} for mount in mounts])

    def shows(self, name, *details, **more):
        self.create(name, *details, **more)
        return self.skiff.outcome(name)

    def test_layers_owners_and_sub_paths(self):
        script = ("ls /v /d; cat /f; stat -c %u:%g:%a /v /v/dir/a; /v/bin/echo runs; "
                  "touch /v/new /d/a 2>&1 | busybox grep -c Read-only")
        mounts = [{"mountPath": "/v"}, {"mountPath": "/d", "subPath": "link"},
                  {"mountPath": "/f", "subPath": "dir/b"}]
        expected = "/d: a b /v: bin dir etc link b 0:0:755 70:71:644 runs 2"
        for name, spec in ("plain", {}), ("mapped", {"hostUsers": False}):
            with self.subTest(name):
                said = self.shows(name, "layers:test", script, mounts, **spec)
                self.assertEqual(" ".join(said.split()), expected)

    def test_a_sub_path_must_exist_in_the_image(self):
        for name, path in ("missing", "gone"), ("outside", "etc/passwd"):
            said = self.shows(name, "layers:test", "true", [{"mountPath": "/v", "subPath": path}])
            self.assertIn(f'CreateContainerConfigError: subPath "{path}" of volume "v"', said)

    def test_policies(self):
        registry = MockRegistry(self.addCleanup, data("one"))
        self.assertIn(f'ErrImageNeverPull: Container image "{registry.name}"',
                      self.shows("never", registry.name, policy="Never"))
        self.assertEqual(registry.requests, [])
        self.assertEqual(self.shows("first", registry.name), "one")
        eventually(lambda: f'Pulling image "{registry.name}"' in self.skiff.events("first"))
        registry.image = data("two")
        self.assertEqual(self.shows("cached", registry.name), "one")
        self.assertEqual(self.shows("always", registry.name, policy="Always"), "two")

    def test_a_private_image_needs_the_secret_even_when_it_is_stored(self):
        name = self.private.push(data("private"), "team/data:v1")
        auths = {"auths": {self.private.host: {"username": "user", "password": "secret"}}}
        self.skiff.apply({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "pull"},
                          "type": "kubernetes.io/dockerconfigjson",
                          "stringData": {".dockerconfigjson": json.dumps(auths)}})
        self.assertEqual(self.shows("owner", name, imagePullSecrets=[{"name": "pull"}]), "private")
        self.assertIn("access denied", self.shows("stranger", name))
        eventually(lambda: f'Failed to pull image "{name}"' in self.skiff.events("stranger"))

    def test_a_pod_keeps_its_image(self):
        registry = MockRegistry(self.addCleanup, data("old"))
        self.skiff.load(Image(BASE, Cmd=["other"]), "tools:other")
        script = "echo $(cat /v/version); sleep 1000"
        self.create("keeps", registry.name, script, policy="Always")
        eventually(lambda: "running" in self.skiff.state("keeps"))
        self.assertIn("a container uses it", self.skiff.run("image", "rm", registry.name, code=1))
        self.skiff.run("image", "prune")
        registry.image, asked = data("new"), len(registry.requests)
        pod = json.loads(self.skiff.run("get", "pod", "keeps", "-o", "json"))
        pod["spec"]["containers"][0]["image"] = "tools:other"
        self.skiff.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "keeps"},
                          "spec": pod["spec"]})
        eventually(lambda: json.loads(self.skiff.run("get", "pod", "keeps", "-o", "json"))
                   ["status"]["containerStatuses"][0]["restartCount"], 1)
        eventually(lambda: self.skiff.run("logs", "keeps"), "old\n")
        self.assertEqual(len(registry.requests), asked)
        self.skiff.run("delete", "pod", "keeps")

        def is_pruned():
            self.skiff.run("image", "prune")
            return not any(registry.host in name for name in self.skiff.names())

        eventually(is_pruned)

    def test_a_process_pod_is_told_why_it_cannot_start(self):
        self.create("process", "layers:test", runtimeClassName="process")
        eventually(lambda: "cannot mount an image" in self.skiff.events("process"))


if __name__ == "__main__":
    image_case.main("docker-registry", "skopeo")
