"""Checks the licences of the code in the packaged program and library, and writes the notices."""

import re
import shutil
import sys
from pathlib import Path

from debian_sources import SourcePackages
from host import ROOT, DistError
from static_link import Library
from target import Target

# The Debian copyright files of these source packages mention the GPL only for packaging, tools or
# tests, in passing, or as one of several licences to choose from.
PERMISSIVE = {"bzip2", "curl", "fmtlib", "google-perftools", "libuv1", "libzstd", "lz4", "nghttp2",
              "openssl", "protobuf", "re2", "rocksdb", "xz-utils"}
# The relink kit carries the source code of these.
LGPL = {"glibc", "libnl3", "libseccomp", "libxcrypt"}
# The GCC Runtime Library Exception puts no condition on a program that links the C++ library.
WITH_EXCEPTION = {"gcc-12"}
# Code from the packages of these files is compiled into Skiff's objects.
EMBEDDED = ("usr/include/boost/version.hpp", "usr/include/CLI/CLI.hpp", "usr/include/stdio.h",
            "usr/include/c++/12/string", "usr/share/javascript/chart.js/chart.min.js",
            "usr/share/nodejs/xterm/lib/xterm.js")
PREAMBLE = """Third-party software in the skiff program and in libskiff

Both contain the libraries below. Each is named with its Debian source package, which
`apt-get source NAME=VERSION` fetches. Where a library offers a choice of licences, Skiff uses it
under the one that is not the GPL. The GNU C++ library is used under the GCC Runtime Library
Exception.

The GNU C Library (in the pod shim), libnl, libseccomp and libxcrypt are covered by the GNU Lesser
General Public License, version 2.1. You may modify them, link Skiff again, and reverse engineer it
to debug such changes. Their source code, Skiff's object files and the link script are in
{kit}.
Whoever distributes the program or the library must offer that file with it.

"""


def components(libraries: list[Library], target: Target) -> dict[str, str]:
    """Maps each Debian package with code in the program to its source, as NAME=VERSION."""
    packages = [target.package_of(target.root / file) for file in EMBEDDED]
    found = {package: "=".join(target.source_of(package)) for package in packages}
    found.update((library.package, library.source) for library in libraries)
    return dict(sorted(found.items()))


def notices(packages: dict[str, str], kit_name: str, target: Target) -> str:
    """Returns the text of the notices. Raises DistError for a licence that needs a review."""
    texts = {package: target.copyright_of(package) for package in packages}
    unreviewed = {target.source_of(package)[0] for package, text in texts.items()
                  if re.search("GPL|General Public", text)} - PERMISSIVE - LGPL - WITH_EXCEPTION
    if unreviewed:
        raise DistError(f"the copyright files of {', '.join(sorted(unreviewed))} mention the GPL "
                        "or LGPL; read them, and list the packages in tools/dist/licences.py. "
                        "Code that is only under the GPL must not be linked")
    cited = "".join(texts.values())
    texts["Apache-2.0"] = (ROOT / "LICENSE").read_text()
    for common in sorted(Path("/usr/share/common-licenses").iterdir()):
        if f"common-licenses/{common.name}" in cited:
            texts[common.name] = common.read_text()
    return (PREAMBLE.format(kit=kit_name)
            + "".join(f"  {package}: {source}\n" for package, source in packages.items())
            + "".join(f"\n{'=' * 20} {name} {'=' * 20}\n\n{text}" for name, text in texts.items()))


def add_lgpl_sources(packages: dict[str, str], sources: SourcePackages, kit: Path,
                     target: Target) -> None:
    (kit / "sources").mkdir()
    for name, version in sorted({target.source_of(package) for package in packages}):
        if name not in LGPL:
            continue
        try:
            shutil.copytree(sources.exact_source(name, version), kit / "sources" / name)
        except DistError as error:
            warning = (f"The relink kit lacks the source package {name}={version}, which could not "
                       "be downloaded. Before you distribute the program, upgrade the library and "
                       "build again, or add that version from Debian's snapshot archive.\n")
            (kit / "sources" / f"{name}.MISSING").write_text(warning)
            print(f"dist: {error}dist: WARNING: {warning}", file=sys.stderr, flush=True)
