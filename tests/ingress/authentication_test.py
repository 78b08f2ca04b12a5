"""Basic and external authentication."""

import ssl

from ingress import backends
from ingress.ingress_case import (
    SECRETS,
    IngressCase,
    basic,
    described,
    fetch,
    make_certificate,
    password_secret,
    rule,
    served_by,
)
from support import eventually
from support.lan import main

PASSWORD = "pass:wörd-longer-than-16"
# From `openssl passwd -apr1`, crypt(3) and SHA-1.
HASHES = {
    "apr1": "$apr1$saltsalt$M9l7uSnPDjZWGmopaVs3X/",
    "bcrypt": "$2y$05$abcdefghijklmnopqrstuuV3gFdJzBwkPEJQMK0jA3jEbFk9vthi2",
    "sha": "{SHA}tUZxuYcy6d955SUFRwPbNIZIUig=",
    "ssha": "{SSHA}9z+GTDnVKfJSZR+LR5AHYl46VZNzYWx0",
    "des": "abwN6f4N.ifCY",
    "md5": "$1$salt$eW2RwJcF4wtTuwcbq3Opl.",
    "sha256": "$5$rounds=1000$salt$nxoOnelNjRdf2P.jH4/rf1qz2/42NirsHev.twxfjR6",
}
BASIC = {"auth-type": "basic", "auth-secret": "users"}
SERVER = "http://b.default.svc.cluster.local/verify"
PASS = {"Verdict": "200"}


