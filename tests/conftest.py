"""Selects and orders the tests, and gives each its environment. steps.py runs them, and summary.py reports."""

import argparse
import ctypes
import fcntl
import functools
import json
import os
import re
import shutil
import signal
import sys
import zlib

import pytest

import budget
from steps import WORKERS

TOP = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[:0] = [os.path.join(TOP, folder) for folder in ("tools", "tests/cluster")]
os.environ.update(
    TSAN_OPTIONS=f"suppressions={TOP}/tests/tsan.supp:halt_on_error=0:exitcode=66:second_deadlock_stack=1",
    ASAN_OPTIONS="detect_leaks=1:abort_on_error=0:exitcode=99:detect_stack_use_after_return=1",
    UBSAN_OPTIONS="halt_on_error=1:print_stacktrace=1:exitcode=99",
    CK_TIMEOUT_MULTIPLIER="10",  # sanitizers are slow, and so is a busy machine
    PATH=f"{os.environ['PATH']}:{TOP}/.build/rivals/usr/bin:{TOP}/.build/rivals/usr/sbin",  # see tools/deps' unpack
    MADKV_BUILD=os.environ.get("MADKV_BUILD") or "rel")

pytest_plugins = ["summary"]

PR_SET_PDEATHSIG = 1  # of prctl(2)
COURSE_LOGS = [f"/tmp/madkv-{project}/{kind}" for project in ("p1", "p2", "p3") for kind in ("bench", "fuzz", "tests")]
SPARED = ".spared"  # behind the name of such a folder, while a test runs
NIGHTLY_STAGES = ("mutants", "models", "seeds", "clang", "arm64")  # of the third tier


def part(text):
    if text in budget.parts():
        return text
    found = re.fullmatch(r"([0-9]{1,4})/([0-9]{1,4})", text)
    if not found or not 1 <= int(found[1]) <= int(found[2]):
        raise argparse.ArgumentTypeError(f"given '{text}', expected K/N with K from 1 to N, such as 2/8, or one of "
                                         + ", ".join(budget.parts()))
    return int(found[1]), int(found[2])


def pytest_addoption(parser):
    option = parser.getgroup("madkv").addoption
    option("--stage", action="append", default=[], help="only the tests of this stage (repeatable)")
    option("--tier", choices=("1", "2", "3"), help="only the tests of this tier")
    option("--part", type=part, default=(1, 1), help="only this part of tests/budget.txt, or the K-th of N: K/N")
    option("--step", action="append", choices=list(WORKERS), help="only the tests of this step (repeatable)")
    option("--planned", metavar="FILE", help=argparse.SUPPRESS)  # steps.py names the tests of one step there
    option("--named", action="append", default=[], metavar="TEXT", help="only tests whose name holds TEXT (repeatable)")
    option("--long", action="store_true", help="the long tests instead of the others")
    option("--repeat", type=int, default=1, metavar="N", help="run each test N times")


def has(item, marker):
    return item.get_closest_marker(marker) is not None


def stage_of(item):
    return item.get_closest_marker("stage").args[0]


def tier_of(item):
    return "3" if has(item, "long") or stage_of(item) in NIGHTLY_STAGES else budget.row_of(item.nodeid).tier


def step_of(item):
    if has(item, "step"):
        return item.get_closest_marker("step").args[0]
    if has(item, "alone"):
        return "alone"
    if stage_of(item) in ("style", "lint"):
        return "checks"
    return "clusters" if item.nodeid.startswith(("tests/cluster/", "tests/fault_")) else "compute"


def is_in_part(item, wanted):
    """Goes by the name alone, so that the parts fit together even if each runs on another machine."""
    if isinstance(wanted, str):
        return budget.row_of(item.nodeid).part == wanted
    number, count = wanted
    return zlib.crc32(item.nodeid.encode()) % count == number - 1


