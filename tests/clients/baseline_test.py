"""What the API says, recorded: discovery, OpenAPI, the lists of a new cluster, health and errors.
Any drift fails; one that is meant is recorded with --rewrite, and its diff is read.

    python3 baseline_test.py [--rewrite] [discovery | openapi | lists | answers]

Each transcript of tests/golden/api/ has a `skiff dev` of its own. SKIFF_BINARY is the program.
"""

import os
import pathlib
import sys
import tempfile

import transcript
from support.dev_cluster import DevCluster

HERE = pathlib.Path(__file__).resolve().parent
FOLDER = HERE.parent / "golden" / "api"


def play(script):
    with tempfile.TemporaryDirectory(prefix="skiff-baseline-") as directory:
        with DevCluster(directory, nodes=0, listen="http://127.0.0.1:0") as cluster:
            environment = {"PATH": f"{HERE}/bin:{os.environ['PATH']}", "LANG": "C.UTF-8",
                           "SERVER": cluster.url.removeprefix("http://")}
            return {step: step.run(directory, environment) for step in script.steps()}


if __name__ == "__main__":
    sys.exit(transcript.perform(FOLDER, sys.argv[1:], play))
