"""examples/autoscaling with real containers: the producers are scaled in the browser, and the
processors follow the queue up and down. `ninja -C build autoscaling_example` runs it."""

import os
import pathlib
import re
import signal
import subprocess
import unittest

import browser
from browser import ENTER, Browser
from support import eventually

RUN = pathlib.Path(__file__).resolve().parents[2] / "examples/autoscaling/run.sh"
SCALING_SECONDS = 180


class AutoscalingExample(unittest.TestCase):
    def setUp(self):
        self.example = self.enterContext(subprocess.Popen(
            ["sh", RUN], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True,
            start_new_session=True))
        self.addCleanup(self.interrupt)
        self.browser = self.enterContext(Browser())
        for line in self.example.stdout:
            if found := re.search(r"KUBECONFIG=(\S+)/kubeconfig", line):
                self.directory = pathlib.Path(found[1])
            if line.startswith("http://"):
                return self.browser.open(line.strip())
        self.fail("the example printed no link")

    def interrupt(self):
        if self.example.poll() is None:
            os.killpg(self.example.pid, signal.SIGINT)  # As Ctrl-C does.
        return self.example.wait(60)

    def scale_producers(self, replicas):
        self.browser.go("workloads")
        self.browser.click("[aria-label='Scale producer']")
        self.browser.press(f"{replicas}{ENTER}")
        self.browser.see(f"producer default Deployment \\w+ {replicas}/{replicas}")
        self.browser.go("overview")

    def await_graph(self, title, holds):
        try:
            eventually(lambda: (values := self.browser.graph(title)) and holds(values[-1]),
                       patience=SCALING_SECONDS, interval=0.5)
        except AssertionError:
            self.fail(f"{title}: {self.browser.texts('main')}")

    def test_processors_follow_the_queue(self):
        self.browser.see("5 ?of 5 ready", "#nodes-tile")
        self.scale_producers(5)
        self.await_graph("queue_length", lambda length: length > 50)
        self.await_graph("Replicas", lambda replicas: replicas >= 6)
        self.await_graph("CPU", lambda cores: cores > 0)

        self.browser.go("replicationcontrollers/default/processor")
        self.browser.see("Running", "#pods tbody tr")
        self.assertGreater(len(set(self.browser.texts("#pods a[href^='#/nodes']"))), 1)
        self.browser.click("#pods td.name a")
        self.browser.click(".tabs a[href$=logs]")
        self.browser.see("processed", "#log")
        lines = len(self.browser.texts("#log div"))
        browser.eventually(lambda: len(self.browser.texts("#log div")) > lines)

        self.scale_producers(0)
        self.await_graph("queue_length", lambda length: length < 10)
        self.await_graph("Replicas", lambda replicas: replicas == 1)
        self.assertGreaterEqual(max(self.browser.graph("Replicas")), 6)
        self.assertEqual(self.browser.errors(), [])
        self.assertEqual(self.interrupt(), 0)
        self.assertFalse(self.directory.exists())


if __name__ == "__main__":
    browser.main()
