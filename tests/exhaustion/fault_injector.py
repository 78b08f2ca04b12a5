"""Fails the system calls of a Skiff process and of its shims, through a seccomp listener.

As a program, this file installs the filter and executes its arguments. An Injector then takes the
listener from that process. The programs of pods inherit the filter, and their calls always succeed.
"""

import collections
import contextlib
import ctypes
import errno
import fcntl
import os
import re
import select
import socket
import struct
import sys
import threading
import time

LISTENER_FD = 200
LIBC = ctypes.CDLL(None, use_errno=True)
SYS_SECCOMP, SYS_PIDFD_GETFD, AUDIT_ARCH_X86_64 = 317, 438, 0xC000003E
NOTIF_RECV, NOTIF_SEND, NOTIF_CONTINUE = 0xC0502100, 0xC0182101, 1
SPACE, MEMORY, FILES, PIDS = errno.ENOSPC, errno.ENOMEM, errno.EMFILE, errno.EAGAIN

# By x86-64 number: the name, the argument that is a path, the argument that is a descriptor, and
# the error. The calls that are left out either cannot fail for lack of a resource, or belong to
# libuv, which aborts when epoll_ctl fails.
CALLS = {
    0: ("read", None, 0, errno.EIO), 1: ("write", None, 0, SPACE),
    17: ("pread", None, 0, errno.EIO), 18: ("pwrite", None, 0, SPACE),
    21: ("access", 0, None, MEMORY), 41: ("socket", None, None, FILES),
    42: ("connect", None, 0, MEMORY), 44: ("sendto", None, 0, errno.ENOBUFS),
    45: ("recvfrom", None, 0, errno.ENOBUFS), 46: ("sendmsg", None, 0, errno.ENOBUFS),
    49: ("bind", None, 0, MEMORY), 53: ("socketpair", None, None, FILES),
    56: ("clone", None, None, PIDS), 58: ("vfork", None, None, PIDS),
    82: ("rename", 1, None, SPACE), 83: ("mkdir", 0, None, SPACE),
    84: ("rmdir", 0, None, errno.EIO), 86: ("link", 1, None, SPACE),
    87: ("unlink", 0, None, errno.EIO), 88: ("symlink", 1, None, SPACE),
    89: ("readlink", 0, None, MEMORY), 90: ("chmod", 0, None, errno.EIO),
    155: ("pivot_root", None, None, MEMORY), 165: ("mount", 1, None, MEMORY),
    166: ("umount", 0, None, MEMORY), 217: ("getdents", None, 0, errno.EIO),
    254: ("inotify_add_watch", 1, None, SPACE), 257: ("open", 1, None, FILES),
    258: ("mkdirat", 1, None, SPACE), 259: ("mknodat", 1, None, SPACE),
    262: ("stat", 1, None, MEMORY), 263: ("unlinkat", 1, None, errno.EIO),
    266: ("symlinkat", 2, None, SPACE), 272: ("unshare", None, None, MEMORY),
    288: ("accept", None, 0, FILES), 290: ("eventfd", None, None, FILES),
    291: ("epoll_create", None, None, FILES), 293: ("pipe", None, None, FILES),
    294: ("inotify_init", None, None, FILES), 319: ("memfd_create", None, None, FILES),
    332: ("statx", 1, None, MEMORY), 424: ("pidfd_send_signal", None, None, MEMORY),
    428: ("open_tree", 1, None, FILES), 429: ("move_mount", 3, None, MEMORY),
    430: ("fsopen", None, None, FILES), 432: ("fsmount", None, None, FILES),
    434: ("pidfd_open", None, None, FILES), 435: ("clone3", None, None, PIDS),
    437: ("openat2", 1, None, FILES),
}

# `target` has no numbers or IDs, so that the calls for different pods compare equal.
Call = collections.namedtuple("Call", "caller name target error")
VARYING = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|[0-9a-f]{8,}|\d+"
                     r"|(?<=kube-api-access-)\w+|(?<=skiff-test-)\w+")


