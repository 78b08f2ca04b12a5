"""Starts and restarts the client that an exploration disturbs: a controller or a program."""
from __future__ import annotations

import contextlib
import dataclasses
import os
import signal
import subprocess
import sys
import threading
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import IO, Any, Callable
from urllib.parse import quote

from .cluster import Cluster
from .extend import Controller, ControllerClient

# Runs "$@", and kills its process group at the end of standard input. The kernel closes that pipe
# when this process is killed.
_GUARD = 'exec 3<&0 </dev/null; ( (read -r _ <&3; kill -KILL 0) & ); exec "$@" 3<&-'
_POLL_S = 0.05
_RESTARTS_AFTER_EXIT = 3  # In one disturbed run.
_OUTPUT_TAIL_BYTES = 4000


class InProcessController:
    """The cluster restarts the controller itself. This class discards the controller's memory."""

    failure = ""

    def __init__(self, controller: Controller | Callable[[], Controller]) -> None:
        self._make = None if isinstance(controller, Controller) else controller
        first = controller if isinstance(controller, Controller) else controller()
        if not isinstance(first, Controller):
            raise TypeError(f"controller: expected a Controller, not {type(first).__name__}")
        self.name = first.name
        self._current = first
        self._route = f"/clients/{quote(self.name, safe='')}"
        self._cluster: Cluster | None = None
        self._restarts: int | None = None

    def cluster_options(self, options: dict[str, Any]) -> dict[str, Any]:
        others = [each for each in options.get("controllers", ()) if each.name != self.name]
        wrapped = dataclasses.replace(self._current, reconcile=self._reconcile)
        return {"clock": "virtual", **options, "controllers": [*others, wrapped]}

    def register(self, cluster: Cluster, settings: dict[str, Any]) -> None:
        cluster.test_request("PUT", self._route, settings)
        self._cluster = cluster

    def reset(self) -> None:
        self._restarts = None

    def running(self, disturbed: bool) -> contextlib.AbstractContextManager[None]:
        return contextlib.nullcontext()

    def print_output(self, run: str) -> None:
        """The controller's errors go to the logger "skiff" instead."""

    def _reconcile(self, client: ControllerClient, namespace: str, name: str) -> float | None:
        if self._make is not None and self._cluster is not None:
            restarts = self._cluster.test_request("GET", self._route)["restarts"]
            if restarts != self._restarts:
                self._current, self._restarts = self._make(), restarts
        return self._current.reconcile(client, namespace, name)


class ExternalProgram:
    """A program in a process group of its own. It is restarted if it exits after a fault."""

    name = "program"
    _ROUTE = "/clients/program"
    _cluster: Cluster
    _kubeconfig: str

    def __init__(self, program: str | Sequence[str | os.PathLike[str]]) -> None:
        if not program:
            raise ValueError("program: the command is empty")
        self._command = ["sh", "-c", program] if isinstance(program, str) else list(program)
        self._output = b""
        self._exits_left = 0
        self.failure = ""  # Why the program is no longer running in this run.

    def cluster_options(self, options: dict[str, Any]) -> dict[str, Any]:
        return {"listen": "127.0.0.1:0", **options}

    def register(self, cluster: Cluster, settings: dict[str, Any]) -> None:
        self._kubeconfig = cluster.test_request("PUT", self._ROUTE, settings)["kubeconfig"]
        self._cluster = cluster

    def reset(self) -> None:
        self._output, self.failure = b"", ""

    @contextlib.contextmanager
    def running(self, disturbed: bool) -> Iterator[None]:
        """Keeps the program running. Raises RuntimeError if it exits in an undisturbed run."""
        self._exits_left = _RESTARTS_AFTER_EXIT if disturbed else 0
        stop = threading.Event()
        with _memory_file("output") as output, _memory_file("kubeconfig") as kubeconfig, \
                ThreadPoolExecutor(1) as pool:
            kubeconfig.write(self._kubeconfig.encode())
            path = f"/proc/{os.getpid()}/fd/{kubeconfig.fileno()}"
            supervisor = pool.submit(self._supervise, self._start(path, output), path, output, stop)
            try:
                yield
            finally:
                stop.set()
                supervisor.result()
                output.seek(max(output.seek(0, os.SEEK_END) - _OUTPUT_TAIL_BYTES, 0))
                self._output = output.read()
                if self.failure and not disturbed:
                    raise RuntimeError(f"{self.failure}; it must run until it is killed")

    def print_output(self, run: str) -> None:
        if self._output:
            print(f"The program's last output in {run}:\n{self._output.decode(errors='replace')}",
                  file=sys.stderr)

    def _start(self, kubeconfig: str, output: IO[bytes]) -> subprocess.Popen[bytes]:
        self._cluster.test_request("POST", f"{self._ROUTE}/restart")
        process = subprocess.Popen(
            ["sh", "-c", _GUARD, "sh", *self._command], stdin=subprocess.PIPE, stdout=output,
            stderr=output, env={**os.environ, "KUBECONFIG": kubeconfig}, start_new_session=True)
        try:
            self._cluster.test_request("PUT", self._ROUTE, {"pid": process.pid})
        except BaseException:
            _kill(process)
            raise
        return process

    def _supervise(self, process: subprocess.Popen[bytes], kubeconfig: str, output: IO[bytes],
                   stop: threading.Event) -> None:
        while True:
            try:
                while not (stop.is_set() or self._await_crash()) and process.poll() is None:
                    pass
                status = process.poll()
            finally:
                _kill(process)
            if status is not None:
                if self._exits_left == 0:
                    self.failure = f"the program exited with status {status}"
                    return
                self._exits_left -= 1
            if stop.is_set():
                return
            process = self._start(kubeconfig, output)

    def _await_crash(self) -> bool:
        body = {"timeoutSeconds": _POLL_S}
        return bool(self._cluster.test_request("POST", f"{self._ROUTE}/await-crash",
                                               body)["crashed"])


def _memory_file(name: str) -> IO[bytes]:
    return open(os.memfd_create(name), "a+b", buffering=0)


def _kill(process: subprocess.Popen[bytes]) -> None:
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)
    process.communicate()
