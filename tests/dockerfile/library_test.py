"""Image.from_dockerfile, embedded and through `connect`: the cache, errors and rights."""

import concurrent.futures
import hashlib
import json
import os
import subprocess
import tarfile
import unittest
import uuid

import corpus
import skiff
import support
import yaml
from skiff import Image
from support import PATIENCE, eventually, temporary_directory

HOST = "192.0.2.1"  # An address of this network namespace that is not loopback.
CACHED = " ---> Using cache"


def setUpModule():
    global CLUSTER
    subprocess.run(["ip", "address", "add", f"{HOST}/32", "dev", "lo"], check=True)
    work = temporary_directory(unittest.addModuleCleanup)
    CLUSTER = skiff.Cluster(data_dir=work / "data", listen="127.0.0.1:0")
    unittest.addModuleCleanup(CLUSTER.close, stop_pods=True)
    CLUSTER.load_image(corpus.write_base(work / "base.tar"))


def output(image, script):
    done = CLUSTER.run(image, ["sh", "-ec", script]).result(PATIENCE)
    assert done.succeeded, done
    return done.output.decode()


class Shared:
    def setUp(self):
        self.context = temporary_directory(self.addCleanup)

    def write(self, name, text):
        (self.context / name).parent.mkdir(parents=True, exist_ok=True)
        (self.context / name).write_text(text)

    def image(self, text, **options):
        self.write("Dockerfile", text)
        return Image.from_dockerfile(self.context, **options)

    def build(self, text, **options):
        """Keeps the instructions that added a layer and were not cached in `self.built`."""
        self.lines = []
        reference = self.client.build_image(self.image(text, **options), progress=self.lines.append)
        steps = zip(self.lines, [*self.lines[1:], ""], strict=True)
        self.built = [
            line.split(" : ")[1].split()[0]
            for line, after in steps
            if (" : RUN " in line or " : COPY " in line) and after != CACHED
        ]
        return reference

    def test_only_what_changed_is_built_again(self):
        text = (
            f"FROM base:1\nARG WORD={uuid.uuid4()}\nRUN echo $WORD > /word\nCOPY . /app\n"
            "RUN cat /app/a > /copy\n"
        )
        self.write("a", "one")
        self.write(".dockerignore", "*.log\nDockerfile\n")
        first = self.build(text)
        self.assertEqual(self.built, ["RUN", "COPY", "RUN"])
        self.write("ignored.log", "new")
        os.utime(self.context / "a", (1, 1))
        self.assertEqual((self.build(text), self.built), (first, []))
        self.assertNotEqual(self.build(text.replace("ARG", "LABEL a=b\nARG")), first)
        self.assertEqual(self.built, [])
        self.write("a", "two")
        self.assertEqual(output(self.build(text), "cat /copy; ls -A /app"), "two.dockerignore\na\n")
        self.assertEqual(self.built, ["COPY", "RUN"])
        self.assertEqual(
            output(self.build(text, build_args={"WORD": "given"}), "cat /word"), "given\n"
        )

    def test_an_error_names_its_line(self):
        for text, error, message in [
            (
                "FROM base:1\n\nRUN echo oops; \\\n exit 3",
                skiff.ImageBuildError,
                r"Dockerfile:3: RUN echo oops; +exit 3: .*code 3.*\noops",
            ),
            (
                "FROM base:1 AS a\nCOPY absent /\nFROM a\n",
                skiff.NotFoundError,
                "image: Dockerfile:2: COPY absent /: absent is not in the build context",
            ),
            ("FROM base:1\nRUN exit 1\nCOPI a b", skiff.InvalidError, "Dockerfile:3: unknown"),
            ("FROM base:1\nADD git@host:r.git /", skiff.UnsupportedError, "Dockerfile:2: ADD"),
        ]:
            with self.subTest(text), self.assertRaisesRegex(error, message):
                self.build(text)

    def test_steps_and_archives(self):
        self.write("a", "packed")
        self.write("sub/Other", "FROM base:1\nWORKDIR /app\nCOPY * ./\n")
        self.write(".dockerignore", "sub\n")
        archive = temporary_directory(self.addCleanup) / "context.tar.gz"
        with tarfile.open(archive, "w:gz") as packed:
            packed.add(self.context, ".")
        image = Image.from_dockerfile(archive / "sub/Other", context=archive).run("cp a b")
        self.assertEqual(output(self.client.build_image(image), "ls; cat b"), "a\nb\npacked")

    def test_a_secret_is_in_no_image_and_no_cache_key(self):
        text = (
            f"FROM base:1\nUSER app\nARG UNIQUE={uuid.uuid4()}\n"
            "RUN --mount=type=secret,id=a,env=A --mount=type=secret,id=b,uid=1000 "
            "echo ${#A} $(od -An -tx1 /run/secrets/b) > /tmp/seen\n"
        )
        reference = self.build(text, secrets={"a": "four", "b": b"\xff\x00"})
        self.assertEqual(output(reference, "cat /tmp/seen; ls /run; echo $A"), "4 ff 00\n\n")
        self.assertEqual(self.build(text, secrets={"a": "other", "b": "other"}), reference)
        with self.assertRaisesRegex(skiff.ImageBuildError, "has no secret c"):
            self.build("FROM base:1\nRUN --mount=type=secret,id=c,required true")


