"""Prints a header with its plain comments marked as documentation, for Doxygen's INPUT_FILTER."""
from __future__ import annotations

import re
import sys
from pathlib import Path

_COMMENT = re.compile(r"""
    "(?:\\.|[^"\\\n])*"                                     # A string is left alone.
    | (?P<before>^[ \t]*(?://[^\n]*\n[ \t]*)*//[^\n]*)      # Whole lines
    | (?P<block>^[ \t]*/\*.*?\*/)
    | (?P<after>//[^\n]* | /\*(?:(?!\*/).)*\*/(?=[ \t]*$))  # The end of a line
    """, re.VERBOSE | re.MULTILINE | re.DOTALL)


def _escape(prose: str) -> str:
    """Keeps Doxygen from reading commands, HTML and emphasis in what is not a code span."""
    starred = re.sub(r"`[^`]*`|(\w*\*+\w*)",
                     lambda found: f"`{found[1]}`" if found[1] else found[0], prose)
    parts = re.split(r"(`[^`]*`)", starred)
    for at in range(0, len(parts), 2):
        parts[at] = re.sub(r'[\\@<>#%&"]|--', lambda found: "\\" + found[0], parts[at])
    return "".join(parts)


def _paragraphs(comment: str) -> str:
    """Returns a comment's text for Doxygen. Indented lines are code."""
    comment = re.sub(r"\*/$", "", comment.rstrip())
    lines = [re.sub(r"^\s*(//|/\*|\*)? ?", "", line, count=1) for line in comment.splitlines()]
    pieces = re.split(r"((?:^  .*\n)+)", "\n".join(lines) + "\n", flags=re.MULTILINE)
    return "".join(f"\n@code\n{piece}@endcode\n" if at % 2 else _escape(piece)
                   for at, piece in enumerate(pieces))


def _mark(found: re.Match[str]) -> str:
    if found.lastgroup is None:
        return found[0]
    if "----" in found[0]:  # A section's title, which becomes a heading of the page.
        prose = found[0].partition("\n")[2]
        if not re.search(r"\w", prose):
            return ""
        return f"/** @file\n{_paragraphs(prose)}*/"
    opening = "/** @file\n" if found.start() == 0 else "/**< " if found["after"] else "/**\n"
    return f"{opening}{_paragraphs(found[0])}*/"


def main() -> None:
    # Breathe would declare the namespace once for each header, so the page declares it instead.
    header = re.sub(r"^(namespace skiff {|}  // namespace skiff)$|(?<=^namespace )skiff::", "",
                    Path(sys.argv[1]).read_text(), flags=re.MULTILINE)
    header = re.sub(r"}  // namespace.*", "}", header)
    header = re.sub(r"^ private:\n.*?(?=^};)", "", header, flags=re.MULTILINE | re.DOTALL)
    sys.stdout.write(_COMMENT.sub(_mark, header))


if __name__ == "__main__":
    main()
