"""The image endpoints, with the docker client and registries on loopback."""

import json
import types

import support
from images.image_case import Image, file, tar
from images.registries import MockRegistry, RealRegistry, reply
from support.docker_engine import IMAGE, Engine, EngineTest, busybox_layer, main


class ImageTest(EngineTest):
    def new_image(self, name, *flags):
        """Imports an image with content of its own, and returns its ID."""
        content = tar(file("name", self.unique().encode()))
        return self.docker("import", *flags, "-", name, input=content, text=False).decode()

    def listed(self, *words):
        return sorted(self.docker("images", "--format", "{{.Repository}}:{{.Tag}}", *words).split())


class Local(ImageTest):
    def test_inspect_by_name_and_id(self):
        image = self.new_image("team/shown:v1", "-c", 'CMD ["run"]', "-m", "first")
        for name in ("team/shown:v1", "docker.io/team/shown:v1", image, image[7:15]):
            shown = self.engine.inspect(name, "image")
            self.assertEqual((shown["Id"], shown["RepoTags"], shown["Config"]["Cmd"]),
                             (image, ["team/shown:v1"], ["run"]))
        self.assertIn("first", self.docker("history", "team/shown:v1"))
        self.assertIn("No such image: team/shown:latest",
                      self.fails("image", "inspect", "team/shown"))

    def test_list_filters(self):
        self.new_image("listed:old", "-c", "LABEL tier=db")
        self.new_image("listed:new")
        self.assertEqual(self.listed("listed"), ["listed:new", "listed:old"])
        self.assertEqual(self.listed("-f", "label=tier=db"), ["listed:old"])
        self.assertEqual(self.listed("-f", "since=listed:old"), ["listed:new"])
        self.assertEqual(self.listed("-f", "before=listed:new", "list*"), ["listed:old"])

    def test_the_last_tag_takes_the_image_with_it(self):
        image = self.new_image("first")
        self.docker("tag", "first", "second")
        self.assertIn("must be forced", self.fails("rmi", image))
        self.assertEqual(self.docker("rmi", "first"), "Untagged: first:latest")
        self.assertEqual(self.docker("rmi", "second"), f"Untagged: second:latest\nDeleted: {image}")
        self.assertIn("No such image", self.fails("rmi", image))

    def test_a_replaced_image_dangles_until_it_is_pruned(self):
        old = self.new_image("moving", "-c", "LABEL pruned=yes")
        self.new_image("moving", "-c", "LABEL pruned=yes")
        self.assertIn(old, self.docker("images", "-q", "--no-trunc", "-f", "dangling=true"))
        self.assertNotIn(old, self.docker("image", "prune", "-f", "--filter", "label=other"))
        self.assertIn(f"deleted: {old}", self.docker("image", "prune", "-f"))
        self.assertEqual(self.listed("moving"), ["moving:latest"])
        self.docker("image", "prune", "-af", "--filter", "label=pruned")
        self.assertEqual(self.listed("moving"), [])

    def test_a_container_keeps_its_image(self):
        image = self.docker("import", "-", "used", input=busybox_layer(), text=False).decode()
        container = self.docker("create", "used", "/bin/echo", "ran")
        self.assertIn("(must force)", self.fails("rmi", "used"))
        self.assertEqual(self.docker("rmi", "-f", "used"), "Untagged: used:latest")
        self.assertNotIn(image, self.docker("image", "prune", "-f"))
        self.assertEqual(self.docker("start", "-a", container), "ran")
        self.docker("rm", container)
        self.assertEqual(self.docker("rmi", image), f"Deleted: {image}")

    def test_a_container_starts_after_another_program_has_moved_its_tag(self):
        self.engine.load(busybox_layer(), {"moved:v1": {"Cmd": ["/bin/echo", "old"]}})
        container = self.docker("create", "moved:v1")
        self.addCleanup(self.docker, "rm", container)
        self.assertEqual(self.docker("start", "-a", container), "old")
        self.engine.load(busybox_layer(), {"moved:v1": {"Cmd": ["/bin/echo", "new"]}})
        self.assertEqual(self.docker("start", "-a", container), "old")

    def test_prune_leaves_the_builds_of_other_namespaces(self):
        name = "skiff.local/default/build:0123"
        self.engine.load(tar(file("built")), {name: {}})
        self.docker("image", "prune", "-f")
        self.assertEqual(self.listed(name), [name])

    def test_save_and_load(self):
        self.docker("tag", IMAGE, "saved:v1")
        self.docker("tag", IMAGE, "saved:v2")
        archive = self.docker("save", "saved", text=False)
        self.docker("rmi", "saved:v1", "saved:v2")
        self.assertEqual(self.docker("load", input=archive, text=False),
                         b"Loaded image: saved:v1\nLoaded image: saved:v2")
        self.assertEqual(self.engine.inspect("saved:v2", "image")["Id"],
                         self.engine.inspect(IMAGE, "image")["Id"])
        self.assertIn(b"load the image archive",
                      self.fails("load", input=archive[:99999], text=False))
        self.assertIn("No such image", self.fails("save", "-o", self.directory / "none", "absent"))

    def test_an_image_with_the_same_config_and_other_files_is_another_image(self):
        for content in (b"one", b"two"):
            image = Image(tar(file("name", content)))
            self.docker("load", input=image.archive("twin:v1"), text=False)
            self.assertEqual(self.engine.inspect("twin:v1", "image")["Id"], image.config["digest"])

    def test_import_from_a_url(self):
        content = tar(file("name", b"remote"))
        server = MockRegistry(self.addCleanup, None, lambda request: {
            "/moved": reply(302, headers={"Location": "/root.tar"}),
            "/root.tar": reply(200, content)}.get(request.path, reply(404)))
        self.docker("import", f"http://{server.host}/moved", "remote")
        self.assertEqual(self.engine.inspect("remote", "image")["Size"], len("remote"))
        self.assertIn("status 404", self.fails("import", f"http://{server.host}/absent"))


