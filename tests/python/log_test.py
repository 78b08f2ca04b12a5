"""A cluster's log goes to the logger "skiff", if the program has configured logging."""
import pathlib
import tempfile
import threading
import unittest

import skiff
import support


def forwarders():
    return [thread for thread in threading.enumerate() if thread.name == "skiff-log"]


class LogTest(unittest.TestCase):
    def test_records_have_a_level_and_a_component(self):
        with tempfile.TemporaryDirectory() as directory, self.assertLogs("skiff", "WARNING") as log:
            pathlib.Path(directory, "broken.yaml").write_text("{")
            with skiff.Cluster(runtime="fake", manifest_dir=directory):
                [thread] = forwarders()
            thread.join()
        self.assertIn(("WARNING", "manifests"),
                      [(record.levelname, record.skiff_component) for record in log.records
                       if "broken.yaml" in record.getMessage()])

    def test_a_failed_open_leaves_no_thread(self):
        with self.assertNoLogs("skiff"), self.assertRaises(skiff.InvalidError):
            skiff.Cluster(runtime="fake", nodes=-1)
        for thread in forwarders():
            thread.join(60)
        self.assertEqual(forwarders(), [])

    def test_without_a_handler_nothing_is_forwarded(self):
        with skiff.Cluster(runtime="fake"):
            self.assertEqual(forwarders(), [])


if __name__ == "__main__":
    support.main()
