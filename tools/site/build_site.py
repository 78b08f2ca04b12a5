"""Builds the manual and the C, C++ and Python references as one searchable site in BUILD/site.

    build_site.py BUILD

Doxygen reads the headers, autodoc imports the Python package, and Sphinx writes the pages. A
warning, such as a broken link, fails the build.
"""
from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
SOURCE_FOLDERS = ["bench", "bindings", "capi", "cmake", "docs", "examples", "include", "src",
                  "tests", "tools"]
# Pages of the site besides those that the index links to. Other files become downloads.
UNLISTED = "---\norphan: true\n---\n"
DOXYFILE = """
INPUT = {input}
OUTPUT_DIRECTORY = {output}
INPUT_FILTER = "{python} -B {filter}"
GENERATE_XML = YES
GENERATE_HTML = NO
GENERATE_LATEX = NO
EXTRACT_ALL = YES
TYPEDEF_HIDES_STRUCT = YES
AUTOLINK_SUPPORT = NO
QUIET = YES
WARNINGS = NO
WARN_IF_DOC_ERROR = NO
MACRO_EXPANSION = YES
EXPAND_ONLY_PREDEF = YES
PREDEFINED = SKIFF_API= SKIFF_EXPORT=
EXPAND_AS_DEFINED = SKIFF_CODES SKIFF_CODE_ENUM
"""
_LINK = re.compile(r"\]\(([^):#]+)(#[^)]*)?\)")


def run_doxygen(headers: Path, output: Path) -> None:
    settings = DOXYFILE.format(input=headers, output=output, python=sys.executable,
                               filter=HERE / "doxygen_filter.py")
    subprocess.run(["doxygen", "-"], input=settings, text=True, check=True)


def link_to_pages(page: Path) -> str:
    """Returns the page's text, with each link to a folder replaced by one to its README."""
    def replace(link: re.Match[str]) -> str:
        folder = page.parent / link[1]
        if not folder.is_dir():
            return link[0]
        if not (folder / "README.md").exists():
            names = "".join(f"- [`{each.name}`]({each.name})\n"
                            for each in sorted(folder.iterdir()) if each.is_file())
            (folder / "README.md").write_text(f"{UNLISTED}# {folder.resolve().name}\n\n{names}")
        return f"]({link[1].rstrip('/')}/README.md)"

    return _LINK.sub(replace, page.read_text())


def navigation(index: Path) -> tuple[str, set[Path]]:
    """Returns a hidden table of contents for each section of the index, and the pages in them."""
    listed: set[Path] = set()
    text = ""
    for section in index.read_text().split("\n## ")[1:]:
        entries = ""
        for title, target in re.findall(r"\n\| \[`?([^]`]+)`?\]\(([^)#]+\.md)\)", section):
            listed.add((index.parent / target).resolve())
            entries += f"{title} <{target}>\n"
        text += f"\n```{{toctree}}\n:hidden:\n:caption: {section.splitlines()[0]}\n{entries}```\n"
    return text, listed


def copy_sources(source: Path) -> None:
    for name in SOURCE_FOLDERS:
        shutil.copytree(ROOT / name, source / name, symlinks=True,
                        ignore=shutil.ignore_patterns("__pycache__", "node_modules"))
    for file in ROOT.iterdir():
        if file.is_file():
            shutil.copy(file, source)
    for page in (source / "docs/reference").glob("*.md"):
        page.write_text(page.read_text() + (HERE / f"{page.stem}.myst").read_text())
    index = source / "docs/README.md"
    contents, listed = navigation(index)
    for page in sorted(source.rglob("*.md")):
        text = link_to_pages(page)
        page.write_text(text + contents if page == index else
                        text if page in listed else UNLISTED + text)


def main() -> int:
    build = Path(sys.argv[1]).resolve()
    work, site = build / "site-work", build / "site"
    for folder in (work, site):
        shutil.rmtree(folder, ignore_errors=True)
    copy_sources(work / "source")
    run_doxygen(ROOT / "capi/skiff.h", work / "c")
    run_doxygen(ROOT / "include/skiff", work / "cpp")
    environment = {**os.environ, "PYTHONPATH": str(ROOT / "bindings/python"),
                   "SKIFF_LIBRARY": str(build / "libskiff.so"), "SKIFF_SITE_WORK": str(work)}
    code = subprocess.call([sys.executable, "-B", "-m", "sphinx", "-q", "-W", "--keep-going", "-c",
                            HERE, "-d", work / "doctrees", work / "source", site], env=environment)
    if code == 0:
        (site / "index.html").write_text(
            '<!doctype html><meta http-equiv="refresh" content="0; url=docs/README.html">\n')
        shutil.rmtree(work)
        print(f"The site is at {site}/index.html")
    return code


if __name__ == "__main__":
    sys.exit(main())
