"""Counts the costs of the applications at the small size.

An application plays three times: natively, with the servers under callgrind, and under callgrind itself. If both ran
under callgrind at once, the slow application would leave the servers no calls to batch.
"""

import dataclasses
import functools
from collections.abc import Iterator

import meters
from counts import Cell, Costs, Count, Job, Progress, Table
from lab import orders
from lab.checks import require
from lab.processes import number_of
from stage import Counted, Shape, Stage, staged

DEFERRAL_S = 0.025  # a replica puts some work off for up to 20 ms
DEFAULT, REPLICATED, PARTITIONED = (2, 3), (1, 3), (2, 1)  # each server under callgrind costs seconds to start
# Of the clock on each shape. Callgrind slows the work about 100 times, and a busy machine a few times more. A slower
# clock lets fewer timers ring by chance, but prolongs the waits of applications that need one.
SLOWDOWNS = {DEFAULT: 30, REPLICATED: 200, PARTITIONED: 100}


@dataclasses.dataclass(frozen=True)
class Application:
    """How a function of applications.py is measured."""

    unit: str
    shape: Shape  # while the servers run under callgrind
    rounds: tuple[int, int, int]  # in the order of `Counted`; 0: these counts would not repeat
    unsteady: tuple[Count, ...] = ()  # further counts that do not repeat
    has_checkpoint: bool = False  # after its last round
    since: tuple[int, ...] = (0, 4, 0)  # the first release that can run it

    def rounds_of(self, counted: Counted) -> int:
        return self.rounds[list(Counted).index(counted)]


NATIVE_COUNTS = (Count.CALLS, Count.MESSAGES, Count.ENTRIES, Count.RUNS, Count.WRITTEN, Count.MEMORY)
BATCHED = (Count.SERVER_SYSTEM_CALLS, Count.MESSAGES)  # these follow the sizes of batches, which follow the load
APPLICATIONS = {
    "reads": Application("get", REPLICATED, (20, 30, 1), (*BATCHED, Count.ENTRIES, Count.WRITTEN)),
    "writes": Application("put", REPLICATED, (40, 10, 1), BATCHED),
    "single": Application("put and get", PARTITIONED, (200, 50, 10)),
    "pair": Application("put", REPLICATED, (100, 40, 0), (Count.MESSAGES,)),
    "sessions": Application("request", REPLICATED, (20, 10, 1), BATCHED),
    "limiter": Application("request", PARTITIONED, (20, 5, 1), BATCHED, since=(0, 5, 0)),
    "config": Application("change", PARTITIONED, (50, 10, 2), (*BATCHED, Count.LIBRARY)),
    "bulk": Application("record", PARTITIONED, (4, 2, 1), (*BATCHED, Count.CALLS, Count.ENTRIES), has_checkpoint=True),
    "lock": Application("turn", PARTITIONED, (30, 4, 0), (Count.SERVER_SYSTEM_CALLS, Count.WRITTEN)),
    "workers": Application("job", PARTITIONED, (20, 4, 0), (*BATCHED, Count.WRITTEN)),
    "jobs": Application("job", PARTITIONED, (60, 0, 0), since=(0, 5, 0)),
    "transfers": Application("transfer", PARTITIONED, (30, 8, 1), BATCHED),
    "log": Application("entry", PARTITIONED, (80, 0, 0)),
    "shop": Application("invoice", PARTITIONED, (20, 4, 1)),
    "export": Application("export", PARTITIONED, (20, 4, 1), (Count.MESSAGES, Count.WRITTEN)),
    "redis_incr": Application("command", PARTITIONED, (50, 20, 0), (*BATCHED, Count.CLIENT_SYSTEM_CALLS)),
    "redis_append": Application("command", PARTITIONED, (15, 3, 0), (*BATCHED, Count.CLIENT_SYSTEM_CALLS)),
}
UNITS = {name: application.unit for name, application in APPLICATIONS.items()}


def settle(stage: Stage) -> None:
    """Lets the servers finish their work, also the part that replicas put off."""
    meters.wait_asleep(stage.servers)
    if stage.cluster.topology.rf > 1:
        stage.clock.sleep(DEFERRAL_S)
        meters.wait_asleep(stage.servers)


