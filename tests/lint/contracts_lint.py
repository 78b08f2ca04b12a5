"""Every function of capi/skiff.h has a comment of its own, which holds its contract."""

import re

import tree

HEADER = "capi/skiff.h"
# These functions of the first release share the comment of the function above them.
SHARE_A_COMMENT = {
    "skiff_update_status",
    *(f"skiff_controller_{verb}"
      for verb in ("list", "apply", "create", "delete", "update", "update_status")),
    *(f"skiff_admission_{part}"
      for part in ("kind", "namespace", "name", "object", "old_object", "user")),
    *(f"skiff_container_{part}" for part in ("node", "pod", "spec", "exited", "write_log")),
}
# A comment counts if it begins a line, ends right above the declaration, and is not a heading.
FUNCTION = re.compile(r"(?P<comment>^/\*(?! ----)(?:(?!\*/).)*\*/\n)?"
                      r"^SKIFF_API[^(;]*?\b(?P<name>skiff_\w+)\(", re.MULTILINE | re.DOTALL)

text = (tree.ROOT / HEADER).read_text(encoding="utf-8")
functions = list(FUNCTION.finditer(text))
findings = []
if len(functions) != text.count("\nSKIFF_API"):
    findings.append(f"{HEADER}: a line begins with SKIFF_API, but declares no skiff_* function")
for function in functions:
    if not function["comment"] and function["name"] not in SHARE_A_COMMENT:
        line = text.count("\n", 0, function.start()) + 1
        findings.append(f"{HEADER}:{line}: {function['name']} needs a comment of its own: what it "
                        "does, its errors, who owns what, whether it blocks, and its JSON keys")
tree.finish(findings)
