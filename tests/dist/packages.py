"""Each package of build/dist runs a Job in a minimal Debian 12 root. Run roots.py first.

    SKIFF_BUILD_DIR=BUILD PYTHONPATH=tools/dist python3 tests/dist/packages.py [-v] [TEST...]
"""
import os
import pathlib
import re
import shutil
import sys
import tempfile
import unittest

import roots
from roots import ROOT, run

BUILD = pathlib.Path(os.environ["SKIFF_BUILD_DIR"]).resolve()
DIST = BUILD / "dist"
JOB = """{apiVersion: batch/v1, kind: Job, metadata: {name: hello}, spec: {template: {spec: {
  restartPolicy: Never, containers: [{name: main, image: "busybox:v1", command: [echo, hello]}]}}}}
"""
FUNCTIONS = """
start() {  # Starts a cluster with the given command, and waits until it is ready.
  rm -f /ready && mkfifo /ready && exec 3<> /ready
  "$@" > /ready & server=$!
  trap 'kill $server; wait' EXIT
  read -r -t 120 line <&3 && [[ $line == ready* ]]
}
stop() { trap - EXIT; kill $server; wait $server; }
run_job() {
  skiff image load /image.tar
  skiff apply -f /job.yaml
  skiff wait job/hello --for=condition=Complete --timeout=120s
  echo "log: $(skiff logs job/hello)"
}
"""
RUNS_A_JOB = "start skiff dev; run_job; stop"
# systemd signals only the main process of these units, as this script does.
RESTARTS_THE_UNIT = """
. /etc/default/skiff-server
unit=$(eval "echo $(sed -n 's/^ExecStart=//p' /usr/lib/systemd/system/skiff-server.service)")
start $unit
run_job
skiff run sleeper --image busybox:v1 -- sh -c 'trap exit TERM; sleep 987 & wait'
skiff wait pod/sleeper --for=condition=Ready --timeout=120s
sleeper() { grep -lsxz '98[7]' /proc/[0-9]*/cmdline || true; }  # Does not match grep itself.
until [ -n "$(sleeper)" ]; do sleep 0.1; done
before=$(sleeper)
cp "${before%cmdline}cgroup" /cgroup
stop
start $unit
skiff wait pod/sleeper --for=condition=Ready --timeout=120s
echo "processes: $before, then $(sleeper)."
skiff delete pod/sleeper job/hello --now --cascade foreground --wait
stop
"""
BACKEND = """
python3 -m venv ~/venv
~/venv/bin/pip install --quiet --no-index --find-links /wheels /skiff_k8s-*.whl fastapi uvicorn
cd /copy/tests/examples
export PYTHONPATH=/copy/tests
SKIFF_INSTALLED=1 SKIFF_BINARY=~/venv/bin/skiff ~/venv/bin/python -B -m unittest -v tasks_test
"""


def package(pattern, folder=DIST):
    current = (folder / "SHA256SUMS").read_text()
    (file,) = (path for path in folder.glob(pattern) if path.name in current)
    return file


class PackageTest(unittest.TestCase):
    def setUp(self):
        self.scratch = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.root = self.scratch / "root"

    def make_root(self, kind, *files):
        run("cp", "-a", roots.cached(kind, BUILD), self.root)
        run("cp", "-r", *files, self.root)
        run("sh", ROOT / "examples/make-image.sh", "busybox:v1", self.root / "image.tar")
        (self.root / "job.yaml").write_text(JOB)

    def inside(self, script):
        done = roots.inside(self.root, FUNCTIONS + script)
        self.assertEqual(done.returncode, 0, done.stdout)
        return done.stdout


