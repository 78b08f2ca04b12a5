"""--config FILE reaches the program. tests/options/ has the tables of keys and values."""
import subprocess
import unittest

import skiff
import support
from support import SKIFF, daemon, ports


class ConfigTest(unittest.TestCase):
    def setUp(self):
        self.root = daemon.temporary_directory(self.addCleanup)
        self.config = self.root / "skiff.yaml"

    def test_a_flag_replaces_the_value_in_the_file(self):
        kubeconfig = self.root / "kubeconfig"
        self.config.write_text(f"""
            data-dir: {self.root}/data
            kubeconfig: {kubeconfig}
            listen: 127.0.0.1:0
            peer-listen: 127.0.0.1:{ports.free_port()}
            name: first
            runtime: fake
            nodes: 3
            audit-log-maxbackup: 0""")
        with daemon.start("server", "--config", self.config, "--nodes", "2",
                          "--audit-log-maxbackup=1"), skiff.connect(kubeconfig) as cluster:
            self.assertEqual([node["metadata"]["name"] for node in cluster.list("nodes")],
                             ["first-node-0", "first-node-1"])

    def test_errors_say_where_the_value_is_from(self):
        self.config.write_text("strict: true\nnodes: two")
        for words, message in (
                (["dev", "--config", self.config], f'{self.config}: nodes: "two" is not an'),
                (["dev", "--config", self.config, "--nodes", "x"], '--nodes: "x" is not an'),
                (["node", "--config", self.config], "nodes: `skiff node` has no such option"),
                (["server", "--config", self.config, "--nodes=1"], "--data-dir is required"),
                (["dev", "--config", self.root / "absent"], f"--config: {self.root}/absent"),
                (["dev", "--lightweight-nodes=false", "--nodes=1001"], "is not from 0 to 1000")):
            with self.subTest(words):
                result = subprocess.run([SKIFF, *words], capture_output=True, text=True, timeout=60,
                                        check=False, env={"HOME": str(self.root)})
                self.assertNotEqual(result.returncode, 0)
                self.assertIn(message, result.stderr)


if __name__ == "__main__":
    support.main()
