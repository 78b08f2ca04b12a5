"""How `skiff compose` finds, merges and limits files. The expected values in docker_cases.jsonl are
those of Docker Compose 5.5.1; generate_cases.py writes them."""

import json
import os
import pathlib
import resource
import subprocess
import tempfile
import unittest

import yaml
from generate_cases import ENVIRONMENT, write_project
from support import SKIFF

CASES = pathlib.Path(os.environ.get("COMPOSE_CASES") or
                     pathlib.Path(__file__).with_name("docker_cases.jsonl"))
BASE = "services: {web: {image: app}}\n"


def summary(template):
    """The counterpart of generate_cases.summary, for a pod template."""
    pod = template["spec"]
    container = pod["containers"][0]
    security = container.get("securityContext", {})
    probe = container.get("readinessProbe")
    sources = {}
    for volume in pod.get("volumes", []):
        sources[volume["name"]] = (
            volume.get("hostPath", {}).get("path") or
            volume.get("persistentVolumeClaim", {}).get("claimName") or
            ("secret " + volume["secret"]["secretName"] if "secret" in volume else
             "tmpfs" if volume["emptyDir"] else ""))
    found = {
        "image": container["image"], "command": container.get("args"),
        "entrypoint": container.get("command"), "working_dir": container.get("workingDir"),
        "labels": {key: value for key, value in template["metadata"]["annotations"].items()
                   if not key.startswith("skiff.dev/")},
        "sysctls": {each["name"]: each["value"]
                    for each in pod.get("securityContext", {}).get("sysctls", [])},
        "dns_search": pod.get("dnsConfig", {}).get("searches"),
        "user": ":".join(str(security[key]) for key in ("runAsUser", "runAsGroup")
                         if key in security),
        "read_only": security.get("readOnlyRootFilesystem"),
        "environment": {each["name"]: each.get("value", "") for each in container.get("env", [])},
        "mounts": sorted([each["mountPath"], sources[each["name"]], each.get("readOnly", False)]
                         for each in container.get("volumeMounts", [])),
        "ports": sorted([each.get("hostIP", ""), each["hostPort"], each["containerPort"],
                         each["protocol"].lower()] for each in container.get("ports", [])),
        "cap_add": sorted(security.get("capabilities", {}).get("add", [])),
        "extra_hosts": sorted({f"{each['hostnames'][0]}={each['ip']}"
                               for each in pod.get("hostAliases", [])}),
        "networks": sorted(key.partition("/")[2] for key in template["metadata"]["labels"]
                           if key.startswith("network.")),
        "test": probe and [probe["exec"]["command"][-1], probe["failureThreshold"]],
    }
    return {key: value for key, value in found.items() if value}


def limit_time():
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    resource.setrlimit(resource.RLIMIT_CPU, (120, 120))


