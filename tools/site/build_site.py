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
_SECTION = re.compile(r"^(?=/\* ---- )", re.MULTILINE)
_LINK = re.compile(r"\]\(([^):#]+)(#[^)]*)?\)")


def run_doxygen(headers: Path, output: Path) -> None:
    settings = DOXYFILE.format(input=headers, output=output, python=sys.executable,
                               filter=HERE / "doxygen_filter.py")
    subprocess.run(["doxygen", "-"], input=settings, text=True, check=True)


def c_reference(sections: Path) -> str:
    """Writes each section of skiff.h to a file in `sections`, and returns a chapter for each."""
    sections.mkdir(parents=True)
    text = ""
    for number, section in enumerate(_SECTION.split((ROOT / "capi/skiff.h").read_text())):
        # The include guard and the extern "C" block would span the files.
        section = re.sub(r"^#ifdef __cplusplus\n.*\n#endif|^#.*\bSKIFF_H\b.*", "", section,
                         flags=re.MULTILINE)
        name = f"{number:02}_skiff.h"
        (sections / name).write_text(section)
        found = re.match(r"/\* ---- (.*?)(?: ----|:| \()", section)
        title = found[1][0].upper() + found[1][1:] if found else "Rules and error codes"
        text += f"\n## {title}\n\n```{{doxygenfile}} {name}\n:project: c\n```\n"
    return text


def cpp_reference() -> str:
    """Returns a chapter for each public header."""
    text = "\nAll names are in the namespace `skiff`.\n\n```{cpp:namespace} skiff\n```\n"
    for header in sorted((ROOT / "include/skiff").glob("*.h")):
        text += f"\n## {header.name}\n\n```{{doxygenfile}} {header.name}\n:project: cpp\n```\n"
    return text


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


def guide_navigation(guide: Path, listed: set[Path]) -> str:
    """Returns a hidden table of contents with the pages in a guide's tables that are not yet in
    `listed`, and adds them to it."""
    entries = ""
    rows = "".join(re.findall(r"^\|.*", guide.read_text(), flags=re.MULTILINE))
    for target, _ in _LINK.findall(rows):
        page = (guide.parent / target).resolve()
        if page.suffix == ".md" and page not in listed:
            listed.add(page)
            entries += f"{target}\n"
    return f"\n```{{toctree}}\n:hidden:\n{entries}```\n" if entries else ""


def copy_sources(source: Path, references: dict[str, str]) -> None:
    for name in SOURCE_FOLDERS:
        shutil.copytree(ROOT / name, source / name, symlinks=True,
                        ignore=shutil.ignore_patterns("__pycache__", "node_modules"))
    for file in ROOT.iterdir():
        if file.is_file():
            shutil.copy(file, source)
    for page in (source / "docs/reference").glob("*.md"):
        page.write_text(page.read_text() + references[page.stem])
    index = source / "docs/README.md"
    index_contents, listed = navigation(index)
    contents = {guide: guide_navigation(guide, listed)
                for guide in sorted(source.glob("docs/*/README.md"))}
    contents[index] = index_contents
    for page in sorted(source.rglob("*.md")):
        text = link_to_pages(page) + contents.get(page, "")
        page.write_text(text if page == index or page in listed else UNLISTED + text)


def main() -> int:
    build = Path(sys.argv[1]).resolve()
    work, site = build / "site-work", build / "site"
    for folder in (work, site):
        shutil.rmtree(folder, ignore_errors=True)
    copy_sources(work / "source", {"c": c_reference(work / "c-sections"), "cpp": cpp_reference(),
                                   "python": (HERE / "python.myst").read_text()})
    run_doxygen(work / "c-sections", work / "c")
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
