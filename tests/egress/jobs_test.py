"""`network=` of Jobs and build steps, and the files of pip_install, with real programs."""

import asyncio
import contextlib
import hashlib
import unittest
import warnings

import skiff
import skiff.aio
from skiff import Allow, Image
from support import PATIENCE, eventually, internet, temporary_directory
from support.internet import write_wheel

from images import rootfs

SITE, PRIVATE = "203.0.113.10", "10.9.8.7"
INDEX = "http://packages.example/simple"


def setUpModule():
    global CLUSTER, BASE, IMAGE, WHEELS
    cleanup = unittest.addModuleCleanup
    net, work = internet.Internet(cleanup), temporary_directory(cleanup)
    for name in "packages.example", "other.example":
        net.site(name, SITE)
    net.add_addresses(PRIVATE)
    WHEELS = {name: write_wheel(work / "served/simple" / name, name) for name in ("one", "two")}
    (work / "served/page").write_text("page\n")
    net.serve_files(work / "served")
    CLUSTER = skiff.Cluster(work / "data", listen="127.0.0.1:0")
    cleanup(CLUSTER.close)
    BASE = Image.from_rootfs(rootfs.with_apt_and_pip(work / "root"))
    IMAGE = CLUSTER.build_image(BASE)


def fetch(*hosts):
    return "; ".join(f"wget -qO- http://{host}/page 2>/dev/null || echo no" for host in hosts)


def output(image, script, **options):
    done = CLUSTER.run(image, script, **options).result(PATIENCE)
    assert done.succeeded, done
    return done.output.decode().split()


class Jobs(unittest.TestCase):
    def test_rules_hold_from_the_first_command(self):
        script = fetch(PRIVATE, SITE, "other.example", "packages.example")
        for network, expected in ((Allow("packages.example"), "no no no page"),
                                  ("public", "no page page page"), (Allow(), "no no no no"),
                                  (True, "page page page page"), (False, "no no no no")):
            with self.subTest(network):
                self.assertEqual(output(IMAGE, script, network=network), expected.split())

    def test_a_job_lists_its_refusals_after_its_end(self):
        job = CLUSTER.run(IMAGE, fetch("packages.example", "other.example", PRIVATE, PRIVATE) +
                          "; test ! -e /var/run/secrets", network=Allow("packages.example"))
        self.assertTrue(job.result(PATIENCE).succeeded)
        listed = {(each.kind, each.destination): each.count for each in job.refusals()}
        self.assertEqual(set(listed), {("dns", "other.example"), ("tcp", f"{PRIVATE}:80")})
        self.assertEqual(listed["tcp", f"{PRIVATE}:80"], 2)

    def test_an_open_sandbox_is_closed_and_keeps_its_commands_and_ports(self):
        with CLUSTER.sandbox(IMAGE, network=True) as box:
            self.assertEqual(box.exec(fetch(SITE)).stdout, b"page\n")
            box.set_network(Allow("packages.example"))
            self.assertEqual(box.exec(fetch("packages.example")).stdout, b"page\n")
            self.assertEqual(box.refusals(), [])  # Not even the lookups with search domains.
            box.set_network(False)
            self.assertEqual(box.exec(fetch(SITE)).stdout, b"no\n")
            with box.start("echo inside | nc -l -p 8080"):
                def connect():
                    with contextlib.suppress(ConnectionRefusedError):
                        return box.connect(8080)

                with eventually(connect) as client:
                    self.assertEqual(client.recv(100), b"inside\n")

    def test_asyncio_and_simulated_clusters(self):
        async def main():
            async with skiff.aio.Cluster(runtime="fake") as cluster:
                job = await cluster.run("any", network=Allow("a.example"))
                self.assertTrue((await job.result(PATIENCE)).succeeded)
                self.assertEqual(await job.refusals(), [])

        asyncio.run(main())

    def test_mistakes_are_errors(self):
        for image, network, words in ((IMAGE, "private", "must be True"),
                                      (IMAGE, ["a.example"], "must be True"),
                                      (IMAGE, Allow("https://a.example"), "is a URL"),
                                      (None, "public", "give an image")):
            with self.subTest(words), self.assertRaisesRegex(skiff.InvalidError, words):
                CLUSTER.run(image, "true", network=network)
        with self.assertRaises(TypeError):
            Allow(443)

    def test_a_pod_that_would_share_the_nodes_network_does_not_run(self):
        def pod(rules, **spec):
            return {"apiVersion": "v1", "kind": "Pod",
                    "metadata": {"name": "shared", "annotations": {"skiff.dev/egress": rules}},
                    "spec": {"restartPolicy": "Never", **spec,
                             "containers": [{"name": "c", "image": IMAGE, "command": ["true"]}]}}

        for manifest, words in (pod("public", hostNetwork=True), "hostNetwork"), (pod("x"), "must"):
            with self.assertRaisesRegex(skiff.InvalidError, words):
                CLUSTER.create(manifest)
        with warnings.catch_warnings(action="ignore", category=skiff.HostLimitationWarning):
            CLUSTER.create(pod("public", runtimeClassName="process"))
            CLUSTER.wait("pod", "shared", "jsonpath={.status.phase}=Failed", timeout=PATIENCE)
        self.assertIn("egress rules", CLUSTER.get("pod", "shared")["status"]["message"])


