"""Links the objects of the ordinary build again, with static archives for the shared libraries.

The inputs come from the build's own link command, so a new library needs no entry here unless
Debian ships no archive of it. They are gathered in one directory with the script link.sh. That
directory is also the relink kit that the LGPL requires, so the kit cannot differ from the program.
"""

import re
import shlex
from dataclasses import dataclass
from pathlib import Path

from debian_sources import RECIPES, SourcePackages
from host import DistError, package_of, run, source_of

RUNTIME = re.compile(r"(ld-linux.*|lib(c|m|dl|rt|pthread|resolv|util|gcc_s|stdc\+\+))\.(so|a)\b.*")
SHARED = re.compile(r"lib(.+?)\.so[.\d]*")
# Nothing refers to some of their members: libnl's link types register themselves in constructors,
# and tcmalloc replaces the C library's functions.
WHOLE = re.compile(r"lib(nl-|tcmalloc).*")
SHIM_ARCHIVE = "libskiff_head_bytes.a"
SCRIPT = """#!/bin/sh
# Links ./skiff. To use a modified library, replace its archive in lib/ and run this again.
# The pod shim, which the program embeds, is linked with the static C library of this machine.
set -eu
cd "$(dirname "$0")"
{cc} {shim} -o skiff-head
{cc} -c shim/head_bytes.S -o head_bytes.o
{cxx} {program} \\
  -Wl,--gc-sections -Wl,--as-needed -Wl,-z,relro -Wl,-z,now -s -o skiff "$@"
rm skiff-head head_bytes.o
"""


@dataclass(frozen=True)
class Library:
    archive: Path
    package: str  # The installed Debian package with its copyright file.
    source: str  # The source package of the archive, as NAME=VERSION.


def link_command(build: Path, target: str) -> list[str]:
    """Returns the compiler and its arguments, without the output file."""
    words = shlex.split(run("ninja", "-C", build, "-t", "commands", "-s", target))
    words = [word for word in words if word not in (":", "&&")]
    at = words.index("-o")
    return words[:at] + words[at + 2:]


def needed(binary: Path) -> list[str]:
    """Returns the sonames that a binary needs beyond the C and C++ runtime."""
    names = re.findall(r"\(NEEDED\).*\[(.+)\]", run("readelf", "--dynamic", binary))
    return [name for name in names if not RUNTIME.fullmatch(name)]


def find_libraries(shared: list[Path], sources: SourcePackages) -> list[Library]:
    """Returns archives for the shared libraries, and for those that they need in turn."""
    found: dict[str, Library | None] = {}
    queue = list(shared)
    for file in queue:
        match = SHARED.fullmatch(file.name)
        if match is None or match[1] in found:
            continue
        name = match[1]
        archives = [path for path in (file.with_name(f"lib{name}{suffix}")
                                      for suffix in (".a", "_a.a")) if path.exists()]
        if name in RECIPES:
            archive, source = sources.archive(name, file)
            found[name] = Library(archive, package_of(file), source)
        elif archives:
            package = package_of(archives[0])
            found[name] = Library(archives[0], package, "=".join(source_of(package)))
            queue += [file.with_name(soname) for soname in needed(file)]
        elif file in shared:
            raise DistError(f"cannot link {file.name} statically: Debian ships no lib{name}.a; "
                            "add a row to RECIPES in tools/dist/debian_sources.py")
        else:
            found[name] = None  # The link fails if the program uses it after all.
    return [library for library in found.values() if library is not None]


def gather(words: list[str], build: Path, kit: Path, folder: str) -> list[str]:
    """Links the input files of a command into kit/folder. Returns the new arguments."""
    (kit / folder).mkdir(parents=True, exist_ok=True)
    placed: dict[str, str] = {}
    arguments = []
    for word in words:
        name = Path(word).name
        if word.startswith("-"):
            arguments.append(word)
        elif name == SHIM_ARCHIVE:
            if "head_bytes.o" not in arguments:
                arguments.append("head_bytes.o")
        elif not RUNTIME.fullmatch(name) and not SHARED.fullmatch(name):
            if word not in placed:
                placed[word] = f"{folder}/{len(placed)}-{name}"
                (kit / placed[word]).symlink_to(build / word)
            arguments.append(placed[word])
    return arguments


def write_script(build: Path, kit: Path, libraries: list[Library]) -> None:
    cxx, *program = link_command(build, "skiff")
    cc, *shim = link_command(build, "skiff-head")
    program, shim = gather(program, build, kit, "objects"), gather(shim, build, kit, "shim")
    assembly = (build / "src/runtime/linux/head/head_bytes.S").read_text()
    (kit / "shim/head_bytes.S").write_text(re.sub(r'\.incbin ".*"', '.incbin "skiff-head"',
                                                  assembly))
    (kit / "lib").mkdir()
    program.append("-Wl,--start-group")
    for library in libraries:
        path = f"lib/{library.archive.name}"
        (kit / path).symlink_to(library.archive)
        whole = WHOLE.fullmatch(library.archive.name)
        program += ["-Wl,--whole-archive", path, "-Wl,--no-whole-archive"] if whole else [path]
    program.append("-Wl,--end-group")
    (kit / "link.sh").write_text(SCRIPT.format(
        cc=Path(cc).name, cxx=Path(cxx).name, shim=shlex.join(shim),
        program=" \\\n  ".join(map(shlex.quote, program))))


def link(build: Path, kit: Path, sources: SourcePackages) -> list[Library]:
    """Makes kit/skiff. Returns the libraries of which it contains code."""
    shared = [Path(word) for word in link_command(build, "skiff")
              if SHARED.fullmatch(Path(word).name) and not RUNTIME.fullmatch(Path(word).name)]
    libraries = find_libraries(shared, sources)
    write_script(build, kit, libraries)
    link_map = kit / "skiff.map"
    run("sh", kit / "link.sh", f"-Wl,-Map={link_map}")
    if others := needed(kit / "skiff"):
        raise DistError(f"the program still needs {', '.join(others)}; name the library in "
                        "cmake/SkiffDependencies.cmake by its path, so that its archive is found")
    used = set(re.findall(rb"lib/(lib[^/\s(]+\.a)\(", link_map.read_bytes()))
    link_map.unlink()
    return [library for library in libraries if library.archive.name.encode() in used]
