"""Sends the same create requests to Skiff and to kube-apiserver, and compares the outcomes.

Fails on a difference that known_differences.yaml does not list. The directory WORK caches
kube-apiserver's outcomes, and gets a file with both outcomes of each request that differs.
"""

import argparse
import collections
import contextlib
import hashlib
import json
import pathlib
import re
import sys

import yaml
from api_comparison import outcomes, servers
from api_comparison.variants import Variants
from support import ROOT

HERE = pathlib.Path(__file__).resolve().parent
CACHE_INPUTS = ["outcomes.py", "servers.py", "widgets.yaml"]
MODES = ["dry-run", "stored"]


class Reference:
    """kube-apiserver, which is started only for a result that is not cached."""

    def __init__(self, work, profile, stack):
        self.work, self.profile, self.stack = work, profile, stack
        self.client = None

    def get(self, key, compute):
        inputs = [key, self.profile, *((HERE / name).read_text() for name in CACHE_INPUTS)]
        file = self.work / "cache" / hashlib.sha256(json.dumps(inputs).encode()).hexdigest()
        if not file.exists():
            self.client = self.client or self.stack.enter_context(
                servers.running(self.profile, self.work / "kubernetes/bin/kube-apiserver"))
            file.parent.mkdir(exist_ok=True)
            file.with_suffix(".new").write_text(json.dumps(compute(self.client)))
            file.with_suffix(".new").rename(file)
        return json.loads(file.read_text())


def requests(reference, paths):
    """Yields the kind, the name and the variants of each sample."""
    samples = [(f"{sample['apiVersion']}/{sample['kind']}", sample)
               for file in (ROOT / "tests/golden/answers/samples.yaml", HERE / "samples.yaml")
               for sample in yaml.safe_load_all(file.read_text())]
    missing = paths.keys() - dict(samples).keys()
    assert not missing, f"these kinds have no sample: {missing}"
    variants = Variants(
        reference.get("schema", lambda client: client.send("GET", "/openapi/v2")[1]["definitions"]))
    # The smallest stored sample that contains a type gets the added fields of that type.
    samples.sort(key=lambda pair: (pair[0].endswith(("Review", "/Binding")), len(str(pair[1]))))
    for kind, sample in samples:
        yield kind, sample["metadata"].get("name", ""), variants.of(kind, sample)


def run(options, profile, mode):
    """Yields the description of each request, kube-apiserver's outcome, and Skiff's."""
    with contextlib.ExitStack() as stack:
        reference = Reference(options.work.resolve(), profile, stack)
        paths = reference.get("collections", servers.Client.collections)
        skiff = stack.enter_context(servers.running(profile))
        print("Served only by Skiff:", *sorted(skiff.collections().keys() - paths.keys()))
        for kind, name, bodies in requests(reference, paths):
            if not re.search(options.kinds, kind):
                continue

            def create_all(client, path=paths[kind], bodies=bodies):
                client.connection.close()  # The server may have closed an idle connection.
                return [outcomes.create(client, path, body, mode == "dry-run")
                        for body in bodies.values()]
            yield from zip((f"{kind} {name} {change}" for change in bodies),
                           reference.get([mode, bodies], create_all), create_all(skiff),
                           strict=True)


def classify(known, line):
    for section, entries in known.items():
        if any(re.search(pattern, line) for entry in entries for pattern in entry["match"]):
            return section
    print(line, flush=True)
    return "unlisted"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("work", type=pathlib.Path, metavar="WORK")
    parser.add_argument("--profile", choices=servers.PROFILES, action="append")
    parser.add_argument("--mode", choices=MODES, action="append")
    parser.add_argument("--kinds", default="", help="a regular expression for apiVersion/kind")
    options = parser.parse_args()
    known = yaml.safe_load((HERE / "known_differences.yaml").read_text())
    failed = False
    for profile in options.profile or servers.PROFILES:
        for mode in options.mode or MODES:
            counts = collections.Counter()
            with open(options.work / f"{profile}-{mode}.jsonl", "w", buffering=1) as report:
                for request, real, skiff in run(options, profile, mode):
                    sections = {classify(known, f"{request} | {difference}")
                                for difference in outcomes.differences(real, skiff)}
                    counts.update(["requests", *(sections or ["equal"])])
                    if sections:
                        print(json.dumps([request, real, skiff]), file=report)
            print(f"{profile}, {mode}: {dict(counts)}", flush=True)
            failed = failed or counts["unlisted"] > 0 or not counts
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
