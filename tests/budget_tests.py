"""budget.txt keeps its limits, and budget.py reads it rightly."""

import os
import re

import pytest

import budget
import releases
from harness import need_build
from lab import cluster as local, revisions
from lab.checks import Failure
from lab.processes import execute

SMALL = """[one]
1 300 300 tools/build rel
2  10  10 tests/
2  20  90 tests/a.py::test_soak
[other]
3   -  40 tests/a.py::test_soak[raft]
"""

# Tests of promises that the newest release's CI lacks, by the beginning of their names. A release empties this set.
MUST_STAY = {
    "tests/cluster/follower_tests.py",
    "tests/cluster/madkv_consul/failover_tests.py",
    "tests/cluster/madkv_consul/patroni_tests.py",
    "tests/cluster/madkv_http/network_tests.py::test_http_holders_never_overlap",
    "tests/cluster/power_",
    "tests/mutants/flush_tests.py",
    "tests/unit/meson_tests.py::test_release_build[scene-",
    "tests/cluster/backup_tests.py::test_salvage_saves_what_one_of_three_replicas_has",
    "tests/cluster/disk_tests.py::test_stalled_disk_of_the_leader_moves_the_leadership",
    "tests/cluster/madkv_redis/redis_partition_tests.py::test_redis_clients_on_both_sides_of_a_cut_get_no_wrong_answer",
    "tests/cluster/runs_tests.py::test_runs_survive_power_loss_and_are_read_by_every_tool[sorted]",
    "tests/unit/meson_tests.py::test_release_build[deal-model]"}
# Tests of the newest release's CI that may be gone from it, by a part of their name. Each has the test that now keeps
# its promise, or the reason why it kept none. A release empties this table.
MAY_LEAVE: dict[str, str] = {}

pytestmark = pytest.mark.stage("style")


def collected(tree, *flags):
    listed = execute([os.path.join(tree, "tests", "run"), *flags, "--collect-only", "-q", "--assert=plain"],
                     env={"PYTEST_ADDOPTS": "", "MADKV_NIGHTLY": "", "MADKV_SEED": "1", "MADKV_BUILD": "rel"})
    return {name for name in listed.succeeded().splitlines() if "::" in name}


def left_ci(before, now):
    """Returns the tests that have tier 3 now, or whose function CI no longer runs in any file."""
    def function_of(name):
        return re.search(r"::(\w+)(\[|$)", name)[1]
    functions = set(map(function_of, now))
    return sorted(name for name in before - now if not any(part in name for part in MAY_LEAVE)
                  and (budget.row_of(name).tier == "3" or function_of(name) not in functions))


def test_allowances_stay_within_the_limits():
    for group, total, limit in budget.sums():
        print(f"{group}: {total} of {limit}")
    assert not budget.excesses()


def test_each_row_has_a_test():
    """Otherwise a renamed test would change its tier without a word. The same list shows that MUST_STAY is in CI."""
    need_build("rel", ["build.ninja"])
    names = collected(local.ROOT, "--nightly")
    for beginning in MUST_STAY:
        tiers = {budget.row_of(name).tier for name in names if name.startswith(beginning)}
        assert tiers and "3" not in tiers, f"{beginning} has left CI: {budget.RULE}"
    used = {budget.row_of(name).prefix for name in names}
    assert not budget.rows().keys() - used - {budget.BUILD}


@pytest.mark.stage("cluster")  # it needs the release's build, which lists the unit tests
def test_no_test_has_left_ci():
    before = collected(revisions.source_of(releases.programs(releases.NEWEST)))
    assert len(before) > 500
    left = left_ci(before, collected(local.ROOT))
    assert not left, f"{budget.RULE}; name a renamed or needless test in MAY_LEAVE of tests/budget_tests.py"


def test_moved_and_removed_tests_are_noticed(monkeypatch):
    monkeypatch.setattr(budget, "rows", lambda: budget.parse(SMALL))
    now = {"tests/a.py::test_soak[chain]", "tests/b.py::test_in_another_file"}
    gone = ["tests/a.py::Page::test_removed", "tests/a.py::test_soak[raft]"]
    before = {"tests/a.py::test_soak[chain]", "tests/a.py::test_in_another_file", *gone}
    assert left_ci(before, now) == gone
    monkeypatch.setitem(MAY_LEAVE, "test_removed", "a reason")
    assert left_ci(before, now) == gone[1:]


def test_ci_refuses_to_build_an_older_release():
    with pytest.raises(Failure, match="give it tier 3"):
        releases.programs(releases.FORMAT_10)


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
