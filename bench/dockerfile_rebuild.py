"""An unchanged Dockerfile of ten steps built again, by `skiff image build` and by
`buildah build --layers`, for skiff-bench.

    python3 dockerfile_rebuild.py SKIFF ROUNDS

Run it as root, in network and mount namespaces of its own.
"""
from __future__ import annotations

import pathlib
import subprocess
import sys
import tempfile
import time

import paired_rounds

BASE = "localhost/box:1"
MAKE_IMAGE = pathlib.Path(__file__).resolve().parents[1] / "examples/make-image.sh"
BUILDS_PER_ROUND = 5
COPIED_FILES = 20
CACHED_LAYERS = 6
DOCKERFILE = f"""FROM {BASE}
ARG VERSION=1
ENV MODE=bench
WORKDIR /app
COPY requirements.txt .
RUN cp requirements.txt installed
COPY src src
RUN cat src/* > bundle
RUN echo $VERSION > version
EXPOSE 8080
CMD ["cat", "version"]
"""


def run(command: list[str]) -> str:
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise RuntimeError(f"{command}: {done.stdout}{done.stderr}")
    return done.stdout


def rebuild_ms(command: list[str]) -> float:
    start = time.perf_counter()
    output = run(command)
    elapsed = time.perf_counter() - start
    if output.count("Using cache") < CACHED_LAYERS:
        raise RuntimeError(f"{command} did not use its cache: {output}")
    return elapsed * 1000


def main(skiff: str, rounds: int, scratch: pathlib.Path) -> None:
    context = scratch / "context"
    (context / "src").mkdir(parents=True)
    (context / "Dockerfile").write_text(DOCKERFILE)
    (context / "requirements.txt").write_text("none\n")
    for i in range(COPIED_FILES):
        (context / f"src/{i}.py").write_bytes(bytes(10_000))
    data_dir = f"--data-dir={scratch}/data"
    buildah = ["buildah", f"--root={scratch}/graph", f"--runroot={scratch}/run",
               "--storage-driver=overlay"]
    # buildah makes the base, because it needs one with a history.
    run(["sh", str(MAKE_IMAGE), BASE, f"{scratch}/busybox.tar"])
    run(["tar", "-xf", f"{scratch}/busybox.tar", "-C", str(scratch)])
    (scratch / "Dockerfile").write_text("FROM scratch\nADD layer.tar /\n")
    run([*buildah, "build", f"--tag={BASE}", str(scratch)])
    run([*buildah, "push", BASE, f"docker-archive:{scratch}/base.tar:{BASE}"])
    run([skiff, "image", "load", data_dir, f"{scratch}/base.tar"])
    ours = [skiff, "image", "build", data_dir, "--tag=app", str(context)]
    theirs = [*buildah, "build", "--layers", "--pull-never", "--isolation=chroot", "--tag=app",
              "--ulimit=nofile=4096:4096", "--ulimit=nproc=16384:16384", str(context)]
    run(ours)
    run(theirs)
    results = []
    for _ in range(rounds):
        pairs = [(rebuild_ms(ours), rebuild_ms(theirs)) for _ in range(BUILDS_PER_ROUND)]
        results.append(([pair[0] for pair in pairs], [pair[1] for pair in pairs]))
    paired_rounds.report(results)


if __name__ == "__main__":
    # buildah can leave its storage directory mounted.
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory:
        main(sys.argv[1], int(sys.argv[2]), pathlib.Path(directory))