class Loading(unittest.TestCase):
    maxDiff = None

    def run_in(self, files, *flags, cwd=".", **variables):
        self.root = self.enterContext(tempfile.TemporaryDirectory())
        directory = write_project(pathlib.Path(self.root), files)
        return subprocess.run([SKIFF, "compose", *flags, "convert"], cwd=directory / cwd, text=True,
                              capture_output=True, check=False, env=ENVIRONMENT | variables,
                              preexec_fn=limit_time)

    def load(self, files, *flags, **options):
        """The summaries of the services. The project's name is in self.name."""
        done = self.run_in(files, *flags, **options)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.warnings = done.stderr
        objects = list(yaml.load_all(done.stdout.replace(self.root, "ROOT"), yaml.CSafeLoader))
        self.name = objects[0]["metadata"]["name"]
        return {each["metadata"]["name"]: summary(each["spec"]["template"])
                for each in objects if each["kind"] == "Deployment"}

    def images(self, files, *flags, **options):
        return [each["image"] for each in self.load(files, *flags, **options).values()]

    def assert_refused(self, files, message, *flags):
        done = self.run_in(files if isinstance(files, dict) else {"compose.yaml": files}, *flags)
        self.assertEqual((done.returncode, done.stdout), (1, ""), done.stderr[:500])
        self.assertIn(message, done.stderr)

    def test_projects_mean_what_they_mean_to_docker_compose(self):
        cases = [json.loads(line) for line in CASES.read_text().splitlines()]
        self.assertGreater(len(cases), 40)
        for case in cases:
            with self.subTest(files=case["files"]):
                self.assertEqual(self.load(case["files"]), case["services"])
                self.assertEqual(self.name, case["name"])

    def test_variables_choose_the_files(self):
        files = {"compose.yaml": BASE, "compose.override.yaml": "services: {web: {image: debug}}",
                 "prod.yaml": "services: {web: {image: 'prod$OWN$DOT'}}",
                 "sub/other.yaml": "services: {web: {image: '$OWN-$DOT'}}"}
        self.assertEqual(self.images(files), ["debug"])
        self.assertEqual(self.images(files, cwd="sub"), ["debug"])
        self.assertEqual(self.images(files | {".env": "COMPOSE_FILE=compose.yaml:prod.yaml"}),
                         ["prod"])
        self.assertEqual(self.images(files, COMPOSE_FILE="compose.yaml;prod.yaml",
                                     COMPOSE_PATH_SEPARATOR=";"), ["proddot"])
        self.assertEqual(self.images(files, "-f", "compose.yaml", COMPOSE_FILE="prod.yaml"),
                         ["app"])
        # The .env of the working directory takes precedence over that of the project's.
        self.assertEqual(self.images(files, COMPOSE_FILE="sub/other.yaml"), ["own-dot"])
        self.assertEqual(self.name, "sub")
        self.assertEqual(self.images(files, "-f", "sub/other.yaml"), ["own-sub"])
        self.assertEqual(self.images(files, "-f", "prod.yaml", "--project-directory", "sub"),
                         ["prodownsub"])
        self.assertEqual(self.images(files, "-f", "prod.yaml", COMPOSE_ENV_FILES="sub/.env"),
                         ["prodownsub"])
        self.assertEqual(self.images(files, "-f", "prod.yaml", COMPOSE_DISABLE_ENV_FILE="1"),
                         ["prod"])
        self.images(files | {"docker-compose.yml": BASE})
        self.assertIn("docker-compose.yml is ignored", self.warnings)

    def test_profiles_and_command_lines(self):
        self.assertEqual(self.images({"compose.yaml": "services: {a: {image: a, profiles: [a]},"
                                      "b: {image: b, profiles: [b]}, c: {image: c, profiles: [c]}}",
                                      ".env": "COMPOSE_PROFILES=a, b"}), ["a", "b"])
        service = "services:\n  web:\n    image: app\n    command: >\n"
        for text, words in [
                ('sh -c "migrate \\\n      && serve"', ["sh", "-c", "migrate  && serve"]),
                ("a `b c` $$(d e) f 2>g", ["a", "`b c`", "$$(d e)", "f"])]:
            found = self.load({"compose.yaml": f"{service}      {text}\n"})
            self.assertEqual(found["web"]["command"], words)
        self.assertIn('so it ends before ">g', self.warnings)
        self.load({"compose.yaml": f"{service}      run\u00a0-x\n"})
        self.assertIn("services.web.command: it has a no-break space", self.warnings)

    def test_raw_env_files_and_numbers(self):
        found = self.load({"raw.env": 'A="$B" # c\n', "compose.yaml": "services: {web: {image: app,"
                           "env_file: [{path: raw.env, format: raw}], environment: {V: 1.10}}}"})
        self.assertEqual(found["web"]["environment"], {"A": '"$B" # c', "V": "1.10"})
        self.assertIn("Docker Compose reads it as 1.1;", self.warnings)

    def test_a_file_that_is_included_twice_counts_once(self):
        self.assertEqual(self.images({
            "compose.yaml": "include: [a.yaml, b.yaml]", "a.yaml": "include: [c.yaml]",
            "b.yaml": "include: [c.yaml]",
            "c.yaml": "services: {web: {image: app, post_start: [{command: a}]}}"}), ["app"])

    def test_thousands_of_includes_are_within_the_limits(self):
        files = {f"{i}.yaml": f"volumes: {{v{i}: }}" for i in range(3000)}
        text = f"include: [{', '.join(files)}]\n{BASE}"
        self.assertEqual(self.images(files | {"compose.yaml": text}), ["app"])

    def test_errors(self):
        self.assert_refused({"compose.yaml": BASE, ".env": "A=1\n\u201cB\u201d=2"},
                            "line 2: expected NAME=VALUE")
        self.assert_refused("services: {a: {extends: b}, b: {extends: a}}", "it leads to a cycle")
        self.assert_refused("services: {a: {extends: b}}", 'has no service "b"')
        self.assert_refused("services: {a: {extends: {file: no.yaml, service: a}}}", "No such file")
        self.assert_refused({"compose.yaml": "include: [sub/a.yaml]",
                             "sub/a.yaml": "include: [../compose.yaml]"}, "includes itself")
        self.assert_refused("include: ['oci://example.com/app']", "is a remote file")
        self.assert_refused("services: {a: {image: !secret a}}", "the tag !secret")
        self.assert_refused("services: {a: {ports: [80]}}\n---\nservices: {a: {ports: {b: c}}}",
                            "services.a.ports: expected a list")

    def test_limits(self):
        def aliases(first):
            return BASE + f"x-0: &a0 {first}\n" + "".join(
                f"x-{i}: &a{i} [{', '.join([f'*a{i - 1}'] * 10)}]\n" for i in range(1, 9))

        self.assert_refused(aliases("x" * 100_000), "the limit of 64 MiB")
        self.assert_refused(aliases("x"), "the limit of 500000 values")
        self.assert_refused(BASE + "x: " + "[" * 100_000 + "]" * 100_000, "nested deeper than 200")
        doubling = "V0=xxxxxxxxxx\n" + "".join(f"V{i}=$V{i - 1}$V{i - 1}\n" for i in range(1, 41))
        self.assert_refused({"compose.yaml": BASE, ".env": doubling}, "the limit of 64 MiB")
        self.assert_refused({"compose.yaml": BASE, ".env": "\n" * 3_000_000}, "the limit of 64 MiB")
        self.assert_refused({"compose.yaml": "services: {a: {image: a, env_file: big.env}}",
                             "big.env": "\n".join(doubling.splitlines()[:19])},
                            "Deployment a exceeds the limit of 3 MiB")
        self.assert_refused("services: {a: {image: a, env_file: /dev/zero}}", "the limit of 8 MiB")
        self.assert_refused("services:\n" + "".join(f" s{i}: {{}}\n" for i in range(10_001)),
                            "the limit of 10000 services")
        self.assert_refused(
            "services: {a: {image: a, expose: [1-65535, 2-65535, 3-65535, 4-65535]}}",
            "the limit of 500000 values")
        includes = {f"{i}.yaml": f"include: [{i + 1}.yaml, {i + 1}.yaml]" for i in range(40)}
        self.assert_refused(includes | {"40.yaml": BASE}, "exceeds the limit", "-f", "0.yaml")
        chain = "".join(f" s{i}: {{extends: s{i + 1}}}\n" for i in range(200))
        self.assert_refused("services:\n" + chain, "the chain exceeds the limit of 100")

    def test_the_manifests_grow_in_proportion_to_the_services(self):
        def size(count):
            text = "networks: {a: , b: }\nservices:\n" + "".join(
                f" s{i:03}: {{image: app, networks: [{'ab'[i % 2]}]}}\n" for i in range(count))
            return len(self.run_in({"compose.yaml": text}).stdout)

        self.assertAlmostEqual(size(200) / size(20), 10, delta=0.1)


if __name__ == "__main__":
    unittest.main()
