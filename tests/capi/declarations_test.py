#!/usr/bin/env python3
"""Every function that include/skiff/ and capi/skiff.h declare links against libskiff.so.

    declarations_test.py LIBSKIFF_SO CXX

The test finds the declarations that have no definition in the headers, and links a program that
takes the address of each.
"""
import collections
import pathlib
import re
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
HEADERS = [ROOT / "capi/skiff.h", *sorted((ROOT / "include/skiff").glob("*.h"))]
SCOPE = re.compile(r"\b(?:namespace|class|struct)\s+(?:SKIFF_EXPORT\s+)?([\w:]+)\s*(?::[^(]*)?$")


def function_in(statement):
    """The name of the function that a statement declares and the library must define, or None."""
    while (shorter := re.sub(r"<[^<>]*>", "", statement)) != statement:
        statement = shorter
    found = re.match(r"[^=(]*?(~?\w+)\s*\((?!\*)", statement)
    if (not found or re.search(r"=\s*(0|default|delete)\s*$", statement)
            or re.search(r"\b(typedef|using|static_assert)\b", statement)):
        return None
    return found[1]


def declared_functions(header):
    text = re.sub(r'/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\\n])*"', "", header.read_text(),
                  flags=re.DOTALL)
    text = re.sub(r"^\s*#.*$", "", text, flags=re.MULTILINE)
    scopes = []  # A name; "" for extern "C"; None for a function body or an initializer.
    for statement, end in re.findall(r"([^{};]*)([{};])", text):
        if end == "{":
            named = SCOPE.search(statement)
            scopes.append("" if statement.strip() == "extern" else named and named[1])
        elif end == "}":
            scopes.pop()
        elif None not in scopes and (name := function_in(statement)):
            yield "::".join([*filter(None, scopes), name])


def main(library, compiler):
    counts = collections.Counter(name for header in HEADERS for name in declared_functions(header))
    for known in ("skiff_version", "skiff::CheckHost", "skiff::Cluster::RestoreSnapshot"):
        assert known in counts, f"the parser missed {known}"
    symbols = subprocess.check_output(["nm", "-DC", "--defined-only", library], text=True)
    program = "".join(f'#include "{header}"\n' for header in HEADERS)
    for number, (name, overloads) in enumerate(counts.items()):
        if overloads == 1:
            program += f"auto volatile function_{number} = &{name};\n"
        else:  # An overloaded name has no single address.
            exported = re.findall(rf" {re.escape(name)}(?:\[\S*\])?\(", symbols)
            assert len(exported) == overloads, f"{name}: {len(exported)} of {overloads} exported"
    flags = subprocess.check_output(["pkg-config", "--cflags", "--libs", "absl_statusor",
                                     "absl_time"], text=True).split()
    with tempfile.TemporaryDirectory() as directory:
        source = pathlib.Path(directory, "program.cc")
        source.write_text(program + "int main() {}\n")
        subprocess.run([compiler, "-std=c++20", f"-I{ROOT}/include", source, library, *flags,
                        "-o", f"{directory}/program"], check=True)
    print(f"{len(counts)} functions link")


main(*sys.argv[1:])
