"""Which back end gets a request: hosts, paths, classes, annotations, certificates and ports."""

import json
import os
import socket
import ssl

from ingress import backends
from ingress.ingress_case import (
    CLASSES,
    INGRESSES,
    SECRETS,
    SLICES,
    IngressCase,
    backend,
    connect,
    described,
    fetch,
    ingress,
    make_certificate,
    request,
    rule,
    served_by,
    tls_secret,
)
from support import eventually
from support.lan import main


class Routing(IngressCase):
    def check(self, cases):
        for (host, path), wanted in cases.items():
            with self.subTest(host=host, path=path):
                self.assertEqual(served_by(host, path), wanted)

    def proxy_threads(self):
        tasks = f"/proc/{self.cluster.process.pid}/task"
        names = []
        for task in os.listdir(tasks):
            with open(f"{tasks}/{task}/comm") as name:
                names.append(name.read().strip())
        return names.count("skiff-ingress")

    def test_0_nothing_starts_before_use_and_a_taken_port_is_retried(self):
        self.call("POST", INGRESSES, ingress("other", rule("x.test", ("/", "a")),
                                             ingressClassName="other"))
        self.assertEqual(self.proxy_threads(), 0)
        with socket.create_server(("0.0.0.0", 80)):
            self.call("POST", INGRESSES, ingress("first", rule("first.test", ("/", "a"))))
            self.await_event("PortUnavailable", "0.0.0.0:80", f"(pid {os.getpid()})")
        eventually(lambda: served_by("first.test"), "a")
        self.assertGreater(self.proxy_threads(), 0)
        self.assertEqual(served_by("x.test"), 404)
        self.assertEqual(served_by("first.test", tls=True), ConnectionRefusedError)
        self.call("DELETE", f"{INGRESSES}/first")
        eventually(lambda: served_by("first.test"), ConnectionRefusedError)
        self.call("POST", INGRESSES, ingress("stays", rule("stays.test", ("/", "a"))))
        eventually(lambda: served_by("stays.test"), "a")

    def test_hosts_and_paths(self):
        self.apply("paths", rule("p.test", ("/admin/", "a"), ("/admin/deep", "b"), ("/x", "a"),
                                 ("/x", "b", "Exact"), ("/café", "b", "ImplementationSpecific")),
                   rule("*.w.test", ("/", "a")), rule("one.w.test", ("/", "b")))
        self.check({
            ("p.test", "/admin"): "a", ("p.test", "/admin/"): "a", ("p.test", "/admin?q=/"): "a",
            ("p.test", "/administrator"): 404, ("p.test", "/Admin"): 404,
            ("p.test", "/admin/deep/er"): "b", ("p.test", "/admin/deeper"): "a",
            ("p.test", "/x"): "b", ("p.test", "/x/"): "a", ("p.test", "/caf%C3%A9"): "b",
            ("P.Test.:80", "/x"): "b", ("p.test", "//%61dmin"): "a", ("p.test", "/x/../admin"): "a",
            ("p.test", "/../x"): 400, ("p.test", "/%zz"): 400, ("p.test", "/%00"): 400,
            ("any.w.test", "/"): "a", ("one.w.test", "/"): "b", ("w.test", "/"): 404,
            ("two.labels.w.test", "/"): 404, ("other.test", "http://p.test/x"): "b"})
        self.assertEqual(described("p.test", "/x/a%2Fb//c?d=%20")["path"], "/x/a%2Fb//c?d=%20")
        self.assertEqual(described("p.test", "/x/%2e%2e/admin/a%20b?c")["path"], "/admin/a%20b?c")

    def test_default_back_ends_and_conflicts(self):
        self.apply("d1", rule("d.test", ("/a", "a")), defaultBackend=backend("b"))
        self.apply("d2", rule("d.test", ("/a/", "b")), rule("", ("/any", "a")))
        self.check({("d.test", "/a"): "a", ("d.test", "/else"): "b", ("n.test", "/any"): "a",
                    ("n.test", "/"): "b"})
        self.await_event("RuleConflict", "/a", "default/d1")
        self.call("POST", INGRESSES, ingress("d3", defaultBackend=backend("a")))
        self.addCleanup(lambda: eventually(lambda: served_by("n.test") != "a"))
        self.addCleanup(self.call, "DELETE", f"{INGRESSES}/d3")
        eventually(lambda: served_by("n.test"), "a")
        self.assertEqual(served_by("d.test", "/else"), "b")

    def test_endpoints(self):
        self.apply("late", rule("late.test", ("/", "late")))
        self.assertEqual(served_by("late.test"), 503)
        self.await_event("BackendNotFound", "default/late")
        self.service("late", self.a.port, self.b.port, 9)  # Nothing listens on port 9.
        eventually(lambda: {served_by("late.test", "/", "POST", b"x") for _ in range(6)},
                   {"a", "b"})
        for _ in range(6):
            self.assertEqual(described("late.test", "/", "POST", b"body")["size"], 4)

        def set_state(index, **conditions):
            self.call("PATCH", f"{SLICES}/late-{index}", {"endpoints": [
                {"addresses": [backends.ADDRESS], "conditions": conditions}]})

        set_state(0, ready=False, serving=True, terminating=True)
        eventually(lambda: {served_by("late.test") for _ in range(6)}, {"b"})
        set_state(1, ready=False)
        eventually(lambda: served_by("late.test"), 502)
        set_state(2, ready=False)
        eventually(lambda: served_by("late.test"), "a")

    def test_an_endpoint_that_is_the_proxy_itself(self):
        self.service("loop", 80)
        self.apply("loop", rule("loop.test", ("/", "loop")))
        eventually(lambda: served_by("loop.test") != 503)
        self.assertEqual(served_by("loop.test"), 508)

    def test_rewrite_and_regular_expressions(self):
        specific = "ImplementationSpecific"
        self.apply("rewrite", rule("r.test", ("/app(/|$)(.*)", "a", specific), ("/plain", "a"),
                                   ("/files(.*)x(.*)", "a", specific), ("/(?!no)", "a", specific)),
                   annotations={"rewrite-target": "/to/$2"}, ingressClassName="nginx")
        self.apply("regex", rule("r.test", ("/v[0-9]+/", "b", specific)),
                   annotations={"use-regex": "true"})
        for path, wanted in {"/app": "/to/", "/APP/x/y?q=1": "/to/x/y?q=1", "/plain/x": "/to/",
                             "/app/a%0d%0aX:%20y%3f": "/to/a%0D%0AX:%20y%3F",
                             "/v12/z": "/v12/z"}.items():
            self.assertEqual(described("r.test", path)["path"], wanted)
        self.check({("r.test", "/apple"): 404, ("r.test", "/plainer"): 404, ("r.test", "/v/"): 404,
                    ("r.test", "/filesx../secret"): 400})
        self.await_event("InvalidPath", "/(?!no)")

    def test_limits_and_time_outs(self):
        self.apply("nginx", rule("n1.test", ("/", "a")), ingressClassName="nginx")
        self.apply("small", rule("n2.test", ("/", "a")), annotations={
            "proxy-body-size": "1k", "proxy-read-timeout": "1", "proxy-send-timeout": "soon",
            "mirror-host": "m.test"})
        self.assertEqual(served_by("n1.test", "/", "POST", bytes(1 << 20)), "a")
        self.assertEqual(served_by("n1.test", "/", "POST", bytes((1 << 20) + 1)), 413)
        self.assertEqual(served_by("n2.test", "/", "POST", iter([bytes(1000)] * 2)), 413)
        self.assertEqual(served_by("n2.test", "/wait"), 504)
        self.await_event("AnnotationIgnored", "mirror-host", "not supported")
        self.await_event("AnnotationIgnored", "proxy-send-timeout", "value")

    def test_access_restrictions_are_applied_or_close_the_route(self):
        self.apply("open", rule("s.test", ("/", "a")))
        closing = {"auth-url": "http://$http_x/", "auth-type": "digest", "auth-tls-secret": "ca",
                   "auth-secret": "alone", "limit-rps": "many",
                   "whitelist-source-range": "10.0.0.0/33", "server-snippet": "deny all;",
                   "configuration-snippet": "add_header A b; deny all;",
                   "traefik.ingress.kubernetes.io/router.middlewares": "login",
                   "k8s.apisix.apache.org/allowlist-source-range": "10.0.0.1",
                   "nginx.org/policies": "login"}
        for index, (key, value) in enumerate(closing.items()):
            self.apply(f"closed{index}", rule("s.test", (f"/c{index}", "b")),
                       annotations={key: value})
            self.assertEqual(served_by("s.test", f"/c{index}/x"), 503, key)
            self.await_event("RouteClosed", key)
        self.apply("plain", rule("s.test", ("/secret/.*", "b", "ImplementationSpecific"),
                                 ("/pre", "b")), annotations={"whitelist-source-range": "10.9.9.9"})
        self.check({("s.test", "/secret/x"): 403, ("s.test", "/pre;x/y"): 403})
        self.apply("ranges", rule("s.test", ("/inside", "b"), ("/bad(?=x)", "b")), annotations={
            "whitelist-source-range": "127.0.1.9/24, ::1/128", "denylist-source-range": "127.0.1.3",
            "use-regex": "true", "configuration-snippet": 'more_set_headers "A: b; c";'})
        for source, wanted in {"127.0.1.2": "b", "127.0.1.3": 403, "127.0.2.2": 403}.items():
            self.assertEqual(served_by("s.test", "/inside", source=source,
                                       headers={"X-Forwarded-For": "127.0.1.2"}), wanted)
        self.check({("s.test", "/"): "a", ("s.test", "/%69nside"): 403, ("s.test", "/badx"): 503,
                    ("s.test", "/x%2F..%2Fc0"): 503})
        self.call("POST", INGRESSES, ingress("canary", rule("s.test", ("/new", "b")),
                                             annotations={"canary": "true"}))
        self.addCleanup(self.call, "DELETE", f"{INGRESSES}/canary")
        self.await_event("CanaryIgnored")
        self.assertEqual(served_by("s.test", "/new"), "a")

    def test_certificates_and_redirects(self):
        one, wild = self.certificate("one", "one.test"), self.certificate("wild", "*.tls.test")
        hosts = {"one.test": "one", "*.tls.test": "wild", "broken.test": "broken"}
        self.apply("tls", *(rule(host, ("/", "a")) for host in (*hosts, "plain.test")),
                   ingressClassName="nginx",
                   tls=[{"hosts": [host], "secretName": name} for host, name in hosts.items()])
        eventually(lambda: served_by("one.test", trust=one), "a")
        self.assertEqual(served_by("x.tls.test", trust=wild), "a")
        self.assertEqual(served_by("x.tls.test", trust=one), ssl.SSLCertVerificationError)
        self.assertEqual(served_by("plain.test"), "a")
        self.assertEqual(fetch("one.test:80", "/p?q").headers["Location"], "https://one.test/p?q")
        self.assertEqual(served_by("one.test", "/.well-known/acme-challenge/x"), "a")
        self.apply("forced", rule("forced.test", ("/", "a")),
                   annotations={"force-ssl-redirect": "true"})
        self.assertEqual((served_by("forced.test"), served_by("forced.test", tls=True)), (308, "a"))
        self.assertEqual(served_by("forced.test", "/.well-known/acme-challenge/../../x"), 308)

        self.await_event("InvalidCertificate", "default/broken", "does not exist")
        self.assertEqual(served_by("broken.test", tls=True), "a")
        files = make_certificate(self.cluster.directory, "broken", "broken.test")
        self.call("POST", SECRETS, tls_secret("broken", (files[0], one.with_suffix(".key"))))
        self.await_event("InvalidCertificate", "default/broken", "key")
        with connect("one.test", one) as kept:
            self.call("PATCH", f"{SECRETS}/broken", tls_secret("broken", files))
            eventually(lambda: served_by("broken.test", trust=files[0]), "a")
            renewed = make_certificate(self.cluster.directory, "renewed", "one.test")
            self.call("PATCH", f"{SECRETS}/one", tls_secret("one", renewed))
            eventually(lambda: served_by("one.test", trust=renewed[0]), "a")
            headers = dict(json.loads(request(kept, "one.test").body)["headers"])
        self.assertEqual(headers["x-forwarded-proto"], "https")
        self.assertEqual(headers["x-forwarded-port"], "443")

    def test_classes(self):
        self.apply("named", rule("named.test", ("/", "a")),
                   annotations={"kubernetes.io/ingress.class": "nginx"})
        self.call("POST", CLASSES, {"metadata": {"name": "nginx"},
                                    "spec": {"controller": "k8s.io/ingress-nginx"}})
        eventually(lambda: served_by("named.test"), 404)
        self.call("DELETE", f"{CLASSES}/nginx")
        eventually(lambda: served_by("named.test"), "a")

    def test_ports_can_be_changed(self):
        self.apply("moved", rule("moved.test", ("/", "a")),
                   rule("secure.test", ("/", "a")), tls=[{"hosts": ["secure.test"]}],
                   annotations={"ssl-redirect": "true"})

        def set_ports(http, https):
            self.call("PATCH", f"{CLASSES}/skiff", {"metadata": {"annotations": {
                "skiff.dev/http-port": http, "skiff.dev/https-port": https}}})

        with connect() as kept:
            request(kept, "moved.test")
            set_ports("8080", "8443")
            eventually(lambda: served_by("secure.test", tls=True, port=8443), "a")
            self.assertEqual(fetch("secure.test", port=8080).headers["Location"],
                             "https://secure.test:8443/")
            self.assertEqual(served_by("moved.test"), ConnectionRefusedError)
            self.assertEqual(request(kept, "moved.test").status, 200)
        set_ports("eighty", None)
        self.await_event("PortUnavailable", "skiff.dev/http-port", "a port number")
        set_ports(None, None)
        eventually(lambda: served_by("moved.test"), "a")


if __name__ == "__main__":
    main()
