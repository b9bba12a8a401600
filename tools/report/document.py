"""The report as a document: the sections' texts, kept as they are, with figures where a line asks.

A line that begins with @ in a text is replaced:

    @diagram TEXT            the project's structure.svg, which TEXT describes
    @plot NAME               a picture of the specification's plot NAME
    @table NAME              the figures of that plot as a table, below the size of its runs and what disturbed them
    @counts NAME             what the servers counted in the runs of that plot
    @explain NAME QUESTION…  a paragraph on each question of explain.py, from the runs of that plot
    @verdicts                what the fuzz runs came to
    @outcome NUMBER          what one testcase came to
    @topology                the nodes and machines of the runs, by their logs
    @crashes                 all crashes that the runs observed
    @protocol                the protocol that the runs used, by their logs
    @comment NAME QUESTION   a place for people's own words (comments.py)

A paragraph that begins with a line `@if CONDITION` stands only if the logs meet that condition (see `conditions`).
The names of the group's members (members.md) stand below the title. Runs that are missing are named there,
with the recipes that make them.
"""

import collections
import contextlib
import datetime
import os
import shutil

from lab.observer import counted
import explain
import logs
import plots
from comments import Comments, read_edited

DASH = "–"
MEMBERS_FILE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "members.md")
MEMBERS_WANTED = "YOUR NAMES HERE"  # what it holds until people write to it
NOTICE = "<!-- A new report replaces this file, but for your words between the marks of a comment. -->"
KINDS = {"testcase": "testcase", "fuzz": "fuzz run", "bench": "benchmark run"}
# Columns of the servers' counts: a count, its divisor, and a factor.
COUNTS = {"writes a batch": ("writes", "rounds", 1), "round, ms": ("round_us", "rounds", 1e-3),
          "wait for a batch, ms": ("queue_us", "writes", 1e-3), "flushes a batch": ("flushes", "rounds", 1),
          "flush, ms": ("flush_us", "flushes", 1e-3), "servers' cores": ("server_cpu_ms", "ms", 1)}