class Pulls(ImageTest):
    def test_progress_and_digest(self):
        image = Image(tar(file("pulled", b"content")))
        name = MockRegistry(self.addCleanup, image).name
        _, stream = self.engine.request("POST", f"/images/create?fromImage={name}")
        messages = [json.loads(line) for line in stream.splitlines()]
        size = image.layers[0]["size"]
        self.assertIn({"current": size, "total": size}, [m.get("progressDetail") for m in messages])
        self.assertEqual([m["status"] for m in messages[-3:]], [
            "Pull complete", f"Digest: {image.top['digest']}",
            f"Status: Downloaded newer image for {name}"])
        self.assertIn("Image is up to date", self.docker("pull", name))
        self.assertEqual(self.engine.inspect(name, "image")["RepoDigests"],
                         [f"{name[:-3]}@{image.top['digest']}"])
        self.assertIn("setting platform", self.fails("pull", "--platform", "linux/s390x", name))

    def test_an_early_failure_is_a_status_and_a_late_one_is_in_the_stream(self):
        absent = MockRegistry(self.addCleanup, None, lambda request: reply(404))
        status, _ = self.engine.request("POST", f"/images/create?fromImage={absent.name}")
        self.assertEqual(status, 404)
        image = Image(tar(file("damaged", b"content")))
        digest = image.layers[0]["digest"]
        image.blobs[digest] = image.blobs[digest][:4] + b"\1" + image.blobs[digest][5:]
        name = MockRegistry(self.addCleanup, image).name
        status, stream = self.engine.request("POST", f"/images/create?fromImage={name}")
        self.assertEqual(status, 200)
        self.assertIn("digest mismatch", json.loads(stream.splitlines()[-1])["error"])

    def test_login_push_and_pull_with_credentials(self):
        directory = support.temporary_directory(self.addCleanup)
        registry = RealRegistry(types.SimpleNamespace(dir=directory, cleanup=self.addCleanup),
                                private=True)
        settings = directory / "registries.json"
        settings.write_text(json.dumps(
            {"configs": {registry.host: {"tls": {"ca_file": registry.ca_file}}}}))
        self.engine = Engine(directory, images=None, options=("--registries", settings))
        self.addCleanup(self.engine.close)
        self.engine.start()
        name = f"{registry.host}/team/app"
        self.docker("import", "-", f"{name}:v1", input=busybox_layer(), text=False)
        self.docker("tag", f"{name}:v1", f"{name}:v2")
        self.assertIn("denied", self.fails("push", f"{name}:v1"))
        login = ("login", "-u", "user", "--password-stdin", registry.host)
        self.assertIn("401", self.fails(*login, input="wrong"))
        self.docker(*login, input="secret")
        self.assertRegex(self.docker("push", "-a", name), r"v2: digest: sha256:\w+ size: [1-9]")
        self.docker("rmi", f"{name}:v1", f"{name}:v2")
        self.docker("pull", "-a", name)
        self.assertEqual(self.listed(name), [f"{name}:v1", f"{name}:v2"])
        self.assertEqual(self.docker("run", "--rm", f"{name}:v1", "/bin/echo", "ran"), "ran")
        self.docker("logout", registry.host)
        self.assertIn("pull access denied", self.fails("pull", f"{name}:v1"))


if __name__ == "__main__":
    main("docker-registry", "openssl")
