"""`skiff image pull`, `rm` and `prune` against a real registry and against faulty ones."""

import base64
import gzip
import random
import subprocess
import threading
import unittest

import image_case
from image_case import Image, file, tar
from registries import MockRegistry, RealRegistry, reply
from support import SKIFF, eventually, free_port

NOISE = random.Random(1).randbytes(600_000)
BASIC = "Basic " + base64.b64encode(b"user:secret").decode()


class PullCase(unittest.TestCase):
    def setUp(self):
        self.skiff = image_case.Skiff(self.addCleanup)
        self.image = Image(tar(file("noise", NOISE)), tar(file("top", b"top")))
        self.big = self.image.layers[0]["digest"]

    def mock(self, hook=lambda request: None, image=None):
        return MockRegistry(self.addCleanup, image or self.image, hook)

    def pull(self, *words):
        self.skiff.run("image", "pull", *words)
        found = list(self.skiff.data.glob("images/layers/*/noise"))
        self.assertEqual([path.read_bytes() == NOISE for path in found], [True])

    def refused(self, *words):
        error = self.skiff.run("image", "pull", *words, code=1)
        self.assertEqual(self.skiff.stored(), [])
        return error


class Real(PullCase):
    def test_formats_digests_and_removal(self):
        registry = RealRegistry(self.skiff)
        oci = registry.push(self.image, "team/app:oci")
        self.pull(oci)
        self.assertIn(f"layer {self.big[7:19]}: 0.6 MiB, complete", self.skiff.stderr)
        self.pull(f"{registry.host}/team/app@{self.image.top['digest']}")
        self.skiff.load(Image(tar(file("own"))), "own:v1")
        self.assertIn(oci, self.skiff.run("image", "prune"))
        self.assertEqual(self.skiff.names(), ["docker.io/library/own:v1"])
        for flags in (["--format=v2s2"], ["--dest-compress-format=zstd"]):
            name = registry.push(self.image, f"other{len(flags[0])}:v1", *flags)
            self.pull(name)
            self.skiff.run("image", "rm", name)
        self.skiff.run("image", "prune", "--all")
        self.assertEqual(self.skiff.stored(), [])
        self.assertIn("manifest unknown", self.refused(f"{registry.host}/team/app:absent"))

    def test_private_ca_and_password(self):
        registry = RealRegistry(self.skiff, private=True)
        name = registry.push(self.image, "app:v1")
        self.assertIn("name its CA", self.refused(name))
        host = {"tls": {"ca_file": registry.ca_file}, "auth": {"username": "user", "password": "x"}}
        self.assertIn(
            "access denied: status 401: authentication required",
            self.refused(name, *self.skiff.registries({"configs": {registry.host: host}})),
        )
        host["auth"]["password"] = "secret"
        self.pull(name, *self.skiff.registries({"configs": {registry.host: host}}))


