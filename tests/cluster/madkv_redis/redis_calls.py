#!/usr/bin/env python3
"""Calls through Debian's client library for Redis: redis_calls.py PORT

Several threads set keys of their own and add to one counter. A line tells of each thousandth call. Afterwards every
answered write has to be there, and the last line says how many calls there were. Exit status: 0 all were there."""

import sys
import threading

import redis

THREADS = 10
CALLS = 10000  # all together


class Tally:
    """What all threads know."""

    def __init__(self):
        self.lock = threading.Lock()
        self.calls = 0
        self.added = 0          # to the counter, for sure
        self.maybe_added = 0
        self.values = {}        # key: its values, of which the first was answered last

    def count(self):
        """One more call was made."""
        with self.lock:
            self.calls += 1
            if self.calls % 1000 == 0:
                print(self.calls, "calls", flush=True)


def is_in_doubt(error):
    """Whether a write may have been made all the same."""
    return not str(error).startswith("TRYAGAIN")


def write(link, tally, number):
    """One thread's writes, one after the other."""
    for i in range(CALLS // THREADS // 2):
        key, value = f"key:{number}:{i % 50}", str(i)
        tally.count()
        try:
            link.set(key, value)
            tally.values[key] = [value]
        except redis.ResponseError as error:
            if is_in_doubt(error):
                tally.values.setdefault(key, [None]).append(value)
        tally.count()
        try:
            link.incr("counter")
            with tally.lock:
                tally.added += 1
        except redis.ResponseError as error:
            with tally.lock:
                tally.maybe_added += is_in_doubt(error)


def check_more(link):
    """What programs do beside that."""
    with link.pipeline(transaction=True) as pipe:
        assert pipe.incr("visits").expire("visits", 100).execute() == [1, True]
    assert 0 < link.ttl("visits") <= 100
    with link.pipeline(transaction=False) as pipe:
        for i in range(100):
            pipe.set(f"many:{i}", i)
        assert all(pipe.execute())
    assert sorted(link.scan_iter("many:*")) == sorted(f"many:{i}".encode() for i in range(100))
    assert link.mget([f"many:{i}" for i in range(100)]) == [str(i).encode() for i in range(100)]
    assert link.delete(*(f"many:{i}" for i in range(100))) == 100
    assert link.info()["loading"] == 0 and link.info("keyspace")["db0"]["keys"] > 0
    assert link.client_info()["name"] == link.client_list()[0]["name"] == "calls"


def main():
    """Runs all of it."""
    link = redis.Redis(port=int(sys.argv[1]), client_name="calls")
    tally = Tally()
    check_more(link)
    threads = [threading.Thread(target=write, args=(link, tally, number)) for number in range(THREADS)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    for key, values in tally.values.items():
        found = link.get(key)
        assert (found and found.decode()) in values, f"{key} is {found}, not one of {values}"
    counter = int(link.get("counter"))
    assert tally.added <= counter <= tally.added + tally.maybe_added, f"{counter} after {tally.added} additions"
    print(f"all there after {tally.calls} calls, {tally.maybe_added} in doubt", flush=True)


if __name__ == "__main__":
    main()
