"""`mypy --strict` accepts a program that uses the package, and sees its real types."""
import unittest

import support
from type_checker import check_types

# With --strict, an ignore comment that silences no error is an error itself.
PROGRAM = '''
import asyncio
from pathlib import Path
from typing import Any, assert_type

import skiff
import skiff.aio

class Model:
    def to_dict(self) -> dict[str, Any]: return {}

def blocking(cluster: skiff.Client) -> None:
    cluster.apply(Path("manifests"))
    cluster.apply([Path("a.yaml"), Path("b.yaml")])
    cluster.apply([Model()])
    cluster.apply({"kind": "ConfigMap"})
    assert_type(cluster.patch("cm", "a", {"data": None}), dict[str, Any])
    cluster.scale("deploy", "web", 3)
    job = cluster.run("python:3", ["python"], env={"A": "1"}, cpu=0.5, memory="1Gi", timeout=9)
    assert_type(job.result().output, bytes)
    assert_type(job.wait().containers[0].exit_code, int)
    assert_type(job.cancel().reason, str)
    assert_type(next(job.follow_logs()) + cluster.logs("job/x"), bytes)
    assert_type(cluster.exec("web", "true"), skiff.ExecResult)
    with cluster.watch("pods") as watch:
        for event in watch:
            assert_type(event, skiff.Event)
    cluster.run("python:3", cpu=[1])  # type: ignore[arg-type]

async def concurrent(cluster: skiff.aio.Client) -> None:
    job = await cluster.run(None, "true")
    assert_type(await job.result(), skiff.JobOutput)
    async for piece in job.follow_logs():
        assert_type(piece, bytes)
    async with cluster.watch("pods") as watch:
        async for event in watch:
            assert_type(event, skiff.Event)
    job.cancel()  # type: ignore[unused-coroutine]

async def main() -> None:
    async with skiff.aio.Cluster(runtime="fake") as embedded:
        embedded.sync.kill_node("node-0")
        await concurrent(embedded)
        await concurrent(await embedded.as_user("jane"))
    skiff.aio.Cluster(nodes="two")  # type: ignore[arg-type]
    await concurrent(await skiff.aio.connect())

with skiff.Cluster(listen="127.0.0.1:0") as cluster, skiff.connect(cluster.kubeconfig) as remote:
    try:
        blocking(cluster)
        blocking(assert_type(remote, skiff.Connection))
        blocking(cluster.as_user("jane"))
    except skiff.TimeoutError as error:
        assert_type(error.reason, str)
asyncio.run(main())
'''


class TypingTest(unittest.TestCase):
    def test_a_program_passes_strict_checks(self):
        check_types(PROGRAM)


if __name__ == "__main__":
    support.main()
