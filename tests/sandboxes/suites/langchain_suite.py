"""langchain-tests' SandboxIntegrationTests."""

import pytest
from langchain_adapter import SkiffBackend
from langchain_tests.integration_tests import sandboxes


class TestSkiff(sandboxes.SandboxIntegrationTests):
    @pytest.fixture(scope="class")
    @classmethod
    def sandbox(cls, box):
        return SkiffBackend(box)
