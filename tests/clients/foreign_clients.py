"""Kubernetes' clients in other languages, as their registries have them, against `skiff dev`.

    python3 foreign_clients.py DIR              all of them; DIR keeps what they are built of
    python3 foreign_clients.py DIR go rust      these

A client whose tools are not here, or whose registry is out of reach, is skipped, and says so.
"""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

from support import SKIFF, report_skip
from support.dev_cluster import DevCluster

HERE = pathlib.Path(__file__).resolve().parent
JAVA = 'java -cp "$(cat classpath)" '

# For each folder of foreign/: what fetches the libraries of its program, and what runs it.
PROGRAMS = {
    "go": ("go mod tidy", "go test -vet=off -v -count=1 ."),
    "operator": ("go mod tidy", "go test -vet=off -v -count=1 ."),
    "rust": ("cargo fetch", "cargo test"),
    "javascript": ("npm install --no-audit --no-fund", "node --test"),
    "java": ("mvn -q dependency:build-classpath -Dmdep.outputFile=classpath",
             f"{JAVA} Fabric8.java && {JAVA} Official.java"),
}
# The programs that people use, of conda-forge, under the tests of those that are installed.
TOOLS = ('micromamba create --yes --quiet --prefix "$PWD/tools" --channel conda-forge '
         "kubernetes-client kubernetes-helm")


def fetches(name, command, directory):
    said = subprocess.run(command, shell=True, cwd=directory, capture_output=True, text=True,
                          check=False)
    if said.returncode != 0:
        report_skip(f"the client {name}: {command}: {(said.stdout + said.stderr).strip()[-500:]}")
    return said.returncode == 0


def run_program(name, kept):
    """Whether it is content with a cluster of its own; None if it cannot be had."""
    fetch, run = PROGRAMS[name]
    directory = kept / name
    for old in directory.glob("*"):
        if old.is_file():  # What was compiled or fetched is in folders.
            old.unlink()
    shutil.copytree(HERE / "foreign" / name, directory, dirs_exist_ok=True)
    if not fetches(name, fetch, directory):
        return None
    with tempfile.TemporaryDirectory(prefix="skiff-foreign-") as place:
        with DevCluster(place) as cluster:
            environment = {**os.environ, "KUBECONFIG": cluster.kubeconfig,
                           "SKIFF_BINARY": SKIFF}
            return subprocess.run(run, shell=True, cwd=directory, env=environment,
                                  check=False).returncode == 0


def run_tools(kept):
    if not fetches("tools", TOOLS, kept):
        return None
    path = f"{kept / 'tools' / 'bin'}:{os.environ['PATH']}"
    tests = [subprocess.run([sys.executable, "-B", HERE / test], check=False,
                            env={**os.environ, "PATH": path}).returncode
             for test in ("kubectl_test.py", "helm_test.py")]
    return not any(tests)


def main(kept, *names):
    kept = pathlib.Path(kept).resolve()
    kept.mkdir(parents=True, exist_ok=True)
    results = {}
    for name in names or (*PROGRAMS, "tools"):
        print(f"--- {name}", flush=True)
        results[name] = run_tools(kept) if name == "tools" else run_program(name, kept)
    words = {True: "passed", False: "FAILED", None: "skipped"}
    for name, passed in results.items():
        print(f"{name}: {words[passed]}")
    sys.exit(False in results.values())


if __name__ == "__main__":
    main(*sys.argv[1:])
