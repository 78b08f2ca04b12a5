"""The dashboard with 5,000 pods, for skiff-bench. Prints one "NAME VALUE" line a figure.

    SKIFF_BINARY=build/skiff PYTHONPATH=tests:tests/dashboard \\
        unshare --net python3 bench/dashboard.py ROUNDS [PODS]
"""
from __future__ import annotations

import statistics
import subprocess
import sys

from browser import Browser  # type: ignore[import-not-found]
from demo_cluster import DemoCluster  # type: ignore[import-not-found]

PODS_PER_NODE = 100
PODS_PER_DEPLOYMENT = 100

# Runs arguments[2], waits until the page shows arguments[1] in the element arguments[0], and
# returns the milliseconds until the next frame: since the action, or else since navigation began.
MEASURE = """
const [selector, text, action] = arguments;
const start = action ? performance.now() : 0;
if (action) {
  const search = document.getElementById('search');
  search.value = action;
  search.dispatchEvent(new Event('input'));
}
return new Promise(done => {
  const look = () => (document.querySelector(selector)?.textContent.includes(text)
    ? setTimeout(() => done(performance.now() - start)) : requestAnimationFrame(look));
  requestAnimationFrame(look);
});
"""


def deployment(name: str) -> dict[str, object]:
    labels = {"app": name}
    annotations = {"fake.skiff.dev/cpu-usage": "5m", "fake.skiff.dev/memory-usage": "20Mi"}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": {
        "replicas": PODS_PER_DEPLOYMENT, "selector": {"matchLabels": labels}, "template": {
            "metadata": {"labels": labels, "annotations": annotations},
            "spec": {"containers": [{"name": "main", "image": "app:1"}]}}}}


def main(rounds: int, pods: int = 5000) -> None:
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with DemoCluster("--nodes", str(pods // PODS_PER_NODE), manifest=None) as cluster:
        for index in range(pods // PODS_PER_DEPLOYMENT):
            cluster.apply(deployment(f"app-{index}"))
        for index in range(pods // PODS_PER_DEPLOYMENT):
            cluster.ok("wait", f"deployment/app-{index}", "--timeout", "60s", "--for",
                       f"jsonpath={{.status.readyReplicas}}={PODS_PER_DEPLOYMENT}")
        link = cluster.dashboard().link
        samples: dict[str, list[float]] = {}
        with Browser() as browser:
            browser.open(link)
            browser.see("Overview")
            for _ in range(rounds):
                for page, selector, text in (("overview", "#pods-tile", f"of {pods:,} ready"),
                                             ("nodes", ".node", " pods"),
                                             ("pods", ".pager", f"of {pods:,}")):
                    browser.open("about:blank")  # A new fragment alone would not load the page.
                    browser.open(f"{link.split('#')[0]}#/{page}")
                    samples.setdefault(f"{page}_ms", []).append(
                        browser.run(MEASURE, selector, text, ""))
                samples.setdefault("search_ms", []).append(
                    browser.run(MEASURE, ".pager", f"of {PODS_PER_DEPLOYMENT}", "app-0-"))
    for name, values in samples.items():
        print(name, round(statistics.median(values), 1))


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
