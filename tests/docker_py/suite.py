"""Runs docker-py's integration tests, unmodified, and compares the results with exceptions.txt.

Each file gets a new daemon. A local registry mirrors Docker Hub, with busybox under the names of
the images that the tests pull. run_suite.sh starts this program.
"""

import collections
import contextlib
import json
import pathlib
import subprocess
import sys
import types
from xml.etree import ElementTree

import support
from images.image_case import Image, directory, file, tar
from images.registries import RealRegistry
from support.docker_engine import PYTHON_PACKAGES, Engine, busybox_layer
from support.image import BUSYBOX

NOT_RUN = ("swarm", "plugin", "internet")
REQUIRED_SHARE = 0.9


def read_exceptions():
    """Returns the kind of each listed test, class or file."""
    lines = (pathlib.Path(__file__).parent / "exceptions.txt").read_text().splitlines()
    rows = [line.split(maxsplit=2) for line in lines if line and not line.startswith("#")]
    return {test: kind for kind, test, _reason in rows}


def kind_of(test, exceptions):
    parts = test.split("::")
    prefixes = ("::".join(parts[:count]) for count in range(len(parts), 0, -1))
    return next((exceptions[prefix] for prefix in prefixes if prefix in exceptions), None)


def start_mirror(folder, cleanup):
    """Returns the path of a registries file that sends every pull to the mirror."""
    registry = RealRegistry(types.SimpleNamespace(dir=folder, cleanup=cleanup))
    # What the tests use of Alpine's files.
    alpine = busybox_layer(), tar(
        directory("var/opt"),
        file("etc/passwd", b"root:x:0:0::/root:/bin/sh\npostgres:x:70:70::/:/bin/sh\n"))
    for name in ("alpine:3.10", "alpine:latest"):
        registry.push(Image(*alpine, Cmd=["/bin/sh"], Hostname=name[7:]), f"library/{name}")
    registry.push(Image(busybox_layer(), Cmd=["sh"]), "library/busybox:latest")
    registry.push(Image(busybox_layer(), tar(file("hello", b"hello\n")), Cmd=["cat", "/hello"]),
                  "library/hello-world:latest")
    path = folder / "registries.json"
    path.write_text(json.dumps({"mirrors": {"*": {"endpoint": [f"http://{registry.host}"]}},
                                "disable-default-registry-endpoint": True}))
    return path


def run_file(work, selection, registries, exceptions):
    """Returns "passed", "skipped" or "fails" for each test that `selection` names."""
    name = selection.split("::")[0]
    report = work / "reports" / f"{name.replace('/', '-')}.xml"
    report.unlink(missing_ok=True)
    with contextlib.ExitStack() as stack:
        home = support.temporary_directory(stack.callback)
        engine = Engine(home, images=None, options=("--registries", registries))
        stack.callback(engine.close)
        engine.start()
        # Without this file, docker-py stores its contexts in the working directory.
        pathlib.Path(engine.env["DOCKER_CONFIG"], "config.json").write_text("{}")
        engine.docker("pull", "alpine")  # Some tests rely on an earlier file to have pulled it.
        left_out = [f"--deselect=tests/integration/{test}"
                    for test, kind in exceptions.items() if kind in NOT_RUN]
        subprocess.run(
            [sys.executable, "-m", "pytest", "-q", "-c", "/dev/null", "--rootdir=.", "--tb=short",
             "-p", "no:cacheprovider", "--timeout=90", f"--junitxml={report}", *left_out,
             f"tests/integration/{selection}"], cwd=work / "source", check=False,
            env={**engine.env, "HOME": str(home),
                 "PYTHONPATH": f"{PYTHON_PACKAGES}:{work / 'packages'}"})
    results = {}
    module = "tests.integration." + name.removesuffix(".py").replace("/", ".")
    for case in ElementTree.parse(report).iter("testcase"):
        parts = (name, case.get("classname").removeprefix(module).lstrip("."), case.get("name"))
        test = "::".join(filter(None, parts))
        tags = {child.tag for child in case}
        if tags & {"failure", "error"}:
            results[test] = "fails"
        else:
            results.setdefault(test, "skipped" if "skipped" in tags else "passed")
    return results


def main():
    work, selections = pathlib.Path(sys.argv[1]), sys.argv[2:]
    support.require(BUSYBOX, "docker-registry", "skopeo", root=True)
    support.isolate()
    exceptions = read_exceptions()
    tests = work / "source/tests/integration"
    everything = sorted(str(path.relative_to(tests)) for path in tests.rglob("*_test.py"))
    results = {}
    with contextlib.ExitStack() as stack:
        registries = start_mirror(support.temporary_directory(stack.callback), stack.callback)
        for selection in selections or everything:
            if kind_of(selection, exceptions) not in NOT_RUN:
                print(f"== {selection}", flush=True)
                results.update(run_file(work, selection, registries, exceptions))
    surprises = [f"{test}: {result}, but exceptions.txt expects: {expected}"
                 for test, result in results.items()
                 if result != (expected := kind_of(test, exceptions) or "passed")]
    counts = collections.Counter(results.values())
    share = counts["passed"] / max(counts["passed"] + counts["fails"], 1)
    print(*surprises, sep="\n")
    print(f"{counts['passed']} passed, {counts['fails']} failed ({share:.1%} pass); "
          f"docker-py skipped {counts['skipped']}")
    return 1 if surprises or not results or (not selections and share < REQUIRED_SHARE) else 0


if __name__ == "__main__":
    sys.exit(main())
