"""`skiff convert` writes what Kubernetes wrote: for every fixture of a served kind, from each of
its three encodings to each. Protobuf and YAML to the byte, JSON to the value."""

import json
import pathlib
import subprocess
import unittest

from support import SKIFF

FIXTURES = pathlib.Path(__file__).resolve().parent.parent / "api" / "fixtures"
ENCODINGS = {"json": ".json", "yaml": ".yaml", "protobuf": ".pb"}


def convert(source, encoding="yaml"):
    """`source` is a file, or bytes for standard input."""
    name, given = ("-", source) if isinstance(source, bytes) else (source, b"")
    return subprocess.run([SKIFF, "convert", "-o", encoding, name], input=given, check=False,
                          capture_output=True)


class Convert(unittest.TestCase):
    def agree(self, encoding, wanted, got):
        if encoding == "json":
            self.assertEqual(json.loads(got), json.loads(wanted))
        elif encoding == "yaml":
            self.assertEqual(got.decode(), wanted.decode())
        else:
            self.assertEqual(got, wanted)

    def test_every_fixture_from_every_encoding_to_every_other(self):
        converted = 0
        for fixture in sorted(FIXTURES.glob("*.pb")):
            said = convert(fixture.with_suffix(".json")).stderr
            if b"no matches for kind" in said or b"both kind and apiVersion" in said:
                continue  # Options and answers are no objects.
            converted += 1
            for source in ENCODINGS.values():
                for encoding, suffix in ENCODINGS.items():
                    with self.subTest(f"{fixture.stem}{source} to {encoding}"):
                        said = convert(fixture.with_suffix(source), encoding)
                        self.assertEqual((said.returncode, said.stderr), (0, b""))
                        self.agree(encoding, fixture.with_suffix(suffix).read_bytes(), said.stdout)
        self.assertGreater(converted, 20)

    def test_documents_and_lists(self):
        maps = [{"kind": "ConfigMap", "apiVersion": "v1", "metadata": {"name": name}}
                for name in "ab"]
        text = b"---\n".join(json.dumps(item).encode() + b"\n" for item in maps)
        document = "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: "
        both = f"{document}a\n---\n{document}b\n"
        self.assertEqual(convert(text).stdout.decode(), both)
        of_any = json.dumps({"kind": "List", "apiVersion": "v1", "items": maps}).encode()
        self.assertEqual(convert(of_any).stdout.decode(), both)
        refused = convert(text, "protobuf")
        self.assertEqual(refused.returncode, 1)
        self.assertIn("holds 2 objects", refused.stderr.decode())
        typed = {"kind": "ConfigMapList", "apiVersion": "v1", "metadata": {"resourceVersion": "7"},
                 "items": [{"metadata": {"name": name}} for name in "ab"]}
        as_protobuf = convert(json.dumps(typed).encode(), "protobuf").stdout
        self.assertTrue(as_protobuf.startswith(b"k8s\0"))
        self.assertEqual(json.loads(convert(as_protobuf, "json").stdout), typed)

    def test_what_would_be_lost_is_refused(self):
        for text, wanted in {
                b"kind: Pod\napiVersion: v1\nspec: {naem: []}": 'unknown field "spec.naem"',
                b"kind: Pod\napiVersion: v2": 'no matches for kind "Pod" in version "v2"',
                b"kind: Pod": "needs both kind and apiVersion",
                b"": "holds no object",
                b"k8s\0junk": "protobuf envelope"}.items():
            said = convert(text)
            self.assertEqual((said.returncode, said.stdout), (1, b""), text)
            self.assertIn(wanted, said.stderr.decode())
            self.assertIn("error: standard input: ", said.stderr.decode())


if __name__ == "__main__":
    unittest.main()
