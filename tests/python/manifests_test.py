"""The library reads manifests as kubectl does."""
import unittest

import skiff
from simulated import ClusterTest

TYPED_LIST = """apiVersion: v1
kind: ConfigMapList
items:
- metadata: {name: a, labels: &team {team: blue}}
  data: {<<: [*team, {team: red, owner: é}], version: !!str 1.10}
"""


class Manifests(ClusterTest):
    nodes = 0

    def test_typed_lists_and_merges_in_every_encoding(self):
        for encoding in ("utf-8", "utf-8-sig", "utf-16"):
            self.cluster.apply(TYPED_LIST.encode(encoding))
            self.assertEqual(self.cluster.get("cm", "a")["data"],
                             {"team": "blue", "owner": "é", "version": "1.10"})
            self.cluster.delete("cm", "a")

    def test_an_encoding_error_names_its_line(self):
        for text, line in ((TYPED_LIST.encode("latin-1"), 5),
                           (TYPED_LIST.encode("utf-16") + b"x", 6)):
            with self.assertRaisesRegex(skiff.InvalidError, f"at line {line}"):
                self.cluster.apply(text)


if __name__ == "__main__":
    unittest.main()
