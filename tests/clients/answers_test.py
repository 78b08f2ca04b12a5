#!/usr/bin/python3
"""Whether objects, and what is wrong with them, are answered as Kubernetes answers.

Each object of golden/answers/samples.yaml is created (a dry run), and then with each of its fields
changed: gone, doubled, of another type, out of range. Then it is there, and each of these is to
replace it, or to replace its status. golden/answers/{creates,updates,statuses}.jsonl hold what
Kubernetes' own server said to those that it said something new to: the object it made, its errors,
its warnings.

    answers_test.py                      asks `skiff dev`, and prints what it answers otherwise
    answers_test.py --record URL TOKEN   asks a kube-apiserver too, writes down its answers anew,
                                         and prints those that `skiff dev` does not give
"""

import argparse
import contextlib
import copy
import http.client
import json
import pathlib
import re
import ssl
import sys
import tempfile
import urllib.parse

import yaml
from support.dev_cluster import DevCluster

FOLDER = pathlib.Path(__file__).resolve().parent.parent / "golden" / "answers"
WRITES = ["creates", "updates", "statuses"]

# What a field may be changed to, by the type of what it is.
WRONG = {
    str: ["", "A_b!", "x" * 300, 7, None, "b.c", " a"],
    int: [0, -1, 2**31, "5", 1.5, None, 100000],
    bool: ["true", None],
    list: [[], None, "x", {}],
    dict: [{}, None, "x", []],
}
# What differs from run to run, wherever it is.
VOLATILE = {"uid", "resourceVersion", "creationTimestamp", "managedFields", "clusterIP",
            "clusterIPs", "nodePort", "healthCheckNodePort", "lastTransitionTime"}
