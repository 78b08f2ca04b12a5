"""New files pass the linters. tests/run.sh runs those before the tests and passes their status."""

import os
import sys

import tree

status = os.environ.get("SKIFF_LINT_STATUS")
if status is None:
    print("SKIPPED: the linters run from tests/run.sh, or by hand: python3 tools/lint/run.py")
    sys.exit(tree.SKIPPED)
tree.finish([] if status == "0" else [f"tools/lint/run.py exited with {status}; see its output"])
