"""The extractor of the API tables, on a small module that a stand-in for `go` provides."""

import csv
import os
import subprocess
import sys
import unittest

import support
from support import ROOT, temporary_directory

TYPES = """package v1

// +enum
type Colour string

const (
\tColourRed Colour = "Red"
\tColourBlue Colour = "Blue"
)

type Widget struct {
\tmetav1.TypeMeta `json:""`
\t// +default=ref(ColourRed)
\t// +featureGate=Paint
\tColour *Colour `json:"colour,omitempty" protobuf:"bytes,1,opt,name=colour"`
\t// +listType=set
\t// +k8s:beta(since: "1.37")=+k8s:maxItems=4
\tParts []string `json:"parts" patchStrategy:"merge" protobuf:"bytes,2,rep,name=parts"`
}
"""
PROTO = "message Widget {\n  optional string colour = 1;\n  repeated string parts = 2;\n}\n"
# Every module is the same directory, and k8s.io/kubernetes is not published.
GO = """#!/bin/sh
case $4 in
  k8s.io/kubernetes@*) echo '{"Error": "not published"}';;
  *) echo "{\\"Dir\\": \\"${0%/*}/module\\"}";;
esac
"""


class Extractor(unittest.TestCase):
    def setUp(self):
        self.directory = temporary_directory(self.addCleanup)
        self.package = self.directory / "module/core/v1"
        self.package.mkdir(parents=True)
        (self.package / "types.go").write_text(TYPES)
        (self.directory / "go").write_text(GO)
        (self.directory / "go").chmod(0o755)

    def extract(self, proto):
        """Returns what the extractor printed, and the rows of the fields."""
        (self.package / "generated.proto").write_text(proto)
        result = subprocess.run(
            [sys.executable, "-B", ROOT / "tools/api_tables/extract.py", "v0.99.0", "--tables",
             self.directory], env={**os.environ, "PATH": f"{self.directory}:/usr/bin:/bin"},
            capture_output=True, text=True, check=True)
        self.assertIn("not published", result.stderr)
        with (self.directory / "api-fields.tsv").open() as file:
            return result.stdout, list(csv.DictReader(file, delimiter="\t", quoting=csv.QUOTE_NONE))

    def test_tags_and_markers_become_columns(self):
        printed, (colour, parts) = self.extract(PROTO)
        self.assertIn("added core v1 Widget 1 colour featureGate=Paint", printed)
        self.assertEqual(
            [colour[key] for key in ("enum", "enum_closed", "default", "required", "go_pointer")],
            ["Red|Blue", "y", '"Red"', "n", "y"])
        self.assertEqual(
            [parts[key] for key in ("listType", "patchStrategy", "required", "validation_tags")],
            ["set", "merge", "y", "k8s:maxItems=4"])

    def test_a_removed_field_stays_and_a_changed_type_is_flagged(self):
        self.extract(PROTO)
        printed, rows = self.extract("message Widget {\n  optional int32 colour = 1;\n}\n")
        self.assertIn("INCOMPATIBLE core v1 Widget 1 colour: proto_type", printed)
        self.assertIn("removed core v1 Widget 2 parts", printed)
        self.assertEqual([row["json_name"] for row in rows], ["colour", "parts"])


if __name__ == "__main__":
    support.main()
