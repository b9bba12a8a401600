#!/usr/bin/env python3
"""Clients of redis-py's lock and pipelines contend, round after round: redis_contenders.py PORT PORT

redis_failover_tests.py says what it reads and prints. Any error or broken promise ends it with status 1."""

import os
import sys
import threading
import traceback
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import redis

LIFE_S = 3600  # of locks: none ends during a test
ROUNDS = 5     # of each kind of work, for each line of input
CLIENTS = 4
KEYS = 16      # of a client's pipeline: nearly always of both partitions
LINKS = [redis.Redis("127.0.0.1", int(sys.argv[1 + client % 2])) for client in range(CLIENTS)]

Left = dict[str, bytes | None]  # what a round leaves in the store


def with_each_client(act: Callable[[int, redis.Redis], int]) -> list[int]:
    """Runs `act` for all clients at the same time."""
    with ThreadPoolExecutor(CLIENTS) as pool:
        return sorted(pool.map(act, range(CLIENTS), LINKS))


def lock(name: str) -> Left:
    """Each client adds to a counter by GET and SET, which only the lock makes safe."""
    inside = threading.Lock()

    def add(_: int, link: redis.Redis) -> int:
        with link.lock(name, timeout=LIFE_S, sleep=0.01) as held:
            assert not inside.locked(), f"{name} has two holders"
            with inside:
                count = int(link.get(f"{name}:count") or 0) + 1
                assert held.extend(LIFE_S) and link.set(f"{name}:count", count)
        return count

    counts = with_each_client(add)
    assert counts == list(range(1, CLIENTS + 1)), f"the holders of {name} counted {counts}"
    return {name: None, f"{name}:count": b"%d" % CLIENTS}


def transaction(name: str) -> Left:
    """Each client adds to all keys in an ordinary pipeline, and so has to find them all equal."""
    keys = [f"{name}:{index}" for index in range(KEYS)]

    def add(_: int, link: redis.Redis) -> int:
        with link.pipeline() as pipe:
            for key in keys:
                pipe.incr(key)
            sums = pipe.execute()
        assert len(set(sums)) == 1, f"{name} saw a part of another transaction: {sums}"
        return int(sums[0])

    counts = with_each_client(add)
    assert counts == list(range(1, CLIENTS + 1)), f"the transactions of {name} counted {counts}"
    return dict.fromkeys(keys, b"%d" % CLIENTS)


def pipeline(name: str) -> Left:
    """Without MULTI the commands on each key happen once and in order."""
    def write(client: int, link: redis.Redis) -> int:
        keys = [f"{name}:{client}:{index}" for index in range(KEYS)]
        with link.pipeline(transaction=False) as pipe:
            for words in (("SET", 1), ("SET", 10), ("INCRBY", 1), ("GET",)):
                for key in keys:
                    pipe.execute_command(words[0], key, *words[1:])
            answers = pipe.execute()
        assert answers == [True] * 2 * KEYS + [11] * KEYS + [b"11"] * KEYS, f"{name} was answered {answers}"
        return client

    return {f"{name}:{client}:{index}": b"11" for client in with_each_client(write) for index in range(KEYS)}


class Worker(threading.Thread):
    """Does rounds of one kind until it is told to end."""

    def __init__(self, kind: Callable[[str], Left]) -> None:
        super().__init__()
        self.kind = kind
        self.rounds = 0
        self.left: Left = {}
        self.ends = False
        self.moved = threading.Condition()
        self.start()

    def run(self) -> None:
        while not self.ends:
            self.left.update(self.kind(f"{self.kind.__name__}:{self.rounds}"))
            with self.moved:
                self.rounds += 1
                self.moved.notify()

    def wait_for(self, rounds: int) -> None:
        """Returns once it has done so many."""
        with self.moved:
            self.moved.wait_for(lambda: self.rounds >= rounds)


def fail(failure: threading.ExceptHookArgs) -> None:
    """Ends the process at once: other threads may wait for a lock that stays taken."""
    traceback.print_exception(failure.exc_value)
    os._exit(1)  # pylint: disable=protected-access


def main() -> None:
    """Runs all of it."""
    threading.excepthook = fail
    workers = [Worker(kind) for kind in (lock, transaction, pipeline)]
    for _ in sys.stdin:
        for worker, goal in [(worker, worker.rounds + ROUNDS) for worker in workers]:
            worker.wait_for(goal)
        print("going", flush=True)
    for worker in workers:
        worker.ends = True
    for worker in workers:
        worker.join()
        with LINKS[0].pipeline(transaction=False) as pipe:
            for key in worker.left:
                pipe.get(key)
            values = pipe.execute()
        for key, value in zip(worker.left, values, strict=True):
            assert value == worker.left[key], f"{key} is {value!r}, not {worker.left[key]!r}"
    print("all held")


if __name__ == "__main__":
    main()
