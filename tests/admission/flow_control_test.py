"""API Priority and Fairness. A webhook holds requests in their seats, so nothing is timed."""

import http.client
import json
import re
import socket
import struct
import threading

import yaml
from fixture import MAPS, ServerTest
from support import PATIENCE, eventually, main
from support.machines import Api

FLOW = "/apis/flowcontrol.apiserver.k8s.io/v1"
SCHEMAS, LEVELS = f"{FLOW}/flowschemas", f"{FLOW}/prioritylevelconfigurations"
EVERYTHING = {"verbs": ["*"], "apiGroups": ["*"], "resources": ["*"], "namespaces": ["*"]}
TESTERS = {"kind": "Group", "group": {"name": "testers"}}


def queuing(queues, length):
    return {"type": "Queue",
            "queuing": {"queues": queues, "handSize": 1, "queueLengthLimit": length}}


class FlowControl(ServerTest):
    USERS = ("alice", "bob", "carol")

    def setUp(self):
        self.grant("", ["configmaps"])
        self.admitted = []  # The users whose writes reached the webhook, in order.
        self.gate = threading.Semaphore(0)

    def hold_writes(self):
        def respond(request):
            self.admitted.append(request["userInfo"]["username"])
            self.gate.acquire(timeout=PATIENCE)
            return {"allowed": True}

        self.admit_by_webhook(respond)
        self.addCleanup(self.gate.release, 100)

    def schema(self, name, level, precedence=1000, subject=TESTERS, **rules):
        return self.create(SCHEMAS, {"metadata": {"name": name}, "spec": {
            "priorityLevelConfiguration": {"name": level}, "matchingPrecedence": precedence,
            "distinguisherMethod": {"type": "ByUser"},
            "rules": [{"subjects": [subject], **(rules or {"resourceRules": [EVERYTHING]})}]}})

    def limit(self, name, shares, response):
        """Sends the testers to a new level. One share is three seats; none is one at a time."""
        self.level = name
        self.create(LEVELS, {"metadata": {"name": name}, "spec": {"type": "Limited", "limited": {
            "nominalConcurrencyShares": shares, "borrowingLimitPercent": 0,
            "limitResponse": response}}})
        self.schema(name, name)

    def send(self, user, method="GET", path=MAPS, headers=None):
        """Returns the connection without waiting for the response."""
        tls = Api(self.server.address).tls if user else self.api.tls
        connection = http.client.HTTPSConnection(self.server.address, context=tls, timeout=PATIENCE)
        self.addCleanup(connection.close)
        body = json.dumps({"metadata": {"generateName": "m-"}}) if method == "POST" else None
        connection.request(method, path, body, {
            "Content-Type": "application/json", **(headers or {}),
            **({"Authorization": f"Bearer {user}"} if user else {})})
        return connection

    def metric(self, name, *labels):
        wanted = (f'priority_level="{self.level}"', *labels)
        lines = re.findall(rf"^apiserver_flowcontrol_{name}{{(.*)}} (\S+)$",
                           self.api.get("/metrics"), re.MULTILINE)
        return sum(float(value) for found, value in lines if all(one in found for one in wanted))

    def enqueue(self, user, method="POST"):
        waiting = self.metric("current_inqueue_requests")
        connection = self.send(user, method)
        eventually(lambda: self.metric("current_inqueue_requests"), waiting + 1)
        return connection

    def classify(self, user, path=MAPS, headers=None):
        response = self.send(user, path=path, headers=headers).getresponse()
        self.assertLess(response.status, 500)
        return tuple(
            next(one["metadata"]["name"] for one in self.api.get(kind)["items"]
                 if one["metadata"]["uid"] == response.headers[f"X-Kubernetes-PF-{header}-UID"])
            for kind, header in ((SCHEMAS, "FlowSchema"), (LEVELS, "PriorityLevel")))

    def assert_rejected(self, connection, reason):
        response = connection.getresponse()
        self.assertEqual((response.status, response.headers["Retry-After"]), (429, "1"))
        self.assertEqual(json.load(response)["reason"], "TooManyRequests")
        self.assertTrue(response.headers["X-Kubernetes-PF-FlowSchema-UID"])
        self.assertEqual(self.metric("rejected_requests_total", f'reason="{reason}"'), 1)

    def test_the_suggested_schemas_separate_nodes_controllers_and_users(self):
        self.assertEqual(self.classify(None), ("exempt", "exempt"))
        self.assertEqual(self.classify("alice"), ("global-default", "global-default"))
        self.assertEqual(self.classify("alice", f"{MAPS}?watch=1")[0], "global-default")
        self.assertEqual(self.classify("alice", "/readyz"), ("probes", "exempt"))
        node = {"Impersonate-User": "system:node:n", "Impersonate-Group": "system:nodes"}
        self.assertEqual(self.classify(None, "/version", node), ("system-nodes", "system"))
        self.assertEqual(self.classify(None, "/api/v1/nodes/n", node)[1], "node-high")
        for namespace, level in ("default", "workload-low"), ("kube-system", "workload-high"):
            account = {"Impersonate-User": f"system:serviceaccount:{namespace}:default"}
            self.assertEqual(self.classify(None, "/version", account)[1], level)

    def test_rules_precedence_and_dangling_schemas(self):
        self.schema("b", "system", subject={"kind": "User", "user": {"name": "alice"}},
                    resourceRules=[{**EVERYTHING, "verbs": ["list"], "namespaces": ["default"]}],
                    nonResourceRules=[{"verbs": ["get"], "nonResourceURLs": ["/apis/*"]}])
        for user, path, schema in (("alice", MAPS, "b"), ("alice", "/apis/apps/v1", "b"),
                                   ("bob", MAPS, "global-default"),
                                   ("alice", f"{MAPS}/one", "global-default"),
                                   ("alice", "/api/v1/configmaps", "global-default"),
                                   ("alice", "/api", "global-default")):
            self.assertEqual(self.classify(user, path)[0], schema, (user, path))
        self.schema("a", "later")
        eventually(lambda: self.condition(f"{SCHEMAS}/a", "Dangling").get("status"), "True")
        self.assertEqual(self.classify("alice")[0], "b")
        self.create(LEVELS, {"metadata": {"name": "later"}, "spec": {
            "type": "Limited", "limited": {"limitResponse": {"type": "Reject"}}}})
        eventually(lambda: self.condition(f"{SCHEMAS}/a", "Dangling")["status"], "False")
        self.assertEqual(self.classify("alice"), ("a", "later"))
        self.schema("c", "system", precedence=999)
        self.assertEqual(self.classify("alice")[0], "c")

    def test_a_full_level_rejects_and_other_levels_go_on(self):
        self.limit("rejecting", 1, {"type": "Reject"})
        self.hold_writes()
        held = [self.send("alice", "POST") for _ in range(3)]
        eventually(lambda: len(self.admitted), 3)
        self.assertEqual(self.metric("nominal_limit_seats"), 3)
        self.assertEqual(self.metric("current_executing_requests"), 3)
        self.assert_rejected(self.send("alice"), "concurrency-limit")
        self.assertEqual(self.classify("alice", "/version")[1], "global-default")
        self.gate.release(3)
        self.assertEqual([one.getresponse().status for one in held], [201] * 3)
        self.assertEqual(self.send("alice").getresponse().status, 200)
        self.assertEqual(self.metric("dispatched_requests_total"), 4)
        self.assertEqual(self.metric("current_executing_seats"), 0)

    def test_another_user_overtakes_a_backlog(self):
        self.limit("queuing", 0, queuing(8, 4))
        self.hold_writes()
        sent = [self.send("alice", "POST")]
        eventually(lambda: self.admitted, ["alice"])
        sent += [self.enqueue("alice") for _ in range(4)]
        self.assert_rejected(self.send("alice", "POST"), "queue-full")
        sent.append(self.enqueue("bob"))
        self.gate.release(6)
        self.assertEqual([one.getresponse().status for one in sent], [201] * 6)
        self.assertEqual(self.admitted, ["alice", "alice", "bob", "alice", "alice", "alice"])

    def test_one_user_cannot_occupy_every_seat(self):
        self.limit("shared", 5, queuing(8, 4))
        self.hold_writes()
        self.assertEqual(self.send("bob").getresponse().status, 200)
        self.assertEqual(self.metric("current_limit_seats"), 12)
        for _ in range(11):
            self.send("alice", "POST")
        eventually(lambda: len(self.admitted), 11)
        self.enqueue("alice")
        self.assertEqual(self.send("bob").getresponse().status, 200)

    def test_waiting_ends_with_a_timeout_or_a_disconnect(self):
        self.limit("waiting", 0, queuing(2, 1))
        self.hold_writes()
        held = self.send("alice", "POST")
        eventually(lambda: self.admitted, ["alice"])
        self.assert_rejected(self.send("bob", path=f"{MAPS}?timeout=2s"), "time-out")
        gone, stays = self.enqueue("bob"), self.enqueue("carol", "GET")
        self.assert_rejected(self.send("alice"), "queue-full")
        gone.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        gone.close()
        eventually(lambda: self.metric("rejected_requests_total", 'reason="cancelled"'), 1)
        self.gate.release()
        self.assertEqual((held.getresponse().status, stays.getresponse().status), (201, 200))
        self.assertEqual(self.admitted, ["alice"])

    def test_an_open_watch_occupies_no_seat(self):
        self.limit("watching", 0, {"type": "Reject"})
        for _ in range(3):
            self.assertEqual(self.send("alice", path=f"{MAPS}?watch=1").getresponse().status, 200)

    def test_lists_that_are_encoded_off_the_loop_arrive_whole(self):
        path = "/api/v1/namespaces/kube-public/configmaps"
        names = [f"m{index:03}" for index in range(210)]
        connection = self.send(None, path="/version")
        for name in names:
            connection.getresponse().read()
            connection.request("POST", path, json.dumps({"metadata": {
                "name": name, "labels": {"many": ""}}}), {"Content-Type": "application/json"})
        connection.getresponse().read()
        path += "?labelSelector=many"
        self.send("alice", path=path).close()
        as_yaml = self.send("alice", path=path, headers={"Accept": "application/yaml"})
        as_json = [self.send(user, path=path) for user in self.USERS * 2]
        for listed in [json.load(one.getresponse()) for one in as_json] + [
                yaml.safe_load(as_yaml.getresponse().read())]:
            self.assertEqual([one["metadata"]["name"] for one in listed["items"]], names)


if __name__ == "__main__":
    main()
