"""examples/platform: visits wake the visited applications, and no others."""
import concurrent.futures
import contextlib
import subprocess
import sys
import unittest

from ingress.ingress_case import fetch
from support import BUILD, ROOT, eventually
from support.lan import main

PROGRAM = ROOT / "examples/platform/host.py"


def status_of(host):
    with contextlib.suppress(OSError):
        return fetch(host).status


class Platform(unittest.TestCase):
    def test_visits(self):
        self.assertLess(len(PROGRAM.read_text().splitlines()), 100)
        program = self.enterContext(subprocess.Popen(
            ["env", f"SKIFF_LIBRARY={BUILD}/libskiff.so", sys.executable, "-B", PROGRAM, "--idle",
             "1s"], text=True, stdout=subprocess.PIPE))
        self.addCleanup(program.terminate)
        self.assertIn("app-199.localhost", program.stdout.readline())
        self.assertEqual(program.stdout.readline(), "awake: none\n")
        eventually(lambda: status_of("app-0.localhost"), 200)
        names = ["app-7", "app-100", "app-199"]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            bodies = list(pool.map(lambda name: fetch(f"{name}.localhost").body.decode(), names))
        self.assertEqual(bodies, [f"This is {name}\n" for name in names])
        seen = set()
        while not (seen >= set(names) and "none" in seen):
            words = program.stdout.readline().split()
            self.assertEqual(words[:1], ["awake:"])
            seen = seen - {"none"} | set(words[1:])
        self.assertEqual(seen, {"none", "app-0", *names})


if __name__ == "__main__":
    main()
