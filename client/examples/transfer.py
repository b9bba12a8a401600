"""Money that moves from one account to another one, wherever the two are, and never below 0: both change at once, or
neither does.

    python3 transfer.py 127.0.0.1:3666,127.0.0.1:3667,127.0.0.1:3668 ann bob 25     (the managers' addresses)
"""

import sys

import madkv


def transfer(store: madkv.Client, source: str, target: str, amount: int) -> list[int]:
    """What both hold then."""
    while True:
        item = store.check(madkv.Check().get(source)).items[0]
        if int(item.value or b"0") < amount:
            sys.exit(f"{source} has only {int(item.value or b'0')}")
        done = store.check(madkv.Check().has_version(source, item.version).add(source, -amount).add(target, amount))
        if done:
            return [int(item.value or b"0") for item in done.items]
        if done.end is not madkv.End.NOT_HELD:  # else somebody else changed the account meanwhile
            sys.exit(f"{(source, target)[done.which]} holds no whole number, or the sum is too large")


if __name__ == "__main__":
    with madkv.Client(sys.argv[1]) as client:
        for name, held in zip(sys.argv[2:4], transfer(client, sys.argv[2], sys.argv[3], int(sys.argv[4]))):
            print(name, held)
