"""What Compose keys do to real containers: isolation, users, volumes, health and addresses."""

import io
import os
import subprocess
import tarfile
import unittest

from support import SKIFF, hosts, image
from support.hosts import eventually
from support.real_cluster import Cluster, host_on_a_lan

APP = "image: 'app:1', stop_grace_period: 0s"
JOB = f"{APP}, restart: 'no'"
SERVER = f"{APP}, command: [sh, -c, 'echo up > /tmp/index.html; exec httpd -f -h /tmp']"


def write_app_image(path):
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as archive:
        for name, mode, owner in [("bin", 0o755, 0), ("etc", 0o755, 0), ("tmp", 0o1777, 0),
                                  ("seed", 0o750, 1000), ("seed/sub", 0o700, 1000)]:
            image.add_entry(archive, name, type=tarfile.DIRTYPE, mode=mode, uid=owner)
        image.add_entry(archive, "bin/busybox", image.BUSYBOX.read_bytes(), mode=0o755)
        for name, target in [("bin/sh", "busybox"), ("seed/link", "/etc/passwd"),
                             ("alias", "seed")]:
            image.add_entry(archive, name, type=tarfile.SYMTYPE, linkname=target)
        image.add_entry(archive, "etc/passwd", b"root:x:0:0::/:\napp:x:1000:1001::/seed:\n")
        image.add_entry(archive, "etc/group", b"root:x:0:\napp:x:1001:\nstaff:x:50:\nvideo:x:44:\n")
        image.add_entry(archive, "seed/sub/file", b"from the image\n", mode=0o640, uid=1000)
        image.add_entry(archive, "seed/large", bytes(200_000))
    check = {"Test": ["CMD-SHELL", "test -e /tmp/healthy"], "Interval": 10**9, "Retries": 1}
    image.write_archive(path, layer.getvalue(), [
        (["app:1"], {"Env": ["PATH=/bin"]}),
        (["checked:1"], {"Env": ["PATH=/bin"], "Healthcheck": check})])


