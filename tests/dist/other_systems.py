"""The packages of build/dist on Debian 11 and 13, and with glibc 2.28. Run roots.py first.

    SKIFF_BUILD_DIR=BUILD PYTHONPATH=tools/dist python3 tests/dist/other_systems.py [-v] [TEST...]
"""
import platform
import sys
import unittest

import old_glibc
import roots
from packages import DIST, RUNS_A_JOB, PackageTest, package
from roots import run

# An embedded cluster needs none of the wheel's dependencies.
RUNS_THE_WHEEL = """
python3 -m venv /venv
/venv/bin/pip install --quiet --no-index --no-deps /skiff_k8s-*.whl
/venv/bin/python -c '
import skiff
with skiff.Cluster() as cluster:
    cluster.load_image("/image.tar")
    print("output:", cluster.run("busybox:v1", ["uname", "-s"]).result(120).stdout.decode())'
PATH=/venv/bin:$PATH
"""


def audit(wheel):
    """Returns what auditwheel says about a wheel, as one line."""
    return " ".join(run(sys.executable, "-m", "auditwheel", "show", wheel,
                        PYTHONPATH=str(roots.AUDITWHEEL)).split())


class OtherDebianTest(PackageTest):
    def check(self, release):
        self.make_root(release, package("*.whl"), package("*.deb"))
        printed = self.inside(RUNS_THE_WHEEL + RUNS_A_JOB)
        self.assertIn("output: Linux", printed)
        self.assertIn("log: hello", printed)
        self.assertIn("log: hello", self.inside(f"dpkg --install /skiff_*.deb; {RUNS_A_JOB}"))

    def test_debian_11(self):
        self.check("bullseye")

    def test_debian_13(self):
        self.check("trixie")


class OldestGlibcTest(PackageTest):
    def test_auditwheel_confirms_the_tag(self):
        tag = f"manylinux_2_28_{platform.machine()}"
        self.assertIn(tag, package("*.whl").name)
        self.assertIn(f'following platform tag: "{tag}"', audit(package("*.whl")))

    def test_the_program_runs_a_job(self):
        """Debian 11 supplies the shell and the unwinder."""
        glibc = old_glibc.sysroot(platform.machine()) / "lib64"
        self.make_root("bullseye", DIST / "skiff")
        run("cp", "-rL", glibc, self.root / "glibc")
        run("patchelf", "--set-interpreter", f"/glibc/{next(glibc.glob('ld-linux*')).name}",
            "--force-rpath", "--set-rpath", "/glibc", self.root / "skiff")
        printed = self.inside("mv /skiff /usr/bin; start skiff dev; run_job; "
                              "grep /libc[-.] /proc/$server/maps; stop")
        self.assertIn("log: hello", printed)
        self.assertIn("/glibc/libc", printed)


if __name__ == "__main__":
    unittest.main()
