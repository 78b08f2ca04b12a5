"""A sandbox's options, network and life cycle, where the way to reach it does not matter."""

import asyncio
import io
import json
import os
import socket
import subprocess
import time
import unittest

import skiff
import skiff.aio
import support
from as_user_test import user_with
from support import eventually, image, temporary_directory
from support.image import IMAGE

SOON = 60
SITE = "192.0.2.1"  # An address of the test's own network namespace.
DIRECTORY = CLUSTER = None


def setUpModule():
    global DIRECTORY, CLUSTER
    subprocess.run(["ip", "address", "add", f"{SITE}/32", "dev", "lo"], check=True)
    DIRECTORY = temporary_directory(unittest.addModuleCleanup)
    image.write_image(DIRECTORY / "image.tar")
    CLUSTER = skiff.Cluster(listen="127.0.0.1:0")
    unittest.addModuleCleanup(CLUSTER.close)
    CLUSTER.load_image(DIRECTORY / "image.tar")


class Case(unittest.TestCase):
    def sandbox(self, client=None, **options):
        return self.enterContext((client or CLUSTER).sandbox(IMAGE, **options))

    def state(self, box):
        return {each.name: each.state for each in CLUSTER.sandboxes()}.get(box.name)


class Options(Case):
    def test_volumes_and_secrets_are_as_in_run(self):
        CLUSTER.create({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "keys"},
                        "stringData": {"TOKEN": "t"}})
        self.addCleanup(CLUSTER.delete, "secrets", "keys")
        (host := temporary_directory(self.addCleanup)).chmod(0o755)
        (host / "file").write_text("h")
        script = "echo $TOKEN $(cat /keys/TOKEN /host/file /one); echo > /host/new"
        box = self.sandbox(secrets=["keys"], volumes={
            "/keys": "secret:keys", "/host": f"{host}:ro", "/one": host / "file"})
        done = box.exec(script)
        self.assertEqual((done.stdout, done.exit_code), (b"t thh\n", 1))
        box.stop()
        box.resume()
        self.assertEqual(box.exec(script).stdout, b"t thh\n")

    def test_a_misspelt_host_path_is_not_silent(self):
        missing = DIRECTORY / "misspelt"
        with self.assertRaisesRegex(skiff.InvalidError, f"{missing} does not exist"):
            CLUSTER.sandbox(IMAGE, volumes={"/data": missing})
        self.assertFalse(missing.exists())
        job = CLUSTER.run(IMAGE, ["ls", "/data"], volumes={"/data": missing})
        self.addCleanup(job.delete)
        self.assertTrue(job.result(SOON).succeeded)
        eventually(lambda: CLUSTER.list("events", fields="reason=HostPathCreated"))

    def test_gpus_are_requested_from_the_scheduler(self):
        with self.assertRaises(TimeoutError), CLUSTER.watch("pods", labels="case=gpu") as pods:
            try:
                CLUSTER.sandbox(IMAGE, gpus=2, gpu_resource="example.com/gpu", start_timeout=0.2,
                                labels={"case": "gpu"})
            finally:
                limits = pods.next(SOON).object["spec"]["containers"][0]["resources"]["limits"]
        self.assertEqual(limits["example.com/gpu"], "2")

    def test_paths_with_a_tilde_are_refused_before_there_is_a_home(self):
        upload = CLUSTER.upload(b"x")
        self.addCleanup(upload.delete)
        for options in ({"working_dir": "~/work"}, {"files": {"~/x": upload}}):
            with self.assertRaisesRegex(skiff.InvalidError, "~"):
                CLUSTER.sandbox(IMAGE, **options)
        self.assertEqual(self.sandbox(files={"~$a.xlsx": upload}).read_file("./~$a.xlsx"), b"x")


class Network(Case):
    def listen(self):
        server = self.enterContext(socket.create_server((SITE, 0)))
        return f"{SITE}:{server.getsockname()[1]}"

    def reached(self, box, *sites):
        return [site for site in sites if box.exec(
            ["busybox", "nc", *site.split(":"), "-e", "/bin/echo"], timeout=SOON).exit_code == 0]

    def test_rules_are_given_changed_reported_and_kept_by_a_stop(self):
        first, second = self.listen(), self.listen()
        for client in (CLUSTER, self.enterContext(skiff.connect(CLUSTER.kubeconfig))):
            with client.sandbox_pool(IMAGE, size=1, network=skiff.Allow(first)) as pool:
                box = self.enterContext(pool.acquire())
            self.assertEqual(self.reached(box, first, second), [first])
            self.assertEqual([(each.kind, each.destination) for each in box.refusals()],
                             [("tcp", second)])
            box.set_network(skiff.Allow(second))
            self.assertEqual(self.reached(box, first, second), [second])
            box.stop()
            with self.assertRaises(skiff.SandboxStoppedError):
                box.set_network(True)
            box.resume()
            self.assertEqual(self.reached(box, first, second), [second])
            box.set_network(False)
            self.assertEqual(self.reached(box, first, second), [])

    def test_bad_rules_are_refused(self):
        for network in ("private", skiff.Allow("not a name")):
            with self.assertRaises(skiff.InvalidError):
                CLUSTER.sandbox(IMAGE, network=network)
        with self.assertRaisesRegex(skiff.ConflictError, "network"):
            self.sandbox().set_network("public")


