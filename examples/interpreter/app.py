"""A code interpreter that gives each user a sandbox and a Python session. See README.md."""
import asyncio
import base64
import collections
import contextlib
import dataclasses
import os
import urllib.parse
from collections.abc import AsyncIterator

import skiff
import skiff.aio
from fastapi import FastAPI, Request
from fastapi.responses import JSONResponse

IMAGE = os.environ.get("INTERPRETER_IMAGE") or skiff.Image.from_registry(
    "python:3.12-slim").pip_install("matplotlib")
INDEX = os.environ.get("INTERPRETER_INDEX_URL", "https://pypi.org/simple")
HOST = urllib.parse.urlsplit(INDEX).netloc
NETWORK = skiff.Allow(HOST, *(["files.pythonhosted.org"] if HOST == "pypi.org" else []))
PIP = {"PIP_INDEX_URL": INDEX, "PIP_TRUSTED_HOST": HOST if INDEX.startswith("http:") else ""}
cluster = skiff.aio.Cluster(data_dir=os.environ.get("INTERPRETER_DATA", "data"))
locks: dict[str, asyncio.Lock] = collections.defaultdict(asyncio.Lock)


@contextlib.asynccontextmanager
async def lifespan(_: FastAPI) -> AsyncIterator[None]:
    await cluster
    try:
        yield
    finally:
        await cluster.close(stop_pods=False)  # The sandboxes keep running while this restarts.


async def skiff_error(_: Request, error: Exception) -> JSONResponse:
    codes: dict[type, int] = {skiff.InvalidError: 400, skiff.SessionLostError: 409}
    return JSONResponse({"detail": str(error)}, codes.get(type(error), 503))


app = FastAPI()
app.router.lifespan_context = lifespan  # FastAPI(lifespan=...) needs FastAPI 0.93.
app.add_exception_handler(skiff.SkiffError, skiff_error)


async def sandbox_of(user: str) -> skiff.aio.Sandbox:
    """Returns the user's running sandbox, which ends an hour after the user's last request."""
    name = f"user-{user}"
    async with locks[user]:
        with contextlib.suppress(skiff.NotFoundError, skiff.SandboxEndedError):
            box = await cluster.find_sandbox(name)
            await box.resume()
            await box.set_lifetime(3600)
            return box
        await cluster.delete("pods", name, grace=0)  # The record of one that has ended.
        return await cluster.sandbox(IMAGE, name=name, labels={"app": "interpreter"}, env=PIP,
                                     network=NETWORK, working_dir="/work", lifetime=3600)


@app.post("/users/{user}/run")
async def run(user: str, request: Request, timeout: float = 60) -> dict[str, object]:
    session = await (await sandbox_of(user)).python()
    cell = await session.run(await request.body(), timeout=timeout, max_output=8 << 20)
    return {"value": cell.value, "error": cell.error and dataclasses.asdict(cell.error),
            "stdout": cell.stdout.decode(errors="replace"),
            "stderr": cell.stderr.decode(errors="replace"),
            "figures": [base64.b64encode(png).decode() for png in cell.figures],
            "timedOut": cell.timed_out, "newSession": session.is_new}


@app.put("/users/{user}/files/{name}", status_code=201)
async def upload(user: str, name: str, request: Request) -> None:
    await (await sandbox_of(user)).write_file(name, await request.body())


@app.put("/users/{user}/packages/{package}")
async def install(user: str, package: str) -> dict[str, object]:
    done = await (await sandbox_of(user)).exec(
        ["python3", "-m", "pip", "install", "--quiet", "--", package], timeout=300)
    return {"exitCode": done.exit_code, "stderr": done.stderr.decode(errors="replace")}


@app.post("/users/{user}/stop")
async def stop(user: str) -> None:
    """Frees the memory. The next request finds the files and packages, but not the variables."""
    box = await sandbox_of(user)
    async with locks[user]:
        await box.stop()


@app.delete("/users/{user}")
async def forget(user: str) -> None:
    with contextlib.suppress(skiff.SkiffError):
        await (await cluster.find_sandbox(f"user-{user}", timeout=0)).terminate()
    await cluster.delete("pods", f"user-{user}")
