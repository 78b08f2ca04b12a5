"""Which cluster a command reaches, how it connects, and what `skiff dev` does to a kubeconfig."""

import base64
import json
import os
import socket
import unittest

import yaml
from support.home import HomeTest, config_map

EMPTY_LIST = (200, {}, '{"kind": "ConfigMapList", "items": []}')


def kubeconfig(server, user=None, **cluster):
    return {"apiVersion": "v1", "kind": "Config", "current-context": "other",
            "preferences": {"colors": True},
            "clusters": [{"name": "other", "cluster": {"server": server, **cluster}}],
            "users": [{"name": "other", "user": user or {"token": "0123"}}],
            "contexts": [{"name": "other", "context": {"cluster": "other", "user": "other"}}]}


class Connection(HomeTest):
    def other_cluster(self):
        """A server that ~/.kube/config names."""
        server = self.home.http_server(lambda _: EMPTY_LIST)
        self.home.write(".kube/config", yaml.dump(kubeconfig(f"http://{server.address}")))
        return server

    def test_dev_merges_into_a_kubeconfig(self):
        before = kubeconfig("https://other.test", {"exec": {"command": "login", "args": ["yes"]}})
        target = self.home.write("real", yaml.dump(before))
        link = self.home.path / "link"
        link.symlink_to(target)
        for _ in range(2):
            dev = self.home.dev("--kubeconfig", "link")
            after = yaml.safe_load(target.read_text())
            for entries in ("clusters", "users", "contexts"):
                self.assertEqual([entry["name"] for entry in after[entries]], ["other", "skiff"])
                self.assertEqual(after[entries][0], before[entries][0])
            self.assertEqual(after["clusters"][1]["cluster"]["server"], dev.url)
            self.assertEqual(after["preferences"], before["preferences"])
            self.home.ok("get", "ns", "default", "--kubeconfig", "link")
        self.assertTrue(link.is_symlink())
        self.assertEqual(target.stat().st_mode & 0o777, 0o600)
        self.assertEqual(list(self.home.path.glob("*.*")), [self.home.path / ".kube"])

    def test_a_lock_left_by_a_killed_process_does_not_stop_dev(self):
        lock = self.home.write(".kube/skiff.lock", "")
        os.utime(lock, (0, 0))
        self.home.dev()
        self.assertFalse(lock.exists())

    def test_dev_leaves_a_file_that_it_cannot_merge_into(self):
        for text in ("clusters: [", "some notes", config_map("a"), "users: {a: b}"):
            path = self.home.write("file", text)
            self.assertIn("cannot add the cluster to kubeconfig file", self.home.error(
                "dev", "--runtime", "fake", "--listen", "127.0.0.1:0", "--kubeconfig", "file"))
            self.assertEqual(path.read_text(), text)

    def test_the_running_cluster_comes_before_the_default_kubeconfig(self):
        other = self.other_cluster()
        for flags in ((), ("--kubeconfig", "elsewhere")):
            dev = self.home.dev(*flags)
            self.home.ok("apply", "-f", "-", given=config_map("a"))
            self.home.ok("run", "a", "--image", "a")
            self.home.ok("delete", "cm", "a")
            self.assertEqual(other.requests, [])
            self.home.ok("get", "cm", "--context", "other")
            self.home.ok("get", "cm", KUBECONFIG=".kube/config")
            self.assertEqual(len(other.requests), 2)
            dev.terminate()
            dev.wait()
            self.assertIn('using the context "other"', self.home.run("get", "cm").stderr)
            other.requests.clear()

    def test_several_running_clusters(self):
        first = self.home.dev("--kubeconfig", "first", "--data-dir", "data")
        self.home.ok("apply", "-f", "-", given=config_map("in-first"))
        second = self.home.dev("--kubeconfig", "second")
        self.assertIn("several clusters are running", self.home.error("delete", "cm", "in-first"))
        self.assertIn("choose one with --data-dir", self.home.error("image", "list"))
        self.home.ok("image", "list", KUBECONFIG="second")
        first.kill()
        first.wait()
        self.assertIn("not found", self.home.error("get", "cm", "in-first"))
        self.home.dev()
        self.home.ok("apply", "-f", "-", given=config_map("in-third"))
        self.home.ok("get", "cm", "in-third", "--kubeconfig", ".kube/skiff")
        self.assertIsNone(second.poll())
        self.assertEqual(len(list(self.home.path.glob(".kube/skiff.d/*"))), 2)

    def test_images_go_to_the_running_cluster(self):
        (self.home.path / "tmp").mkdir()
        self.home.environment["TMPDIR"] = str(self.home.path / "tmp")
        self.home.dev()
        self.assertEqual(self.home.run("image", "list").stderr, "")
        self.assertEqual(len(list(self.home.path.glob("tmp/skiff-*/images"))), 1)

    def test_the_namespace_of_the_context(self):
        self.home.dev()
        path = self.home.path / ".kube/skiff"
        config = yaml.safe_load(path.read_text())
        config["contexts"][0]["context"]["namespace"] = "kube-public"
        path.write_text(yaml.dump(config))
        self.home.ok("apply", "-f", "-", given=config_map("a"))
        self.home.ok("run", "a", "--image", "a")
        self.home.ok("get", "cm/a", "pod/a", "-n", "kube-public")
        self.home.ok("get", "cm/a", KUBECONFIG=f"missing:{path}")
        self.assertIn("not found", self.home.error("get", "cm/a", "-n", "default"))

    def test_one_connection_for_a_command(self):
        relay = self.home.relay(self.home.dev().url)
        via = ("--kubeconfig", ".kube/skiff", "--server", f"https://{relay.address}")
        many = "".join(config_map(f"m{i}") for i in range(5))
        for words in (("apply",), ("get",), ("wait", "--for=create"), ("delete",)):
            relay.connections = 0
            self.home.ok(*words, "-f", "-", *via, given=many)
            self.assertEqual(relay.connections, 1, words)

    def test_tls_server_name_and_impersonation(self):
        self.home.dev()
        self.home.ok("get", "ns", "--tls-server-name", "localhost")
        self.assertIn("cannot be reached", self.home.error("get", "ns", "--tls-server-name=a.test"))
        self.home.ok("get", "ns", "--tls-server-name=a.test", "--insecure-skip-tls-verify")
        self.assertIn('User "nobody" cannot', self.home.error("get", "ns", "--as", "nobody"))
        self.home.ok("get", "--as", "nobody", "--as-group", "system:masters", "ns")

    def plugin_kubeconfig(self, server, statuses, **cluster):
        """Writes the file `plugged`, whose plugin prints the next of `statuses` at each run."""
        version = "client.authentication.k8s.io/v1"
        self.home.write("credentials", "".join(
            json.dumps({"apiVersion": version, "kind": "ExecCredential", "status": status}) + "\n"
            for status in statuses))
        script = ("echo signing in >&2; test -s credentials || exit 3; "
                  "head -n 1 credentials; sed -i 1d credentials")
        self.home.write("plugged", json.dumps(kubeconfig(server, {"exec": {
            "apiVersion": version, "command": "sh", "args": ["-c", script],
            "interactiveMode": "Never"}}, **cluster)))
        return "--kubeconfig", "plugged"

    def test_an_exec_plugin_signs_in(self):
        url = self.home.dev().url
        admin = yaml.safe_load((self.home.path / ".kube/skiff").read_text())
        user, cluster = admin["users"][0]["user"], admin["clusters"][0]["cluster"]
        identity = {f"client{part.title()}Data":
                    base64.b64decode(user[f"client-{part}-data"]).decode()
                    for part in ("certificate", "key")}
        trust = {"certificate-authority-data": cluster["certificate-authority-data"]}
        via = self.plugin_kubeconfig(url, [identity, {"token": "expired"}, identity], **trust)
        # One run serves all requests of a command.
        result = self.home.run("apply", "-f", "-", *via, given=config_map("a") + config_map("b"))
        self.assertEqual((result.returncode, result.stdout, result.stderr),
                         (0, "configmap/a created\nconfigmap/b created\n", "signing in\n"))
        # The plugin runs again after the server has rejected its token.
        result = self.home.run("get", "cm", "a", "-o", "name", *via)
        self.assertEqual((result.returncode, result.stdout, result.stderr),
                         (0, "configmap/a\n", "signing in\n" * 2))
        self.assertRegex(self.home.error("get", "cm", *via), r"error: .*plugin.* 3")
        via = self.plugin_kubeconfig(url, [identity], **trust)
        self.assertIn("the dashboard cannot use", self.home.error("dashboard", *via))

    def test_proxies(self):
        other = self.other_cluster()
        proxy = self.home.http_server(lambda _: EMPTY_LIST)
        url = f"http://{proxy.address}"
        self.home.ok("get", "cm", http_proxy=url, HTTP_PROXY=url, ALL_PROXY=url)
        self.assertEqual((len(other.requests), proxy.requests), (1, []))
        self.assertEqual(other.requests[0][1]["Authorization"], "Bearer 0123")
        self.home.ok("get", "cm", "--server", "http://api.test/prefix", HTTP_PROXY=url)
        self.home.write("own", json.dumps(kubeconfig("http://api.test", **{"proxy-url": url})))
        self.home.ok("get", "cm", "--kubeconfig", "own")
        self.assertEqual([(path, headers["Authorization"]) for path, headers in proxy.requests], [
            ("http://api.test/prefix/api/v1/namespaces/default/configmaps", None),
            ("http://api.test/api/v1/namespaces/default/configmaps", None)])

    def test_a_server_that_is_not_kubernetes(self):
        web = self.home.http_server(lambda _: (200, {}, "<html>"))
        self.assertIn("not a JSON object", self.home.error("get", "pods", "-s", web.address))
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.assertIn("cannot be reached", self.home.error(
            "get", "pods", "-s", f"127.0.0.1:{silent.getsockname()[1]}", "--request-timeout=50ms"))


if __name__ == "__main__":
    unittest.main()
