"""Makes Skiff's packages in BUILD/dist from a finished build.

`ninja -C build dist` runs this for the machine's own architecture, and `release` for all.
"""

import argparse
import gzip
import hashlib
import shutil
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

import licences
import old_glibc
import static_link
from debian_sources import SourcePackages
from host import ROOT, DistError, run
from target import DEBIAN_ARCHITECTURES, Target, cross_build, cross_target

FILES = Path(__file__).resolve().parent / "files"
NOTICES = "THIRD_PARTY_LICENSES.txt"
CONTROL = """Package: skiff
Version: {version}
Architecture: {architecture}
Maintainer: The Skiff authors
Installed-Size: {size}
Depends: libc6 (>= {glibc}), libgcc-s1 | libgcc1, ca-certificates, e2fsprogs
Suggests: libabsl-dev
Section: admin
Priority: optional
Description: Kubernetes as a library and as one program
 The skiff program, the library with its C and C++ headers, and systemd units
 for a server and a worker. The units are not enabled on installation.
"""


def put(path: Path, content: bytes, mode: int = 0o644) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.unlink(missing_ok=True)  # A running program cannot be overwritten.
    path.write_bytes(content)
    path.chmod(mode)


def pack(tree: Path, target: Path, *options: str) -> Path:
    run("tar", "--create", "--auto-compress", *options, "--hard-dereference", "--sort=name",
        "--owner=0", "--group=0", "--mode=go-w,a+rX", "--file", target, "-C", tree.parent,
        tree.name)
    return target


def require_tools(*lists: str) -> None:
    missing = run("sh", "tools/install_packages.sh", "--missing",
                  *(f"tools/packages/{name}.txt" for name in lists), cwd=ROOT).strip()
    if missing:
        raise DistError(f"tools are missing ({missing}); run: sh tools/setup.sh dist")


@dataclass
class Packager:
    """Makes the packages of one architecture. Call link() first."""

    build: Path
    target: Target
    version: str
    scratch: Path
    native_program: Path  # Prints the man page and the completion scripts.

    @property
    def name(self) -> str:
        return f"skiff-{self.version}-linux-{self.target.machine}"

    @property
    def linked(self) -> Path:
        """The directory with the program, the library and the notices."""
        return self.scratch / "linked"

    @property
    def kit(self) -> Path:
        return self.scratch / f"{self.name}-relink"

    def link(self, *, with_sources: bool) -> None:
        sources = SourcePackages(self.target, self.scratch)
        libraries = static_link.link(self.build, self.kit, self.target, sources)
        packages = licences.components(libraries, self.target)
        notices = licences.notices(packages, f"{self.kit.name}.tar.zst", self.target)
        for folder in (self.linked, self.kit):
            put(folder / NOTICES, notices.encode())
        for output in static_link.OUTPUTS:
            (self.kit / output).rename(self.linked / output)
        shutil.copy(ROOT / "LICENSE", self.kit)
        if with_sources:
            licences.add_lgpl_sources(packages, sources, self.kit, self.target)

    def _install(self, prefix: Path, zsh_folder: str) -> None:
        """Installs the program, the library, their documents and the units below `prefix`."""
        run("cmake", "--install", self.build, "--prefix", prefix)
        put(prefix / "bin/skiff", (self.linked / "skiff").read_bytes(), 0o755)
        put(next(prefix.rglob("libskiff.so")).resolve(), (self.linked / "libskiff.so").read_bytes())
        program = self.native_program
        for path, content in {
            "share/man/man1/skiff.1.gz": gzip.compress(run(program, "manual").encode(), mtime=0),
            "share/bash-completion/completions/skiff": run(program, "completion", "bash").encode(),
            f"share/zsh/{zsh_folder}/_skiff": run(program, "completion", "zsh").encode(),
            f"share/doc/skiff/{NOTICES}": (self.linked / NOTICES).read_bytes(),
        }.items():
            put(prefix / path, content)
        for unit in FILES.glob("*.service"):
            put(prefix / "lib/systemd/system" / unit.name, unit.read_bytes())

    def make_tarball(self, output: Path) -> Path:
        tree = self.scratch / self.name
        self._install(tree, "site-functions")
        next(tree.rglob("libskiff.a")).unlink()  # It links only with Debian 12's libraries.
        return pack(tree, output / f"{self.name}.tar.gz")

    def make_deb(self, output: Path, level: int = 6) -> Path:
        tree = self.scratch / "deb"
        self._install(tree / "usr", "vendor-completions")
        put(tree / "usr/share/doc/skiff/copyright",
            f"Skiff is under the Apache License 2.0; see LICENSE and {NOTICES}.\n".encode())
        settings = [f"etc/default/{unit.stem}" for unit in sorted(FILES.glob("*.service"))]
        for path in settings:
            put(tree / path, (FILES / f"{Path(path).name}.default").read_bytes(), 0o600)
        architecture = self.target.debian_architecture
        control = CONTROL.format(
            version=self.version, architecture=architecture, size=run("du", "-sk", tree).split()[0],
            glibc=".".join(map(str, old_glibc.VERSION)))
        put(tree / "DEBIAN/control", control.encode())
        put(tree / "DEBIAN/conffiles", "".join(f"/{path}\n" for path in settings).encode())
        put(tree / "DEBIAN/triggers", b"activate-noawait ldconfig\n")
        for script in ("postinst", "prerm", "postrm"):
            put(tree / "DEBIAN" / script, (FILES / f"{script}.sh").read_bytes(), 0o755)
        for folder in (tree, *filter(Path.is_dir, tree.rglob("*"))):
            folder.chmod(0o755)
        file = output / f"skiff_{self.version}_{architecture}.deb"
        # Debian 11's dpkg cannot read zstd.
        run("dpkg-deb", "--root-owner-group", "-Zgzip", f"-z{level}", "--build", tree, file)
        return file

    def make_wheel(self, output: Path) -> Path:
        tag = "manylinux_{}_{}_{}".format(*old_glibc.VERSION, self.target.machine)
        return Path(run(sys.executable, "-B", ROOT / "tools/make_wheel.py", self.linked,
                        "--output", output, "--static", tag).strip())

    def make_all(self, output: Path) -> list[Path]:
        self.link(with_sources=True)
        made = [output / "skiff", output / NOTICES]
        put(made[0], (self.linked / "skiff").read_bytes(), 0o755)
        put(made[1], (self.linked / NOTICES).read_bytes())
        made += [pack(self.kit, output / f"{self.kit.name}.tar.zst", "--dereference"),
                 self.make_tarball(output), self.make_deb(output), self.make_wheel(output)]
        put(output / "SHA256SUMS", "".join(
            f"{hashlib.sha256(file.read_bytes()).hexdigest()}  {file.name}\n"
            for file in made).encode())
        return made


