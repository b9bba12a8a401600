"""A program for lock_tests.py: lock_interrupter.py SERVER

Uses locks and leases, and raises an exception at the first line that the package runs, in the next round at the
second, and so on. Lines that only the client's thread runs get none: a signal's handler runs in the main thread.
"""

import asyncio
import itertools
import os
import sys

import madkv

PACKAGE = os.path.dirname(madkv.__file__)
TTL = 1000
kept = []


class Interrupt(KeyboardInterrupt):
    """asyncio does not catch those."""


def interrupted(scene, line):
    """Runs the scene. Returns false if it has fewer lines."""
    counter = itertools.count()

    def trace(frame, _event, _):
        if frame.f_code.co_name == "__del__" or not frame.f_code.co_filename.startswith(PACKAGE):
            return None
        if next(counter) == line:
            raise Interrupt()
        return trace
    sys.settrace(trace)
    try:
        scene()
    except (Interrupt, madkv.Error) as error:
        kept.append(error)
    finally:
        sys.settrace(None)
    return next(counter) > line


def with_lock(name):
    with store.lock(name, TTL):
        pass


def with_lease(name):
    with store.lease(TTL) as lease:
        lease.put(name, "v")


def waiter(name):
    assert not store.lock("taken", TTL).acquire(timeout=0.01), name


async def in_loop(name):
    async with looped.lock(name, TTL):
        pass


def require_no_keys():
    with store.mirror() as pairs:
        for _ in range(300):
            if list(pairs) == [b"taken"]:
                return
            loop.run_until_complete(asyncio.sleep(0.1))
        raise AssertionError(f"these keys are left: {list(pairs)}")


def spare_driver(work):
    """An exception in the loop's work for the renewer ends that, as the death of its thread would."""
    def spared(*arguments):
        trace = sys.gettrace()
        sys.settrace(None)
        work(*arguments)
        sys.settrace(trace)
    return spared


store = madkv.Client(server_addrs=sys.argv[1], notice=None)
looped, loop = madkv.AsyncClient(server_addrs=sys.argv[1], notice=None), asyncio.new_event_loop()
loop.add_reader = lambda descriptor, work, *more, add=loop.add_reader: add(descriptor, spare_driver(work), *more)
loop.run_until_complete(in_loop("warm"))
sys.unraisablehook = kept.append
with store.lock("taken", TTL):
    for one in (with_lock, with_lease, waiter, lambda name: loop.run_until_complete(in_loop(name))):
        rounds = sum(1 for _ in itertools.takewhile(
            lambda line, scene=one: interrupted(lambda: scene(f"key{len(kept)}"), line), itertools.count()))
        assert rounds > 100, rounds
        require_no_keys()
