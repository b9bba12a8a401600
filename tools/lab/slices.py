"""Measures clusters in short slices, turn by turn, and adds up the slices of each.

Where cores are few, speed depends on which threads share one. Runs of madkv-bench differ about as much as
placements of pinned threads do, so many short runs tell more than a long one.

Work that a cluster puts off until after its slice is not counted, and may slow the next slice of the other one.
"""

import collections
import itertools
import tempfile
from collections.abc import Sequence
from typing import Any

from lab.measured import Measured
from lab.processes import read

SLICES_PER_S = 5
FIRST_CALLS = 16  # of each client in each slice: madkv-bench does not count them, but servers work for them


class Total:
    """The slices of one cluster."""

    def __init__(self) -> None:
        self.seconds = 0.0
        self.cpu_us = 0.0
        self.first_calls = 0
        self.latencies: collections.Counter[int] = collections.Counter()  # {microseconds at most: calls}

    def add(self, run: dict[str, Any], histogram: str) -> None:
        """`run`: of Measured.bench. `histogram`: what its --histogram file holds."""
        self.seconds += run["seconds"]
        self.cpu_us += run["cpu_us_per_op"] * run["ops"]
        self.first_calls += FIRST_CALLS * run["clients"]
        self.add_latencies(histogram)

    def add_latencies(self, histogram: str) -> None:
        for line in histogram.splitlines():
            if not line.startswith("#"):
                _, latency, count = line.split()
                self.latencies[int(latency)] += int(count)

    def p99_us(self) -> int:
        calls = self.latencies.total()
        rising = sorted(self.latencies)
        seen = itertools.accumulate(self.latencies[latency] for latency in rising)
        return next(latency for latency, count in zip(rising, seen) if 100 * count >= 99 * calls)

    def figures(self) -> dict[str, float]:
        """As if the slices were one run."""
        calls = self.latencies.total()
        return {"tput": calls / self.seconds, "p99_us": self.p99_us(),
                "cpu_us_per_op": self.cpu_us / (calls + self.first_calls)}


def take_turns(clusters: Sequence[Measured], workload: str, clients: int, seconds: int,
               round_number: int) -> list[dict[str, float]]:
    """The figures of each cluster after so many seconds of its own. They change places from slice to slice, and
    from round to round."""
    totals = [Total() for _ in clusters]
    turns = list(zip(clusters, totals))
    with tempfile.NamedTemporaryFile(prefix="madkv-histogram-") as file:
        for number in range(seconds * SLICES_PER_S):
            for cluster, total in turns if (round_number + number) % 2 == 0 else reversed(turns):
                run = cluster.bench(workload, clients, 1 / SLICES_PER_S, "--histogram", file.name)
                total.add(run, read(file.name))
    return [total.figures() for total in totals]
