"""Testcontainers for Python, unmodified."""

import sys

import reaper_cases
import service_images
import support
from support.docker_engine import DOCKER, PYTHON_PACKAGES


class Python(reaper_cases.ReaperTest):
    def test_databases_start_and_are_reaped_after_a_kill(self):
        self.check_client(sys.executable, "-B", service_images.HERE / "acceptance/python_client.py")


if __name__ == "__main__":
    support.require(DOCKER)
    if not PYTHON_PACKAGES.is_dir():
        support.skip("needs the packages that tests/docker/fetch.sh installs")
    reaper_cases.main()