def play(stage: Stage, name: str, rounds: int) -> list[int]:
    """Returns the units and the runs, once the servers have done all for them."""
    played = stage.player.play(rounds)
    settle(stage)
    if APPLICATIONS[name].has_checkpoint:
        for server in stage.cluster.servers:
            orders.order(stage.cluster, server, orders.CHECKPOINT)
        settle(stage)
    return played


def count_natively(stage: Stage, name: str, rounds: int, costs: Costs) -> None:
    settle(stage)
    before = meters.totals(stage.cluster)
    units, runs = play(stage, name, rounds)
    after = meters.totals(stage.cluster)
    for count in after:  # each play writes, so a figure of STATUS that has lost its name must not look like a saving
        require(after[count] > before[count], f"the servers of {stage.cluster.build} tell of no {count.value}")
    costs.add(units, {Count.RUNS: runs, **{count: after[count] - before[count] for count in after}})
    costs.add(1, {Count.MEMORY: max(1024 * number_of(pid, "status", "VmHWM") for pid in stage.servers)})
    stage.player.finish()


def count_servers(stage: Stage, name: str, rounds: int, costs: Costs) -> None:
    if APPLICATIONS[name].has_checkpoint:  # the next one must not save the keys of other applications
        for server in stage.cluster.servers:
            orders.order_checkpoint(stage.cluster, server)
    settle(stage)
    with stage.clock.counting():
        stage.wake()
        units, _ = play(stage, name, rounds)
    stage.wake()
    profile = stage.clock.profile(stage.servers)
    costs.add_functions(units, Count.SERVER, profile.instructions)
    costs.add_functions(units, Count.SERVER_SYSTEM_CALLS, profile.system_calls)
    if name.startswith("redis"):
        profile = stage.clock.profile([stage.proxy.pid])
        costs.add_functions(units, Count.LIBRARY, profile.instructions)
        costs.add_functions(units, Count.CLIENT_SYSTEM_CALLS, profile.system_calls)
    stage.player.finish()


def count_player(stage: Stage, _name: str, rounds: int, costs: Costs) -> None:
    with stage.clock.counting():
        units, _ = stage.player.play(rounds)
    stage.player.finish()
    profile = stage.clock.profile([stage.player.process.pid])
    costs.add_functions(units, Count.LIBRARY, profile.of_library())
    costs.add(units, {Count.PYTHON: profile.instructions.total() - profile.in_library})
    costs.add_functions(units, Count.CLIENT_SYSTEM_CALLS, profile.system_calls)


COUNTERS = {Counted.NONE: count_natively, Counted.SERVERS: count_servers, Counted.PLAYER: count_player}


def count_on(build: str, shape: Shape, counted: Counted, table: Table, progress: Progress) -> None:
    with staged(build, shape, counted, SLOWDOWNS[shape]) as stage:
        for name, costs in table.items():
            progress(name)
            stage.prepare(name)
            COUNTERS[counted](stage, name, APPLICATIONS[name].rounds_of(counted), costs)
            costs.drop(APPLICATIONS[name].unsteady)


def runs_on(version: tuple[int, ...], name: str) -> bool:
    return version >= APPLICATIONS[name].since


def jobs(build: str, table: Table, wanted: list[Cell] | None) -> Iterator[Job]:
    """Yields the jobs that fill the table, or the wanted cells. The longest come first."""
    parts = [(shape, Counted.SERVERS, [name for name in table if APPLICATIONS[name].shape == shape])
             for shape in (REPLICATED, PARTITIONED)]
    parts += [(PARTITIONED, Counted.PLAYER, list(table)), *((DEFAULT, Counted.NONE, [name]) for name in table)]
    for shape, counted, names in parts:
        names = [name for name in names if APPLICATIONS[name].rounds_of(counted)]
        if wanted:  # a cost may depend on the keys of earlier applications, so those play again
            needed = {name for name, count in wanted if (count in NATIVE_COUNTS) == (counted is Counted.NONE)}
            while names and names[-1] not in needed:
                names.pop()
        if names:
            part = {name: table[name] for name in names}
            yield Job(len(part), functools.partial(count_on, build, shape, counted, part))
