"""A program for python_tests.py: python_worker.py MANAGERS threads|tasks

Until its stdin ends, two threads or tasks each count under a lock, move money, and audit the accounts. It prints a line
for each such step. If it finds the key stop/MODE while it holds the lock, it stops itself with SIGSTOP.
"""

import asyncio
import concurrent.futures
import os
import random
import signal
import sys

import madkv

ACCOUNTS = [f"account{number}" for number in range(4)]
TTL_S = 2


def tell(*words):
    os.write(1, (" ".join(map(str, words)) + "\n").encode())


def count_check(lock, seen, must_stop):
    """Only the lock keeps two holders from writing the same number."""
    if must_stop:
        signal.raise_signal(signal.SIGSTOP)  # with os.kill this thread may run on while another takes the signal
        tell("woke", lock.lost)
    return madkv.Check().holds(lock).put("count", str(int(seen) + 1))


def move(transaction, balances):
    source, target = random.sample(range(len(ACCOUNTS)), 2)
    transaction.put(ACCOUNTS[source], str(int(balances[source]) - 7))
    transaction.put(ACCOUNTS[target], str(int(balances[target]) + 7))
    return source, target


def work_in_thread(store, ending):
    def read(transaction):
        return [transaction.get(account) for account in ACCOUNTS]
    while not ending.done():
        try:
            with store.lock("door", TTL_S) as lock:
                seen = store.get("count")
                checked = store.check(count_check(lock, seen, store.delete("stop/threads")))
                tell("counted" if checked else "fenced", int(seen) + 1, lock.token)
        except madkv.LockLost:
            tell("lost")
        tell("moved", *store.transact(lambda transaction: move(transaction, read(transaction))))
        store.transact(lambda transaction: tell("sum", sum(map(int, read(transaction)))))


async def work_in_task(store, ending):
    async def read_and_move(transaction):
        balances = await asyncio.gather(*map(transaction.get, ACCOUNTS))
        tell("sum", sum(map(int, balances)))
        return move(transaction, balances)
    while not ending.done():
        try:
            async with store.lock("door", TTL_S) as lock:
                seen = await store.get("count")
                checked = await store.check(count_check(lock, seen, await store.delete("stop/tasks")))
                tell("counted" if checked else "fenced", int(seen) + 1, lock.token)
        except madkv.LockLost:
            tell("lost")
        tell("moved", *await store.transact(read_and_move))


async def run_tasks(managers, ending):
    async with madkv.AsyncClient(managers, notice=None) as store:
        await asyncio.gather(work_in_task(store, ending), work_in_task(store, ending))


def main():
    managers, mode = sys.argv[1:]
    with concurrent.futures.ThreadPoolExecutor(3) as threads:
        ending = threads.submit(sys.stdin.read)
        if mode == "tasks":
            asyncio.run(run_tasks(managers, ending))
            return
        with madkv.Client(managers, notice=None) as store:
            list(threads.map(work_in_thread, [store] * 2, [ending] * 2))


if __name__ == "__main__":
    main()
