"""Gives processes a fixed small share of a processor or of the memory, by cgroups of version 1 or 2. It needs root."""

import contextlib
import glob
import os
import re
from collections.abc import Iterable, Iterator

from lab.cluster import ClusterError, program_path
from lab.processes import execute, read, write

ROOT = "/sys/fs/cgroup"
QUOTA_US = 1000  # in each period; the least that the kernel allows


def limited(pids: Iterable[int], share: float) -> contextlib.AbstractContextManager[None]:
    """Within the block each process gets at most that share of one processor."""
    period_us = round(QUOTA_US / share)
    top, limits = ROOT, {"cpu.max": f"{QUOTA_US} {period_us}"}
    if not os.path.exists(f"{ROOT}/cgroup.controllers"):
        top, limits = f"{ROOT}/cpu", {"cpu.cfs_period_us": str(period_us), "cpu.cfs_quota_us": str(QUOTA_US)}
    return in_groups(pids, top, limits)


def memory_flags(build: str | None, limit_bytes: int) -> list[str]:
    """A server that joins its cgroup after its start must be told the limit, or it reads all its data ahead."""
    usage = execute([program_path("madkv-server", build), "--help"]).succeeded()
    return ["--memory_mb", str(limit_bytes >> 20)] if "--memory_mb" in usage else []


def leave_page_cache(directory: str) -> None:
    """The next reads of the files in that directory come from the disk."""
    for path in filter(os.path.isfile, glob.glob(f"{directory}/**", recursive=True)):
        with open(path, "rb") as file:
            os.fsync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def with_memory(pid: int, limit_bytes: int) -> contextlib.AbstractContextManager[None]:
    """Within the block the process gets at most so much more memory, page cache included."""
    if own := re.search(r"^\d+:memory:(.*)", read(f"/proc/{pid}/cgroup"), re.M):
        return in_groups([pid], f"{ROOT}/memory{own[1]}", {"memory.limit_in_bytes": str(limit_bytes)})
    return in_groups([pid], ROOT, {"memory.max": str(limit_bytes)})


@contextlib.contextmanager
def in_groups(pids: Iterable[int], top: str, limits: dict[str, str]) -> Iterator[None]:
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
                                   f"expected root, and the controller {min(limits).split('.')[0]}") from None
        yield


def remove(group: str, top: str) -> None:
    """Only an empty group can be removed."""
    for pid in read(f"{group}/cgroup.procs").split():
        with contextlib.suppress(ProcessLookupError):
            write(f"{top}/cgroup.procs", pid)
    os.rmdir(group)