class ProgramTest(PackageTest):
    def test_the_one_file_program(self):
        self.make_root("minimal", DIST / "skiff")
        printed = self.inside(f"mv /skiff /usr/bin; ldd /usr/bin/skiff; {RUNS_A_JOB}")
        self.assertIn("log: hello", printed)
        self.assertLessEqual(set(re.findall(r"(\S+)\.so\S* =>", printed)),
                             {"libc", "libm", "libgcc_s", "libpthread", "libdl", "librt"})

    def test_the_size(self):
        if "CMAKE_BUILD_TYPE:STRING=Release" not in (BUILD / "CMakeCache.txt").read_text():
            self.skipTest("the limit is for a release build")
        self.assertLess((DIST / "skiff").stat().st_size, 60e6)
        self.assertLess(package("*.whl").stat().st_size, 40e6)

    def test_the_tarball(self):
        self.make_root("minimal", package("*.tar.gz"))
        self.assertIn("log: hello", self.inside(
            f"tar -C /usr/local --strip-components=1 -xf /skiff-*.tar.gz; {RUNS_A_JOB}"))
        notices = (self.root / "usr/local/share/doc/skiff/THIRD_PARTY_LICENSES.txt").read_text()
        for source in ("curl", "glibc", "libnl3", "libseccomp", "openssl", "rocksdb", "simdjson"):
            self.assertIn(f": {source}=", notices)

    def test_the_relink_kit_has_the_lgpl_sources(self):
        listed = run("tar", "-tf", package("*-relink.tar.zst"))
        for source in ("glibc", "libnl3", "libseccomp", "libxcrypt"):
            with self.subTest(source):
                if f"sources/{source}.MISSING" in listed:
                    self.skipTest(f"the mirror lacks the source of {source}: DO NOT DISTRIBUTE")
                if binary := re.search(rf".*/sources/{source}/{source}-source_.*\.deb", listed):
                    run("tar", "-C", self.scratch, "-xf", package("*-relink.tar.zst"), binary[0])
                    deb = self.scratch / binary[0]
                    self.assertRegex(run("dpkg-deb", "--contents", deb),
                                     rf"(?s)/debian/patches/series.*/{source}-[\d.]+\.tar\.")
                    self.assertIn(f"{source}={run('dpkg-deb', '--field', deb, 'Version').strip()}",
                                  (DIST / "THIRD_PARTY_LICENSES.txt").read_text())
                else:
                    self.assertRegex(listed, rf"sources/{source}/.*\.orig\.tar\.")

    def test_the_relink_kit_takes_a_modified_library(self):
        run("sha256sum", "--check", "SHA256SUMS", cwd=DIST)
        run("tar", "-C", self.scratch, "--strip-components=1", "-xf", package("*-relink.tar.zst"))
        library = self.scratch / "lib/libnl-3.a"
        library.write_bytes(library.read_bytes().replace(b"Unspecific failure",
                                                         b"Modified for tests"))
        run("sh", self.scratch / "link.sh")
        for name in ("skiff", "libskiff.so"):
            self.assertIn(b"Modified for tests", (self.scratch / name).read_bytes())
        self.assertEqual(run(self.scratch / "skiff", "version"), run(DIST / "skiff", "version"))