class Lifetime(Case):
    def test_it_can_be_extended_and_removed(self):
        for lifetime in (1, 10, 60):  # Until the machine is fast enough to change it in time.
            try:
                boxes = []
                for later in (3600, None):
                    boxes.append(self.sandbox(lifetime=lifetime))
                    boxes[-1].set_lifetime(later)
                break
            except (skiff.SandboxEndedError, skiff.UnavailableError):
                continue
        time.sleep(lifetime + 0.2)
        self.assertEqual([box.exec(["echo"]).exit_code for box in boxes], [0, 0])

    def test_one_that_is_set_right_after_the_claim_holds(self):
        with CLUSTER.sandbox_pool(IMAGE, size=1, lifetime=None) as pool:
            box = self.enterContext(pool.acquire())
            box.set_lifetime(0.2)
        eventually(lambda: self.state(box), "ended")

    def test_one_that_never_starts_ends_without_its_creator(self):
        given = self.sandbox(lifetime=1000, start_timeout=SOON)
        pod = CLUSTER.get("pods", given.name)
        annotations = pod["metadata"]["annotations"]
        self.assertEqual(annotations["skiff.dev/start-deadline-seconds"], "1060")
        annotations["skiff.dev/start-deadline-seconds"] = "1"
        CLUSTER.patch("pods", given.name, {"metadata": {"annotations": annotations}})
        pod["metadata"] = {"name": "stuck", "annotations": annotations}
        pod["spec"]["containers"][0]["image"] = "skiff.local/absent:v1"
        CLUSTER.create(pod)
        self.addCleanup(CLUSTER.delete, "pods", "stuck")
        eventually(lambda: CLUSTER.get("pods", "stuck")["status"].get("reason"), "DeadlineExceeded")
        self.assertEqual(given.exec(["echo"]).exit_code, 0)

    def test_it_cannot_exceed_the_deadline_of_the_pod(self):
        box = self.sandbox(pod_patch={"spec": {"activeDeadlineSeconds": 1000}})
        box.set_lifetime(500)
        with self.assertRaisesRegex(skiff.ConflictError, "activeDeadlineSeconds"):
            box.set_lifetime(2000)


