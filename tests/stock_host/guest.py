"""Boots the guest under QEMU, and calls its agent."""

import contextlib
import itertools
import json
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import time

import disks

GATEWAY_IP = "192.0.2.1"
GUEST_IP = "192.0.2.10"
BOOT_TIMEOUT_S = 600
OUTER_NAMESPACE = "SKIFF_STOCK_HOST_OUTER_NAMESPACE"
MASKED = ("getty.target", "timers.target", "systemd-udev-trigger.service", "ldconfig.service",
          "systemd-journal-catalog-update.service", "e2scrub_reap.service", "dev-hugepages.mount",
          "sys-kernel-debug.mount", "sys-kernel-tracing.mount", "sys-kernel-config.mount",
          "sys-fs-fuse-connections.mount", "systemd-random-seed.service", "systemd-pstore.service",
          "systemd-binfmt.service", "systemd-sysusers.service", "modprobe@.service")
# QEMU reuses translated code only at the same virtual address, so `norandmaps` makes programs
# start several times faster. The mitigations make each system call flush the emulated TLB.
KERNEL_OPTIONS = ("root=/dev/nvme0n1 rootwait rw console=ttyS0 quiet panic=-1 net.ifnames=0 "
                  "mitigations=off norandmaps nokaslr init_on_alloc=0 tsc=reliable no_timer_check "
                  + " ".join(f"systemd.mask={unit}" for unit in MASKED))


class Failure(Exception):
    """A check does not hold, or a call in the guest failed."""


class GuestLost(Exception):
    """The guest no longer responds."""


def expect(condition, message):
    if not condition:
        raise Failure(message)


def equal(actual, expected, subject):
    expect(actual == expected, f"{subject} is {actual!r}; expected {expected!r}")


def eventually(subject, probe, timeout_s=90):
    """Returns the first true result of `probe`. A Failure from it counts as false."""
    deadline = time.monotonic() + timeout_s
    for pause_s in itertools.chain([0.3, 0.5, 0.5], itertools.repeat(1)):
        try:
            if result := probe():
                return result
            last = ""
        except Failure as failure:
            last = f": {failure}"
        expect(time.monotonic() < deadline, f"timed out waiting for {subject}{last}")
        time.sleep(pause_s)


class Guest:
    """A running guest. Calls block, and must come from one thread."""

    def __init__(self, channel, console_log):
        self.console_log = console_log
        self._channel = channel
        self._lines = channel.makefile(encoding="utf-8")
        self._ids = itertools.count()
        self._receive("boot", BOOT_TIMEOUT_S)

    def _receive(self, call_id, timeout_s):
        self._channel.settimeout(timeout_s)
        try:
            for line in self._lines:
                reply = json.loads(line)
                if reply["id"] == call_id:
                    expect("error" not in reply, reply.get("error"))
                    return reply["result"]
                if reply["id"] == "boot":
                    raise GuestLost("the guest rebooted unexpectedly")
        except OSError as error:
            raise GuestLost(f"no reply from the guest's agent: {error}") from error
        raise GuestLost("QEMU exited")

    def _send(self, name, *arguments):
        call = {"id": next(self._ids), "name": name, "arguments": arguments}
        try:
            self._channel.sendall(json.dumps(call).encode() + b"\n")
        except OSError as error:
            raise GuestLost(f"cannot reach the guest's agent: {error}") from error
        return call["id"]

    def call(self, name, *arguments, timeout_s=300):
        """Returns the result of a function of agent.py."""
        return self._receive(self._send(name, *arguments), timeout_s)

    def attempt(self, script, timeout_s=180):
        """Runs a bash script as root, and returns its exit status and output."""
        status, output = self.call("shell", script, timeout_s, timeout_s=timeout_s + 120)
        return status, output.strip()

    def shell(self, script, timeout_s=180):
        """Returns the output of a bash script, which must succeed."""
        status, output = self.attempt(script, timeout_s)
        expect(status == 0, f"exit status {status} of: {script.strip()}\n{output}")
        return output

    def read(self, path):
        return self.call("read", path).strip()

    def install(self, deb):
        self.shell(f"dpkg --force-unsafe-io --force-confold --install /payload/{deb}", 600)

    def reboot(self):
        self._send("shell", "systemctl reboot", 60)
        self._receive("boot", BOOT_TIMEOUT_S)


def root_disk_for(files):
    return disks.root_disk({name for path in files.values() if path.suffix == ".deb"
                            for name in disks.roots.dependencies(path)})


def is_isolated():
    """Returns whether prepare_and_isolate() has moved this script to a new network namespace."""
    own = os.readlink("/proc/self/ns/net")
    return os.environ.get(OUTER_NAMESPACE, own) != own


def prepare_and_isolate(files):
    """Makes the root disk, which needs a Debian mirror. Then starts this script again in a network
    namespace with no route out, and returns only there."""
    root_disk_for(files)
    if not is_isolated():
        sys.stdout.flush()
        os.execvpe("sh", ["sh", disks.ROOT / "tests/isolated.sh", sys.executable, "-B", *sys.argv],
                   {**os.environ, OUTER_NAMESPACE: os.readlink("/proc/self/ns/net")})


@contextlib.contextmanager
def boot(files, console_log, *, cpus=1, memory_mib=1536, tap=None):
    """Yields a Guest with `files` (name -> path) in /payload. Its disk is discarded afterwards.

    The guest has no network device unless `tap` names one in this network namespace.
    """
    kernel, root = root_disk_for(files)
    with contextlib.ExitStack() as stack:
        scratch = stack.enter_context(tempfile.TemporaryDirectory(prefix="skiff-stock-host-"))
        payload = disks.payload_disk(pathlib.Path(scratch), files)
        ours, theirs = map(stack.enter_context, socket.socketpair())
        network = f"tap,ifname={tap},script=no,downscript=no,model=virtio-net-pci"
        qemu = stack.enter_context(subprocess.Popen([
            "setpriv", "--pdeathsig=KILL", "qemu-system-x86_64", "-accel", "tcg",
            "-cpu", "Westmere", "-smp", str(cpus), "-m", str(memory_mib), "-nodefaults",
            "-display", "none", "-serial", f"file:{console_log}",
            "-nic", network if tap else "none", "-kernel", kernel, "-append", KERNEL_OPTIONS,
            "-drive", f"id=root,if=none,format=raw,snapshot=on,file={root}",
            "-drive", f"id=payload,if=none,format=raw,snapshot=on,file={payload}",
            "-device", "nvme,serial=skiff", "-device", "nvme-ns,drive=root,nsid=1",
            "-device", "nvme-ns,drive=payload,nsid=2",
            "-chardev", f"socket,id=agent,fd={theirs.fileno()}", "-device", "virtio-serial-pci",
            "-device", "virtserialport,chardev=agent,nr=1",
        ], stdin=subprocess.DEVNULL, pass_fds=[theirs.fileno()]))
        stack.callback(qemu.kill)
        theirs.close()
        yield Guest(ours, console_log)
