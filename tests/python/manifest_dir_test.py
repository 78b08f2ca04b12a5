"""The manifest directory in each kind of embedded control plane."""

import json
import unittest

import skiff
import support


class ManifestDirTest(unittest.TestCase):
    def test_server_side_apply_works_with_every_clock_and_number_of_members(self):
        directory = support.temporary_directory(self.addCleanup)
        (directory / "large.json").write_text(json.dumps({
            "apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "large"},
            "data": {"text": "x" * 300_000}}))
        for options in {}, {"clock": "virtual"}, {"members": 3}, {"clock": "virtual", "members": 3}:
            with self.subTest(**options), skiff.Cluster(
                    runtime="fake", manifest_dir=directory, **options) as cluster:
                support.eventually(lambda: "large" in [
                    one["metadata"]["name"] for one in cluster.list("configmaps")])


if __name__ == "__main__":
    support.main()
