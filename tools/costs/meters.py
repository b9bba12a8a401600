"""Reads the counts that need no callgrind: from the servers' STATUS, and from the kernel."""

import collections
import glob
from typing import Any

from counts import Count
from lab import cluster as local, measured, revisions
from lab.checks import poll
from lab.processes import number_of, read

LIMIT_S = 300.0  # only ends a run that hangs
SORTED_FILES_SINCE = (0, 6, 0)


def totals(cluster: local.Cluster) -> dict[Count, int]:
    """Returns the sums over all servers since their starts."""
    def find(status: Any) -> Any:
        nodes = [local.nodes_in(status).get(name) for name in cluster.servers]
        return all(node and local.is_complete(node) for node in nodes) and nodes
    total: collections.Counter[Count] = collections.Counter()
    for node in cluster.wait_for("told the figures", find, LIMIT_S):
        figures = node["figures"]
        total[Count.CALLS] += figures.get("api.requests", 0)  # STATUS leaves out some counters while they are 0
        total[Count.ENTRIES] += figures.get("proposer.commands", 0)
        total[Count.WRITTEN] += number_of(node["pid"], "io", "wchar")
        total[Count.MESSAGES] += sum(figures[name.replace("_bytes", "_messages")]
                                     for name in figures if measured.TO_REPLICAS.search(name))
    return dict(total)


def wait_converted(cluster: local.Cluster) -> None:
    """Waits until all servers keep their states in sorted files. A new one converts by a timer, and writes 12 kB."""
    def is_converted(status: Any) -> bool:
        nodes = local.nodes_in(status)
        return all("state.files" in nodes.get(name, {}).get("figures", {}) for name in cluster.servers)
    if revisions.version_of(cluster.build) >= SORTED_FILES_SINCE:
        cluster.wait_for("converted to sorted files", is_converted, LIMIT_S)


def wait_asleep(pids: list[int]) -> None:
    """Waits until no thread of these processes has run between two looks, or waits for a processor or a disk."""
    threads = [path for pid in pids for path in glob.glob(f"/proc/{pid}/task/*")]
    last: list[str] = []

    def is_asleep() -> bool:
        nonlocal last
        before, last = last, [read(f"{path}/schedstat") for path in threads]
        return before == last and all(read(f"{path}/stat").rpartition(")")[2][1] == "S" for path in threads)
    poll(is_asleep, LIMIT_S, "the servers do not come to rest", 0.01)
