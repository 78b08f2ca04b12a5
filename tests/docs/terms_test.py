"""A search for a standard term finds a heading on the page that explains it, a row in the
architecture page that names its folder, and that folder's README."""

import re

import pages

# Term: the page with the term in a heading, the folder of its code, a file in that folder.
TERMS = {
    "RBAC": ("docs/security.md", "src/apiserver/auth/", "role_authorizer.h"),
    "leader election": ("docs/members.md", "src/raft/", "election.cc"),
    "CRD": ("docs/differences.md", "src/apiserver/custom/", "definition.h"),
    "kubelet": ("docs/differences.md", "src/node/", "node.h"),
    "shim": ("docs/decisions/pod-shim.md", "src/runtime/linux/", "head/head.c"),
    "admission webhook": ("docs/decisions/admission-webhooks.md", "src/apiserver/admission/",
                          "webhook_admission.cc"),
}


def problems(term, page, folder, source):
    def mentions(text):
        return re.search(rf"\b{term}", text, re.IGNORECASE)

    if not any(map(mentions, pages.read(page).headings())):
        yield f"{page}: no heading mentions {term}"
    if not (pages.ROOT / folder / source).exists():
        yield f"{folder}{source}, which implements {term}, does not exist"
    architecture = pages.read("docs/architecture.md")
    rows = {number for number, line in architecture.prose
            if line.startswith("|") and mentions(line) and f"`{folder}`" in line}
    readmes = [architecture.resolve(target) for number, target in architecture.links()
               if number in rows]
    if not any(mentions(readme.read_text(encoding="utf-8")) for readme in readmes):
        yield f"docs/architecture.md: no row leads from {term} to a README about it in {folder}"


pages.finish([problem for term, places in TERMS.items() for problem in problems(term, *places)])
