"""Money that moves from one account to another one, wherever the two are, and never below 0: both change at once, or
neither does.

    python3 transfer.py 127.0.0.1:3666,127.0.0.1:3667,127.0.0.1:3668 ann bob 25     (the managers' addresses)
"""

import sys

import madkv


def transfer(store: madkv.Client, source: str, target: str, amount: int) -> list[int]:
    """What both hold then."""
    def move(transaction: madkv.Transaction) -> list[int]:
        has, gets = (int(value or b"0") for value in transaction.get_many([source, target]))
        if has < amount:
            raise ValueError(f"{source} has only {has}")
        transaction.put(source, str(has - amount))
        transaction.put(target, str(gets + amount))
        return [has - amount, gets + amount]
    return store.transact(move)


def main() -> None:
    """Prints both balances."""
    if len(sys.argv) != 5 or not sys.argv[4].isdecimal() or sys.argv[2] == sys.argv[3]:
        print("usage: transfer.py ADDRESS,... FROM TO AMOUNT", file=sys.stderr)
        sys.exit(2)
    addresses, source, target, amount = sys.argv[1:]
    try:
        with madkv.Client(addresses) as store:
            balances = transfer(store, source, target, int(amount))
    except (ValueError, madkv.Error) as error:
        sys.exit(str(error))
    for name, balance in zip((source, target), balances):
        print(name, balance)


if __name__ == "__main__":
    main()
