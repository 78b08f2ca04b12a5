"""docs/options.md has the table of options as the library describes it, and every SKIFF_
environment variable that the product reads. The flags, the members in C++, the setters in C and
the keywords in Python match that table.

    options_test.py [--rewrite]    --rewrite writes the table into the page
"""

import dataclasses
import inspect
import re
import subprocess
import sys

import pages
import skiff
from pages import ROOT
from skiff import _options
from support import SKIFF

PATH = ROOT / "docs/options.md"
ROWS = _options.table()
HEADING = "| name | flag | type | for | default | meaning |\n"
CLUSTER, WORKER = {"dev", "server"}, {"worker"}
SCOPES = {"dev": "dev", "server": "server", "worker": "worker", "dev server": "cluster",
          "dev server worker": "both"}
HEADERS = "".join(path.read_text() for path in (ROOT / "include/skiff").glob("*.h"))
NESTED_IN_CPP = ("AuditOptions", "DatastoreOptions", "Extensions", "MemberOptions")
NESTED_IN_PYTHON = {"audit": skiff.Audit, "datastore": skiff.Datastore, "member": skiff.Member}
# The setters that are not named after an option.
OTHER_SETTERS = {"skiff_options_set_join", "skiff_options_set_node", "skiff_options_add_node_label"}


def markdown_table():
    lines, section = [HEADING, "|---|---|---|---|---|---|\n"], None
    for row in ROWS:
        if row["section"] != section:
            section = row["section"]
            lines.append(f"| **{section}** | | | | | |\n")
        kind = re.sub(r"u?int\d+|verbosity", "integer", row["type"])
        cells = [row["name"] and f"`{row['name']}`", row["flag"] and f"`{row['flag']}`", kind,
                 SCOPES[" ".join(row["roles"])], row["default"], row["help"]]
        lines.append("|" + "".join(f" {cell} |" if cell else " |" for cell in cells) + "\n")
    return "".join(lines)


def names(roles):
    return {row["name"] for row in ROWS if row["name"] and roles & set(row["roles"])}


def flags_in_table(role):
    return {re.search(r"--[\w-]+", row["flag"])[0] for row in ROWS
            if row["flag"] and role in row["roles"]} | {"--config"}


def callbacks(column, scopes=("cluster", "both")):
    """Returns the names in a column of the page's table of callbacks."""
    rows = [line.split("|")[1:-1] for line in PATH.read_text().splitlines()
            if line.startswith("| `skiff_options_")]
    return {name for cells in rows if cells[3].strip() in scopes
            for name in re.findall(r"`(.+)`", cells[("C", "C++", "Python").index(column)])}


def flags(command):
    text = subprocess.run([SKIFF, "help", command], check=True, capture_output=True, text=True)
    return set(re.findall(r"^  (?:-\w,)?(--[\w-]+)", text.stdout, re.MULTILINE)) - {"--help"}


def c_setters_without_a_row():
    setters = set(re.findall(r"SKIFF_API \w+ (skiff_options_(?:set|add)_\w+)",
                             (ROOT / "capi/skiff.h").read_text()))
    return setters - {"skiff_options_set_" + name.partition(".")[0]
                      for name in names(CLUSTER | WORKER)}


def cpp_fields(struct):
    body = re.search(rf"^struct {struct} {{\n(.*?)^}};", HEADERS, re.MULTILINE | re.DOTALL)[1]
    found = set()
    for declaration in re.sub(r"//.*", "", body).split(";")[:-1]:
        *kind, name = re.findall(r"\w+", declaration.partition("=")[0])
        if kind[-1] in NESTED_IN_CPP:
            found |= {f"{name}.{field}" for field in cpp_fields(kind[-1])}
        else:
            found.add(name)
    return found


def python_keywords(cls, roles):
    parameters = inspect.signature(cls).parameters
    assert parameters["options"].kind == inspect.Parameter.VAR_KEYWORD
    found = set(parameters) - {"options"} | {name for name in names(roles) if "." not in name}
    for name in found & NESTED_IN_PYTHON.keys():
        found.remove(name)
        found |= {f"{name}.{field.name}" for field in dataclasses.fields(NESTED_IN_PYTHON[name])}
    return found


def variables():
    found = set()
    for folder in ("src", "capi", "include", "bindings/python", "bindings/go"):
        for path in (ROOT / folder).rglob("*"):
            if path.suffix in (".cc", ".h", ".py", ".go") and not path.stem.endswith("_test"):
                found.update(re.findall(r'"(SKIFF_[A-Z_]+)"', path.read_text()))
    return found


def differences(interface, real, listed):
    assert real, f"found no option of {interface}"
    for name in sorted(real - listed):
        yield f"{PATH.name}: lacks {name} of {interface}"
    for name in sorted(listed - real):
        yield f"{PATH.name}: has {name}, which {interface} lacks"


before, _, rest = PATH.read_text().partition(HEADING)
expected = before + markdown_table() + re.sub(r"\A(\|.*\n)*", "", rest)
if "--rewrite" in sys.argv:
    PATH.write_text(expected)
findings = [] if PATH.read_text() == expected else [
    f"{PATH.name}: differs from src/options/table.cc; run tests/docs/options_test.py --rewrite"]
comparisons = [
    ("skiff dev", flags("dev"), flags_in_table("dev")),
    ("skiff server", flags("server"), flags_in_table("server")),
    ("skiff node", flags("node"), flags_in_table("worker")),
    ("skiff.h", c_setters_without_a_row(), callbacks("C") | OTHER_SETTERS),
    ("ClusterOptions", cpp_fields("ClusterOptions"), names(CLUSTER) | callbacks("C++")),
    ("WorkerOptions", cpp_fields("WorkerOptions"), names(WORKER) | callbacks("C++", ["both"])),
    ("skiff.Cluster", python_keywords(skiff.Cluster, CLUSTER),
     names(CLUSTER) | callbacks("Python")),
    ("skiff.Worker", python_keywords(skiff.Worker, WORKER), names(WORKER)),
    ("the environment", variables(), set(re.findall(r"`(SKIFF_[A-Z_]+)`", PATH.read_text()))),
]
pages.finish(findings + [finding for row in comparisons for finding in differences(*row)])
