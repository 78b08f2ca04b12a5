"""No test or benchmark edits Python's module search path, nor does a program that one writes.
CTest, a CMake target or a script sets PYTHONPATH instead."""

import pathlib
import re

import tree

SELF = pathlib.Path(__file__).resolve().relative_to(tree.ROOT)
# Files of these types may hold the text of a Python program.
SUFFIXES = tree.SOURCES | {".py", ".sh", ".cmake", ".go", ".ts", ".js", ".mjs", ".yaml"}
EDIT = re.compile(
    r"\bsys\.path\s*(\.(append|extend|insert|pop|remove|clear)\b|(\[.*\]\s*)?\+?=(?!=))"
    r"|\bfrom sys import .*\bpath\b|\baddsitedir\b|\bsyspath_prepend\b")

tree.finish([f"{path}:{number}: edits sys.path; set PYTHONPATH where the program is started"
             for path in tree.files("tests", "bench", suffixes=SUFFIXES) if path != SELF
             for number, line in enumerate(tree.lines(path), 1) if EDIT.search(line)])
