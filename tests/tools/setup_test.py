"""tools/setup.sh against mocks of apt, dpkg, systemd, CMake and Ninja."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]

# Installing etcd-server starts etcd.service unless the policy denies that, as in Debian.
MOCKS = {
    "id": "echo 0",
    "dpkg": "echo amd64",
    "dpkg-query": """
        if [ "$1" = -W ]; then sed 's/^/installed /' "$DPKG_ROOT/installed"; exit; fi
        case " $* " in *" etcd-server "*) echo /lib/systemd/system/etcd.service ;; esac""",
    "apt-get": """
        [ "$1" = install ] || exit 0
        printf '%s\\n' "$@" >> "$DPKG_ROOT/installed"
        case " $* " in *" etcd-server "*)
          if "$DPKG_ROOT/usr/sbin/policy-rc.d" etcd start || [ $? != 101 ]; then
            echo etcd.service >> "$DPKG_ROOT/active"
          fi ;;
        esac
        exit "${APT_STATUS:-0}" """,
    "systemctl": """
        case $1 in
          list-unit-files) cat "$DPKG_ROOT/units" ;;
          is-active) grep -q "^$3" "$DPKG_ROOT/active" ;;
          *) echo "$*" >> "$DPKG_ROOT/changes" ;;
        esac""",
    "cmake": 'echo "$*" > "$DPKG_ROOT/configured"',
    "ninja": 'echo "$*" > "$DPKG_ROOT/built"',
}


def write_script(path, body):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"#!/bin/sh\n{body}\n")
    path.chmod(0o755)


class SetupTest(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(ROOT / "tools", self.root / "tools")
        for name, body in MOCKS.items():
            write_script(self.root / "bin" / name, body)
        for name in ("installed", "units", "active", "changes"):
            (self.root / name).touch()
        self.policy = self.root / "usr/sbin/policy-rc.d"
        self.policy.parent.mkdir(parents=True)
        (self.root / "etc").mkdir()
        self.set_system("debian", "12")

    def set_system(self, name, version):
        (self.root / "etc/os-release").write_text(f'VERSION_ID="{version}"\nID={name}\n')

    def setup(self, *targets, **variables):
        environment = dict(os.environ, DPKG_ROOT=str(self.root), **variables,
                           PATH=f"{self.root}/bin:/usr/bin:/bin")
        return subprocess.run(["sh", self.root / "tools/setup.sh", *targets], env=environment,
                              check=False, stdout=subprocess.DEVNULL).returncode

    def read(self, name):
        return (self.root / name).read_text()

    def test_the_quick_start_installs_only_the_product(self):
        self.assertEqual(self.setup("skiff"), 0)
        installed = set(self.read("installed").split())
        self.assertIn("librocksdb-dev", installed)
        self.assertFalse(installed & set(self.read("tools/packages/tests.txt").split()))
        self.assertIn("-DSKIFF_TESTS=OFF", self.read("configured"))
        self.assertEqual(self.read("built"), "-C build skiff\n")

    def test_debian_13_gets_the_same_packages(self):
        self.set_system("debian", "13")
        self.assertEqual(self.setup("skiff"), 0)
        self.assertIn("librocksdb-dev", self.read("installed").split())

    def test_another_system_gets_no_package(self):
        self.set_system("ubuntu", "22.04")
        self.assertEqual(self.setup("skiff"), 0)
        self.assertEqual(self.read("installed"), "")
        self.assertIn("-DSKIFF_TESTS=OFF", self.read("configured"))
        self.assertEqual(self.read("built"), "-C build skiff\n")

    def test_cmake_names_every_missing_library_at_once(self):
        (self.root / "CMakeLists.txt").write_text(
            "cmake_minimum_required(VERSION 3.25)\nproject(x C CXX)\n"
            f"include({ROOT}/cmake/SkiffDependencies.cmake)\n")
        done = subprocess.run(
            ["cmake", "-GNinja", "-DCMAKE_DISABLE_FIND_PACKAGE_absl=ON", "."], cwd=self.root,
            env=dict(os.environ, PKG_CONFIG_LIBDIR=str(self.root)), capture_output=True,
            text=True, check=False)
        self.assertNotEqual(done.returncode, 0)
        self.assertRegex(done.stderr, r"(?s)absl .*libabsl-dev.*rocksdb .*librocksdb-dev.*yaml-0.1")

    def test_other_targets_get_the_test_tools_once(self):
        self.assertEqual(self.setup("skiff-bench"), 0)
        installed = self.read("installed")
        self.assertLessEqual({"catch2", "etcd-server", "user-mode-linux"}, set(installed.split()))
        self.assertEqual(self.setup("skiff"), 0)
        self.assertEqual(self.read("installed"), installed)
        self.assertIn("-DSKIFF_TESTS=ON", self.read("configured"))

    def test_a_new_service_is_neither_started_nor_enabled(self):
        self.assertEqual(self.setup(), 0)
        self.assertEqual(self.read("active"), "")
        self.assertEqual(self.read("changes"), "disable --quiet etcd.service\n")
        self.assertFalse(self.policy.exists())

    def test_a_running_service_is_left_alone(self):
        (self.root / "units").write_text("etcd.service enabled enabled\n")
        (self.root / "active").write_text("etcd.service\n")
        for _ in ("the unit is the machine's own", "its package is installed too"):
            self.assertEqual(self.setup(), 0)
            self.assertEqual(self.read("changes"), "")

    def test_an_existing_policy_is_kept(self):
        write_script(self.policy, "exit 0")
        self.assertEqual(self.setup(), 0)
        self.assertEqual(self.policy.read_text(), "#!/bin/sh\nexit 0\n")
        self.assertIn("stop etcd.service\n", self.read("changes"))

    def test_a_failed_installation_fails_and_leaves_no_policy(self):
        self.assertNotEqual(self.setup(APT_STATUS="100"), 0)
        self.assertFalse(self.policy.exists())
        self.assertFalse((self.root / "built").exists())


if __name__ == "__main__":
    unittest.main()
