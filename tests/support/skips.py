"""Prints the skips in the JUnit files of ctest, and exits with 1 if one of them is not allowed."""

import argparse
import pathlib
import re
import sys
from collections.abc import Iterator
from xml.etree import ElementTree

ALLOWED = pathlib.Path(__file__).resolve().parents[1] / "allowed_skips.txt"
SKIP = re.compile(r"\bSKIPPED: *(.*)")
# The summaries of unittest, pytest and GoogleTest.
SUMMARY = re.compile(r"^(?:OK|FAILED) \(.*\bskipped=(\d+)"
                     r"|\b(\d+) skipped\b.* in [\d.]+s"
                     r"|^\[  SKIPPED \] (\d+) tests?\b", re.MULTILINE)
TRUNCATED = re.compile(r"test output was removed since it exceeds the threshold")


def read_allowed(path: pathlib.Path) -> list[tuple[re.Pattern[str], str]]:
    """Returns the patterns of the list, each with its reason."""
    allowed = []
    for number, line in enumerate(path.read_text(encoding="utf-8").splitlines(), 1):
        if not line.strip() or line.startswith("#"):
            continue
        pattern, _, reason = (part.strip() for part in line.partition(" # "))
        if not pattern or not reason:
            raise ValueError(f"{path}:{number}: expected PATTERN # REASON")
        allowed.append((re.compile(pattern), reason))
    return allowed


def hidden_skips(entry: ElementTree.Element, output: str, reported: int) -> Iterator[str]:
    """Yields the signs that an entry has skipped more than it has reported."""
    if entry.get("status") in ("notrun", "disabled") and not reported:
        skipped = entry.find("skipped")
        cause = entry.get("status") if skipped is None else skipped.get("message")
        yield f"did not run ({cause}) and printed no SKIPPED line"
    counted = sum(int("".join(groups)) for groups in SUMMARY.findall(output))
    if counted > reported:
        yield f"skipped {counted} case(s) but printed {reported} SKIPPED line(s)"
    if entry.get("status") != "fail" and TRUNCATED.search(output):
        yield "ctest truncated the output; raise --test-output-size-passed"


def skips(report: pathlib.Path,
          allowed: list[tuple[re.Pattern[str], str]]) -> Iterator[tuple[str, str | None]]:
    """Yields each skip as "ENTRY: TEXT", with the reason that allows it or None."""
    for entry in ElementTree.parse(report).iter("testcase"):
        output = entry.findtext("system-out", "")
        lines = SKIP.findall(output)
        for line in dict.fromkeys(lines):  # A Catch2 case runs once for each of its sections.
            text = f"{entry.get('name')}: {line.strip()}"
            yield text, next((why for pattern, why in allowed if pattern.search(text)), None)
        for problem in hidden_skips(entry, output, len(lines)):
            yield f"{entry.get('name')}: {problem}", None


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("reports", nargs="+", type=pathlib.Path, metavar="JUNIT_XML")
    parser.add_argument("--allowed", type=pathlib.Path, default=ALLOWED,
                        help="the list of allowed skips (default: tests/allowed_skips.txt)")
    arguments = parser.parse_args()
    try:
        allowed = read_allowed(arguments.allowed)
        found = [skip for report in arguments.reports for skip in skips(report, allowed)]
    except (OSError, ValueError, re.error, ElementTree.ParseError) as error:
        print(f"skips: cannot read the input: {error}", file=sys.stderr)
        return 2
    for text, reason in found:
        print(f"allowed: {text}\n    {reason}" if reason else f"UNEXPLAINED: {text}")
    unexplained = sum(reason is None for _, reason in found)
    print(f"skips: {len(found) - unexplained} allowed, {unexplained} unexplained")
    if unexplained:
        print(f"Provide what the tests need, or explain the skips in {arguments.allowed}.")
    return 1 if unexplained else 0


if __name__ == "__main__":
    sys.exit(main())