class Document:
    """One report. `pictures`: whether to draw plots."""

    def __init__(self, spec, results, target, pictures):
        self.spec = spec
        self.results = results
        self.target = target
        self.pictures = pictures
        self.plots = {plot["name"]: plot for plot in spec.data["plots"]}
        self.path = os.path.join(target, spec.data["output"])
        self.comments = Comments(self.path)
        self.conditions = conditions(results)

    def write(self, has_appendix):
        """Replaces the old report in one step, since that holds the only copy of the comments."""
        os.makedirs(os.path.join(self.target, "plots"), exist_ok=True)
        parts = [f"# {self.spec.data['title']}", f"**Group members:** {members()}", NOTICE, self._dates(),
                 self._missing()]
        for heading, *files in self.spec.data["sections"] + [["Appendix", "../appendix.md"]] * has_appendix:
            parts.append(f"## {heading}")
            parts += [self._paragraph(text) for file in files for text in self.spec.text(file).strip().split("\n\n")]
        with open(self.path + ".new", "w", encoding="utf-8") as file:
            file.write("\n\n".join(filter(None, parts + self.comments.rest())) + "\n")
        os.replace(file.name, self.path)

    def _paragraph(self, text: str) -> str:
        is_wanted = True
        if text.startswith("@if "):
            condition, text = text.removeprefix("@if ").split("\n", 1)
            is_wanted = self.conditions[condition]
        if text.startswith("@comment "):
            return self.comments.place(*text.split(" ", 2)[1:], is_wanted)
        return "\n".join(map(self._line, text.splitlines())) if is_wanted else ""

    def _dates(self):
        if self.results.newest is None:
            return ""
        first, last = (datetime.datetime.fromtimestamp(when).strftime("%Y-%m-%d %H:%M")
                       for when in (self.results.oldest, self.results.newest))
        return f"Runs of {first} to {last}. Written by `just {self.spec.project}::report`."

    def _line(self, line):
        indent, at, rest = line.partition("@")
        if not at or indent.strip():
            return line
        word, *names = rest.split()
        return indent + getattr(self, "_insert_" + word)(*names)

    def _insert_diagram(self, *words: str) -> str:
        file = f"plots/{self.spec.project}-structure.svg"
        shutil.copyfile(os.path.join(self.spec.folder, "structure.svg"), os.path.join(self.target, file))
        return f"![{' '.join(words)}]({file})"

    # -- bench

    def _runs(self, name: str) -> explain.Runs:
        """The runs of a plot."""
        plot = self.plots[name]
        group = self.spec.groups[plot["of"]]
        names = list(group["words"])
        xs, series = (list(map(str, group["words"][plot[axis]])) for axis in ("x", "series"))
        results = {}
        for run in self.spec.of(group):
            place = tuple(run.words[names.index(plot[axis])] for axis in ("x", "series"))
            if result := self.results.get("bench", run.words):
                results[place] = result
        return explain.Runs(xs, series, results, lambda one: plots.series_name(plot["series_phrase"], one))

    def _insert_plot(self, name):
        plot, runs = self.plots[name], self._runs(name)
        if not runs.results:
            return "*No picture yet: none of its runs was made.*"
        if not self.pictures:
            return "*No picture was drawn; the figures are in the table.*"
        file = f"{self.spec.project}-{name}.png"
        try:
            plots.draw(plot, runs.x_values, runs.series, runs.results, os.path.join(self.target, "plots", file))
        except OSError as error:
            return f"*No picture: {error}.*"
        return f"![{plot['title']}](plots/{file})"

    def _insert_table(self, name):
        plot, runs = self.plots[name], self._runs(name)
        head = [cell for one in runs.series
                for cell in (f"{plots.series_name(plot['series_text'], one)}: ops/s", "mean ms", "p99 ms")]
        return explain.circumstances(runs) + table([plot["x_text"], *head], [
            [x.upper(), *(cell for one in runs.series
                          for cell in bench_cells(runs.results.get((x, one)), self.conditions["both-bench"]))]
            for x in runs.x_values], "--:")

    def _insert_explain(self, name: str, *questions: str) -> str:
        return "\n\n".join(explain.explain(question, self._runs(name)) for question in questions)

    def _insert_counts(self, name: str) -> str:
        plot, runs = self.plots[name], self._runs(name)
        rows = [[f"{x.upper()} {runs.name(one)}", *(count_cell(runs, (x, one), *how) for how in COUNTS.values())]
                for (x, one), result in runs.results.items() if result["counts"]]
        return table([plot["x_text"], *COUNTS], rows, "--:") if rows else "*These logs hold no counts.*"

    # -- the others

    def _log(self, run) -> str:
        """The text of a run's log; "" if the run is missing."""
        return next((text for made, text in self.results.made if made.log_name == run.log_name), "")

    def _verdict(self, run) -> str:
        return self.results.get(run.kind, run.words) or f"missing: `{run.recipe}`"

    def _insert_verdicts(self):
        group = self.spec.groups["fuzz"]
        runs = self.spec.of(group)
        texts = list(map(self._log, runs))
        columns = {"outcome": list(map(self._verdict, runs)),
                   "fuzzer": [text and ("MadKV's" if logs.is_own(text) else "the course's") for text in texts],
                   "calls answered": [logs.first(r"^(\d+) of \d+ calls answered", text) for text in texts],
                   "slowest call": [logs.first(r"the slowest in ([\d.]+ ms)", text) for text in texts],
                   "observed crashes": [few_crashes(logs.observed(text, "Crashes")) for text in texts]}
        columns = {title: cells for title, cells in columns.items() if any(cells)}
        return table([*group["columns"], *columns],
                     [[*run.words, *(cell or DASH for cell in cells)] for run, *cells in zip(runs, *columns.values())])

    def _insert_outcome(self, number: str) -> str:
        run = next(run for run in self.spec.runs if run.kind == "testcase" and run.words == (number,))
        measured = logs.first(r"(no client waited longer than .*|each got the right answer within .*)", self._log(run))
        return f"Outcome: **{self._verdict(run)}**" + (f"; {measured}." if measured else ".")

    def _grouped(self, what: str) -> dict[str | None, str]:
        """Says for each value of a line of the logs how many runs have it."""
        kinds = collections.defaultdict(collections.Counter)
        for run, text in self.results.made:
            kinds[logs.observed(text, what)][KINDS[run.kind]] += 1
        return {value: explain.listed(counted(count, kind) for kind, count in counts.items())
                for value, counts in kinds.items()}

    def _insert_topology(self) -> str:
        parts = [f"`report-all` made {runs} on one machine: {machine}. Each run had a fresh service. All nodes and "
                 "clients were processes on loopback, and shared that machine's processors and disk."
                 if machine else f"The logs of {runs} do not say which machines ran them."
                 for machine, runs in self._grouped("Machine").items()]
        if rows := sorted([topology, runs] for topology, runs in self._grouped("Topology").items() if topology):
            parts.append(table(["nodes, as the runs observed them", "runs"], rows))
        return "\n\n".join(parts) or "*No topology yet: no run was made.*"

    def _insert_crashes(self) -> str:
        return "\n".join(f"- `{run.recipe}`: {crashes}" for run, text in self.results.made
                         if (crashes := logs.observed(text, "Crashes")) not in (None, "none")) or "*No log names one.*"

    def _insert_protocol(self):
        named = sorted(((name, runs) for name, runs in self.results.protocols.items() if name),
                       key=lambda pair: -len(pair[1]))
        if not named:
            return "*No log names the protocol that ran.*"
        (name, runs), *others = named
        if len(self.results.protocols) == 1:
            return f"In all runs of this report, the partitions used {name}."
        lines = [f"In {len(runs)} of {len(self.results.found)} runs, the partitions used {name}."]
        lines += [f"`{run.recipe}` used {other}." for other, some in others for run in some]
        if unnamed := self.results.protocols.get(None):
            lines.append(f"The logs of {counted(len(unnamed), 'run')} name no protocol.")
        return "\n".join(lines)

    def _missing(self):
        if not self.results.missing:
            return ""
        lines = [f"**{len(self.results.missing)} of {len(self.spec.runs)} runs are missing:**", ""]
        return "\n".join(lines + [f"- `{run.recipe}` ({why})" for run, why in self.results.missing])


