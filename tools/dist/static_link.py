"""Links the objects of the ordinary build again, with static archives and against an old glibc.

The inputs come from the build's own link commands, so a new library needs no entry here unless
Debian ships no usable archive of it. They are gathered in one directory with the script link.sh.
That directory is also the relink kit that the LGPL requires, so the kit cannot differ from the
program and the library.
"""

import re
import shlex
import shutil
from dataclasses import dataclass
from pathlib import Path

import old_glibc
from debian_sources import RECIPES, SourcePackages
from host import ROOT, DistError, run
from target import Target

FILES = Path(__file__).resolve().parent / "files"
RUNTIME = re.compile(
    r"(ld-linux.*|lib(atomic|c|m|dl|rt|pthread|resolv|util|gcc_s|stdc\+\+))\.(so|a)\b.*")
SHARED = re.compile(r"lib(.+?)\.so[.\d]*")
# Nothing refers to some of their members: libnl's link types register themselves in constructors,
# and tcmalloc replaces the C library's functions.
WHOLE = re.compile(r"lib(nl-|tcmalloc).*")
# A library leaves the choice of the allocator to its host.
ONLY_IN_PROGRAM = re.compile(r"libtcmalloc.*")
LIBC_VARIABLES = ("stdin", "stdout", "stderr", "environ", "in6addr_any")  # See libc_data.c.
SHIM_ARCHIVE = "libskiff_head_bytes.a"
OUTPUTS = ("skiff", "libskiff.so")
SCRIPT = """#!/bin/sh
# Links ./skiff and ./libskiff.so. To use a modified library, replace its archive in lib/ with one
# that is compiled with -fPIC, and run this again. The pod shim, which both embed, is linked with
# the compiler's static C library, or with the one in the directory that SHIM_LIBC names.
#
# The results need the compiler's glibc, or the older one in the directory that SYSROOT names.
set -eu
cd "$(dirname "$0")"
{cc} ${{SHIM_LIBC:+-B "$SHIM_LIBC" -L "$SHIM_LIBC"}} {shim} -o skiff-head
{cc} -c shim/head_bytes.S -o head_bytes.o
{cc} -c -O2 -fPIC glibc_compat.c libc_data.c
set -- libc_data.o -static-libstdc++ -Wl,--gc-sections -Wl,--as-needed -Wl,-z,relro -Wl,-z,now -s
if [ -n "${{SYSROOT:-}}" ]; then
  set -- "$@" glibc_compat.o --sysroot="$SYSROOT" -B "$SYSROOT/usr/lib64" -L "$SYSROOT/usr/lib64"
  # The compiler's libgcc_s needs a newer glibc, but each system brings its own.
  set -- "$@" -Wl,--allow-shlib-undefined
fi
{cxx} "$@" {program} \\
  -ldl -lrt -Wl,-Map=skiff.map -o skiff
{cxx} "$@" {library} \\
  -ldl -lrt -o libskiff.so
rm skiff-head head_bytes.o glibc_compat.o libc_data.o
"""


@dataclass(frozen=True)
class Library:
    archive: Path
    package: str  # The installed Debian package with its copyright file.
    source: str  # The source package of the archive, as NAME=VERSION.
    is_rebuilt: bool


def link_command(build: Path, output: str) -> list[str]:
    """Returns the compiler and its arguments, without the output file and the sysroot."""
    file = (build / output).resolve().name
    words = shlex.split(run("ninja", "-C", build, "-t", "commands", "-s", file))
    words = [word for word in words if word not in (":", "&&") and not word.startswith("--sysroot")]
    at = words.index("-o")
    return words[:at] + words[at + 2:]


def needed(binary: Path) -> list[str]:
    """Returns the sonames that a binary needs beyond the C and C++ runtime."""
    names = re.findall(r"\(NEEDED\).*\[(.+)\]", run("readelf", "--dynamic", binary))
    return [name for name in names if not RUNTIME.fullmatch(name)]


def find_libraries(shared: list[Path], target: Target, sources: SourcePackages) -> list[Library]:
    """Returns archives for the shared libraries, and for those that they need in turn."""
    abseil = sorted({file.name.split(".")[0].removeprefix("libabsl_") for file in shared
                     if file.name.startswith("libabsl_")})
    found: dict[str, Library | None] = {}
    queue = list(shared)
    for file in queue:
        match = SHARED.fullmatch(file.name)
        name = re.sub("^absl_.*", "absl", match[1]) if match else ""
        # Only formats of libarchive that Skiff does not link use Nettle.
        if name in ("", "nettle") or name in found:
            continue
        archives = [path for path in (file.with_name(f"lib{name}{suffix}")
                                      for suffix in (".a", "_a.a")) if path.exists()]
        if name in RECIPES:
            archive, source = sources.archive(name, file, " ".join(abseil) * (name == "absl"))
            found[name] = Library(archive, target.package_of(file), source, is_rebuilt=True)
            queue += [file.with_name("libsnappy.so")] * (name == "rocksdb")
        elif archives:
            package = target.package_of(archives[0])
            found[name] = Library(archives[0], package, "=".join(target.source_of(package)),
                                  is_rebuilt=False)
            development = file.with_name(f"lib{name}.so")
            queue += [file.with_name(soname) for soname in needed(development)]
        elif file in shared:
            raise DistError(f"cannot link {file.name} statically: Debian ships no lib{name}.a; "
                            "add a row to RECIPES in tools/dist/debian_sources.py")
        else:
            found[name] = None  # The link fails if the program uses it after all.
    return [library for library in found.values() if library is not None]


