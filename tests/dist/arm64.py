"""The packages of build/dist/aarch64 under QEMU: simulated pods in user mode, and containers on an
emulated machine. Run roots.py first.

    SKIFF_BUILD_DIR=BUILD PYTHONPATH=tools/dist python3 tests/dist/arm64.py [-v] [TEST...]
"""
import os
import re
import shutil
import subprocess
import unittest

import target
from host import CACHE, PrivateApt
from other_systems import audit
from packages import DIST, PackageTest, package
from roots import ROOT, run

PACKAGES = DIST / "aarch64"
TOOLS = ("busybox-static", "coreutils", "curl", "dash", "findutils", "grep", "libgcc-s1", "mawk",
         "procps", "sed", "tar")
# The tests of the C API whose pods are all simulated.
SIMULATED = ("harness", "objects", "watch", "scheduler", "extend", "queue")
LIBRARIES = "/usr/aarch64-linux-gnu"  # Those of the cross compiler.


def machine_root(scratch):
    """Returns a root with Debian's kernel and the programs that the quick start calls."""
    root = CACHE / "root-arm64"
    if not root.exists():
        apt = PrivateApt(scratch / "apt", "deb", "arm64")
        apt.run("install", "--yes", "--no-install-recommends", "--download-only", *TOOLS)
        kernel = re.search(r"Inst (linux-image-\d\S+)", apt.run(
            "install", "--simulate", "--no-install-recommends", "linux-image-cloud-arm64"))[1]
        apt.run("download", kernel, cwd=apt.archives)
        target.unpack(sorted(apt.archives.glob("*.deb")), scratch / "unpacked")
        shutil.move(scratch / "unpacked", root)
    return root


class FilesTest(unittest.TestCase):
    def test_auditwheel_confirms_the_tag(self):
        self.assertIn('following platform tag: "manylinux_2_28_aarch64"',
                      audit(package("*.whl", PACKAGES)))

    def test_the_program_loads_with_64_kib_pages(self):
        headers = run("readelf", "--program-headers", "--wide", PACKAGES / "skiff")
        self.assertEqual(set(re.findall(r"LOAD .* (0x\w+)$", headers, re.MULTILINE)), {"0x10000"})


class UserModeTest(PackageTest):
    def emulate(self, command, page_size):
        done = subprocess.run(
            ["sh", ROOT / "tests/isolated.sh", *command], cwd=self.scratch, timeout=1800,
            env=dict(os.environ, QEMU_LD_PREFIX=LIBRARIES, QEMU_PAGESIZE=str(page_size)),
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout[-4000:])
        return done.stdout

    def test_the_c_api(self):
        run("tar", "-C", self.scratch, "--strip-components=1", "-xf", package("*.tar.gz", PACKAGES))
        lib = self.scratch / "lib"
        for name in SIMULATED:
            with self.subTest(name):
                run("aarch64-linux-gnu-gcc", "-D_GNU_SOURCE", "-I", ROOT, "-o", name,
                    ROOT / f"tests/capi/{name}_test.c", ROOT / "tests/capi/check.c", f"-L{lib}",
                    f"-Wl,-rpath,{lib}", "-lskiff", cwd=self.scratch)
                self.emulate(["qemu-aarch64-static", f"./{name}"], 4096)

    def test_the_program_with_larger_pages(self):
        script = f"""
            export HOME=$PWD KUBECONFIG=$PWD/kubeconfig
            skiff="qemu-aarch64-static {PACKAGES}/skiff"
            $skiff dev --runtime fake --data-dir data --kubeconfig kubeconfig > ready &
            trap 'kill $!; wait' EXIT
            until grep -q ^ready ready; do kill -0 $!; sleep 0.2; done
            $skiff apply -f {ROOT}/examples/web.yaml
            $skiff wait deployment/web --for=condition=Available --timeout=300s
            $skiff get nodes -o json"""
        for page_size in (16384, 65536):
            with self.subTest(page_size):
                self.assertRegex(self.emulate(["sh", "-ec", script], page_size),
                                 '"architecture": ?"arm64"')


class MachineTest(PackageTest):
    def make_initramfs(self):
        run("cp", "-a", machine_root(self.scratch), self.root)
        kernel = shutil.move(next(self.root.glob("boot/vmlinuz-*")), self.scratch / "kernel")
        run("busybox", "depmod", "-b", self.root, next(self.root.glob("lib/modules/*")).name)
        for folder in ("dev", "mnt", "proc", "root", "run", "sbin", "sys", "tmp", "usr/local/bin"):
            (self.root / folder).mkdir(parents=True, exist_ok=True)
        (self.root / "sbin/modprobe").symlink_to("/bin/busybox")
        (self.root / "usr/bin/awk").symlink_to("mawk")
        shutil.copy(PACKAGES / "skiff", self.root / "usr/local/bin")
        shutil.copytree(ROOT / "examples", self.root / "src/examples")
        shutil.copy(ROOT / "tests/dist/arm64_init.sh", self.root / "init")
        (self.root / "init").chmod(0o755)
        run("sh", "-c", "find . -path ./usr/share -prune -o -print | cpio -o -H newc > ../initrd",
            cwd=self.root)
        return kernel, self.scratch / "initrd"

    def test_the_quick_start_and_seccomp(self):
        kernel, initramfs = self.make_initramfs()
        printed = run("timeout", "1800", "qemu-system-aarch64", "-machine", "virt", "-cpu",
                      "cortex-a72", "-smp", "2", "-m", "2048", "-nic", "none", "-display", "none",
                      "-serial", "file:/dev/stdout", "-no-reboot", "-kernel", kernel,
                      "-initrd", initramfs, "-append", "console=ttyAMA0 quiet panic=-1")
        for line in ("machine: aarch64", "quickstart: exit status 0",
                     "RuntimeDefault: Seccomp: 2 .*denied", "Unconfined: Seccomp: 0 allowed"):
            self.assertIsNotNone(re.search(line, printed), f"{line!r} is not in:\n{printed}")


if __name__ == "__main__":
    unittest.main()
