"""Opening, closing, and objects."""
import gc
import os
import signal
import subprocess
import sys
import tempfile
import threading
import unittest
import warnings
import weakref

import skiff
from simulated import SOON, ClusterTest, config_map, job
from support import eventually


class OpenAndClose(unittest.TestCase):
    def test_a_cluster_is_a_context_manager(self):
        with skiff.Cluster(runtime="fake", listen="127.0.0.1:0") as cluster:
            self.assertTrue(cluster.url.startswith("https://127.0.0.1:"))
            self.assertIn(cluster.url, cluster.kubeconfig)
            self.assertEqual(cluster.list("nodes")[0]["metadata"]["name"], "node-0")
        with self.assertRaisesRegex(skiff.UnavailableError, "closed"):
            cluster.list("nodes")
        cluster.close()

    def test_options_are_refused_by_name(self):
        for options, words in (({"runtime": "docker"}, "option runtime"),
                               ({"nodes": 1001}, "option nodes: 1001"),
                               ({"nodes": 2 ** 40}, "option nodes"),
                               ({"nodes": -2 ** 70}, "option nodes"),
                               ({"cluster_cidr": "x"}, "option cluster_cidr"),
                               ({"service_cidr": "x"}, "option service_cidr"),
                               ({"service_node_port_range": "x"}, "option service_node_port_range"),
                               ({"cluster_domain": "_"}, "option cluster_domain"),
                               ({"disable": ["metrics", "traefik"]}, 'disable: "traefik" is not'),
                               ({"load_balancer_pool": "10.0.0.9-10.0.0.1"}, "not an IPv4 range"),
                               ({"load_balancer_pool": "127.0.0.0/30"}, "reserved range"),
                               ({"load_balancer_pool": "10.96.3.0/28"}, "overlaps 10.96.0.0/16"),
                               ({"ingress_trusted_proxies": "lb"}, 'proxies: "lb" is not'),
                               ({"registries": __file__}, "registries file"),
                               ({"listen": "nowhere"}, "nowhere")):
            with self.assertRaisesRegex(skiff.InvalidError, words):
                skiff.Cluster(**{"runtime": "fake", **options})

    def test_add_on_options_are_published_at_every_start(self):
        with tempfile.TemporaryDirectory() as directory:
            for options, published in (
                    ({"disable": ["metrics", "ingress"]}, '{"disable":"ingress,metrics"}'),
                    ({"load_balancer_pool": "192.0.2.8/30"},
                     '{"disable":"","loadBalancerPool":"192.0.2.8-192.0.2.11"}'),
                    ({"ingress_exclusive_hosts": True,
                      "ingress_trusted_proxies": ["192.0.2.1", "10.0.0.0/8"]},
                     '{"disable":"","ingressHosts":"exclusive",'
                     '"ingressTrustedProxies":"192.0.2.1/32,10.0.0.0/8"}'),
                    ({}, None)):
                with skiff.Cluster(directory, runtime="fake", nodes=0, **options) as cluster:
                    meta = cluster.get("servicecidrs", "kubernetes")["metadata"]
                    self.assertEqual(meta.get("annotations", {}).get("skiff.dev/add-ons"),
                                     published)

    def test_a_data_directory_keeps_objects(self):
        with tempfile.TemporaryDirectory() as directory:
            with skiff.Cluster(directory, runtime="fake", nodes=0) as cluster:
                cluster.apply(config_map("kept"))
                with self.assertRaisesRegex(skiff.ConflictError, "in use"):
                    skiff.Cluster(directory, runtime="fake", nodes=0)
            with skiff.Cluster(directory, runtime="fake", nodes=0) as cluster:
                cluster.get("cm", "kept")

    def test_a_user_reaches_what_they_may(self):
        with skiff.Cluster(runtime="fake", nodes=0) as cluster:
            admin = cluster.as_user("ann", ["system:masters"])
            made = admin.create(config_map("hers"))
            made["data"] = {"k": "v"}
            self.assertEqual(admin.update(made)["data"], {"k": "v"})
            with self.assertRaises(skiff.ConflictError):
                admin.update(made)
            with self.assertRaisesRegex(skiff.ForbiddenError, 'User "jane" cannot get resource'):
                cluster.as_user("jane", ["dev"]).get("cm", "hers")
        with self.assertRaisesRegex(skiff.UnavailableError, "closed"):
            admin.get("cm", "hers")

    def test_clusters_do_not_meet(self):
        options = {"runtime": "fake", "nodes": 0}
        with skiff.Cluster(**options) as a, skiff.Cluster(**options) as b:
            a.apply(config_map("mine"))
            with self.assertRaises(skiff.NotFoundError):
                b.get("cm", "mine")

    def test_an_unclosed_cluster_is_collected_and_its_threads_with_it(self):
        with skiff.Cluster(runtime="fake"):
            pass
        before = len(os.listdir("/proc/self/task"))
        cluster = skiff.Cluster(runtime="fake")
        watch = cluster.watch("pods")
        cycle = [cluster, watch]
        cycle.append(cycle)
        gone = weakref.ref(cluster)
        with self.assertWarns(ResourceWarning):
            del cluster, watch, cycle
            gc.collect()
        self.assertIsNone(gone())
        for thread in threading.enumerate():  # What is collected ends on threads of its own.
            if thread.daemon:
                thread.join(SOON)
        # The kernel wakes whoever joins a thread a moment before the thread is gone.
        eventually(lambda: len(os.listdir("/proc/self/task")) <= before, what="the threads to end")

    def test_a_program_that_never_closes_ends_nevertheless(self):
        for ending in ("", "import sys; sys.exit(0)", "raise KeyboardInterrupt"):
            with tempfile.TemporaryDirectory() as scratch:
                program = ("import skiff, threading\n"
                           "c = skiff.Cluster(runtime='fake')\n"
                           "w = c.watch('pods')\n"
                           "threading.Thread(target=w.next, daemon=True).start()\n" + ending)
                ended = subprocess.run([sys.executable, "-B", "-c", program], timeout=SOON,
                                       env={**os.environ, "TMPDIR": scratch},
                                       capture_output=True, text=True)
                self.assertNotIn("Fatal", ended.stderr)
                self.assertGreaterEqual(ended.returncode if "Key" not in ending else 0, 0)
                self.assertEqual(os.listdir(scratch), [])

    def test_its_threads_take_no_signals(self):
        with tempfile.TemporaryDirectory() as directory:
            with skiff.Cluster(directory, runtime="fake", nodes=0):
                before = signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR2])
                try:
                    os.kill(os.getpid(), signal.SIGUSR2)  # Ends the process if a thread takes it.
                    self.assertIsNotNone(signal.sigtimedwait([signal.SIGUSR2], SOON))
                finally:
                    signal.pthread_sigmask(signal.SIG_SETMASK, before)

    def test_what_is_opened_again_with_one_seed_is_new_all_the_same(self):
        uids = set()
        with tempfile.TemporaryDirectory() as directory:
            for name in "abc":
                with skiff.Cluster(directory, runtime="fake", clock="virtual", seed=5) as cluster:
                    uids.add(cluster.create(config_map(name))["metadata"]["uid"])
        self.assertEqual(len(uids), 3)

    def test_a_forked_child_leaves_the_cluster_alone(self):
        with skiff.Cluster(runtime="fake") as cluster:
            child = os.fork()
            if child == 0:
                try:
                    cluster.get("node", "node-0")
                except RuntimeError:
                    cluster.close()
                    os._exit(7)
                os._exit(1)
            self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), 7)
            cluster.get("node", "node-0")

    def test_the_host_is_checked(self):
        checks = skiff.check_host()
        self.assertTrue(checks)
        for check in checks:
            self.assertEqual(set(check) - {"optional"}, {"name", "ok", "detail", "remedy"})


