"""The wheel works in a virtual environment outside the source tree, on its own libraries."""
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

import support

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(os.environ["SKIFF_BINARY"]).resolve().parent
ENVIRONMENT = {name: value for name, value in os.environ.items()
               if not name.startswith(("SKIFF_", "PYTHON", "LD_", "PIP_"))}
RUNS_A_JOB = """
import ssl, skiff
with skiff.Cluster(runtime="fake", listen="127.0.0.1:0") as cluster:
    assert cluster.run("x").wait(60).succeeded
print(skiff.__file__)
"""


def run(*command, cwd="/", **variables):
    return subprocess.run(command, cwd=cwd, env={**ENVIRONMENT, **variables}, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)


def output(*command, **options):
    done = run(*command, **options)
    assert done.returncode == 0, done.stdout
    return done.stdout.strip()


class WheelTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.wheel = output(sys.executable, "-B", ROOT / "tools/make_wheel.py", BUILD, "--output",
                           directory)
        # Debian's packages stand in for the dependencies, so that nothing is downloaded.
        output(sys.executable, "-m", "venv", "--without-pip", "--system-site-packages",
               directory / "venv")
        cls.python = directory / "venv/bin/python"
        output(cls.python, "-m", "pip", "install", "--no-index", "--no-deps", cls.wheel)
        cls.site = next(directory.glob("venv/lib/*/site-packages"))

    def test_the_package_and_the_command_run(self):
        self.assertRegex(self.wheel, r"/skiff_k8s-[\d.]+-py3-none-manylinux_\w+\.whl$")
        self.assertEqual(output(self.python, "-c", RUNS_A_JOB), f"{self.site}/skiff/__init__.py")
        self.assertEqual(output(self.python.with_name("skiff"), "version"),
                         output(BUILD / "skiff", "version"))

    def test_only_the_c_and_cxx_runtime_comes_from_the_host(self):
        listed = output("ldd", self.site / "skiff/libskiff.so", self.site / "skiff/bin/skiff")
        outside = {name for name, path in re.findall(r"(\S+)\.so\S* => (\S+)", listed)
                   if not path.startswith(str(self.site))}
        self.assertIn("libc", outside)
        self.assertLessEqual(outside, {"libc", "libm", "libpthread", "libresolv", "libgcc_s",
                                       "libstdc++"})

    def test_licences_are_included(self):
        licences = next(self.site.glob("skiff_k8s-*.dist-info/licenses"))
        libssl = "libssl3t64" if (licences / "libssl3t64.copyright").exists() else "libssl3"
        for name in ("LICENSE", f"{libssl}.copyright", "zlib1g.copyright", "libcli11-dev.copyright",
                     "common-licenses/Apache-2.0"):
            self.assertGreater((licences / name).stat().st_size, 500)
        self.assertIn(f"{libssl}: openssl=", (licences / "SOURCES.txt").read_text())

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_the_example_back_end_runs(self):
        output(self.python, "-B", ROOT / "tests/examples/tasks_test.py", SKIFF_INSTALLED="1",
               SKIFF_BINARY=str(self.python.with_name("skiff")), PYTHONPATH=str(ROOT / "tests"))


class MissingLibraryTest(unittest.TestCase):
    def test_the_import_error_names_the_remedies(self):
        with tempfile.TemporaryDirectory() as directory:
            shutil.copytree(ROOT / "bindings/python/skiff", f"{directory}/skiff")
            done = run(sys.executable, "-B", "-c", "import skiff", cwd=directory,
                       SKIFF_LIBRARY=f"{directory}/absent.so")
        self.assertRegex(done.stdout, r"(?s)ImportError: .*wheel.*SKIFF_LIBRARY.*absent\.so")

    def test_the_script_names_a_missing_build(self):
        with tempfile.TemporaryDirectory() as directory:
            done = run(sys.executable, "-B", ROOT / "tools/make_wheel.py", directory)
        self.assertRegex(done.stdout, "skiff is missing; run: sh tools/setup.sh")


if __name__ == "__main__":
    support.main()
