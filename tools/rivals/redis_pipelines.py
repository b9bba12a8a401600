#!/usr/bin/env python3
"""Measure pipelined SET through madkv-redis against madkv-bench on the same three replicas.

  tools/rivals/redis_pipelines.py [SECONDS] [RUNS]      2 s of each, 5 runs in turn

Both have 50 clients with 16 writes of 1 KB in flight each, on keys that they draw evenly from 1,000 and from 100,000.
The write of madkv-bench is a SWAP, which also answers the old value. Times are processor time; figures are medians.
Needs redis-benchmark and `tools/build rel`.

Exit status: 0 done, 1 anything else, 2 usage, 128 + n ended by signal n.
"""

import os
import sys
import tempfile

sys.dont_write_bytecode = True  # nothing of a run stays in the tree
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
# pylint: disable=wrong-import-position
import redis_clients
from lab import story
from lab.measured import Measured, median
from lab.processes import cpu_s
# pylint: enable=wrong-import-position

CLIENTS = 50
DEPTH = 16
KEY_COUNTS = (1000, redis_clients.KEYS)
FORMS = (",.0f", ".1f", ",.0f", ".1f", ".1f", ".2f")  # of the figures of a row
WORKLOAD = ("recordcount={}\nreadproportion=0\nupdateproportion=1\nrequestdistribution=uniform\n"
            f"fieldcount=1\nfieldlength={redis_clients.VALUE_BYTES}\n")


def run_both(cluster: Measured, door: redis_clients.Door, workload: str, keys: int, seconds: int) -> list[float]:
    """One run of each with the same number of writes; returns the figures of a row."""
    direct = cluster.bench(workload, CLIENTS, seconds, "--pipeline", str(DEPTH))
    calls = max(direct["ops"], CLIENTS * DEPTH)
    servers_s, door_s = cluster.cpu_s(), cpu_s(door.pid)
    rate, _ = redis_clients.run(door.port, ("SET", DEPTH, CLIENTS), calls, keys)
    return [direct["tput"], direct["cpu_us_per_op"], rate, (cluster.cpu_s() - servers_s) * 1e6 / calls,
            (cpu_s(door.pid) - door_s) * 1e6 / calls, rate / direct["tput"]]


def measure(keys: int, seconds: int, runs: int) -> str:
    """A row of the table. A first run, which does not count, fills the store."""
    with redis_clients.door_before_cluster() as (cluster, door), tempfile.NamedTemporaryFile("w") as workload:
        print(WORKLOAD.format(keys), file=workload, flush=True)
        found = [run_both(cluster, door, workload.name, keys, seconds) for _ in range(1 + runs)][1:]
    cells = (format(median(column), form) for column, form in zip(zip(*found), FORMS))
    return f"| {keys:,} | {' | '.join(cells)} |"


def main() -> int:
    """Checks the parameters and prints the table."""
    words = sys.argv[1:]
    problem = story.parameter_problem(words[:2], [("seconds", range(1, 31)), ("runs", range(1, 101))]) or \
        (f"one parameter too many: '{words[2]}'" if len(words) > 2 else "")
    if problem:
        raise story.Usage(problem)
    seconds, runs = (*words, "", "")[:2]
    story.end_on_signals()
    story.say("| keys | madkv-bench, a second | replicas, us a write | SET, a second | replicas, us a SET "
              "| madkv-redis, us a SET | ratio |\n" + "|---" * 7 + "|")
    for keys in KEY_COUNTS:
        story.say(measure(keys, int(seconds or 2), int(runs or 5)))
    return 0


if __name__ == "__main__":
    story.run("redis_pipelines", main, __doc__)
