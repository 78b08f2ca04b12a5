"""Polling for a condition."""

import asyncio
import time

PATIENCE = 60  # Seconds, for what should happen soon.
INTERVAL = 0.03


def _settled(got, wanted, deadline, what):
    if got if wanted is True else got == wanted:
        return True
    assert time.monotonic() < deadline, f"timed out waiting for {what}: got {got!r}, " \
                                        f"want {wanted!r}"
    return False


def eventually(probe, wanted=True, patience=PATIENCE, what="a condition", interval=INTERVAL):
    """Waits until `probe()` equals `wanted`, or is true if none is given. Returns the value."""
    deadline = time.monotonic() + patience
    while not _settled(got := probe(), wanted, deadline, what):
        time.sleep(interval)
    return got


async def eventually_async(probe, wanted=True, patience=PATIENCE, what="a condition"):
    """Is `eventually` for a coroutine: other tasks run between the calls of `probe`."""
    deadline = time.monotonic() + patience
    while not _settled(got := probe(), wanted, deadline, what):
        await asyncio.sleep(INTERVAL)
    return got
