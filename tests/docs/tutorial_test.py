"""Runs the commands of the operators' guide in one shell, and compares what each block prints.

The shell has its own network, with no route out, and an empty /usr/local/bin to install into."""

import subprocess
import tempfile
from pathlib import Path

import pages
import support

PAGE = "docs/operators/README.md"
SEPARATOR = "--- end of the step ---\n"
PROLOGUE = """
ip link set lo up
mount -t tmpfs tmpfs /usr/local/bin
trap '[ $? = 0 ] || { cat skiff.log >&2; kill $skiff_pid; wait; }' EXIT
"""
TIMEOUT_SECONDS = 240


def run_steps(steps, directory):
    script = PROLOGUE + "".join(f"{step.text}printf %s '{SEPARATOR}'\n" for step in steps)
    (directory / "skiff").symlink_to(Path(support.SKIFF).resolve())
    environment = {"HOME": str(directory), "PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}
    # On expiry, `timeout` sends SIGTERM to the whole process group, so the cluster cleans up.
    return subprocess.run(
        ["timeout", str(TIMEOUT_SECONDS), "unshare", "--net", "--mount", "sh", "-ec", script],
        cwd=directory, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True,
        check=False)


def problems(steps, shell):
    *finished, rest = shell.stdout.split(SEPARATOR)
    for step, output in zip(steps, finished):
        if step.output is not None and not pages.matches(step.output, output):
            yield f"{PAGE}:{step.line}: printed:\n{output}but shows:\n{step.output}"
    if len(finished) < len(steps):
        yield (f"{PAGE}:{steps[len(finished)].line}: exited with {shell.returncode}:\n"
               f"{rest}{shell.stderr}")


support.require("busybox", "curl", "ip", root=True)
blocks = [block for block in pages.read(PAGE).blocks if block.language != "output"]
assert blocks and all(block.marks == ["step"] for block in blocks)
with tempfile.TemporaryDirectory(prefix="skiff-tutorial-") as scratch:
    findings = list(problems(blocks, run_steps(blocks, Path(scratch))))
pages.finish(findings)