class Protocol(PullCase):
    def token_registry(self, uses=1000, stale_status=401):
        """Each token is good for `uses` requests."""
        left = {}

        def hook(request):
            if request.path.startswith("/token"):
                token = f"t{len(left)}"
                left["Bearer " + token] = uses
                return reply(200, {"access_token" if request.body else "token": token})
            given = request.headers.get("Authorization")
            if left.get(given, 0) > 0:
                left[given] -= 1
                return None
            if given and stale_status == 400:
                return reply(400)
            return reply(
                401,
                headers={
                    "WWW-Authenticate": (
                        f'Bearer realm="http://{registry.host}/token",service="a b",'
                        'scope="repository:app:pull,push"'
                    )
                },
            )

        registry = self.mock(hook)
        return registry

    def test_anonymous_token(self):
        registry = self.token_registry()
        self.pull(registry.name)
        asked = [each for each in registry.requests if each.path.startswith("/token")]
        self.assertEqual(
            [(each.path, each.headers["Authorization"]) for each in asked],
            [("/token?scope=repository%3Aapp%3Apull%2Cpush&service=a%20b", None)],
        )

    def test_password_goes_by_get_and_only_after_a_challenge(self):
        registry = self.token_registry()
        auth = {"auth": BASIC[6:]}
        self.pull(
            registry.name, *self.skiff.registries({"configs": {registry.host: {"auth": auth}}})
        )
        sent = [
            (each.method, each.path[:6])
            for each in registry.requests
            if each.headers["Authorization"] == BASIC
        ]
        self.assertEqual(sent, [("GET", "/token")])

    def test_identity_token_goes_by_post(self):
        registry = self.token_registry()
        auth = {"identity_token": "a+b"}
        self.pull(
            registry.name, *self.skiff.registries({"configs": {registry.host: {"auth": auth}}})
        )
        self.assertEqual(registry.requests[1].method, "POST")
        self.assertIn(
            "grant_type=refresh_token&client_id=skiff&refresh_token=a%2Bb",
            registry.requests[1].body,
        )

    def test_expired_tokens_are_renewed(self):
        self.image = Image(tar(file("noise", NOISE)))
        for status in (401, 400):
            registry = self.token_registry(uses=1, stale_status=status)
            self.pull(registry.name)
            self.assertEqual(registry.count("GET", "/token"), 4)
            self.skiff.run("image", "prune")

    def test_credentials_do_not_follow_a_redirect(self):
        storage = self.mock()
        signature = "?sig=a%2Fb+c%3d&x=/../"

        def hook(request):
            if request.headers["Authorization"] != BASIC:
                return reply(401, headers={"WWW-Authenticate": 'Basic realm="x"'})
            if request.path.startswith("/v2/app/blobs/"):
                return reply(307, headers={"Location": "/moved" + request.path})
            if request.path.startswith("/moved"):
                return reply(
                    307,
                    b"see there",
                    {"Location": f"http://{storage.host}{request.path}{signature}"},
                )
            return None

        registry = self.mock(hook)
        auth = {"username": "user", "password": "secret"}
        self.pull(registry.name, *self.skiff.registries({"configs": {"*": {"auth": auth}}}))
        self.assertEqual(
            [
                (each.path.endswith(signature), each.headers["Authorization"])
                for each in storage.requests
            ],
            [(True, None)] * 3,
        )

    def test_a_known_image_costs_one_head_request(self):
        registry = self.mock()
        self.pull(registry.name)
        registry.requests.clear()
        self.pull(registry.name)
        self.assertEqual([each.method for each in registry.requests], ["HEAD"])

    def test_layers_download_in_parallel(self):
        both = threading.Barrier(2, timeout=image_case.SOON / 2)

        def hook(request):
            if any(layer["digest"] in request.path for layer in self.image.layers):
                both.wait()

        self.pull(self.mock(hook).name)

    def test_rate_limit(self):
        limit = reply(429, {"errors": [{"message": "pull rate limit"}]}, {"Retry-After": 3600})
        registry = self.mock(lambda request: limit)
        self.assertIn("too many requests: status 429: pull rate limit", self.refused(registry.name))
        self.assertEqual(registry.count("GET", "/manifests/"), 1)
        registry = self.mock(lambda request: reply(429) if len(registry.requests) < 3 else None)
        self.pull(registry.name)

    def test_a_cut_download_is_resumed(self):
        def hook(request):
            response = registry.serve(request)
            response.cut_after = 100_000 if self.big in request.path else None
            return response

        registry = self.mock(hook)
        self.pull(registry.name)
        ranges = [each.headers["Range"] for each in registry.requests if self.big in each.path]
        self.assertEqual(ranges, [None] + [f"bytes={n}00000-" for n in range(1, 7)])

    def test_a_registry_that_ignores_ranges(self):
        def hook(request):
            if self.big not in request.path:
                return None
            cut = registry.count("GET", self.big) <= cuts
            return reply(200, self.image.blobs[self.big], cut_after=100_000 if cut else None)

        registry, cuts = self.mock(hook), 100
        self.assertIn("the download ended after 100000 of", self.refused(registry.name))
        registry, cuts = self.mock(hook), 1
        self.pull(registry.name)

    def test_platforms(self):
        other = Image(tar()).in_index("linux/riscv64", "unknown/unknown", "windows/amd64")
        self.assertIn(
            "the image is for linux/riscv64, windows/amd64;",
            self.refused(self.mock(image=other).name),
        )
        self.assertIn(
            "the image is for linux/s390x",
            self.refused(self.mock(image=Image(tar(), architecture="s390x")).name),
        )
        native = f"linux/{image_case.ARCHITECTURE}"
        self.image.in_index(
            "unknown/unknown", "linux/386", "linux/arm", native + "/v9", native + "*"
        )
        self.pull(self.mock().name)

    def test_gzip_members(self):
        self.image = Image(
            tar(file("noise", NOISE)),
            compress=lambda layer: b"".join(
                gzip.compress(layer[at : at + 70_000]) for at in range(0, len(layer), 70_000)
            ),
        )
        self.pull(self.mock().name)


