"""Every build writes table files that RocksDB 7.8 reads, whatever its own version's defaults."""
import pathlib
import struct
import tempfile
import unittest

import skiff

# The footer of a block-based table: the checksum type, two block handles, the format version and
# the magic number.
FOOTER = struct.Struct("<B40xIQ")
XXH3, MAGIC = 4, 0x88E241B785F4CFF7


class TableFormatTest(unittest.TestCase):
    def test_checksum_version_and_compression(self):
        data = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "data")
        for name in ("first", "second"):  # The second start writes the log's entries to tables.
            with skiff.Cluster(runtime="fake", data_dir=data) as cluster:
                cluster.apply({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name},
                               "data": {"text": "x" * 10000}})
        tables = [path.read_bytes() for path in data.rglob("*.sst")]
        self.assertEqual({FOOTER.unpack(table[-FOOTER.size:]) for table in tables},
                         {(XXH3, 5, MAGIC)})
        for table in tables:  # The properties block names the compression; its keys share prefixes.
            self.assertRegex(table, rb"ression(Snappy|NoCompression)")


if __name__ == "__main__":
    unittest.main()
