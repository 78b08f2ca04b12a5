"""Reports rounds that timed Skiff and a peer side by side, in the form that skiff-bench reads."""
from __future__ import annotations

import statistics
from collections.abc import Sequence


def report(rounds: Sequence[tuple[Sequence[float], Sequence[float]]]) -> None:
    """Each round holds Skiff's times and the peer's, in milliseconds."""
    medians = [(statistics.median(ours), statistics.median(theirs)) for ours, theirs in rounds]
    for side, name in enumerate(("skiff", "peer")):
        print(name, "p50_ms", statistics.median(pair[side] for pair in medians))
        print(name, "max_ms", max(max(pair[side]) for pair in rounds))
    print("ratio", statistics.median(theirs / ours for ours, theirs in medians))
