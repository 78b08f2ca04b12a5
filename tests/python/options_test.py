"""Keywords come from the library's table of options, and the positional order is fixed."""
import inspect
import pathlib
import tempfile
import unittest

import skiff
import skiff.aio
import support

POSITIONAL = """data_dir nodes runtime listen verbosity controllers admission runtimes clock seed
    permute_order controllers_off member members cluster_cidr service_cidr service_node_port_range
    cluster_domain registries devices direct_routing disable load_balancer_pool schedulers
    scheduling_strategy eviction_hard datastore encryption_key_file audit lightweight_nodes strict
    pod_max_pids ingress_exclusive_hosts ingress_trusted_proxies auto_complete pod_rules
    auto_advance test_api manifest_dir backup_config authentication_config ipv6_routed options"""


class OptionsTest(unittest.IsolatedAsyncioTestCase):
    def test_the_positional_order_stays(self):
        self.assertEqual(list(inspect.signature(skiff.Cluster).parameters), POSITIONAL.split())

    async def test_a_row_without_a_parameter_is_a_keyword(self):
        absent = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "tokens.csv")
        with self.assertRaisesRegex(skiff.SkiffError, "tokens.csv"):
            await skiff.aio.Cluster(runtime="fake", listen="127.0.0.1:0", token_auth_file=absent)
        with self.assertRaisesRegex(skiff.InvalidError, "option certificate_lifetime"):
            skiff.Worker(absent, certificate_lifetime=-1.5)

    def test_bad_keywords_are_rejected(self):
        for cls, options, kind, words in (
                (skiff.Cluster, {"node": 2}, TypeError, "unexpected keyword argument 'node'"),
                (skiff.Cluster, {"node_ip": None}, TypeError, "'node_ip'"),
                (skiff.Cluster, {"kubeconfig": "a"}, TypeError, "'kubeconfig'"),
                (skiff.Worker, {"nodes": 2}, TypeError, "'nodes'"),
                (skiff.Cluster, {"listen": 6443}, TypeError, "want a string"),
                (skiff.Cluster, {"process_env": {"A=B": "c"}}, skiff.InvalidError, "contains '='")):
            with self.subTest(options), self.assertRaisesRegex(kind, words):
                cls(None, **options)


if __name__ == "__main__":
    support.main()
