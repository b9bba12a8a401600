"""Reads budget.txt, adds up its allowances, and compares them with the costs of a run."""

import collections
import dataclasses
import functools
import os
import re

TABLE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "budget.txt")
BUILD = "tools/build rel"  # the row of the full release build, which defines the speed of the table's machine
# In processor seconds. Two cores give about 110 a minute, since some tests leave them idle.
FIRST_TIER_MAX = 605
CI_MAX = 5500
PART_MAX = 3300
CHEAP_MAX = 5  # of a test that shares the row of its file or folder
RULE = "shrink a test or share a build, but move no test of a promise out of CI"


@dataclasses.dataclass(frozen=True)
class Row:
    """The tests that begin with `prefix` share these allowances, unless a longer prefix fits them."""
    prefix: str
    part: str  # of the long run
    tier: str
    small: int  # in CI
    full: int  # in the long run


def parse(text):
    """Returns the rows by their prefixes. Raises ValueError for a bad line."""
    found, part = {}, None
    for number, line in enumerate(map(str.strip, text.splitlines()), 1):
        row = re.fullmatch(r"(?:([12])\s+([0-9]+)|3\s+-)\s+([0-9]+)\s+(\S.*)", line)
        if heading := re.fullmatch(r"\[([a-z-]+)\]", line):
            part = heading[1]
        elif row and part and row[4] not in found:
            found[row[4]] = Row(row[4], part, row[1] or "3", int(row[2] or 0), int(row[3]))
        elif line and not line.startswith("#"):
            raise ValueError(f"tests/budget.txt:{number}: given '{line}', expected a tier, an allowance in CI (- in "
                             "tier 3), one in the long run, and tests that no other row names, below a [part]")
    return found


@functools.cache
def rows():
    with open(TABLE, encoding="utf-8-sig") as file:
        return parse(file.read())


def parts():
    return list(dict.fromkeys(row.part for row in rows().values()))


@functools.cache
def row_of(name):
    """`name` is pytest's name of a test. The row `tests/` also takes a test from outside that folder."""
    return rows()[max(filter(name.startswith, rows()), key=len, default="tests/")]


def sums():
    """Yields each group of tests that has a limit, the sum of its allowances, and that limit."""
    table = rows().values()
    yield "the first tier", sum(row.small for row in table if row.tier == "1"), FIRST_TIER_MAX
    yield "CI", sum(row.small for row in table), CI_MAX
    for part in parts():  # each may run on a machine of its own, and build there
        yield f"the part {part}", sum(row.full for row in table if row.part == part or row.prefix == BUILD), PART_MAX


def excesses():
    return [f"the allowances of {group} add up to {total}; expected at most {limit}: {RULE}"
            for group, total, limit in sums() if total > limit]


def overruns(costs, is_full):
    """Yields the cost, the allowance and the name of each row or test that cost too much. `costs` has the processor
    seconds of each test. If it has those of the release build, all are scaled to the table's machine."""
    scale = rows()[BUILD].small / costs[BUILD] if costs.get(BUILD) else 1
    spent = collections.Counter()
    for name, cost in costs.items():
        row = row_of(name)
        spent[row] += scale * cost
        if "::" in name and "::" not in row.prefix and row.tier != "3" and round(scale * cost) > CHEAP_MAX:
            yield scale * cost, CHEAP_MAX, f"{name} (needs a row)"
    for row, cost in spent.items():
        allowance = row.full if is_full or row.tier == "3" else row.small
        if round(cost) > allowance:
            yield cost, allowance, row.prefix
