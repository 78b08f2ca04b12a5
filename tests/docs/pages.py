"""Finds the project's Markdown files and splits them into prose and fenced code blocks."""

from __future__ import annotations

import dataclasses
import pathlib
import re
import sys
from collections.abc import Iterator
from typing import NoReturn

ROOT = pathlib.Path(__file__).resolve().parents[2]
FOLDERS = ("bench", "bindings", "capi", "cmake", "docs", "examples", "include", "src", "tests",
           "tools")
SKIPPED = 77  # CTest's SKIP_RETURN_CODE


@dataclasses.dataclass
class Block:
    """A fenced code block. `output` is the text of an `output` block that directly follows it."""

    line: int
    language: str
    marks: list[str]
    text: str = ""
    output: str | None = None


class Page:
    """A Markdown file: `prose` holds its numbered lines outside fences, `blocks` the rest."""

    def __init__(self, name: str, text: str) -> None:
        self.name = name
        self.prose: list[tuple[int, str]] = []
        self.blocks: list[Block] = []
        block: Block | None = None
        indent = 0
        adjacent = False  # Only blank lines have followed the previous block.
        for number, line in enumerate(text.splitlines(), 1):
            fence = line.lstrip().startswith("```")
            if block is None and fence:
                indent = line.index("`")
                language, *marks = line.strip("` ").split() or [""]
                block = Block(number, language, marks)
            elif block is None:
                self.prose.append((number, line))
                adjacent = adjacent and not line.strip()
            elif not fence:
                block.text += line[indent:] + "\n"
            else:
                if block.language == "output" and adjacent:
                    self.blocks[-1].output = block.text
                self.blocks.append(block)
                block, adjacent = None, True
        if block is not None:
            raise ValueError(f"{name}:{block.line}: the code fence is never closed")

    def headings(self) -> list[str]:
        return [line.lstrip("#").strip() for _, line in self.prose if re.match(r"#+ ", line)]

    def anchors(self) -> set[str]:
        """The anchors that GitHub gives the headings."""
        anchors: set[str] = set()
        for heading in self.headings():
            anchor = base = re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")
            repeats = 0
            while anchor in anchors:
                repeats += 1
                anchor = f"{base}-{repeats}"
            anchors.add(anchor)
        return anchors

    def links(self) -> Iterator[tuple[int, str]]:
        """Yields the line and target of each inline link and link definition."""
        for number, line in self.prose:
            line = re.sub(r"`[^`]*`|^ {4,}.*[;{]\s*(//.*)?$", "code", line)
            for match in re.finditer(r"\]\(([^)\s]+)[^)]*\)|^\[[^\]]+\]: +(\S+)", line):
                yield number, match[1] or match[2]

    def resolve(self, target: str) -> pathlib.Path:
        """The file that a relative link points to."""
        own = ROOT / self.name
        path = target.partition("#")[0]
        return (own.parent / path).resolve() if path else own


def read(name: str) -> Page:
    return Page(name, (ROOT / name).read_text(encoding="utf-8"))


def everything() -> list[Page]:
    paths = [*ROOT.glob("*.md")]
    for folder in FOLDERS:
        paths += (p for p in (ROOT / folder).rglob("*.md") if "node_modules" not in p.parts)
    return [read(str(path.relative_to(ROOT))) for path in sorted(paths)]


def matches(expected: str, actual: str) -> bool:
    """Compares an `output` block, in which `...` stands for any text within a line."""
    return re.fullmatch(".*".join(map(re.escape, expected.split("..."))), actual) is not None


def finish(findings: list[str]) -> NoReturn:
    print(*findings, f"{len(findings)} finding(s)", sep="\n")
    sys.exit(1 if findings else 0)
