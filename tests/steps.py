"""Runs the selected tests in steps, with one pytest for each. A step begins when the one before it has ended."""

import collections
import contextlib
import ctypes
import io
import json
import os
import subprocess
import sys
import tempfile
import time

import pytest

import budget
from summary import BUILT, FAILED, Result, Summary

CORES = len(os.sched_getaffinity(0))
WORKERS = {  # of each step, in their order
    "checks": CORES,
    "builds": 2,  # each takes all cores, except while meson configures it
    "compute": CORES + 1,  # unit tests with threads and disks mostly wait
    "clusters": 6,  # tests with real processes mostly wait
    "alone": 1,
}
PYTEST = ["-c", "tests/pytest.ini", "--rootdir=.", "-o", "testpaths=tests"]
PR_SET_CHILD_SUBREAPER = 36  # of prctl(2)
EXIT_USAGE = EXIT_INTERRUPTED = 2


class Plan:
    """A plugin for pytest that notes the options, and the selected tests of each step."""

    def __init__(self):
        self.option = None
        self.tests = {step: [] for step in WORKERS}
        self.problems = []  # reports of files that pytest cannot collect

    def pytest_collectreport(self, report):
        if not report.passed:
            self.problems.append(report)

    def pytest_collection_finish(self, session):
        self.option = session.config.option
        for item in session.items:
            self.tests[item.get_closest_marker("step").args[0]].append(item.nodeid)

    def misses(self):
        """Returns a complaint for each part of the selection that has found no test."""
        names = [name.partition("::")[2] for tests in self.tests.values() for name in tests]
        missed = [f"no test's name holds '{text}'" for text in self.option.named
                  if not any(text in name for name in names)]
        return missed if missed or names else ["no test was selected"]


def build(summary):
    """Returns true if the release build is up to date. A build from nothing tells the machine's speed."""
    is_new = not os.path.exists(".build/rel/wire/libwire.a")
    before = os.times()
    if subprocess.run(budget.BUILD.split(), check=False).returncode != 0:
        return False
    if is_new:
        after = os.times()
        summary.results[budget.BUILD] = Result("build", BUILT, "", after.elapsed - before.elapsed,
                                               sum(after[:4]) - sum(before[:4]))
    return True


def reap_orphans_until_end_of(process):
    """Returns their processor seconds by session. A test's own count lacks each process that outlives its parent, and
    most of a browser's do."""
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, ctypes.c_ulong(1))
    costs = collections.Counter()
    while (pid := os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOWAIT).si_pid) != process.pid:
        session = os.getsid(pid)
        _, _, usage = os.wait4(pid, 0)
        costs[session] += usage.ru_utime + usage.ru_stime
    return costs


def run_step(step, tests, words, summary):
    """Adds the results to the summary, and returns pytest's exit status."""
    workers = min(WORKERS[step], len(tests))
    words = [f"-n{workers if workers > 1 else 0}", *(word for word in words if word not in ("--lf", "--last-failed")),
             *(["-n0"] if step == "alone" else [])]
    with tempfile.TemporaryDirectory(prefix="madkv-step-") as folder:
        with open(f"{folder}/tests", "w", encoding="utf-8") as file:
            json.dump(tests, file)
        with subprocess.Popen(["setpriv", "--pdeathsig=TERM", sys.executable, "-B", "-m", "pytest", *PYTEST, *words,
                               "--no-header", f"--planned={folder}/tests", f"--results={folder}/results"]) as process:
            try:
                of_orphans = reap_orphans_until_end_of(process)
            finally:
                process.wait()  # Ctrl-C has reached pytest, too
                summary.load(f"{folder}/results")
    for result in filter(None, map(summary.results.get, tests)):
        result.processor_s += of_orphans.pop(result.session, 0)
    return process.returncode


def run_steps(plan, words, summary):
    """Returns why the run ended early, or None. A failed check or build ends it."""
    steps = [step for step, tests in plan.tests.items() if tests]
    first_with_programs = next((step for step in steps if step != "checks"), None)
    for step in steps:
        if step == first_with_programs and not build(summary):
            summary.fail("the release build failed")
            return "the release build failed"
        tests, began = plan.tests[step], time.monotonic()
        print(f"\nstep {step}: {len(tests)} selected", flush=True)
        status = run_step(step, tests, words, summary)
        print(f"step {step}: took {time.monotonic() - began:.0f} s", flush=True)
        failed = summary.having(FAILED)
        if not failed and (status != 0 or not summary.results.keys() >= set(tests)):
            summary.fail(f"the step {step} stopped before its end")
        if failed and step != steps[-1] and (step in ("checks", "builds") or 0 < plan.option.maxfail <= len(failed)):
            return f"the step {step} failed"
    return None


def run(words):
    """`words` are pytest's arguments. Returns the exit status of tests/run."""
    plan = Plan()
    with contextlib.redirect_stdout(io.StringIO()) as said:
        status = pytest.main([*PYTEST, *words, "--collect-only", "-qq"], plugins=[plan])
    if plan.option is None or status not in (pytest.ExitCode.OK, pytest.ExitCode.TESTS_FAILED,
                                             pytest.ExitCode.NO_TESTS_COLLECTED):
        print(said.getvalue(), end="")
        return EXIT_USAGE if status else 0
    summary = Summary(plan.option)
    for report in plan.problems:
        print(report.longrepr)
        summary.pytest_runtest_logreport(report)
    if misses := plan.misses():
        summary.fail("; ".join(misses))
    try:
        summary.conclude(run_steps(plan, words, summary))
    except KeyboardInterrupt:
        summary.fail("the run stopped before its end")
        summary.conclude("the run was interrupted")
        return EXIT_INTERRUPTED
    return 1 if summary.having(FAILED) else 0
