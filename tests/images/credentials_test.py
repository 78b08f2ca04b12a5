"""Redirected challenges, rewrites, Docker's config.json and credential helpers, pull secrets, and
the phrases that clients look for in a pod's status and events."""

import base64
import json
import unittest

import image_case
from image_case import Image, file, tar
from registries import MockRegistry, reply
from support import eventually

PAIR = base64.b64encode(b"user:se:cret").decode()
LOGIN = {"username": "user", "password": "se:cret"}


def needs_password(request):
    if request.headers["Authorization"] != "Basic " + PAIR:
        return reply(401, headers={"WWW-Authenticate": 'Basic realm="test"'})
    return None


class Commands(unittest.TestCase):
    def setUp(self):
        self.skiff = image_case.Skiff(self.addCleanup)
        self.image = Image(tar(file("a")))

    def mock(self, hook=lambda request: None):
        return MockRegistry(self.addCleanup, self.image, hook)

    def pull(self, *words, code=0):
        self.skiff.run("image", "pull", *words, code=code)
        said = self.skiff.stderr
        self.skiff.run("image", "prune")
        return said

    def redirecting_to(self, other):
        return self.mock(lambda request: needs_password(request) or reply(
            307, headers={"Location": f"http://{other.host}{request.path}"}))

    def test_a_challenge_after_a_redirect_is_answered_without_the_first_password(self):
        def needs_token(request):
            if request.path.startswith("/token"):
                return reply(200, {"token": "t"})
            if request.headers["Authorization"] != "Bearer t":
                realm = f'Bearer realm="http://{real.host}/token"'
                return reply(401, headers={"WWW-Authenticate": realm})
            return None

        real = self.mock(needs_token)
        front = self.redirecting_to(real)
        self.pull(front.name, *self.skiff.registries({"configs": {"*": {"auth": LOGIN}}}))
        self.assertEqual({each.headers["Authorization"] for each in real.requests},
                         {None, "Bearer t"})
        self.assertEqual(real.count("GET", "/token"), 1)

    def test_the_target_of_a_redirect_gets_its_own_password(self):
        real = self.mock(needs_password)
        front = self.redirecting_to(real)
        configs = {front.host: {"auth": LOGIN}}
        self.assertIn("401 Unauthorized",
                      self.pull(front.name, *self.skiff.registries({"configs": configs}), code=1))
        configs[real.host] = {"auth": LOGIN}
        self.pull(front.name, *self.skiff.registries({"configs": configs}))

    def test_rewrites_work_as_in_k3s(self):
        mirror = self.mock()

        def flags(rewrite):
            return self.skiff.registries({
                "disable-default-registry-endpoint": True,
                "mirrors": {"hub.test": {"endpoint": [mirror.host], "rewrite": rewrite}}})

        for rewrite, asked in [
            ({"^(.*)$": "cache/$1"}, "cache/team/app"),
            ({"(.*)": "/cache/${1}/"}, "cache/team/app"),
            ({"team": "cache/team/$1"}, "cache/team/app"),
            ({"^(?P<org>[^/]+)/(?<rest>.*)": "${rest}/$org"}, "app/team"),
            ({".*": "x/$0"}, "x/team/app"),
            ({"a": "o"}, "teom/opp"),
            ({"^team/": ""}, "app"),
            ({"^(.*)$": "$1", "^team": "second"}, "second/app"),
            ({"^other/": "no/"}, "team/app"),
        ]:
            with self.subTest(rewrite):
                self.pull("hub.test/team/app:1", *flags(rewrite))
                self.assertTrue(mirror.requests[-1].path.startswith(f"/v2/{asked}/blobs/"),
                                mirror.requests[-1].path)
        self.assertIn("mirrors.hub.test.rewrite",
                      self.pull("hub.test/a:1", *flags({"(.)" * 10: "${10}"}), code=1))

    def docker_config(self, content, folder=".docker"):
        (self.skiff.dir / folder).mkdir(exist_ok=True)
        text = content if isinstance(content, str) else json.dumps(content)
        (self.skiff.dir / folder / "config.json").write_text(text)

    def helper(self, name, script):
        path = self.skiff.dir / f"docker-credential-{name}"
        path.write_text(f'#!/bin/sh\necho "$1 $(cat)" > "$0.asked"\n{script}\n')
        path.chmod(0o755)
        self.skiff.environment["PATH"] += f":{self.skiff.dir}"
        return path.with_suffix(".asked")

    def test_docker_config(self):
        registry = self.mock(needs_password)
        self.assertIn("access denied", self.pull(registry.name, code=1))
        self.docker_config({"auths": {f"http://{registry.host}": {"auth": PAIR}}})
        self.pull(registry.name)
        self.skiff.environment["DOCKER_CONFIG"] = str(self.skiff.dir / "other")
        self.pull(registry.name, code=1)
        self.docker_config({"auths": {registry.host: LOGIN}}, "other")
        self.pull(registry.name)

    def test_credential_helpers(self):
        registry = self.mock(needs_password)
        asked = self.helper("good", """echo '{"Username": "user", "Secret": "se:cret"}'""")
        self.helper("empty", "echo credentials not found in native keychain; exit 1")
        self.docker_config({"auths": {registry.host: {}}, "credsStore": "good"})
        self.pull(registry.name)
        self.assertEqual(asked.read_text(), f"get {registry.host}\n")
        self.docker_config({"credsStore": "empty", "credHelpers": {registry.host: "good"}})
        self.pull(registry.name)
        self.docker_config({"credsStore": "good", "credHelpers": {registry.host: "empty"}})
        self.assertNotIn("Warning", self.pull(registry.name, code=1))

    def test_a_broken_login_does_not_stop_a_public_pull(self):
        registry = self.mock()
        self.helper("locked", "echo the keychain is locked; exit 1")
        for config, words in [("{", "not a JSON object"),
                              ({"credsStore": "absent"}, "docker-credential-absent"),
                              ({"credsStore": "locked"}, "the keychain is locked")]:
            self.docker_config(config)
            self.assertRegex(self.pull(registry.name), f"Warning: .*config.json: .*{words}")


