#!/usr/bin/python3
"""Makes the wheel skiff-k8s from a build directory that has skiff and libskiff.so.

The wheel holds the Python package, both binaries, and every shared library that they need beyond
the C and C++ runtime, with its licence. With --static the binaries are those of tools/dist, which
need none. Prints the path of the wheel.
"""

import argparse
import hashlib
import importlib.util
import platform
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
PACKAGE = ROOT / "bindings/python"
RUNTIME = re.compile(r"(ld-linux.*|lib(c|m|dl|rt|pthread|resolv|util|gcc_s|stdc\+\+))\.so\.\d+")
LIBRARIES = "skiff/lib"


def run(*command: str | Path, cwd: Path | None = None) -> str:
    done = subprocess.run(command, cwd=cwd, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"make_wheel: {' '.join(map(str, command))} failed:\n{done.stdout}{done.stderr}")
    return done.stdout


def needed_libraries(binaries: list[Path]) -> dict[str, Path]:
    """Maps the soname of each library to bundle to its file."""
    found = {}
    for name, path in re.findall(r"^\s*(\S+) => (\S+)", run("ldd", *binaries), re.MULTILINE):
        if not path.startswith("/"):
            sys.exit(f"make_wheel: the build needs {name}, which is missing; run tools/setup.sh")
        if not RUNTIME.fullmatch(name):
            found[name] = Path(path).resolve()
    return found


def private_name(soname: str, file: Path) -> str:
    """Returns a soname that no other copy has. The loader keeps one library per soname, so
    Python's ssl module and Skiff would otherwise get each other's OpenSSL."""
    digest = hashlib.sha256(file.read_bytes()).hexdigest()[:8]
    return soname.replace(".so", f"-{digest}.so", 1)


def install(source: Path, target: Path, rpath: str, names: dict[str, str]) -> None:
    """Copies a binary and points it at the bundled libraries."""
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(source, target)
    target.chmod(0o755)
    replacements = [word for name in run("patchelf", "--print-needed", target).split()
                    if name in names for word in ("--replace-needed", name, names[name])]
    if replacements:
        run("patchelf", *replacements, target)
        run("patchelf", "--force-rpath", "--set-rpath", rpath, target)
    if target.name in names.values():
        run("patchelf", "--set-soname", target.name, target)


def debian_packages(files: list[Path]) -> list[str]:
    # dpkg lists some files of the merged /usr under /lib.
    patterns = [f"*{str(file).removeprefix('/usr')}" for file in files]
    listed = run("dpkg-query", "--search", *patterns)
    return re.findall(r"^([a-z0-9][a-z0-9.+-]+)(?::\w+)?: /", listed, re.MULTILINE)


def copy_licences(libraries: list[Path], target: Path) -> None:
    """Copies Debian's copyright file for each library, and the licence texts that they cite."""
    # Code from the packages of these files is compiled into the binaries.
    headers = [Path("/usr/include/boost/version.hpp"), Path("/usr/include/CLI/CLI.hpp"),
               Path("/usr/share/javascript/chart.js/chart.min.js").resolve(),
               Path("/usr/share/nodejs/xterm/lib/xterm.js")]
    packages = sorted(set(debian_packages([*libraries, *headers])))
    (target / "common-licenses").mkdir(parents=True)
    shutil.copyfile(ROOT / "LICENSE", target / "LICENSE")
    for package in packages:
        text = Path(f"/usr/share/doc/{package}/copyright").read_bytes()
        (target / f"{package}.copyright").write_bytes(text)
        for common in Path("/usr/share/common-licenses").iterdir():
            if f"common-licenses/{common.name}".encode() in text:
                shutil.copyfile(common, target / "common-licenses" / common.name)
    sources = run("dpkg-query", "--show", "--showformat",
                  "${Package}: ${source:Package}=${source:Version}\n", *packages)
    (target / "SOURCES.txt").write_text(
        f"The libraries in {LIBRARIES}/ are Debian's, changed only in their sonames and search\n"
        "paths, and may be replaced. `apt-get source NAME=VERSION` fetches their source code.\n\n"
        + sources)


