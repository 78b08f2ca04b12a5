"""A FastAPI service that runs uploaded Python scripts in containers. See README.md."""
import contextlib
import os
from collections.abc import AsyncIterator

import skiff
import skiff.aio
from fastapi import FastAPI, HTTPException, Request, Response, UploadFile
from fastapi.responses import JSONResponse

IMAGE = skiff.Image.from_registry(os.environ.get("BACKEND_IMAGE", "python:3.12-slim")).pip_install(
    os.environ.get("BACKEND_PACKAGE", "tabulate"), index_url=os.environ.get("BACKEND_INDEX_URL"))
cluster = skiff.aio.Cluster(data_dir=os.environ.get("BACKEND_DATA", "data"))


@contextlib.asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[None]:
    await cluster
    try:
        app.state.image = await cluster.build_image(IMAGE)  # Later starts find it in the cache.
        app.state.queue = await cluster.queue("scripts", max_running=4)
        yield
    finally:
        await cluster.close(stop_pods=False)  # Scripts keep running while the service restarts.


app = FastAPI()
app.router.lifespan_context = lifespan  # FastAPI(lifespan=...) needs FastAPI 0.93.


async def skiff_error(_: Request, error: Exception) -> JSONResponse:
    codes: dict[type, int] = {skiff.InvalidError: 400, skiff.NotFoundError: 404}
    return JSONResponse({"detail": str(error)}, codes.get(type(error), 503))


app.add_exception_handler(skiff.SkiffError, skiff_error)


@app.post("/jobs", status_code=201)
async def submit(script: UploadFile, data: UploadFile, user: str = "") -> dict[str, object]:
    job = await cluster.run(
        app.state.image, ["python3", "-u", "script.py"], name=f"job-{os.urandom(16).hex()}",
        files={"script.py": script.file, "input": data.file}, outputs=["output"],
        cpu=0.25, memory="256Mi", disk="256Mi", pids=64, run_timeout=300,
        network=False, user=1000, user_namespace=True, strict=True,
        queue="scripts", queue_user=user, ttl=3600)
    return {"id": job.name}


@app.get("/jobs/{name}")
async def status(name: str, wait: bool = False) -> dict[str, object]:
    job = cluster.job(name)
    if not wait and await job.poll() is None:
        position = await app.state.queue.position(job)
        return {"state": "queued", "position": position} if position else {"state": "running"}
    result = await job.result()
    return {"state": "succeeded" if result.succeeded else "failed", "cause": result.cause,
            "message": result.message, "stdout": result.stdout[-65536:].decode(errors="replace"),
            "stderr": result.stderr[-65536:].decode(errors="replace")}


@app.get("/jobs/{name}/output")
async def output(name: str) -> Response:
    result = await cluster.job(name).result(logs=False)
    if "output" not in result.files:
        raise HTTPException(404, f"no output file: {result.file_errors.get('output')}")
    return Response(result.files["output"], media_type="application/octet-stream")


@app.delete("/jobs/{name}")
async def cancel(name: str) -> dict[str, object]:
    await cluster.job(name).cancel()
    ended: dict[str, object] = await status(name)
    return ended