class Pods(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.skiff = image_case.Skiff(cls.addClassCleanup)
        cls.image = Image(image_case.busybox())
        cls.skiff.load(cls.image, "box:1")
        cls.skiff.start()

    def secret(self, name, content, kind="kubernetes.io/dockerconfigjson"):
        key = ".dockercfg" if kind.endswith("dockercfg") else ".dockerconfigjson"
        self.skiff.apply({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name},
                          "type": kind, "stringData": {key: json.dumps(content)}})
        return {"imagePullSecrets": [{"name": name}]}

    def image_id(self, name):
        status = json.loads(self.skiff.run("get", "pod", name, "-o", "json"))["status"]
        return status["containerStatuses"][0]["imageID"]

    def test_every_form_of_pull_secret(self):
        registry = MockRegistry(self.addCleanup, self.image, needs_password)
        host = registry.host
        forms = [
            ({"Auths": {host: {"Username": "user", "Password": "se:cret"}}},),
            ({"auths": {host: {"Auth": PAIR, "email": None}}},),
            ({"auths": {f"https://{host}/v2/": {"auth": PAIR[:8] + "\n" + PAIR[8:] + "\n"}}},),
            ({"auths": {host: {"auth": PAIR, "username": "ignored", "password": "ignored"}}},),
            ({f"http://{host}/v1": LOGIN}, "kubernetes.io/dockercfg"),
            ({"auths": {host: LOGIN}}, "kubernetes.io/dockercfg"),
        ]
        for i, form in enumerate(forms):
            self.skiff.pod(f"form{i}", registry.name, spec=self.secret(f"form{i}", *form),
                           imagePullPolicy="Always")
        self.assertEqual([self.skiff.outcome(f"form{i}") for i in range(len(forms))],
                         ["ran\n"] * len(forms))

    def test_a_malformed_pull_secret_gets_an_event_without_its_content(self):
        registry = MockRegistry(self.addCleanup, self.image)
        for name, form, words in [
            ("base64", ({"auths": {registry.host: {"auth": "hidden!"}}},), "USER:PASSWORD"),
            ("flat", ({registry.host: {"password": "hidden"}},), 'no object "auths"'),
            ("text", ({"auths": {registry.host: "hidden"}},), "must be an object"),
            ("opaque", ({"auths": {}}, "Opaque"), "its type is Opaque"),
        ]:
            self.skiff.pod(name, registry.name, spec=self.secret(name, *form),
                           imagePullPolicy="Always")
            eventually(lambda name=name, words=words: words in self.skiff.events(name))
            self.assertIn(f'(secret "{name}": ', self.skiff.events(name))
            self.assertNotIn("hidden", self.skiff.events(name))

    def test_image_id_is_the_repository_and_the_outermost_digest(self):
        image = Image(image_case.busybox(), tar(file("id"))).in_index(
            f"linux/{image_case.ARCHITECTURE}*")
        registry = MockRegistry(self.addCleanup, image)
        pinned = f"{registry.host}/app@{image.top['digest']}"
        for name, reference, wanted in [
            ("tag", registry.name, pinned), ("pinned", pinned, pinned),
            ("loaded", "box:1", f"docker.io/library/box@{self.image.top['digest']}"),
        ]:
            self.skiff.pod(name, reference)
            self.assertEqual((self.skiff.outcome(name), self.image_id(name)), ("ran\n", wanted))

    def test_messages_have_the_phrases_of_the_kubelet_and_containerd(self):
        registry = MockRegistry(self.addCleanup, self.image,
                                lambda request: reply(int(request.path.split("/")[2][1:])))
        # Airflow waits for the next pull if it finds one of these, and otherwise fails the task.
        transient = ["too many requests", "timeout", "bad gateway", "service unavailable"]
        wanted = {401: "pull access denied, repository does not exist or may require authorization",
                  403: "403 Forbidden", 404: f"{registry.host}/s404:1: not found",
                  408: "408 Request Timeout", 429: "429 Too Many Requests",
                  500: "500 Internal Server Error", 502: "502 Bad Gateway",
                  503: "503 Service Unavailable", 504: "504 Gateway Timeout"}
        for status in wanted:
            self.skiff.pod(f"s{status}", f"{registry.host}/s{status}:1")
        for status, words in wanted.items():
            pod, name = f"s{status}", f"{registry.host}/s{status}:1"
            eventually(lambda pod=pod: self.skiff.state(pod).get("waiting", {}).get("reason"),
                       "ImagePullBackOff")
            message = self.skiff.state(pod)["waiting"]["message"]
            self.assertTrue(message.startswith(f'Back-off pulling image "{name}": ErrImagePull: '))
            for part in words, f'failed to pull and unpack image "{name}"', "failed to resolve ref":
                self.assertIn(part, message)
            self.assertEqual(any(each in message.lower() for each in transient),
                             status in (408, 429, 502, 503, 504), message)

    def test_each_container_has_its_own_events(self):
        first = {"name": "first", "image": "box:1", "command": ["echo"]}
        self.skiff.pod("two", "box:1", spec={"initContainers": [first]})

        def counts():
            items = json.loads(self.skiff.run("get", "events", "-o", "json"))["items"]
            return {(each["reason"], each["involvedObject"]["fieldPath"]): each["count"]
                    for each in items if each["involvedObject"]["name"] == "two"
                    and each["involvedObject"].get("fieldPath")}

        eventually(counts, {(reason, path): 1 for reason in ("Pulled", "Created", "Started")
                            for path in ("spec.initContainers{first}", "spec.containers{c}")})


if __name__ == "__main__":
    image_case.main()
