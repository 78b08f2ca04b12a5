"""The API server with the ID tokens of a provider on loopback."""

import concurrent.futures
import contextlib
import http.client
import subprocess
import time
import unittest

import jwt
from support import eventually, hosts, temporary_directory
from support.machines import PODS, Api, Server
from support.oidc import Provider, SigningKey

WHO = "/apis/authentication.k8s.io/v1/selfsubjectreviews"
REVIEWS = "/apis/authentication.k8s.io/v1/tokenreviews"
SERVICE = "login.default.svc"


def serve(directory, cleanup, config):
    return Server(directory, "a", cleanup, "--runtime", "fake", "--authentication-config", config,
                  command="dev")


def who(server, token):
    """The user, or the status of the refusal."""
    status, answer = Api(server.address, token=token).ask("POST", WHO, {"metadata": {}})
    return answer["status"]["userInfo"] if status == 201 else status


class TokenTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = temporary_directory(cls.addClassCleanup)
        cls.plain, cls.cel = (Provider(directory, cls.addClassCleanup) for _ in range(2))
        cls.plain.keys += [SigningKey(name) for name in ("ES384", "ES512", "RS256")]
        cls.weak = SigningKey("RS256", 1024)
        cls.plain.keys.append(cls.weak)
        mapped = cls.cel.issuer() | {
            "claimValidationRules": [
                {"claim": "hd", "requiredValue": "example.com"},
                {"expression": "claims.?email_verified.orValue(true)", "message": "unverified"}],
            "claimMappings": {
                "username": {"expression": "claims.email"},
                "groups": {"expression": "claims.roles.split(',')"}, "uid": {"claim": "sub"},
                "extra": [{"key": "example.com/tenant", "valueExpression": "claims.hd"}]},
            "userValidationRules": [
                {"expression": "!('banned' in user.groups)", "message": "is banned"}]}
        config = cls.plain.write_config(jwt=[cls.plain.issuer(), mapped], anonymous={
            "enabled": True, "conditions": [{"path": "/livez"}]})
        cls.server = serve(directory, cls.addClassCleanup, config).start()

    def mapped(self, **claims):
        return self.cel.token("7", **{"email": "jo@example.com", "hd": "example.com",
                                      "roles": "a,b", **claims})

    def assert_rejected(self, token, why):
        self.assertEqual(who(self.server, token), 401)
        review = self.server.api.call("POST", REVIEWS, {"spec": {"token": token}})
        self.assertIn(why, review["status"]["error"])

    def test_kubectl_has_the_permissions_of_the_tokens_groups(self):
        token = self.plain.token("jane", groups=["dev"])
        self.assertEqual(Api(self.server.address, token=token).ask("GET", PODS)[0], 403)
        self.server.api.call("POST", "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", {
            "metadata": {"name": "dev"}, "roleRef": {"kind": "ClusterRole", "name": "view"},
            "subjects": [{"kind": "Group", "name": "oidc:dev"}]})
        kubectl = ["kubectl", "--kubeconfig=/dev/null", f"--server=https://{self.server.address}",
                   f"--certificate-authority={self.server.data}/pki/ca.crt", f"--token={token}",
                   f"--cache-dir={self.server.directory}/cache", "get"]
        eventually(lambda: Api(self.server.address, token=token).ask("GET", PODS)[0], 200)
        subprocess.run([*kubectl, "pods"], check=True, capture_output=True)
        denied = subprocess.run([*kubectl, "secrets"], check=False, capture_output=True, text=True)
        self.assertIn('User "oidc:jane" cannot list', denied.stderr)

    def test_every_algorithm_is_verified(self):
        claims, rsa = self.plain.claims("jane"), self.plain.keys[3]
        tokens = [key.sign(claims) for key in self.plain.keys[:3]]
        tokens += [jwt.encode(claims, rsa.private, family + size)
                   for family in ("RS", "PS") for size in ("256", "384", "512")]
        for token in tokens:
            self.assertEqual(who(self.server, token)["username"], "oidc:jane")
        other = self.plain.token("root").split(".")[1]
        forged = [".".join([token.split(".")[0], other, token.split(".")[2]]) for token in tokens]
        forged += [self.weak.sign(claims), self.cel.keys[0].sign(claims)]
        with concurrent.futures.ThreadPoolExecutor(len(forged)) as pool:
            self.assertEqual(set(pool.map(lambda token: who(self.server, token), forged)), {401})

    def test_bad_tokens_are_rejected_with_the_reason(self):
        claims, now = self.plain.claims("jane"), int(time.time())
        for token, why in [
            (jwt.encode(claims, None, "none"), "algorithm"),
            (jwt.encode(claims, "k" * 32, "HS256"), "algorithm"),
            (self.plain.keys[0].sign(claims, crit=["x"]), "critical"),
            (self.plain.token("jane", aud="other"), "(aud)"),
            (self.plain.token("jane", exp=now - 1), "expired"),
            (self.plain.token("jane", exp=None), "no expiry"),
            (self.plain.token("jane", nbf=now + 3000), "(nbf)"),
            (self.plain.token("jane", iss=self.plain.url + "/"), "invalid bearer token"),
            (self.plain.token(""), "empty"),
            (self.plain.token("jane", groups=[1]), "list of strings"),
            (self.plain.token("jane", groups=None, _claim_names={"groups": "x"}), "distributed"),
            (self.plain.token("a\r\nX-Remote-Group: b"), "control character"),
            (self.mapped(email="system:admin"), "system:"),
            (self.mapped(roles="a,system:masters"), "system:"),
            (self.mapped(roles="a, system:masters"), "system:"),
            (self.mapped(hd="example.org"), "required value"),
            (self.mapped(email_verified=False), "unverified"),
            (self.mapped(roles=None), "no such key"),
            (self.mapped(roles="banned"), "is banned"),
        ]:
            with self.subTest(why):
                self.assert_rejected(token, why)

    def test_expressions_map_the_claims(self):
        self.assertEqual(who(self.server, self.mapped(aud=["other", "skiff"])), {
            "username": "jo@example.com", "uid": "7", "groups": ["a", "b", "system:authenticated"],
            "extra": {"example.com/tenant": ["example.com"]}})

    def test_anonymous_requests_reach_only_the_listed_paths(self):
        statuses = [Api(self.server.address).ask("GET", path)[0] for path in ("/livez", "/readyz")]
        self.assertEqual(statuses, [200, 401])


