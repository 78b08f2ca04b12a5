"""The wall clock is stepped and the monotonic clock is not, as after a suspend."""

import base64
import datetime
import json
import os
import pathlib
import time
import unittest

import support
from support import eventually, image, lan
from support.machines import PODS, Api

FAKETIME = next(pathlib.Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)
BATCH = "/apis/batch/v1/namespaces/default"


class SteppedClock(unittest.TestCase):
    def setUp(self):
        site = lan.Lan(self.addCleanup, booted=True)
        self.server = site.server("s", "--nodes", "1")
        image.load_image(self.server.data, site.directory / "image.tar")
        self.offset = site.directory / "clock"
        self.step("+0")
        self.server.launch = lambda *words: setattr(self.server, "process", support.Daemon(
            *words, "--data-dir", self.server.data, host=self.server.host,
            log=f"{self.server.data}.log", env=dict(os.environ, HOME=str(site.directory)),
            prefix=["env", f"LD_PRELOAD={FAKETIME}", f"FAKETIME_TIMESTAMP_FILE={self.offset}",
                    "FAKETIME_CACHE_DURATION=1", "FAKETIME_DONT_FAKE_MONOTONIC=1",
                    "FAKETIME_FORCE_MONOTONIC_FIX=0"]))
        self.api = self.server.start().api

    def step(self, offset):
        self.offset.with_suffix(".new").write_text(offset)
        self.offset.with_suffix(".new").rename(self.offset)

    def token(self):
        return next(self.server.data.glob("nodes/*/volumes/*/t/token")).read_text()

    def hours_ahead(self):
        claims = json.loads(base64.urlsafe_b64decode(self.token().split(".")[1] + "=="))
        return round((claims["iat"] - time.time()) / 3600)

    def test_timers_follow_the_wall_clock(self):
        pod = image.pod("p", volumes=[
            {"name": "t", "projected": {"sources": [{"serviceAccountToken": {"path": "token"}}]}}])
        pod["spec"]["containers"][0]["volumeMounts"] = [{"name": "t", "mountPath": "/t"}]
        self.api.call("POST", PODS, pod)
        self.api.call("POST", PODS, image.pod("limited", activeDeadlineSeconds=3 * 3600))
        template = {"spec": image.pod("", "echo")["spec"]}
        hour = (datetime.datetime.now(datetime.UTC).hour + 3) % 24
        self.api.call("POST", f"{BATCH}/cronjobs", {"metadata": {"name": "daily"}, "spec": {
            "schedule": f"0 {hour} * * *", "timeZone": "UTC",
            "jobTemplate": {"spec": {"template": template}}}})
        for name in "p", "limited":
            eventually(lambda name=name: self.api.phase(name), "Running")
        self.assertEqual(self.api.get(f"{BATCH}/jobs")["items"], [])

        for hours in 8, 2:  # After the step back, the token is not valid yet.
            self.step(f"+{hours}h")
            eventually(self.hours_ahead, hours)
            as_pod = Api(self.server.address, token=self.token(), enter=self.server.enter)
            self.assertEqual(as_pod.ask("GET", "/api")[0], 200)
            eventually(lambda: len(self.api.get(f"{BATCH}/jobs")["items"]), 1)
            eventually(lambda: self.api.phase("limited"), "Failed")


if __name__ == "__main__":
    if FAKETIME is None:
        support.skip("needs faketime")
    lan.main()
