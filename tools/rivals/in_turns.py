"""The tables of tools/rivals/run for which all stores are up at once, and take turns (tools/lab/rounds.py)."""

import functools
import tempfile
from collections.abc import Callable, Mapping
from typing import Any

from lab import measured, rounds
from lab.processes import write
from lab.story import say_head, say_row
from lab.turns import Run

Starts = Mapping[str, Callable[..., Any]]

WRITERS = 100
SHORT_S = 1.5  # at most, of a run of any other point
OTHERS = ("etcd", "zookeeper", "nats", "redis")  # far from MadKV's rate, so their writers run for a third of the time
TRIAL_RECORDS = 1000
SESSIONS = "readproportion=0\nupdateproportion=1\nrequestdistribution=uniform\nrecordcount=100000000\n"
SESSION_TURNS = 2  # few, so that a turn is longer than the TTL
TTL_MS = 2000      # etcd's shortest lease


def writers(stores: Mapping[str, rounds.Store], seconds: float, runs: int, turns: int) -> dict[str, Run]:
    return rounds.compare({name: rounds.Load(store, "w", WRITERS, seconds / 3 if name in OTHERS else seconds)
                           for name, store in stores.items()}, runs, turns, is_sustained=True)


def all_points(starts: Starts, seconds: float, runs: int) -> dict[str, dict[str, Run]]:
    turns = rounds.TURNS
    if seconds < 1:
        turns, starts = 2, {name: functools.partial(start, records=TRIAL_RECORDS) for name, start in starts.items()}
    with rounds.started(starts) as stores:
        columns = {point: rounds.compare({name: rounds.Load(store, point[0], int(point[1:]), min(seconds, SHORT_S))
                                          for name, store in stores.items()}, runs, turns)
                   for point in ("a1", "a100", "c1", "c100", "w1")}
        return rounds.by_row({**columns, "w100": writers(stores, seconds, runs, turns)})


def say_writers(starts: Starts, seconds: float, runs: int) -> None:
    with rounds.started(starts) as stores:
        cells = writers(stores, seconds, runs, rounds.TURNS)
    last = list(cells)[-1]
    say_head(f"{WRITERS} writers", "updates/s (p99, ms)", f"to {last}", "each run", "longest, ms",
             "work after the load")
    for name, cell in cells.items():
        say_row(name, measured.figure(cell), f"{cell['tput'] / cells[last]['tput']:.2f}",
                "; ".join(f"{run['tput']:,.0f}" for run in cell["runs"]), f"{cell['max_us'] / 1000:,.0f}",
                f"{100 * cell['cpu_after_s'] / cell['cpu_s']:.1f} %")


def sessions(starts: Starts, seconds: float, runs: int) -> dict[str, dict[str, Run]]:
    """Nearly every put makes a new key. Each store is started twice, so that puts without a TTL never meet one."""
    ttls = {"plain": 0, "ttl": TTL_MS}
    with tempfile.NamedTemporaryFile(prefix="madkv-sessions-") as file, \
            rounds.started({f"{name}, {kind}": functools.partial(start, records=0)
                            for name, start in starts.items() for kind in ttls}) as stores:
        write(file.name, SESSIONS)
        cells = rounds.compare({label: rounds.Load(store, file.name, WRITERS, seconds, ttls[label.split()[-1]])
                                for label, store in stores.items()}, runs, SESSION_TURNS, is_sustained=True)
    return {name: {kind: cells[f"{name}, {kind}"] for kind in ttls} for name in starts}
