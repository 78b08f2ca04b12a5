"""`skiff certificate rotate-client-ca`, with simulated pods, workers and members."""

import base64
import contextlib
import http.client
import os
import signal
import subprocess
import unittest
import uuid

import yaml
from etcd.etcd_members import Etcd
from support import PATIENCE, SKIFF, eventually, hosts, temporary_directory
from support.machines import PODS, Api, Server, pod, simulated_worker

MAPS = "/api/v1/namespaces/kube-system/configmaps"
RECORD = f"{MAPS}/skiff-client-ca"
REQUESTS = "/apis/certificates.k8s.io/v1/certificatesigningrequests"


def status(address, identity, path=PODS):
    return Api(address, identity).ask("GET", path)[0]


class RotationTest(unittest.TestCase):
    def setUp(self):
        self.directory = temporary_directory(self.addCleanup)

    def server(self, name="a", command="server"):
        return Server(self.directory, name, self.addCleanup, "--runtime", "fake", command=command)

    def file(self, content):
        path = self.directory / uuid.uuid4().hex
        path.write_bytes(content)
        return path

    def admin_of(self, server):
        """A copy of the certificate and key that the server's kubeconfig has now."""
        user = yaml.safe_load(server.kubeconfig.read_text())["users"][0]["user"]
        return self.file(base64.b64decode(user["client-certificate-data"]) +
                         base64.b64decode(user["client-key-data"]))

    def skiff(self, *words):
        return subprocess.run([SKIFF, *words], env=dict(os.environ, HOME=str(self.directory)),
                              capture_output=True, text=True, check=False, timeout=PATIENCE)

    def try_rotation(self, server, *flags):
        return self.skiff("certificate", "rotate-client-ca", "--data-dir", server.data, *flags)

    def nodes_with(self, kubeconfig):
        """The exit code of `skiff get nodes`."""
        return self.skiff("get", "nodes", "--kubeconfig", kubeconfig).returncode

    def rotate(self, server):
        result = self.try_rotation(server)
        self.assertIn(str(server.kubeconfig), result.stdout, result.stderr)
        admin = self.admin_of(server)
        server.api = Api(server.address, admin)
        return admin

    def signed(self, server, subject):
        """A certificate from an approved CertificateSigningRequest, with its key."""
        key = self.file(b"")
        request = subprocess.run(
            ["openssl", "req", "-new", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
             "-nodes", "-subj", subject, "-keyout", key], check=True, capture_output=True).stdout
        server.api.call("POST", REQUESTS, {"metadata": {"name": key.name}, "spec": {
            "request": base64.b64encode(request).decode(), "usages": ["client auth"],
            "signerName": "kubernetes.io/kube-apiserver-client"}})
        server.api.call("PATCH", f"{REQUESTS}/{key.name}/approval", {
            "status": {"conditions": [{"type": "Approved", "status": "True"}]}})
        issued = eventually(
            lambda: server.api.get(f"{REQUESTS}/{key.name}")["status"].get("certificate"))
        return self.file(base64.b64decode(issued) + key.read_bytes())

    def watch(self, server, identity=None, token=None):
        connection = http.client.HTTPSConnection(
            server.address, context=Api(server.address, identity).tls, timeout=PATIENCE)
        self.addCleanup(connection.close)
        connection.request("GET", f"{MAPS}?watch=1&fieldSelector=metadata.name=later",
                           headers={"Authorization": f"Bearer {token}"} if token else {})
        response = connection.getresponse()
        self.assertEqual(response.status, 200)
        return response

    def assert_a_paused_server_follows(self, server, paused):
        """Writes reach `paused` before it has heard of a rotation that has reported success."""
        connections = [http.client.HTTPSConnection(
            paused.address, context=Api(paused.address, self.admin_of(server)).tls,
            timeout=PATIENCE) for _ in range(8)]
        for connection in connections:
            self.addCleanup(connection.close)
            connection.request("GET", PODS)
            self.assertIn(b"PodList", connection.getresponse().read())
        paused.process.send_signal(signal.SIGSTOP)
        self.rotate(server)
        for connection in connections:
            connection.request("POST", MAPS, '{"metadata": {"generateName": "late-"}}',
                               {"Content-Type": "application/json"})
        paused.process.send_signal(signal.SIGCONT)
        for connection in connections:
            with contextlib.suppress(OSError):
                self.assertIn(connection.getresponse().status, (401, 503))
        self.assertNotIn("late-", str(server.api.get(MAPS)))

    def test_users_lose_access_while_workers_and_tokens_keep_it(self):
        server = self.server().start()
        worker = simulated_worker(self.directory, "w", self.addCleanup, "127.0.0.2").join(server)
        old, jane = self.admin_of(server), self.signed(server, "/CN=jane")
        node = server.api.get("/api/v1/nodes/w")
        group = Api(server.address, worker.pem()).call(
            "POST", "/apis/authentication.k8s.io/v1/selfsubjectreviews",
            {"metadata": {}})["status"]["userInfo"]["groups"][1]
        copy = self.signed(server, f"/O=system:nodes/O={group.replace('/', chr(92) + '/')}"
                                   "/CN=system:node:w")
        self.assertEqual(status(server.address, copy, "/skiff/v1/servers"), 200)
        kubelet = f"127.0.0.2:{node['status']['daemonEndpoints']['kubeletEndpoint']['Port']}"
        self.assertEqual(status(kubelet, old, "/pods"), 200)
        server.api.call("POST", "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", {
            "metadata": {"name": "x"}, "roleRef": {"kind": "ClusterRole", "name": "cluster-admin"},
            "subjects": [{"kind": "ServiceAccount", "name": "x", "namespace": "default"}]})
        accounts = "/api/v1/namespaces/default/serviceaccounts"
        server.api.call("POST", accounts, {"metadata": {"name": "x"}})
        token = server.api.call("POST", f"{accounts}/x/token", {"spec": {}})["status"]["token"]
        lost, kept = self.watch(server, old), self.watch(server, token=token)
        published = f"{MAPS}/extension-apiserver-authentication"
        before = server.api.get(published)["data"]["client-ca-file"]

        new = self.rotate(server)
        server.api.call("POST", MAPS, {"metadata": {"name": "later"}})
        self.assertIn(b"later", kept.readline())
        with contextlib.suppress(ConnectionError, http.client.IncompleteRead):
            self.assertEqual(lost.read(), b"")
        self.assertEqual([status(server.address, one) for one in (old, jane, copy)], [401] * 3)
        self.assertEqual(status(server.address, copy, "/skiff/v1/servers"), 401)
        self.assertEqual(Api(server.address, old, token).ask("GET", PODS)[0], 200)
        self.assertEqual([status(kubelet, one, "/pods") for one in (old, new)], [401, 200])
        self.assertEqual(status(server.address, self.signed(server, "/CN=jane")), 403)
        eventually(lambda: server.api.get(published)["data"]["client-ca-file"] != before)
        subprocess.run(["kubectl", "--kubeconfig", server.kubeconfig, "get", "--raw", PODS],
                       check=True, capture_output=True)
        self.assertEqual(self.skiff("get", "nodes").returncode, 0)

        server.api.call("POST", PODS, pod("first", "w"))
        eventually(lambda: server.api.phase("first"), "Running")
        worker.stop()
        self.rotate(server)
        self.assertEqual(status(server.address, new), 401)
        worker.start()
        simulated_worker(self.directory, "v", self.addCleanup, "127.0.0.3").join(server)
        server.skiff("token", "list")
        server.api.call("POST", PODS, pod("second", "w"))
        eventually(lambda: server.api.phase("second"), "Running")

    def test_no_session_can_be_resumed(self):
        server = self.server(command="dev").start()
        for version in ("-tls1_2", "-tls1_3"):
            session = self.directory / "session"
            subprocess.run(["openssl", "s_client", "-connect", server.address, version, "-cert",
                            server.admin_pem, "-sess_out", session, "-ign_eof"], check=False,
                           input=b"GET /livez HTTP/1.0\r\n\r\n", capture_output=True)
            self.assertFalse(session.exists(), version)

    def test_nothing_undoes_a_rotation(self):
        server = self.server(command="dev").start()
        old = self.admin_of(server)
        self.assertEqual(server.api.ask("POST", "/skiff/v1/client-ca", "9." + "0" * 64)[0], 401)
        server.skiff("snapshot", "save", self.directory / "snapshot")
        first = self.rotate(server)
        earlier = server.api.get(RECORD)["data"]
        new = self.rotate(server)
        record = server.api.get(RECORD)["data"]
        for method, body in [("PATCH", {"data": earlier}), ("DELETE", None),
                             ("PATCH", {"data": {"generation": "9" * 12 + "." + "0" * 64}})]:
            server.api.call(method, RECORD, body)
            eventually(lambda: server.api.ask("GET", RECORD)[1].get("data"), record)
        # A crash can leave either copy of the record without the other.
        for lose in (lambda: (server.data / "pki/client-ca").unlink(),
                     lambda: server.skiff("snapshot", "restore", self.directory / "snapshot",
                                          "--replace")):
            eventually((server.data / "pki/client-ca").exists)
            server.stop(signal.SIGKILL)
            lose()
            server.start()
            self.assertEqual([status(server.address, one) for one in (old, first, new)],
                             [401, 401, 200])
            eventually(lambda: server.api.ask("GET", RECORD)[1].get("data"), record)
        server.stop()
        self.assertIn("cannot reach the server", self.try_rotation(server).stderr)

    def test_all_members_follow_even_one_that_was_down(self):
        a, b, c = (self.server(name) for name in "abc")
        a.start()
        a.add_member(b)
        a.add_member(c)
        old = [self.admin_of(member) for member in (a, b, c)]
        c.stop(signal.SIGKILL)
        self.rotate(b)
        c.start()
        self.assert_a_paused_server_follows(b, c)
        new = self.admin_of(b)
        for member in (a, b, c):
            eventually(lambda one=member: {status(one.address, pem) for pem in old}, {401})
            self.assertEqual(status(member.address, new), 200)
            eventually(lambda one=member: status(one.address, self.admin_of(one)), 200)
        a.stop(signal.SIGKILL)
        b.stop(signal.SIGKILL)
        for _ in range(2):  # The second request comes after the lease has ended.
            self.assertEqual(status(c.address, new, f"{PODS}?timeout=600ms"), 504)
        self.assertEqual(status(c.address, new, f"{PODS}?resourceVersion=0"), 200)
        whoami = "/apis/authentication.k8s.io/v1/selfsubjectreviews?timeout=2s"
        self.assertEqual(Api(c.address, new).ask("POST", whoami, {"metadata": {}})[0], 201)

    def test_servers_on_etcd(self):
        etcd = Etcd(self.directory, self.addCleanup, flags=["--quota-backend-bytes=4000000"])
        a, b = (etcd.server(name, self.addCleanup).start() for name in "ab")
        old = self.admin_of(a)
        self.assert_a_paused_server_follows(a, b)
        b.stop(signal.SIGKILL)
        lost = self.admin_of(a)
        new = self.rotate(a)
        for server in (b.start(), etcd.server("c", self.addCleanup).start()):
            self.assertEqual([status(server.address, pem) for pem in (old, lost, new)],
                             [401, 401, 200])
            server.skiff("token", "list")
        # A full etcd leaves the rotation on one server, so the command fails.
        eventually(lambda: a.api.ask("POST", MAPS, {
            "metadata": {"generateName": "x"}, "data": {"a": "x" * 900_000}})[0], 429)
        copy = self.directory / "copy"
        result = self.try_rotation(a, "--kubeconfig", copy)
        self.assertEqual(result.returncode, 1)
        self.assertIn("other servers accept the old certificates", result.stderr)
        self.assertEqual(self.nodes_with(copy), 0)

    def test_a_full_disk_locks_nobody_out(self):
        disk = self.directory / "disk"
        disk.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "nr_inodes=300", "disk", disk], check=True)
        self.addCleanup(subprocess.run, ["umount", "-l", disk], check=True)
        a, b = self.server().start(), Server(disk, "b", self.addCleanup, "--runtime", "fake")
        a.add_member(b)
        old = self.admin_of(b)
        with contextlib.suppress(OSError):
            for number in range(300):
                (disk / str(number)).touch()
        copy = self.directory / "copy"
        refused = self.try_rotation(b, "--kubeconfig", copy)
        self.assertRegex(refused.stderr, "nothing was changed.*No space left")
        self.assertEqual((refused.returncode, status(b.address, old)), (1, 200))

        self.rotate(a)
        self.assertEqual(status(b.address, old), 401)
        eventually(lambda: "cannot write kubeconfig" in b.log())
        self.assertEqual(self.try_rotation(b, "--kubeconfig", copy).returncode, 1)
        self.assertEqual(self.nodes_with(copy), 0)
        for path in disk.glob("[0-9]*"):
            path.unlink()
        eventually(lambda: self.nodes_with(b.kubeconfig), 0)
        eventually(lambda: len(list(disk.glob(".kube/skiff.d/*"))), 1)


if __name__ == "__main__":
    hosts.main()
