"""Runs applications with the Python module of one build, as a `Player` (player.py) orders on stdin.

A line with a name, the managers' addresses and the port of madkv-redis prepares an application. Then a line with a
number plays so many rounds, and an empty line closes the application. Each line gets one line as its answer.
"""

import asyncio
import contextlib
import gc
import sys
import time

import applications
import madkv


def answer(*numbers: int) -> str:
    """Returns the next order."""
    print(*numbers, flush=True)
    order = sys.stdin.readline().strip()
    time.monotonic()  # see follow_orders in slow_clock.c
    return order


async def play(name: str, addresses: str, redis_port: str) -> None:
    async with contextlib.AsyncExitStack() as stack:
        one, other = [await stack.enter_async_context(madkv.AsyncClient(addresses, notice=None)) for _ in range(2)]
        site = applications.Site(one, other, int(redis_port), stack)
        work = await getattr(applications, name)(site)
        rounds = answer()
        while rounds:
            site.runs = 0
            units = [await work() for _ in range(int(rounds))]
            await one.put("end", "of the rounds")  # followers apply a write when they hear of the next one
            rounds = answer(sum(units), site.runs)


if __name__ == "__main__":
    gc.disable()  # a collection would fall into some rounds, and not into others
    wanted = sys.stdin.readline()
    while wanted:
        asyncio.run(play(*wanted.split()))
        wanted = answer()
