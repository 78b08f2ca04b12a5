"""The architecture that packages are made for: its compiler, and its Debian 12 packages."""

import hashlib
import os
import platform
import re
import shutil
import tempfile
from dataclasses import dataclass
from pathlib import Path

from host import CACHE, ROOT, DistError, PrivateApt, run

DEBIAN_ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}


@dataclass(frozen=True)
class Target:
    machine: str = platform.machine()
    root: Path = Path("/")  # Where the target's libraries and its dpkg database are.

    @property
    def is_cross(self) -> bool:
        return self.machine != platform.machine()

    @property
    def debian_architecture(self) -> str:
        return DEBIAN_ARCHITECTURES[self.machine]

    @property
    def triplet(self) -> str:
        return f"{self.machine}-linux-gnu"

    def tool(self, name: str) -> str:
        """Returns the command for a compiler or a program of binutils."""
        return f"{self.triplet}-{name}" if self.is_cross else name

    def cmake_options(self) -> list[str]:
        if not self.is_cross:
            return []
        return [f"--toolchain={ROOT}/cmake/{self.triplet}.cmake", f"-DCMAKE_SYSROOT={self.root}"]

    def _query(self, *arguments: str) -> str:
        return run("dpkg-query", f"--admindir={self.root / 'var/lib/dpkg'}", *arguments)

    def package_of(self, file: Path) -> str:
        """Returns the Debian package that installed a file below `root`."""
        # dpkg lists some files of the merged /usr under /lib.
        path = str("/" / file.resolve().relative_to(self.root.resolve())).removeprefix("/usr")
        owners = (line.rsplit(": ", 1) for line in self._query("--search", f"*{path}").splitlines())
        return next(re.split("[:,]", names)[0] for names, listed in owners
                    if listed.removeprefix("/usr") == path)

    def source_of(self, package: str) -> tuple[str, str]:
        """Returns the name and version of an installed package's source package."""
        name, version = self._query("--show", "--showformat",
                                    "${source:Package} ${source:Version}\n", package).split()[:2]
        return name, version

    def copyright_of(self, package: str) -> str:
        return (self.root / "usr/share/doc" / package / "copyright").read_text(errors="replace")


def development_packages() -> list[str]:
    names = [name for file in ("product.txt", "dist.txt")
             for name in (ROOT / "tools/packages" / file).read_text().split()]
    return [name for name in names if re.fullmatch(r"libjs-.*|node-xterm|(?!dpkg).*-dev", name)]


def unpack(packages: list[Path], root: Path) -> None:
    """Unpacks Debian packages without running their scripts, and records them for dpkg-query."""
    info = root / "var/lib/dpkg/info"
    info.mkdir(parents=True)
    status = []
    for package in packages:
        listed = run("dpkg-deb", "--vextract", package, root).splitlines()
        fields = run("dpkg-deb", "--field", package, "Package", "Source", "Version",
                     "Architecture", "Maintainer", "Description")
        status.append(f"{fields}Status: install ok installed\n")
        (info / f"{package.name.split('_')[0]}.list").write_text(
            "".join(f"{line[1:].rstrip('/') or '/.'}\n" for line in listed))
    (info.parent / "status").write_text("\n".join(status))
    for link in [path for path in root.rglob("*") if path.is_symlink()]:
        if (destination := link.readlink()).is_absolute():
            link.unlink()
            link.symlink_to(os.path.relpath(root / destination.relative_to("/"), link.parent))
    for file in root.glob("usr/lib/*/cmake/Snappy/*.cmake"):  # They have absolute paths.
        file.write_text(file.read_text().replace('"/usr', '"${CMAKE_SYSROOT}/usr'))


def cross_target(machine: str, scratch: Path) -> Target:
    """Returns a target whose root has the current Debian packages of that architecture."""
    architecture = DEBIAN_ARCHITECTURES[machine]
    apt = PrivateApt(scratch / f"apt-{architecture}", "deb", architecture)
    install = ("install", "--yes", "--no-install-recommends", *development_packages())
    files = sorted(line.split()[1] for line in apt.run("--print-uris", *install).splitlines())
    key = hashlib.sha256(" ".join(files).encode()).hexdigest()[:12]
    root = CACHE / f"sysroot-{architecture}-{key}"
    if not root.exists():
        print(f"dist: downloading {len(files)} packages for {architecture}", flush=True)
        apt.run("--download-only", *install)
        CACHE.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=CACHE) as partial:
            unpack(sorted(apt.archives.glob("*.deb")), Path(partial, "root"))
            Path(partial, "root").rename(root)
    return Target(machine, root)


def cross_build(target: Target, build: Path) -> None:
    """Compiles the product for `target` in the directory `build`."""
    if not shutil.which(target.tool("g++")):
        raise DistError(f"{target.tool('g++')} is missing; run: sh tools/setup.sh release")
    cache = build / "CMakeCache.txt"
    if cache.exists() and str(target.root) not in cache.read_text():
        shutil.rmtree(build)  # It was compiled against older packages.
    print(f"dist: compiling for {target.machine} in {build}", flush=True)
    run("cmake", "-S", ROOT, "-B", build, "-G", "Ninja", "-DCMAKE_BUILD_TYPE=Release",
        "-DSKIFF_TESTS=OFF", "-DSKIFF_BENCH=OFF", *target.cmake_options())
    run("ninja", "-C", build, "skiff", "libskiff", "libskiff_static")
