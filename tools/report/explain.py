"""Explains a benchmark from its own runs.

Each question compares the runs with a prediction of the design: first their throughput, then what the servers counted
(tools/lab/counting.py). The report names a cause only if both bear it out.
"""

import contextlib
import dataclasses
from collections.abc import Callable, Iterable
from typing import Any

Place = tuple[str, str]   # of a run in its plot: on the x-axis, and in which series
ALIKE = 1.35              # throughputs within this factor count as the same: a run lasts only seconds
CLEARLY = 1.15            # a figure has grown once it has grown by this factor
SLOWER = 1.05             # a throughput is lower once another one exceeds it by this factor
OTHERS_SHARE = 0.25       # other programs have disturbed a run if they used this share of the cores
SATURATED = 0.8           # a resource that works this share of the time is a limit


class Uncounted(Exception):
    """A log lacks a count."""


@dataclasses.dataclass
class Runs:
    """The runs of one plot. `name` says a series in words."""

    x_values: list[str]
    series: list[str]
    results: dict[Place, dict[str, Any]]
    name: Callable[[str], str]

    def rate(self, place: Place) -> float:
        return float(self.results[place]["throughput"])

    def count(self, place: Place, name: str) -> int:
        if name not in self.results[place]["counts"]:
            raise Uncounted
        return int(self.results[place]["counts"][name])

    def per(self, place: Place, name: str, unit: str) -> float:
        if not self.count(place, unit):
            raise Uncounted
        return self.count(place, name) / self.count(place, unit)

    def each(self, figure: Callable[[str], str]) -> str:
        """Lists a figure for every series."""
        return listed(f"{figure(one)} {self.name(one)}" for one in self.series)


@dataclasses.dataclass
class Evidence:
    """What the servers counted, and the cause that it shows; None if it contradicts the prediction."""

    figures: str
    cause: str | None


@dataclasses.dataclass
class Answer:
    """`seen` describes the throughput, and `is_as_predicted` judges it."""

    seen: str
    is_as_predicted: bool
    prediction: str
    evidence: Callable[[], Evidence]


def listed(items: Iterable[str]) -> str:
    *others, last = items
    return f"{', '.join(others)} and {last}" if others else last


def reads(runs: Runs) -> Answer:
    rates = [runs.rate(("c", one)) for one in runs.series]
    most = "c", runs.series[-1]

    def evidence() -> Evidence:
        leased = min(runs.per(most, "lease_reads", "gets"), 1)
        flushes, gets = runs.count(most, "flushes"), runs.count(most, "gets")
        return Evidence(
            f"A lease covered {leased:.0%} of the {gets:,} reads {runs.name(most[1])}, and meanwhile the replicas "
            f"flushed their logs {flushes:,} times.",
            "The number of replicas hardly matters, because the leader holds a lease and answers from its own state, "
            "without a follower or a flush."
            if leased >= 0.95 and flushes <= gets / 100 else None)
    return Answer(
        f"C only reads, and makes {runs.each(lambda one: format(runs.rate(('c', one)), ',.0f') + ' ops/s')}.",
        max(rates) <= ALIKE * min(rates),
        "a leader with a lease answers reads alone, equally fast at every replication factor", evidence)


def writes(runs: Runs) -> Answer:
    few, many = runs.series[0], runs.series[-1]
    kept = {wload: runs.rate((wload, many)) / runs.rate((wload, few)) for wload in "abd"}

    def evidence() -> Evidence:
        flushes, round_us = ([runs.per(("a", one), name, "rounds") for one in (few, many)]
                             for name in ("flushes", "round_us"))
        cpu_ms = [runs.per(("a", one), "server_cpu_ms", "calls") for one in (few, many)]
        return Evidence(
            f"In A, a batch took {round_us[0] / 1000:.2f} ms and {flushes[0]:.1f} flushes {runs.name(few)}, and "
            f"{round_us[1] / 1000:.2f} ms and {flushes[1]:.1f} flushes {runs.name(many)}; the servers' processor "
            f"time for a call went from {cpu_ms[0] * 1000:.0f} to {cpu_ms[1] * 1000:.0f} µs.",
            "A write waits for a round trip to a majority, and every replica receives, flushes and applies its batch."
            if all(late >= CLEARLY * early for early, late in (flushes, round_us, cpu_ms)) else None)
    return Answer(
        f"A writes in half of its calls, and {runs.name(many)} it makes {kept['a']:.0%} of its throughput "
        f"{runs.name(few)}. B and D write in one call of twenty, and make {kept['b']:.0%} and {kept['d']:.0%}.",
        kept["a"] * CLEARLY <= 1, "more replicas slow writes down, by longer rounds and more flushes", evidence)


