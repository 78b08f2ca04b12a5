"""`skiff dev` with simulated pods, and `skiff dashboard` in front of it."""

import json
import pathlib

from support.home import Home

HERE = pathlib.Path(__file__).resolve().parent


class DemoCluster(Home):
    def __init__(self, *flags, manifest=HERE / "shop.yaml"):
        super().__init__()
        self.server = self.dev(*flags)
        if manifest:
            self.ok("apply", "-f", str(manifest))

    def dashboard(self, *flags):
        """The process, with its login `link`."""
        process = self.start("dashboard", *flags)
        process.link = process.stdout.readline().strip()
        assert process.link.startswith("http://"), process.link
        return process

    def apply(self, manifest):
        self.ok("apply", "-f", "-",
                given=manifest if isinstance(manifest, str) else json.dumps(manifest))

    def get(self, *words):
        return json.loads(self.ok("get", *words, "-o", "json"))
