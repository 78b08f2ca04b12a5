"""Every link, anchor and quoted source path in the documentation exists, and so does every page
and numbered decision that the code cites. External URLs are not fetched."""

import re

import pages
from pages import ROOT

SOURCE_PATH = re.compile(rf"`((?:{'|'.join(pages.FOLDERS)})/[\w./*+-]*)`")
CITING = {".c", ".cc", ".h", ".py", ".sh", ".cmake"}
GUIDES = ("embedding", "python", "test-authors", "operators")
# One of the pages on the left must link to each file that matches the pattern.
INDEXES = ((["README.md"], "docs/README.md"),
           (["docs/README.md", "docs/operators/README.md"], "docs/*.md"),
           (["docs/README.md"], "docs/*/README.md"),
           (["docs/README.md"], "examples/*/README.md"),
           (["docs/architecture.md"], "docs/decisions/*.md"),
           *(([f"docs/{guide}/README.md"], f"docs/{guide}/*.md") for guide in GUIDES))


def broken_references(page):
    for line, target in page.links():
        if re.match(r"[a-z]+:", target):
            continue
        path = page.resolve(target)
        anchor = target.partition("#")[2]
        if not path.is_relative_to(ROOT) or not path.exists():
            yield f"{page.name}:{line}: the link target {target} is not in the repository"
        elif anchor and (path.suffix != ".md"
                         or anchor not in pages.read(str(path.relative_to(ROOT))).anchors()):
            yield f"{page.name}:{line}: {target} names no heading"
    for line, text in page.prose:
        for path in SOURCE_PATH.findall(text):
            is_placeholder = re.search(r"\b(FOLDER|NAME|TOPIC)", path)
            if not is_placeholder and not any(ROOT.glob(path.rstrip("/"))):
                yield f"{page.name}:{line}: {path} does not exist"


def unlisted_pages():
    for indexes, pattern in INDEXES:
        listed = {page.resolve(target) for page in map(pages.read, indexes)
                  for _, target in page.links()}
        for path in sorted(set(ROOT.glob(pattern)) - listed - {ROOT / indexes[0]}):
            yield f"{indexes[0]}: has no link to {path.relative_to(ROOT)}"


def broken_citations():
    architecture = (ROOT / "docs/architecture.md").read_text(encoding="utf-8")
    decisions = re.findall(r"^(\d+)\. \*\*", architecture, re.MULTILINE)
    for folder in pages.FOLDERS:
        for path in sorted((ROOT / folder).rglob("*")):
            if path.suffix not in CITING or path.is_relative_to(ROOT / "tests/docs"):
                continue
            text = path.read_text(encoding="utf-8", errors="replace")
            for cited in re.findall(r"(?<![\w/])docs/[\w/-]+\.md", text):
                if not (ROOT / cited).exists():
                    yield f"{path.relative_to(ROOT)}: cites {cited}, which does not exist"
            for number in re.findall(r"\bdecision (\d+)", text):
                if number not in decisions:
                    yield f"{path.relative_to(ROOT)}: cites decision {number}, which does not exist"


def check_the_checker():
    good = pages.Page("docs/x.md", "[a](adding.md#a-kind) `src/base/` `[not](a-link)`\n")
    assert not list(broken_references(good))
    for bad in ("[a](gone.md)", "[a](adding.md#gone)", "[a](../..)", "`src/gone.cc`", "[a]: gone"):
        assert len(list(broken_references(pages.Page("docs/x.md", bad)))) == 1, bad


check_the_checker()
findings = [finding for page in pages.everything() for finding in broken_references(page)]
pages.finish([*findings, *unlisted_pages(), *broken_citations()])
