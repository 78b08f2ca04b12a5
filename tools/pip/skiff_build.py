"""The PEP 517 backend behind `pip install .`: builds Skiff, then runs tools/make_wheel.py.

The build goes to build-pip/ in the source tree. If SKIFF_BUILD_DIR names a finished build, that
one is packaged instead and nothing is compiled.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


class UnsupportedOperation(Exception):
    """PEP 517 gives this exception its name and meaning."""


def _run(*command: str | Path, capture: bool = False) -> str:
    # pip's build isolation hides Debian's Python packages through these variables.
    environment = {name: value for name, value in os.environ.items()
                   if not name.startswith("PYTHON")}
    done = subprocess.run(command, cwd=ROOT, env=environment, check=False, text=True,
                          stdout=subprocess.PIPE if capture else None)
    if done.returncode != 0:
        sys.exit(f"Cannot build Skiff: {' '.join(map(str, command))} failed; see its output above.")
    return done.stdout.strip() if capture else ""


def _require(*lists: str) -> None:
    if shutil.which("dpkg-query") is None:
        sys.exit("Cannot build Skiff: the build needs Debian 12 or 13. Build the wheel there, and "
                 "install that file on this machine; see docs/install.md.")
    missing = _run("sh", "tools/install_packages.sh", "--missing",
                   *(f"tools/packages/{name}.txt" for name in lists), capture=True)
    if missing:
        sudo = "" if os.geteuid() == 0 else "sudo "
        sys.exit("Cannot build Skiff: Debian packages are missing. Run this, then pip again:\n\n"
                 f"    {sudo}apt-get update && {sudo}apt-get install -y --no-install-recommends "
                 f"{missing}\n")


def build_wheel(wheel_directory: str, config_settings: object = None,
                metadata_directory: str | None = None) -> str:
    if finished := os.environ.get("SKIFF_BUILD_DIR"):
        _require("wheel")
        build = Path(finished)
    else:
        _require("product", "wheel")
        build = ROOT / "build-pip"
        _run("cmake", "-S", ROOT, "-B", build, "-G", "Ninja", "-DCMAKE_BUILD_TYPE=Release",
             "-DSKIFF_TESTS=OFF", "-DSKIFF_BENCH=OFF")
        _run("cmake", "--build", build, "--target", "skiff", "libskiff")
    return Path(_run("/usr/bin/python3", "-B", "tools/make_wheel.py", build, "--output",
                     Path(wheel_directory).resolve(), capture=True)).name


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    raise UnsupportedOperation("Skiff has no source distribution; install from its git repository")