def conditions(results) -> dict[str, bool]:
    """What `@if` can ask of the logs."""
    met = {f"{whose}-{kind}": any(run.kind == kind and logs.is_own(text) == (whose == "own")
                                  for run, text in results.made)
           for whose in ("own", "course") for kind in ("fuzz", "bench")}
    crashing = [text for run, text in results.made if run.is_crashing]
    return {**met, "both-bench": met["own-bench"] and met["course-bench"],
            "unknown-machines": any(not logs.observed(text, "Machine") for _, text in results.made),
            "unknown-crashes": any(not logs.observed(text, "Crashes") for text in crashing),
            "scripted-crashes": any(logs.observed(text, "Machine") for text in crashing)}


def few_crashes(crashes: str | None) -> str | None:
    """Counts the crashes of a list that is too long for a cell."""
    if not crashes or crashes.count(",") < 2:
        return crashes
    return f"{crashes.count(',') + 1} in all, {crashes.count('(leader)')} of a leader"


def table(head: list[str], rows: list[list[str]], alignment: str = "---") -> str:
    """`alignment` is that of all columns but the first."""
    lines = ["| " + " | ".join(cells) + " |" for cells in (head, *rows)]
    return "\n".join([lines[0], "|---" + f"|{alignment}" * (len(head) - 1) + "|", *lines[1:]])


def members():
    """The names of the group's members, as people wrote them down."""
    return " ".join(read_edited(MEMBERS_FILE).split())


def bench_cells(result, marks_course):
    """Throughput, mean and p99 as cells."""
    if result is None:
        return [DASH] * 3
    star = "\\*" if marks_course and result["calls_each"] is None else ""
    return [f"{star}{result['throughput']:,.0f}", f"{result['mean'] / 1000:.2f}", f"{result['p99'] / 1000:.1f}"]


def count_cell(runs: explain.Runs, place: explain.Place, name: str, unit: str, factor: float) -> str:
    with contextlib.suppress(explain.Uncounted):
        return f"{runs.per(place, name, unit) * factor:.2f}"
    return DASH
