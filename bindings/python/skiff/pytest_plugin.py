"""Fixtures for pytest: a cluster in virtual time for each test, in the state that all share.

    def test_a_job_is_retried(skiff_cluster):
        skiff_cluster.apply(...)
        skiff_cluster.advance(3600)

The cluster is opened once a module and put back for each test, which takes a few milliseconds. A
module, or a conftest.py, overrides `skiff_options` (arguments of skiff.Cluster) and `skiff_prepare`
(what every test finds in the cluster already):

    @pytest.fixture(scope="module")
    def skiff_options():
        return {"nodes": 3, "auto_complete": True}

    @pytest.fixture(scope="module")
    def skiff_prepare():
        return lambda cluster: cluster.apply(CONFIG)

The seed is SKIFF_SEED of the environment, or a new one each time; the report of a failed test says
which. Found by itself where the package is installed; else: pytest -p skiff.pytest_plugin

`skiff_explore` runs a scenario once for each point at which a fault can hit a controller.

`skiff_docker` is a cluster of real containers for the session, with DOCKER_HOST set to its socket.
"""
from __future__ import annotations

import os
import random
import shlex
import sys
import tempfile
import warnings
from typing import Any, Callable, Dict, Iterator

import pytest

from .cluster import Cluster
from .exploration import Exploration, explore

_DOCKER_STOP_SECONDS = 2  # For containers that the tests have left running.
_seeds: Dict[str, int] = {}  # By module.


def _seed() -> int:
    given = os.environ.get("SKIFF_SEED")
    if given is None:
        return random.SystemRandom().getrandbits(64)
    if not (given.isascii() and given.isdigit() and int(given) < 1 << 64):
        raise ValueError(f"SKIFF_SEED: {given!r} is no number from 0 to 2**64 - 1")
    return int(given)


@pytest.fixture(scope="module")
def skiff_options() -> Dict[str, Any]:
    """Arguments of skiff.Cluster beside the defaults: runtime fake, clock virtual, the seed."""
    return {}


@pytest.fixture(scope="module")
def skiff_prepare() -> Callable[[Cluster], Any]:
    """Called once with the new cluster, before any test."""
    return lambda cluster: None


@pytest.fixture(scope="module")
def skiff_shared_cluster(request: Any, skiff_options: Dict[str, Any],
                         skiff_prepare: Callable[[Cluster], Any]) -> Iterator[Any]:
    """The module's cluster, and its state after skiff_prepare."""
    options = {"runtime": "fake", "clock": "virtual", **skiff_options}
    if options["clock"] == "virtual":
        options.setdefault("seed", _seed())
        _seeds[request.node.nodeid] = options["seed"]
    with Cluster(**options) as cluster:
        skiff_prepare(cluster)
        cluster.settle()
        yield cluster, cluster.save()


@pytest.fixture
def skiff_cluster(skiff_shared_cluster: Any) -> Cluster:
    cluster, saved = skiff_shared_cluster
    cluster.restore(saved)
    return cluster


@pytest.fixture(scope="session")
def skiff_docker_options() -> Dict[str, Any]:
    """Arguments of skiff.Cluster for skiff_docker. A data_dir keeps images between sessions."""
    return {}


@pytest.fixture(scope="session")
def skiff_docker(skiff_docker_options: Dict[str, Any]) -> Iterator[Cluster]:
    """A cluster that serves the Docker Engine API. DOCKER_HOST names its socket until the session
    ends, and the variables that would override it are unset."""
    # pytest's own temporary paths can be too long for a Unix socket.
    with tempfile.TemporaryDirectory(prefix="skiff-docker-") as directory:
        options = {"runtime": "linux", "docker_socket": os.path.join(directory, "docker.sock"),
                   **skiff_docker_options}
        cluster = Cluster(**options)
        try:
            with pytest.MonkeyPatch.context() as patch:
                patch.setenv("DOCKER_HOST", f"unix://{os.path.abspath(options['docker_socket'])}")
                for name in ("DOCKER_CONTEXT", "DOCKER_TLS", "DOCKER_TLS_VERIFY",
                             "DOCKER_CERT_PATH"):
                    patch.delenv(name, raising=False)
                yield cluster
        finally:
            cluster.close(timeout=_DOCKER_STOP_SECONDS)


def _replay_command(request: Any, seed: int | None) -> str:
    config = request.config
    words = [sys.executable, "-m", "pytest"]
    if __name__ in config.option.plugins:
        words += ["-p", __name__]
    words.append(config.cwd_relative_nodeid(request.node.nodeid))
    seed_variable = "" if seed is None else f"SKIFF_SEED={seed} "
    return f"SKIFF_REPLAY={{}} {seed_variable}{shlex.join(words)}"


def _progress(config: Any) -> Callable[[str], None]:
    """Returns a function that prints a line to the terminal with -v, or else to the captured
    standard error."""
    terminal = config.pluginmanager.get_plugin("terminalreporter")
    capture = config.pluginmanager.get_plugin("capturemanager")

    def show(line: str) -> None:
        if terminal is None or capture is None or config.option.verbose <= 0:
            print(line, file=sys.stderr, flush=True)
            return
        with capture.global_and_fixture_disabled():
            terminal.write_line(line)
            terminal.flush()

    return show


@pytest.fixture
def skiff_explore(request: Any, skiff_options: Dict[str, Any],
                  skiff_prepare: Callable[[Cluster], Any]) -> Callable[..., Exploration]:
    """Returns skiff.exploration.explore, set up with skiff_options and skiff_prepare. A finding
    fails the test. SKIFF_REPLAY in the environment selects one fault point."""

    def run(scenario: Callable[[Cluster], Any], **arguments: Any) -> Exploration:
        def guarded(cluster: Cluster) -> None:
            try:
                scenario(cluster)
            except pytest.fail.Exception as failure:  # It is not an Exception.
                raise AssertionError(str(failure)) from failure

        options = {**skiff_options, **arguments.pop("options", {})}
        if options.setdefault("clock", "real" if "program" in arguments else "virtual") != "real":
            options.setdefault("seed", _seed())
        defaults = {"prepare": skiff_prepare, "progress": _progress(request.config),
                    "replay": os.environ.get("SKIFF_REPLAY", ""),
                    "replay_command": _replay_command(request, options.get("seed"))}
        result = explore(guarded, options=options, **{**defaults, **arguments})
        if not result.passed:
            pytest.fail(result.report, pytrace=False)
        if not (result.complete and result.outcomes):
            warnings.warn(f"the exploration is incomplete: {result.summary}", stacklevel=2)
        return result

    return run


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: Any) -> Iterator[None]:
    outcome = yield
    report = outcome.get_result()
    module = item.getparent(pytest.Module)
    seed = None if module is None else _seeds.get(module.nodeid)
    uses = "skiff_shared_cluster" in getattr(item, "fixturenames", ())
    if report.failed and uses and seed is not None:
        report.sections.append(("skiff", f"SKIFF_SEED={seed} runs it again as it was"))