class DebTest(PackageTest):
    def setUp(self):
        super().setUp()
        self.make_root("deb", package("*.deb"))
        self.inside("dpkg --install /skiff_*.deb")

    def remove_cgroups(self):
        """A server leaves its node's cgroups for its next start."""
        if (self.root / "cgroup").exists():
            node = re.search(r"skiff/[^/\n]+", (self.root / "cgroup").read_text())[0]
            base = pathlib.Path("/sys/fs/cgroup")
            for group in {path.resolve() for path in (*base.glob(node), *base.glob(f"*/{node}"))}:
                run("find", group, "-depth", "-type", "d", "-delete")

    def test_the_server_unit_runs_a_job_and_keeps_pods_over_a_restart(self):
        self.addCleanup(self.remove_cgroups)
        printed = self.inside(RESTARTS_THE_UNIT)
        self.assertIn("log: hello", printed)
        self.assertRegex(printed, r"processes: (/proc/\d+/cmdline), then \1\.")
        for unit in ("server", "node"):
            text = (self.root / f"usr/lib/systemd/system/skiff-{unit}.service").read_text()
            self.assertIn("\nKillMode=process\n", text)

    @unittest.skipUnless(shutil.which("systemd-analyze"), "systemd is not installed")
    def test_systemd_accepts_the_units(self):
        (self.root / "usr/lib/systemd/system/sysinit.target").write_text("[Unit]\n")
        self.assertEqual(run("sh", "-c", 'systemd-analyze verify --man=no --root="$0" "$@" 2>&1',
                             self.root, "skiff-server.service", "skiff-node.service"), "")

    def test_the_readme_c_program_runs(self):
        source = re.search(r"```c root\n(.*?)```", (ROOT / "README.md").read_text(), re.DOTALL)[1]
        (self.scratch / "job.c").write_text(source)
        flags = run("pkg-config", "--cflags", "--libs", "skiff",
                    PKG_CONFIG_LIBDIR=str(next(self.root.glob("usr/lib/**/skiff.pc")).parent))
        run("cc", self.scratch / "job.c", "-o", self.root / "job", *flags.split())
        self.assertIn('"succeeded":true', self.inside("/job"))

    def test_documents_and_removal(self):
        page = run("man", "--local-file", self.root / "usr/share/man/man1/skiff.1.gz")
        self.assertIn("skiff envtest Fill a KUBEBUILDER_ASSETS", " ".join(page.split()))
        self.inside("""
            . /usr/share/bash-completion/completions/skiff && complete -p skiff
            test -s /usr/share/zsh/vendor-completions/_skiff
            test -s /usr/include/skiff/cluster.h
            mkdir /var/lib/skiff && dpkg --purge skiff
            test -d /var/lib/skiff -a ! -e /usr/bin/skiff -a ! -e /etc/default/skiff-server""")


class WheelTest(PackageTest):
    def run_backend(self, prefix):
        self.make_root("python", package("*.whl"), roots.WHEELS)
        shutil.copytree(ROOT / "examples/tasks", self.root / "copy/examples/tasks")
        (self.root / "copy/tests/examples").mkdir(parents=True)
        shutil.copy(ROOT / "tests/examples/tasks_test.py", self.root / "copy/tests/examples")
        shutil.copytree(ROOT / "tests/support", self.root / "copy/tests/support")
        (self.root / "backend.sh").write_text(BACKEND)
        printed = self.inside(f"""
            chmod -R a+rX /copy /wheels /backend.sh /*.whl
            echo user:x:1000:1000::/home/user:/bin/sh >> /etc/passwd
            install -d -o 1000 -g 1000 /home/user
            {prefix} bash -eu /backend.sh""")
        self.assertRegex(printed, r"Ran ([2-9]) tests.*\s+OK\n")

    def test_the_example_back_end_as_root(self):
        self.run_backend("")

    def test_the_example_back_end_as_an_ordinary_user(self):
        self.run_backend("HOME=/home/user setpriv --reuid=1000 --regid=1000 --clear-groups")


class PipTest(PackageTest):
    """pip builds from the last commit. The existing build stands in for the compilation."""

    def install(self, source, **variables):
        venv = self.scratch / "venv"
        run(sys.executable, "-m", "venv", venv)
        run(venv / "bin/pip", "install", "--no-index", "--find-links", roots.WHEELS, source,
            cwd=self.root, **variables)
        self.assertEqual(run(venv / "bin/skiff", "version"), run(BUILD / "skiff", "version"))
        run(venv / "bin/python", "-I", "-c", "import skiff\n"
            "with skiff.Cluster(runtime='fake') as c: assert c.run('x').wait(60).succeeded")

    def setUp(self):
        super().setUp()
        run("git", "clone", "--quiet", ROOT, self.root)

    def test_from_git(self):
        self.install(f"git+file://{self.root}", SKIFF_BUILD_DIR=str(BUILD))

    def test_from_the_directory(self):
        cmake = self.scratch / "cmake"
        cmake.write_text(f'#!/bin/sh\n[ "$1" != --build ] || ln -s "{BUILD}" "$2"\n')
        cmake.chmod(0o755)
        self.install(".", PATH=f"{self.scratch}:{os.environ['PATH']}", SKIFF_BUILD_DIR="")
        self.assertTrue((self.root / "build-pip").is_symlink())


if __name__ == "__main__":
    unittest.main()
