"""Image definitions and container snapshots, embedded and through `connect`."""

import asyncio
import concurrent.futures
import functools
import http.server
import os
import pathlib
import subprocess
import tarfile
import threading
import unittest
import uuid
import zipfile

import image_case
import rootfs
import skiff
import skiff.aio
import yaml
from image_case import SOON, file, tar
from registries import MockRegistry, reply
from skiff import Image
from support import SKIFF, eventually, temporary_directory

HOST = "192.0.2.1"  # Where pods reach the servers of the test.


def setUpModule():
    global WORK, CLUSTER, BASE
    subprocess.run(["ip", "address", "add", f"{HOST}/32", "dev", "lo"], check=True)
    WORK = temporary_directory(unittest.addModuleCleanup)
    CLUSTER = skiff.Cluster(data_dir=WORK / "data", listen="127.0.0.1:0")
    unittest.addModuleCleanup(CLUSTER.close)
    BASE = Image.from_rootfs(rootfs.with_busybox(WORK / "root"))


def output(image, script):
    done = CLUSTER.run(image, ["sh", "-ec", script]).result(SOON)
    assert done.succeeded, done
    return done.output.decode()


def build_pods(cluster=None):
    return (cluster or CLUSTER).list("pods", labels="skiff.dev/image-build")


def pod(name, image, script, annotations=None, **container):
    return {"apiVersion": "v1", "kind": "Pod",
            "metadata": {"name": name, "annotations": annotations or {}},
            "spec": {"restartPolicy": "Never", "terminationGracePeriodSeconds": 0, "containers": [
                {"name": "main", "image": image, "command": ["sh", "-ec", script], **container}]}}


