"""Command lines as users of kubectl type them."""

import json
import unittest

import yaml
from support.home import SOON, Home, config_map

BOATS = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: boats.example.test}
spec:
  group: example.test
  scope: Namespaced
  names: {plural: boats, kind: Boat, shortNames: [bt], categories: [fleet]}
  versions:
  - name: v1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
---
"""
BOAT = "{apiVersion: example.test/v1, kind: Boat, metadata: {name: dinghy}, spec: %s}"


class Commands(unittest.TestCase):
    """The tests share a cluster; each has a namespace."""

    @classmethod
    def setUpClass(cls):
        cls.home = cls.enterClassContext(Home())
        cls.home.dev()

    def setUp(self):
        self.namespace = self.id().split(".")[-1].replace("_", "-")[:40].strip("-")
        self.home.ok("apply", "-f", "-", given=json.dumps(
            {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": self.namespace}}))

    def ok(self, *words, **more):
        return self.home.ok("-n", self.namespace, *words, **more)

    def error(self, *words, **more):
        return self.home.error("-n", self.namespace, *words, **more)

    def apply(self, *manifests):
        return self.ok("apply", "-f", "-", given="\n".join(manifests))

    def test_directories(self):
        for name in ("b.yml", "a.json", "sub/c.yaml", "notes.txt"):
            self.home.write(f"dir/{name}", config_map(name.split("/")[-1][0]))
        self.assertEqual(self.ok("apply", "-f", "dir"),
                         "configmap/a created\nconfigmap/b created\n")
        self.assertIn("configmap/c created", self.ok("apply", "-Rf", "dir"))
        self.assertEqual(self.ok("delete", "-f=dir/a.json,dir/sub"),
                         "configmap/a deleted\nconfigmap/c deleted\n")
        self.home.write("other/readme.md", "")
        self.assertIn("has no file that ends in", self.error("apply", "-f", "other"))
        self.assertIn("no objects in", self.error("apply", "-f", "-", given="# nothing"))
        self.assertIn("Is a directory", self.home.error("convert", "dir"))

    def test_urls(self):
        server = self.home.http_server(lambda path: {
            "/latest": (302, {"Location": "/v1"}, ""),
            "/v1": (200, {}, config_map("a"))}.get(path, (404, {}, "")))
        self.assertIn("a created", self.ok("apply", "-f", f"http://{server.address}/latest"))
        self.assertIn("answered 404", self.error("apply", "-f", f"http://{server.address}/no"))

    def test_utf16(self):
        self.home.write("wide.yaml", "apiVersion: v1\r\nkind: ConfigMap\r\nmetadata: {name: a}\r\n"
                        "data:\r\n  a: |\r\n    é".encode("utf-16"))
        self.ok("apply", "-f", "wide.yaml")
        for text in (self.ok("get", "cm/a", "-o=json"),
                     self.home.ok("convert", "-ojson", "wide.yaml")):
            self.assertEqual(json.loads(text)["data"], {"a": "é\n"})

    def test_what_get_prints_can_be_applied(self):
        self.apply(config_map("a", labels={"x": "1"}), config_map("b", labels={"x": "1"}))
        for words in (("cm", "-l=x=1", "-oyaml"), ("cm", "a", "b", "-oyaml"),
                      ("cm", "-lx=1", "-ojson"), ("cm/a", "cm/b", "-ojson")):
            printed = self.ok("get", *words)
            self.ok("delete", "-f", "-", given=printed)
            self.assertEqual(self.apply(printed), "configmap/a created\nconfigmap/b created\n")
        self.assertEqual(yaml.safe_load(self.ok("get", "cm", "a", "b", "-oyaml"))["kind"], "List")

    def test_apply_goes_on_after_an_error(self):
        errors = self.error("apply", "-f", "-", given="\n".join([
            config_map("Bad"), config_map("a", namespace="default"), config_map(7),
            config_map("b")]))
        self.assertEqual(errors.count("error: standard input: "), 2, errors)
        self.assertIn("does not match --namespace", errors)
        self.ok("delete", "cm", "a", "-n", "default")
        self.ok("get", "cm", "b")

    def test_custom_resources(self):
        self.assertIn("boat.example.test/dinghy created", self.apply(BOATS, BOAT % "{a: 1, b: 2}"))
        self.assertIn("unchanged", self.apply(BOAT % "{a: 1, b: 2}"))
        self.assertIn("configured", self.apply(BOAT % "{a: [{k: 1}, {k: 2, v: z}]}"))
        for name in ("boats", "Boat", "bt", "boats.example.test", "boat.v1.example.test", "fleet"):
            self.assertEqual(self.ok("get", name, "-o", "name"), "boat.example.test/dinghy\n")
        self.assertEqual(json.loads(self.ok("get", "bt/dinghy", "-ojson"))["spec"],
                         {"a": [{"k": 1}, {"k": 2, "v": "z"}]})
        self.ok("wait", "bt/dinghy", '--for=jsonpath={.spec.a[?(@.k=="2")].v}=z', "--timeout=0")
        self.assertIn("deleted", self.ok("delete", "boat", "dinghy"))
        self.assertIn('resource type "ships"', self.error("get", "ships"))

    def test_tables(self):
        self.apply(config_map("a", labels={"table": "1"}), config_map("b"))
        self.ok("run", "p", "--image", "a")
        rows = [line.split() for line in
                self.ok("get", "cm", "-A", "-l", "table", "--show-labels").splitlines()]
        self.assertEqual(rows[0], ["NAMESPACE", "NAME", "DATA", "AGE", "LABELS"])
        self.assertEqual([rows[1][i] for i in (0, 1, 4)], [self.namespace, "a", "table=1"])
        self.assertNotIn("NAMESPACE", self.ok("get", "nodes", "-A"))
        self.assertEqual(self.ok("get", "cm", "a", "b").count("NAME"), 1)
        self.assertIn("\npod/p ", self.ok("get", "pods,cm"))
        self.assertIn("pod/p", self.ok("get", "all", "-oname"))
        self.assertEqual(self.ok("get", "cm", "--field-selector=metadata.name=b", "-oname"),
                         "configmap/b\n")
        self.assertEqual(self.ok("get", "cm", "none", "--ignore-not-found"), "")
        self.assertIn("default", self.home.ok("get", "ns", "--namespace=", "default"))

    def test_watch_keeps_the_selector(self):
        self.apply(config_map("a"), config_map("b", labels={"x": "1"}))
        watch = self.home.start("get", "cm", "-n", self.namespace, "-w", "-lx", "-oname")
        self.assertEqual(watch.stdout.readline(), "configmap/b\n")
        self.assertEqual(json.loads(watch.stdout.readline())["object"]["metadata"]["name"], "b")
        watch.terminate()

    def test_delete(self):
        self.apply(config_map("a", labels={"x": "1"}), config_map("b"),
                   config_map("held", finalizers=["example.test/hold"]))
        self.assertEqual(self.ok("delete", "cm", "-l", "x", "--wait"), "configmap/a deleted\n")
        self.assertIn('"a" not found', self.error("delete", "cm", "a", "b"))
        self.assertEqual(self.ok("delete", "cm", "b", "--ignore-not-found"), "")
        self.assertIn("timed out", self.error("delete", "cm", "held", "--timeout=100ms"))
        self.ok("delete", "cm", "held", "--timeout=1h", "--wait=false")
        self.ok("run", "p", "--image", "a")
        self.assertEqual(self.ok("delete", "pods", "--all", "--force"), "pod/p deleted\n")
        self.assertIn("not found", self.error("get", "pod", "p"))

    def test_wait(self):
        self.apply(config_map("a"))
        waits = [self.home.start("wait", "-n", self.namespace, "cm", "a", "b", "--for=create",
                                 f"--timeout={timeout}") for timeout in ("1m", "0.1h", "-1s", "60")]
        for wait in waits:
            self.assertEqual(wait.stdout.readline(), "configmaps/a condition met\n")
        # Longer than the second for which a reader that ignores units would wait.
        self.assertIn("timed out", self.error("wait", "cm/a", "--for=delete", "--timeout=1200ms"))
        self.apply(config_map("b"))
        self.assertEqual([wait.wait(SOON) for wait in waits], [0] * 4)
        self.ok("run", "p", "--image", "a")
        self.assertEqual(self.ok("wait", "pods", "-l", "run=p", "--for=condition=ready"),
                         "pods/p condition met\n")
        self.assertIn("no matching", self.error("wait", "pods", "-l", "no", "--for=condition=a"))
        self.assertIn("not found", self.error("wait", "pod/none", "--for=condition=a"))
        self.ok("wait", "pod/none", "--for=delete")

    def test_run_and_logs(self):
        words = ["sh", "-c", "[ -f a,b ]", "", "-n=1", "--", "get"]
        self.ok("run", "p", "--image=a", "--command", "--", *words)
        pod = json.loads(self.ok("get", "pod", "p", "-o", "json"))
        self.assertEqual(pod["spec"]["containers"][0]["command"], words)
        self.ok("wait", "pod/p", "--for=condition=Ready")
        self.ok("logs", "p", "p", "--tail=-1", "--since=5m", "--timestamps")
        self.assertIn("other", self.error("logs", "p", "other"))
        self.apply(config_map("a"))
        self.assertIn("selects no pods", self.error("logs", "cm/a"))

    def test_what_is_not_understood_is_refused(self):
        self.apply(config_map("a"))
        self.home.write("a.json", config_map("a"))
        for words, message in {
                ("delete", "cm"): "name which",
                ("delete", "cm", "-l="): "name which",
                ("delete", "cm", "--all=false"): "name which",
                ("delete", "cm/"): "not the name",
                ("delete", "cm", ""): "not the name",
                ("delete", "cm", ".."): "not the name",
                ("delete", "cm", "cm/a"): "not the name",
                ("delete", "cm/a", "b"): "KIND/NAME",
                ("delete", "cm", "a", "-A"): "across all namespaces",
                ("delete", "cm", "a", "-l", "x"): "cannot be combined",
                ("delete", "cm", "b", "-f", "a.json"): "in one way",
                ("delete", "cm", "a", "--dry-run=client"): "--dry-run",
                ("apply", "-f", "a.json", "--server-side"): "--server-side",
                ("get", "cm", "-o", "jsonpath={.a}"): "supported are",
                ("get", "cm,pods", "-w"): "one kind",
                ("wait", "cm/a", "--for=delete", "--timeout=5 minutes"): "not a duration",
                ("wait", "cm/a", "--for=jsonpath={.a[*]}=1"): "jsonpath",
                ("run", "--image=a"): "name is required",
                ("explain", "cm"): 'unknown command "explain" for "skiff"'}.items():
            self.assertIn(message, self.error(*words), words)
        self.ok("get", "cm", "a")

    def test_help_and_version(self):
        self.assertEqual(self.home.ok("--version"), self.home.ok("version"))
        self.assertEqual(self.home.ok("help"), self.home.ok("--help"))
        self.assertEqual(self.home.ok("help", "image", "load"), self.home.ok("image", "load", "-h"))
        self.assertIn("Subcommands", self.home.error())
        self.assertIn("127.0.0.1:6443", self.home.ok("help", "dev"))
        self.assertRegex(self.home.ok("wait", "--help"), r"--timeout \S+(=30s| \[30s\])")
        self.assertIn('unknown command "lod" for "skiff image"', self.home.error("image", "lod"))


if __name__ == "__main__":
    unittest.main()
