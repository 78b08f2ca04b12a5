"""What the linters share: running a tool, telling findings from crashes, and the result cache."""

import hashlib
import re
import subprocess
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# A note only explains another diagnostic, except for shellcheck's.
DIAGNOSTIC = re.compile(r"^(\S+?):\d+:(?:\d+:)? (?!note: (?!.*\[SC\d))(.*)$", re.MULTILINE)


class LintError(Exception):
    """A linter is missing, crashed, or failed without naming a finding."""


@dataclass
class Result:
    clean: list[str] = field(default_factory=list)  # The files without findings.
    findings: str = ""


def run(command: Sequence[str], findings_status: int | None = None) -> str:
    """Returns the output if the tool exits with `findings_status`, and "" if it succeeds."""
    try:
        done = subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, errors="replace", check=False)
    except OSError as error:
        raise LintError(f"cannot run {command[0]}: {error}; run tools/setup.sh") from error
    if done.returncode == 0:
        return ""
    if done.returncode == findings_status and DIAGNOSTIC.search(done.stdout):
        return done.stdout.replace(f"{ROOT}/", "")
    raise LintError(f"{command[0]} failed with status {done.returncode}:\n{done.stdout[-4000:]}")


def result_of(paths: Sequence[str], output: str) -> Result:
    blamed = {match[1] for match in DIAGNOSTIC.finditer(output)}
    if not blamed <= set(paths):  # An error elsewhere can hide the findings of any file.
        return Result([], output)
    return Result([path for path in paths if path not in blamed], output)


def digest(parts: Iterable[bytes]) -> bytes:
    return hashlib.sha256(b"".join(hashlib.sha256(part).digest() for part in parts)).digest()


class Cache:
    """Remembers the inputs that a linter has passed. Findings are never cached."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        directory.mkdir(parents=True, exist_ok=True)

    def has(self, key: bytes) -> bool:
        return (self.directory / key.hex()).exists()

    def add(self, key: bytes) -> None:
        (self.directory / key.hex()).touch()


class Linter:
    """Runs one tool that exits with 1 and prints `path:line:` for each finding."""

    batch_size = 100

    def __init__(self, command: list[str], configuration: Sequence[str] = ()) -> None:
        self.command = command
        self.configuration = configuration

    def identity(self) -> bytes:
        """Returns a digest of the tool's version, arguments and configuration files."""
        try:
            version = subprocess.check_output([self.command[0], "--version"])
        except (OSError, subprocess.CalledProcessError) as error:
            raise LintError(f"cannot run {self.command[0]}: {error}; run tools/setup.sh") from error
        version = re.sub(rb".*Host CPU.*", b"", version)
        return digest([version, " ".join(self.command).encode(),
                       *((ROOT / name).read_bytes() for name in self.configuration)])

    def inputs(self, path: str) -> Iterable[Path]:
        """Returns the files whose content decides the result for `path`."""
        return [ROOT / path]

    def group(self, path: str) -> str:
        """Only files of one group are checked by one process."""
        return ""

    def batches(self, paths: list[str]) -> list[list[str]]:
        """Divides the files of one group among processes."""
        return [paths[at:at + self.batch_size] for at in range(0, len(paths), self.batch_size)]

    def check(self, paths: list[str]) -> Result:
        return result_of(paths, run([*self.command, *paths], findings_status=1))
