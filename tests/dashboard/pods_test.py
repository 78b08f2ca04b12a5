"""A pod's page in headless Chromium, with real containers: its banner, terminal and log."""

import json
import re
import unittest

import browser
from browser import ENTER, Browser
from support import image
from support.home import Home
from support.hosts import eventually

FAILS = {"exec": {"command": ["sh", "-c", "echo no database; exit 1"]}, "periodSeconds": 1,
         "failureThreshold": 1, "timeoutSeconds": 60}
BROKEN_INIT = {"name": "setup", "image": image.IMAGE, "command": ["sh", "-c", "exit 4"]}


def pod(name, command="sleep 1000", container=None, **spec):
    made = image.pod(name, command, **{"restartPolicy": "Always", **spec})
    made["spec"]["containers"][0].update(container or {})
    return made


def broken_pods(registry):
    """Each pod, with what its banner must say."""
    return [
        (pod("memory", "x=$(yes | head -c 200000000)",
             {"resources": {"limits": {"memory": "16Mi"}}}),
         "Container main ran out of memory and was killed. Its limit is 16Mi"),
        (pod("exit", "exit 3"), "Container main exited with code 3"),
        (pod("done", "true"), "exited with code 0, but its restart policy"),
        (pod("missing", "nothing"), r"code 127 \(the command was not found\)"),
        (pod("start", container={"command": ["/nothing"]}), "could not start: .*/nothing"),
        (pod("pull", container={"image": f"{registry}/app:1"}), "cannot get its image .*app:1: ."),
        (pod("liveness", container={"livenessProbe": FAILS}), "liveness probe fail.*no database"),
        (pod("startup", container={"startupProbe": FAILS}), "startup probe fail.*no database"),
        (pod("readiness", container={"readinessProbe": FAILS}), "readiness probe fails: no data"),
        (pod("init", initContainers=[BROKEN_INIT]), "Init container setup exited with code 4"),
        (pod("variable", container={"envFrom": [{"configMapRef": {"name": "absent"}}]}),
         'cannot be configured: configmap "absent" not found'),
        (pod("volume", container={"volumeMounts": [{"name": "v", "mountPath": "/v"}]},
             volumes=[{"name": "v", "configMap": {"name": "absent"}}]),
         'volume cannot be mounted: .*configmap "absent" not found'),
        (pod("large", container={"resources": {"requests": {"cpu": "4096"}}}),
         "No node can run it: .*Insufficient cpu"),
    ]


class PodsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.home = cls.enterClassContext(Home())
        image.load_image(cls.home.path / "data", cls.home.path / "image.tar")
        cls.home.start("dev", "--data-dir", "data", "--listen", "127.0.0.1:0").await_ready()
        cls.browser = cls.enterClassContext(Browser())
        cls.apply(pod("shell", "busybox seq 3000; sleep 1000", {
            "ports": [{"name": "http", "containerPort": 8080}],
            "env": [{"name": "MODE", "value": "fast"},
                    {"name": "TOKEN", "valueFrom": {
                        "secretKeyRef": {"name": "login", "key": "token", "optional": True}}}],
            "volumeMounts": [{"name": "scratch", "mountPath": "/scratch"}],
            "livenessProbe": {"httpGet": {"port": "http", "path": "/healthz"},
                              "initialDelaySeconds": 3600},
        }, volumes=[{"name": "scratch", "emptyDir": {}}]))
        cls.browser.open(cls.home.start("dashboard").stdout.readline().strip())
        cls.browser.go("pods/default/shell")
        cls.browser.see("Running", "h1")

    @classmethod
    def apply(cls, *objects):
        cls.home.ok("apply", "-f", "-", given="\n".join(map(json.dumps, objects)))

    def tearDown(self):
        self.assertEqual(self.browser.errors(), [])

    def test_the_banner_names_the_cause(self):
        cases = broken_pods(self.home.http_server(lambda _: (404, {}, "")).address)
        self.apply(*(made for made, _ in cases))
        self.addCleanup(self.home.ok, "delete", "pods",
                        *(made["metadata"]["name"] for made, _ in cases))
        self.browser.go("pods/default/memory")
        self.browser.see("CrashLoopBackOff", "h1")
        for made, cause in cases:
            name = made["metadata"]["name"]
            with self.subTest(name):
                self.browser.go(f"pods/default/{name}")
                self.browser.see(cause, ".notice")
                self.assertNotRegex(" ".join(self.browser.texts(".notice")), "(?i)back-?off")
                if name == "memory":
                    self.browser.capture("banner")
        self.browser.go("overview")
        self.browser.see("exit default .* exited with code 3", "#attention")
        self.browser.capture("attention")

    def test_waiting_jobs_workloads_and_claims_name_the_cause(self):
        def owner(api_version, kind, made, **spec):
            name = made["metadata"]["name"]
            return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, "spec": {
                "template": {"metadata": {"labels": {"app": name}}, "spec": made["spec"]}, **spec}}

        self.apply(
            owner("batch/v1", "Job", pod("retrying", "exit 5", restartPolicy="Never")),
            owner("apps/v1", "Deployment", pod("unready", container={"readinessProbe": FAILS}),
                  selector={"matchLabels": {"app": "unready"}}),
            {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "stuck"},
             "spec": {"storageClassName": "absent", "accessModes": ["ReadWriteOnce"],
                      "resources": {"requests": {"storage": "1Mi"}}}})
        self.addCleanup(self.home.ok, "delete", "job/retrying", "deployment/unready", "pvc/stuck")
        for page, cause in (("jobs/default/retrying", "exited with code 5"),
                            ("deployments/default/unready", "readiness probe fails: no database"),
                            ("persistentvolumeclaims/default/stuck", "absent.* not found")):
            self.browser.go(page)
            self.browser.see(cause, ".notice")

    def test_the_banner_explains_states_that_take_long_to_reach(self):
        def ended(code, reason="Error"):
            return {"phase": "Running", "containerStatuses": [{
                "name": "main", "state": {"waiting": {"reason": "CrashLoopBackOff"}},
                "lastState": {"terminated": {"exitCode": code, "reason": reason}}}]}

        preempted = {"type": "DisruptionTarget", "status": "True", "message": "preempted by db"}
        for status, cause in (
            ({"phase": "Failed", "reason": "Evicted", "message": "The node was low on memory"},
             "It was evicted: The node was low on memory."),
            ({"phase": "Failed", "conditions": [preempted]}, "It was stopped: preempted by db."),
            (ended(137), "Container main exited with code 137 (SIGKILL)."),
            (ended(139), "Container main exited with code 139 (SIGSEGV, a segmentation fault)."),
            (ended(137, "OOMKilled"),
             "Container main ran out of memory and was killed. It has no memory limit of its own."),
        ):
            self.assertEqual(self.browser.run(
                "return import('./lib/pod_problems.js').then(one => one.podProblems(arguments[0]))",
                pod("any", nodeName="node-0") | {"status": status}), [cause])

    def test_the_configuration_of_containers(self):
        self.browser.go("pods/default/shell/containers")
        for pattern in ("http 8080/TCP", "MODE fast", "TOKEN From Secret login, key token",
                        "/scratch emptyDir scratch", "liveness HTTP GET :http/healthz 3600s"):
            self.browser.see(pattern)
        self.browser.capture("containers")

    def test_the_download_has_the_whole_log(self):
        self.browser.devtools("Browser.setDownloadBehavior", behavior="allow",
                              downloadPath=str(self.home.path))
        self.browser.go("pods/default/shell/logs")
        self.browser.see("2999 3000$", "#log")
        self.browser.capture("logs")
        self.browser.click("#download")
        file = self.home.path / "shell-main.log"
        eventually(lambda: file.exists() and file.read_text().split(),
                   [str(number) for number in range(1, 3001)])

    def terminal(self, expression):
        return self.browser.run("const { terminal } = document.getElementById('terminal');"
                                f"return {expression}")

    def await_output(self, pattern):
        eventually(lambda: re.search(pattern, self.terminal(
            "[terminal.selectAll(), terminal.getSelection(), terminal.clearSelection()][1]")))

    def connect(self):
        self.browser.click("[aria-label=Connect]")
        self.browser.see("^Connected", "#terminal-status")

    def test_the_terminal(self):
        self.browser.go("pods/default/shell/terminal")
        self.connect()
        self.browser.press(
            r"busybox seq 6000; echo -e '\033[38;2;0;200;0m'$MODE'\303\251\033[0m' gp"
            + ENTER)
        self.await_output("6000\nfasté gp")
        self.browser.capture("terminal")
        before = self.terminal("terminal.cols")
        self.browser.resize(1000, 700)
        self.addCleanup(self.browser.resize, 1366, 860)
        eventually(lambda: self.terminal("terminal.cols") < before)
        self.browser.press("while sleep 0.1; do stty size; done" + ENTER)
        self.await_output(self.terminal("`${terminal.rows} ${terminal.cols}`"))
        self.connect()
        # The first shell ends with its connection.
        eventually(lambda: self.home.ok("exec", "shell", "--", "ps").count(" sh\n"), 1)
        self.browser.press("exit 7" + ENTER)
        self.browser.see("Exited with code 7", "#terminal-status")
        self.browser.click("#command")
        self.browser.press("/nothing")
        self.browser.click("[aria-label=Connect]")
        self.browser.see("The terminal failed.*/nothing|Exited with code 12[67]")

    def test_the_terminal_has_the_permissions_of_the_user_and_ends_with_the_dashboard(self):
        def first_message(process):
            self.browser.open(process.stdout.readline().strip())
            self.browser.see("Overview")
            return self.browser.run("""
              return import('./lib/api.js').then(api => new Promise(done => {
                window.socket = api.openSocket('/api/v1/namespaces/default/pods/shell/exec' +
                  '?command=cat&stdin=1&stdout=1');
                socket.onmessage = ({ data }) => done(new TextDecoder().decode(data));
            }))""")

        self.addCleanup(self.browser.open, self.browser.run("return location.href"))
        self.assertEqual(first_message(self.home.start("dashboard", "--as", "jane")), "403")
        dashboard = self.home.start("dashboard")
        self.assertEqual(first_message(dashboard), "101")
        self.assertEqual(dashboard.stop(), 0)
        eventually(lambda: self.browser.run("return socket.readyState === WebSocket.CLOSED"))


if __name__ == "__main__":
    browser.main()
