"""A cluster's log goes to the logger "libskiff", if the program has configured logging."""
import logging
import pathlib
import signal
import tempfile
import threading
import unittest

import skiff
import support


def forwarders():
    return [thread for thread in threading.enumerate() if thread.name == "skiff-log"]


class LogTest(unittest.TestCase):
    def test_records_have_a_level_and_a_component(self):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        with self.assertLogs("libskiff", "WARNING") as log, self.assertNoLogs("skiff"):
            pathlib.Path(directory, "broken.yaml").write_text("{")
            with skiff.Cluster(runtime="fake", manifest_dir=directory):
                [thread] = forwarders()
            thread.join()
        self.assertIn(("WARNING", "manifests"),
                      [(record.levelname, record.skiff_component) for record in log.records
                       if "broken.yaml" in record.getMessage()])

    def test_a_failed_open_leaves_no_thread(self):
        with self.assertNoLogs("libskiff"), self.assertRaises(skiff.InvalidError):
            skiff.Cluster(runtime="fake", nodes=-1)
        for thread in forwarders():
            thread.join(60)
        self.assertEqual(forwarders(), [])

    def test_the_thread_takes_no_signals(self):
        handler = logging.StreamHandler()
        logging.getLogger().addHandler(handler)
        self.addCleanup(logging.getLogger().removeHandler, handler)
        before = signal.pthread_sigmask(signal.SIG_BLOCK, ())
        with skiff.Cluster(runtime="fake", nodes=0):
            [thread] = forwarders()
            status = pathlib.Path(f"/proc/self/task/{thread.native_id}/status").read_text()
        thread.join()
        blocked = int(status.partition("SigBlk:")[2].split()[0], 16)
        self.assertTrue(blocked >> (signal.SIGUSR2 - 1) & 1)
        self.assertEqual(signal.pthread_sigmask(signal.SIG_BLOCK, ()), before)

    def test_without_a_handler_nothing_is_forwarded(self):
        with skiff.Cluster(runtime="fake"):
            self.assertEqual(forwarders(), [])


if __name__ == "__main__":
    support.main()
