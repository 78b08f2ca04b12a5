"""A FastAPI back end that runs each task as a Job. README.md in this folder shows how to use it."""
import contextlib
import os
from collections.abc import AsyncIterator

import skiff
import skiff.aio
from fastapi import FastAPI, Query, Request
from fastapi.responses import JSONResponse, StreamingResponse

COUNT = 'trap "exit 143" TERM; for i in $(seq "$STEPS"); do echo "step $i"; sleep 0.1; done'
IMAGE = os.environ.get("BACKEND_IMAGE")  # Without an image, the task is a process of the node.


@contextlib.asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[None]:
    # This is the only line that differs between an embedded cluster and a shared one.
    cluster = skiff.aio.connect() if os.environ.get("BACKEND_CONNECT") else skiff.aio.Cluster()
    async with cluster as app.state.cluster:
        yield


app = FastAPI()
app.router.lifespan_context = lifespan  # FastAPI(lifespan=...) needs FastAPI 0.93.


def cluster() -> skiff.aio.Client:
    opened: skiff.aio.Client = app.state.cluster
    return opened


async def skiff_error(_: Request, error: Exception) -> JSONResponse:
    return JSONResponse({"detail": str(error)},
                        404 if isinstance(error, skiff.NotFoundError) else 503)


app.add_exception_handler(skiff.SkiffError, skiff_error)


def task(identifier: str) -> skiff.aio.Job:
    """The prefix keeps callers away from the other Jobs of a shared cluster."""
    return cluster().job(f"task-{identifier}")


def describe(result: skiff.JobResult | None) -> dict[str, object]:
    if result is None:
        return {"state": "running"}
    return {"state": "succeeded" if result.succeeded else "failed", "reason": result.reason}


@app.post("/tasks", status_code=201)
async def submit(steps: int = Query(10, ge=1, le=10000)) -> dict[str, object]:
    identifier = os.urandom(8).hex()
    await cluster().run(IMAGE, COUNT, env={"STEPS": str(steps)}, memory="64Mi", timeout=3600,
                        name=task(identifier).name)
    return {"id": identifier}


@app.get("/tasks/{identifier}")
async def status(identifier: str, wait: bool = False) -> dict[str, object]:
    job = task(identifier)
    return describe(await job.wait() if wait else await job.poll())


@app.get("/tasks/{identifier}/logs")
async def logs(identifier: str) -> StreamingResponse:
    job = task(identifier)
    await job.poll()  # Raises NotFoundError before the response has begun.
    return StreamingResponse(job.follow_logs(), media_type="text/plain")


@app.delete("/tasks/{identifier}")
async def cancel(identifier: str) -> dict[str, object]:
    return describe(await task(identifier).cancel())