ALSO_VOLATILE = [
    (re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"), "UID"),
    (re.compile(r"20\d\d-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z"), "TIME"),
    (re.compile(r"-[bcdfghjklmnpqrstvwxz2456789]{5}\b"), "-SUFFIX"),
    # What follows speaks of the types of a program in Go.
    (re.compile(r"(cannot be handled as an? \w+): .*"), r"\1"),
    (re.compile(r"(value: )(\{.*?\}|null|\[\])(?=: )"), r"\1{}"),
    (re.compile(r"x{50,}"), "x…"),
    # And these tell what has changed.
    (re.compile(r"(pod updates may not change fields other than |is immutable after creation).*",
                re.DOTALL), r"\1"),
]


class Api:
    """One connection to a server."""

    def __init__(self, url, token=None):
        parts = urllib.parse.urlsplit(url)
        secure = {"context": ssl._create_unverified_context()} if parts.scheme == "https" else {}
        kind = http.client.HTTPSConnection if secure else http.client.HTTPConnection
        self.connection = kind(parts.hostname, parts.port, timeout=30, **secure)
        self.headers = {"Content-Type": "application/json"}
        if token:
            self.headers["Authorization"] = f"Bearer {token}"

    def ask(self, method, path, body=None, **headers):
        """The status, the JSON and the warnings of the answer."""
        self.connection.request(method, path, json.dumps(body) if body else None,
                                {**self.headers, **headers})
        response = self.connection.getresponse()
        return (response.status, json.loads(response.read()),
                response.headers.get_all("Warning") or [])

    def collections(self):
        """The path on which objects of each API version and kind are created."""
        groups = self.ask("GET", "/apis")[1]["groups"]
        versions = ["v1"] + [one["groupVersion"] for group in groups for one in group["versions"]]
        found = {}
        for version in versions:
            root = "/api/v1" if version == "v1" else f"/apis/{version}"
            for resource in self.ask("GET", root)[1]["resources"]:
                inside = "/namespaces/default" if resource["namespaced"] else ""
                if "/" not in resource["name"]:
                    found[version, resource["kind"]] = f"{root}{inside}/{resource['name']}"
        return found


def mutations(value, path=()):
    """Pairs of a path and what comes there: [value], or [] for nothing."""
    if path:
        yield path, []
        for wrong in WRONG.get(type(value), []):
            yield path, [wrong]
        if isinstance(value, bool):
            yield path, [not value]
    if isinstance(value, dict):
        yield (*path, "unknownField"), [1]
        for key, inner in value.items():
            if path or key not in ("apiVersion", "kind"):
                yield from mutations(inner, (*path, key))
    if isinstance(value, list) and value:
        yield path, [value + value[:1]]
        for index, inner in enumerate(value):
            yield from mutations(inner, (*path, index))


def mutated(sample, path, new):
    """The sample with that at the path."""
    if not path:
        return sample
    made = copy.deepcopy(sample)
    place = made
    for step in path[:-1]:
        place = place[step]
    if new:
        place[path[-1]] = new[0]
    else:
        del place[path[-1]]
    return made


def steady(value):
    """The same JSON without what differs from run to run."""
    if isinstance(value, dict):
        return {key: steady(inner) for key, inner in value.items() if key not in VOLATILE}
    if isinstance(value, list):
        return [steady(item) for item in value]
    if isinstance(value, str):
        for pattern, name in ALSO_VOLATILE:
            value = pattern.sub(name, value)
    return value


def is_established(api, url):
    conditions = api.ask("GET", url)[1]["status"]["conditions"] or []
    return any((one["type"], one["status"]) == ("Established", "True") for one in conditions)


@contextlib.contextmanager
def present(api, path, sample):
    """The sample is there meanwhile; gives whether it is."""
    url = f"{path}/{sample['metadata'].get('name')}"

    def remove():
        for _ in range(2):
            api.ask("DELETE", url, {"gracePeriodSeconds": 0})
            api.ask("PATCH", url, {"metadata": {"finalizers": None}},
                    **{"Content-Type": "application/merge-patch+json"})
    remove()
    made = api.ask("POST", path, sample)[0] == 201
    # Only then some of it may not be changed any more.
    while made and sample["kind"] == "CustomResourceDefinition" and not is_established(api, url):
        pass
    try:
        yield made and api.ask("GET", url)[0] == 200
    finally:
        remove()


def send(api, write, path, sample):
    """The dry run of that write."""
    if write == "creates":
        return api.ask("POST", f"{path}?dryRun=All", sample)
    url = f"{path}/{sample['metadata']['name']}"
    while True:
        now = api.ask("GET", url)[1]
        version = now["metadata"]["resourceVersion"]
        named = {**sample, "metadata": {**sample["metadata"], "resourceVersion": version}}
        part = ""
        if write == "statuses":
            part = "/status"
            named.setdefault("status", now.get("status", {}))  # Here controllers write them.
        found = api.ask("PUT", f"{url}{part}?dryRun=All", named)
        if "has been modified" not in str(found[1].get("message")):
            return found  # Else a controller was faster.


def answer(api, write, path, sample, where, new):
    """What becomes of it: of an error its message, of the sample itself the object."""
    status, body, warnings = send(api, write, path, mutated(sample, where, new))
    result = {"status": status}
    if status >= 300:
        result["message"] = steady(body["message"])
    elif not where and write == "creates":
        result["object"] = steady(body)
    if warnings:
        result["warnings"] = steady(warnings)
    return result


def essence(kind, result):
    """Alike for answers that say the same of another field or value."""
    text = json.dumps([result.get("message"), result.get("warnings")])
    return kind, re.sub(r"\[\d+\]|\\\"(\\\\.|[^\\])*?\\\"|-?\d+", "", text)


def changes_for(write, sample):
    """What of the sample is changed for that write."""
    yield (), []
    for where, new in mutations(sample):
        if write == "creates" or (where != ("metadata",) and where[:2] != ("metadata", "name")):
            yield where, new


def new_answers(api, write, samples):
    """What a kube-apiserver says; of answers that say the same, the first."""
    paths = api.collections()
    seen = set()
    for number, sample in enumerate(samples):
        path = paths[sample["apiVersion"], sample["kind"]]
        needed = present(api, path, sample) if write != "creates" else contextlib.nullcontext(True)
        with needed as there:
            for where, new in changes_for(write, sample) if there else []:
                try:
                    result = answer(api, write, path, sample, where, new)
                except http.client.RemoteDisconnected:
                    continue  # It has no answer to everything.
                said = essence(sample["kind"], result)
                if not where or said not in seen:
                    yield [number, list(where), new, result]
                seen.add(said)


def disagreements(api, write, samples, answers):
    """Those of the answers that `api` does not give; prints both."""
    paths = api.collections()
    for number, sample in enumerate(samples):
        own = [one for one in answers if one[0] == number]
        path = paths[sample["apiVersion"], sample["kind"]]
        needed = own and write != "creates"
        with present(api, path, sample) if needed else contextlib.nullcontext():
            for _, where, new, expected in own:
                result = answer(api, write, path, sample, where, new)
                if result == expected:
                    continue
                place = ".".join(map(str, where)) or "as it is"
                print(f"{write}: {sample['kind']} {sample['metadata'].get('name')}, {place}: "
                      f"{json.dumps(new)[1:-1] or 'nothing'}\n- {json.dumps(expected)}\n"
                      f"+ {json.dumps(result)}\n")
                yield [number, where, new, expected]


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--record", nargs=2, metavar=("URL", "TOKEN"))
    recorded = parser.parse_args().record
    samples = list(yaml.safe_load_all((FOLDER / "samples.yaml").read_text(encoding="utf-8")))
    wrong = 0
    with tempfile.TemporaryDirectory(prefix="skiff-answers-") as directory:
        with DevCluster(directory, nodes=0, listen="http://127.0.0.1:0") as cluster:
            # The answers were recorded from a server without a default StorageClass.
            Api(cluster.url).ask("PATCH", "/apis/storage.k8s.io/v1/storageclasses/local-path",
                                 {"metadata": {"annotations": None}},
                                 **{"Content-Type": "application/merge-patch+json"})
            # Nor had it a default IngressClass.
            Api(cluster.url).ask("PATCH", "/apis/networking.k8s.io/v1/ingressclasses/skiff",
                                 {"metadata": {"annotations": None}},
                                 **{"Content-Type": "application/merge-patch+json"})
            for write in WRITES:
                file = FOLDER / f"{write}.jsonl"
                if recorded:
                    answers = list(new_answers(Api(*recorded), write, samples))
                else:
                    lines = file.read_text(encoding="utf-8").splitlines()
                    answers = [json.loads(line) for line in lines]
                others = list(disagreements(Api(cluster.url), write, samples, answers))
                print(f"{write}: {len(answers)} answers, {len(others)} differ")
                wrong += len(others)
                if recorded:
                    file.write_text("".join(json.dumps(one, ensure_ascii=False) + "\n"
                                            for one in answers if one not in others),
                                    encoding="utf-8")
    return 1 if wrong and not recorded else 0


if __name__ == "__main__":
    sys.exit(main())
