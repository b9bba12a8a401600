"""What a project's report consists of, as data: tools/report/<project>/report.json, with the texts of its
sections beside it. Everything else in this folder knows no project by name.

    "project": "p3"                       whose recipes make the runs
    "title", "output"                     the report's first line; its file under report/
    "service"                             how a run's service is started (runner.py): "replicated",
                                          "partitioned" or "single"
    "sections": [[heading, file, ...], ...]
                                          in order; what stands in the files is kept as it is, but for
                                          lines that begin with @ (document.py)
    "runs": [{"name", "kind", ...}, ...]  kind: bench, fuzz or testcase; the parameters of its recipe
                                          without addresses either as "words" {parameter: values} (every
                                          combination) or as "list"; "calls" each client makes when
                                          report-all runs it, "calls_min" it may have made; "seconds" that
                                          each of the list takes (a benchmark's follow from its parameters)
    "plots": [{"name", "of", "x", "series", "style"}, ...]
                                          three panels (throughput, mean, p99) of a bench group, with a
                                          parameter as x-axis and one as series; bars or lines. "series_text"
                                          names a series in a key, and "series_phrase" in a sentence
"""

import itertools
import json
import os

import logs

HERE = os.path.dirname(os.path.abspath(__file__))
PARSERS = {"bench": logs.bench, "fuzz": logs.fuzz, "testcase": logs.testcase}
START_S = 2.0   # of a benchmark: its service starts and ends, and records are loaded
MIXES = {       # reads, writes and scans of an operation
    "a": (0.5, 0.5, 0), "b": (0.95, 0.05, 0), "c": (1, 0, 0), "d": (0.95, 0.05, 0), "e": (0, 0.05, 0.95),
    "f": (1, 0.5, 0)}
FILES = {"bench": "bench/bench-{}.log", "fuzz": "fuzz/fuzz-{}.log", "testcase": "tests/test{}.log"}


class Run:
    """One run of a recipe, and the log it leaves."""

    def __init__(self, project, group, words):
        self.project = project
        self.group = group
        self.kind = group["kind"]
        self.words = tuple(map(str, words))

    @property
    def log_name(self):
        """Path of its log below the project's directory."""
        return FILES[self.kind].format("-".join(self.words))

    @property
    def address(self):
        """What stands for the addresses in its recipe."""
        if self.kind == "testcase" and self.project != "p1":
            return None
        return {"p1": "SERVER", "p2": "MANAGER"}.get(self.project, "MANAGERS")

    @property
    def recipe(self):
        """What makes it, for people."""
        words = [*self.words, self.address] if self.address else self.words
        return f"just {self.project}::{self.kind} {' '.join(words)}"

    @property
    def is_crashing(self) -> bool:
        """Whether servers have to crash during it: one of three, or two of five."""
        return ("crashing", "yes") in zip(self.group.get("columns", ()), self.words)

    @property
    def likeness(self):
        """The same for runs whose calls are the same work."""
        return self.kind, self.words[1] if self.kind == "bench" else ""

    @property
    def seconds(self):
        """How long it takes, about, on a machine where it was never made."""
        if self.kind != "bench":
            return self.group["seconds"][self.group["list"].index(list(self.words))]
        named = dict(zip(self.group["words"], self.words))
        replicas = int(named.get("server_rf", self.project != "p1"))    # that write to disks
        return START_S + self.group["calls"] / 1e6 * operation_us(named["wload"], int(named["nclis"]), replicas)

    def log(self, directory):
        """Returns the text of its log, or raises logs.LogError."""
        path = os.path.join(directory, self.log_name)
        try:
            with open(path, encoding="utf-8", errors="replace") as file:
                return file.read()
        except FileNotFoundError:
            raise logs.LogError("there is no log") from None

    def read(self, directory):
        """Its result. logs.LogError: there is no whole log; the text says why."""
        text = self.log(directory)
        result = PARSERS[self.kind](text, self.group.get("calls_min", 0))
        if self.is_crashing and result == "PASSED":  # a failure is never hidden
            logs.require_crashes(text, int(self.words[0]) // 2)
        return result


def operation_us(wload, clients, replicas):
    """How long a client waits for an operation: what it takes alone, and for each client that the machine
    works for beside it. Fitted to runs on two slow cores, with something for the clients' pipes."""
    reads, writes, scans = MIXES[wload]
    return (reads * (250 + 70 * clients) + scans * (450 + 220 * clients)
            + writes * (350 + 155 * replicas + (70 + 5.5 * replicas) * clients))


class Spec:
    """A project's report."""

    def __init__(self, project):
        self.folder = os.path.join(HERE, "proj" + project[1:])
        with open(os.path.join(self.folder, "report.json"), encoding="utf-8") as file:
            self.data = json.load(file)
        self.project = self.data["project"]
        self.groups = {group["name"]: group for group in self.data["runs"]}
        self.runs = list({(run.kind, run.words): run for group in self.data["runs"]
                          for run in self.of(group)}.values())

    def of(self, group):
        """The runs of a group, in order."""
        words = group.get("list") or itertools.product(*group["words"].values())
        return [Run(self.project, group, each) for each in words]

    def text(self, file):
        """A section's text."""
        with open(os.path.join(self.folder, file), encoding="utf-8") as source:
            return source.read()


def projects():
    """Those that have a report."""
    return sorted("p" + name[4:] for name in os.listdir(HERE)
                  if name.startswith("proj") and os.path.isfile(os.path.join(HERE, name, "report.json")))


class Results:
    """What the runs' logs say."""

    def __init__(self, spec, directory):
        self.found, self.missing = {}, []   # (kind, words): result; (run, why)
        self.newest = self.oldest = None    # when logs were written
        self.protocols = {}                 # the runs, by the name of their protocol or by None
        self.made = []                      # (run, the text of its log) of those that were found
        for run in spec.runs:
            try:
                self.found[run.kind, run.words] = run.read(directory)
                self.made.append((run, text := run.log(directory)))
                self.protocols.setdefault(logs.protocol(text), []).append(run)
                self._note_time(os.path.getmtime(os.path.join(directory, run.log_name)))
            except logs.LogError as why:
                self.missing.append((run, str(why)))

    def _note_time(self, written):
        self.oldest = min(self.oldest or written, written)
        self.newest = max(self.newest or written, written)

    def get(self, kind, words):
        """A run's result, or None."""
        return self.found.get((kind, tuple(map(str, words))))