class ProviderTest(unittest.TestCase):
    def setUp(self):
        self.directory = temporary_directory(self.addCleanup)
        self.provider = Provider(self.directory, self.addCleanup)

    def test_outage_and_key_rotation(self):
        provider = self.provider
        provider.down = True
        server = serve(self.directory, self.addCleanup, provider.write_config()).start()
        old = provider.token("jane")
        connection = http.client.HTTPSConnection(server.address, context=Api(server.address).tls)
        with contextlib.closing(connection):
            connection.request("GET", PODS, headers={"Authorization": f"Bearer {old}"})
            response = connection.getresponse()
            self.assertEqual((response.status, response.headers["Retry-After"]), (503, "1"))
        self.assertEqual(server.api.ask("POST", REVIEWS, {"spec": {"token": old}})[0], 503)
        eventually(lambda: "HTTP status 503; retrying" in server.log())
        provider.down = False
        self.assertEqual(who(server, old)["username"], "oidc:jane")

        provider.keys = [SigningKey()]
        new = provider.token("jane")
        self.assertEqual(who(server, new)["username"], "oidc:jane")
        before, started = provider.requests["/keys"], time.monotonic()
        strangers = [old] + [SigningKey().sign(provider.claims("jane")) for _ in range(30)]
        with concurrent.futures.ThreadPoolExecutor(len(strangers)) as pool:
            self.assertEqual(set(pool.map(lambda token: who(server, token), strangers)), {401})
        self.assertLessEqual(provider.requests["/keys"] - before, time.monotonic() - started + 2)

        provider.down = True
        self.assertEqual(who(server, SigningKey().sign(provider.claims("jane"))), 503)
        self.assertEqual(who(server, new)["username"], "oidc:jane")
        server.stop()

    def test_a_provider_behind_a_service(self):
        subprocess.run(["ip", "address", "replace", "192.0.2.7/32", "dev", "lo"], check=True)
        provider = Provider(self.directory, self.addCleanup, ip="192.0.2.7", names=f"DNS:{SERVICE}")
        issuer = provider.issuer()
        issuer["issuer"]["discoveryURL"] = f"https://{SERVICE}/.well-known/openid-configuration"
        server = serve(self.directory, self.addCleanup, provider.write_config(jwt=[issuer])).start()
        self.assertEqual(who(server, provider.token("jane")), 503)
        server.api.call("POST", "/api/v1/namespaces/default/services", {
            "metadata": {"name": "login"}, "spec": {"ports": [{"port": 443}]}})
        server.api.call("POST", "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices", {
            "metadata": {"name": "login", "labels": {"kubernetes.io/service-name": "login"}},
            "addressType": "IPv4", "ports": [{"name": "", "port": provider.port}],
            "endpoints": [{"addresses": ["192.0.2.7"], "conditions": {"ready": True}}]})
        self.assertEqual(who(server, provider.token("jane"))["username"], "oidc:jane")

    def test_a_bad_configuration_is_refused_by_its_field(self):
        for section, fields, message in [
            ("issuer", {"url": "http://127.0.0.1"}, "jwt[0].issuer.url: must be an https URL"),
            ("issuer", {"audience": "x"}, "jwt[0].issuer.audience: unknown field"),
            ("issuer", {"audiences": ["a", "b"]}, "audienceMatchPolicy: must be MatchAny"),
            ("issuer", {"egressSelectorType": "cluster"}, "egressSelectorType: is not supported"),
            ("issuer", {"certificateAuthority": "ca.crt"}, "certificateAuthority: must hold"),
            ("claimMappings", {"username": {"claim": "sub"}}, "username.prefix: is required"),
            ("claimMappings", {"username": {"expression": "claims.email"}}, "email_verified"),
            ("claimMappings", {"groups": {"claim": "g", "prefix": "system:"}}, "groups.prefix"),
            ("claimMappings", {"uid": {"expression": "1"}}, "uid.expression: must not evaluate"),
            ("claimMappings", {"uid": {"expression": "user"}}, "uid.expression: compilation"),
        ]:
            issuer = self.provider.issuer()
            issuer[section].update(fields)
            server = serve(self.directory, self.addCleanup,
                           self.provider.write_config(jwt=[issuer]))
            server.refusal()
            self.assertIn(message, server.log())


if __name__ == "__main__":
    hosts.main()