class Kit:
    """Gathers the inputs of the links in a directory, and writes the script that links them."""

    def __init__(self, build: Path, directory: Path, target: Target) -> None:
        self._build, self._directory, self._target = build, directory, target
        self._placed: dict[str, str] = {}
        for folder in ("lib", "objects", "shim"):
            (directory / folder).mkdir(parents=True)

    def _command(self, output: str, folder: str) -> list[str]:
        """Links the input files of an output into `folder`. Returns the new command."""
        compiler, *words = link_command(self._build, output)
        arguments = [Path(compiler).name]
        for word in words:
            name = Path(word).name
            if word.startswith("-Wl,--version-script="):
                arguments.append("-Wl,--version-script=exports.map")
            elif word.startswith("-"):
                arguments.append(word)
            elif name == SHIM_ARCHIVE:
                if "head_bytes.o" not in arguments:
                    arguments.append("head_bytes.o")
            elif not RUNTIME.fullmatch(name) and not SHARED.fullmatch(name):
                if word not in self._placed:
                    self._placed[word] = f"{folder}/{len(self._placed)}-{name}"
                    (self._directory / self._placed[word]).symlink_to(self._build / word)
                arguments.append(self._placed[word])
        return arguments

    def _add_library(self, library: Library) -> list[str]:
        path = f"lib/{library.archive.name}"
        if library.is_rebuilt or ONLY_IN_PROGRAM.fullmatch(library.archive.name):
            (self._directory / path).symlink_to(library.archive)
        else:
            run(self._target.tool("objcopy"),
                *(f"--redefine-sym={name}=copy_of_{name}" for name in LIBC_VARIABLES),
                library.archive, self._directory / path)
        whole = WHOLE.fullmatch(library.archive.name)
        return ["-Wl,--whole-archive", path, "-Wl,--no-whole-archive"] if whole else [path]

    def write(self, libraries: list[Library]) -> Path:
        """Returns the script."""
        cc, *shim = self._command("skiff-head", "shim")
        cxx, *program = self._command("skiff", "objects")
        _, *shared = self._command("libskiff.so", "objects")
        assembly = (self._build / "src/runtime/linux/head/head_bytes.S").read_text()
        (self._directory / "shim/head_bytes.S").write_text(
            re.sub(r'\.incbin ".*"', '.incbin "skiff-head"', assembly))
        for file in (ROOT / "capi/exports.map", FILES / "glibc_compat.c", FILES / "libc_data.c"):
            shutil.copy(file, self._directory)
        for command in (program, shared):
            command.append("-Wl,--start-group")
        for library in libraries:
            words = self._add_library(library)
            program += words
            if not ONLY_IN_PROGRAM.fullmatch(library.archive.name):
                shared += words
        lines = [" \\\n  ".join(map(shlex.quote, [*command, "-Wl,--end-group"]))
                 for command in (program, shared)]
        script = self._directory / "link.sh"
        script.write_text(SCRIPT.format(cc=cc, cxx=cxx, shim=shlex.join(shim), program=lines[0],
                                        library=lines[1]))
        return script


def link(build: Path, kit: Path, target: Target, sources: SourcePackages) -> list[Library]:
    """Makes the OUTPUTS in the directory `kit`. Returns the libraries of which they have code."""
    shared = [Path(word) for word in link_command(build, "skiff")
              if SHARED.fullmatch(Path(word).name) and not RUNTIME.fullmatch(Path(word).name)]
    libraries = find_libraries(shared, target, sources)
    script = Kit(build, kit, target).write(libraries)
    run("sh", script, SYSROOT=str(old_glibc.sysroot(target.machine)),
        SHIM_LIBC=str(target.root / "usr/lib" / target.triplet))
    for output in OUTPUTS:
        old_glibc.check(kit / output)
    link_map = kit / "skiff.map"
    used = set(re.findall(rb"lib/(lib[^/\s(]+\.a)\(", link_map.read_bytes()))
    link_map.unlink()
    return [library for library in libraries if library.archive.name.encode() in used]
