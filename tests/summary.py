"""Collects the results, and ends each run with the costs, overruns, skips, failures and the line "N passed, N failed".

steps.py imports this plugin before pytest does, hence: PYTEST_DONT_REWRITE
"""

import collections
import dataclasses
import json
import os
import re

import pytest

import budget

OUTCOMES = PASSED, XFAILED, SKIPPED, FAILED = "passed", "xfailed", "skipped", "failed"  # the worst one is last
BUILT = "built"  # the outcome of the release build, which has a cost but is no test
COSTLIEST = 20


@dataclasses.dataclass
class Result:
    """Of one test."""
    stage: str
    outcome: str = PASSED
    reason: str = ""
    seconds: float = 0.0
    processor_s: float = 0.0
    session: int = 0  # of its processes


def pytest_addoption(parser):
    option = parser.getgroup("madkv").addoption
    option("--expected-skips", metavar="PATTERN", help="a skip fails unless this regular expression finds its reason")
    option("--results", metavar="FILE", help="add the results to FILE, and sum up all that it holds")


def pytest_configure(config):
    if not hasattr(config, "workerinput") and config.option.planned:
        config.pluginmanager.register(Summary(config.option))


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    """Runs in the test's own process, so the processor time is the test's."""
    report = (yield).get_result()
    report.stage = item.get_closest_marker("stage").args[0]
    report.processor_s, report.session = sum(os.times()[:4]), os.getsid(0)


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
    """As a plugin, it collects the reports of one step's workers. steps.py has another one for the whole run."""

    def __init__(self, option):
        self.option = option
        self.results = {}

    def load(self, path):
        """Adds the results in that file, if it exists. A test that has failed in any run stays failed."""
        if os.path.exists(path):
            with open(path, encoding="utf-8") as file:
                for name, fields in json.load(file).items():
                    if name not in self.results or fields["outcome"] == FAILED:
                        self.results[name] = Result(**fields)

    def save(self):
        with open(self.option.results, "w", encoding="utf-8") as file:
            json.dump({name: dataclasses.asdict(result) for name, result in self.results.items()}, file)

    def fail(self, reason):
        """Notes a failure that belongs to no test."""
        self.results[f"run {len(self.results)}"] = Result("collection", FAILED, reason)

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_logreport(self, report):
        report.nodeid = re.sub(r"@\w+$", "", report.nodeid)  # xdist appends the group, and --lf would not find that
        result = self.results.setdefault(report.nodeid, Result(getattr(report, "stage", "collection")))
        outcome, reason = judge(report, self.option.expected_skips)
        if OUTCOMES.index(outcome) > OUTCOMES.index(result.outcome):
            result.outcome, result.reason = outcome, reason
        if report.when == "call":
            result.seconds = report.duration
        if report.when == "teardown":
            result.processor_s, result.session = report.processor_s, report.session

    def pytest_collectreport(self, report):
        if not report.passed:
            self.pytest_runtest_logreport(report)

    def pytest_sessionfinish(self):
        self.save()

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
                  f"{stage}: " + ", ".join(f"{count} {outcome}" for outcome, count in counts.most_common()))

    def print_overruns(self):
        """They fail no run, because a busy machine makes any test cost more."""
        costs = {name: result.processor_s for name, result in self.results.items()}
        if found := sorted(budget.overruns(costs, os.environ.get("MADKV_NIGHTLY") == "1"), reverse=True):
            how = "scaled by the release build" if budget.BUILD in costs else "not scaled: the tree was built before"
            print(f"\n{'allowed':>8} {'processor':>9}  overruns of tests/budget.txt ({how})")
            for cost, allowance, name in found:
                print(f"{allowance:8} {cost:9.0f}  {name}")

    def conclude(self, why_ended_early):
        if self.option.results:
            self.load(self.option.results)
            self.save()
        self.print_costs()
        if self.option.repeat == 1:
            self.print_overruns()
        print()
        for outcome in (XFAILED, SKIPPED, FAILED):
            for name, result in self.having(outcome).items():
                print(f"{outcome.upper()} {name}: {result.reason}")
        if why_ended_early:
            print(f"Not run: the later steps, because {why_ended_early}.")
        if self.option.tier == "1":
            print("Not run: the second tier, with most cluster tests, the pages, upgrades, chaos, sanitizers, "
                  "the viewer and linters. `tools/bootstrap test --tier 2` runs it.")
        if self.option.tier in ("1", "2"):
            print("Not run: the third tier, with mutants, older releases, models, clang, arm64 and full sizes. "
                  "`just test-nightly` runs it.")
        print(f"{len(self.having(SKIPPED))} skipped, {len(self.having(XFAILED))} expected to fail")
        print(f"{len(self.having(PASSED))} passed, {len(self.having(FAILED))} failed", flush=True)
