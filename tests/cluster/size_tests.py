"""Tests transactions that reach several limits at once: on the sizes of keys and values, and on their number."""

import concurrent.futures

import pytest

from library_tests import python
from lab import partitioning
from lab.checks import require

# Draws transactions by a seed, and compares each answer and a mirror with a dictionary.
DRAWN = """
    import random, sys, madkv
    KEY_BYTES, VALUE_BYTES, ALL_BYTES, COUNT, ROUNDS = 511, 1024 * 1024, 1056 * 1024, 64, 40
    kv, prefix = madkv.Client(sys.argv[1], timeout=60), sys.argv[2]
    dice, model = random.Random(prefix), {}

    def near(limit):
        return dice.choice([limit, limit - 1, limit // 2, limit // 2 + 1, 2])

    def add_guards(check, guarded, broken, room):
        for key in guarded:
            if (key in model) == (key == broken):
                check.absent(key)
            elif key in model and len(model[key]) <= room and dice.random() < 0.2:
                check.has_value(key, model[key])
                room -= len(model[key])
            else:
                check.present(key)
        return room

    def add_writes(check, changed, room):
        after = dict(model)
        for index, key in enumerate(changed):
            kind = "put" if index == 0 else dice.choice(["put", "live", "live", "delete"])
            if kind == "put":
                after[key] = dice.randbytes(min(near(VALUE_BYTES), room))
                check.put(key, after[key])
                room -= len(after[key])
            elif kind == "live":
                check.live(key, 3600)
            else:
                check.delete(key)
                after.pop(key, None)
        return after

    keys = [f"{prefix}{number}/".encode().ljust(near(KEY_BYTES), b"k") for number in range(COUNT)]
    mirror = kv.mirror(prefix=prefix)
    for number in range(ROUNDS):
        largest = max(keys, key=lambda key: len(model.get(key, b"")))
        others = [key for key in keys if key != largest]
        guarded = [*dice.sample(others, near(COUNT) - 1), largest]
        changed = dice.sample(others, near(COUNT) - 1)
        broken = dice.choice([None, None, largest, largest, dice.choice(guarded)])
        check = madkv.Check()
        room = add_guards(check, guarded, broken, ALL_BYTES - sum(map(len, [*guarded, *changed, largest])))
        after = add_writes(check, changed, room)
        checked = kv.check(check.get(largest))
        if broken is None:
            right = checked.end.name == "HELD" and checked.items[-1].value == model.get(largest)
            model = after
        else:
            right = (checked.end.name == "NOT_HELD" and checked.which == guarded.index(broken) and
                     checked.items[checked.which].value == model.get(broken))
        if not right:
            sys.exit(f"round {number} ended with {checked.end.name} at {checked.which}, or with a wrong value")
    mirror.sync()
    print(kv.get_many(keys) == [model.get(key) for key in keys], dict(mirror) == model)
"""


@pytest.mark.parametrize("protocol", ["multipaxos", "raft", "chain"])
def test_transactions_at_the_limits_get_their_answers_also_while_slots_move(place, protocol):
    with place.cluster(1, 2, 3, protocol=protocol) as cluster, concurrent.futures.ThreadPoolExecutor() as threads:
        before = python(DRAWN, cluster.manager_addrs, "before")[0]
        moving = threads.submit(partitioning.change, cluster, 3)
        amid = python(DRAWN, cluster.manager_addrs, "amid")[0]
        moving.result()
        require(before == amid == "True True\n", f"the pairs and the mirror are right: {before!r}, then {amid!r}")


def test_transaction_over_partitions_gives_many_large_values_a_ttl(place):
    with place.cluster(1, 2, 1) as cluster:
        said, _ = python("""
            import sys, madkv
            check, kv = madkv.Check(), madkv.Client(sys.argv[1])
            for number in range(64):
                kv.put(f"key{number}", bytes(1024 * 1024))
                check.live(f"key{number}", 3600)
            print(madkv.Client(sys.argv[1], timeout=60).check(check).end.name)
            """, cluster.manager_addrs)
    require(said == "HELD\n", said)
