"""Divides the sources of each target into unity build batches; cmake/SkiffUnity.cmake runs it.

Two files go into different batches if a name that one declares could change the meaning of the
other. That prevents redefinitions, and calls that would silently choose another overload. Names are
found by their position: clang-format starts each declaration at namespace scope in column one.

    python3 tools/unity_batches.py TARGETS_FILE

Each input line is `TARGET;BATCH_SIZE;SOURCE;...`. The output is CMake code.
"""

import functools
import re
import sys
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
INCLUDE_DIRECTORIES = (ROOT / "src", ROOT, ROOT / "include")
INCLUDE = re.compile(r'^#include "([^"]+)"', re.MULTILINE)
RAW_STRING = re.compile(r'R"(\w*)\(.*?\)\1"', re.DOTALL)
STRING_OR_COMMENT = re.compile(r'''"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])'|//.*''')
USING_DECLARATION = re.compile(r"^using [\w:]+::(\w+);", re.MULTILINE)
TEMPLATE_ARGUMENTS = re.compile(r"<[^<>]*>")
TYPE_OR_MACRO = re.compile(r"(?:struct|class|union|enum(?: class)?|#define) (\w+)\b(?!::)")
DECLARATOR = re.compile(r"[\w:&*\[\] ]+?[ &*](\w+) ?(?:[(\[{;]|= |=$)")
NOT_A_DECLARATION = re.compile(r"[^a-zA-Z#\[]|#(?!define)|namespace [\w:]* ?\{|using [\w: ]+;|$")
# Files may repeat this alias, because it always means the same.
HARMLESS = "namespace fs = std::filesystem;"


@dataclass(frozen=True)
class Names:
    declared: frozenset[str]  # At namespace scope, and macros.
    imported: frozenset[str]  # By using-declarations, which files may repeat.
    includes: tuple[Path, ...]


def names_declared_by(line: str, following: str) -> list[str]:
    """`following` is the text after the start of the line, for the values of an enum."""
    if NOT_A_DECLARATION.match(line) or line == HARMLESS:
        return []
    while (shorter := TEMPLATE_ARGUMENTS.sub("", line)) != line:
        line = shorter
    match = TYPE_OR_MACRO.match(line) or DECLARATOR.match(line)
    names = [match[1]] if match else []
    if re.match(r"enum (?!class)", line):
        names += re.findall(r"\bk[A-Z]\w*", following.split("}")[0])
    return names


@functools.cache
def read_names(path: Path) -> Names:
    text = path.read_text(encoding="utf-8")
    candidates = (base / name for name in INCLUDE.findall(text)
                  for base in (*INCLUDE_DIRECTORIES, path.parent))
    code = STRING_OR_COMMENT.sub("", RAW_STRING.sub("", text))
    declared: set[str] = set()
    for line in re.finditer(r"^\S.*", code, re.MULTILINE):
        declared.update(names_declared_by(line[0].rstrip(), code[line.start():line.end() + 2000]))
    return Names(frozenset(declared), frozenset(USING_DECLARATION.findall(code)),
                 tuple(each for each in candidates if each.is_file()))


class Source:
    def __init__(self, path: Path) -> None:
        self.path = path
        own = read_names(path)
        self.headers: set[Path] = set()
        pending = list(own.includes)
        while pending:
            if (header := pending.pop()) not in self.headers:
                self.headers.add(header)
                pending += read_names(header).includes
        self.included = {name for header in self.headers for name in read_names(header).declared}
        self.imported = own.imported
        self.declared = own.declared
        # A definition of what a header with the file's own stem declares is not file-local.
        public = {name for header in self.headers if header.stem == path.stem
                  for name in read_names(header).declared}
        self.local = own.declared - public

    def disturbs(self, other: "Source") -> bool:
        """Whether this file's local names collide with what `other` declares or includes."""
        if self.local & other.declared or (self.local - self.included) & other.included:
            return True
        return bool(self.imported) and any(
            self.imported & read_names(file).declared
            for file in (other.path, *(other.headers - self.headers)))


def batches(paths: list[Path], size: int) -> list[list[Path]]:
    """Returns as few batches of similar size as it can, each with at most `size` files."""
    count = -(-len(paths) // size)
    size = min(size, -(-len(paths) // count) + 2)
    result: list[list[Source]] = []
    for source in map(Source, sorted(paths)):
        for batch in result:
            if len(batch) < size and not any(
                    source.disturbs(other) or other.disturbs(source) for other in batch):
                batch.append(source)
                break
        else:
            result.append([source])
    return [[source.path for source in batch] for batch in result]


def main() -> None:
    for line in Path(sys.argv[1]).read_text(encoding="utf-8").splitlines():
        target, size, *sources = line.split(";")
        for number, batch in enumerate(batches([Path(each) for each in sources], int(size))):
            files = " ".join(f'"{path}"' for path in batch)
            print(f"set_source_files_properties({files} TARGET_DIRECTORY {target} "
                  f"PROPERTIES UNITY_GROUP {number})")


if __name__ == "__main__":
    main()
