"""Runs programs and apt on the build machine."""

import os
import platform
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "skiff/dist"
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


class PrivateApt:
    """Runs apt on the host's Debian mirrors, with all of its state in the directory `state`."""

    def __init__(self, state: Path, kind: str, architecture: str = "") -> None:
        """`kind` is deb or deb-src."""
        self._state, self._kind = state, kind
        self.archives = state / "cache/archives"
        settings = {"Dir::Etc::SourceList": "sources.list", "Dir::Etc::SourceParts": "none",
                    "Dir::State::Lists": "lists", "Dir::State::status": "status",
                    "Dir::Cache": "cache"}
        self._options = [f"-o{name}={state / path}" for name, path in settings.items()]
        if architecture:
            self._options += [f"-oAPT::{name}={architecture}"
                              for name in ("Architecture", "Architectures")]

    def run(self, *arguments: str, cwd: Path | None = None) -> str:
        if not self._state.exists():
            for name in ("lists/partial", "cache/archives/partial", "none"):
                (self._state / name).mkdir(parents=True)
            (self._state / "status").touch()
            (self._state / "sources.list").write_text(
                "".join(f"{self._kind} {mirror}\n" for mirror in debian_mirrors()))
            self.run("update")
        return run("apt-get", "-qq", *self._options, *arguments, cwd=cwd)
