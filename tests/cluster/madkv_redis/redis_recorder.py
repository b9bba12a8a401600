#!/usr/bin/env python3
"""Calls through Debian's client library for Redis, recorded: redis_recorder.py HOST PORT NUMBER HISTORY

Several threads read and write a few keys that all of them share, and some that nobody else has, until standard input
ends. HISTORY gets a line for each call that has ended (tools/check/history.h); the threads are clients NUMBER and up.
Exit status: 0 every answer was one that such a call can have."""

import random
import sys
import threading
import time

import redis

THREADS = 4
SHARED_KEYS = 4
FRESH_SHARE = 0.1   # of the calls: a key written once


class Recorder:
    """What all threads write to."""

    def __init__(self, path):
        self.file = open(path, "w", encoding="ascii", buffering=1)  # pylint: disable=consider-using-with
        self.lock = threading.Lock()
        self.failed = threading.Event()
        self.over = threading.Event()

    def write(self, *fields):
        """One call."""
        with self.lock:
            self.file.write("\t".join(map(str, fields)) + "\n")


def told(value):
    """A value, or none, as histories have it."""
    return "-" if value is None else "=" + value


def ask(link, word, key, value):
    """Makes one call; returns its result for the history."""
    if word == "GET":
        return told(link.get(key))
    if word == "DELETE":
        return "not_found" if link.getdel(key) is None else "found"
    return told(link.set(key, value, get=True))


def call(link, recorder, word, key, value):
    """Makes one call and records it. TRYAGAIN says that it did nothing, INDOUBT leaves that open."""
    number = threading.current_thread().name
    argument = told(value if word == "SWAP" else None)
    began = time.monotonic_ns()
    try:
        result = ask(link, word, key, value)
        recorder.write(number, began, time.monotonic_ns(), word, key, argument, "ok", result)
    except redis.ResponseError as error:
        code = str(error).partition(" ")[0]
        if code not in ("TRYAGAIN", "INDOUBT") or (code == "INDOUBT" and word == "GET"):
            raise
        recorder.write(number, began, "-", word, key, argument, "fail" if code == "TRYAGAIN" else "unknown", "-")


def run(link, recorder, number):
    """One thread's calls, one after the other."""
    chance = random.Random(number)
    count = 0
    try:
        while not recorder.over.is_set():
            count += 1
            value = f"c{number}.{count}"
            if chance.random() < FRESH_SHARE:
                call(link, recorder, "SWAP", f"fresh-{value}", value)
            else:
                word = chance.choice(("GET", "SWAP", "SWAP", "DELETE"))
                call(link, recorder, word, f"k{chance.randrange(SHARED_KEYS)}", value)
    except BaseException:
        recorder.failed.set()
        raise


def main():
    """Runs all of it."""
    link = redis.Redis(host=sys.argv[1], port=int(sys.argv[2]), decode_responses=True)
    recorder = Recorder(sys.argv[4])
    numbers = [int(sys.argv[3]) + i for i in range(THREADS)]
    threads = [threading.Thread(target=run, args=(link, recorder, number), name=str(number)) for number in numbers]
    for thread in threads:
        thread.start()
    sys.stdin.read()
    recorder.over.set()
    for thread in threads:
        thread.join()
    sys.exit(recorder.failed.is_set())


if __name__ == "__main__":
    main()