class Objects(ClusterTest):
    def test_manifests_are_text_objects_or_lists(self):
        outcomes = self.cluster.apply("""
apiVersion: v1
kind: ConfigMap
metadata: {name: a}
---
{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "b"}, "data": {}}
""")
        self.assertEqual([(o["name"], o["outcome"]) for o in outcomes],
                         [("a", "created"), ("b", "created")])
        outcomes = self.cluster.apply([config_map("a", k="\U0001f600"), config_map("b")])
        self.assertEqual([o["outcome"] for o in outcomes], ["configured", "unchanged"])
        self.assertEqual(self.cluster.get("cm", "a")["data"], {"k": "\U0001f600"})
        self.assertEqual(self.cluster.apply(config_map(n) for n in "cd")[1]["name"], "d")
        made = self.cluster.create(b'{"apiVersion":"v1","kind":"Secret",'
                                   b'"metadata":{"generateName":"s-"}}')
        self.assertEqual(made["metadata"]["name"][:2], "s-")

    def test_lists_are_chosen_by_selectors(self):
        self.cluster.apply([config_map("a"), config_map("b")])
        names = [o["metadata"]["name"] for o in self.cluster.list("cm", "default",
                                                                  fields="metadata.name=b")]
        self.assertEqual(names, ["b"])
        self.assertEqual(self.cluster.list("cm", labels="app=x"), [])
        with self.assertRaisesRegex(skiff.InvalidError, "a in"):
            self.cluster.list("cm", labels="a in")

    def test_deleting_may_be_repeated(self):
        self.cluster.apply(config_map("a"))
        for _ in range(3):
            self.cluster.delete("cm", "a")
        self.cluster.wait("cm", "a", "delete", timeout=SOON)
        self.cluster.delete("cm", "never-was", grace=0)
        self.cluster.delete("cm", "never-was", grace=float("inf"))

    def test_exceptions_are_the_codes_of_c(self):
        cases = (
            (skiff.InvalidError, "line 2", lambda c: c.apply("a: b\n  c: [")),
            (skiff.InvalidError, "metadata.name", lambda c: c.apply(config_map("X_Y"))),
            (skiff.NotFoundError, "widgets", lambda c: c.get("widgets", "x")),
            (skiff.NotFoundError, "nowhere", lambda c: c.create(config_map("x"), "nowhere")),
            (skiff.AlreadyExistsError, "default",
             lambda c: c.create({"apiVersion": "v1", "kind": "Namespace",
                                 "metadata": {"name": "default"}})),
            (skiff.TimeoutError, "node-0",
             lambda c: c.wait("node", "node-0", "condition=Never", timeout=0)),
            (TimeoutError, "node-0",
             lambda c: c.wait("node", "node-0", "condition=Never", timeout=0.05)),
            (skiff.NotFoundError, "absent", lambda c: c.load_image("/absent")),
        )
        for kind, words, call in cases:
            with self.assertRaisesRegex(kind, words) as raised:
                call(self.cluster)
            self.assertIsInstance(raised.exception, skiff.SkiffError)
            self.assertEqual(raised.exception.status["kind"], "Status")
        with self.assertRaises(skiff.NotFoundError) as raised:
            self.cluster.get("cm", "x")
        self.assertEqual(raised.exception.reason, "NotFound")

    def test_wrong_arguments_raise_and_hurt_nothing(self):
        cluster = self.cluster
        for call in (lambda: cluster.get(5, "x"), lambda: cluster.get("cm", ["x"]),
                     lambda: cluster.apply(5), lambda: cluster.apply({"a": float("nan")}),
                     lambda: cluster.list("cm", labels={"a": "b"}),
                     lambda: cluster.create({"a": object()}), lambda: cluster.logs("x", offset="y"),
                     lambda: cluster.wait("cm", "x", "delete", timeout="soon"),
                     lambda: skiff.Cluster(nodes="many")):
            self.assertRaises((TypeError, ValueError), call)
        for call in (lambda: cluster.get("cm", "a\0b"), lambda: cluster.apply("a\0b"),
                     lambda: cluster.get(None, "x"), lambda: cluster.get("cm", None),
                     lambda: cluster.apply(None), lambda: cluster.get("cm", "\udc80"),
                     lambda: cluster.apply({}), lambda: cluster.apply([{}]),
                     lambda: cluster.apply([[]]), lambda: cluster.create([]),
                     lambda: cluster.logs("x", offset=-1)):
            self.assertRaises(skiff.InvalidError, call)
        with self.assertRaises(ValueError):
            cluster.wait("cm", "x", "delete", timeout=float("nan"))
        self.assertEqual(cluster.apply([]), [])
        self.assertEqual(cluster.list("cm"), cluster.list("cm"))


