"""The audit log records requests as its policy says, in Kubernetes' format."""

import json
import subprocess
import unittest

from support import SKIFF, eventually, temporary_directory
from support.machines import PODS, Api, Server

MAPS = "/api/v1/namespaces/default/configmaps"
HEAD = "apiVersion: audit.k8s.io/v1\nkind: Policy\n"
POLICY = HEAD + """
omitStages: [RequestReceived]
omitManagedFields: true
rules:
- {level: None, nonResourceURLs: ["/healthz*"]}
- {level: None, users: [quiet]}
- {level: Request, resources: [{group: "", resources: ["pods/*"], resourceNames: [special]}]}
- {level: RequestResponse, namespaces: [default], verbs: [create, patch],
   resources: [{group: "", resources: [configmaps]}]}
- {level: Metadata}
"""


class AuditLog(unittest.TestCase):
    def setUp(self):
        self.directory = temporary_directory(self.addCleanup)
        self.log = self.directory / "logs/audit.log"

    def server(self, policy, *flags):
        (self.directory / "policy.yaml").write_text(policy)
        (self.directory / "tokens").write_text("t1,jane,7,devs\nt2,quiet,8\n")
        return Server(self.directory, "a", self.addCleanup, "--audit-log-path", self.log,
                      "--audit-policy-file", self.directory / "policy.yaml", "--token-auth-file",
                      self.directory / "tokens", *flags)

    def events(self):
        return [json.loads(line) for line in self.log.read_text().splitlines()]

    def test_levels_follow_the_first_matching_rule(self):
        server = self.server(POLICY).start()
        server.api.call("POST", MAPS, {"metadata": {"name": "one"}, "data": {"a": "b"}})
        server.api.call("PATCH", f"{MAPS}/one?fieldManager=me", {"data": {"a": "c"}})
        server.api.call("POST", "/api/v1/namespaces/default/secrets",
                        {"metadata": {"name": "key"}, "stringData": {"password": "hunter2"}})
        server.api.ask("PATCH", f"{PODS}/special/status", {"status": {}})
        server.api.get("/healthz/ping")
        Api(server.address, token="t2").ask("GET", PODS)
        created, patched, secret, status = self.events()

        self.assertEqual(
            [created[name] for name in ("kind", "apiVersion", "level", "stage", "verb")],
            ["Event", "audit.k8s.io/v1", "RequestResponse", "ResponseComplete", "create"])
        self.assertEqual(created["objectRef"], {"resource": "configmaps", "namespace": "default",
                                                "name": "one", "apiVersion": "v1"})
        self.assertEqual(created["user"]["username"], "kubernetes-admin")
        self.assertEqual(created["sourceIPs"], ["127.0.0.1"])
        self.assertEqual(created["responseStatus"]["code"], 201)
        self.assertEqual(created["responseObject"]["data"], {"a": "b"})
        self.assertNotIn("managedFields", created["responseObject"]["metadata"])
        self.assertEqual(patched["requestURI"], f"{MAPS}/one?fieldManager=me")
        self.assertEqual(patched["requestObject"], {"data": {"a": "c"}})
        self.assertEqual((secret["level"], secret["objectRef"]["name"]), ("Metadata", "key"))
        self.assertNotIn("hunter2", self.log.read_text())
        self.assertEqual((status["level"], status["responseStatus"]["reason"]),
                         ("Request", "NotFound"))
        self.assertNotIn("responseObject", status)
        self.assertEqual(self.log.stat().st_mode & 0o777, 0o600)

    def test_refusals_and_impersonation_name_the_user(self):
        server = self.server(POLICY).start()
        Api(server.address, token="t1").ask("GET", PODS)
        Api(server.address, token="wrong").ask("GET", PODS)
        forbidden, unknown = self.events()
        self.assertEqual(forbidden["user"]["username"], "jane")
        self.assertEqual(forbidden["annotations"], {"authorization.k8s.io/decision": "forbid"})
        self.assertEqual((unknown["user"], unknown["responseStatus"]["code"]), ({}, 401))
        subprocess.run(["kubectl", "--kubeconfig", server.kubeconfig, "--cache-dir", self.directory,
                        "--as=quiet", "--as-group=system:masters", "create", "configmap", "two",
                        "--from-literal=a=b"], check=True, capture_output=True)
        acted = self.events()[-1]
        self.assertEqual((acted["user"]["username"], acted["impersonatedUser"]["username"]),
                         ("kubernetes-admin", "quiet"))
        self.assertEqual(acted["requestObject"]["data"], {"a": "b"})

    def test_a_watch_has_three_stages_even_if_its_client_leaves(self):
        server = self.server(HEAD + "rules: [{level: Metadata, verbs: [watch]}]").start()
        with subprocess.Popen([SKIFF, "get", "pods", "-w", "--kubeconfig", server.kubeconfig],
                              stderr=subprocess.DEVNULL) as client:
            eventually(lambda: len(self.events()), 2)
            client.kill()
        eventually(lambda: [event["stage"] for event in self.events()],
                   ["RequestReceived", "ResponseStarted", "ResponseComplete"])
        self.assertEqual(len({event["auditID"] for event in self.events()}), 1)

    def test_the_log_is_rotated(self):
        server = self.server(POLICY, "--audit-log-maxsize", "1", "--audit-log-maxbackup", "2")
        server.start()
        for number in range(4):
            server.api.call("POST", MAPS, {"metadata": {"name": f"m{number}"},
                                           "data": {"a": "x" * 300_000}})
        kept = {path.name: json.loads(path.read_text())["objectRef"]["name"]
                for path in self.log.parent.iterdir()}
        self.assertEqual(kept, {"audit.log": "m3", "audit.log.1": "m2", "audit.log.2": "m1"})

    def test_a_wrong_policy_is_refused(self):
        for policy, message in [
                ("kind: Pod", "expected apiVersion audit.k8s.io/v1"),
                (HEAD, "rules: at least one"),
                (HEAD + "rules: [{level: All}]", 'rules[0]: level: "All" is not one of'),
                (HEAD + "rules: [{level: None, user: [a]}]", 'rules[0]: unknown field "user"'),
                (HEAD + "rules: [{level: None, verbs: get}]", "verbs: expected a list")]:
            self.assertIn(message, self.server(policy).refusal())
        for condition, message in [
                ("resources: [{group: authentication.k8s.io/v1}]", "without a version"),
                ("resources: [{group: v1}]", "without a version"),
                ("resources: [{group: rbac}]", "its full name"),
                ("resources: [{group: [apps]}]", "expected one string"),
                ("resources: [{resources: [secret]}]", 'write "secrets" with the group ""'),
                ("resources: [{resources: [tokenreviews]}]", 'group "authentication.k8s.io"'),
                ("resources: [{group: example.com, resources: [Boat]}]", "lower-case plural"),
                ("verbs: [get, CREATE]", '"CREATE" matches no request'),
                ("verbs: [post], namespaces: [a]", '"post" matches no request'),
                ("namespaces: [kube-*]", "list exact names"),
                ("users: ['system:node:*']", "list exact names"),
                ("nonResourceURLs: [healthz]", "begin with /"),
                ("nonResourceURLs: [/a/*/b]", "only at the end"),
                ("}, {level: None, users: [a]", "rules[1] is never reached")]:
            policy = HEAD + f"rules: [{{level: None, {condition}}}]"
            self.assertIn(message, self.server(policy).refusal())
        self.server(HEAD + '''rules:
- {level: None, verbs: [get, impersonate], namespaces: [""], resources: [
   {group: extensions, resources: [deployments]}, {group: metrics.k8s.io, resources: [pods]},
   {group: events.k8s.io, resources: [events]}, {resources: [events, "*/status"]}]}''').start()
        alone = Server(self.directory, "b", self.addCleanup)
        self.assertIn("both a policy file and a log path", alone.refusal("--audit-log-path", "x"))


if __name__ == "__main__":
    unittest.main()
