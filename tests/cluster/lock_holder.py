"""lock_holder.py MANAGERS MODE LOCK KEY FILE TURNS: takes the lock so often, and is busy for longer than its TTL.

It appends each token to FILE, whose flock shows a second holder. A lost lock ends it with an exception.
"""

import asyncio
import concurrent.futures
import contextlib
import ctypes
import fcntl
import os
import sys
import time

import madkv

MANAGERS, MODE, NAME, KEY, PATH, TURNS = sys.argv[1:7]
BUSY_S = 12


@contextlib.contextmanager
def alone(lock):
    with open(PATH, "a", encoding="ascii") as file:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        print(lock.token, file=file, flush=True)
        yield
        assert not lock.lost


def compute(_store, _lock):
    """One call that keeps the GIL."""
    ctypes.PyDLL(None).sleep(BUSY_S)


def fork(store, lock):
    """Each child uses the client, and closes it."""
    for _ in range(BUSY_S):
        if os.fork() == 0:
            is_right = lock.lost and not store.lock(NAME).acquire(blocking=False)
            store.close()
            time.sleep(1)
            os._exit(not is_right)   # pylint: disable=protected-access
        assert os.wait()[1] == 0


def fence(store, lock):
    """KEY's partition may be down."""
    def write(end):
        while (left := end - time.monotonic()) > 0:
            try:
                store.transact(lambda tx: (tx.holds(lock), tx.incr(KEY)), timeout=left)
            except madkv.Error as error:
                assert error.timed_out, error
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        list(pool.map(write, [time.monotonic() + BUSY_S] * 16))


async def block():
    async with madkv.AsyncClient(MANAGERS, notice=None) as store, store.lock(NAME) as lock:
        with alone(lock):
            time.sleep(BUSY_S)


def take_turn():
    if MODE == "block":
        asyncio.run(block())
        return
    with madkv.Client(MANAGERS, notice=None) as store, store.lock(NAME) as lock, alone(lock):
        {"compute": compute, "fork": fork, "fence": fence}[MODE](store, lock)


for _ in range(int(TURNS)):
    take_turn()