class Mirrors(PullCase):
    def test_order_rewrite_and_namespace(self):
        empty, mirror = self.mock(lambda request: reply(404)), self.mock()
        self.pull(
            "app:v1",
            *self.skiff.registries(
                {
                    "mirrors": {
                        "docker.io": {
                            "endpoint": [f"http://{empty.host}", f"http://{mirror.host}"],
                            "rewrite": {"^library/(.*)": "hub/$1"},
                        }
                    },
                    "disable-default-registry-endpoint": True,
                }
            ),
        )
        self.assertEqual(empty.requests[0].path, "/v2/hub/app/manifests/v1?ns=docker.io")
        self.assertEqual(self.skiff.names(), ["docker.io/library/app:v1"])

    def test_every_endpoint_is_reported_and_the_fallback_can_be_off(self):
        down = f"http://127.0.0.1:{free_port()}"
        registry = self.mock(lambda request: reply(404, b"gone"))
        config = {"mirrors": {"*": {"endpoint": [down]}}}
        self.assertIn(
            f"{down}/v2: connection refused; http://{registry.host}/v2: not found",
            self.refused(registry.name, *self.skiff.registries(config)),
        )
        registry.requests.clear()
        config["disable-default-registry-endpoint"] = True
        self.refused(registry.name, *self.skiff.registries(config))
        self.assertEqual(registry.requests, [])

    def test_proxy_variables(self):
        proxy = self.mock()
        self.skiff.environment["HTTP_PROXY"] = f"http://{proxy.host}"
        self.pull(
            "registry.test/app:v1",
            *self.skiff.registries(
                {"mirrors": {"registry.test": {"endpoint": ["http://registry.test"]}}}
            ),
        )
        self.assertEqual(proxy.requests[0].path, "http://registry.test/v2/app/manifests/v1")

    def test_a_bad_file_is_refused_by_field(self):
        for content, words in [
            ({"mirror": {}}, 'unknown field "mirror"'),
            ({"mirrors": {"a.test": {"endpoint": "x"}}}, "mirrors.a.test.endpoint must be"),
            ({"mirrors": {"a.test": {"endpoint": ["ftp://x"]}}}, "not an http or https URL"),
            ({"mirrors": {"a.test": {"rewrite": {"(": "x"}}}}, "mirrors.a.test.rewrite"),
            ({"configs": {"a.test": {"auth": {"password": 12345}}}}, "password must be a string"),
            ({"configs": {"a.test": {"tls": {"ca_file": "absent"}}}}, "a.test.tls.ca_file"),
        ]:
            self.assertIn(words, self.refused("localhost/a", *self.skiff.registries(content)))
        self.assertIn(
            "registries file",
            self.skiff.run(
                "dev",
                "--listen",
                "127.0.0.1:0",
                "--data-dir",
                self.skiff.data,
                "--registries",
                self.skiff.dir / "absent.yaml",
                code=1,
            ),
        )


