"""A plugin for pytest that ends each run with the costs, the skips, the failures and the line "N passed, N failed"."""

import collections
import dataclasses
import json
import os
import re

import pytest

OUTCOMES = PASSED, XFAILED, SKIPPED, FAILED = "passed", "xfailed", "skipped", "failed"  # the worst one is last
COSTLIEST = 20


@dataclasses.dataclass
class Result:
    """Of one test."""
    stage: str
    outcome: str = PASSED
    reason: str = ""
    seconds: float = 0.0
    processor_s: float = 0.0


def pytest_addoption(parser):
    option = parser.getgroup("madkv").addoption
    option("--expected-skips", metavar="PATTERN", help="a skip fails unless this regular expression finds its reason")
    option("--results", metavar="FILE", help="add the results to FILE, and sum up all that it holds")


def pytest_configure(config):
    if not hasattr(config, "workerinput") and not config.option.collectonly and not config.option.help:
        config.pluginmanager.register(Summary(config.option))


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    """Runs in the test's own process, so the processor time is the test's."""
    report = (yield).get_result()
    report.stage = item.get_closest_marker("stage").args[0]
    report.processor_s = sum(os.times()[:4])


def judge(report, expected_skips):
    """Returns the outcome of one phase of a test, and the reason."""
    if report.failed or report.when == "???":  # pytest-forked: the test's process died, which no xfail excuses
        lines = str(report.longrepr).strip().splitlines() or [""]
        return FAILED, next((line[1:].strip() for line in lines if line.startswith("E ")), lines[0])
    if hasattr(report, "wasxfail"):
        return XFAILED, report.wasxfail
    if not report.skipped:
        return PASSED, ""
    reason = report.longrepr[2].removeprefix("Skipped: ")
    if expected_skips is not None and not re.search(expected_skips, reason):
        return FAILED, f"unexpected skip: {reason}"
    return SKIPPED, reason


class Summary:
    """Collects the reports of all workers."""

    def __init__(self, option):
        self.option = option
        self.results = {}
        if option.results and os.path.exists(option.results):
            with open(option.results, encoding="utf-8") as file:
                self.results = {name: Result(**fields) for name, fields in json.load(file).items()}
        self.earlier = set(self.results)

    def pytest_runtest_logreport(self, report):
        name = re.sub(r"@\w+$", "", report.nodeid)  # xdist appends the group
        result = self.results.setdefault(name, Result(getattr(report, "stage", "collection")))
        outcome, reason = judge(report, self.option.expected_skips)
        if OUTCOMES.index(outcome) > OUTCOMES.index(result.outcome):
            result.outcome, result.reason = outcome, reason
        if report.when == "call":
            result.seconds, result.processor_s = report.duration, report.processor_s

    def pytest_collectreport(self, report):
        if not report.passed:
            self.pytest_runtest_logreport(report)

    def pytest_sessionfinish(self, session, exitstatus):
        """A run that stopped early, or that found no test for a name, has failed."""
        ran = set(self.results) - self.earlier
        problems = [f"no test's name holds '{text}'" for text in self.option.named
                    if not any(text in name.partition("::")[2] for name in ran)]
        if not ran and not problems:
            problems = ["no test was selected"]
        if exitstatus in (pytest.ExitCode.INTERRUPTED, pytest.ExitCode.INTERNAL_ERROR):
            problems = ["the run stopped before its end"]
        if problems:
            self.results[f"run {len(self.results)}"] = Result("collection", FAILED, "; ".join(problems))
        if exitstatus in (pytest.ExitCode.OK, pytest.ExitCode.NO_TESTS_COLLECTED) and self.having(FAILED):
            session.exitstatus = pytest.ExitCode.TESTS_FAILED
        if self.option.results:
            with open(self.option.results, "w", encoding="utf-8") as file:
                json.dump({name: dataclasses.asdict(result) for name, result in self.results.items()}, file)

    def having(self, outcome):
        return {name: result for name, result in sorted(self.results.items()) if result.outcome == outcome}

    def print_costs(self):
        print(f"\n{'seconds':>8} {'processor':>9}  costliest tests")
        for name, result in sorted(self.results.items(), key=lambda pair: -pair[1].processor_s)[:COSTLIEST]:
            if result.processor_s >= 1:
                print(f"{result.seconds:8.0f} {result.processor_s:9.0f}  {name}")
        print(f"\n{'seconds':>8} {'processor':>9}  stage")
        for stage in sorted({result.stage for result in self.results.values()}):
            own = [result for result in self.results.values() if result.stage == stage]
            counts = collections.Counter(result.outcome for result in own)
            print(f"{sum(result.seconds for result in own):8.0f} {sum(result.processor_s for result in own):9.0f}  "
                  f"{stage}: " + ", ".join(f"{counts[outcome]} {outcome}" for outcome in OUTCOMES if counts[outcome]))

    def pytest_unconfigure(self):
        """pytest has printed its own last line by now."""
        self.print_costs()
        print()
        for outcome in (XFAILED, SKIPPED, FAILED):
            for name, result in self.having(outcome).items():
                print(f"{outcome.upper()} {name}: {result.reason}")
        if self.option.tier == "1":
            print("Not run: the second tier, with the costlier cluster tests, upgrades, packages, chaos, sanitizers, "
                  "the viewer and linters. `tools/bootstrap test --tier 2` runs it.")
        if self.option.tier in ("1", "2"):
            print("Not run: the third tier, with mutants, fresh seeds, models, clang, arm64 and all repetitions. "
                  "`just test-nightly` runs it.")
        print(f"{len(self.having(SKIPPED))} skipped, {len(self.having(XFAILED))} expected to fail")
        print(f"{len(self.having(PASSED))} passed, {len(self.having(FAILED))} failed", flush=True)
