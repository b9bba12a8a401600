"""Compares stores that are all up at once. In each round each store gets its load for one turn.

The rounds are dealt out to the runs like cards. So each run of each store spans the same minutes, and a machine whose
speed drifts slows all alike. Speed also depends on which threads share a core, so many short turns tell more than a
long one.

A turn ends when its store is idle again, so that a checkpoint does not slow the next store. The processor time that
the store uses after the load counts as more time under load, so putting work off gains nothing. Stopping the processes
between turns would be simpler, but their clocks would go on, and they would elect new leaders.
"""

import collections
import contextlib
import dataclasses
import itertools
import os
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from lab import cluster as local, measured
from lab.checks import poll
from lab.processes import living, read, resident_bytes

TURNS = 6          # of a store in one run
IDLE_S = 0.05      # a store is idle once it has for so long
IDLE_SHARE = 0.2   # used less than this share of a processor
LIMIT_S = 120.0    # for a store to become idle
FIRST_CALLS = 16   # of each client in each turn: madkv-bench does not count them, but servers work for them

# A store has pids(), the ids of its servers. Turn.bench also needs its bench(), and a load with a TTL its has_ttls().
# It may have counters(), as Measured has.
Store = Any
Run = dict[str, Any]  # has at least "tput", the rate
Table = dict[str, dict[str, Run]]  # by store, and then by load


@dataclasses.dataclass(frozen=True)
class Turn:
    """One store's part of a round."""

    store: Store
    seconds: float
    seed: int  # the same for all stores of a round

    def bench(self, workload: str, clients: int, *flags: str) -> Run:
        """Runs the store's generator, madkv-bench or madkv-rivals. Returns its result, with its histogram."""
        with tempfile.NamedTemporaryFile(prefix="madkv-histogram-") as file:
            flushes = measured.disk_flushes()
            run: Run = self.store.bench(workload, clients, round(self.seconds, 3), *flags, "--seed", str(self.seed),
                                        "--histogram", file.name)
            run["histogram"] = read(file.name)
        run.setdefault("answered", run["ops"] + FIRST_CALLS * clients)  # older releases do not tell it
        if flushes is not None:
            run["disk_flushes"] = (measured.disk_flushes() - flushes) * run["ops"] / run["answered"]
        if clients > 1 and "--pipeline" not in flags:
            # Take the mean time of a client. The generator's time lasts until the last client ends, which would cost a
            # store with long calls a tenth of a short turn.
            run["seconds"] = run["ops"] * run["avg_us"] / 1e6 / clients
        return run


@dataclasses.dataclass(frozen=True)
class Load:
    """The load that a store gets."""

    seconds: float              # of all turns of one run
    run: Callable[[Turn], Run]  # makes the load of one turn
    ttl_ms: int = 0             # of its keys; a turn lasts until the store has removed them


def bench(seconds: float, workload: str, clients: int, *flags: str) -> Load:
    """Returns the load of the store's generator with these flags."""
    return Load(seconds, lambda turn: turn.bench(workload, clients, *flags))


@contextlib.contextmanager
def started(starts: Mapping[str, Callable[[], contextlib.AbstractContextManager[Store]]]) -> Iterator[dict[str, Store]]:
    """Starts all stores, and yields them by name."""
    stores, progress = {}, measured.Progress(len(starts))
    with contextlib.ExitStack() as stack:
        for name, start in starts.items():
            progress.step(f"starting {name}")
            stores[name] = stack.enter_context(start())
        progress.end()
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


def take_turn(load: Load, turn: Turn) -> Run:
    """Returns the load's result, with the store's processor time during and after the load, and MadKV's counters."""
    store = turn.store
    counters: Callable[[], dict[str, int]] = getattr(store, "counters", dict)
    counts, before = counters(), cpu_s(store)
    run = load.run(turn)
    after = cpu_s(store)
    if load.ttl_ms:
        time.sleep(load.ttl_ms / 1000)
        poll(lambda: not store.has_ttls(), LIMIT_S, f"the keys of {type(store).__name__} do not expire", 0.25)
    wait_idle(store)
    run.update(cpu_s=after - before, cpu_after_s=cpu_s(store) - after, rss_bytes=sum(map(resident_bytes, store.pids())),
               counts={name: count - counts[name] for name, count in counters().items()})
    return {"seconds": turn.seconds, "ops": run["tput"] * turn.seconds, **run}


