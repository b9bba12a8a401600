"""madkv-redis before a cluster, and a Redis that makes each write durable, under the load of redis-benchmark."""

import contextlib
import csv
import functools
from collections.abc import Callable, Iterator
from typing import NamedTuple

from lab import cluster as local, rounds
from lab.measured import Measured
from lab.processes import execute, running, wait_listening

CONNECTIONS = 50
KEYS = 10_000           # few, since the SETs have to make the keys that the GETs read
VALUE_BYTES = 1000
PROBE_CALLS = 20        # of each connection, before the run that counts
RUN_LIMIT_S = 120.0
# Each has a command, and how many of it a connection sends before it reads an answer.
POINTS = {"SET": ("set", 1), "SET -P 16": ("set", 16), "GET": ("get", 1), "GET -P 16": ("get", 16)}


class Server(NamedTuple):
    """A store that speaks Redis' protocol."""
    leader_port: int
    processes: list[int]

    def pids(self) -> list[int]:
        return self.processes


def measure(command: str, depth: int, turn: rounds.Turn, connections: int = CONNECTIONS,
            keys: int = KEYS) -> rounds.Run:
    """redis-benchmark only counts, so a short run first finds how many commands take about the turn's time."""
    def run(calls: int) -> rounds.Run:
        done = execute(["redis-benchmark", "-p", str(turn.store.leader_port), "-t", command, "-P", str(depth), "-c",
                        str(connections), "-n", str(calls), "-r", str(keys), "-d", str(VALUE_BYTES), "--csv"],
                       joined=True, timeout=RUN_LIMIT_S)
        rows = list(csv.DictReader(done.stdout.splitlines()))
        if done.status != 0 or len(rows) != 1 or not rows[0].get("p99_latency_ms"):
            raise local.ClusterError(f"redis-benchmark: {done.stdout.strip()}")
        return {"tput": float(rows[0]["rps"]), "p99_us": 1000 * float(rows[0]["p99_latency_ms"])}
    return run(max(int(run(PROBE_CALLS * depth * connections)["tput"] * turn.seconds), depth * connections))


@contextlib.contextmanager
def front_end(program: str = "madkv-redis") -> Iterator[Server]:
    """Starts three replicas and that program before them."""
    port = local.free_ports(1)[0]
    address = f"{local.HOST}:{port}"
    with Measured(rf=3) as cluster, running(cluster.command(program, "--listen", address)) as process:
        wait_listening(process, address, f"{program} does not serve")
        yield Server(port, [process.pid, *cluster.pids()])


def medians(redis: Callable[[], contextlib.AbstractContextManager[rounds.Store]], seconds: float,
            runs: int) -> rounds.Table:
    """Returns the median run of each point, by server."""
    with rounds.started({"madkv": front_end, "redis": redis}) as servers:
        return rounds.table(servers, {name: rounds.Load(seconds, functools.partial(measure, *point))
                                      for name, point in POINTS.items()}, runs, turns=1)
