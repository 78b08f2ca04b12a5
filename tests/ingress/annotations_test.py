"""The annotations of ingress-nginx, and a load balancer in front of the proxy."""

import concurrent.futures
import contextlib
import hashlib
import os
import resource

from ingress import backends
from ingress.ingress_case import (
    INGRESSES,
    SLICES,
    IngressCase,
    connect,
    described,
    fetch,
    ingress,
    rule,
    served_by,
)
from ingress.protocols_test import Http2Client
from support import eventually
from support.lan import main

BALANCER = "127.0.9.1"


def fields(*words, **options):
    return dict(described(*words, **options)["headers"])


def redirect(*words, **options):
    reply = fetch(*words, **options)
    return reply.status, reply.headers["Location"]


class Annotations(IngressCase):
    FLAGS = ("--ingress-trusted-proxies", "127.0.9.0/24,192.0.2.1")

    def site(self, name, annotations, service="a", **spec):
        self.apply(name, rule(f"{name}.test", ("/", service)), annotations=annotations, **spec)
        return f"{name}.test"

    def test_a_rewrite_target_that_equals_the_path_rewrites_nothing(self):
        self.apply("same", rule("same.test", ("/", "a", "ImplementationSpecific"), ("/app", "a")),
                   annotations={"rewrite-target": "/"})
        self.assertEqual(described("same.test", "/static/app.js?v")["path"], "/static/app.js?v")
        self.assertEqual(described("same.test", "/app/x")["path"], "/")

    def test_the_class_nginx_gives_a_streamed_body_a_length(self):
        host = self.site("buffered", {"proxy-body-size": "8m"}, ingressClassName="nginx")
        for blocks in 0, 1, 80:  # The last is too large for memory.
            body = backends.BLOCK * blocks
            seen = described(host, "/", "POST", iter([backends.BLOCK] * blocks))
            self.assertEqual((dict(seen["headers"])["content-length"], seen["sha256"]),
                             (str(len(body)), hashlib.sha256(body).hexdigest()))
        self.assertEqual(served_by(host, "/", "POST", iter([backends.BLOCK] * 129)), 413)
        streamed = self.site("streamed", {"proxy-request-buffering": "off"},
                             ingressClassName="nginx")
        seen = fields(streamed, "/", "POST", iter([b"x"]))
        self.assertEqual(seen["transfer-encoding"], "chunked")

    def test_a_trusted_proxy_names_the_client(self):
        host = self.site("front", {"force-ssl-redirect": "true",
                                   "denylist-source-range": "203.0.113.9, 2001:db8::/32"})

        def ask(probe, client, source=BALANCER, scheme="https"):
            return probe(host, source=source, headers={
                "X-Forwarded-For": client, "X-Forwarded-Proto": scheme,
                "X-Forwarded-Host": "public.test"})

        seen = ask(fields, "203.0.113.9, 203.0.113.1:5000, 127.0.9.7")
        self.assertEqual([seen[f"x-forwarded-{part}"] for part in ("for", "host", "port", "proto")],
                         ["203.0.113.1", "public.test", "443", "https"])
        for client, wanted in {"203.0.113.9": 403, "2001:db8::1": 403, "::2": "a"}.items():
            self.assertEqual(ask(served_by, client), wanted)
        self.assertEqual(ask(served_by, "203.0.113.1", scheme="http"), 308)
        self.assertEqual(ask(served_by, "203.0.113.9", source="127.0.8.1"), 308)
        self.service("loop", 80)
        loop = self.site("loop", {}, "loop")
        eventually(lambda: served_by(loop), 508)

    def test_redirects_and_aliases(self):
        self.assertEqual(redirect(self.site("gone", {"permanent-redirect": "https://n.test$uri"}),
                                  "/p?q"), (301, "https://n.test/p"))
        self.assertEqual(redirect(self.site("away", {"temporal-redirect": "https://n.test/",
                                                     "temporal-redirect-code": "307"})),
                         (307, "https://n.test/"))
        self.apply("root", rule("root.test", ("/app", "a")), annotations={
            "app-root": "/app", "from-to-www-redirect": "true", "server-alias": "alias.test"})
        self.assertEqual(redirect("root.test"), (302, "http://root.test/app"))
        self.assertEqual(redirect("www.root.test", "/x?y"), (308, "http://root.test/x?y"))
        self.assertEqual(served_by("alias.test", "/app"), "a")

    def test_edits_of_requests_and_responses(self):
        host = self.site("edits", {
            "upstream-vhost": "inner", "x-forwarded-prefix": "/out",
            "proxy-redirect-from": "http://inner/", "proxy-redirect-to": "$scheme://$host/out/",
            "proxy-cookie-path": "/in/ /out/", "proxy-cookie-domain": "inner $host",
            "configuration-snippet": """# Both directions.
                proxy_set_header X-Was "$request_method $arg_a"; proxy_set_header X-Secret "";
                proxy_set_header Upgrade $http_upgrade;
                more_set_headers "Server: new"; add_header X-Frame-Options DENY always;"""})
        seen = fields(host, "/?a=1", headers={"X_Secret": "s", "X-Was": "forged"})
        self.assertEqual([seen.get(name) for name in ("host", "x-forwarded-host",
                                                      "x-forwarded-prefix", "x-was", "x_secret")],
                         ["inner", host, "/out", "GET 1", None])
        headers = fetch(host, "/moved").headers
        self.assertEqual(
            [headers.get_all(name) for name in ("Location", "Set-Cookie", "Server",
                                                "X-Frame-Options")],
            [[f"http://{host}/out/x"], [f"a=b; Path=/out/x; Domain={host}"], ["new"], ["DENY"]])

    def test_cors(self):
        host = self.site("cors", {"enable-cors": "true", "cors-allow-methods": "GET",
                                  "cors-allow-origin": "https://a.test, https://*.b.test"})
        for origin, allowed in {"https://a.test": True, "https://x.b.test": True,
                                "https://x.y.b.test": False, "https://a.test.c": False}.items():
            headers = fetch(host, headers={"Origin": origin}).headers
            self.assertEqual(headers["Access-Control-Allow-Origin"], origin if allowed else None)
        reply = fetch(host, "/", "OPTIONS", headers={"Origin": "https://a.test"})
        self.assertEqual((reply.status, reply.headers["Access-Control-Allow-Methods"]),
                         (204, "GET"))
        headers = fetch(self.site("open", {"enable-cors": "true"})).headers
        self.assertEqual(headers["Access-Control-Allow-Origin"], "*")

    def test_affinity(self):
        self.service("both", self.a.port, self.b.port)
        hashed = self.site("hashed", {"upstream-hash-by": "$request_uri"}, "both")
        eventually(lambda: {served_by(hashed, f"/{n}") for n in range(30)}, {"a", "b"})
        self.assertEqual(len({served_by(hashed, "/one") for _ in range(6)}), 1)
        host = self.site("sticky", {"affinity": "cookie", "session-cookie-name": "route",
                                    "session-cookie-max-age": "60"}, "both")
        cookie, _, attributes = fetch(host).headers["Set-Cookie"].partition("; ")
        self.assertEqual(attributes, "Path=/; Max-Age=60; HttpOnly")
        headers = {"Cookie": f"x=y; {cookie}"}
        (first,) = {served_by(host, headers=headers) for _ in range(6)}
        self.assertIsNone(fetch(host, headers=headers).headers["Set-Cookie"])
        self.call("DELETE", f"{SLICES}/both-{'ab'.index(first)}")
        eventually(lambda: fetch(host, headers=headers).headers["Set-Cookie"])

    def test_canaries(self):
        host = self.site("main", {})
        self.call("POST", INGRESSES, ingress("new", rule(host, ("/", "b")), annotations={
            "canary": "true", "canary-weight": "50", "canary-by-header": "Canary",
            "canary-by-cookie": "canary"}))
        eventually(lambda: {served_by(host) for _ in range(30)}, {"a", "b"})
        for headers, wanted in (({"Canary": "always"}, "b"), ({"Cookie": "canary=always"}, "b"),
                                ({"Canary": "never", "Cookie": "canary=always"}, "a")):
            self.assertEqual({served_by(host, headers=headers) for _ in range(8)}, {wanted})
        self.call("PATCH", f"{INGRESSES}/new", {"metadata": ingress(
            "new", annotations={"whitelist-source-range": "10.0.0.1"})["metadata"]})
        self.await_event("CanaryIgnored", "access restriction")
        eventually(lambda: {served_by(host) for _ in range(30)}, {"a"})

    def test_rate_limits(self):
        host = self.site("rated", {"limit-rpm": "1", "limit-burst-multiplier": "9",
                                   "limit-whitelist": "127.0.0.1"})
        statuses = [served_by(host, source="127.0.1.1") for _ in range(15)]
        self.assertEqual((statuses[:10], statuses[-1]), (["a"] * 10, 503))
        self.assertEqual(served_by(host, source="127.0.1.2"), "a")
        self.assertEqual({served_by(host) for _ in range(15)}, {"a"})
        host = self.site("single", {"limit-connections": "1"})
        with concurrent.futures.ThreadPoolExecutor() as pool:
            waiting = pool.submit(served_by, host, "/single/wait")
            eventually(lambda: "/single/wait" in self.a.seen)
            refused = served_by(host)
            self.a.release.set()
        self.assertEqual((refused, waiting.result(), served_by(host)), (503, "a", "a"))

    def test_z_requests_to_a_silent_endpoint_leave_files_for_the_rest(self):
        self.cluster.host.sh("ip link add void type veth peer name void1; ip link set void up;"
                             "ip link set void1 up; ip route add 198.51.100.1 dev void;"
                             "ip neighbour add 198.51.100.1 lladdr 2:0:0:0:0:1 dev void")
        self.service("void", 1)
        self.call("PATCH", f"{SLICES}/void-0", {"endpoints": [{"addresses": ["198.51.100.1"]}]})
        # The proxy reads the limit when it starts, which is with the first Ingress.
        self.call("DELETE", INGRESSES)
        self.cluster.stop()
        self.cluster.start()
        pid = self.cluster.process.pid
        resource.prlimit(pid, resource.RLIMIT_NOFILE, (512, 512))
        self.call("POST", INGRESSES, ingress("void", rule("void.test", ("/", "void"), ("/a", "a")),
                                             annotations={"proxy-connect-timeout": "600"}))
        eventually(lambda: served_by("void.test", "/a"), "a")
        with contextlib.ExitStack() as stack:
            for _ in range(6):
                client = Http2Client(stack.enter_context(connect()), "void.test")
                for _ in range(100):
                    client.start("/")
            eventually(lambda: "too many connections to endpoints" in self.cluster.log())
            eventually(lambda: served_by("void.test", "/a"), "a")
            self.assertLess(len(os.listdir(f"/proc/{pid}/fd")), 256)


if __name__ == "__main__":
    main()
