"""docs/options.md has exactly the options of the command line, C, C++ and Python, each for the
right kind of process, and every SKIFF_ environment variable that the product reads."""

import dataclasses
import inspect
import re
import subprocess

import pages
import skiff
from pages import ROOT
from support import SKIFF

PAGE = pages.read("docs/options.md")
COLUMNS = ("command line", "C", "C++", "Python", "for", "default", "meaning")
CLUSTER = {"cluster", "server", "both"}
WORKER = {"worker", "both"}
HEADERS = "".join(path.read_text() for path in (ROOT / "include/skiff").glob("*.h"))
NESTED_IN_CPP = ("AuditOptions", "DatastoreOptions", "Extensions", "MemberOptions")
NESTED_IN_PYTHON = {"audit": skiff.Audit, "datastore": skiff.Datastore, "member": skiff.Member}


def documented(column, scopes):
    names = set()
    for _, line in PAGE.prose:
        cells = [cell.strip() for cell in line.split("|")[1:-1]]
        if len(cells) == len(COLUMNS) and cells[COLUMNS.index("for")] in scopes:
            names.update(re.findall(r"`([\w.-]+)[^`]*`", cells[COLUMNS.index(column)]))
    return names


def flags(command):
    text = subprocess.run([SKIFF, "help", command], check=True, capture_output=True, text=True)
    return set(re.findall(r"^  (?:-\w,)?(--[\w-]+)", text.stdout, re.MULTILINE)) - {"--help"}


def c_setters():
    return set(re.findall(r"SKIFF_API \w+ (skiff_options_(?:set|add)_\w+)",
                          (ROOT / "capi/skiff.h").read_text()))


def cpp_fields(struct):
    body = re.search(rf"^struct {struct} {{\n(.*?)^}};", HEADERS, re.MULTILINE | re.DOTALL)[1]
    names = set()
    for declaration in re.sub(r"//.*", "", body).split(";")[:-1]:
        *kind, name = re.findall(r"\w+", declaration.partition("=")[0])
        if kind[-1] in NESTED_IN_CPP:
            names |= {f"{name}.{field}" for field in cpp_fields(kind[-1])}
        else:
            names.add(name)
    return names


def python_keywords(cls):
    names = set(inspect.signature(cls).parameters)
    for name in names & NESTED_IN_PYTHON.keys():
        names.remove(name)
        names |= {f"{name}.{field.name}" for field in dataclasses.fields(NESTED_IN_PYTHON[name])}
    return names


def variables():
    names = set()
    for folder in ("src", "capi", "include", "bindings/python", "bindings/go"):
        for path in (ROOT / folder).rglob("*"):
            if path.suffix in (".cc", ".h", ".py", ".go") and not path.stem.endswith("_test"):
                names.update(re.findall(r'"(SKIFF_[A-Z_]+)"', path.read_text()))
    return names


def differences(interface, real, listed):
    assert real, f"found no option of {interface}"
    for name in sorted(real - listed):
        yield f"{PAGE.name}: lacks {name} of {interface}"
    for name in sorted(listed - real):
        yield f"{PAGE.name}: has {name}, which {interface} lacks"


comparisons = [
    ("skiff dev", flags("dev"), documented("command line", {"dev", "cluster", "both"})),
    ("skiff server", flags("server"), documented("command line", CLUSTER)),
    ("skiff node", flags("node"), documented("command line", WORKER)),
    ("skiff.h", c_setters(), documented("C", CLUSTER | WORKER | {"dev"})),
    ("ClusterOptions", cpp_fields("ClusterOptions"), documented("C++", CLUSTER | {"dev"})),
    ("WorkerOptions", cpp_fields("WorkerOptions"), documented("C++", WORKER)),
    ("skiff.Cluster", python_keywords(skiff.Cluster), documented("Python", CLUSTER | {"dev"})),
    ("skiff.Worker", python_keywords(skiff.Worker), documented("Python", WORKER)),
    ("the environment", variables(),
     {name for _, line in PAGE.prose for name in re.findall(r"`(SKIFF_[A-Z_]+)`", line)}),
]
pages.finish([finding for comparison in comparisons for finding in differences(*comparison)])