def partitions(runs: Runs) -> Answer:
    few, many = runs.series[0], runs.series[-1]
    kept = (f"{wload.upper()} makes {runs.rate((wload, many)) / runs.rate((wload, few)):.0%}" for wload in "ace")

    def evidence() -> Evidence:
        batch = [runs.per(("a", one), "writes", "rounds") for one in (few, many)]
        asked = [runs.count(("e", one), "scans") / runs.results["e", one]["types"]["SCAN"]["ops"]
                 for one in (few, many)]
        return Evidence(
            f"A batch of A went from {batch[0]:.1f} to {batch[1]:.1f} writes, and a scan of E from {asked[0]:.1f} to "
            f"{asked[1]:.1f} calls to servers.",
            "Partitions add logs, but also work: the same clients fill smaller batches, and a scan asks every "
            "partition." if batch[0] >= CLEARLY * batch[1] and asked[1] >= CLEARLY * asked[0] else None)
    return Answer(f"Against their throughput {runs.name(few)}, {listed(kept)} {runs.name(many)}.", True,
                  "more partitions make batches smaller, and a scan asks all of them", evidence)


def scans(runs: Runs) -> Answer:
    shares = {one: runs.rate(("e", one)) / runs.rate(("c", one)) for one in runs.series}

    def evidence() -> Evidence:
        size, cpu_ms = ([runs.per((wload, runs.series[0]), name, "calls") for wload in "ec"]
                        for name in ("answer_bytes", "server_cpu_ms"))
        return Evidence(
            f"An average answer {runs.name(runs.series[0])} held {size[0] / 1000:.0f} KB in E and "
            f"{size[1] / 1000:.1f} KB in C, and cost the server {cpu_ms[0] * 1000:.0f} µs of processor time against "
            f"{cpu_ms[1] * 1000:.0f} µs.",
            "A scan returns up to 100 records, which the server has to copy and send, and the client to print."
            if size[0] >= 10 * size[1] and cpu_ms[0] >= CLEARLY * cpu_ms[1] else None)
    return Answer(f"Of C's throughput, E reaches {runs.each(lambda one: f'{shares[one]:.0%}')}.",
                  max(shares.values()) * ALIKE <= 1, "scans are much slower than reads, since their answers are large",
                  evidence)


def read_modify_write(runs: Runs) -> Answer:
    shares = {one: runs.rate(("f", one)) / runs.rate(("a", one)) for one in runs.series}

    def evidence() -> Evidence:
        of_f, of_a = (runs.per((wload, runs.series[0]), "gets", "writes") for wload in "fa")
        return Evidence(
            f"For each write, the server answered {of_f:.1f} reads in F and {of_a:.1f} in A.",
            "Both write in half of their operations, but F reads the record first, so it needs two round trips in a "
            "row where A needs one." if of_f >= 1.5 * of_a else None)
    return Answer(f"Of A's throughput, F reaches {runs.each(lambda one: f'{shares[one]:.0%}')}.",
                  max(shares.values()) * SLOWER <= 1, "F is slower than A, since it reads before each write", evidence)


def rise(runs: Runs) -> Answer:
    few, many = runs.x_values[0], runs.x_values[-1]
    factors = {one: runs.rate((many, one)) / runs.rate((few, one)) for one in runs.series}

    def evidence() -> Evidence:
        batch = {one: [runs.per((x, one), "writes", "rounds") for x in (few, many)] for one in runs.series}
        cpu_us = {one: [1000 * runs.per((x, one), "server_cpu_ms", "calls") for x in (few, many)]
                  for one in runs.series}
        return Evidence(
            f"A batch grew {runs.each(lambda one: f'from {batch[one][0]:.1f} to {batch[one][1]:.1f} writes')}. "
            "The servers' processor time for a call went "
            f"{runs.each(lambda one: f'from {cpu_us[one][0]:.0f} to {cpu_us[one][1]:.0f} µs')}.",
            "Writes that arrive during a round share the next round and its flush."
            if all(late >= CLEARLY * early for early, late in batch.values()) else None)
    return Answer(f"From {few} to {many} clients, throughput changes by a factor of "
                  f"{runs.each(lambda one: f'{factors[one]:.1f}')}.", min(factors.values()) >= ALIKE,
                  "more clients raise the throughput, since their writes share batches", evidence)


def limits_of(runs: Runs, place: Place) -> list[str]:
    """Names the resources that a run saturated."""
    shares = {"processor time": runs.count(place, "busy_percent") / 100,
              "one thread of a server": runs.per(place, "busiest_thread_us", "ms") / 1000,
              "the log": runs.per(place, "round_us", "ms") / 1000 / runs.count(place, "partitions")}
    return [name for name, share in shares.items() if share >= SATURATED]