class Shared:
    """What works alike on both kinds of client."""

    def setUp(self):
        self.dir = temporary_directory(self.addCleanup)
        self.base = BASE.env(CASE=uuid.uuid4().hex)

    def build(self, image):
        """Returns the reference, and the headings of the steps that were not cached."""
        lines = []
        reference = self.client.build_image(image, lines.append, timeout=SOON)
        return reference, [line.split(": ")[1].split()[0] for line in lines
                           if line.startswith("step ") and not line.endswith("(cached)")]

    def test_steps_and_what_invalidates_them(self):
        (self.dir / "app/bin").mkdir(parents=True)
        (self.dir / "app/bin/tool").write_text("#!/bin/sh\necho one\n")
        (self.dir / "app/bin/tool").chmod(0o755)
        (self.dir / "app/large").write_bytes(os.urandom(5 << 20))
        (self.dir / "é.txt").write_text("note\n")
        image = (self.base.run("mkdir -p /a/b /c; touch /a/b/old /c/old /gone")
                 .run("rm -r /a /gone /c; mkdir /c; echo '$(CASE) $$' > /c/new; chown 7:8 /c/new")
                 .copy(self.dir / "app", "/").workdir("/tmp").copy(self.dir / "é.txt", ".")
                 .env({"WORD": "$HOME"}).run("tool > made"))
        reference, built = self.build(image)
        self.assertEqual(built, ["env", "run", "run", "copy", "workdir", "copy", "env", "run"])
        self.assertEqual(
            output(reference, "cat made é.txt /c/*; echo $WORD; ls -d /a /gone 2>/dev/null || :;"
                              "stat -c '%u:%g %a %F' /c/new /tmp /bin; wc -c < /large"),
            "one\nnote\n$(CASE) $$\n$HOME\n7:8 644 regular file\n0:0 1777 directory\n"
            "0:0 777 symbolic link\n5242880\n")
        os.utime(self.dir / "app/bin/tool", (1, 1))
        self.assertEqual(self.build(image), (reference, []))
        (self.dir / "app/bin/tool").write_text("#!/bin/sh\necho two\n")
        changed, built = self.build(image)
        self.assertEqual(built, ["copy", "workdir", "copy", "env", "run"])
        self.assertEqual(output(changed, "cat made"), "two\n")
        self.assertEqual(build_pods(), [])

    def test_a_failed_step_says_why_and_is_not_cached(self):
        image = self.base.run("echo some; printf 'output\\377' >&2; exit 3")
        for _ in range(2):
            lines = []
            with self.assertRaisesRegex(skiff.ImageBuildError,
                                        r"(?s)step 2 of 2: .*`sh -c echo some.*code 3.*\nsome"):
                self.client.build_image(image, lines.append)
            self.assertIn("some", lines)
        with self.assertRaisesRegex(skiff.ImageBuildError, "cannot start.*not found"):
            self.client.build_image(self.base.run(["absent"]))
        with self.assertRaisesRegex(skiff.ImageBuildError, 'secret "absent" not found'):
            self.client.build_image(self.base.run("true", secrets="absent"))
        self.assertEqual(build_pods(), [])

    def test_bad_definitions(self):
        (self.dir / "file").touch()
        for image, error, words in [
            (self.base.copy(self.dir / "absent", "/a"), skiff.NotFoundError, "absent"),
            (self.base.copy(self.dir, "/bin/busybox"), skiff.InvalidError, "not a directory"),
            (self.base.copy(self.dir / "file", "/.wh.x"), skiff.InvalidError, r"\.wh\."),
            (self.base.pip_install(), skiff.InvalidError, "step 2.*no package"),
            (self.base.apt_install("--force"), skiff.InvalidError, "dash"),
            (self.base.env({"A=B": ""}), skiff.InvalidError, "name"),
            (Image.from_rootfs(self.dir / "file"), skiff.InvalidError, "empty"),
            (Image.from_registry("Upper").run("true"), skiff.InvalidError, "couldn't parse"),
            (Image.from_registry("skiff.local/a/b:c"), skiff.NotFoundError, "build or save it"),
        ]:
            with self.subTest(words), self.assertRaisesRegex(error, words):
                self.client.build_image(image)
        with self.assertRaisesRegex(skiff.NotFoundError, "nowhere"):
            self.client.build_image(self.base, namespace="nowhere")

    def test_run_map_and_sandbox_take_a_definition(self):
        image = self.base.run("echo built > /a; touch /one /two")
        self.assertEqual(self.client.run(image, "cat /a").result(SOON).output, b"built\n")
        self.assertEqual([each.value for each in self.client.map(["cat"], ["/a"], image=image)],
                         [b"built\n"])
        # A sandbox has a user namespace, and its files are on a disk of its own.
        for script in "rm /one; touch /own; chown 7:8 /own", "rm /two; touch /root/new":
            with self.client.sandbox(image) as box:
                self.assertEqual(box.exec(script).exit_code, 0)
                image = self.client.save_container_image(box.name)
        self.assertEqual(output(image, "stat -c %u:%g /own /root/new /root; test ! -e /one;"
                                       "test ! -e /two"), "7:8\n0:0\n0:0\n")

    def test_a_timeout_cancels_the_step(self):
        with self.assertRaisesRegex(skiff.TimeoutError, "timed out building"):
            self.client.build_image(self.base.run("sleep 1000"), timeout=1)
        eventually(build_pods, [])

    def test_snapshots_of_running_and_ended_containers(self):
        first, second = (f"p{uuid.uuid4().hex}" for _ in range(2))
        image = self.client.build_image(self.base.run("touch /one /two"))
        CLUSTER.create(pod(first, image, "rm /one; echo a > /a; ln /a /link; mkfifo /fifo;"
                                         "echo done; exec sleep 1000"))
        self.addCleanup(CLUSTER.delete, "pod", first)
        next(CLUSTER.follow_logs(first))
        saved = self.client.save_container_image(first)
        CLUSTER.create(pod(second, saved, "rm /two; echo b > /b", {"skiff.dev/keep-files": "true"}))
        self.addCleanup(CLUSTER.delete, "pod", second)
        CLUSTER.wait("pod", second, "jsonpath={.status.phase}=Succeeded", timeout=SOON)
        self.assertEqual(self.client.save_container_image(second, name=f"{second}:v1"),
                         f"docker.io/library/{second}:v1")
        self.assertEqual(output(f"{second}:v1", "cat /a /b; stat -c '%h %F' /link /fifo;"
                                                "ls /one /two 2>/dev/null || echo ${#CASE}"),
                         "a\nb\n2 regular file\n1 fifo\n32\n")
        with self.assertRaises(skiff.NotFoundError):
            self.client.save_container_image("absent")
        with self.assertRaisesRegex(skiff.InvalidError, "digest"):
            self.client.save_container_image(first, name="a@sha256:" + "0" * 64)


