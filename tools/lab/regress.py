"""Two builds side by side: `tools/bench/measure regress A B`.

Every round starts a new cluster of each build, since two clusters of one build can differ by some percent
for as long as they live. The two take turns at every point (tools/lab/rounds.py), so that
other work on the machine slows both alike. Each build's own madkv-bench loads its cluster, so the
comparison includes changes of the client and of its protocol.

What is said of a point is the ratio of the medians, B to A, and how far apart the rounds were.
"""

import contextlib
import functools

from lab import measured, rounds
from lab.revisions import build_of
from lab.story import say

POINTS = [(workload, clients) for workload in "acw" for clients in (1, 10, 100)]
FACTOR = 3
ROUNDS = 5
SECONDS = 2
TURNS_PER_S = 5
WARM_WRITES = 60000  # until then a replica takes new memory for its recent changes and its history
WARM_LIMIT_S = 10


@contextlib.contextmanager
def warm_cluster(build):
    with measured.Measured(rf=FACTOR, build=build) as cluster:
        cluster.bench("w", 100, WARM_LIMIT_S, "--ops", str(WARM_WRITES))
        yield cluster


def regress(first, second, count=ROUNDS, seconds=SECONDS):
    """Compares in `count` rounds; returns the exit status. Which build starts first changes from round to round."""
    starts = [(name, functools.partial(warm_cluster, build_of(build))) for name, build in zip("AB", (first, second))]
    loads = {point: rounds.bench(seconds, *point) for point in POINTS}
    taken = []
    for number in range(count):
        with rounds.started(dict(starts[::-1] if number % 2 else starts)) as clusters:
            taken.append(rounds.table(clusters, loads, 1, TURNS_PER_S * seconds))
    say(f"A is {first}, B is {second}; rf {FACTOR}, medians of {count} rounds of {seconds} s; "
        "B/A above 1 means that B is faster (ops/s) or slower (p99)")
    say(f"{'workload':8} {'clients':>7} {'A ops/s':>9} {'B ops/s':>9} {'B/A':>6} {'rounds':>13} "
        f"{'A p99 ms':>8} {'B p99 ms':>8} {'B/A':>6} {'A CPU us':>8} {'B CPU us':>8}")
    for point in POINTS:
        say(line_of(point, *([found[name][point] for found in taken] for name in "AB")))
    return 0


def middle(runs, name):
    """The median of a figure."""
    return measured.median([run[name] for run in runs])


def line_of(point, a_runs, b_runs):
    """One line of the comparison."""
    a_rate, b_rate = middle(a_runs, "tput"), middle(b_runs, "tput")
    a_p99, b_p99 = middle(a_runs, "p99_us"), middle(b_runs, "p99_us")
    ratios = sorted(b["tput"] / a["tput"] for a, b in zip(a_runs, b_runs))
    spread = f"{ratios[0]:.2f} to {ratios[-1]:.2f}"
    return (f"{point[0].upper():8} {point[1]:>7} {a_rate:>9,.0f} {b_rate:>9,.0f} {b_rate / a_rate:>6.2f} "
            f"{spread:>13} {a_p99 / 1000:>8.2f} {b_p99 / 1000:>8.2f} {b_p99 / a_p99:>6.2f} "
            f"{middle(a_runs, 'cpu_us_per_op'):>8.1f} {middle(b_runs, 'cpu_us_per_op'):>8.1f}")
