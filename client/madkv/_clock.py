"""Deadlines, and waiting for descriptors."""

import math
import select
import time
from collections.abc import Iterable
from typing import SupportsFloat

from ._arguments import wrong_type

PATIENCE_MS = 100  # Python sees Ctrl-C, and that a client was closed, between two waits of that length


def now() -> float:
    """Seconds on a clock that goes on while the machine sleeps, as TTLs do."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)


def end_after(timeout: float | None) -> float:
    """By `now`. None: never."""
    if timeout is not None and not isinstance(timeout, SupportsFloat):
        raise wrong_type(timeout, "seconds or None as timeout")
    return math.inf if timeout is None else now() + float(timeout)


def wait_for(descriptors: Iterable[int], time_ms: float | None) -> list[int]:
    """Returns those that are readable, as soon as one is, or after that time. None: for ever."""
    if not hasattr(select, "poll"):  # eventlet removes it
        return select.select(list(descriptors), [], [], time_ms and time_ms / 1000)[0]
    ready = select.poll()
    for descriptor in descriptors:
        ready.register(descriptor, select.POLLIN)
    return [descriptor for descriptor, _ in ready.poll(time_ms)]