class Threads(ClusterTest):
    def test_threads_call_in_parallel(self):
        """One thread waits in the cluster while others call: the interpreter is not locked."""
        failures = []

        def work(number):
            try:
                for i in range(20):
                    self.cluster.apply(config_map(f"t{number}", k=str(i)))
                    self.assertEqual(self.cluster.get("cm", f"t{number}")["data"]["k"], str(i))
            except BaseException as failure:
                failures.append(failure)

        def wait():
            try:
                self.cluster.wait("cm", "last", "create", timeout=SOON)
            except BaseException as failure:
                failures.append(failure)

        waiter = threading.Thread(target=wait)
        workers = [threading.Thread(target=work, args=(i,)) for i in range(8)]
        for thread in [waiter, *workers]:
            thread.start()
        for thread in workers:
            thread.join()
        self.assertTrue(waiter.is_alive())
        self.cluster.apply(config_map("last"))
        waiter.join(SOON)
        self.assertFalse(waiter.is_alive())
        self.assertEqual(failures, [])

    def test_closing_ends_what_other_threads_do(self):
        ends = []

        def until_closed(call):
            try:
                while True:
                    call()
            except Exception as end:
                ends.append(end)

        self.cluster.create(job("endless", run_seconds=None))
        watch = self.cluster.watch("pods")
        calls = (lambda: self.cluster.wait("cm", "x", "create"),
                 lambda: self.cluster.wait_job("endless"),
                 lambda: list(self.cluster.wait_jobs(["endless"])),
                 lambda: self.cluster.apply(config_map("a")),
                 lambda: self.cluster.list("cm"),
                 watch.next)
        threads = [threading.Thread(target=until_closed, args=(call,)) for call in calls]
        for thread in threads:
            thread.start()
        self.cluster.wait("cm", "a", "create", timeout=SOON)
        self.cluster.close()
        for thread in threads:
            thread.join(SOON)
            self.assertFalse(thread.is_alive())
        self.assertEqual([type(end) for end in ends], [skiff.UnavailableError] * len(calls))


class Errors(unittest.TestCase):
    def test_the_stub_names_every_exception(self):
        import skiff.errors
        with open(skiff.errors.__file__ + "i") as stub:
            text = stub.read()
        for kind in skiff.errors.BY_CODE.values():
            self.assertIn(f"class {kind.__name__}(SkiffError", text)
            self.assertIs(getattr(skiff, kind.__name__), kind)
        self.assertEqual(text.count("class "), len(skiff.errors.__all__))


if __name__ == "__main__":
    warnings.simplefilter("error", ResourceWarning)
    unittest.main()
