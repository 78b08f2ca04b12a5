"""Builds every case with buildah and with `skiff image build`, and compares the images.

    compare_with_buildah.py CONDA_PREFIX [--rewrite] [CASE...]

It also checks buildah_results.txt, which cases_test.py compares with; --rewrite records it again.
"""

import contextlib
import difflib
import os
import subprocess
import sys

import corpus
import support
from support import SKIFF, temporary_directory


def flags_of(case, server, work):
    options = corpus.options_of(case, server)
    flags = ["--tag", f"localhost/{case.stem}:1", "--file", case]
    flags += ["--target", options["target"]] if options["target"] else []
    for kind, flag in ("arg", "--build-arg"), ("label", "--label"):
        flags += [
            f"{flag}={name}={value}" if value else f"{flag}={name}="
            for name, value in options[kind].items()
        ]
    for name, value in options["secret"].items():
        (work / name).write_text(value)
        flags += ["--secret", f"id={name},src={work / name}"]
    return flags


def run(*words, **environment):
    done = subprocess.run(
        [str(word) for word in words],
        capture_output=True,
        text=True,
        check=False,
        env={**os.environ, **environment},
    )
    if done.returncode != 0:
        sys.exit(f"{words} failed:\n{done.stdout}{done.stderr}")


def differs(case, expected, actual, *names):
    sys.stdout.writelines(
        difflib.unified_diff(
            expected.splitlines(True),
            actual.splitlines(True),
            *(f"{case.stem}: {name}" for name in names),
        )
    )
    return expected != actual


def main(prefix, *arguments):
    with contextlib.ExitStack() as stack:
        work = temporary_directory(stack.callback)
        context = corpus.write_context(work / "context")
        server = corpus.serve(context, stack.callback)
        base = corpus.write_base(work / "base.tar")
        base_files = corpus.read_images(base)["base:1"][1]
        (work / "registries.conf").write_text('unqualified-search-registries = ["docker.io"]\n')
        (work / "policy.json").write_text('{"default": [{"type": "insecureAcceptAnything"}]}')
        # The steps use this network namespace, but buildah does not start without netavark.
        (work / "containers.conf").write_text(
            f'[network]\nnetwork_config_dir = "{work}"\n'
            f'[engine]\nhelper_binaries_dir = ["{prefix}/lib/podman"]\n'
        )
        os.environ["CONTAINERS_CONF"] = str(work / "containers.conf")
        policy = "--signature-policy", work / "policy.json"
        buildah = [
            f"{prefix}/bin/buildah",
            "--root",
            work / "graph",
            "--runroot",
            work / "run",
            "--storage-driver",
            "vfs",
            "--registries-conf",
            work / "registries.conf",
        ]
        # Without a builder in PATH, Skiff cannot fall back to one.
        skiff = {"SKIFF_DATA_DIR": str(work / "data"), "PATH": "/nowhere"}
        run(*buildah, "pull", *policy, f"docker-archive:{base}")
        run(SKIFF, "image", "load", base, **skiff)
        chosen = [case for case in corpus.CASES if case.stem in arguments] or corpus.CASES
        results = corpus.read_recorded()
        failures = 0
        for case in chosen:
            flags, name = flags_of(case, server, work), f"localhost/{case.stem}:1"
            theirs, ours = work / f"{case.stem}-buildah.tar", work / f"{case.stem}-skiff.tar"
            run(
                *buildah,
                "build",
                *policy,
                "--format=docker",
                "--isolation=chroot",
                "--network=host",
                "--ulimit=nofile=4096:4096",
                "--ulimit=nproc=16384:16384",
                "--pull=never",
                "--identity-label=false",
                *flags,
                context,
                TMPDIR=str(work),
            )
            run(*buildah, "push", *policy, name, f"docker-archive:{theirs}:{name}")
            run(SKIFF, "image", "build", *flags, context, **skiff)
            run(SKIFF, "image", "save", "--output", ours, name, **skiff)
            expected, actual = (
                corpus.describe(corpus.read_images(path)[f"{case.stem}:1"], base_files)
                for path in (theirs, ours)
            )
            if "--rewrite" in arguments:
                results[case.stem] = expected
            failures += differs(case, expected, actual, "buildah", "Skiff") or differs(
                case, results.get(case.stem, ""), expected, "recorded", "buildah"
            )
        if "--rewrite" in arguments:
            corpus.RECORDED.write_text(
                "".join(f"== {case.stem}\n{results.get(case.stem, '')}" for case in corpus.CASES)
            )
    print(f"{len(chosen) - failures} of {len(chosen)} Dockerfiles give the same image")
    sys.exit(1 if failures else 0)


if __name__ == "__main__":
    support.require(corpus.BUSYBOX, root=True)
    support.isolate(mounts=True)
    main(*sys.argv[1:])
