"""Counts the costs of one server whose sessions exceed its memory, at rest and amid events. Its cgroup needs root.

The 300,000 sessions take ten times the budget of the index of TTLs (16 MiB), and ten times that of unsaved changes
(32 MiB). Clients read a twentieth of them. All processes run natively, by the real clock.
"""

import contextlib
import functools
import glob
import subprocess
from collections.abc import Callable, Iterator

import meters
import player
from counts import Cell, Costs, Count, Job, Progress, Table
from lab import cluster as local, orders, partitioning, processes, shares
from lab.checks import at_work, poll, require

SERVER = "s0.0"
ROUNDS = 400  # of new_sessions
MEMORY_BYTES = 300 << 20  # with the page cache
UNITS = {"load": "session", "cold_start": "hot session", "at_rest": "hot session", "verify": "hot session",
         "resize": "session"}
STEADY = {"load": {Count.WRITTEN, Count.MEMORY},  # the other counts do not repeat
          **dict.fromkeys(("cold_start", "at_rest", "verify"), {Count.READ, Count.WAITS, Count.MEMORY}),
          "resize": {Count.READ, Count.WAITS}}


def of_disk(pid: int) -> dict[Count, int]:
    """The applier answers reads, so its major page faults and those of its helpers are waits of clients."""
    faults = [int(processes.read(f"{thread}/stat").rpartition(")")[2].split()[9])
              for thread in glob.glob(f"/proc/{pid}/task/*")
              if processes.read(f"{thread}/comm") in ("applier\n", "prefetch\n")]
    require(faults, "the server has no thread named applier")
    return {Count.WAITS: sum(faults), Count.READ: processes.number_of(pid, "io", "read_bytes")}


def count(cluster: local.Cluster, work: Callable[[], int], costs: Costs) -> None:
    """`work` returns its units."""
    pid, own_bytes = cluster.pid(SERVER), [0]
    before = meters.totals(cluster) | of_disk(pid)
    with at_work(lambda: own_bytes.append(processes.own_bytes(pid)), 0.01):
        units = work()
    after = meters.totals(cluster) | of_disk(pid)
    costs.add(units, {kind: after[kind] - before[kind] for kind in after})
    costs.add(1, {Count.MEMORY: max(own_bytes)})


def read_amid(command: list[str], reader: player.Player) -> int:
    """Reads the hot sessions again and again until the command has ended. Returns their number."""
    with processes.running(command, stderr=subprocess.PIPE, text=True) as event:
        def read_once() -> int:
            has_ended = event.poll() is not None
            hot, _ = reader.play(1)
            return hot if has_ended else 0
        sessions: int = poll(read_once, meters.LIMIT_S, f"{' '.join(command)} does not end", 0)
        require(event.wait() == 0, f"{' '.join(command)} failed: {event.stderr.read().strip()}")
        return sessions


def count_all(build: str, table: Table, progress: Progress) -> None:
    with contextlib.ExitStack() as stack:
        cluster = local.Cluster(1, 1, 1, build=build, server_args=["--allow_admin"]).start()
        stack.callback(cluster.stop, graceful=False)
        with shares.with_memory(cluster.pid(SERVER), MEMORY_BYTES):
            pass  # fails before the long load, if it does
        client = stack.enter_context(player.started(build))
        sessions = 0

        def step(name: str, work: Callable[[], int]) -> None:
            progress(name)
            count(cluster, work, costs := table.get(name, Costs()))
            costs.drop(set(Count) - STEADY[name])

        def load() -> int:
            nonlocal sessions
            sessions, _ = client.play(ROUNDS)
            orders.order_checkpoint(cluster, SERVER)
            return sessions

        def resize() -> int:
            partitioning.start(cluster, partitioning.order(cluster, 2, "--without_tags"))
            read_amid(partitioning.command(cluster, 2), client)
            return sessions

        client.prepare("new_sessions", cluster)
        step("load", load)
        client.finish()
        cluster.terminate(SERVER, meters.LIMIT_S)
        shares.leave_page_cache(cluster.data_path(SERVER))
        cluster.restart(SERVER, shares.memory_flags(build, MEMORY_BYTES))
        stack.enter_context(shares.with_memory(cluster.pid(SERVER), MEMORY_BYTES))
        client.prepare("hot_sessions", cluster)
        step("cold_start", lambda: client.play(1)[0])
        client.play(3)
        step("at_rest", lambda: client.play(3)[0])
        step("verify", lambda: read_amid(cluster.command("madkv-admin", "verify", build=build), client))
        step("resize", resize)


def runs_on(version: tuple[int, ...], _name: str) -> bool:
    return version >= (0, 4, 0)


def jobs(build: str, table: Table, _wanted: list[Cell] | None) -> Iterator[Job]:
    """Yields the one job that fills the table. Each event begins with the state that the one before has left."""
    yield Job(len(UNITS), functools.partial(count_all, build, table))
