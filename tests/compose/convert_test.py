"""`skiff compose convert`: the Compose specification's syntax, warnings and errors."""

import base64
import os
import pathlib
import subprocess
import tempfile
import unittest

import yaml
from support import SKIFF


class Convert(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "My_App"
        self.directory.mkdir()

    def run_convert(self, text, *flags, files=None, **variables):
        for name, content in {"compose.yaml": text, **(files or {})}.items():
            (self.directory / name).write_bytes(content.encode())
        return subprocess.run([SKIFF, "compose", *flags, "convert"], cwd=self.directory, text=True,
                              capture_output=True, check=False,
                              env={"PATH": os.environ["PATH"], "HOME": "/home/me", **variables})

    def convert(self, text, *flags, **options):
        """The objects by "KIND/NAME". The warnings are in self.warnings."""
        done = self.run_convert(text, *flags, **options)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.warnings = [line.removeprefix("Warning: ") for line in done.stderr.splitlines()]
        return {f"{each['kind']}/{each['metadata']['name']}": each
                for each in yaml.safe_load_all(done.stdout)}

    def pod(self, service, top="", **options):
        self.objects = self.convert(f"services: {{a: {{image: app, {service}}}}}\n{top}", **options)
        return self.objects["Deployment/a"]["spec"]["template"]["spec"]

    def container(self, service, **options):
        return self.pod(service, **options)["containers"][0]

    def environment(self, service, **options):
        return {each["name"]: each.get("value", "")
                for each in self.container(service, **options)["env"]}

    def test_interpolation(self):
        cases = {"$SET/${SET}": "x/x", "${EMPTY:-d}": "d", "${EMPTY-d}": "", "${NO-d}": "d",
                 "${NO:-${NO2:-$SET}}": "x", "${SET:+r}": "r", "${EMPTY:+r}": "", "${EMPTY+r}": "r",
                 "${SET:?e}": "x", "$$SET": "$SET", "5$ $1": "5$ $1", "$$(date)": "$$(date)",
                 "$UNSET": "", "$FILE $BOTH": "file shell"}
        listed = ", ".join(f"'V{number}={text}'" for number, text in enumerate(cases))
        got = self.environment(f"environment: [{listed}]", SET="x", EMPTY="", BOTH="shell",
                               files={".env": "FILE=file\nBOTH=file"})
        self.assertEqual(got, {f"V{number}": text for number, text in enumerate(cases.values())})
        self.assertEqual(self.warnings, ["the variable UNSET is not set, and counts as empty"])

    def test_environment_files_and_precedence(self):
        text = ("\ufeff# note\r\nA=1 # one\r\nexport B = 'no $A'\r\nC=\"$A\\n#\"\r\n"
                "D='two\nlines'\nSHELLED\nOVER=file\nURL=http://x#y\n")
        got = self.environment(
            "env_file: [a.env, {path: absent, required: false}],"
            "environment: {OVER: inline, FLAG: yes, VERSION: 1.10, PASSED: , GONE: }",
            files={"a.env": text}, SHELLED="s", PASSED="p")
        self.assertEqual(got, {"A": "1", "B": "no $A", "C": "1\n#", "D": "two\nlines",
                               "SHELLED": "s", "OVER": "inline", "URL": "http://x#y", "FLAG": "yes",
                               "VERSION": "1.10", "PASSED": "p"})

    def test_ports(self):
        ports = self.container(
            "expose: [80, 99/udp], ports: [22:22, '127.0.0.1:53:5353/udp', 8000-8001:80-81, 3000,"
            "{target: 443, published: '8443'}]")["ports"]
        self.assertCountEqual(
            [(port.get("hostIP"), port.get("hostPort"), port["containerPort"], port["protocol"])
             for port in ports],
            [(None, 22, 22, "TCP"), ("127.0.0.1", 53, 5353, "UDP"), (None, 8000, 80, "TCP"),
             (None, 8001, 81, "TCP"), (None, 8443, 443, "TCP"), (None, None, 99, "UDP")])
        self.assertEqual(self.objects["Service/a-ports"]["spec"]["type"], "NodePort")
        self.assertNotIn("ports", self.container("ports: [8080:80], deploy: {replicas: 2}"))
        published = self.objects["Service/a-published"]["spec"]
        self.assertEqual((published["type"], published["ports"][0]["port"]), ("LoadBalancer", 8080))

    def test_volumes_and_secrets(self):
        pod = self.pod(
            "volumes: [.:/code:ro, /code/modules, ~/x:/x, db_data:/db/, {type: tmpfs, target: /t}],"
            "secrets: [pass, {source: pass, target: other, mode: 0400}]",
            "volumes: {db_data: }\nsecrets: {pass: {file: pass.txt}}", files={"pass.txt": "s3"})
        volumes = {volume.pop("name"): volume for volume in pod["volumes"]}
        mounts = {mount["mountPath"]: volumes[mount["name"]]
                  for mount in pod["containers"][0]["volumeMounts"]}
        self.assertEqual(mounts, {
            "/code": {"hostPath": {"path": str(self.directory)}}, "/code/modules": {"emptyDir": {}},
            "/x": {"hostPath": {"path": "/home/me/x", "type": "DirectoryOrCreate"}},
            "/db": {"persistentVolumeClaim": {"claimName": "db-data"}},
            "/t": {"emptyDir": {"medium": "Memory"}},
            "/run/secrets/pass": {"secret": {"secretName": "pass", "defaultMode": 0o444}},
            "/run/secrets/other": {"secret": {"secretName": "pass", "defaultMode": 0o400}}})
        self.assertEqual([each["command"][-1] for each in pod["initContainers"]], ["/code/modules"])
        self.assertEqual(base64.b64decode(self.objects["Secret/pass"]["data"]["content"]), b"s3")
        self.assertIn("PersistentVolumeClaim/db-data", self.objects)

    def test_commands_health_and_resources(self):
        container = self.container(
            """entrypoint: [env], command: "sh -c 'a \\"b\\"' c\\\\ d ''", user: "7:8","""
            "healthcheck: {test: exit 0, interval: 1m30s, timeout: 500ms, retries: 5},"
            "deploy: {resources: {limits: {cpus: '0.5', memory: 1.5G},"
            "reservations: {memory: 20m}}}")
        self.assertEqual(container["command"] + container["args"],
                         ["env", "sh", "-c", 'a "b"', "c d", ""])
        self.assertEqual(container["readinessProbe"], {
            "exec": {"command": ["/bin/sh", "-c", "exit 0"]}, "periodSeconds": 90,
            "timeoutSeconds": 1, "failureThreshold": 5})
        self.assertEqual(container["resources"], {"limits": {"cpu": "500m", "memory": "1536Mi"},
                                                  "requests": {"cpu": "0", "memory": "20Mi"}})
        self.assertEqual(container["securityContext"], {"runAsUser": 7, "runAsGroup": 8})

    def test_kinds_order_profiles_anchors_and_overrides(self):
        text = """
x-base: &base {image: app, restart: always}
services:
  web: {<<: *base, depends_on: {init: {condition: service_completed_successfully}}, command: a}
  init: {image: app}
  once: {restart: no, <<: *base}
  agent: {image: app, deploy: {mode: global}}
  debug: {image: app, profiles: [debug], unknown: 1}
"""
        override = {"compose.override.yaml": "services: {web: {command: b}}"}
        objects = self.convert(text, files=override)
        self.assertEqual([name for name in objects if not name.startswith("Service/")],
                         ["Namespace/my-app", "Job/init", "Deployment/web", "Job/once",
                          "DaemonSet/agent"])
        self.assertEqual(
            objects["Deployment/web"]["spec"]["template"]["spec"]["containers"][0]["args"], ["b"])
        self.assertLessEqual({"Namespace/other", "Deployment/debug"},
                             set(self.convert(text, "--profile", "debug", "-p", "other")))

    def test_every_key_without_effect_is_named(self):
        self.convert("""
version: "3"
models: {}
services:
  my_db:
    image: app
    ulimits: {nofile: 65536, memlock: -1}
    mac_address: 02:00:00:00:00:01
    deploy: {placement: {constraints: [x]}}
    networks: {net: {ipv4_address: 10.0.0.2}}
    ports: [{target: 1, published: 1, mode: host}]
networks: {net: {enable_ipv6: true}, unused: {driver: x}}
""")
        keys = ("ulimits", "mac_address", "deploy.placement", "networks.net.ipv4_address",
                "ports[0].mode")
        self.assertCountEqual(
            [warning.partition(":")[0] for warning in self.warnings],
            ["models", "networks.net.enable_ipv6", "services.my_db",
             *(f"services.my_db.{key}" for key in keys)])

    def test_what_isolates_is_honoured(self):
        def annotations(name="a"):
            return self.objects[f"Deployment/{name}"]["spec"]["template"]["metadata"]["annotations"]

        container = self.container(
            "network_mode: none, user: app, pids_limit: 20, cpu_quota: 50000")
        self.assertNotIn("Service/a", self.objects)
        self.assertEqual(container["securityContext"], {"runAsNonRoot": True})
        self.assertEqual(container["resources"]["limits"], {"cpu": "500m"})
        self.assertLessEqual({"skiff.dev/network": "none", "skiff.dev/user": "app",
                              "skiff.dev/pids-limit": "20"}.items(), annotations().items())
        self.assertEqual(self.warnings, [])
        container = self.container(
            "networks: [n], ports: [80:80], annotations: [skiff.dev/strict=no]",
            top="networks: {n: {internal: true}}")
        self.assertNotIn("ports", container)
        self.assertEqual(annotations()["skiff.dev/strict"], "true")
        self.assertEqual(self.objects["NetworkPolicy/a"]["spec"]["policyTypes"],
                         ["Ingress", "Egress"])
        self.container("networks: [n]", top="networks: {n: }")
        self.assertNotIn("skiff.dev/strict", annotations())

    def test_tmpfs_options(self):
        pod = self.pod("tmpfs: ['/a:noexec,nosuid,mode=0700,uid=7', '/b:exec'], shm_size: 1m,"
                       "volumes: [{type: tmpfs, target: /c, tmpfs: {mode: 01770}}]")
        self.assertEqual([each["mountPath"] for each in pod["containers"][0]["volumeMounts"]],
                         ["/a", "/b", "/c", "/dev/shm"])
        annotations = self.objects["Deployment/a"]["spec"]["template"]["metadata"]["annotations"]
        self.assertEqual(annotations["skiff.dev/tmpfs-options"].split(), [
            "volume-1:noexec,mode=700,uid=7", "volume-2:", "volume-3:noexec,mode=1770",
            "volume-4:noexec"])
        self.assertEqual(self.warnings, [])
        self.pod("volumes: [{type: tmpfs, target: /c, tmpfs: {mode: 1777}}]")
        self.assertIn("1777 is decimal and means 03361", self.warnings[0])

    def test_what_isolates_is_never_only_a_warning(self):
        volume, network = "volumes: [data:/d]", "networks: [n]"
        for service, top, message in [
                ("readonly: true", "", "did you mean read_only?"),
                ("cap-drop: [ALL]", "", "did you mean cap_drop?"),
                (network, "networks: {n: {Internal: true}}", "did you mean internal?"),
                ("networks: {default: {internal: true}}", "", "does not belong here"),
                ("cpuset: '0'", "", "cpuset: Skiff cannot enforce"),
                ("cgroup_parent: small", "", "cgroup_parent: Skiff cannot enforce"),
                ("blkio_config: {device_read_bps: [{path: /dev/a, rate: 1}]}", "",
                 "device_read_bps: Skiff cannot enforce"),
                ("ulimits: {nproc: {soft: 5, hard: 9}}", "", "nproc: Skiff cannot enforce"),
                ("ulimits: {fsize: 100000}", "", "fsize: Skiff cannot enforce"),
                ("volumes: ['/a:/a:RO']", "", "cannot apply the option RO"),
                ("tmpfs: '/a:nr_inodes=5'", "", "cannot apply the option nr_inodes"),
                ("volumes: [{type: bind, source: /a, target: /a, bind: {recursive: disabled}}]", "",
                 "cannot hide the mounts"),
                (volume, "volumes: {data: {driver_opts: {o: 'bind,noexec', device: /a}}}",
                 "cannot apply the option noexec"),
                (volume, "volumes: {data: {driver_opts: {type: tmpfs, device: tmpfs}}}", "on disk"),
                (network, ("networks: {n: {driver_opts: "
                 "{com.docker.network.bridge.gateway_mode_ipv4: isolated}}}"), "cannot isolate")]:
            done = self.run_convert(f"services: {{a: {{image: app, {service}}}}}\n{top}")
            self.assertEqual((done.returncode, done.stdout), (1, ""), service)
            self.assertIn(message, done.stderr)
        self.assertEqual(self.container("cpus: 0.0001, storage_opt: {size: 1g}")["resources"]
                         ["limits"], {"cpu": "1m", "ephemeral-storage": "1Gi"})

    def test_networks_are_known_by_their_names(self):
        def policies(first, second, top=""):
            return [name for name in self.convert(
                f"services: {{a: {{image: app, {first}}}, b: {{image: app, {second}}}}}\n{top}")
                if name.startswith("NetworkPolicy/")]

        self.assertEqual(len(policies("network_mode: bridge", "")), 2)
        self.assertEqual(policies("network_mode: bridge", "network_mode: bridge"), [])
        self.assertEqual(policies("networks: [n]", "",
                                  "networks: {n: {external: true, name: my_app_default}}"), [])

    def test_values_that_docker_compose_takes(self):
        pod = self.pod(
            "restart: '', stop_signal: '', hostname: '', read_only: y, mem_limit: -1, shm_size: 0,"
            "stop_grace_period: 1d1s, entrypoint: [''], command: [run], extra_hosts: "
            "['h:10.0.0.1,10.0.0.2'], healthcheck: {test: a, interval: 0s, retries: 0}, volumes: "
            "['/a:/x/../b//c', {type: bind, source: /absent, target: /b/c/., "
            "bind: {create_host_path: false}}]")
        container = pod["containers"][0]
        self.assertNotIn("hostname", pod)
        self.assertEqual(pod["terminationGracePeriodSeconds"], 86401)
        self.assertEqual([each["ip"] for each in pod["hostAliases"]], ["10.0.0.1", "10.0.0.2"])
        self.assertEqual([each["hostPath"] for each in pod["volumes"]],
                         [{"path": "/absent", "type": "Directory"}])
        self.assertEqual(container["volumeMounts"][0]["mountPath"], "/b/c")
        self.assertEqual(container["command"], ["run"])
        self.assertEqual(container["securityContext"], {"readOnlyRootFilesystem": True})
        probe = container["readinessProbe"]
        self.assertEqual((probe["periodSeconds"], probe["failureThreshold"]), (30, 3))
        self.assertEqual(
            self.environment("env_file: a.env, environment: {C: '${NO:-{}'}",
                             files={"a.env": "A\u00a0=\u00a0'1'\n\u00a0B=2\u00a0"}),
            {"A": "1", "B": "2", "C": "{"})

    def test_links_and_shared_volumes(self):
        objects = self.convert("""
services:
  web: {image: app, links: ["db:sql"], volumes_from: ["db:ro"]}
  db:
    image: app
    volumes: [{type: volume, source: data, target: /d, volume: {subpath: part}}, files:/f]
volumes: {data: , files: {driver_opts: {type: nfs, o: addr=192.0.2.9, device: ":/export"}}}
""")
        self.assertEqual(objects["Service/sql"]["spec"]["selector"],
                         objects["Service/db"]["spec"]["selector"])
        self.assertEqual([name for name in objects if name.startswith("Deployment/")],
                         ["Deployment/db", "Deployment/web"])
        pod = objects["Deployment/web"]["spec"]["template"]["spec"]
        self.assertEqual(pod["containers"][0]["volumeMounts"][0], {
            "name": "volume-1", "mountPath": "/d", "readOnly": True, "subPath": "part"})
        self.assertEqual(pod["volumes"][1]["nfs"], {"server": "192.0.2.9", "path": "/export"})

    def test_names_that_would_merge_are_refused(self):
        done = self.run_convert("services: {a: {image: app, volumes: [db_data:/d]}}\n"
                                "volumes: {db_data: , db-data: }")
        self.assertIn("db_data and db-data both need the name db-data", done.stderr)
        done = self.run_convert("services: {a: {image: app, volumes: [data:/d, other:/e]}}\n"
                                "volumes: {data: , other: {name: data}}")
        self.assertIn("data and my-app_data both need the name data", done.stderr)
        done = self.run_convert("services: {a: {image: app}}", "-p", "\u043c\u0438\u0440")
        self.assertIn("has no ASCII letter or digit", done.stderr)

    def test_errors_name_the_key(self):
        for service, message in [
                ("ports: [80:http]", 'services.a.ports[0]: "http" is not a port'),
                ("ports: ['127.0.0.1::80']", "a host address needs a fixed published port"),
                ("volumes: [data:/d]", 'services.a.volumes[0]: "data" is not defined'),
                ("depends_on: [a]", "it leads to a cycle"),
                ("depends_on: [b]", "services.a.depends_on.b: there is no such service"),
                ("restart: often", "services.a.restart: expected no, always"),
                ("env_file: absent", "absent: No such file"),
                ("command: '${X:?set it}'", "services.a.command: the required variable X"),
                ("command: '${X'", "no closing brace"),
                ("mem_limit: lots", "services.a.mem_limit: expected a size"),
                ("image: twice", 'line 1: the key "image" is repeated'),
                ("labels: &x [*x]", "the anchor &x contains an alias of itself"),
                ("network_mode: service:vpn", "only none, host and bridge are supported"),
                ("security_opt: [seccomp=p.json]", "security_opt[0]: Skiff cannot apply"),
                ("security_opt: ['apparmor:strict']", "security_opt[0]: Skiff cannot apply"),
                ("runtime: runsc", 'services.a.runtime: "runsc" is not supported'),
                ("userns_mode: auto", 'services.a.userns_mode: "auto" is not supported'),
                ("user: '4294967296'", "services.a.user: expected a name, or a number"),
                ("stop_signal: SIGNONE", "services.a.stop_signal: expected a signal"),
                ("ports: ['localhost:80:80']", '"localhost" is not an IP address'),
                ("scale: 2, deploy: {replicas: 3}", "differs from services.a.deploy.replicas"),
                ("mem_limit: 1g, deploy: {resources: {limits: {memory: 2g}}}", "it differs from"),
                ("tmpfs: /a, volumes: [/x:/a]", "a mount with the same target"),
                ("tmpfs: '/a:mode=999'", "expected an octal number"),
                ("environment: ['A =1']", "ends with a space"),
                ("ports: [", "compose.yaml: line 1")]:
            done = self.run_convert(f"services: {{a: {{image: app, {service}}}}}")
            self.assertEqual((done.returncode, done.stdout), (1, ""), service)
            self.assertIn(message, done.stderr)


if __name__ == "__main__":
    unittest.main()
