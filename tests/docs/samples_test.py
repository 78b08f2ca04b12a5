"""Runs the code samples of the documentation; README.md in this folder has the rules.

    samples_test.py [LANGUAGE | PAGE]...     only the samples of these languages and pages
"""

import contextlib
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile

import pages
from pages import ROOT, matches
from support import report_skip

LANGUAGES = {"c", "cpp", "python", "sh"}
# Each of these pages must have a sample that runs in each of its languages, and no fragment.
GUIDES = {
    "README.md": {"c", "python"},
    "docs/embedding/README.md": {"c", "cpp"},
    "docs/python/README.md": {"python"},
    "docs/test-authors/README.md": {"cpp", "python", "sh"},
    "docs/test-harness.md": {"python"},
    "docs/members.md": {"sh"},
}
TIMEOUT_SECONDS = 100
BINARY = pathlib.Path(os.environ["SKIFF_BINARY"]).resolve()
LIBRARY = pathlib.Path(os.environ["SKIFF_LIBRARY"]).resolve()
OWN_NETWORK = ["unshare", "--net", "sh", "-ec", 'ip link set lo up; exec "$@"', "sh"]


class SampleError(Exception):
    pass


def run(command, directory):
    """Returns the standard output of a command that succeeds."""
    environment = dict(os.environ, HOME=str(directory), SKIFF_LIBRARY=str(LIBRARY),
                       PYTHONPATH=str(ROOT / "bindings/python"),
                       PATH=f"{BINARY.parent}:{os.environ['PATH']}")
    environment.pop("KUBECONFIG", None)
    # Files instead of pipes: a failed shell sample may leave a server that holds them open.
    with tempfile.TemporaryFile("w+") as out, tempfile.TemporaryFile("w+") as err:
        process = subprocess.Popen(command, cwd=directory, env=environment, stdout=out, stderr=err,
                                   stdin=subprocess.DEVNULL, start_new_session=True)
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(TIMEOUT_SECONDS)
        ending = "timed out" if process.returncode is None else f"exited with {process.returncode}"
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()
        out.seek(0)
        err.seek(0)
        if process.returncode != 0:
            raise SampleError(f"{ending}:\n{out.read()}{err.read()}")
        return out.read()


def prepare(block, directory):
    """Writes and, for C and C++, compiles a sample. Returns the command that runs it."""
    source = directory / f"sample.{'py' if block.language == 'python' else block.language}"
    source.write_text(block.text, encoding="utf-8")
    if block.language == "sh":
        return ["sh", "-e", source]
    if block.language == "python":
        pytest = ["-m", "pytest", "-q", "-p", "skiff.pytest_plugin", "-p", "no:cacheprovider"]
        is_test = re.search(r"^def test_", block.text, re.MULTILINE)
        return [sys.executable, "-B", *(pytest if is_test else []), source]
    compiler, libraries = [os.environ.get("CC", "cc"), "-std=c11"], []
    if block.language == "cpp":
        compiler = [os.environ.get("CXX", "c++"), "-std=c++20"]
        packages = ["absl_status", "absl_statusor", "absl_time"]
        packages += ["gtest_main"] if "gtest/gtest.h" in block.text else []
        libraries = run(["pkg-config", "--libs", *packages], directory).split()
    run([*compiler, "-Wall", "-Werror", f"-I{ROOT}/capi", f"-I{ROOT}/include", source, LIBRARY,
         f"-Wl,-rpath,{LIBRARY.parent}", *libraries, "-o", "sample"], directory)
    return [directory / "sample"]


def check(block):
    with tempfile.TemporaryDirectory(prefix="skiff-docs-") as scratch:
        command = prepare(block, pathlib.Path(scratch))
        output = run([*OWN_NETWORK, *command] if "root" in block.marks else command, scratch)
    if re.search(r"\d skipped\b.* in [\d.]+s|\[  SKIPPED \]", output):
        report_skip(f"a test in the {block.language} sample at line {block.line} was skipped")
    if block.output is not None and not matches(block.output, output):
        raise SampleError(f"printed:\n{output}but the page shows:\n{block.output}")


def samples(page):
    return [block for block in page.blocks
            if block.language in LANGUAGES and not {"fragment", "step"} & set(block.marks)
            and (block.language != "sh" or block.output is not None)]


def incomplete_guides():
    for name, languages in GUIDES.items():
        page = pages.read(name)
        for language in languages - {block.language for block in samples(page)}:
            yield f"{name}: has no {language} sample that runs"
        for block in page.blocks:
            if "fragment" in block.marks:
                yield f"{name}:{block.line}: a sample in a guide must be a complete program"


def main(selected):
    assert matches("a ... c\n", "a b c\n") and not matches("a ...\n", "a b\nc\n")
    languages = (selected & LANGUAGES) or LANGUAGES
    names = selected - LANGUAGES
    chosen = [(page, block) for page in pages.everything() if not names or page.name in names
              for block in samples(page) if block.language in languages]
    findings = list(incomplete_guides()) if chosen else [f"no sample matches {sorted(selected)}"]
    skipped = False
    for page, block in chosen:
        place = f"{page.name}:{block.line}"
        if "root" in block.marks and os.geteuid() != 0:
            report_skip(f"{place}: needs root")
            skipped = True
            continue
        try:
            check(block)
            print(f"ok {place}", flush=True)
        except SampleError as error:
            findings.append(f"{place}: {error}")
    if skipped and not findings:
        sys.exit(pages.SKIPPED)
    pages.finish(findings)


main(set(sys.argv[1:]))
