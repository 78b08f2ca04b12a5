"""A back end that runs seeded Jobs through a queue, and goes on where it was killed.

    python3 trials.py DATA_DIR RESULTS_DIR COUNT SEED
"""
import contextlib
import hashlib
import json
import pathlib
import random
import sys

import skiff
from back_end import IMAGE

IN_FLIGHT = 16
WORK = "echo $NAME >> /shared/starts; cat in - > out/both; sha256sum in; echo $NAME >&2; "
# By the cause that they lead to: the end of the script, and its options.
ENDINGS = {"": ("sleep $PAUSE; seq 2000", {}),
           "ExitCode": ("sleep $PAUSE; exit 7", {}),
           "OutOfMemory": ("exec tail /dev/zero", {"memory": "16Mi"}),
           "RunTimeout": ("trap 'echo stopped > out/last; exit 0' TERM; sleep 600 & wait",
                          {"run_timeout": 4})}


def cause_of(index):
    return {3: "ExitCode", 5: "OutOfMemory", 8: "RunTimeout"}.get(index % 10, "")


def submit(cluster, results, index, seed):
    rng = random.Random(f"{seed}/{index}")
    ending, limits = ENDINGS[cause_of(index)]
    with contextlib.suppress(skiff.AlreadyExistsError):
        cluster.run(IMAGE, WORK + ending, name=f"trial-{index}", queue="trials", outputs=["out/"],
                    files={"in": rng.randbytes(rng.choice([0, 10, 1000, 50_000, 900_000]))},
                    stdin=rng.randbytes(100), volumes={"/shared": str(results)},
                    env={"NAME": index, "PAUSE": rng.choice([0, 0, 0.1, 0.5])},
                    network=rng.random() < 0.5, timeout=400, pids=50, disk="50Mi",
                    **{"memory": "64Mi", "run_timeout": 120, **limits})


def collect(cluster, results, index):
    result = cluster.job(f"trial-{index}").result(120)
    contents = {"stdout": result.stdout, "stderr": result.stderr, **result.files}
    (results / "next").write_text(json.dumps({
        "cause": result.cause, "succeeded": result.succeeded, "message": result.message,
        "exit_code": result.exit_code, "errors": [result.log_error, result.file_errors],
        "contents": {name: hashlib.sha256(data).hexdigest() for name, data in contents.items()}}))
    (results / "next").rename(results / f"{index}.json")
    cluster.delete("jobs", result.name)


def main(data, results, count, seed):
    with skiff.Cluster(data) as cluster:
        cluster.queue("trials", max_running=6)
        print("ready", flush=True)
        left = [index for index in range(count) if not (results / f"{index}.json").exists()]
        for step in range(len(left) + IN_FLIGHT):
            if step < len(left):
                submit(cluster, results, left[step], seed)
            if step >= IN_FLIGHT:
                collect(cluster, results, left[step - IN_FLIGHT])


if __name__ == "__main__":
    main(sys.argv[1], pathlib.Path(sys.argv[2]), int(sys.argv[3]), sys.argv[4])
