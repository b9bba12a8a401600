"""Useful work against the number of clients, for `tools/rivals/run --overload`.

Each load has three points: about what saturates a small machine, and seven and fifty times that. All clients begin at
once, and a run lasts until the last call has its answer. Beside MadKV's crowd, one more client holds a lock and makes
ten small writes a second."""

import contextlib
import dataclasses
import functools
import json
import re
import resource
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import Any

from lab import cluster as local, rounds
from lab.checks import at_work
from lab.guests import python_module
from lab.processes import own_bytes, read
from lab.rounds import Run

FACTORS = (1, 7, 50)
QUICK_S = 0.05          # a small write takes less once all is normal
CHANGES_A_SECOND = 5000  # of the keys that watchers watch
MIB = 1 << 20


@dataclasses.dataclass(frozen=True)
class Load:
    """One panel of the plot."""
    clients: int  # at the first point
    call: str     # as a YCSB property names it
    records: int = 10_000
    value_bytes: int = 1000
    flags: tuple[str, ...] = ()
    partitions: int = 1
    connects_first: bool = False  # thousands of clients would need most of the run for that

    @property
    def fits_etcd(self) -> bool:
        """Our generator can make it for etcd."""
        return self is not WATCHERS and "--pipeline" not in self.flags


WATCHERS = Load(20, "update", 100, 100)
LOADS = {
    "small reads": Load(100, "read", connects_first=True),
    "small writes": Load(100, "update", connects_first=True),
    "small writes, 64 in flight each": Load(20, "update", flags=("--pipeline", "64")),
    "reads of 1 MiB": Load(8, "read", 50, MIB),
    "writes of 1 MiB": Load(8, "update", 50, MIB),
    "scans of up to 100 KB": Load(10, "scan"),
    "range transactions": Load(6, "update", 100_000, flags=("--ranges",), partitions=2),
    "changes told to watchers": WATCHERS,
    "new connections": Load(10, "read", flags=("--reconnect",)),
}


@dataclasses.dataclass(frozen=True)
class Subject:
    """A running store that has the load's records."""
    store: Any
    load: Load
    flags: tuple[str, ...]  # for its generator

    def pids(self) -> list[int]:
        return list(self.store.pids())

    def run(self, clients: int, seconds: float, *more: str) -> Run:
        run: Run = self.store.run(*self.flags, "--clients", str(clients), "--seconds", str(seconds), *more)
        return run


@contextlib.contextmanager
def start(make: Callable[[], Any], load: Load) -> Iterator[Subject]:
    with tempfile.NamedTemporaryFile("w") as workload, make() as store:
        shares = {"read": 0, "update": 0, load.call: 1}
        print(*(f"{call}proportion={share}" for call, share in shares.items()), "requestdistribution=uniform",
              "maxscanlength=100", "fieldcount=1", f"fieldlength={load.value_bytes}",
              sep="\n", file=workload, flush=True)
        flags: tuple[str, ...] = ("--workload", workload.name, "--records", str(load.records), *load.flags)
        if not load.connects_first:
            flags += ("--burst",)
        is_madkv = isinstance(store, local.Cluster)
        store.run(*flags, *(("--ops", "1", "--clients", "30") if is_madkv else ("--load",)))
        yield Subject(store, load, (*flags, "--no_load", "--put") if is_madkv else flags)


def loopback_bytes() -> int:
    return int(re.findall(r"\blo:\s*(\d+)", read("/proc/net/dev"))[0])


def run_watchers(subject: Subject, clients: int, seconds: float) -> Run:
    command = [local.program_path("madkv-watchers"), "--clients", str(clients),
               "--server_addrs", subject.store.topology.address(subject.store.leader("s0"))]
    with local.start_with_parent(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        if process.stdout.readline() != "current\n":
            raise local.ClusterError("the watchers did not become current")
        began = time.monotonic()
        subject.run(1, seconds, "--rate", str(CHANGES_A_SECOND), "--pipeline", "64")
        changes = json.loads(process.communicate()[0])["changes"]
    return {"answered": changes, "tput": changes / (time.monotonic() - began)}


def time_write(client: Any) -> float:
    began = time.monotonic()
    client.incr("other")
    return time.monotonic() - began


def time_recovery(subject: Subject, clients: int, client: Any) -> float:
    """Kills a crowd amid its calls, and returns the time until a small write is quick. Watchers have ended."""
    if subject.load is not WATCHERS:
        command = subject.store.command("madkv-bench", *subject.flags, "--clients", str(clients))
        with contextlib.suppress(subprocess.TimeoutExpired):
            subprocess.run(command, stdout=subprocess.DEVNULL, timeout=2, check=True)
    began = time.monotonic()
    while time_write(client) > QUICK_S and time.monotonic() - began < 30:
        pass
    return time.monotonic() - began


def run_madkv(subject: Subject, clients: int, seconds: float) -> Run:
    cluster, waits, memory = subject.store, [0.0], [0]
    leaders = cluster.leader("s0"), cluster.leader(f"s{subject.load.partitions - 1}")
    with python_module().Client(cluster.manager_addrs, notice=None) as client:
        lock = client.lock("other's lock")
        lock.acquire()
        before = loopback_bytes()
        with at_work(lambda: waits.append(time_write(client)), 0.1), \
                at_work(lambda: memory.extend(own_bytes(cluster.pid(name)) for name in cluster.servers), 0.1):
            run = (run_watchers(subject, clients, seconds) if subject.load is WATCHERS
                   else subject.run(clients, seconds))
        run.update(bytes_per_op=(loopback_bytes() - before) / run["answered"], other_s=max(waits),
                   own_bytes=max(memory))
        if clients == subject.load.clients * FACTORS[-1]:
            run["recovery_s"] = time_recovery(subject, clients, client)
        run["is_harmed"] = lock.lost or any(cluster.leader(name.split(".")[0]) != name for name in leaders)
    return run


def measure_point(factor: int, turn: rounds.Turn) -> Run:
    """A run of etcd that refuses calls has no rate."""
    subject: Subject = turn.store
    clients = factor * subject.load.clients
    if isinstance(subject.store, local.Cluster):
        return {**run_madkv(subject, clients, turn.seconds), "clients": clients}
    try:
        return subject.run(clients, turn.seconds)
    except local.ClusterError as error:
        return {"tput": 0, "clients": clients, "error": str(error)}


def measure(madkv: Callable[..., Any], etcd: Callable[[], Any], seconds: float, runs: int) -> dict[str, Any]:
    """Returns {load: {store: {factor: its median run}}}."""
    most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    crowds = {str(factor): rounds.Load(seconds, functools.partial(measure_point, factor)) for factor in FACTORS}
    found = {}
    for name, load in LOADS.items():
        makers = {"madkv": functools.partial(madkv, partitions=load.partitions), "etcd": etcd}
        with rounds.started({store: functools.partial(start, make, load) for store, make in makers.items()
                             if store == "madkv" or load.fits_etcd}) as subjects:
            found[name] = rounds.table(subjects, crowds, runs, turns=1)
    return found
