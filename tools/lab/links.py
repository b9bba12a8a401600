"""Cut and full links between machines, for tests and for `tools/bench/measure links`."""

import contextlib
import ctypes
import itertools
import os
import statistics
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from lab import cluster as local, network, story
from lab.checks import require, wait_until
from lab.guests import python_module
from lab.processes import execute

LIMIT_S = 60
PAUSE_S = 0.05                  # between two calls of a loop
CUT_S, FULL_S = 5, 10           # how long the benchmark watches
MBIT, WRITERS, VALUE_BYTES = 100, 16, 1 << 20


class Machines(network.Network):
    """Machine "i" has replica i of each group. The process that made them reaches all."""

    def __init__(self, topology: local.Topology) -> None:
        self.names = [str(number) for number in range(topology.rf)]
        super().__init__(self.names)
        self.hosts.update({node: self.hosts[node[-1]] for node in topology.names})

    def inside(self, name: str, command: Sequence[str]) -> Any:
        return super().inside(name[-1], command)

    @contextlib.contextmanager
    def visit(self, name: str) -> Iterator[None]:
        """This thread is on that machine meanwhile. Threads that it starts stay there."""
        setns = ctypes.CDLL(None).setns
        with open("/proc/thread-self/ns/net", "rb") as home, open(f"{network.NAMES_PATH}/{name}", "rb") as there:
            require(setns(there.fileno(), network.NEW_NETWORK) == 0, f"cannot enter machine {name}")
            try:
                yield
            finally:
                setns(home.fileno(), network.NEW_NETWORK)

    def limit(self, mbit: int) -> None:
        """Limits what each machine sends."""
        for name in self.names:
            words = f"tc qdisc add dev eth0 root tbf rate {mbit}mbit burst 128kb latency 20ms".split()
            execute(self.inside(name, words)).succeeded()


class Loop(threading.Thread):
    """Repeats a call with a client of its own, and notes when each one ended."""

    def __init__(self, cluster: local.Cluster, call: Callable[[Any], object]) -> None:
        super().__init__(daemon=True)
        self.ends: list[float] = []
        self._client = python_module().Client(cluster.manager_addrs, notice=None)
        self._call, self._stopped = call, threading.Event()
        self.start()

    def run(self) -> None:
        with self._client:
            while not self._stopped.wait(PAUSE_S):
                self._call(self._client)
                self.ends.append(time.monotonic())

    def since(self, began: float) -> list[float]:
        """Returns the ends of its calls since then."""
        require(self.is_alive(), "a call has failed")
        return [end for end in self.ends if end > began]

    def longest_gap(self, began: float) -> float:
        """Returns the longest time since then without an answer, in seconds."""
        return max(b - a for a, b in itertools.pairwise([began, *self.since(began), time.monotonic()]))

    def stop(self) -> None:
        """Lets it begin no further call."""
        self._stopped.set()


def wait_for_calls(loops: Sequence[Loop], count: int) -> None:
    """Waits until each loop has made so many more calls."""
    began = time.monotonic()
    wait_until("answered in each loop", lambda: all(len(loop.since(began)) >= count for loop in loops), LIMIT_S)


def stop(loops: Sequence[Loop]) -> None:
    """Stops them, and waits for their last calls."""
    for loop in loops:
        loop.stop()
    wait_until("at the end of each loop", lambda: not any(loop.is_alive() for loop in loops), LIMIT_S)


def accounts(machine: str) -> list[str]:
    """Returns keys that lie on both of two partitions."""
    return [f"account/{machine}/{number}" for number in range(8)]


def start_transactions(cluster: local.Cluster, net: Machines, machine: str) -> Loop:
    """Each transaction adds 1 to all accounts of that machine."""
    check = python_module().Check()
    for key in accounts(machine):
        check.add(key, 1)
    with net.visit(machine):
        return Loop(cluster, lambda kv: require(kv.check(check), "a transaction was refused"))


def count_elections(cluster: local.Cluster) -> int:
    """Returns how often a server has begun to lead."""
    return sum(cluster.log(name).count("elected") for name in cluster.servers)


def measure_cuts(protocol: str) -> list[float]:
    """Returns the longest pause of any machine's transactions, for each link."""
    gaps = []
    with Machines(local.Topology(3, 2, 3)) as net, local.Cluster(3, 2, 3, network=net, protocol=protocol) as cluster:
        loops = [start_transactions(cluster, net, name) for name in net.names]
        for one, other in itertools.combinations(net.names, 2):
            wait_for_calls(loops, 10)
            began = time.monotonic()
            net.cut(one, [other], network.BOTH)
            time.sleep(CUT_S)
            wait_for_calls(loops, 1)
            gaps.append(max(loop.longest_gap(began) for loop in loops))
            net.heal(one)
            time.sleep(CUT_S / 2)
            cluster.wait_healthy()
        stop(loops)
    return gaps


def measure_full(protocol: str) -> tuple[float, int, float]:
    """Returns the share of the link's rate that large writes get, the new leaders, and the longest small write."""
    value = os.urandom(VALUE_BYTES)
    with Machines(local.Topology(1, 1, 5)) as net, local.Cluster(1, 1, 5, network=net, protocol=protocol) as cluster:
        net.limit(MBIT)
        small = Loop(cluster, lambda kv: kv.incr("small"))
        wait_for_calls([small], 10)
        before, began = count_elections(cluster), time.monotonic()
        large = [Loop(cluster, lambda kv: kv.put("large", value)) for _ in range(WRITERS)]
        time.sleep(FULL_S)
        copies = 1 if protocol == local.CHAIN else len(net.names) - 1
        bits = sum(len(loop.since(began)) for loop in large) * copies * VALUE_BYTES * 8
        share = bits / (time.monotonic() - began) / (MBIT * 1e6)
        found = share, count_elections(cluster) - before, small.longest_gap(began)
        stop([small, *large])
    return found


def benchmark() -> None:
    """As markdown."""
    network.enter()
    story.say("| protocol | pause after a cut, median | longest | share of a full link | new leaders "
              "| longest small write |\n" + "|---" * 6 + "|")
    for protocol in local.PROTOCOLS:
        story.show_progress(f"{protocol}: cut links")
        gaps = measure_cuts(protocol)
        story.show_progress(f"{protocol}: full links")
        share, leaders, gap = measure_full(protocol)
        story.show_progress("")
        story.say(f"| {protocol} | {statistics.median(gaps):.1f} s | {max(gaps):.1f} s | {share:.2f} | {leaders} "
                  f"| {gap:.1f} s |")