def try_turn_twice(load: Load, turn: Turn) -> Run:
    """etcd fails calls when the machine stalls, and one stall should not cost all stores' turns."""
    try:
        return take_turn(load, turn)
    except local.ClusterError as error:
        if not getattr(turn.store, "may_fail_calls", False):
            raise
        print(f"madkv: repeating a turn that failed: {error}", file=sys.stderr)
    wait_idle(turn.store)
    return take_turn(load, turn)


def percentiles(histograms: str) -> Run:
    latencies: collections.Counter[int] = collections.Counter()  # {microseconds at most: calls}
    for line in histograms.splitlines():
        if not line.startswith("#"):
            _, latency, count = line.split()
            latencies[int(latency)] += int(count)
    rising = sorted(latencies)
    seen = list(itertools.accumulate(latencies[latency] for latency in rising))
    return {f"p{percent}_us": next(latency for latency, count in zip(rising, seen) if 100 * count >= percent * seen[-1])
            for percent in (50, 99) if seen}


def add_up(turns: Sequence[Run]) -> Run:
    """Returns the figures of several turns as those of one run. A run of one turn keeps all fields of that turn."""
    run = percentiles("".join(turn.get("histogram", "") for turn in turns))
    run.update({name: sum(turn[name] for turn in turns) for name in
                ("ops", "answered", "seconds", "cpu_s", "cpu_after_s", "disk_flushes") if name in turns[0]})
    run.update({name: max(turn[name] for turn in turns) for name in
                ("max_us", "records", "rss_bytes") if name in turns[0]})
    if len(turns) == 1:
        run.update({name: value for name, value in turns[0].items() if name not in ("histogram", "counts")})
    run["tput"] = run["ops"] / (run["seconds"] * (1 + run["cpu_after_s"] / (run["cpu_s"] or 1)))
    if run.get("answered"):
        run["cpu_us_per_op"] = (run["cpu_s"] + run["cpu_after_s"]) * 1e6 / run["answered"]
        if counts := {name: sum(turn["counts"][name] for turn in turns) for name in turns[0]["counts"]}:
            run.update(measured.costs(counts, run["answered"], run["tput"]))
    return run


def median_run(runs: list[Run]) -> Run:
    """Of an even number the slower one, so that its figures were measured."""
    middle = measured.median(run["tput"] for run in runs)
    return {**next(run for run in runs if run["tput"] == middle), "runs": runs}


def compare(loads: Mapping[str, tuple[Store, Load]], runs: int, turns: int = TURNS,
            is_sustained: bool = False) -> dict[str, Run]:
    """Returns each store's median run, with all its runs under "runs".

    For a sustained load it returns the sum of the runs instead, since a median could leave out a rare snapshot.
    Give a run only one turn if its load takes long to begin, or if `add_up` does not know its figures."""
    taken: dict[str, list[Run]] = {name: [] for name in loads}
    for store, _ in loads.values():
        wait_idle(store)
    progress = measured.Progress(runs * turns * len(loads))
    for number in range(runs * turns):
        for name in reversed(list(loads)) if number % 2 else loads:
            store, load = loads[name]
            progress.step(name)
            taken[name].append(try_turn_twice(load, Turn(store, load.seconds / turns, number + 1)))
    progress.end()
    cells = {}
    for name, own in taken.items():
        dealt = [add_up(own[first::runs]) for first in range(runs)]
        cells[name] = {**add_up(own), "runs": dealt} if is_sustained else median_run(dealt)
    return cells


def table(stores: Mapping[str, Store], loads: Mapping[str, Load], runs: int, turns: int = TURNS) -> Table:
    """Compares the stores under each load, one load after the other."""
    found: Table = {name: {} for name in stores}
    for column, load in loads.items():
        cells = compare({f"{name}: {column}": (store, load) for name, store in stores.items()}, runs, turns)
        for name, cell in zip(stores, cells.values()):
            found[name][column] = cell
    return found
