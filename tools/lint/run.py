"""Lints the files added since the first release: clang-tidy for C and C++, ruff for Python, mypy
for Python outside tests, and shellcheck for scripts.

Exits with 1 if there are findings, and with 2 if a linter is missing or crashes.
"""

import argparse
import os
import re
import sys
import tempfile
from collections import defaultdict
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path

import released
from clang_tidy import ClangTidy
from linter import ROOT, Cache, Linter, LintError, digest, run

HERE = Path(__file__).resolve().parent
LINTERS = ("clang-tidy", "ruff", "mypy", "shellcheck")
NOT_SOURCE = re.compile(r"build[^/]*|(.*/)?(\.(?!ci$)[^/]+|node_modules|__pycache__)")
PYTHON_TEST = re.compile(r"tests/.*|(.*/)?(test_[^/]*|[^/]*_test|conftest)\.py")


class Mypy(Linter):
    def inputs(self, path: str) -> Iterable[Path]:
        importable = ((ROOT / path).parent.glob("*.py*"), (ROOT / "bindings").rglob("*.py*"))
        return sorted({ROOT / path, *(file for files in importable for file in files
                                      if file.suffix in (".py", ".pyi"))})

    def group(self, path: str) -> str:
        return str(Path(path).parent)  # Scripts in different directories may share a name.


def source_files() -> dict[str, bytes]:
    files = {}
    for directory, children, names in os.walk(ROOT):
        base = Path(directory).relative_to(ROOT)
        children[:] = [name for name in children if not NOT_SOURCE.fullmatch(str(base / name))]
        for path in (base / name for name in names):
            if (ROOT / path).is_file() and not (ROOT / path).is_symlink():
                content = (ROOT / path).read_bytes()
                if released.language_of(str(path), content):
                    files[str(path)] = content
    return files


def python_tool(name: str, build: Path) -> str:
    """Returns the path of ruff or mypy, installing the pinned versions if need be."""
    environment = build / "lint/venv"
    wanted, installed = HERE / "requirements.txt", environment / "requirements.txt"
    if not installed.exists() or installed.read_bytes() != wanted.read_bytes():
        print("lint: installing", *wanted.read_text(encoding="utf-8").split(), flush=True)
        run([sys.executable, "-m", "venv", "--clear", str(environment)])
        run([f"{environment}/bin/python", "-m", "pip", "install", "--quiet", "-r", str(wanted)])
        installed.write_bytes(wanted.read_bytes())
    return f"{environment}/bin/{name}"


def make_linter(name: str, build: Path, scratch: Path) -> Linter:
    if name == "clang-tidy":
        return ClangTidy(build, scratch)
    if name == "ruff":
        return Linter([python_tool(name, build), "check", "--no-cache", "--config=ruff.toml",
                       "--output-format=concise"], ["ruff.toml"])
    if name == "mypy":
        return Mypy([python_tool(name, build), "--config-file=mypy.ini", "--cache-dir=/dev/null"],
                    ["mypy.ini"])
    return Linter(["shellcheck", "--format=gcc", "--external-sources"])


def linters_of(path: str, content: bytes) -> list[str]:
    language = released.language_of(path, content)
    if language == "python":
        return ["ruff"] if PYTHON_TEST.fullmatch(path) else ["ruff", "mypy"]
    return ["clang-tidy"] if language == "c" else ["shellcheck"]


def batches(linter: Linter, paths: Iterable[str]) -> Iterator[list[str]]:
    groups = defaultdict(list)
    for path in paths:
        groups[linter.group(path)].append(path)
    for group in groups.values():
        yield from linter.batches(group)


def lint(name: str, linter: Linter, paths: list[str], cache: Cache, jobs: int) -> int:
    """Prints the findings of one linter and returns the exit status for them."""
    identity = digest([linter.identity(), *(f.read_bytes() for f in sorted(HERE.glob("*.py")))])
    keys = {path: digest([identity, path.encode(), *(f.read_bytes() for f in linter.inputs(path))])
            for path in paths}
    stale = [path for path in paths if not cache.has(keys[path])]
    print(f"lint: {name}: {len(paths)} files, {len(paths) - len(stale)} cached", flush=True)
    status = 0
    with ThreadPoolExecutor(jobs) as pool:
        for done in as_completed([pool.submit(linter.check, b) for b in batches(linter, stale)]):
            try:
                result = done.result()
            except LintError as error:
                print(f"lint: {error}", flush=True)
                status = 2
                continue
            for path in result.clean:
                cache.add(keys[path])
            if result.findings:
                print(result.findings, end="", flush=True)
                status = max(status, 1)
    return status


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("paths", nargs="*", type=Path, metavar="PATH",
                        help="lint only these files, even if released, or the new files in these "
                             "directories")
    parser.add_argument("--only", action="append", choices=LINTERS, help="run only this linter")
    parser.add_argument("--list", action="store_true", help="print the files and lint nothing")
    parser.add_argument("--install", action="store_true",
                        help="install ruff and mypy, and lint nothing")
    parser.add_argument("--build", type=Path, default=ROOT / "build",
                        help="a build directory in which skiff is built (default: build)")
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)))
    return parser.parse_args()


def select(files: dict[str, bytes], named: list[Path]) -> list[str]:
    new = released.new_files(files, released.read_manifest(HERE / "released.txt"))
    selected = set() if named else set(new)
    for path in named:
        relative = os.path.relpath(path.resolve(), ROOT)
        if path.is_dir():
            selected.update(each for each in new if Path(each).is_relative_to(relative))
        elif relative in files:
            selected.add(relative)
        else:
            raise LintError(f"{path} is not a C, C++, Python or shell file of this project")
    return sorted(selected)


def main() -> int:
    arguments = parse_arguments()
    if arguments.install:
        python_tool("ruff", arguments.build.resolve())
        return 0
    files = source_files()
    selected = select(files, arguments.paths)
    if arguments.list:
        print(*selected, sep="\n")
        return 0
    build = arguments.build.resolve()
    cache = Cache(build / "lint/passed")
    status = 0
    with tempfile.TemporaryDirectory(prefix="skiff-lint-") as scratch:
        for name in arguments.only or LINTERS:
            if paths := [path for path in selected if name in linters_of(path, files[path])]:
                linter = make_linter(name, build, Path(scratch))
                status = max(status, lint(name, linter, paths, cache, arguments.jobs))
    print("lint: failed" if status else "lint: passed")
    return status


if __name__ == "__main__":
    try:
        sys.exit(main())
    except LintError as failure:
        print(f"lint: {failure}")
        sys.exit(2)