class Embedded(Shared, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.client = CLUSTER

    def test_copy_from_is_keyed_by_what_it_copies(self):
        text = (
            "FROM base:1 AS make\nARG USED UNUSED\nRUN echo $USED > /used; echo $UNUSED > /unused\n"
            "FROM base:1\nCOPY --from=make /used /\nRUN --mount=from=make,source=/used,target=/in "
            "cp /in /bound\n"
        )
        first = self.build(text, build_args={"USED": "1", "UNUSED": "1"})
        self.assertEqual(self.build(text, build_args={"USED": "1", "UNUSED": "2"}), first)
        self.assertEqual(self.built, ["RUN"])
        changed = self.build(text, build_args={"USED": "2"})
        self.assertEqual(output(changed, "cat /used /bound"), "2\n2\n")

    def test_expanded_text_is_in_the_key(self):
        text = 'FROM base:1\nARG A\nCOPY <<EOF /$A\n"$A" \\$A\nEOF\nCOPY <<EOF /same\n$A\nEOF\n'
        for value in "x", "y":
            self.assertEqual(
                output(self.build(text, build_args={"A": value}), f"cat /{value} /same"),
                f'"{value}" $A\n{value}\n',
            )

    def test_a_here_document_names_its_interpreter(self):
        text = 'FROM base:1\nRUN <<EOF\n#!/bin/awk -f\nBEGIN { print 6 * 7 > "/answer" }\nEOF\n'
        self.assertEqual(output(self.build(text), "cat /answer"), "42\n")

    def test_proxies_need_no_arg_and_are_not_in_the_key(self):
        text = "FROM base:1\nRUN echo $http_proxy > /proxy\n"
        first = self.build(text, build_args={"http_proxy": "one", "TYPO": "x"})
        self.assertIn("Warning: no ARG declares TYPO", self.lines)
        self.assertEqual(output(first, "cat /proxy; echo $http_proxy"), "one\n\n")
        self.assertEqual(self.build(text, build_args={"http_proxy": "two"}), first)

    def test_no_cache_keeps_cache_mounts(self):
        text = (
            "FROM base:1\nUSER app\n"
            "RUN --mount=type=cache,target=/c echo >> /c/n; wc -l < /c/n > /tmp/n"
        )
        self.build(text)
        again = self.build(text, no_cache=True)
        self.assertEqual(output(again, "cat /tmp/n"), "2\n")
        self.assertEqual(self.build(text), again)

    def test_networks(self):
        self.write("a", "served")
        url = corpus.serve(self.context, self.addCleanup, HOST)
        self.assertEqual(
            output(self.build(f"FROM base:1\nRUN wget -O /a {url}/a"), "cat /a"), "served"
        )
        with self.assertRaises(skiff.ImageBuildError):
            self.build(f"FROM base:1\nRUN wget -O /a {url}/a", network="none")
        loopback = corpus.serve(self.context, self.addCleanup)
        text = f"FROM base:1\nRUN --network=host wget -O /a {loopback}/a"
        with self.assertRaisesRegex(skiff.UnsupportedError, "whose network is host"):
            self.build(text)
        self.build(text, network="host")

    def test_downloads(self):
        url = corpus.serve(self.context, self.addCleanup)
        for content in "one", "two":
            self.write("a", content)
            self.assertEqual(
                output(self.build(f"FROM base:1\nADD {url}/moved/a /"), "cat /a"), content
            )
        with self.assertRaisesRegex(skiff.ImageBuildError, "has the checksum"):
            self.build(f"FROM base:1\nADD --checksum=sha256:{'0' * 64} {url}/a /")
        with self.assertRaisesRegex(skiff.ImageBuildError, "status 404"):
            self.build(f"FROM base:1\nADD {url}/absent /")

    def test_no_source_leaves_the_context(self):
        outside = temporary_directory(self.addCleanup) / "outside"
        outside.write_text("private")
        (self.context / "link").symlink_to(outside)
        (self.context / "alias").symlink_to("ignored")
        self.write("ignored", "private")
        self.write(".dockerignore", "ignored")
        for source in "link", f"../{outside.parent.name}/outside", outside, "alias", "ignored":
            with self.subTest(source), self.assertRaises(skiff.NotFoundError):
                self.build(f"FROM scratch\nCOPY {source} /copy")

    def test_concurrent_builds_share_a_step(self):
        image = self.image("FROM base:1\nRUN sleep 0.5; cat /proc/sys/kernel/random/uuid > /id\n")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            self.assertEqual(len(set(pool.map(CLUSTER.build_image, [image] * 3))), 1)

    def test_a_build_does_not_get_the_failure_of_another_secret(self):
        text = (
            "FROM base:1\nRUN --mount=type=secret,id=a,env=A echo begun; sleep 0.5; test $A = 1\n"
        )
        wrong, right = (self.image(text, secrets={"a": value}) for value in "01")
        lines = []
        with concurrent.futures.ThreadPoolExecutor() as pool:
            failing = pool.submit(CLUSTER.build_image, wrong, progress=lines.append)
            eventually(lambda: "begun" in lines)
            CLUSTER.build_image(right)
            self.assertIsInstance(failing.exception(), skiff.ImageBuildError)

    def test_a_stage_that_is_pruned_meanwhile_is_an_error(self):
        def prune(line):
            if line == "asleep":
                for image in CLUSTER.list_images():
                    if image.id not in before and image.size_bytes < 100:
                        CLUSTER.remove_image(image.id)
                (self.context / "pruned").touch()

        url = corpus.serve(self.context, self.addCleanup, HOST)
        before = {image.id for image in CLUSTER.list_images()}
        image = self.image(
            "FROM scratch AS small\nCOPY <<EOF /small/file\nEOF\nFROM base:1\n"
            f"RUN echo asleep; until wget -q {url}/pruned; do sleep 0.1; done\n"
            "COPY --from=small /small/* /\n"
        )
        with self.assertRaisesRegex(skiff.ImageBuildError, "removed from the store"):
            CLUSTER.build_image(image, progress=prune, timeout=PATIENCE)

    def test_a_timeout_removes_the_pod_and_the_secret(self):
        image = self.image(
            "FROM base:1\nRUN --mount=type=secret,id=a sleep 1000", secrets={"a": "b"}
        )
        with self.assertRaises(skiff.TimeoutError):
            CLUSTER.build_image(image, timeout=1)
        for kind in "pods", "secrets":
            eventually(lambda kind=kind: CLUSTER.list(kind, labels="skiff.dev/image-build"), [])

    def test_a_simulated_cluster_checks_the_file(self):
        with skiff.Cluster(runtime="fake") as cluster:
            self.assertRegex(cluster.build_image(self.image("FROM any\nRUN x")), "/simulated:")
            with self.assertRaisesRegex(skiff.InvalidError, "Dockerfile:2"):
                cluster.build_image(self.image("FROM any\nRUNN x"))


class Connected(Shared, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.client = skiff.connect(CLUSTER.kubeconfig)
        cls.addClassCleanup(cls.client.close)

    def test_tags_commands_and_downloads_need_rights(self):
        rbac = "rbac.authorization.k8s.io"
        CLUSTER.apply(
            [
                {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "builder"}},
                {
                    "apiVersion": f"{rbac}/v1",
                    "kind": "Role",
                    "metadata": {"name": "builder"},
                    "rules": [
                        {
                            "apiGroups": ["images.skiff.dev"],
                            "resources": ["builds"],
                            "verbs": ["create"],
                        }
                    ],
                },
                {
                    "apiVersion": f"{rbac}/v1",
                    "kind": "RoleBinding",
                    "metadata": {"name": "builder"},
                    "roleRef": {"apiGroup": rbac, "kind": "Role", "name": "builder"},
                    "subjects": [
                        {"kind": "ServiceAccount", "name": "builder", "namespace": "default"}
                    ],
                },
            ]
        )
        token = self.client.request(
            "POST", "/api/v1/namespaces/default/serviceaccounts/builder/token", {"spec": {}}
        ).json()
        config = yaml.safe_load(CLUSTER.kubeconfig)
        config["users"][0]["user"] = {"token": token["status"]["token"]}
        builder = self.enterContext(skiff.connect(yaml.safe_dump(config)))
        own = "skiff.local/default/mine:1"
        self.assertEqual(builder.build_image(self.image("FROM base:1", tags=own)), own)
        with self.assertRaisesRegex(skiff.ForbiddenError, "does not begin with"):
            builder.build_image(self.image("FROM base:1", tags=[own, "nginx"]))
        with self.assertRaisesRegex(skiff.ForbiddenError, 'create resource "pods"'):
            builder.build_image(self.image("FROM base:1\nRUN echo not cached"))

        self.write("a", "served")
        checksum = "--checksum=sha256:" + hashlib.sha256(b"served").hexdigest()
        far, loopback = (
            corpus.serve(self.context, self.addCleanup, host) for host in (HOST, "127.0.0.1")
        )
        self.build(f"FROM base:1\nADD {loopback}/a /")
        builder.build_image(self.image(f"FROM base:1\nADD {checksum} {far}/a /far"))
        with self.assertRaisesRegex(skiff.ForbiddenError, "without --checksum"):
            builder.build_image(self.image(f"FROM base:1\nADD {far}/a /"))
        with self.assertRaisesRegex(skiff.ImageBuildError, "cannot download"):
            builder.build_image(self.image(f"FROM base:1\nADD {checksum} {loopback}/a /near"))

    def test_the_server_reads_no_path_of_its_own(self):
        self.write("Dockerfile", "FROM base:1\n")
        definition = {
            "dockerfile": {"context": str(self.context), "path": str(self.context / "Dockerfile")}
        }
        inputs = [{"digest": "sha256:" + "0" * 64, "size": 0}]
        response = self.client.request(
            "POST",
            "/apis/images.skiff.dev/v1/namespaces/default/builds",
            json.dumps({"definition": definition, "inputs": inputs}).encode() + b"\n",
        )
        self.assertIn(b"the build context has no", response.body)


if __name__ == "__main__":
    support.require(corpus.BUSYBOX, root=True)
    support.isolate(mounts=True)
    support.main()