def make_only_deb(build: Path, version: str, scratch: Path, file: Path) -> list[Path]:
    """Makes the .deb for tests. It has no relink kit, and so must not be distributed."""
    require_tools("dist")
    packager = Packager(build, Target(), version, scratch, build / "skiff")
    packager.link(with_sources=False)
    put(file, packager.make_deb(scratch, level=1).read_bytes())
    return [file]


def make_packages(build: Path, version: str, scratch: Path, machine: str) -> list[Path]:
    """Those of another architecture go into a subdirectory that has its name."""
    require_tools("dist", "wheel")
    target, objects, output = Target(machine), build, build / "dist"
    if target.is_cross:
        target, objects, output = cross_target(machine, scratch), build / machine, output / machine
        cross_build(target, objects)
    return Packager(objects, target, version, scratch, build / "skiff").make_all(output)


def require_sources(output: Path) -> None:
    missing = [name for kit in sorted(output.rglob("*-relink.tar.zst"))
               for name in run("tar", "--list", "--file", kit).splitlines()
               if name.endswith(".MISSING")]
    if missing:
        raise DistError(f"do not distribute these files; see {', '.join(missing)}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="the build directory")
    parser.add_argument("version")
    parser.add_argument("--only-deb", type=Path, metavar="FILE",
                        help="make only the .deb, with fast compression, for tests")
    parser.add_argument("--machine", choices=DEBIAN_ARCHITECTURES, default=Target().machine,
                        help="the architecture; another than this machine's is compiled first")
    parser.add_argument("--require-sources", action="store_true",
                        help="fail at the end if a relink kit lacks a source package")
    arguments = parser.parse_args()
    try:
        with tempfile.TemporaryDirectory(prefix="skiff-dist-") as scratch:
            inputs = arguments.build.resolve(), arguments.version, Path(scratch)
            for file in (make_only_deb(*inputs, arguments.only_deb) if arguments.only_deb
                         else make_packages(*inputs, arguments.machine)):
                print(f"{file.stat().st_size / 1e6:7.1f} MB  {file}")
        if arguments.require_sources:
            require_sources(arguments.build / "dist")
    except DistError as error:
        sys.exit(f"dist: {error}")


if __name__ == "__main__":
    main()
