"""clang-tidy on batches of files.

Most of clang-tidy's time goes into the headers that every file includes. So one translation unit
includes several files, as in a unity build, and the API types come from a precompiled header.
"""

import functools
import json
import re
import shlex
import sys
import tempfile
import threading
from collections.abc import Iterable
from pathlib import Path

from linter import DIAGNOSTIC, ROOT, Linter, LintError, Result, result_of, run

sys.path.append(str(ROOT / "tools"))
import unity_batches

PRECOMPILED = "src/api/proto/pch.h"
INCLUDE = re.compile(rb'^\s*#\s*include "([^"]+)"', re.MULTILINE)
COMPILE_ERROR = "[clang-diagnostic-error]"


def preprocessor_flags(build: Path) -> list[str]:
    """Returns the include directories and macros of all targets together, so that any file can be
    compiled with them: also a header, or a file of a target that is not configured."""
    database = build / "compile_commands.json"
    if not database.exists():
        raise LintError(f"{database} is missing; run tools/setup.sh, or name another --build")
    flags: dict[str, str] = {}
    for entry in json.loads(database.read_text(encoding="utf-8")):
        # An assembly file gets the compiler's own directories, which would break #include_next.
        if "/generated/" in entry["file"] or entry["file"].endswith(".S"):
            continue
        words = shlex.split(entry["command"].replace("-isystem ", "-isystem"))
        for word in words:
            if word.startswith(("-I", "-isystem", "-D")):
                flags.setdefault(word.split("=")[0], word)
    return sorted(flags.values())


class ClangTidy(Linter):
    batch_size = 40

    def __init__(self, build: Path, scratch: Path) -> None:
        super().__init__(["clang-tidy-19", "--quiet", f"--config-file={ROOT}/.clang-tidy"],
                         [".clang-tidy"])
        self.flags = preprocessor_flags(build)
        self.directories = [Path(flag[2:]) for flag in self.flags if flag.startswith(f"-I{ROOT}")]
        self.scratch = scratch
        self.lock = threading.Lock()
        self.direct_includes = functools.cache(self.read_includes)

    def identity(self) -> bytes:
        return super().identity() + " ".join(self.flags).encode()

    def read_includes(self, file: Path) -> list[Path]:
        names = [name.decode() for name in INCLUDE.findall(file.read_bytes())]
        candidates = (base / name for name in names for base in (file.parent, *self.directories))
        return [each.resolve() for each in candidates if each.is_file()]

    def inputs(self, path: str) -> Iterable[Path]:
        found, pending = set(), [ROOT / path]
        while pending:
            if (file := pending.pop()) not in found:
                found.add(file)
                pending += self.direct_includes(file)
        return sorted(found)

    def group(self, path: str) -> str:
        if path.endswith(".c"):
            return path
        uses_api = any(b'.pb.h"' in file.read_bytes() for file in self.inputs(path))
        return f"{Path(path).parts[0]} {'api' if uses_api else 'plain'}"

    def batches(self, paths: list[str]) -> list[list[str]]:
        """Keeps sources whose local names clash apart, and checks a header with a source that
        includes it."""
        sources = [ROOT / path for path in paths if not path.endswith(".h")]
        headers = {ROOT / path for path in paths} - set(sources)
        result = []
        for batch in unity_batches.batches(sources, self.batch_size) if sources else []:
            included = {file for source in batch for file in self.inputs(str(source))} & headers
            headers -= included
            result.append([str(file.relative_to(ROOT)) for file in (*batch, *sorted(included))])
        return result + super().batches([str(file.relative_to(ROOT)) for file in sorted(headers)])

    def language_flags(self, path: str) -> list[str]:
        if path.endswith(".c"):
            return ["-std=c11", "-D_GNU_SOURCE"]
        if not self.group(path).endswith(" api"):
            return ["-std=c++20"]
        header = self.scratch / "api.pch"
        with self.lock:
            if not header.exists():
                run(["clang++-19", "-std=c++20", *self.flags, "-fpch-instantiate-templates",
                     "-xc++-header", PRECOMPILED, "-o", str(header)])
        return ["-std=c++20", "-include-pch", str(header)]

    def check(self, paths: list[str]) -> Result:
        names = "|".join(re.escape(path) for path in paths)
        suffix = ".c" if paths[0].endswith(".c") else ".cc"
        with tempfile.NamedTemporaryFile("w", suffix=suffix, dir=self.scratch) as unit:
            unit.writelines(f'#include "{ROOT / path}"\n' for path in paths)
            unit.flush()
            output = run([*self.command, f"--header-filter=^{re.escape(str(ROOT))}/({names})$",
                          unit.name, "--", *self.language_flags(paths[0]), *self.flags,
                          "-Wthread-safety"], findings_status=1)
        if COMPILE_ERROR not in output:
            return result_of(paths, output)
        if len(paths) == 1:
            return Result([], output)
        # File-local names may clash. Part the files with errors from the others, and try again.
        blamed = {match[1] for match in DIAGNOSTIC.finditer(output) if COMPILE_ERROR in match[2]}
        first = [path for path in paths if path not in blamed]
        if len(first) in (0, len(paths)):
            first = paths[:len(paths) // 2]
        one, other = self.check(first), self.check([path for path in paths if path not in first])
        return Result(one.clean + other.clean, one.findings + other.findings)
