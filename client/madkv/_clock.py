"""Deadlines, and waiting for a descriptor."""

import math
import select
import time
from typing import SupportsFloat

from ._arguments import wrong_type

PATIENCE_MS = 100  # Python sees Ctrl-C, and that a client was closed, between two waits of that length


def now() -> float:
    """Seconds on a clock that goes on while the machine sleeps, as TTLs do."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)


def end_after(timeout: float | None) -> float:
    """By now. None: never."""
    if timeout is not None and not isinstance(timeout, SupportsFloat):
        raise wrong_type(timeout, "seconds or None as timeout")
    return math.inf if timeout is None else now() + float(timeout)


def wait_for(descriptor: int, time_ms: float) -> None:
    """Until it is readable, at most for so long. -1: there is none."""
    ready = select.poll()
    if descriptor >= 0:
        ready.register(descriptor, select.POLLIN)
    ready.poll(time_ms)