class Connected(Shared, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.client = skiff.connect(CLUSTER.kubeconfig)
        cls.addClassCleanup(cls.client.close)

    def account(self, name, *rules):
        """Returns a connection of a service account that has these rights in "default"."""
        rbac = "rbac.authorization.k8s.io"
        CLUSTER.apply([
            {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": name}},
            {"apiVersion": f"{rbac}/v1", "kind": "Role", "metadata": {"name": name}, "rules": [
                {"apiGroups": [group], "resources": [resource], "verbs": verbs.split()}
                for group, resource, verbs in rules]},
            {"apiVersion": f"{rbac}/v1", "kind": "RoleBinding", "metadata": {"name": name},
             "roleRef": {"apiGroup": rbac, "kind": "Role", "name": name},
             "subjects": [{"kind": "ServiceAccount", "name": name, "namespace": "default"}]}])
        token = self.client.request(
            "POST", f"/api/v1/namespaces/default/serviceaccounts/{name}/token", {"spec": {}}).json()
        config = yaml.safe_load(CLUSTER.kubeconfig)
        config["users"][0]["user"] = {"token": token["status"]["token"]}
        return self.enterContext(skiff.connect(yaml.safe_dump(config)))

    def test_rbac(self):
        builds = ("images.skiff.dev", "builds", "create")
        pods = ("", "pods", "create get list watch delete")
        image = self.base.run("true")
        CLUSTER.create(pod("guarded", CLUSTER.build_image(self.base), "sleep 1000"))
        self.addCleanup(CLUSTER.delete, "pod", "guarded")
        CLUSTER.wait("pod", "guarded", "condition=Ready", timeout=SOON)
        plain = self.account("plain", pods, ("", "pods/exec", "create"))
        with self.assertRaisesRegex(skiff.ForbiddenError, '"builds"'):
            plain.build_image(image)
        with self.assertRaisesRegex(skiff.ForbiddenError, '"pods/image"'):
            plain.save_container_image("guarded")
        self.assertEqual(plain.build_image(Image.from_registry("any:1")), "any:1")
        with self.assertRaisesRegex(skiff.ForbiddenError, 'create resource "pods"'):
            self.account("podless", builds).build_image(image)
        builder = self.account("builder", builds, pods, ("", "pods/image", "create"))
        self.assertRegex(builder.build_image(image), "^skiff.local/default/build:")
        builder.save_container_image("guarded", name="skiff.local/default/mine:v1")
        for name in "nginx", "skiff.local/default-other/mine":
            with self.assertRaisesRegex(skiff.ForbiddenError, "does not begin with"):
                builder.save_container_image("guarded", name=name)

    def test_the_server_reads_no_path_of_its_own(self):
        path = "/apis/images.skiff.dev/v1/namespaces/default/builds"
        definition = f'{{"definition": {{"rootfs": "{WORK}/root"}}'
        for rest, words in [("}\n", "inputs must have"), ("}", "does not end"),
                            (', "inputs": [{"digest": "x"}]}\n', "no sha256"),
                            (f', "inputs": [{{"digest": "sha256:{"0" * 64}", "size": 9}}]}}\nab',
                             "shorter")]:
            response = self.client.request("POST", path, definition + rest)
            self.assertEqual(response.status, 400)
            self.assertRegex(response.json()["message"], words)


class Embedded(Shared, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.client = CLUSTER

    def test_concurrent_callers_share_one_build(self):
        image, lines = self.base.run("sleep 1; echo ran"), []
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            references = set(pool.map(lambda _: CLUSTER.build_image(image, lines.append), range(6)))
        self.assertEqual((len(references), lines.count("ran")), (1, 1))

    def test_a_secret_reaches_the_step_and_not_the_image(self):
        value = uuid.uuid4().hex
        CLUSTER.create({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "token"},
                        "stringData": {"TOKEN": value}})
        reference = CLUSTER.build_image(self.base.run("echo ${#TOKEN} > /n", secrets=["token"]))
        self.assertEqual(output(reference, "cat /n; echo ${TOKEN:-unset}"), "32\nunset\n")
        self.assertEqual(subprocess.run(["grep", "-rqF", value, WORK / "data/images/blobs"],
                                        check=False).returncode, 1)

    def test_the_base_is_keyed_by_content_and_built_images_survive_a_prune(self):
        def version(text):
            return image_case.Image(image_case.busybox(), tar(file("version", text)))

        def image_command(*words):
            subprocess.run([SKIFF, "image", *words, "--data-dir", WORK / "data"], check=True,
                           capture_output=True)

        registry = MockRegistry(self.addCleanup, version(b"1"))
        image, lines = Image.from_registry(registry.name).run("cat /version > /seen"), []
        first = CLUSTER.build_image(image, lines.append)
        self.assertIn(f"pulling {registry.name}", lines)
        image_command("prune")
        self.assertEqual(output(first, "cat /seen"), "1")
        self.assertEqual(self.build(image), (first, []))
        registry.image = version(b"2")
        image_command("pull", registry.name)
        second = self.build(image)[0]
        image_command("rm", second)
        self.assertEqual(self.build(image)[1], ["run"])
        self.assertEqual(output(self.build(image)[0], "cat /seen"), "2")

    def test_a_private_base_needs_its_secret_for_each_build(self):
        registry = MockRegistry(
            self.addCleanup, image_case.Image(image_case.busybox(), tar(file("private"))),
            lambda request: None if request.headers["Authorization"] == "Basic YTpi"
            else reply(401, headers={"WWW-Authenticate": "Basic"}))
        CLUSTER.create({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "login"},
                        "type": "kubernetes.io/dockercfg", "stringData": {
                            ".dockercfg": f'{{"{registry.host}": {{"auth": "YTpi"}}}}'}})
        CLUSTER.build_image(Image.from_registry(registry.name, pull_secrets="login").env(A="b"))
        with self.assertRaisesRegex(skiff.ForbiddenError, "401 Unauthorized"):
            CLUSTER.build_image(Image.from_registry(registry.name).env(A="b"))
        (self.dir / "Dockerfile").write_text(f"FROM {registry.name}\n")
        for pull in False, True:
            lines = []
            CLUSTER.build_image(Image.from_dockerfile(self.dir, pull_secrets="login", pull=pull),
                                progress=lines.append)
            self.assertEqual(f"pulling {registry.name}" in lines, pull)
        with self.assertRaisesRegex(skiff.ForbiddenError, "Dockerfile:1: .*401 Unauthorized"):
            CLUSTER.build_image(Image.from_dockerfile(self.dir))

    def test_what_cannot_be_saved(self):
        image = CLUSTER.build_image(self.base)
        CLUSTER.create(pod("ended", image, "true"))
        CLUSTER.wait("pod", "ended", "jsonpath={.status.phase}=Succeeded", timeout=SOON)

        def refusal():
            try:
                return not CLUSTER.save_container_image("ended")
            except skiff.ConflictError as error:
                return "skiff.dev/keep-files" in str(error)

        eventually(refusal)
        for script, words in [("touch /.wh.x", "means a deleted file"),
                              ("truncate -s 100G /sparse", "/sparse: .*holes")]:
            with self.assertRaisesRegex(skiff.InvalidError, words):
                CLUSTER.build_image(self.base.run(script))

    def test_a_compressed_tar_as_the_root(self):
        with tarfile.open(self.dir / "root.tgz", "w:gz", compresslevel=1) as archive:
            archive.add(WORK / "root", ".")
        image = Image.from_rootfs(self.dir / "root.tgz")
        self.assertEqual(output(CLUSTER.build_image(image), "readlink /bin"), "usr/bin\n")

    def test_apt_and_pip(self):
        served = self.dir / "served"
        write_repositories(served)
        handler = functools.partial(QuietFiles, directory=served)
        server = http.server.ThreadingHTTPServer((HOST, 0), handler)
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        url = f"http://{HOST}:{server.server_port}"
        (self.dir / "sources.list").write_text(f"deb [trusted=yes] {url} ./\n")
        base = (Image.from_rootfs(rootfs.with_apt_and_pip(self.dir / "root"))
                .copy(self.dir / "sources.list", "/etc/apt/").env(PIP_TRUSTED_HOST=HOST))
        image = base.apt_install("greeter").pip_install(["greeting"], index_url=f"{url}/simple")
        self.assertEqual(output(CLUSTER.build_image(image),
                                "greeter; python3 -c 'import greeting'; ls /var/lib/apt/lists"),
                         "from apt\nfrom pip\n")
        with self.assertRaisesRegex(skiff.ImageBuildError, "Unable to locate package absent"):
            CLUSTER.build_image(base.apt_install("absent"))

    def test_asyncio_cancels_and_a_closing_cluster_ends_builds(self):
        async def main():
            async with skiff.aio.Cluster() as cluster:
                job = await cluster.run(self.base.run("echo aio > /a"), ["cat", "/a"])
                self.assertEqual((await job.result(SOON)).output, b"aio\n")
                for ends in "cancel", "close":
                    running = asyncio.Event()
                    task = asyncio.create_task(cluster.build_image(
                        self.base.run(f"echo {ends}; sleep 1000"),
                        lambda line, event=running, ends=ends: line == ends and event.set()))
                    await asyncio.wait_for(running.wait(), SOON)
                    if ends == "close":
                        break
                    task.cancel()
                    await asyncio.wait([task])
                    eventually(lambda: build_pods(cluster.sync), [])
            with self.assertRaisesRegex(skiff.UnavailableError, "closed"):
                await task

        asyncio.run(main())

    def test_definitions_are_immutable_values(self):
        longer = BASE.run("true")
        self.assertEqual({longer, BASE.run("true"), BASE}, {longer, BASE})
        self.assertNotEqual(longer, BASE)
        with self.assertRaises(AttributeError):
            longer._json = ""
        for wrong in (lambda: Image("alpine"), lambda: BASE.env(A=1), lambda: BASE.apt_install(1),
                      lambda: CLUSTER.build_image("alpine")):
            self.assertRaises(TypeError, wrong)


class QuietFiles(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


def write_repositories(served: pathlib.Path):
    """Writes a flat apt repository with `greeter`, and a package index with `greeting`."""
    control = "Package: greeter\nVersion: 1\nArchitecture: all\nMaintainer: none\nDescription: x\n"
    files = {"DEBIAN/control": control, "usr/bin/greeter": "#!/bin/sh\necho from apt\n"}
    for name, text in files.items():
        path = served / "deb" / name
        path.parent.mkdir(parents=True)
        path.write_text(text)
        path.chmod(0o755)
    subprocess.run(["dpkg-deb", "--build", served / "deb", served / "greeter.deb"], check=True,
                   capture_output=True)
    deb = (served / "greeter.deb").read_bytes()
    (served / "Packages").write_text(f"{control}Filename: ./greeter.deb\nSize: {len(deb)}\n"
                                     f"SHA256: {image_case.sha(deb)[7:]}\n")
    (served / "simple/greeting").mkdir(parents=True)
    with zipfile.ZipFile(served / "simple/greeting/greeting-1.0-py3-none-any.whl", "w") as wheel:
        wheel.writestr("greeting.py", "print('from pip')")
        for name, text in {"METADATA": "Metadata-Version: 2.1\nName: greeting\nVersion: 1.0\n",
                           "WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\n",
                           "RECORD": ""}.items():
            wheel.writestr(f"greeting-1.0.dist-info/{name}", text)


if __name__ == "__main__":
    image_case.main("apt-get", "dpkg-deb", "/usr/bin/pip3")
