"""The oldest glibc that the packages run on: its files for the linker, and a check of the result.

Only symbol versions come from these files. No code of theirs but the start-up stubs is linked.
"""

import hashlib
import re
import tempfile
import zipfile
from pathlib import Path

from host import CACHE, DistError, run

VERSION = (2, 28)
PINS = Path(__file__).resolve().parent / "glibc_sysroots.txt"
SYSTEM_LIBRARY = re.compile(r"(ld-linux.*|lib(c|m|dl|rt|pthread|gcc_s))\.so\.\d+")


def sysroot(machine: str) -> Path:
    """Returns the root of conda-forge's glibc for an architecture, downloaded unless cached."""
    pins = {name: pin for name, *pin in map(str.split, PINS.read_text().splitlines())}
    digest, address = pins[machine]
    root = CACHE / f"glibc-{machine}-{digest[:12]}"
    if not root.exists():
        print(f"dist: downloading {address.rsplit('/', 1)[1]}", flush=True)
        CACHE.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=CACHE) as partial:
            package = Path(partial, "package")
            run("curl", "--fail", "--silent", "--show-error", "--location", "--retry", "3",
                "--output", package, address)
            if hashlib.sha256(package.read_bytes()).hexdigest() != digest:
                raise DistError(f"{address} does not have the SHA-256 sum {digest}")
            with zipfile.ZipFile(package) as archive:
                archive.extractall(partial)
            run("tar", "--extract", "--no-same-owner", "--exclude=*/locale", "-C", partial,
                "--file", next(Path(partial).glob("pkg-*.tar.zst")))
            next(Path(partial).glob("*/sysroot")).rename(root)
    return root


def check(binary: Path) -> None:
    """Raises DistError if a binary needs more than that glibc and GCC's unwinder."""
    listed = run("readelf", "--dynamic", "--version-info", "--wide", binary)
    extra = [name for name in re.findall(r"\(NEEDED\).*\[(.+)\]", listed)
             if not SYSTEM_LIBRARY.fullmatch(name)]
    extra += [f"GLIBC_2.{minor}" for minor in sorted(set(re.findall(r"GLIBC_2\.(\d+)", listed)))
              if int(minor) > VERSION[1]]
    if extra:
        raise DistError(f"{binary.name} needs {', '.join(extra)}. A library must be named by its "
                        "path in cmake/SkiffDependencies.cmake, so that its archive is found")