class Stopping(Case):
    def test_a_sandbox_from_a_pool_keeps_its_changes_to_uploads(self):
        small, large = CLUSTER.upload(b"small"), CLUSTER.upload(io.BytesIO(bytes(20 << 20)))
        with CLUSTER.sandbox_pool(IMAGE, size=1, files={
                "/changed": small, "/deleted": small, "/large": large}) as pool:
            box = self.enterContext(pool.acquire())
        small.delete()
        large.delete()
        box.exec("echo -n ' and more' >> /changed; rm /deleted")
        box.stop()
        box.resume()
        self.assertEqual(box.exec("cat /changed; wc -c < /large; ls /deleted").stdout,
                         b"small and more20971520\n")

    def test_one_that_cannot_start_stays_stopped(self):
        secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "needed"}}
        CLUSTER.create(secret)
        box = self.sandbox(secrets=["needed"], strict=False)
        box.write_file("/kept", "x" * 5000)
        self.assertGreaterEqual(box.usage().disk_bytes, 5000)
        box.stop()
        CLUSTER.delete("secrets", "needed")
        with self.assertRaisesRegex(skiff.SandboxStoppedError, "stays stopped.*needed"):
            box.resume()
        CLUSTER.create(secret)
        self.addCleanup(CLUSTER.delete, "secrets", "needed")
        box.resume()
        self.assertEqual(box.stat("/kept").size, 5000)

    def test_one_that_has_ended_after_a_resume_does_not_go_back_to_old_files(self):
        box = self.sandbox()
        box.stop()
        box.resume()
        box.set_lifetime(0.01)
        eventually(lambda: self.state(box), "ended")
        for call in (box.resume, box.stop):
            with self.assertRaisesRegex(skiff.SandboxEndedError, "lifetime"):
                call()

    def test_one_whose_files_cannot_be_stored_keeps_running(self):
        CLUSTER.create({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "tight"}})
        CLUSTER.create({"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "q"},
                        "spec": {"hard": {"skiff.dev/blob-bytes": "1Mi", "pods": "1"}}}, "tight")
        eventually(lambda: CLUSTER.get("resourcequotas", "q", "tight").get("status"))
        box = self.sandbox(namespace="tight")
        box.write_file("/big", bytes(4 << 20))
        with self.assertRaisesRegex(skiff.ExhaustedError, "cannot stop"):
            box.stop()
        self.assertEqual(box.stat("/big").size, 4 << 20)
        box.remove("/big")
        box.stop()
        box.resume()

    def test_a_full_disk_comes_back(self):
        box = self.sandbox(disk="8Mi")
        box.exec("i=0; while yes | head -c 30000 > /file-$i; do i=$((i + 1)); done")
        before = box.exec("cat /file-* | md5sum").stdout
        box.stop()
        box.resume()
        self.assertEqual(box.exec("cat /file-* | md5sum").stdout, before)

    def test_a_stop_that_was_cut_between_its_two_pods_is_completed(self):
        box = self.sandbox()
        box.write_file("/kept", "x")
        for complete in (lambda: CLUSTER.find_sandbox(box.name), CLUSTER.sandboxes, box.resume):
            box.stop()
            pod = CLUSTER.get("pods", box.name)
            blob = json.loads(pod["metadata"]["annotations"]["skiff.dev/run-data"])[-1]["blob"]
            pod["metadata"] = {key: pod["metadata"][key]
                               for key in ("name", "namespace", "labels", "annotations")}
            CLUSTER.create({
                "apiVersion": "v1", "kind": "Secret", "type": "skiff.dev/upload",
                "metadata": {"name": "journal", "labels": {"skiff.dev/stopping-sandbox": "old"}},
                "stringData": {"blob": blob, "pod": json.dumps(pod)}})
            CLUSTER.delete("pods", box.name)
            complete()
            self.assertEqual(CLUSTER.list("secrets", labels="skiff.dev/stopping-sandbox"), [])
            box.resume()
            self.assertEqual(box.read_file("/kept"), b"x")

    def test_a_user_needs_the_rights_for_uploads(self):
        pods = ("create,get,list,watch,patch,delete pods", "create pods/exec")
        box = self.sandbox(user_with(CLUSTER, *pods))
        with box.start(["sleep", "1000"]) as running:
            with self.assertRaisesRegex(skiff.ForbiddenError, "secrets"):
                box.stop()
            self.assertIsNone(running.next(0))
        allowed = user_with(CLUSTER, *pods, "create,list,delete secrets").find_sandbox(box.name)
        allowed.stop()
        self.assertEqual(self.state(box), "stopped")
        box.resume()
        self.assertEqual(self.state(box), "running")

    def test_it_survives_the_end_of_every_process_and_mount(self):
        data = temporary_directory(self.addCleanup)
        with skiff.Cluster(data) as cluster:
            cluster.load_image(DIRECTORY / "image.tar")
            box = cluster.sandbox(IMAGE, name="sleeper")
            box.write_file("/kept", content := os.urandom(1 << 20))
            box.stop()
        with skiff.Cluster(data) as cluster, cluster.find_sandbox("sleeper") as box:
            box.resume()
            self.assertTrue(box.read_file("/kept") == content)


class Asynchronous(unittest.IsolatedAsyncioTestCase):
    async def test_life_cycle_network_and_ports(self):
        async with skiff.aio.connect(CLUSTER.kubeconfig) as cluster, cluster.sandbox(
                IMAGE, labels={"style": "aio"}, network="public") as box:
            await box.set_lifetime(600)
            await box.set_network(skiff.Allow())
            self.assertEqual(await box.refusals(), [])
            await box.write_file("/kept", "x")
            forward = await box.forward(8000)
            await box.stop()
            self.assertEqual([each.state for each in await cluster.sandboxes({"style": "aio"})],
                             ["stopped"])
            await box.resume()
            self.assertGreater((await box.usage()).disk_bytes, 0)
            async with await box.start("busybox nc -ll -p 8000 -e /bin/cat /kept -"):
                await box.wait_for_port(8000, SOON)
                reader, writer = await asyncio.open_connection("127.0.0.1", forward.port)
                writer.write(b"ping")
                self.assertEqual(await asyncio.wait_for(reader.readexactly(5), SOON), b"xping")
                writer.close()
        with self.assertRaises(ConnectionRefusedError):
            await asyncio.open_connection("127.0.0.1", forward.port)


if __name__ == "__main__":
    support.require("/bin/busybox", "ip", root=True)
    support.isolate()
    os.environ.pop("KUBECONFIG", None)
    support.main()
