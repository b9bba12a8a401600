"""Gives processes a fixed small share of a processor each, by cgroups of version 1 or 2. It needs root."""

import contextlib
import os
from collections.abc import Iterable, Iterator

from lab.cluster import ClusterError
from lab.processes import read, write

ROOT = "/sys/fs/cgroup"
QUOTA_US = 1000  # in each period; the least that the kernel allows


@contextlib.contextmanager
def limited(pids: Iterable[int], share: float) -> Iterator[None]:
    """Within the block each process gets at most that share of one processor."""
    period_us = round(QUOTA_US / share)
    top, limits = ROOT, {"cpu.max": f"{QUOTA_US} {period_us}"}
    if not os.path.exists(f"{ROOT}/cgroup.controllers"):
        top, limits = f"{ROOT}/cpu", {"cpu.cfs_period_us": str(period_us), "cpu.cfs_quota_us": str(QUOTA_US)}
    with contextlib.ExitStack() as stack:
        for pid in pids:
            group = f"{top}/madkv-{pid}"
            try:
                os.mkdir(group)
                stack.callback(remove, group, top)
                for name, text in {**limits, "cgroup.procs": str(pid)}.items():
                    write(f"{group}/{name}", text)
            except OSError as error:
                raise ClusterError(f"cannot limit a server by the cgroup {group}: {error.strerror}; "
                                   "expected root, and the controller cpu") from None
        yield


def remove(group: str, top: str) -> None:
    """Only an empty group can be removed."""
    for pid in read(f"{group}/cgroup.procs").split():
        with contextlib.suppress(ProcessLookupError):
            write(f"{top}/cgroup.procs", pid)
    os.rmdir(group)