def install_filter():
    load, equal, result = 0x20, 0x15, 0x06
    allow, notify = 0x7FFF0000, 0x7FC00000
    code = [(load, 0, 0, 4), (equal, 0, len(CALLS) + 1, AUDIT_ARCH_X86_64), (load, 0, 0, 0)]
    code += [(equal, len(CALLS) - index, 0, number) for index, number in enumerate(CALLS)]
    code += [(result, 0, 0, allow), (result, 0, 0, notify)]
    program = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *one) for one in code))
    listener = LIBC.syscall(SYS_SECCOMP, 1, 8, struct.pack("HP", len(code),
                                                           ctypes.addressof(program)))
    assert listener >= 0, os.strerror(ctypes.get_errno())
    os.dup2(listener, LISTENER_FD)


def read_memory(pid, address, size):
    memory = os.open(f"/proc/{pid}/mem", os.O_RDONLY)
    try:
        return os.pread(memory, size, address)
    finally:
        os.close(memory)


def describe_descriptor(pid, name, arguments):
    """Returns a file's path or a socket's protocol, or None for a call that is never failed."""
    link = f"/proc/{pid}/fd/{arguments[0]}"
    target = os.readlink(link)
    if not target.startswith("socket:"):
        return target if target.startswith("/") and not target.endswith(".log") else None
    protocol = os.getxattr(link, "system.sockprotoname").rstrip(b"\0").decode()
    if protocol == "NETLINK" and name == "sendto":
        kind, = struct.unpack_from("H", read_memory(pid, arguments[1], 8), 4)
        return f"NETLINK {chr(ord('g') + kind % 20)}{chr(ord('g') + kind // 20 % 20)}"
    is_order = protocol.startswith("UNIX") and name in ("connect", "sendmsg", "bind", "accept")
    return protocol if protocol == "NETLINK" or is_order else None


def describe(pid, number, arguments):
    """Returns the Call, or None if it is not one of Skiff or a shim."""
    with open(f"/proc/{pid}/comm", encoding="utf-8") as file:
        program = file.read().strip()
    if not program.startswith("skiff"):
        return None
    name, path_at, descriptor_at, error = CALLS[number]
    target = ""
    if path_at is not None and arguments[path_at] != 0:
        target = read_memory(pid, arguments[path_at], 512).partition(b"\0")[0].decode()
    if descriptor_at is not None:
        target = describe_descriptor(pid, name, arguments)
    if name == "socket":
        target = socket.AddressFamily(arguments[0]).name
    if name == "open" and arguments[2] & os.O_CREAT:
        name, error = "create", SPACE
    if target is None:
        return None
    return Call("shim" if program == "skiff-head" else "skiff", name, VARYING.sub("N", target),
                error)


class Injector:
    """Calls `policy` with each Call, on its own thread, and fails those for which it is true."""

    def __init__(self, pid, policy=None):
        self.policy, self.failed, self.running = policy, [], True
        process = os.pidfd_open(pid)
        while (listener := LIBC.syscall(SYS_PIDFD_GETFD, process, LISTENER_FD, 0)) < 0:
            assert ctypes.get_errno() == errno.EBADF, os.strerror(ctypes.get_errno())
            time.sleep(0.01)
        os.close(process)
        self.listener = listener
        self.thread = threading.Thread(target=self._serve, daemon=True)
        self.thread.start()

    def close(self):
        """Call it after the processes have ended: their calls fail from now on."""
        self.running = False
        self.thread.join()
        os.close(self.listener)

    def _serve(self):
        waiting = select.poll()
        waiting.register(self.listener, select.POLLIN)
        while self.running:
            events = waiting.poll(200)
            if events and not events[0][1] & select.POLLIN:
                return  # The last process with the filter has ended.
            with contextlib.suppress(FileNotFoundError, InterruptedError):  # It was killed.
                if events:
                    self._answer()

    def _answer(self):
        request = bytearray(80)
        fcntl.ioctl(self.listener, NOTIF_RECV, request)
        key, pid, _, number, _, _, *arguments = struct.unpack("QIIiIQ6Q", request)
        policy, call = self.policy, None
        with contextlib.suppress(OSError, ValueError):
            call = policy and describe(pid, number, arguments)
        error = call.error if call and policy(call) else 0
        if error:
            self.failed.append(call)
        fcntl.ioctl(self.listener, NOTIF_SEND,
                    struct.pack("QqiI", key, 0, -error, 0 if error else NOTIF_CONTINUE))


if __name__ == "__main__":
    install_filter()
    os.execv(sys.argv[1], sys.argv[1:])
