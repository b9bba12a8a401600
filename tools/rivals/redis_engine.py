#!/usr/bin/env python3
"""Measure madkv-redis --engine on three replicas, beside one Redis with appendfsync always.

  tools/rivals/redis_engine.py [MILLISECONDS] [MEGABYTES]      500 ms of each run; 100 MB for loading

Rates are medians of three runs in turn, of clients of the owner; values have 100 bytes. The pause lasts from SIGKILL to
the owner until a client of another process has its next reply. Loading lasts from the claim until the engine serves,
with values of 1 KB that do not compress. The last line is one JSON object with all figures. Needs redis-benchmark,
node, npm's registry and `tools/build rel`.

Exit status: 0 done, 1 anything else, 2 usage, 128 + n ended by signal n.
"""

import contextlib
import csv
import functools
import json
import os
import re
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from typing import Any, NamedTuple

sys.dont_write_bytecode = True  # nothing of a run stays in the tree
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
# pylint: disable=wrong-import-position
from redis_clients import Server
from lab import cluster as local, rounds, story
from lab.checks import Place, wait_until
from lab.measured import median
from lab.processes import execute, read, running, wait_listening, write
# pylint: enable=wrong-import-position

RUNS = 3
CLIENTS = (1, 20)
PROBE_CALLS = 30  # of each client, before the run that counts
VALUE_BYTES = 1000
BATCH = 1000      # values of one MSET
LOADED = re.compile(r"it loaded (\d+) bytes in ([0-9.]+) s")
# Adds jobs for SECONDS, WORKERS at a time, and works them off likewise. Prints both rates, in jobs a second.
BULLMQ = """
const {Queue, Worker} = require('bullmq');

const [port, workers, seconds] = process.argv.slice(2).map(Number);
const connection = {host: '127.0.0.1', port};
const name = `jobs-${process.pid}`;

async function main() {
    const queue = new Queue(name, {connection, defaultJobOptions: {removeOnComplete: true}});
    let added = 0, done = 0;
    await queue.add('job', {});
    const began = performance.now();
    await Promise.all(Array.from({length: workers}, async () => {
        for (; performance.now() - began < 1000 * seconds; added++)
            await queue.add('job', {});
    }));
    const adding = added / (performance.now() - began);
    let first = 0;
    new Worker(name, async () => {}, {connection, concurrency: workers}).on('completed', () => {
        first ||= performance.now();
        const passed = performance.now() - first;
        if (done === added || passed > 1000 * seconds) {
            console.log(1000 * adding, 1000 * done / passed);
            process.exit(0);
        }
        done++;
    });
}

main();
"""


class Member(NamedTuple):
    """One madkv-redis of an engine, which has served."""
    process: Any
    port: int
    log: str


def call(port: int, *words: bytes) -> bytes:
    """The first line of the reply to a command; it is sent again if a takeover closes the connection."""
    command = b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)
    while True:
        with socket.create_connection((local.HOST, port), timeout=60) as link, link.makefile("rb") as replies:
            link.sendall(command)
            if line := replies.readline():
                return line


@contextlib.contextmanager
def member(place: Place, cluster: local.Cluster, name: str) -> Iterator[Member]:
    """Starts one with the usual settings."""
    port = local.free_ports(1)[0]
    address, path = f"{local.HOST}:{port}", place.path(f"madkv-redis.{port}")
    with open(path, "wb") as log, \
            running(cluster.command("madkv-redis", "--engine", name, "--listen", address), stderr=log) as process:
        wait_listening(process, address, "madkv-redis does not serve")
        call(port, b"PING")
        yield Member(process, port, path)


@contextlib.contextmanager
def redis(place: Place) -> Iterator[Server]:
    """Starts one that flushes each write."""
    port = local.free_ports(1)[0]
    with running(["bash", "-c", 'exec -a redis-server redis-check-rdb "$@"', "redis", "--port", str(port), "--bind",
                  local.HOST, "--dir", place.directory, "--appendonly", "yes", "--appendfsync", "always", "--save",
                  ""]) as process:
        wait_listening(process, f"{local.HOST}:{port}", "Redis does not serve")
        yield Server(port, [process.pid])


