"""POST /build and /build/prune, with `docker build` and `docker compose build`."""

import io
import json
import subprocess
import tarfile

from images.registries import MockRegistry, reply
from support import SKIFF, eventually, temporary_directory
from support.docker_engine import COMPOSE, DOCKER, IMAGE, EngineTest, main
from support.image import add_entry

from images import image_case


def context_of(text):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as archive:
        add_entry(archive, "Dockerfile", text.encode())
    return out.getvalue()


class Build(EngineTest):
    def setUp(self):
        self.context = temporary_directory(self.addCleanup)

    def write(self, text):
        (self.context / "Dockerfile").write_text(f"FROM {IMAGE}\n{text}\n")

    def objects(self, kind):
        return json.loads(
            subprocess.check_output(
                [
                    SKIFF,
                    "get",
                    kind,
                    "-n",
                    "docker",
                    "-l",
                    "skiff.dev/image-build",
                    "-o",
                    "json",
                    "--kubeconfig",
                    self.engine.kubeconfig,
                ]
            )
        )["items"]

    def test_a_built_image_runs(self):
        (self.context / "kept").touch()
        (self.context / ".dockerignore").write_text("Dockerfile\n.*\n")
        self.write("ARG WORD\nCOPY . /app\nRUN echo $WORD $(ls -A /app) | tee /seen\nCMD cat /seen")
        flags = "--build-arg", "WORD=one", "--label", "a=b", self.context
        printed = self.docker("build", "-t", "app", "-t", "app:2", *flags)
        self.assertRegex(printed, r"(?s)Step 4/5 : RUN .*\none kept\n.*Successfully tagged app:2$")
        image = self.engine.inspect("app", "image")
        self.assertEqual(
            (image["RepoTags"], image["Config"]["Labels"]), (["app:2", "app:latest"], {"a": "b"})
        )
        self.assertEqual(self.docker("run", "--rm", "app"), "one kept")
        self.docker("rmi", "app", "app:2")
        self.assertIn("No such image", self.fails("image", "inspect", image["Id"]))
        self.assertEqual(self.docker("build", "-q", *flags), image["Id"])

    def test_a_container_keeps_the_image_whose_tag_moves(self):
        self.write("CMD echo old")
        self.docker("build", "-t", "moving", self.context)
        container = self.docker("create", "moving")
        self.write("CMD echo new")
        self.docker("build", "-t", "moving", self.context)
        self.assertEqual(self.docker("start", "-a", container), "old")
        self.docker("rm", container)

    def test_the_settings_of_commands(self):
        self.write(
            "RUN grep -c '192.0.2.7.*far' /etc/hosts; df -k /dev/shm; echo $(ls /sys/class/net)"
        )
        printed = self.docker(
            "build",
            "--add-host",
            "far:192.0.2.7",
            "--shm-size",
            "3m",
            "--memory",
            "200m",
            "--network",
            "none",
            self.context,
        )
        self.assertRegex(printed, r"(?s)\n1\n.* 3072 .*\nlo\n")

    def test_errors(self):
        self.write("RUN exit 7")
        self.assertRegex(self.fails("build", self.context), "Dockerfile:2: RUN exit 7: .*code 7")
        self.assertIn("cpushares", self.fails("build", "--cpu-shares", "2", self.context))
        status, body = self.engine.request(
            "POST", "/build", context_of(f"FROM {IMAGE}\nRUN exit 7")
        )
        self.assertEqual(status, 200)
        self.assertIn("code 7", json.loads(body.splitlines()[-1])["errorDetail"]["message"])
        for query, given, cause in [
            ("", context_of("FROM a\nNOPE"), "Dockerfile:2: unknown"),
            ("", b"no tar" * 200, "the build context"),
            ("?dockerfile=/etc/passwd", context_of("FROM a"), "has no /etc/passwd"),
            ("?version=2", b"", "BuildKit"),
            ("?remote=x", b"", "remote"),
            ("?t=UPPER", b"", "invalid reference"),
            ("?buildargs=[1]", b"", "buildargs"),
        ]:
            with self.subTest(cause):
                status, body = self.engine.request("POST", f"/build{query}", given)
                self.assertEqual(status, 400)
                self.assertIn(cause, body["message"])

    def test_a_client_that_goes_away_cancels(self):
        self.write("RUN echo asleep; sleep 1000")
        with subprocess.Popen(
            [DOCKER, "build", self.context],
            env=self.engine.env,
            text=True,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
        ) as client:
            try:
                self.assertIn("asleep\n", client.stdout)
            finally:
                client.kill()
        eventually(lambda: self.objects("pods"), [])

    def test_a_restart_removes_the_step_of_a_killed_daemon(self):
        self.write("RUN echo begun; sleep 1000")
        with subprocess.Popen(
            [DOCKER, "build", self.context],
            env=self.engine.env,
            text=True,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
        ) as client:
            self.assertIn("begun\n", client.stdout)
            self.engine.restart()
        eventually(lambda: self.objects("pods"), [])

    def test_prune(self):
        self.write("RUN --mount=type=cache,target=/c touch /c/x /pruned")
        self.docker("build", "-t", "pruned", self.context)
        self.assertIn("Using cache", self.docker("build", self.context))
        self.assertEqual(len(self.objects("pvc")), 1)
        self.docker("builder", "prune", "-f")
        eventually(lambda: self.objects("pvc"), [])
        self.assertEqual(self.docker("run", "--rm", "pruned", "ls", "/pruned"), "/pruned")
        self.assertNotIn("Using cache", self.docker("build", self.context))
        self.docker("builder", "prune", "-f")
        eventually(lambda: self.objects("pvc"), [])

    def test_the_clients_login_pulls_the_base(self):
        registry = MockRegistry(
            self.addCleanup,
            image_case.Image(image_case.busybox()),
            lambda request: (
                None
                if request.headers["Authorization"] == "Basic YTpi"
                else reply(401, headers={"WWW-Authenticate": "Basic"})
            ),
        )
        (self.context / "Dockerfile").write_text(f"FROM {registry.name}\n")
        self.assertIn("401 Unauthorized", self.fails("build", self.context))
        config = temporary_directory(self.addCleanup)
        (config / "config.json").write_text(
            json.dumps({"auths": {registry.host: {"auth": "YTpi"}}})
        )
        self.docker("--config", config, "build", self.context)

    def test_compose(self):
        self.write("ARG WORD\nLABEL word=$WORD")
        (self.context / "compose.yaml").write_text(
            "services: {app: {image: composed, build: {context: ., args: {WORD: given}}}}"
        )
        self.docker("compose", "-p", "built", "build", cwd=self.context)
        self.assertEqual(
            self.engine.inspect("composed", "image")["Config"]["Labels"]["word"], "given"
        )


if __name__ == "__main__":
    main(COMPOSE)
