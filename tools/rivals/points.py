"""The workloads of tools/rivals/run that the stores' generators make, and those with a TTL."""

import functools
import tempfile
from collections.abc import Callable, Mapping
from typing import Any

from lab import rounds
from lab.processes import write

Starts = Mapping[str, Callable[..., Any]]

POINTS = ("a1", "a100", "c1", "c100", "w1", "w100")  # a workload, and its clients
WRITERS = 100
SHORT_S = 2    # at most, of a run of reads or of one client: these seldom reach a checkpoint
PAGE_S = 1.5   # for the pages: at most, of a run of any point but the 100 writers
OTHERS = ("etcd", "zookeeper", "nats", "redis")  # far from MadKV's rate, so their writers run for a third of the time
TRIAL_RECORDS = 1000
SESSIONS = "readproportion=0\nupdateproportion=1\nrequestdistribution=uniform\nrecordcount=100000000\n"
SESSION_TURNS = 2  # few, so that a turn is longer than the TTL
TTL_MS = 2000      # etcd's shortest lease


def medians(starts: Starts, seconds: float, runs: int, turns: int = rounds.TURNS) -> rounds.Table:
    loads = {point: rounds.bench(seconds if point in ("a100", "w100") else min(seconds, SHORT_S),
                                 point[0], int(point[1:])) for point in POINTS}
    with rounds.started(starts) as stores:
        return rounds.table(stores, loads, runs, turns)


def sustained(starts: Starts, seconds: float, runs: int, points: tuple[str, ...] = POINTS[:-1]) -> rounds.Table:
    """Returns the medians of short runs at these points, and the sum of long runs of the 100 writers."""
    turns = rounds.TURNS
    if seconds < 1:
        turns, starts = 2, {name: functools.partial(start, records=TRIAL_RECORDS) for name, start in starts.items()}
    with rounds.started(starts) as stores:
        found = rounds.table(stores, {point: rounds.bench(min(seconds, PAGE_S), point[0], int(point[1:]))
                                      for point in points}, runs, turns)
        cells = rounds.compare({name: (store, rounds.bench(seconds / 3 if name in OTHERS else seconds, "w", WRITERS))
                                for name, store in stores.items()}, runs, turns, is_sustained=True)
    return {name: {**row, "w100": cells[name]} for name, row in found.items()}


def sessions(starts: Starts, seconds: float, runs: int) -> rounds.Table:
    """Nearly every put makes a new key. Each store is started twice, so that puts without a TTL never meet one."""
    with tempfile.NamedTemporaryFile(prefix="madkv-sessions-") as file:
        write(file.name, SESSIONS)
        loads = {"plain": rounds.bench(seconds, file.name, WRITERS),
                 "ttl": rounds.Load(seconds, lambda turn: turn.bench(file.name, WRITERS, f"--ttl_ms={TTL_MS}"), TTL_MS)}
        with rounds.started({f"{name}, {kind}": functools.partial(start, records=0)
                             for name, start in starts.items() for kind in loads}) as stores:
            cells = rounds.compare({label: (store, loads[label.split()[-1]]) for label, store in stores.items()},
                                   runs, SESSION_TURNS, is_sustained=True)
    return {name: {kind: cells[f"{name}, {kind}"] for kind in loads} for name in starts}