class Meaning(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.host, _ = host_on_a_lan(cls.addClassCleanup)
        cls.cluster = Cluster(cls.host, cls.addClassCleanup)
        archive = cls.cluster.directory / "app.tar"
        write_app_image(archive)
        subprocess.run([SKIFF, "image", "load", "--data-dir", cls.cluster.directory / "data",
                        archive], check=True, stdout=subprocess.DEVNULL)

    def setUp(self):
        self.project = self.id().split("_")[-1]
        self.text = ""
        self.addCleanup(lambda: self.compose("down", "--remove-orphans"))

    def compose(self, *words, text=None, code=0):
        self.text = text or self.text
        with self.host.entered():
            done = subprocess.run(
                [SKIFF, "compose", "-p", self.project, "-f", "-", *words], input=self.text,
                cwd=self.cluster.directory, text=True, capture_output=True, check=False,
                env={"HOME": str(self.cluster.directory), "PATH": os.environ["PATH"]})
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stderr if code else done.stdout

    def output(self, script, keys, top=""):
        """What a service that runs once prints."""
        job = f"{JOB}, {keys}, command: [sh, -c, '{script}']"
        self.compose("up", text=f"services: {{job: {{{job}}}}}\n{top}")
        return self.compose("logs", "job").replace("job | ", "").strip()

    def pod(self, service):
        pods = self.cluster.call("GET", f"/api/v1/namespaces/{self.project}/pods?labelSelector="
                                 f"com.docker.compose.service={service}")["items"]
        return next((pod for pod in pods if "deletionTimestamp" not in pod["metadata"] and
                     pod["status"]["phase"] == "Running"), None)

    def test_a_service_without_a_network_has_only_loopback(self):
        self.assertEqual(self.output("ls /sys/class/net", "network_mode: none"), "lo")

    def test_internal_networks(self):
        script = ("exec 2> /dev/null; until timeout 2 wget -qO- db; do sleep 0.2; done; "
                  "echo | timeout 3 nc 192.0.2.2 8080 | cut -c-7; echo; echo end")
        self.compose("up", "-d", text=f"""
services:
  db: {{{SERVER}, networks: [closed]}}
  inner: {{{JOB}, networks: [closed], depends_on: [db], command: [sh, -c, '{script}']}}
  both: {{{JOB}, networks: [closed, default], depends_on: [db], command: [sh, -c, '{script}']}}
networks: {{closed: {{internal: true}}}}""")
        for service, words in [("both", ["up", "gateway", "end"]), ("inner", ["up", "end"])]:
            eventually(lambda name=service: self.compose("logs", name).replace(
                f"{name} | ", "").split(), words)

    def test_networks_separate_files_and_profiles(self):
        def reaches(service, other):
            script = f"wget -qO- {self.pod(other)['status']['podIP']}"
            with self.host.entered():
                return subprocess.run(
                    ["kubectl", "--kubeconfig", self.cluster.directory / "kubeconfig", "exec", "-n",
                     self.project, self.pod(service)["metadata"]["name"], "--", "sh", "-c",
                     f"timeout 2 {script}"], env={"HOME": str(self.cluster.directory),
                                                  "PATH": os.environ["PATH"]},
                    capture_output=True, check=False).stdout == b"up\n"

        def policies():
            listed = self.cluster.call(
                "GET", f"/apis/networking.k8s.io/v1/namespaces/{self.project}/networkpolicies")
            return {each["metadata"]["name"]: each["spec"] for each in listed["items"]}

        main = f"""
services:
  db: {{{SERVER}, ports: ['8099:81']}}
  debug: {{{SERVER}, profiles: [debug], networks: [side]}}
networks: {{side: }}"""
        tools = f"""
services:
  lint: {{{SERVER}, networks: [tools]}}
  peer: {{{SERVER}, networks: [tools, default]}}
networks: {{tools: }}"""
        self.compose("up", "-d", text=main)
        self.assertEqual(policies(), {})
        first = self.pod("db")["metadata"]["uid"]
        self.compose("up", "-d", text=tools)
        self.assertEqual(self.pod("db")["metadata"]["uid"], first)
        eventually(lambda: reaches("peer", "db") and reaches("db", "peer") and
                   reaches("peer", "lint"))
        self.assertFalse(reaches("lint", "db"))
        self.assertFalse(reaches("db", "lint"))
        added = policies()["db"]
        self.compose("up", "-d", text=main)
        self.assertEqual(policies()["db"], added)

        self.compose("down", text=tools)
        self.compose("--profile", "debug", "up", "-d", text=main)
        second = self.pod("db")["metadata"]["uid"]
        self.compose("up", "-d")
        self.assertEqual(list(policies()), ["db", "debug"])
        self.assertEqual(self.pod("db")["metadata"]["uid"], second)
        self.compose("--profile", "debug", "down")
        self.assertEqual(policies(), {})

    def test_options_of_a_tmpfs(self):
        script = ("for d in /a /b /c; do stat -c %a:%u:%g $$d; cp /bin/busybox $$d; "
                  "$$d/busybox echo ran 2> /dev/null || echo denied; done; "
                  "grep -c \" /[abc] .*nosuid,nodev\" /proc/mounts")
        self.assertEqual(
            self.output(script, "tmpfs: ['/a:noexec,nosuid,mode=750,uid=7,gid=8', /b, '/c:exec']")
            .split(), ["750:7:8", "denied", "1777:0:0", "denied", "1777:0:0", "ran", "3"])

    def test_a_failed_dependency_may_be_optional(self):
        self.compose("up", "-d", text=f"""
services:
  job: {{{JOB}, command: [sh, -c, 'exit 1']}}
  app: {{{SERVER}, depends_on: {{job: {{condition: service_completed_successfully,
                                      required: false}}}}}}""")
        self.assertTrue(self.pod("app"))

    def test_named_users(self):
        script = "echo $$(id -u) $$(id -G) $$HOME"
        self.assertEqual(self.output(script, "user: app"), "1000 1001 /seed")
        self.assertEqual(self.output(script, "user: 'app:staff', group_add: [video, 9]"),
                         "1000 50 9 44 /seed")
        self.assertEqual(self.output(script, "user: '7:staff'"), "7 50 /")
        self.assertIn("unable to find user nobody", self.compose(
            "up", text=f"services: {{job: {{{JOB}, user: nobody, command: [sh]}}}}", code=1))

    def test_seeded_volumes(self):
        def run(script, mount="data:/seed"):
            return self.output(script, f"user: app, volumes: ['{mount}']", "volumes: {data: }")

        self.assertEqual(run("ls -A /seed", "data:/seed:nocopy"), "")
        volume, = (self.cluster.directory / "data/nodes/node-0/local-path").glob("pvc-*")
        self.compose("down")
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64k", "small", volume], check=True)
        try:
            self.compose("up", "-d", "--timeout", "0s", code=1,
                         text=self.text.replace(":nocopy", ""))
            eventually(lambda: "No space left on device" in self.compose("ps"))
            self.compose("down")
            self.assertEqual(list(volume.iterdir()), [])
        finally:
            subprocess.run(["umount", "-l", volume], check=True)
        (volume / ".skiff-copying/half").mkdir(parents=True)  # As after a crash.
        self.assertEqual(
            run("cd /seed; ls -A; stat -c %u:%a . sub sub/file; readlink link; cat sub/file; "
                "echo changed > sub/file; rm link", "data:/alias").splitlines(),
            ["large", "link", "sub", "1000:750", "1000:700", "1000:640", "/etc/passwd",
             "from the image"])
        self.assertEqual(run("cd /seed; ls; cat sub/file").split(), ["large", "sub", "changed"])
        self.assertEqual(run("cat /seed/sub/file", "/seed"), "from the image")

    def test_the_image_health(self):
        sleeper = "image: 'checked:1', stop_grace_period: 0s, command: [sh, -c, 'sleep 600']"
        shared = self.cluster.directory / "health"
        shared.mkdir()
        self.assertIn("cannot start app: service db is", self.compose(
            "up", "-d", "--timeout", "2s", code=1, text=f"""
services:
  unchecked: {{{sleeper}, healthcheck: {{disable: true}}}}
  db: {{{sleeper}, volumes: ['{shared}:/tmp']}}
  app: {{{SERVER}, depends_on: {{db: {{condition: service_healthy}},
                                unchecked: {{condition: service_healthy}}}}}}"""))
        eventually(lambda: any("command exited with 1" in message
                               for message in self.cluster.events("Unhealthy")))
        self.assertRegex(self.compose("ps"), r"db +running \(not healthy\)")
        (shared / "healthy").touch()
        self.compose("up", "-d")
        self.assertTrue(self.pod("db")["status"]["containerStatuses"][0]["ready"])

    def test_a_replaced_service_keeps_its_address(self):
        def up(version):
            self.compose("up", "-d", text=f"""
services:
  extra{version}: {{{SERVER}}}
  back: {{{SERVER}, environment: {{VERSION: {version}}}}}
  follower: {{{SERVER}, depends_on: {{back: {{condition: service_started, restart: true}}}}}}""")
            return [eventually(lambda name=name: self.pod(name)) for name in ("back", "follower")]

        first, second, again = up(1), up(2), up(2)
        for before, after, same in zip(first, second, again):
            self.assertNotEqual(before["metadata"]["uid"], after["metadata"]["uid"])
            self.assertEqual(before["status"]["podIP"], after["status"]["podIP"])
            self.assertEqual(after["metadata"]["uid"], same["metadata"]["uid"])

    def test_further_keys(self):
        lines = self.output(
            "grep docker /etc/hosts; grep NoNewPrivs /proc/self/status; echo $$$$",
            "extra_hosts: ['host.docker.internal:host-gateway'], init: true,"
            "security_opt: [no-new-privileges:true]").split()
        self.assertEqual(lines[:4], [self.cluster.node_address(), "host.docker.internal",
                                     "NoNewPrivs:", "1"])
        self.assertGreater(int(lines[4]), 1)
        shared = self.cluster.directory / "signals"
        shared.mkdir()
        self.compose("up", "-d", text=f"""
services:
  job:
    image: app:1
    stop_signal: SIGUSR1
    stop_grace_period: 1m
    volumes: [out:/out]
    command: [sh, -c, 'trap "touch /out/usr1; exit" USR1; touch /out/up; sleep 600 & wait']
    pre_stop: [{{command: [sh, -c, 'touch /out/hook']}}]
volumes: {{out: {{driver_opts: {{type: none, o: bind, device: '{shared}'}}}}}}""")
        eventually((shared / "up").exists)
        self.compose("down")
        self.assertEqual(sorted(os.listdir(shared)), ["hook", "up", "usr1"])


if __name__ == "__main__":
    hosts.main()
