"""madkv-redis before a cluster, and a Redis that makes each write durable, under the load of redis-benchmark."""

import contextlib
import csv
import functools
import os
import sys
from collections.abc import Callable, Iterator
from typing import NamedTuple

sys.dont_write_bytecode = True  # nothing of a run stays in the tree
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
# pylint: disable=wrong-import-position
from lab import cluster as local, turns
from lab.measured import Measured, figure
from lab.processes import execute, running, wait_listening
from lab.story import say, say_head, say_row
# pylint: enable=wrong-import-position

CONNECTIONS = (1, 50, 200)
DEPTHS = (1, 16)        # commands that a connection sends before it reads an answer
KEYS = 100_000
FEW_KEYS = 10_000       # for short runs, whose SETs have to make the keys that their GETs read
VALUE_BYTES = 1000
PROBE_CALLS = 20        # of each connection, before the run that counts
RUN_LIMIT_S = 120.0

Point = tuple[str, int, int]
POINTS: list[Point] = [(command, depth, connections)
                       for command in ("SET", "GET") for depth in DEPTHS for connections in CONNECTIONS]


def run(port: int, point: Point, calls: int, keys: int = KEYS) -> tuple[float, float]:
    """Commands a second, and the 99th percentile in ms, of so many commands."""
    command, depth, connections = point
    done = execute(["redis-benchmark", "-p", str(port), "-t", command.lower(), "-P", str(depth), "-c", str(connections),
                    "-n", str(calls), "-r", str(keys), "-d", str(VALUE_BYTES), "--csv"],
                   joined=True, timeout=RUN_LIMIT_S)
    rows = list(csv.DictReader(done.stdout.splitlines()))
    if done.status != 0 or len(rows) != 1 or not rows[0].get("p99_latency_ms"):
        raise local.ClusterError(f"redis-benchmark: {done.stdout.strip()}")
    return float(rows[0]["rps"]), float(rows[0]["p99_latency_ms"])


def measure(point: Point, seconds: float, keys: int, port: int) -> turns.Run:
    """The same for about that time: redis-benchmark only counts."""
    _, depth, connections = point
    rate, _ = run(port, point, PROBE_CALLS * depth * connections, keys)
    rate, p99_ms = run(port, point, max(int(rate * seconds), depth * connections), keys)
    return {"tput": rate, "p99_us": 1000 * p99_ms}


class Door(NamedTuple):
    """A madkv-redis that serves."""
    pid: int
    port: int


@contextlib.contextmanager
def madkv_redis() -> Iterator[int]:
    """madkv-redis before three replicas; yields its port."""
    with door_before_cluster() as (_, door):
        yield door.port


@contextlib.contextmanager
def door_before_cluster() -> Iterator[tuple[Measured, Door]]:
    """Starts three replicas and a madkv-redis before them."""
    port = local.free_ports(1)[0]
    address = f"{local.HOST}:{port}"
    with Measured(rf=3) as cluster, running(cluster.command("madkv-redis", "--listen", address)) as process:
        wait_listening(process, address, "madkv-redis does not serve")
        yield cluster, Door(process.pid, port)


def medians(redis: Callable[[], contextlib.AbstractContextManager[int]], seconds: float,
            runs: int) -> dict[str, dict[str, turns.Run]]:
    """The median run of each command with 50 connections, by server. The two servers take turns."""
    points = {command + (f" -P {depth}" if depth > 1 else ""): (command, depth, connections)
              for command, depth, connections in POINTS if connections == CONNECTIONS[1]}
    return turns.medians({"madkv": madkv_redis, "redis": redis}, {
        name: functools.partial(measure, point, seconds, FEW_KEYS) for name, point in points.items()}, runs)


def compare(redis: Callable[[], contextlib.AbstractContextManager[int]], seconds: float) -> None:
    """Prints the table. `redis`: starts one and yields its port."""
    stores = {"MadKV, 3 replicas, through madkv-redis": madkv_redis, "*Redis, one server, not replicated*": redis}
    found = turns.medians(stores, {point: functools.partial(measure, point, seconds, KEYS) for point in POINTS}, 1)
    say("\nThe same two under redis-benchmark, with values of 1 KB and 1, 50 and 200 connections; -P 16: each sends 16 "
        "commands before it reads an answer. Commands a second (99th percentile in ms):\n")
    say_head("", *(f"{command}{' -P 16' if depth > 1 else ''}, {connections}"
                   for command, depth, connections in POINTS))
    for name, row in found.items():
        say_row(name, *map(figure, row.values()))
