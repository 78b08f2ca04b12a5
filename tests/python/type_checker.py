"""Runs the mypy that tools/lint/run.py installs on a program that uses the package."""
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

import skiff
from support import BUILD


def check_types(program):
    """Fails unless `mypy --strict` accepts the program."""
    mypy = shutil.which(BUILD / "lint/venv/bin/mypy") or shutil.which("mypy")
    if mypy is None:
        raise unittest.SkipTest("needs mypy, which tools/lint/run.py installs")
    environment = {name: value for name, value in os.environ.items()
                   if name not in ("PYTHONPATH", "LD_PRELOAD")}
    environment["MYPYPATH"] = str(pathlib.Path(skiff.__file__).parents[1])
    with tempfile.TemporaryDirectory() as directory:
        said = subprocess.run([mypy, "--strict", "--follow-imports=silent", "-c", program],
                              cwd=directory, env=environment, capture_output=True, text=True,
                              check=False)
    assert said.returncode == 0, said.stdout + said.stderr
