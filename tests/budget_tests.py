"""budget.txt keeps its limits, and budget.py reads it rightly."""

import os

import pytest

import budget
import releases
from harness import need_build
from lab import cluster as local
from lab.checks import Failure
from lab.processes import execute

SMALL = """[one]
1 300 300 tools/build rel
2  10  10 tests/
2  20  90 tests/a.py::test_soak
[other]
3   -  40 tests/a.py::test_soak[raft]
"""

pytestmark = pytest.mark.stage("style")


def test_allowances_stay_within_the_limits():
    for group, total, limit in budget.sums():
        print(f"{group}: {total} of {limit}")
    assert not budget.excesses()


def test_each_row_has_a_test():
    """Otherwise a renamed test would change its tier without a word."""
    need_build("rel", ["build.ninja"])
    listed = execute([os.path.join(local.ROOT, "tests", "run"), "--nightly", "--collect-only", "-q", "--assert=plain"],
                     env={"PYTEST_ADDOPTS": ""}).succeeded()
    used = {budget.row_of(name).prefix for name in listed.splitlines() if "::" in name}
    assert not budget.rows().keys() - used - {budget.BUILD}


def test_ci_refuses_to_build_an_older_release():
    with pytest.raises(Failure, match="give it tier 3"):
        releases.programs(releases.ALL[-2])


@pytest.mark.parametrize("line, group, room", [("1 {} 1 tests/b", "the first tier", budget.FIRST_TIER_MAX - 300),
                                               ("2 {} 1 tests/b", "CI", budget.CI_MAX - 330),
                                               ("3 - {} tests/b", "the part other", budget.PART_MAX - 340)])
def test_one_second_too_many_is_noticed(monkeypatch, line, group, room):
    monkeypatch.setattr(budget, "rows", lambda: budget.parse(SMALL + line.format(room)))
    assert not budget.excesses()
    room += 1
    assert [f"of {group} add up" in excess for excess in budget.excesses()] == [True]


@pytest.mark.parametrize("line", ["4 1 1 tests/b", "2 - 1 tests/b", "3 1 1 tests/b", "2 -1 1 tests/b", "2 1 tests/b",
                                  "2 1 1 tests/", "[two words]"])
def test_bad_line_is_named(line):
    with pytest.raises(ValueError, match="^tests/budget.txt:7: given"):
        budget.parse(SMALL + line)


def test_overruns_go_by_the_row_the_size_and_the_machine(monkeypatch):
    monkeypatch.setattr(budget, "rows", lambda: budget.parse(SMALL))
    costs = {"tests/a.py::test_soak[chain]": 15, "tests/a.py::test_soak[paxos]": 15, "tests/a.py::test_soak[raft]": 40,
             "tests/a.py::test_new": 8}
    new = (8, budget.CHEAP_MAX, "tests/a.py::test_new (needs a row)")
    assert list(budget.overruns(costs, False)) == [new, (30, 20, "tests/a.py::test_soak")]
    assert list(budget.overruns(costs, True)) == [new]
    assert not list(budget.overruns({**costs, budget.BUILD: 600}, False))
