"""Runs many trials over one data set, and then one Job that picks the best model. See README.md."""

import argparse
import pathlib
import random
from typing import Any

import skiff

# A trial "trains" on its share of the data set. Its model is the beginning of that share, and its
# score is the share's checksum.
TRIAL = """
set -eo pipefail
share() { dd if=data bs=1024 skip=$((TRIAL * SHARE_KIB)) count=$1 2> /dev/null; }
mkdir out
share $((SHARE_KIB < 1024 ? SHARE_KIB : 1024)) > out/model
echo "$(share $SHARE_KIB | sha256sum | cut -c 1-16) $TRIAL" > out/score
"""
PICK = """
set -eo pipefail
set -- $(cat trials/*/score | sort | tail -n 1)
cp trials/$2/model best-model
echo "trial $2 of $(ls trials | wc -l) is the best, with the score $1"
"""


def upload_data_set(cluster: skiff.Client, path: pathlib.Path, mib: int) -> skiff.Upload:
    try:
        return cluster.find_upload("sweep-data")
    except skiff.NotFoundError:
        numbers = random.Random(1)
        with path.open("wb") as file:
            for _ in range(mib):
                file.write(numbers.randbytes(1 << 20))
        return cluster.upload(path, name="sweep-data")


def submit(cluster: skiff.Client, name: str, image: str, script: str, **options: Any) -> skiff.Job:
    """A Job's name makes it safe to repeat this after a crash."""
    try:
        return cluster.run(image, script, name=name, labels={"example": "sweep"}, cpu=0.25,
                           retries=3, **options)
    except skiff.AlreadyExistsError:
        return cluster.job(name)


def sweep(cluster: skiff.Client, flags: argparse.Namespace) -> None:
    flags.directory.mkdir(exist_ok=True)
    data = upload_data_set(cluster, flags.directory / "data", flags.data_mib)
    share = str(flags.data_mib * 1024 // flags.trials)
    trials = [submit(cluster, f"sweep-trial-{number}", flags.image, TRIAL, files={"data": data},
                     env={"TRIAL": str(number), "SHARE_KIB": share}, outputs=["out"])
              for number in range(flags.trials)]
    models = {f"trials/{number}": job.output("out") for number, job in enumerate(trials)}
    # The cluster starts this Job once every trial has succeeded, even if this program is down.
    pick = submit(cluster, "sweep-pick", flags.image, PICK, files=models, outputs=["best-model"])
    result = pick.result()
    if not result.succeeded:
        raise SystemExit(f"the sweep failed: {result.cause}: {result.message}")
    if errors := pick.save_outputs(flags.directory).errors:
        raise SystemExit(f"the best model is incomplete: {errors}")
    print(result.stdout.decode(), end="")


def delete(cluster: skiff.Client) -> None:
    for job in cluster.list("jobs", cluster.namespace, labels="example=sweep"):
        cluster.job(job["metadata"]["name"]).delete()
    for upload in cluster.list_uploads():
        if upload.name == "sweep-data":
            upload.delete()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--kubeconfig")
    parser.add_argument("--image", default="busybox")
    parser.add_argument("--trials", type=int, default=200, choices=range(1, 257), metavar="1..256")
    parser.add_argument("--data-mib", type=int, default=1024)
    parser.add_argument("--directory", type=pathlib.Path, default=pathlib.Path("sweep-results"))
    parser.add_argument("--delete", action="store_true", help="delete the Jobs and the data set")
    flags = parser.parse_args()
    with skiff.connect(flags.kubeconfig) as cluster:
        if flags.delete:
            delete(cluster)
        else:
            sweep(cluster, flags)


if __name__ == "__main__":
    main()
