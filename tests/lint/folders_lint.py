"""In the modules listed here, folders are small and do not include each other in a cycle."""

import collections
import graphlib
import posixpath
import re

import tree

MODULES = ["node", "loops", "datadir", "sdk", "images", "worker", "server", "extensions",
           "operations", "harness", "docker", "cluster"]
MOST_FILES = 60
INCLUDE = re.compile(r'#include "([^"]+)"')

findings = []
for module in MODULES:
    sizes, uses = collections.Counter(), collections.defaultdict(dict)
    for path in tree.files(f"src/{module}"):
        folder = str(path.parent.relative_to("src"))
        sizes[folder] += 1
        for match in filter(None, map(INCLUDE.match, tree.lines(path))):
            if (other := posixpath.dirname(match[1])) != folder:
                uses[folder][other] = f"{path} includes {match[1]}"
    findings += [f"src/{folder}: has {size} source files; at most {MOST_FILES} are allowed"
                 for folder, size in sizes.items() if size > MOST_FILES]
    try:
        graphlib.TopologicalSorter(uses).prepare()
    except graphlib.CycleError as error:
        cycle = error.args[1]
        findings.append("folders form a cycle: " + "; ".join(
            uses[cycle[index + 1]][used] for index, used in enumerate(cycle[:-1])))
tree.finish(findings)
