#!/usr/bin/env python3
"""Scripts through Debian's client library for Redis: redis_scripts.py PORT

Locks first. Then several threads add to one counter with a script that reads it, writes it, and notes each new value
under a key of its own. A line tells of each thousandth call. Exit status: 0 each addition that was answered counts
once, and no two had the same number."""

import sys
import threading

import redis

THREADS = 5
CALLS = 4000  # all together
ADD = """
local sum = tonumber(redis.call('get', KEYS[1]) or 0) + 1
redis.call('set', KEYS[1], sum)
return sum
"""


def check_locks(link):
    """Taken, prolonged and released by its owner, and by nobody else."""
    lock, other = (link.lock("door", timeout=100, blocking_timeout=0.1) for _ in range(2))
    assert lock.acquire() and not other.acquire()
    assert lock.extend(100) and 100 < link.ttl("door") <= 200
    assert lock.reacquire() and link.ttl("door") <= 100
    other.local.token = b"foreign"
    for act in (other.release, lambda: other.extend(1), other.reacquire):
        other.local.token = b"foreign"
        try:
            act()
            raise AssertionError("a foreign lock was taken for its own")
        except redis.exceptions.LockError:
            pass
    lock.release()
    assert not link.exists("door")
    with other:
        assert other.owned()


class Tally:
    """What all threads know."""

    def __init__(self):
        self.lock = threading.Lock()
        self.calls = 0
        self.doubts = 0
        self.sums = []

    def count(self):
        """One more call was made."""
        with self.lock:
            self.calls += 1
            if self.calls % 1000 == 0:
                print(self.calls, "calls", flush=True)


def add(script, tally):
    """One thread's additions. An error that says that nothing was changed has to be right."""
    for _ in range(CALLS // THREADS):
        tally.count()
        try:
            tally.sums.append(script(keys=["sum"]))
        except redis.ResponseError as error:
            with tally.lock:
                tally.doubts += str(error).startswith("INDOUBT")
            assert str(error).startswith(("INDOUBT", "TRYAGAIN")) or "nothing was changed" in str(error), error


def main():
    """Runs all of it."""
    link = redis.Redis(port=int(sys.argv[1]))
    check_locks(link)
    tally = Tally()
    script = link.register_script(ADD)
    threads = [threading.Thread(target=add, args=(script, tally)) for _ in range(THREADS)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    total = int(link.get("sum"))
    assert len(set(tally.sums)) == len(tally.sums), "two additions had the same sum"
    assert len(tally.sums) <= total <= len(tally.sums) + tally.doubts, f"{total} after {len(tally.sums)} additions"
    assert tally.calls == CALLS, f"{tally.calls} calls: a thread ended early"
    print(f"all counted: {total} after {tally.calls} calls, {tally.doubts} in doubt", flush=True)


if __name__ == "__main__":
    main()
