"""Ports for servers that cannot be told to choose one."""

import contextlib
import random
import socket

_CANDIDATES = iter(random.sample(range(12000, 30000), 18000))
_reservations = []


def free_port():
    """Returns a port that is unused for TCP and UDP, and reserves it until this process ends.

    The port is below the ephemeral range, so the kernel gives it to no other socket. An abstract
    Unix socket named after the port keeps other tests in this network namespace from choosing it.
    """
    for port in _CANDIDATES:
        with contextlib.suppress(OSError), contextlib.ExitStack() as undo:
            reservation = undo.enter_context(socket.socket(socket.AF_UNIX))
            reservation.bind(f"\0skiff-test-port-{port}")
            for kind in socket.SOCK_STREAM, socket.SOCK_DGRAM:
                with socket.socket(socket.AF_INET, kind) as probe:
                    probe.bind(("", port))
            _reservations.append(reservation.detach())
            return port
    raise AssertionError("no port is free")
