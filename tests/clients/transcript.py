"""Transcripts: what was typed, and what must come of it.

    # A line like this is a comment.
    $ kubectl create namespace shop
    namespace/shop created
    $ kubectl get namespace shop
    NAME   STATUS   AGE
    shop   Active   …
    1.27$ kubectl get deployment web --subresource=scale -o name
    deployment.apps/web
    $ kubectl apply -f - <<END
    > kind: Nothing
    > END
    error: …
    [1]

A command goes to `sh`; lines that begin with "> " belong to it. Below it stands all that it
prints, on standard output and standard error; a last line [N] is its exit code, when that is not 0.
"…" stands for any text within a line and, alone on a line, for any lines. Spaces at the end of a
line and empty lines at the end do not count. A version before the "$" is the oldest client that
can do it; with older ones the step is left out, and the report says so.
"""

import concurrent.futures
import difflib
import os
import re
import signal
import subprocess
import sys
import time

from support import report_skip

PROMPT = re.compile(r"(?:(\d+)\.(\d+))?\$ (.*)")
SPACES = re.compile(r"[ \t]+$", re.MULTILINE)
PATIENCE_S = 90

# What differs from run to run, for a transcript that is written anew. Ages take the room of their
# column with them.
VOLATILE = [
    (re.compile(r"[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}"), "…"),
    (re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z"), "…"),
    (re.compile(r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d [+]0000 UTC"), "…"),
    (re.compile(r"\w{3}, \d\d \w{3} \d{4} \d\d:\d\d:\d\d [+]0000"), "…"),
    (re.compile(r'(resourceVersion"?: "?|Too large resource version: \d+, current: )\d+'), r"\1…"),
    (re.compile(r"(?<=pod-template-hash=)\w+"), "…"),
    (re.compile(r"(?<=-)[b-df-hj-np-tv-xz2-9]{10}(-[b-df-hj-np-tv-xz2-9]{5})?\b"), "…"),
    (re.compile(r"\bAGE +(?=\S)"), "AGE… "),
    (re.compile(r"(?:(?<=\s)|^)(\d+m)?\d+(\.\d+)?s +(?=\S)", re.MULTILINE), "… "),
    (re.compile(r"(?:(?<=\s)|^)(\d+m)?\d+(\.\d+)?s *$", re.MULTILINE), "…"),
]

# What newer clients say, and what older ones say there.
REWORDED = [
    (re.compile(r"(?<= deleted) from \S+ namespace\b"), ""),
    (re.compile(r"^Flag --cpu-percent has been deprecated, .*\n", re.MULTILINE), ""),
]


class Step:
    """One command; `line` is the number of its first line."""

    def __init__(self, line, needs, command):
        self.line = line
        self.needs = needs  # (major, minor) of kubectl, or None
        self.shown = [command]
        self.expected = []

    def command(self):
        return "\n".join(self.shown) + "\n"

    def run(self, directory, environment):
        """Returns what it printed, and [N] for an exit code that is not 0."""
        with subprocess.Popen(["sh", "-c", self.command()], cwd=directory, env=environment,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, start_new_session=True) as process:
            try:
                output, _ = process.communicate(timeout=PATIENCE_S)
                code = process.returncode
            except subprocess.TimeoutExpired:
                os.killpg(process.pid, signal.SIGKILL)
                output, _ = process.communicate()
                code = f"still running after {PATIENCE_S} s"
        text = SPACES.sub("", output.decode(errors="replace")).rstrip("\n")
        for newer, older in REWORDED:
            text = newer.sub(older, text)
        if code != 0:
            text = f"{text}\n[{code}]" if text else f"[{code}]"
        return text

    def agrees(self, output):
        pattern = ""
        for line in "\n".join(self.expected).rstrip("\n").split("\n"):
            if line == "…":
                pattern += r"(?:.*\n)*"
            else:
                pattern += ".*".join(re.escape(part) for part in line.rstrip().split("…")) + "\n"
        return re.fullmatch(pattern, output + "\n") is not None

    def difference(self, output):
        return "\n".join(difflib.unified_diff("\n".join(self.expected).rstrip("\n").split("\n"),
                                              output.split("\n"), "expected", "printed",
                                              lineterm="", n=2))


class Transcript:
    """A file of steps, with the comments between them."""

    def __init__(self, path):
        self.path = path
        self.name = path.stem
        self.parts = []  # steps, and comments as strings
        for number, line in enumerate(path.read_text(encoding="utf-8").splitlines(), 1):
            prompt = PROMPT.fullmatch(line)
            step = self.parts[-1] if self.parts else None
            if prompt:
                needs = (int(prompt[1]), int(prompt[2])) if prompt[1] else None
                self.parts.append(Step(number, needs, prompt[3]))
            elif line.startswith("# ") or not isinstance(step, Step):
                self.parts.append(line)
            elif line.startswith("> ") and not step.expected:
                step.shown.append(line[2:])
            else:
                step.expected.append(line)

    def steps(self):
        return [part for part in self.parts if isinstance(part, Step)]

    def rewrite(self, outputs):
        """Puts what was printed below each step whose expectation it does not meet."""
        text = []
        for part in self.parts:
            if isinstance(part, str):
                text.append(part)
                continue
            prompt = "$ " if part.needs is None else "{}.{}$ ".format(*part.needs)
            text.append(prompt + part.shown[0])
            text += [f"> {line}" for line in part.shown[1:]]
            output = outputs.get(part)
            if output is None or part.agrees(output):
                text += part.expected
                continue
            for pattern, instead in VOLATILE:
                output = pattern.sub(instead, output)
            text += output.split("\n") if output else []
            text += [""] if part.expected and part.expected[-1] == "" else []
        self.path.write_text("\n".join(text) + "\n", encoding="utf-8")

    def report(self, outputs):
        """Prints what disagrees and what was left out: how many steps disagree."""
        failures = 0
        for step in self.steps():
            if step not in outputs:
                report_skip(f"{self.path}:{step.line}: needs kubectl {step.needs}")
            elif not step.agrees(outputs[step]):
                failures += 1
                print(f"{self.path}:{step.line}: $ {step.shown[0]}\n"
                      f"{step.difference(outputs[step])}\n")
        return failures


def perform(folder, arguments, play):
    """Plays the transcripts of `folder` that are named, or all; several at once. `play` returns a
    map from each step of one to what it printed. With --rewrite, that takes the place of what was
    expected. Returns the exit code for the whole."""
    rewrite = "--rewrite" in arguments
    names = [argument for argument in arguments if argument != "--rewrite"]
    paths = [folder / f"{name}.txt" for name in names] or folder.glob("*.txt")
    scripts = sorted(map(Transcript, paths), key=lambda script: (-len(script.steps()), script.name))
    begun = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        played = list(pool.map(play, scripts))
    failures = sum(script.report(outputs) for script, outputs in zip(scripts, played))
    if rewrite:
        for script, outputs in zip(scripts, played):
            script.rewrite(outputs)
    print(f"{sum(map(len, played))} steps, {failures} disagree, {time.monotonic() - begun:.0f} s")
    if failures and not rewrite:
        print(f"To record what is meant: PYTHONPATH=tests python3 {sys.argv[0]} --rewrite, "
              "and read the diff.")
    return 1 if failures else 0