def command_rate(command: str, clients: int, turn: rounds.Turn) -> rounds.Run:
    """Commands a second, by redis-benchmark, which only counts."""
    def run(calls: int) -> float:
        said = execute(["redis-benchmark", "-p", str(turn.store.leader_port), "-t", command, "-c", str(clients), "-n",
                        str(calls), "-r", "10000", "-d", "100", "--csv"]).succeeded()
        return float(next(csv.DictReader(said.splitlines()))["rps"])
    return {"tput": run(max(int(min(run(PROBE_CALLS * clients), 1e5) * turn.seconds), clients))}


def job_rate(script: str, stage: int, clients: int, turn: rounds.Turn) -> rounds.Run:
    """Jobs a second that BullMQ adds (stage 0), or that it runs (stage 1)."""
    rates = execute(["node", script, str(turn.store.leader_port), str(clients), str(turn.seconds)]).succeeded().split()
    return {"tput": float(rates[stage])}


def compare(servers: dict[str, Server], script: str, seconds: float) -> rounds.Table:
    """Prints the table of rates, and returns them. `servers`: the engine and Redis."""
    works = {"SET": functools.partial(command_rate, "set"), "LPUSH": functools.partial(command_rate, "lpush"),
             "BullMQ, adding jobs": functools.partial(job_rate, script, 0),
             "BullMQ, running jobs": functools.partial(job_rate, script, 1)}
    found = rounds.table(servers, {f"{name}: {clients}": rounds.Load(seconds, functools.partial(work, clients))
                                   for name, work in works.items() for clients in CLIENTS}, RUNS, turns=1)
    story.say_head("", "at a time", "engine, a second", "Redis, a second", "ratio")
    for column in found["engine"]:
        ours, theirs = (found[server][column]["tput"] for server in servers)
        story.say_row(*column.split(": "), f"{ours:,.0f}", f"{theirs:,.0f}", f"{ours / theirs:.2f}")
    return found


def pause_s(place: Place, cluster: local.Cluster, name: str) -> float:
    """Of one takeover of an engine that is nearly empty."""
    with member(place, cluster, name) as owner, member(place, cluster, name) as other:
        call(other.port, b"SET", b"k", b"before")
        began = time.monotonic()
        owner.process.kill()
        call(other.port, b"SET", b"k", b"after")
        return time.monotonic() - began


def loading(place: Place, cluster: local.Cluster, megabytes: int) -> tuple[int, float]:
    """Bytes that a takeover loaded, and its seconds."""
    with member(place, cluster, "large") as owner, member(place, cluster, "large") as other:
        for batch in range(megabytes * 10**6 // (BATCH * VALUE_BYTES)):
            call(owner.port, b"MSET", *(word for number in range(BATCH)
                                        for word in (b"%d:%d" % (batch, number), os.urandom(VALUE_BYTES))))
        owner.process.terminate()
        found = wait_until("loaded", lambda: LOADED.search(read(other.log)))
        return int(found[1]), float(found[2])


def main() -> int:
    """Checks the parameters and prints the figures."""
    given = sys.argv[1:]
    words = [*given, *("500", "100")[len(given):]]
    problem = story.parameter_problem(words, [("milliseconds", range(10, 30001)), ("megabytes", range(1, 10001))])
    if problem:
        raise story.Usage(problem)
    milliseconds, megabytes = map(int, words)
    story.end_on_signals()
    with Place("tools_redis_engine") as place, local.Cluster(1, 1, 3, directory=place.path("cluster")) as cluster:
        subprocess.run(["npm", "install", "--silent", "--prefer-offline", "--no-audit", "--no-fund", "--prefix",
                        place.directory, "bullmq@6", "ioredis@5"], check=True, stdin=subprocess.DEVNULL)
        script = write(place.path("jobs.js"), BULLMQ)
        with member(place, cluster, "rates") as owner, redis(place) as alone:
            engine = Server(owner.port, [owner.process.pid, *map(cluster.pid, cluster.servers)])
            rates = compare({"engine": engine, "redis": alone}, script, milliseconds / 1000)
        pauses = [pause_s(place, cluster, f"pause{number}") for number in range(RUNS)]
        story.say(f"\npause after a kill of the owner: {median(pauses):.1f} s, at most {max(pauses):.1f} s")
        size, seconds = loading(place, cluster, megabytes)
        story.say(f"loading: {seconds * 1e9 / size:.1f} s a gigabyte, extrapolated from {size / 1e6:.0f} MB")
    story.say(json.dumps({"rates": rates, "pause_s": median(pauses), "loaded_bytes": size, "loading_s": seconds}))
    return 0


if __name__ == "__main__":
    story.run("redis_engine", main, __doc__)