def others_cores(runs: Runs, place: Place) -> float:
    """Returns how many cores of the clients' machine were busy with neither clients nor servers."""
    own = runs.per(place, "client_cpu_ms", "ms") + runs.per(place, "server_cpu_ms", "ms")
    return runs.count(place, "busy_percent") / 100 * runs.count(place, "cores") - own


def circumstances(runs: Runs) -> str:
    """Returns a paragraph on the size of the runs, and on other programs that disturbed them; or ""."""
    sizes = sorted({result["calls_each"] for result in runs.results.values()} - {None})
    sentences = [f"Each client made {' or '.join(f'{size:,}' for size in sizes)} operations."] if sizes else []
    disturbed = []
    for place in runs.results:
        with contextlib.suppress(Uncounted):
            if (cores := others_cores(runs, place)) >= OTHERS_SHARE * runs.count(place, "cores"):
                disturbed.append(cores)
    if disturbed:
        sentences.append(f"In {len(disturbed)} of these {len(runs.results)} runs, other programs kept up to "
                         f"{max(disturbed):.1f} cores busy, which may explain differences between them.")
    return " ".join(sentences) + "\n\n" if sentences else ""


def limit(runs: Runs) -> Answer:
    some, many = runs.x_values[1], runs.x_values[-1]
    more = int(many) / int(some)
    factors = {one: runs.rate((many, one)) / runs.rate((some, one)) for one in runs.series}
    slowed = dataclasses.replace(runs, series=[one for one in runs.series if factors[one] * CLEARLY <= more])

    def evidence() -> Evidence:
        limits = {one: limits_of(runs, (many, one)) for one in slowed.series}
        last = many, (slowed.series or runs.series)[-1]
        busy = runs.each(lambda one: f"{runs.count((many, one), 'busy_percent')}% busy")
        means = [runs.results[x, last[1]]["mean"] / 1000 for x in (some, many)]
        figures = (
            f"With {many} clients, the {runs.count(last, 'cores')} cores of the clients' machine were {busy}. "
            f"The clients and their driver used {runs.per(last, 'client_cpu_ms', 'ms'):.1f} cores "
            f"{runs.name(last[1])}, and the servers {runs.per(last, 'server_cpu_ms', 'ms'):.1f}. In that run the "
            f"busiest server thread worked {runs.per(last, 'busiest_thread_us', 'ms') / 1000:.0%} of the time, "
            f"the log's rounds added up to {runs.per(last, 'round_us', 'ms') / 1000:.0%}, and the mean latency was "
            f"{means[1]:.2f} ms, against {means[0]:.2f} ms with {some} clients.")
        if max(others_cores(runs, (many, one)) for one in runs.series) >= OTHERS_SHARE * runs.count(last, "cores"):
            figures = f"But other programs used the cores, too, so an idle machine may show another limit. {figures}"
        if not limits:
            return Evidence(figures, "So the rise has not ended within these runs.")
        if not all(limits.values()):
            return Evidence(figures, None)
        named = ", and ".join(f"{listed(names)} {runs.name(one)}" for one, names in limits.items())
        if len(limits) == len(runs.series) and len({tuple(names) for names in limits.values()}) == 1:
            named = listed(limits[runs.series[0]])
        return Evidence(figures, f"The limit is {named}, so further clients make each call wait longer.")
    return Answer(f"From {some} to {many} clients, a factor of {more:.1f}, throughput changes by a factor of "
                  f"{runs.each(lambda one: f'{factors[one]:.1f}')}.", True,
                  "the rise slows down only once the processors, one thread or the log are always busy", evidence)


QUESTIONS = {
    "reads": ("Reads and the replication factor", reads),
    "writes": ("Writes and the replication factor", writes),
    "partitions": ("More partitions", partitions),
    "scans": ("Scans", scans),
    "read-modify-write": ("Read-modify-write", read_modify_write),
    "rise": ("The rise with more clients", rise),
    "limit": ("The end of the rise", limit),
}


def explain(question: str, runs: Runs) -> str:
    """Returns a paragraph."""
    title, ask = QUESTIONS[question]
    try:
        answer = ask(runs)
    except KeyError:
        return f"**{title}.** *Runs are missing.*"
    differs = f"These figures differ from what the design predicts: {answer.prediction}."
    try:
        evidence = answer.evidence()
    except Uncounted:
        verdict = f"The design predicts that {answer.prediction}." if answer.is_as_predicted else differs
        return f"**{title}.** {answer.seen} {verdict} The logs lack the servers' counts that would show a cause."
    if answer.is_as_predicted and evidence.cause:
        return f"**{title}.** {answer.seen} {evidence.cause} {evidence.figures}"
    return f"**{title}.** {answer.seen} {evidence.figures} {differs}"
