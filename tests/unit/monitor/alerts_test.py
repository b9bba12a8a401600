#!/usr/bin/env python3
"""Every problem that madkv-monitor knows has an alert: the general one, or one of its own.

usage: alerts_test.py TROUBLE_H ALERTS_YML
"""

import re
import sys

# Metrics with alerts of their own, and the problems that those tell of.
OWN = {
    "madkv_group_stopped": {"stopped"},
    "madkv_group_has_leader": {"no_leader"},
    "madkv_up": {"silent", "stranger", "garbled", "no_address"},
    "madkv_disk_full": {"disk_full"},
}


def read(path: str) -> str:
    """The text of a file."""
    with open(path, encoding="utf-8") as file:
        return file.read()


def words(expressions: list[str], operator: str) -> set[str]:
    """What the expressions compare the label `problem` with in that way."""
    found = re.findall(rf'madkv_problem\{{problem{operator}"([^"]*)"\}} == 1', "\n".join(expressions))
    return {word for alternatives in found for word in alternatives.split("|")}


def main() -> None:
    """Compares the table of problems with the alerts."""
    known = set(re.findall(r'X\(\w+, "(\w+)"', read(sys.argv[1])))
    expressions = re.findall(r"^ +expr: (.*)$", read(sys.argv[2]), re.M)
    left_out, told = words(expressions, "!~"), words(expressions, "=~")
    for metric, problems in OWN.items():
        if any(re.match(rf"{metric} == [01]$", expression) for expression in expressions):
            told |= problems
    if not known or not left_out:
        sys.exit(f"no problem is known, or no alert is general: {known}, {left_out}")
    if left_out - told or left_out - known:
        sys.exit(f"no alert tells of {left_out - told}; no such problem: {left_out - known}")


if __name__ == "__main__":
    main()
