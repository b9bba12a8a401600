"""Compares stores that are all up at once. In each round each store gets the load for one short turn.

The rounds are dealt out to the runs like cards. So each run of each store spans the same minutes, and a machine whose
speed drifts slows all alike.

A turn ends when its store is idle again, so that a checkpoint does not slow the next store. The processor time that
the store uses after the load counts as more time under load, so putting work off gains nothing. Stopping the processes
between turns would be simpler, but their clocks would go on, and they would elect new leaders.
"""

import contextlib
import dataclasses
import json
import os
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, Protocol

from lab import cluster as local, measured, slices
from lab.checks import poll
from lab.processes import execute, living, read
from lab.turns import Run, median_run

TURNS = 6          # of a store in one run
IDLE_S = 0.05      # a store is idle once it has for so long
IDLE_SHARE = 0.2   # used less than this share of a processor
LIMIT_S = 120.0    # for a store to become idle


class Store(Protocol):
    """A store that serves."""

    def load_command(self) -> list[str]:
        """Returns madkv-bench or madkv-rivals, with the flags that lead to this store."""

    def pids(self) -> list[int]:
        """Returns the ids of its servers."""

    def has_ttls(self) -> bool:
        """Returns whether it holds a key with a TTL."""


@dataclasses.dataclass(frozen=True)
class Load:
    """The load that one store gets."""

    store: Store
    workload: str
    clients: int
    seconds: float  # of all turns of one run
    ttl_ms: int = 0


@contextlib.contextmanager
def started(starts: Mapping[str, Callable[[], contextlib.AbstractContextManager[Any]]]) -> Iterator[dict[str, Any]]:
    """Starts all stores, and yields them by name."""
    stores, progress = {}, measured.Progress(len(starts))
    with contextlib.ExitStack() as stack:
        for name, start in starts.items():
            progress.step(f"starting {name}")
            stores[name] = stack.enter_context(start())
            os.environ.pop("MADKV_KEY_FILE", None)  # the next cluster would refuse this one's key
            wait_idle(stores[name])
        yield stores


def cpu_s(store: Store) -> float:
    """Returns the processor time of its servers and their children: Redis rewrites its log in a child."""
    pids, total = store.pids(), 0.0
    for pid, fields in living().items():
        if pid in pids or int(fields[1]) in pids:
            total += (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")  # of children that have ended
            with contextlib.suppress(OSError):
                total += time.clock_gettime(~pid << 3 | 2)  # clock_getcpuclockid(3); /proc's ticks are too coarse
    return total


def wait_idle(store: Store) -> None:
    def is_idle() -> bool:
        os.sync()  # a store that waits for the disk only looks idle, and NATS leaves its writes to the kernel
        before = cpu_s(store)
        time.sleep(IDLE_S)
        return cpu_s(store) - before < IDLE_SHARE * IDLE_S
    poll(is_idle, LIMIT_S, f"{type(store).__name__} is still busy {LIMIT_S:g} s after its load", 0)


def take_turn(load: Load, seconds: float, seed: int) -> Run:
    """Returns the generator's result, with its histogram and the store's processor time during and after the load."""
    with tempfile.NamedTemporaryFile(prefix="madkv-histogram-") as file:
        command = [*load.store.load_command(), "--workload", load.workload, "--clients", str(load.clients), "--seconds",
                   f"{seconds:.3f}", "--ttl_ms", str(load.ttl_ms), "--seed", str(seed), "--histogram", file.name]
        before, flushes = cpu_s(load.store), measured.disk_flushes()
        done = execute(command, timeout=seconds + LIMIT_S)
        after = cpu_s(load.store)
        if done.status != 0:
            raise local.ClusterError(f"{' '.join(command)}: {done.stderr.strip() or done.stdout.strip()}")
        turn: Run = {**json.loads(done.stdout), "histogram": read(file.name), "cpu_s": after - before}
    if load.clients > 1:
        # Take the mean time of a client. The generator's time lasts until the last client ends, which would cost a
        # store with long calls a tenth of a short turn.
        turn["seconds"] = turn["ops"] * turn["avg_us"] / 1e6 / load.clients
    if flushes is not None:  # less those for the clients' first calls, which do not count
        turn["disk_flushes"] = (measured.disk_flushes() - flushes) * turn["ops"] / turn["answered"]
    if load.ttl_ms:
        time.sleep(load.ttl_ms / 1000)
        poll(lambda: not load.store.has_ttls(), LIMIT_S, f"the keys of {type(load.store).__name__} do not expire", 0.25)
    wait_idle(load.store)
    return {**turn, "cpu_after_s": cpu_s(load.store) - after}


def try_turn_twice(load: Load, seconds: float, seed: int) -> Run:
    """etcd fails calls when the machine stalls, and one stall should not cost all stores' turns."""
    try:
        return take_turn(load, seconds, seed=seed)
    except local.ClusterError as error:
        print(f"madkv: repeating a turn that failed: {error}", file=sys.stderr)
    wait_idle(load.store)
    return take_turn(load, seconds, seed=seed)


def add_up(turns: Sequence[Run]) -> Run:
    """Returns the figures of several turns as those of one run. Only "tput" includes the work after the load."""
    total = slices.Total()
    for turn in turns:
        total.add_latencies(turn["histogram"])
    run = {name: sum(turn[name] for turn in turns)
           for name in ("ops", "seconds", "cpu_s", "cpu_after_s", "disk_flushes") if name in turns[0]}
    return {**run, "tput": run["ops"] / (run["seconds"] * (1 + run["cpu_after_s"] / run["cpu_s"])),
            "p99_us": total.p99_us(), "max_us": max(turn["max_us"] for turn in turns), "records": turns[0]["records"]}


def compare(loads: Mapping[str, Load], runs: int, turns: int = TURNS, is_sustained: bool = False) -> dict[str, Run]:
    """Returns each store's median run, with all its runs under "runs".

    For a sustained load it returns the sum of the runs instead, since a median could leave out a rare snapshot."""
    taken: dict[str, list[Run]] = {name: [] for name in loads}
    progress = measured.Progress(runs * turns * len(loads))
    for number in range(runs * turns):
        for name in reversed(list(loads)) if number % 2 else loads:
            load = loads[name]
            progress.step(f"{name}: workload {os.path.basename(load.workload)}, {load.clients} clients")
            taken[name].append(try_turn_twice(load, load.seconds / turns, seed=number + 1))
    progress.end()
    cells = {}
    for name, own in taken.items():
        dealt = [add_up(own[first::runs]) for first in range(runs)]
        cells[name] = {**add_up(own), "runs": dealt} if is_sustained else median_run(dealt)
    return cells


def by_row(columns: Mapping[str, Mapping[str, Run]]) -> dict[str, dict[str, Run]]:
    """Turns several results of `compare` into a table like that of turns.medians."""
    return {row: {column: cells[row] for column, cells in columns.items()} for row in next(iter(columns.values()))}
