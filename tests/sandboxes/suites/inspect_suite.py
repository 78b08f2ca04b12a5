"""inspect-ai's self_check."""

import pytest
import skiff.aio
from inspect_adapter import SkiffEnvironment
from inspect_ai.util._sandbox.self_check import *  # pytest collects the checks.
from skiff._async_io import AsyncIO


@pytest.fixture
def sandbox_env(box):
    io = AsyncIO()
    yield SkiffEnvironment(skiff.aio.Sandbox(box, io))
    io.shutdown()