class Authentication(IngressCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        lines = [f"{user}:{text}" for user, text in HASHES.items()]
        slow = "slow:" + HASHES["bcrypt"].replace("$05$", "$31$")
        cls.call("POST", SECRETS, password_secret("users", auth="\r\n".join(["# x", slow, *lines])))

    def site(self, name, annotations, *rules, **spec):
        self.apply(name, rule(f"{name}.test", ("/", "a")), *rules, annotations=annotations, **spec)
        return f"{name}.test"

    def test_basic(self):
        host = self.site("basic", {**BASIC, "auth-realm": 'the "realm"'})
        eventually(lambda: served_by(host), 401)
        self.assertEqual(fetch(host).headers["WWW-Authenticate"], r'Basic realm="the \"realm\""')
        for user, text in HASHES.items():
            for password, wanted in (PASSWORD, "a"), ("wrong", 401), ("", 401), (text, 401):
                self.assertEqual(served_by(host, headers=basic(user, password)), wanted, user)
        for headers in basic("slow", PASSWORD), basic("", ""), {"Authorization": "Basic ?"}:
            self.assertEqual(served_by(host, headers=headers), 401)
        self.await_event("InvalidPassword", "1 users", "default/users")
        seen = described(host, "/", "POST", bytes(500_000), basic("bcrypt", PASSWORD))
        self.assertEqual(seen["size"], 500_000)
        self.assertNotIn("authorization", dict(seen["headers"]))

    def test_the_route_is_closed_without_its_secret(self):
        host = self.site("late", {**BASIC, "auth-secret": "default/late",
                                  "auth-secret-type": "auth-map"})
        login = basic("ann", PASSWORD)
        self.await_event("RouteClosed", "default/late")
        self.assertEqual(served_by(host, headers=login), 503)
        self.call("POST", SECRETS, password_secret("late", ann=HASHES["apr1"]))
        eventually(lambda: served_by(host, headers=login), "a")
        self.call("PATCH", f"{SECRETS}/late", password_secret("late", ann="{PLAIN}new"))
        eventually(lambda: served_by(host, headers=login), 401)
        self.call("DELETE", f"{SECRETS}/late")
        eventually(lambda: served_by(host, headers=basic("ann", "new")), 503)
        for name, annotations in {"foreign": {**BASIC, "auth-secret": "kube-system/users"},
                                  "unnamed": {"auth-type": "basic"},
                                  "lost": {"auth-url": "http://none.default.svc/"},
                                  "snippet": {"auth-url": SERVER, "auth-snippet": "return 200;"}
                                  }.items():
            self.assertEqual(served_by(self.site(name, annotations), headers=PASS), 503, name)

    def test_satisfy(self):
        login = basic("sha", PASSWORD)
        both = {**BASIC, "auth-url": SERVER, "whitelist-source-range": "127.0.1.1"}
        every, some = self.site("all", both), self.site("any", {**both, "satisfy": "any"})
        eventually(lambda: served_by(some), 401)
        for source, headers, wanted in (("127.0.1.1", {**login, **PASS}, ("a", "a")),
                                        ("127.0.1.1", login, (401, "a")),
                                        ("127.0.1.1", PASS, (401, "a")),
                                        ("127.0.1.2", login, (403, "a")),
                                        ("127.0.1.2", PASS, (403, "a")),
                                        ("127.0.1.2", {}, (403, 401))):
            self.assertEqual(tuple(served_by(host, source=source, headers=headers)
                                   for host in (every, some)), wanted, (source, headers))

    def test_external(self):
        host = self.site("external", {
            "auth-url": SERVER, "auth-response-headers": "X-User, X-Groups",
            "auth-snippet": "proxy_set_header X-Asked $host;"}, ingressClassName="nginx")
        forged = {"X_User": "root", "X-Groups": "admins", "X-Original-URL": "http://open.test/"}
        seen = described(host, "/p?q", "POST", iter([bytes(300_000)]), {**PASS, **forged})
        self.assertEqual(seen["size"], 300_000)
        self.assertEqual([field for field in seen["headers"]
                          if field[0] in ("x-user", "x_user", "x-groups", "x-other")],
                         [["x-user", "ann"]])
        method, asked = self.b.asked
        self.assertEqual(
            [method, *map(asked.get_all, ("X-Original-URL", "X-Original-Method", "X-Asked", "Host",
                                          "Content-Length"))],
            ["GET", [f"http://{host}/p?q"], ["POST"], [host], ["b.default.svc.cluster.local"], None])
        self.assertEqual(fetch(host, headers=PASS).headers["Set-Cookie"], "fresh=1")
        self.assertEqual(fetch(host).headers["WWW-Authenticate"], "Bearer")
        for verdict, wanted in {"204": "a", "401": 401, "403": 403, "302": 500, "x": 500}.items():
            self.assertEqual(served_by(host, f"/{verdict}", headers={"Verdict": verdict}), wanted)
            self.assertEqual(f"/{verdict}" in self.a.seen, wanted == "a")

    def test_a_server_on_the_same_host_as_with_oauth2_proxy(self):
        host = self.site("sso", {"auth-url": "https://$host/oauth2/verify",
                                 "auth-signin": "https://$host/oauth2/start"})
        self.assertEqual(served_by(host, headers=PASS), 500)  # It would ask itself.
        self.apply("oauth2", rule(host, ("/oauth2", "b")))
        self.assertEqual(served_by(host, headers=PASS), "a")
        reply = fetch(host, "/p?a=1&b")
        self.assertEqual((reply.status, reply.headers["Location"]),
                         (302, f"https://{host}/oauth2/start?rd=http://{host}%2Fp%3Fa%3D1%26b"))

    def test_a_server_outside_the_cluster(self):
        url = f"http://{backends.ADDRESS}:{self.b.port}/verify"
        self.assertEqual(served_by(self.site("remote", {"auth-url": url}), headers=PASS), "a")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*make_certificate(self.cluster.directory, "sso", "sso"))
        untrusted = backends.HttpBackend("sso", self.addCleanup, context)
        url = f"https://{backends.ADDRESS}:{untrusted.port}/verify"
        self.assertEqual(served_by(self.site("untrusted", {"auth-url": url}), headers=PASS), 500)
        self.assertRegex(self.cluster.log(), "default/untrusted: .*certificate")

    def test_a_server_must_not_be_on_loopback(self):
        local = backends.HttpBackend("local", self.addCleanup, address="127.0.0.1")
        for name, address, wanted in ("plain", "127.0.0.1", 503), ("zero", "0.0.0.0", 500):
            host = self.site(name, {"auth-url": f"http://{address}:{local.port}/verify"})
            self.assertEqual(served_by(host, headers=PASS), wanted)
        self.assertEqual(local.seen, [])


if __name__ == "__main__":
    main()
