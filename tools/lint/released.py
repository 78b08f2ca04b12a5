"""Tells new files from those of the first release, which are exempt from linting.

released.txt has a line for each released file: its path, its number of distinct lines, and a
sample of their hashes. That recognizes a moved and lightly edited file without any git history.

    python3 tools/lint/released.py COMMIT > tools/lint/released.txt
"""

import hashlib
import io
import re
import subprocess
import sys
import tarfile
from dataclasses import dataclass
from pathlib import Path

SAMPLE_SIZE = 12
SAME_FILE = 0.5  # Git's threshold for a rename.
SAME_FILE_WITH_SAME_NAME = 0.25
LANGUAGES = {".c": "c", ".cc": "c", ".cpp": "c", ".h": "c", ".hpp": "c", ".py": "python",
             ".pyi": "python", ".sh": "shell"}
# Lines that a move changes, or that every file has.
BOILERPLATE = re.compile(rb"#include|#pragma|#!|import |from \S+ import|(}  // )?namespace")


@dataclass(frozen=True)
class ReleasedFile:
    path: str
    lines: int
    sample: frozenset[str]

    def similarity(self, hashes: set[str]) -> float:
        """Estimates the share of lines in common, relative to the longer file."""
        if not self.sample:
            return 0.0 if hashes else 1.0
        kept = len(self.sample & hashes) / len(self.sample)
        return kept * self.lines / max(self.lines, len(hashes))


def language_of(path: str, content: bytes) -> str | None:
    if Path(path).suffix:
        return LANGUAGES.get(Path(path).suffix)
    if re.match(rb"#!.*\b(ba|da)?sh\b", content):
        return "shell"
    return "python" if re.match(rb"#!.*\bpython", content) else None


def line_hashes(content: bytes) -> set[str]:
    lines = (line.strip() for line in content.splitlines())
    return {hashlib.sha256(line).hexdigest()[:8] for line in lines
            if len(line) > 3 and not BOILERPLATE.match(line)}


def read_manifest(path: Path) -> list[ReleasedFile]:
    rows = (line.split() for line in path.read_text(encoding="utf-8").splitlines())
    return [ReleasedFile(row[0], int(row[1]), frozenset(row[2:])) for row in rows]


def new_files(files: dict[str, bytes], released: list[ReleasedFile]) -> list[str]:
    """Returns the paths of `files` that are neither released nor a released file moved."""
    released_paths = {old.path for old in released}
    new = {path: line_hashes(content) for path, content in files.items()
           if path not in released_paths}
    moves = []
    for old in released:
        if old.path in files and old.similarity(line_hashes(files[old.path])) >= SAME_FILE:
            continue  # It is still in its place, so a similar file is a copy.
        for path, hashes in new.items():
            same_name = Path(path).name == Path(old.path).name
            score = old.similarity(hashes)
            if score >= (SAME_FILE_WITH_SAME_NAME if same_name else SAME_FILE):
                moves.append((score, same_name, old.path, path))
    moved = set()
    for _, _, source, target in sorted(moves, reverse=True):
        if source not in moved and target in new:
            moved.add(source)
            del new[target]
    return sorted(new)


def manifest_line(path: str, content: bytes) -> str:
    hashes = sorted(line_hashes(content))
    return " ".join([path, str(len(hashes)), *hashes[:SAMPLE_SIZE]])


def main(commit: str) -> None:
    archive = subprocess.run(["git", "archive", commit], check=True, stdout=subprocess.PIPE).stdout
    with tarfile.open(fileobj=io.BytesIO(archive)) as tar:
        for member in tar:
            file = tar.extractfile(member) if member.isfile() else None
            content = file.read() if file else b""
            if file and language_of(member.name, content):
                print(manifest_line(member.name, content))


if __name__ == "__main__":
    main(sys.argv[1])
