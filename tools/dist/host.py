"""Runs programs and queries the package database of the build machine."""

import os
import platform
import re
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"


class DistError(Exception):
    """A failure whose message is all that the user needs."""


def run(*command: str | Path, cwd: Path | None = None, **variables: str) -> str:
    """Returns the standard output of a command. Raises DistError if it fails."""
    done = subprocess.run(command, cwd=cwd, env={**os.environ, "LC_ALL": "C", **variables},
                          capture_output=True, text=True, errors="replace", check=False)
    if done.returncode != 0:
        raise DistError(f"{' '.join(map(str, command))} failed:\n"
                        f"{done.stdout[-4000:]}{done.stderr[-8000:]}")
    return done.stdout


def package_of(file: Path) -> str:
    """Returns the Debian package that installed a file."""
    # dpkg lists some files of the merged /usr under /lib.
    listed = run("dpkg-query", "--search", f"*{str(file.resolve()).removeprefix('/usr')}")
    return re.split("[:,]", listed)[0]


def source_of(package: str) -> tuple[str, str]:
    """Returns the name and version of an installed package's source package."""
    name, version = run("dpkg-query", "--show", "--showformat",
                        "${source:Package} ${source:Version}\n", package).split()[:2]
    return name, version


def debian_mirrors() -> list[str]:
    """Returns the host's sources for Debian itself, as sources.list lines without the type."""
    release = platform.freedesktop_os_release().get("VERSION_CODENAME", "")
    suites = {release, f"{release}-updates", f"{release}-security"}
    targets = run("apt-get", "indextargets", "--no-release-info", "--format",
                  "$(REPO_URI) $(RELEASE) $(COMPONENT)", "Created-By: Packages")
    mirrors = sorted({f"[signed-by={KEYRING}] {line}" for line in targets.splitlines()
                      if line.endswith(" main") and line.split()[1] in suites})
    if not mirrors:
        raise DistError(f'apt has no Debian mirror for "{release}"; add one to its sources')
    return mirrors
