"""Counts what a service did during a benchmark, as a line of its log. The report explains each run by that line."""

import os
import time

from lab import cluster as local
from lab.processes import read

Figures = dict[str, dict[str, int]]   # of each server

# Each count is the growth of these figures, summed over all servers.
SUMS = {
    "gets": ("op.get_us_count",),
    "lease_reads": ("api.lease_reads", "proposer.lease_reads"),
    "scans": ("op.scan_us_count",),
    "calls": ("api.requests",),
    "answer_bytes": ("api.to_clients.sent_bytes",),
    "writes": ("proposer.commands",),
    "queue_us": ("stage.queue_us_sum",),
    "rounds": ("stage.quorum_us_count",),
    "round_us": ("stage.quorum_us_sum",),
    "flushes": ("log.commit_us_count",),
    "flush_us": ("log.commit_us_sum",),
    "server_cpu_ms": ("process.cpu_ms",),
}
# How long each thread that serves calls has worked. The acceptor is left out: it mostly waits for the disk.
THREADS = ("api.round_us_sum", "proposer.round_us_sum", "applier.round_us_sum")


def read_figures(flag: str, addrs: str) -> Figures:
    """Returns no figures unless every server tells all its figures."""
    status = local.read_status(addrs, flag=flag)
    servers = {name: node for name, node in local.nodes_in(status).items() if name.startswith("s")} if status else {}
    if not all(node["up"] and local.is_complete(node) for node in servers.values()):
        return {}
    return {f"{name} {node['pid']}": node["figures"] for name, node in servers.items()}


def read_ticks() -> tuple[int, int]:
    """Returns the time of this machine's processors so far: while they had work, and in all."""
    ticks = [int(word) for word in read("/proc/stat").split()[1:9]]
    return sum(ticks) - ticks[3] - ticks[4], sum(ticks)


def children_cpu_s() -> float:
    """Returns the processor time of this process's children that have ended, with all of their children."""
    times = os.times()
    return times.children_user + times.children_system


class Counter:
    """Counts from its creation on. `flag` says whether `addrs` are managers or servers. `driver` is the child of
    this process that runs the clients; wait for it before you call `line`."""

    def __init__(self, flag: str, addrs: str, driver: int) -> None:
        self._service = flag, addrs
        self._ticks, self._began = read_ticks(), time.monotonic()
        driver_ticks = sum(map(int, read(f"/proc/{driver}/stat").rpartition(")")[2].split()[11:15]))
        self._figures = read_figures(flag, addrs)
        self._cpu_s = children_cpu_s() + driver_ticks / os.sysconf("SC_CLK_TCK")

    def line(self) -> str | None:
        """Returns None if a server was down, busy or restarted."""
        took_ms = (time.monotonic() - self._began) * 1000
        client_cpu_ms = (children_cpu_s() - self._cpu_s) * 1000
        busy, ticks = (late - early for early, late in zip(self._ticks, read_ticks()))
        before, after = self._figures, read_figures(*self._service)
        if not after or before.keys() != after.keys():
            return None

        def growths(names: tuple[str, ...]) -> list[int]:
            return [after[node].get(name, 0) - before[node].get(name, 0) for node in after for name in names]
        counts = {"ms": round(took_ms), **{name: sum(growths(names)) for name, names in SUMS.items()},
                  "client_cpu_ms": round(client_cpu_ms), "busiest_thread_us": max(growths(THREADS)),
                  "partitions": len({node.partition(".")[0] for node in after}),
                  "cores": os.cpu_count(), "busy_percent": round(100 * busy / max(ticks, 1))}
        if any(count and count < 0 for count in counts.values()):   # in a container, a new process has the same id
            return None
        return "Counted: " + ", ".join(f"{name} {count}" for name, count in counts.items())
