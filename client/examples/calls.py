#!/usr/bin/env python3
"""Every call once, then many at a time: calls.py 127.0.0.1:3666,... (the managers' addresses)"""

import sys

import madkv


def main() -> None:
    """Prints what each call answers."""
    if len(sys.argv) != 2 or sys.argv[1].startswith("-"):
        print("usage: calls.py ADDRESS,...", file=sys.stderr)
        sys.exit(2)
    with madkv.Client(sys.argv[1], timeout=60) as store:
        store.put("fruit", "apple")
        print("fruit was", store.swap("fruit", "pear"))
        print("fruit is", store.get("fruit"))
        for key, value in store.scan("a", "z"):
            print(f"{key!r}: {value!r}")
        print("fruit is", "gone" if store.delete("fruit") else "unknown")

        for number in range(madkv.CALLS_MAX):
            store.start(madkv.Action.PUT, f"many{number}", "v")
        done = 0
        while (result := store.wait()) is not None:
            if result.error is not None:
                raise result.error
            done += 1
        print(done, "calls done")


if __name__ == "__main__":
    main()