def passes_filters(item, option):
    return ((not option.stage or stage_of(item) in option.stage) and (not option.step or step_of(item) in option.step)
            and (not option.named or any(text in item.name for text in option.named))
            and option.tier in (None, tier_of(item)) and is_in_part(item, option.part))


def is_selected(item, option):
    """The third tier runs only if the command asks for it: as a whole, or by the name of a test or a stage."""
    if not passes_filters(item, option):
        return False
    if stage_of(item) == "seeds" and not (option.stage or option.named):  # a search, which may fail on any commit
        return False
    if option.long:
        return has(item, "long")
    if tier_of(item) != "3" or option.tier == "3" or os.environ.get("MADKV_NIGHTLY") == "1":
        return True
    return not has(item, "long") and bool(option.named or (option.stage and stage_of(item) in NIGHTLY_STAGES))


def rank(item):
    """The longest come first, so that the workers end together. The course's tests all run on one worker."""
    row = budget.row_of(item.nodeid)
    allowance = row.full if os.environ.get("MADKV_NIGHTLY") == "1" else row.small
    return not has(item, "course"), -allowance if "::" in row.prefix else 0


@functools.cache
def planned(path):
    with open(path, encoding="utf-8") as file:
        return set(json.load(file))


def pytest_ignore_collect(collection_path, config):
    """The workers of a step import only the files with its tests."""
    if config.option.planned and collection_path.name.endswith("_tests.py"):
        prefix = os.path.relpath(collection_path, TOP) + "::"
        return not any(name.startswith(prefix) for name in planned(config.option.planned))
    return None


def pytest_generate_tests(metafunc):
    if (count := metafunc.config.option.repeat) > 1:
        metafunc.fixturenames.append("repetition")
        metafunc.parametrize("repetition", range(count))


@pytest.hookimpl(tryfirst=True)  # xdist reads the groups in its own hook
def pytest_collection_modifyitems(config, items):
    chosen, left_out = [], []
    for item in items:
        if item.nodeid.startswith("tests/sim/viewer/"):
            item.add_marker(pytest.mark.stage("viewer"))
        elif not has(item, "stage"):
            item.add_marker(pytest.mark.stage("unit"))
        item.add_marker(pytest.mark.step(step_of(item)))
        if has(item, "course"):
            item.add_marker(pytest.mark.xdist_group("course"))
        option = config.option
        is_chosen = item.nodeid in planned(option.planned) if option.planned else is_selected(item, option)
        (chosen if is_chosen else left_out).append(item)
    items[:] = sorted(chosen, key=rank)
    config.hook.pytest_deselected(items=left_out)


@pytest.fixture(autouse=True)
def own_session(request):
    """pytest-forked gives each test a process. In a session of its own it does not wait behind the compilers and loads
    of other tests. Ctrl-C does not reach that session, so the test ends its processes when pytest ends."""
    os.setsid()
    os.environ["MADKV_TIER"] = tier_of(request.node)  # for releases.programs
    signal.signal(signal.SIGINT, signal.default_int_handler)  # a script's background job inherits both as ignored
    signal.signal(signal.SIGQUIT, signal.SIG_DFL)
    signal.signal(signal.SIGHUP, lambda *_: os.killpg(0, signal.SIGKILL))
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, ctypes.c_ulong(signal.SIGHUP))
    with open(__file__, "rb") as machine:
        fcntl.flock(machine, fcntl.LOCK_EX if has(request.node, "alone") else fcntl.LOCK_SH)
        yield


@pytest.fixture(autouse=True)
def course_logs_spared(request):
    """Tests write where the course's recipes do, and some make runs that fail on purpose. The user's logs are put back,
    so that no report is made of the tests' logs."""
    paths = COURSE_LOGS if has(request.node, "course") else []
    for path in paths:
        if os.path.exists(path) and not os.path.exists(path + SPARED):
            os.rename(path, path + SPARED)
    yield
    for path in paths:
        shutil.rmtree(path, ignore_errors=True)
        if os.path.exists(path + SPARED):
            os.rename(path + SPARED, path)
