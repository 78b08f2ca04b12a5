"""The Ingresses of one namespace do not affect the hosts of another."""

import ssl

from ingress import backends
from ingress.ingress_case import (
    INGRESSES,
    SECRETS,
    SLICES,
    IngressCase,
    backend,
    ingress,
    make_certificate,
    rule,
    served_by,
    tls_secret,
)
from support import eventually
from support.lan import main
from support.real_cluster import SERVICES


def other(path):
    return path.replace("/default/", "/other/")


class Namespaces(IngressCase):
    """The namespace `other` has a Service `web` that leads to the server `b`."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.call("POST", "/api/v1/namespaces", {"metadata": {"name": "other"}})
        cls.call("POST", other(SERVICES),
                 {"metadata": {"name": "web"}, "spec": {"ports": [{"port": 80}]}})
        cls.call("POST", other(SLICES), {
            "metadata": {"name": "web", "labels": {"kubernetes.io/service-name": "web"}},
            "addressType": "IPv4", "ports": [{"port": cls.b.port}],
            "endpoints": [{"addresses": [backends.ADDRESS]}]})
        files = make_certificate(cls.cluster.directory, "any", "*.ns.test")
        cls.call("POST", other(SECRETS), tls_secret("any", files))
        cls.trust = files[0]

    def apply_other(self, name, *rules, **options):
        self.call("POST", other(INGRESSES), ingress(name, *rules, **options))
        self.addCleanup(self.call, "DELETE", f"{other(INGRESSES)}/{name}")

    def test_back_ends_and_certificates_apply_to_the_hosts_of_their_namespace(self):
        self.apply("api", rule("api.ns.test", ("/v1", "a")), ingressClassName="nginx")
        self.apply_other("site", rule("site.ns.test", ("/x", "web")), defaultBackend=backend("web"))
        self.apply_other("wide", rule("*.ns.test", ("/wild", "web")), rule("", ("/any", "web")),
                         tls=[{"secretName": "any"}])
        self.apply_other("named", defaultBackend=backend("web"),
                         tls=[{"hosts": ["api.ns.test"], "secretName": "any"}])
        self.await_event("CertificateIgnored", "api.ns.test")
        for path in "/", "/wild", "/any":
            for host in "site.ns.test", "new.ns.test", "unknown.test":
                eventually(lambda h=host, p=path: served_by(h, p), "b")
            self.assertEqual(served_by("api.ns.test", path), 404, path)
        self.assertEqual(served_by("api.ns.test", "/v1"), "a")  # It is not redirected to HTTPS.
        eventually(lambda: served_by("site.ns.test", trust=self.trust), "b")
        self.assertEqual(served_by("api.ns.test", trust=self.trust), ssl.SSLCertVerificationError)

    def test_z_a_host_is_shared_with_a_warning_or_given_to_its_first_namespace(self):
        self.apply_other("old", rule("old.test", ("/", "web")))
        self.apply("first", rule("shared.test", ("/", "a")), rule("*.w.test", ("/", "a")))
        self.apply_other("second", rule("shared.test", ("/login", "web")),
                         rule("one.w.test", ("/", "web")), rule("own.test", ("/", "web")))
        for host in "shared.test", "one.w.test":
            self.await_event("HostShared", host, "--ingress-exclusive-hosts")
            eventually(lambda host=host: served_by(host, "/login"), "b")

        self.cluster.stop()
        self.cluster.flags = ("--ingress-exclusive-hosts",)
        self.cluster.start()
        for host in "shared.test", "one.w.test":
            self.await_event("HostTaken", host, "namespace default")
            eventually(lambda host=host: served_by(host, "/login"), "a")
        self.assertEqual(served_by("own.test"), "b")
        for host in "shared.test", "two.w.test":
            with self.assertRaisesRegex(AssertionError, "in use by another namespace"):
                self.call("PATCH", f"{other(INGRESSES)}/old",
                          {"spec": {"rules": [rule(host, ("/", "web"))]}})
        self.apply_other("below", rule("x.below.test", ("/", "web")))
        with self.assertRaisesRegex(AssertionError, "in use by another namespace"):
            self.call("POST", INGRESSES, ingress("above", rule("*.below.test", ("/", "a"))))
        self.apply("more", rule("shared.test", ("/more", "b")))
        self.assertEqual(served_by("shared.test", "/more"), "b")


if __name__ == "__main__":
    main()
