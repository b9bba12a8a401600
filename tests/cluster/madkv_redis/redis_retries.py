#!/usr/bin/env python3
"""Callers whose library sends a command again after a timeout or a closed connection: redis_retries.py PORT

Each line of input is an order, and gets a line of output when it is done.

    leave NAME   each caller begins INCR or SET on a key NAME/NUMBER. It times out, and waits for the next order
    retry        the library sends these again, and each caller that has set its key to "first" sets it to "second"
    count        the callers increment one key from now on; this is done when they have had some more answers
    stop         ends that, and prints how many increments got their sum, and how many got INDOUBT"""

import collections
import concurrent.futures
import sys
import threading

import redis
from redis.backoff import AbstractBackoff, ConstantBackoff
from redis.retry import Retry

CALLERS = 100  # more than one session of the proxy takes
COUNTERS = 8
PORT = int(sys.argv[1])


class Gate(AbstractBackoff):
    """A pause between two tries that lasts until the test ends it. The second try has no timeout."""

    def __init__(self):
        self.all_wait, self.is_open = threading.Barrier(CALLERS + 1), threading.Event()
        self.own = threading.local()

    def __deepcopy__(self, _):
        return self

    def compute(self, failures):
        self.own.link.connection.socket_timeout = None
        self.all_wait.wait()
        self.is_open.wait()
        return 0


def write(gate, name, number):
    """The writes of one caller."""
    link = gate.own.link = redis.Redis(port=PORT, socket_timeout=0.4, retry_on_timeout=True, retry=Retry(gate, 1),
                                       single_connection_client=True)
    if number % 2 == 0:
        link.incr(f"{name}/{number}")
    else:
        link.set(f"{name}/{number}", "first")
        link.set(f"{name}/{number}", "second")
    link.connection.disconnect()


def count(progress, is_over):
    """Returns how often it had each kind of answer."""
    link = redis.Redis(port=PORT, retry_on_error=[redis.ConnectionError], retry=Retry(ConstantBackoff(0.02), 10 ** 4))
    answers = collections.Counter()
    while not is_over.is_set():
        try:
            link.incr("count")
            answers["sum"] += 1
            with progress:
                progress.notify()
        except redis.RedisError as error:  # also if it cannot connect
            answers[str(error).split()[0]] += 1
            is_over.wait(0.02)
    return answers


def main():
    """Follows the orders."""
    threads = concurrent.futures.ThreadPoolExecutor(CALLERS)
    progress, is_over, gate, running = threading.Condition(), threading.Event(), Gate(), []
    for order, *name in map(str.split, sys.stdin):
        results = collections.Counter()
        if order == "leave":
            gate = Gate()
            running = [threads.submit(write, gate, *name, number) for number in range(CALLERS)]
            gate.all_wait.wait()
        elif order == "count":
            running = running or [threads.submit(count, progress, is_over) for _ in range(COUNTERS)]
            with progress:
                for _ in range(50):
                    progress.wait()
        else:
            (gate.is_open if order == "retry" else is_over).set()
            while running:
                results.update(running.pop().result())
        print(results["sum"], results["INDOUBT"], flush=True)


main()