def unpacked_pure_wheel(scratch: Path) -> Path:
    """Builds the Python package with setuptools, so that pyproject.toml supplies the metadata."""
    source = shutil.copytree(PACKAGE, scratch / "source", ignore=shutil.ignore_patterns(
        "__pycache__", "*.so", "build", "*.egg-info"))
    run(sys.executable, "-c", "import setuptools.build_meta as b; b.build_wheel('dist')",
        cwd=source)
    run(sys.executable, "-m", "wheel", "unpack", "-d", scratch / "unpacked",
        *(source / "dist").iterdir())
    return next((scratch / "unpacked").iterdir())


def bundle(build: Path, tree: Path, licences: Path) -> str:
    """Adds the binaries of an ordinary build and their libraries. Returns the platform tag."""
    library, program = build / "libskiff.so", build / "skiff"
    libraries = needed_libraries([library, program])
    names = {soname: private_name(soname, file) for soname, file in libraries.items()}
    install(library, tree / "skiff/libskiff.so", "$ORIGIN/lib", names)
    install(program, tree / "skiff/bin/skiff", "$ORIGIN/../lib", names)
    for soname, file in libraries.items():
        install(file, tree / LIBRARIES / names[soname], "$ORIGIN", names)
    run(tree / "skiff/bin/skiff", "version")
    copy_licences(list(libraries.values()), licences)
    return f"manylinux_{platform.libc_ver()[1].replace('.', '_')}_{platform.machine()}"


def add_static(build: Path, tree: Path, licences: Path) -> None:
    install(build / "libskiff.so", tree / "skiff/libskiff.so", "", {})
    install(build / "skiff", tree / "skiff/bin/skiff", "", {})
    licences.mkdir()
    for file in (ROOT / "LICENSE", build / "THIRD_PARTY_LICENSES.txt"):
        shutil.copy(file, licences)


def make_wheel(build: Path, output: Path, scratch: Path, static_tag: str) -> Path:
    tree = unpacked_pure_wheel(scratch)
    info = next(tree.glob("*.dist-info"))
    if static_tag:
        add_static(build, tree, info / "licenses")
    tag = static_tag or bundle(build, tree, info / "licenses")
    shutil.copy(PACKAGE / "skiff_command.py", tree)
    with (info / "entry_points.txt").open("a") as entry_points:
        entry_points.write("\n[console_scripts]\nskiff = skiff_command:main\n")
    (info / "WHEEL").write_text("Wheel-Version: 1.0\nGenerator: skiff make_wheel\n"
                                f"Root-Is-Purelib: false\nTag: py3-none-{tag}\n")
    run(sys.executable, "-m", "wheel", "pack", "-d", scratch, tree)
    wheel = next(scratch.glob("*.whl"))
    output.mkdir(parents=True, exist_ok=True)
    return Path(shutil.copyfile(wheel, output / wheel.name))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="the build directory")
    parser.add_argument("--output", type=Path, help="where the wheel goes (default: BUILD/dist)")
    parser.add_argument("--static", default="", metavar="TAG",
                        help="the platform tag of binaries that tools/dist has linked")
    arguments = parser.parse_args()
    build: Path = arguments.build.resolve()
    for name in ("skiff", "libskiff.so"):
        if not (build / name).is_file():
            sys.exit(f"make_wheel: {build / name} is missing; run: "
                     "sh tools/setup.sh skiff libskiff")
    modules = [importlib.util.find_spec(name) for name in ("setuptools", "wheel")]
    if not shutil.which("patchelf") or None in modules:
        sys.exit("make_wheel: tools are missing; run: "
                 "apt-get install patchelf python3-setuptools python3-wheel")
    with tempfile.TemporaryDirectory(prefix="skiff-wheel-") as scratch:
        print(make_wheel(build, arguments.output or build / "dist", Path(scratch),
                         arguments.static))


if __name__ == "__main__":
    main()
