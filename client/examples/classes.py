#!/usr/bin/env python3
"""Students attend classes: an index in each direction, and two rules that hold under any concurrency.

    classes.py enrol STUDENT CLASS | cancel CLASS | audit

MADKV_MANAGER_ADDRS names the cluster.
"""

import collections
import sys

import madkv

CLASSES_MAX, SEATS = 5, 22


def enrol(txn: madkv.Transaction, student: str, name: str) -> bool:
    """Returns false if the student has enough classes, or the class is full."""
    if txn.count(prefix=f"attends/{student}/") >= CLASSES_MAX or txn.count(prefix=f"roll/{name}/") >= SEATS:
        return False
    txn.put(f"attends/{student}/{name}", "")
    txn.put(f"roll/{name}/{student}", "")
    return True


def cancel(txn: madkv.Transaction, name: str) -> int:
    """Removes the class from both indexes, and returns the number of its students."""
    students = [key.decode().split("/")[2] for key, _ in txn.pairs(prefix=f"roll/{name}/")]
    for student in students:
        txn.delete(f"roll/{name}/{student}")
        txn.delete(f"attends/{student}/{name}")
    return len(students)


def audit(txn: madkv.Transaction) -> bool:
    """Returns true if the indexes agree, and both rules hold."""
    attends = sorted(key.split(b"/")[1:] for key, _ in txn.pairs(prefix="attends/"))
    rolls = sorted(key.split(b"/")[:0:-1] for key, _ in txn.pairs(prefix="roll/"))
    classes = collections.Counter(student for student, _ in attends)
    seats = collections.Counter(name for _, name in attends)
    return attends == rolls and max([0, *classes.values()]) <= CLASSES_MAX and max([0, *seats.values()]) <= SEATS


def main(words: list[str]) -> None:
    if (*words[:1], len(words)) not in (("enrol", 3), ("cancel", 2), ("audit", 1)):
        print("usage: classes.py enrol STUDENT CLASS | cancel CLASS | audit", file=sys.stderr)
        sys.exit(2)
    with madkv.Client() as store:
        if words[0] == "enrol":
            print(store.transact(lambda txn: enrol(txn, words[1], words[2])))
        elif words[0] == "cancel":
            print(store.transact(lambda txn: cancel(txn, words[1])))
        else:
            print(store.transact(audit))


if __name__ == "__main__":
    main(sys.argv[1:])
