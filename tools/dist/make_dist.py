"""Makes Skiff's packages in BUILD/dist from a finished build; `ninja -C build dist` runs this."""

import argparse
import gzip
import hashlib
import platform
import shutil
import sys
import tempfile
from pathlib import Path

import licences
import static_link
from debian_sources import SourcePackages
from host import ROOT, DistError, run

FILES = Path(__file__).resolve().parent / "files"
NOTICES = "THIRD_PARTY_LICENSES.txt"
CONTROL = """Package: skiff
Version: {version}
Architecture: {architecture}
Maintainer: The Skiff authors
Installed-Size: {size}
Depends: {depends}, ca-certificates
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


def install_program(output: Path, prefix: Path, zsh_folder: str) -> None:
    """Installs the program with its documents, completions and units below `prefix`."""
    program = output / "skiff"
    put(prefix / "bin/skiff", program.read_bytes(), 0o755)
    for path, content in {
        "share/man/man1/skiff.1.gz": gzip.compress(run(program, "manual").encode(), mtime=0),
        "share/bash-completion/completions/skiff": run(program, "completion", "bash").encode(),
        f"share/zsh/{zsh_folder}/_skiff": run(program, "completion", "zsh").encode(),
        "share/doc/skiff/LICENSE": (ROOT / "LICENSE").read_bytes(),
        f"share/doc/skiff/{NOTICES}": (output / NOTICES).read_bytes(),
    }.items():
        put(prefix / path, content)
    for unit in FILES.glob("*.service"):
        put(prefix / "lib/systemd/system" / unit.name, unit.read_bytes())


def pack(tree: Path, target: Path) -> Path:
    run("tar", "--create", "--auto-compress", "--dereference", "--hard-dereference", "--sort=name",
        "--owner=0", "--group=0", "--mode=go-w,a+rX", "--file", target, "-C", tree.parent,
        tree.name)
    return target


def library_dependencies(binaries: list[Path], scratch: Path) -> str:
    put(scratch / "debian/control", b"Source: skiff\n\nPackage: skiff\nArchitecture: any\n")
    return run("dpkg-shlibdeps", "-O", *binaries, cwd=scratch).strip().split("=", 1)[1]


def make_deb(build: Path, output: Path, version: str, scratch: Path, level: int = 9) -> Path:
    tree = scratch / "deb"
    run("cmake", "--install", build, "--prefix", "/usr", "--strip", DESTDIR=str(tree))
    install_program(output, tree / "usr", "vendor-completions")
    put(tree / "usr/share/doc/skiff/copyright",
        f"Skiff is under the Apache License 2.0; see LICENSE and {NOTICES}.\n".encode())
    settings = [f"etc/default/{unit.stem}" for unit in sorted(FILES.glob("*.service"))]
    for path in settings:
        put(tree / path, (FILES / f"{Path(path).name}.default").read_bytes(), 0o600)
    architecture = run("dpkg", "--print-architecture").strip()
    control = CONTROL.format(
        version=version, architecture=architecture, size=run("du", "-sk", tree).split()[0],
        depends=library_dependencies([output / "skiff", build / "libskiff.so"], scratch))
    put(tree / "DEBIAN/control", control.encode())
    put(tree / "DEBIAN/conffiles", "".join(f"/{path}\n" for path in settings).encode())
    put(tree / "DEBIAN/triggers", b"activate-noawait ldconfig\n")
    for script in ("postinst", "prerm", "postrm"):
        put(tree / "DEBIAN" / script, (FILES / f"{script}.sh").read_bytes(), 0o755)
    for folder in (tree, *filter(Path.is_dir, tree.rglob("*"))):
        folder.chmod(0o755)
    target = output / f"skiff_{version}_{architecture}.deb"
    run("dpkg-deb", "--root-owner-group", "-Zzstd", f"-z{level}", "--build", tree, target)
    return target


def link_program(build: Path, output: Path, kit: Path, sources: SourcePackages) -> dict[str, str]:
    """Makes the one-file program and its notices. Returns the packages of which it has code."""
    packages = licences.components(static_link.link(build, kit, sources))
    for folder in (output, kit):
        put(folder / NOTICES, licences.notices(packages, f"{kit.name}.tar.zst").encode())
    put(output / "skiff", (kit / "skiff").read_bytes(), 0o755)
    (kit / "skiff").unlink()
    return packages


def make_program(build: Path, output: Path, name: str, scratch: Path) -> list[Path]:
    """Makes the one-file program, its notices and its relink kit."""
    sources, kit = SourcePackages(scratch), scratch / f"{name}-relink"
    packages = link_program(build, output, kit, sources)
    shutil.copy(ROOT / "LICENSE", kit)
    licences.add_lgpl_sources(packages, sources, kit)
    return [output / "skiff", output / NOTICES, pack(kit, output / f"{kit.name}.tar.zst")]


def require_tools(*lists: str) -> None:
    missing = run("sh", "tools/install_packages.sh", "--missing",
                  *(f"tools/packages/{name}.txt" for name in lists), cwd=ROOT).strip()
    if missing:
        raise DistError(f"tools are missing ({missing}); run: sh tools/setup.sh dist")


def release_name(version: str) -> str:
    return f"skiff-{version}-linux-{platform.machine()}"


def make_only_deb(build: Path, version: str, scratch: Path, target: Path) -> list[Path]:
    """Makes the .deb for tests. It has no relink kit, and so must not be distributed."""
    require_tools("dist")
    output = scratch / "output"
    link_program(build, output, scratch / f"{release_name(version)}-relink",
                 SourcePackages(scratch))
    put(target, make_deb(build, output, version, scratch, level=1).read_bytes())
    return [target]


def make_all(build: Path, version: str, scratch: Path) -> list[Path]:
    require_tools("dist", "wheel")
    output, name = build / "dist", release_name(version)
    made = make_program(build, output, name, scratch)
    install_program(output, scratch / name, "site-functions")
    made.append(pack(scratch / name, output / f"{name}.tar.gz"))
    made.append(make_deb(build, output, version, scratch))
    made.append(Path(run(sys.executable, "-B", ROOT / "tools/make_wheel.py", build).strip()))
    put(output / "SHA256SUMS", "".join(
        f"{hashlib.sha256(file.read_bytes()).hexdigest()}  {file.name}\n"
        for file in made).encode())
    return made


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="the build directory")
    parser.add_argument("version")
    parser.add_argument("--only-deb", type=Path, metavar="FILE",
                        help="make only the .deb, with fast compression, for tests")
    arguments = parser.parse_args()
    try:
        with tempfile.TemporaryDirectory(prefix="skiff-dist-") as scratch:
            inputs = arguments.build.resolve(), arguments.version, Path(scratch)
            only_deb = arguments.only_deb
            for file in make_only_deb(*inputs, only_deb) if only_deb else make_all(*inputs):
                print(f"{file.stat().st_size / 1e6:7.1f} MB  {file}")
    except DistError as error:
        sys.exit(f"dist: {error}")


if __name__ == "__main__":
    main()
