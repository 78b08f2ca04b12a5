"""Testcontainers for Go, unmodified. It downloads and compiles the library, so it is a target of
its own: `ninja testcontainers_go`."""

import shutil
import subprocess

import reaper_cases
import service_images
import support
from support.docker_engine import DOCKER

MODULE = support.BUILD / "testcontainers-go"


class Go(reaper_cases.ReaperTest):
    def test_databases_start_and_are_reaped_after_a_kill(self):
        self.check_client(MODULE / "client")


if __name__ == "__main__":
    support.require(DOCKER, "go", "psql", root=True)
    shutil.copytree(service_images.HERE / "acceptance/go", MODULE, dirs_exist_ok=True)
    subprocess.run(["go", "mod", "tidy"], cwd=MODULE, check=True)
    subprocess.run(["go", "build", "-buildvcs=false", "-o", "client", "."], cwd=MODULE, check=True)
    reaper_cases.main()
