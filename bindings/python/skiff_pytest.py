"""What pytest loads by itself where the package is installed: skiff.pytest_plugin.

Importing skiff loads its library. Where that is not to be had, only the tests that ask for a
cluster fail, and not every run of pytest in the environment.
"""
import pytest

try:
    # pylint: disable-next=wildcard-import,unused-wildcard-import
    from skiff.pytest_plugin import *  # noqa: F401,F403
except ImportError as error:
    _WHY = str(error)

    @pytest.fixture
    def skiff_cluster():
        """Fails, and says why there is none."""
        pytest.fail(f"there is no skiff: {_WHY}")

    @pytest.fixture
    def skiff_explore():
        """Fails, and says why the package could not be imported."""
        pytest.fail(f"there is no skiff: {_WHY}")