class BadInput(PullCase):
    def test_wrong_content(self):
        for digest in (self.big, self.image.config["digest"], self.image.top["digest"]):
            right = self.image.blobs[digest]
            self.image.blobs[digest] = right.replace(b"2", b"3", 1)
            self.assertIn("digest mismatch", self.refused(self.mock().name))
            self.image.blobs[digest] = right
        self.image.blobs[self.big] += b"more"
        self.assertIn("sent more than", self.refused(self.mock().name))

    def test_a_layer_that_is_not_the_one_in_the_config(self):
        image = Image(tar(file("a")), compress=lambda layer: gzip.compress(tar(file("b"))))
        self.assertIn("where its image says", self.refused(self.mock(image=image).name))

    def test_nonsense(self):
        for response, words in [
            (reply(200, b"<html>"), "not the JSON"),
            (reply(200, {"fsLayers": []}), "schema 1"),
            (reply(200, bytes(5 << 20)), "longer than"),
            (reply(302, headers={"Location": "/again"}), "10 redirects"),
        ]:
            registry = self.mock(lambda request, response=response: response)
            self.assertIn(words, self.refused(registry.name))

    def test_a_bomb(self):
        # The zeros follow the tar's end marker, so that the test writes nothing to disk.
        member = gzip.compress(bytes(16 << 20))
        bomb = Image(tar(), compress=lambda layer: gzip.compress(layer) + member * 4096)
        self.assertIn("decompression bomb", self.refused(self.mock(image=bomb).name))

    def small_disk(self):
        self.skiff.data.mkdir()
        subprocess.run(
            ["mount", "-t", "tmpfs", "-o", "size=8m", "none", self.skiff.data], check=True
        )
        self.addCleanup(subprocess.run, ["umount", self.skiff.data], check=True)

    def test_a_full_disk(self):
        self.small_disk()
        large = Image(tar(file("large", bytes(9 << 20))))
        self.assertIn("space left on device", self.refused(self.mock(image=large).name))
        self.pull(self.mock().name)

    def test_unused_pulled_images_make_room(self):
        self.small_disk()
        old, new = (self.mock(image=Image(tar(file(name, bytes(4 << 20))))) for name in "ab")
        self.skiff.load(Image(tar(file("own"))), "own:v1")
        self.skiff.run("image", "pull", old.name)
        self.skiff.run("image", "pull", new.name, code=1)  # The other was used a moment ago.
        subprocess.run(
            ["touch", "-d", "1 hour ago", *self.skiff.data.glob("images/blobs/*/*")], check=True
        )
        self.skiff.run("image", "pull", new.name)
        self.assertEqual(self.skiff.names(), [new.name, "docker.io/library/own:v1"])

    def test_an_interrupted_pull_leaves_nothing(self):
        release = threading.Event()
        registry = self.mock(lambda request: self.big in request.path and release.wait() and None)
        self.addCleanup(release.set)
        for end in ("terminate", "kill"):
            registry.requests.clear()
            pull = subprocess.Popen(
                [SKIFF, "image", "pull", registry.name],
                env=self.skiff.environment,
                stderr=subprocess.DEVNULL,
            )
            self.addCleanup(pull.kill)
            eventually(lambda: registry.count("GET", self.big))
            self.assertEqual(self.skiff.names(), [])
            self.assertEqual(len(self.skiff.stored()), 1)  # Another process spares its staging.
            getattr(pull, end)()
            pull.wait(image_case.SOON)
            if end == "kill":
                self.skiff.names()
            self.assertEqual(self.skiff.stored(), [])


if __name__ == "__main__":
    image_case.main("docker-registry", "skopeo", "openssl")