class BuildSteps(unittest.TestCase):
    def setUp(self):
        self.dir = temporary_directory(self.addCleanup)
        self.base = Image.from_registry(IMAGE)

    def test_a_step_has_its_own_network_and_cache_entry(self):
        script = "wget -qO /page http://other.example/page"
        CLUSTER.build_image(self.base.run(script))
        with self.assertRaisesRegex(skiff.ImageBuildError, r"refused other.example \(dns\)"):
            CLUSTER.build_image(self.base.run(script, network=Allow("packages.example")))
        with self.assertRaisesRegex(skiff.InvalidError, "is a URL"):
            CLUSTER.build_image(self.base.run(script, network=Allow(INDEX)))

    def test_requirements_with_hashes_includes_and_wheels(self):
        def digest(path):
            return "--hash=sha256:" + hashlib.sha256(path.read_bytes()).hexdigest()

        local = write_wheel(self.dir / "sub/wheels", "local")
        top = self.dir / "requirements.txt"
        top.write_text(f"# direct\n\n-i {INDEX}\none==1.0 \\\n    {digest(WHEELS['one'])}  # why\n"
                       "-r sub/more.txt\n", encoding="utf-8-sig")
        (self.dir / "sub/more.txt").write_text(f"./wheels/{local.name} {digest(local)}\r\n",
                                               encoding="utf-16")
        image = self.base.pip_install(requirements=top, network=Allow("packages.example"))
        built = CLUSTER.build_image(image)
        self.assertEqual(output(built, "python3 -c 'import one, local'; find / /dev -xdev "
                                       "-name '*.whl' -o -name more.txt -o -name '.skiff-pip'"), [])
        self.assertEqual(CLUSTER.build_image(image), built)
        write_wheel(self.dir / "sub/wheels", "local", "changed = True")
        with self.assertRaisesRegex(skiff.ImageBuildError, "DO NOT MATCH THE HASHES"):
            CLUSTER.build_image(image)

    def test_wheels_and_a_plain_index_through_a_connection(self):
        write_wheel(self.dir / "links", "linked")
        (self.dir / "r.txt").write_text("--find-links links\nlinked\n")
        image = self.base.pip_install("two", write_wheel(self.dir, "given"), index_url=INDEX,
                                      requirements=[self.dir / "r.txt"], network="public")
        (self.dir / "kubeconfig").write_text(CLUSTER.kubeconfig)
        with skiff.connect(kubeconfig=self.dir / "kubeconfig") as client:
            built = client.build_image(image)
        self.assertEqual(output(built, "python3 -c 'import two, given, linked; print(1)'"), ["1"])
        self.assertEqual(CLUSTER.build_image(image), built)

    def test_a_missing_file_is_named(self):
        for image in (self.base.pip_install(requirements=self.dir / "absent.txt"),
                      self.base.pip_install(self.dir / "absent.whl")):
            with self.assertRaisesRegex(skiff.NotFoundError, "absent"):
                CLUSTER.build_image(image)


if __name__ == "__main__":
    internet.main("apt-get", "dpkg-deb", "/usr/bin/pip3")
