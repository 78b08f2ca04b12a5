"""Settings, Services, pod CIDRs and joins of dual-stack and IPv6-only clusters, on fake nodes."""

import ipaddress
import json
import ssl
import subprocess
import unittest

import support
from support import eventually, machines

SERVICES = "/api/v1/namespaces/default/services"
SLICES = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices"
NETWORKING = "/apis/networking.k8s.io/v1"
DUAL = ("--cluster-cidr", "10.42.0.0/16,fd00:42::/56",
        "--service-cidr", "10.43.0.0/16,fd00:43::/112")
DUAL_POLICY = {"ipFamilyPolicy": "RequireDualStack"}


def versions(addresses):
    return [ipaddress.ip_address(address).version for address in addresses]


def service(name, **spec):
    return {"metadata": {"name": name},
            "spec": {"selector": {"app": name}, "ports": [{"port": 80}], **spec}}


def new_server(cleanup, name="a", **options):
    return machines.Server(support.temporary_directory(cleanup), name, cleanup,
                           "--runtime", "fake", **options)


class DualStackServices(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.api = new_server(cls.addClassCleanup, command="dev").start(*DUAL).api

    def create(self, name, **spec):
        return self.api.call("POST", SERVICES, service(name, **spec))["spec"]

    def patch(self, name, **spec):
        return self.api.ask("PATCH", f"{SERVICES}/{name}", {"spec": spec})

    def assert_invalid(self, response, message):
        self.assertEqual(response[0], 422, response)
        self.assertIn(message, response[1]["message"])

    def test_system_objects(self):
        self.assertEqual(self.api.get(f"{NETWORKING}/servicecidrs/kubernetes")["spec"]["cidrs"],
                         ["10.43.0.0/16", "fd00:43::/112"])
        spec = self.api.get(f"{SERVICES}/kubernetes")["spec"]
        self.assertEqual(spec["clusterIPs"], ["10.43.0.1"])

    def test_defaults(self):
        for index, (given, policy, families) in enumerate([
                ({}, "SingleStack", [4]),
                ({"ipFamilies": ["IPv6"]}, "SingleStack", [6]),
                ({"clusterIP": "fd00:43::20"}, "SingleStack", [6]),
                ({"ipFamilyPolicy": "PreferDualStack"}, "PreferDualStack", [4, 6]),
                ({**DUAL_POLICY, "ipFamilies": ["IPv6"]}, "RequireDualStack", [6, 4]),
                ({**DUAL_POLICY, "clusterIP": "fd00:43::21"}, "RequireDualStack", [6, 4])]):
            with self.subTest(given):
                spec = self.create(f"default-{index}", **given)
                self.assertEqual(spec["ipFamilyPolicy"], policy)
                self.assertEqual(spec["ipFamilies"], [f"IPv{one}" for one in families])
                self.assertEqual(versions(spec["clusterIPs"]), families)
                self.assertEqual(spec["clusterIP"], spec["clusterIPs"][0])

    def test_invalid_services(self):
        self.create("holder", **DUAL_POLICY, clusterIP="10.43.0.30",
                    clusterIPs=["10.43.0.30", "fd00:43::30"])
        for given, message in [
                ({"ipFamilies": ["IPv4", "IPv6"]}, "when multiple IP families"),
                ({"ipFamilies": ["IPv4"], "clusterIP": "fd00:43::31"}, "expected an IPv4 value"),
                ({"ipFamilies": ["IPv5"]}, "Unsupported value"),
                ({"clusterIP": "fd00:44::1"}, "does not match the current range"),
                ({"clusterIP": "fd00:43:0::30"}, "already allocated"),
                ({**DUAL_POLICY, "clusterIP": "10.43.0.31",
                  "clusterIPs": ["10.43.0.31", "fd00:43::30"]}, "already allocated")]:
            with self.subTest(given):
                response = self.api.ask("POST", SERVICES, service("bad", **given))
                self.assert_invalid(response, message)

    def test_upgrade_and_downgrade(self):
        first = self.create("grows")["clusterIP"]
        ips = self.patch("grows", **DUAL_POLICY)[1]["spec"]["clusterIPs"]
        self.assertEqual((ips[0], versions(ips)), (first, [4, 6]))
        address = f"{NETWORKING}/ipaddresses/{ips[1]}"
        eventually(lambda: self.api.ask("GET", address)[0], 200)
        # A client that knows only the first address keeps both.
        replaced = self.api.call("PUT", f"{SERVICES}/grows", service("grows", clusterIP=first))
        self.assertEqual(replaced["spec"]["clusterIPs"], ips)
        self.assert_invalid(self.patch("grows", clusterIPs=[first]), "must be 'SingleStack'")
        self.assert_invalid(self.patch("grows", clusterIPs=[first, "fd00:43::4"]), "may not change")
        self.assert_invalid(self.patch("grows", ipFamilies=["IPv6", "IPv4"]), "expected an IPv6")
        spec = self.patch("grows", ipFamilyPolicy="SingleStack")[1]["spec"]
        self.assertEqual((spec["clusterIPs"], spec["ipFamilies"]), ([first], ["IPv4"]))
        eventually(lambda: self.api.ask("GET", address)[0], 404)

    def test_a_slice_per_family(self):
        self.create("web", **DUAL_POLICY)
        pod = machines.pod("web", "")
        pod["metadata"]["labels"] = {"app": "web"}
        self.api.call("POST", machines.PODS, pod)
        eventually(lambda: self.api.phase("web"), "Running")
        ips = [one["ip"] for one in self.api.get(f"{machines.PODS}/web")["status"]["podIPs"]]
        self.assertEqual(versions(ips), [4, 6])
        slices = f"{SLICES}?labelSelector=kubernetes.io/service-name=web"
        eventually(lambda: {
            one["addressType"]: [end["addresses"][0] for end in one.get("endpoints") or []]
            for one in self.api.get(slices)["items"]
        }, {"IPv4": ips[:1], "IPv6": ips[1:]})

    def test_pod_cidrs(self):
        def lease(name):
            self.api.call("POST", "/api/v1/nodes", {"spec": {"unschedulable": True}, "metadata": {
                "name": name, "labels": {"skiff.dev/pod-network": "vxlan"}}})
            path = f"/api/v1/nodes/{name}"
            cidrs = eventually(lambda: self.api.get(path)["spec"].get("podCIDRs"))
            return [ipaddress.ip_network(cidr) for cidr in cidrs]

        ranges = [ipaddress.ip_network(cidr) for cidr in DUAL[1].split(",")]
        for one, other, whole, length in zip(lease("x"), lease("y"), ranges, (24, 64), strict=True):
            self.assertTrue(one.subnet_of(whole) and other.subnet_of(whole) and one != other)
            self.assertEqual(one.prefixlen, length)


class Settings(unittest.TestCase):
    def test_invalid_ranges(self):
        server = new_server(self.addCleanup, command="dev")
        for flags, message in [
                (("--cluster-cidr", "fd00:1::/56,fd00:2::/56"), "two ranges of one family"),
                (("--cluster-cidr", "10.42.0.0/16,"), "is not a range"),
                (("--cluster-cidr", "fd00:1::/80"), "prefix length from 32 to 64"),
                (("--service-cidr", "fe80::/112"), "reserved range fe80::/10"),
                (("--cluster-cidr", "fd00:1::/56", "--service-cidr", "fd00:1::/112"), "overlaps"),
                ((*DUAL[:3], "fd00:43::/112,10.43.0.0/16"), "same IP families in the same order"),
                (("--cluster-cidr", "fd00:1::/56", "--load-balancer-pool", "192.0.2.16/28"),
                 "IPv6 only"),
                ((*DUAL, "--load-balancer-pool", "2001:db8::/120"), "is not an IPv4 range"),
                (("--ingress-trusted-proxies", "2001:db8::1/64"), "is not an IP address or")]:
            with self.subTest(flags):
                self.assertIn(message, server.refusal(*flags))

    def test_an_ipv4_cluster_stays_ipv4(self):
        server = new_server(self.addCleanup, command="dev").start()
        self.assertEqual(server.api.ask("POST", SERVICES, service("a", **DUAL_POLICY))[0], 422)
        # Such a Service is stored with both families, and its manifest can be sent again.
        manual = service("manual", clusterIP="None", selector=None, ipFamilies=["IPv4"])
        server.api.call("POST", SERVICES, manual)
        server.api.call("PUT", f"{SERVICES}/manual", manual)
        server.stop()
        self.assertIn("cannot change to IPv4,IPv6", server.refusal(*DUAL))
        self.assertFalse((server.data / "network.json").exists())
        server.start().api.get(f"{SERVICES}/manual")

    def test_a_dual_stack_cluster_stays_dual_stack(self):
        server = new_server(self.addCleanup, command="dev").start(*DUAL)
        before = server.api.call("POST", SERVICES, service("a", **DUAL_POLICY))["spec"]
        server.stop()
        for flags, families in [(("--cluster-cidr", "10.42.0.0/16"), "IPv4;"),
                                (("--service-cidr", "fd00:43::/112"), "IPv6;"),
                                (("--service-cidr", "fd00:43::/112,10.43.0.0/16"), "IPv6,IPv4;")]:
            self.assertIn(f"cannot change to {families}", server.refusal(*flags))
        self.assertEqual(server.start().api.get(f"{SERVICES}/a")["spec"], before)

    def test_a_pool_warns_about_ipv6_services(self):
        api = new_server(self.addCleanup, command="dev").start(
            *DUAL, "--load-balancer-pool", "192.0.2.16/28").api
        for name, spec, message, addresses in [
                ("six", {"ipFamilies": ["IPv6"]}, "only IPv4 addresses", []),
                ("both", DUAL_POLICY, "no IPv6 addresses", ["192.0.2.16"])]:
            api.call("POST", SERVICES, service(name, type="LoadBalancer", **spec))
            events = f"/api/v1/events?fieldSelector=involvedObject.name={name}"
            event = eventually(lambda path=events: api.get(path)["items"])[0]
            self.assertEqual(event["type"], "Warning")
            self.assertIn(message, event["message"])
            status = api.get(f"{SERVICES}/{name}")["status"]["loadBalancer"]
            self.assertEqual([one["ip"] for one in status.get("ingress", [])], addresses)

    def test_ipv6_only_is_stored_and_its_range_fills_up(self):
        server = new_server(self.addCleanup, command="dev").start("--service-cidr", "FD00:43::/124")
        server.stop()
        stored = json.loads((server.data / "network.json").read_text())
        self.assertEqual((stored["clusterCIDR"], stored["serviceCIDR"]),
                         ("fd00:10:244::/56", "fd00:43::/124"))
        api = server.start().api
        self.assertEqual(api.get(f"{SERVICES}/kubernetes")["spec"]["clusterIP"], "fd00:43::1")
        self.assertEqual(api.ask("POST", SERVICES, service("a", ipFamilies=["IPv4"]))[0], 422)
        ips = {api.call("POST", SERVICES, service(f"s{i}"))["spec"]["clusterIP"] for i in range(13)}
        self.assertEqual(ips, {f"fd00:43::{i:x}" for i in range(2, 16) if i != 10})
        self.assertIn("is taken", api.ask("POST", SERVICES, service("full"))[1]["message"])

    def test_members_and_workers_join_over_ipv6(self):
        for host in 1, 2, 3:
            subprocess.run(["ip", "address", "add", f"2001:db8::{host}/64", "dev", "lo", "nodad"],
                           check=True)
        first = new_server(self.addCleanup, ip="[2001:db8::1]")
        first.start("--cluster-cidr", "fd00:42::/56,10.42.0.0/16")
        second = new_server(self.addCleanup, "b", ip="[2001:db8::2]")
        first.add_member(second)
        spec = second.api.call("POST", SERVICES, service("a", **DUAL_POLICY))["spec"]
        self.assertEqual(versions(spec["clusterIPs"]), [6, 4])
        wrong = machines.simulated_worker(first.directory, "v4", self.addCleanup, "127.0.0.2")
        self.assertIn("primary family, IPv6", wrong.refusal(
            "--server", f"https://{first.address}", "--token", first.token()))
        machines.simulated_worker(first.directory, "w", self.addCleanup,
                                  "2001:DB8:0::3").join(first)
        self.assertIn({"type": "InternalIP", "address": "2001:db8::3"},
                      first.api.get("/api/v1/nodes/w")["status"]["addresses"])

    def test_the_ipv6_wildcard_serves_both_families(self):
        server = new_server(self.addCleanup, command="dev", ip="[::]").start(*DUAL)
        tls = ssl.create_default_context(cafile=server.data / "pki/ca.crt")
        tls.verify_flags &= ~ssl.VERIFY_X509_STRICT
        tls.load_cert_chain(server.admin_pem)
        for host in "127.0.0.1", "[::1]":
            api = machines.Api(server.address.replace("[::]", host))
            api.tls = tls
            self.assertEqual(api.get("/readyz"), "ok")


if __name__ == "__main__":
    support.require("ip", root=True)
    support.isolate()
    support.main()
