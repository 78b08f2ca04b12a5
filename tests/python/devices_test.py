"""The option `devices` of a Cluster and of a Worker."""
import pathlib
import tempfile
import unittest

import skiff

DEVICES = "resources: {example.com/sink: {units: [{files: [/dev/null]}, {files: [/dev/zero]}]}}"


class DevicesTest(unittest.TestCase):
    def test_a_cluster_and_a_worker_advertise_their_units(self):
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        file = directory / "devices.yaml"
        with self.assertRaisesRegex(skiff.NotFoundError, "devices file"):
            skiff.Cluster(runtime="fake", devices=file)
        file.write_text(DEVICES)
        options = {"runtime": "fake", "devices": file, "direct_routing": True}
        with skiff.Cluster(directory / "server", listen="127.0.0.1:0", **options) as cluster, \
                skiff.Worker(directory / "worker", cluster.url,
                             skiff.create_join_token(directory / "server"), name="edge",
                             node_ip="127.0.0.2", **options):
            for name in "node-0", "edge":
                allocatable = cluster.get("node", name)["status"]["allocatable"]
                self.assertEqual(allocatable["example.com/sink"], "2")


if __name__ == "__main__":
    unittest.main()
