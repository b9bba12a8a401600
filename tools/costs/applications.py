"""The small applications whose costs `just costs` counts. Most are recipes of the manual, run by many tasks.

Each prepares its keys, and returns a function that does one round of its work. A round checks its results, so that a
build cannot look cheap by doing less. An application uses only released interfaces. It never sleeps: where one
task must be slower than another, it waits for that one, so that a busy machine does not change the order.
"""
# pylint: disable=invalid-name  # kv and tx, as in the manual

import asyncio
import contextlib
import itertools
import random
from collections.abc import Awaitable, Callable, Iterable
from typing import Any, TypeVar

import madkv
from madkv import AsyncTransaction as Transaction

T = TypeVar("T")
Round = Callable[[], Awaitable[int]]  # returns how many units of work it has done
RECORD = b"r" * 1000
DAY_S = 86400


class Site:
    """What an application gets."""

    def __init__(self, kv: madkv.AsyncClient, other: madkv.AsyncClient, redis_port: int,
                 stack: contextlib.AsyncExitStack) -> None:
        self.kv = kv
        self.other = other  # a second client: a server with only one polls for its next call, which is no work
        self.redis_port = redis_port
        self.stack = stack  # closes what the application opens
        self.random = random.Random(1)
        self.runs = 0  # of transactions' functions

    async def transact(self, function: Callable[..., Awaitable[T]], *arguments: Any) -> T:
        def run(tx: Transaction) -> Awaitable[T]:
            self.runs += 1
            return function(tx, *arguments)
        return await self.kv.transact(run)


def require(found: object, expected: object) -> None:
    if found != expected:
        raise AssertionError(f"the application got {found!r:.200}; expected {expected!r:.200}")


async def together(tasks: Iterable[Awaitable[T]]) -> list[T]:
    return list(await asyncio.gather(*tasks))


async def fill(site: Site, prefix: str, count: int, value: bytes, ttl: int | None = None) -> list[str]:
    keys = [f"{prefix}{number:04}" for number in range(count)]
    await site.kv.put_many(dict.fromkeys(keys, value), ttl)
    return keys


async def number_at(tx: Transaction, key: str) -> int:
    return int(await tx.get(key) or 0)


async def reads(site: Site) -> Round:
    """64 tasks get records of 1 KB."""
    keys = await fill(site, "record/", 256, RECORD)

    async def work() -> int:
        require(await together(map(site.kv.get, site.random.sample(keys, 64))), [RECORD] * 64)
        return 64
    return work


async def writes(site: Site) -> Round:
    """64 tasks replace records of 1 KB."""
    keys = await fill(site, "record/", 256, RECORD)

    async def work() -> int:
        require(await together(site.kv.put(key, RECORD) for key in site.random.sample(keys, 64)), [True] * 64)
        return 64
    return work


async def single(site: Site) -> Round:
    """One call at a time: a client puts a record, and another one gets it."""
    async def work() -> int:
        value = site.random.randbytes(len(RECORD))
        await site.kv.put("single", value)
        require(await site.other.get("single"), value)
        return 1
    return work


async def pair(site: Site) -> Round:
    """Two tasks put records, so that each round of replication has a small batch."""
    keys = await fill(site, "pair/", 2, RECORD)

    async def work() -> int:
        require(await together(site.kv.put(key, RECORD) for key in keys), [True] * 2)
        return 2
    return work


async def sessions(site: Site) -> Round:
    """64 tasks read a session and store it with a new TTL. A few sessions get most requests."""
    keys = await fill(site, "session/", 256, RECORD[:200], DAY_S)
    weights = [1 / rank for rank in range(1, len(keys) + 1)]

    async def work() -> int:
        chosen = site.random.choices(keys, weights, k=64)
        require(await together(map(site.kv.get, chosen)), [RECORD[:200]] * 64)
        return len(await together(site.kv.put(key, RECORD[:200], DAY_S) for key in chosen))
    return work


async def limiter(site: Site) -> Round:
    """The recipe "A rate limiter": 64 tasks count the requests of 16 new users."""
    users = itertools.count()

    async def work() -> int:
        keys = [f"requests/{next(users)}" for _ in range(16)] * 4
        counts = await together(site.kv.incr(key, initial_ttl=DAY_S) for key in keys)
        require(sorted(counts), sorted([1, 2, 3, 4] * 16))
        return 64
    return work


async def config(site: Site) -> Round:
    """A setting changes, and 16 watchers of all settings hear of it."""
    keys = await fill(site, "config/", 8, b"first")
    watches = [await site.stack.enter_async_context(site.kv.watch(prefix="config/", from_now=True)) for _ in range(16)]
    writers = itertools.cycle([site.kv, site.other])

    async def next_value(watch: madkv.AsyncWatch) -> bytes | None:
        while (event := await anext(watch)).kind != madkv.Kind.PUT:
            pass
        return event.value

    async def work() -> int:
        value = site.random.randbytes(100)
        await next(writers).put(keys[0], value)
        require(await together(map(next_value, watches)), [value] * 16)
        return 1
    return work


async def bulk(site: Site) -> Round:
    """One task stores 500 new records at a time."""
    numbers = itertools.count()

    async def work() -> int:
        return len(await fill(site, f"bulk/{next(numbers)}/", 500, RECORD))
    return work


async def lock(site: Site) -> Round:
    """The recipe "One job at a time": 8 tasks take one lock, and write under it."""
    turns = itertools.count(1)

    async def take_turn() -> None:
        async with site.kv.lock("nightly", ttl=DAY_S):
            require(await site.kv.incr("nightly/turns"), next(turns))

    async def work() -> int:
        return len(await together(take_turn() for _ in range(8)))
    return work


async def workers(site: Site) -> Round:
    """8 workers have a lease each. Each claims a job, stores its result under that fence, and gives the claim up."""
    leases = [await site.stack.enter_async_context(site.kv.lease(ttl=DAY_S)) for _ in range(8)]
    numbers = itertools.count()

    async def finish(tx: Transaction, lease: madkv.AsyncLease, name: int) -> None:
        tx.holds(lease)
        tx.put(f"result/{name}", "washed")

    async def do_job(lease: madkv.AsyncLease, name: int) -> None:
        require(await lease.create(f"claims/{name}", "web-1"), True)
        await site.transact(finish, lease, name)
        require(await lease.delete(f"claims/{name}"), True)

    async def work() -> int:
        return len(await together(map(do_job, leases, numbers)))
    return work


async def jobs(site: Site) -> Round:
    """The recipe "Jobs that outlive their worker": 4 tasks claim jobs on one lease, and finish them."""
    lease = await site.stack.enter_async_context(site.kv.lease(ttl=DAY_S))
    numbers = itertools.count()

    async def finish(tx: Transaction, name: int) -> None:
        tx.holds(lease)
        if job := await tx.get(f"todo/{name}"):
            tx.put(f"done/{name}", job.upper())
            tx.delete(f"todo/{name}")
        tx.delete(f"claims/{name}")

    async def work() -> int:
        names = list(itertools.islice(numbers, 4))
        await site.kv.put_many({f"todo/{name}": "wash" for name in names})
        require(await together(lease.create(f"claims/{name}", "web-1") for name in names), [True] * 4)
        await together(site.transact(finish, name) for name in names)
        require(await site.kv.get_many(f"done/{name}" for name in names), [b"WASH"] * 4)
        return 4
    return work


async def transfers(site: Site) -> Round:
    """The recipe "A transfer": 16 tasks move money, each between two accounts of its own."""
    accounts = await fill(site, "account/", 32, b"1000")

    async def move(tx: Transaction, source: str, target: str) -> int:
        has, gets = (int(value or 0) for value in await tx.get_many([source, target]))
        tx.put(source, str(has - 1))
        tx.put(target, str(gets + 1))
        return has + gets

    async def work() -> int:
        pairs = zip(accounts[::2], accounts[1::2])
        require(await together(site.transact(move, *pair) for pair in pairs), [2000] * 16)
        return 16
    return work


async def log(site: Site) -> Round:
    """The recipe "An ordered log": 4 tasks append to one log."""
    expected = itertools.count(1)

    async def append(tx: Transaction) -> int:
        number = await number_at(tx, "log-end") + 1
        tx.put("log-end", str(number))
        tx.put(f"log/{number:020}", "entry")
        return number

    async def work() -> int:
        require(sorted(await together(site.transact(append) for _ in range(4))), list(itertools.islice(expected, 4)))
        return 4
    return work


async def shop(site: Site) -> Round:
    """A slow transaction reads 40 prices, and at last numbers its invoice. Quick writers take numbers, too."""
    await fill(site, "price/", 40, b"1")
    await site.kv.put("customer", "ann")

    async def take_number(tx: Transaction) -> int:
        number = await number_at(tx, "invoice-number") + 1
        tx.put("invoice-number", str(number))
        return number

    async def bill(tx: Transaction) -> int:
        prices = [int(price) async for _, price in tx.pairs(prefix="price/")]
        customer = await tx.get("customer")
        await site.other.check(madkv.Check().add("invoice-number", 1))  # while this one renders the invoice
        tx.put(f"invoices/{await take_number(tx)}", f"{customer!r} {sum(prices)}")
        return sum(prices)

    async def work() -> int:
        require(await site.transact(bill), 40)
        await site.transact(take_number)
        return 1
    return work


async def export(site: Site) -> Round:
    """A transaction reads 40 accounts one by one, and another task moves money after each tenth."""
    accounts = await fill(site, "saving/", 40, b"1000")

    async def add_up(tx: Transaction, moves: list[int]) -> int:
        total = 0
        for index, account in enumerate(accounts):
            if moves and index == moves[-1]:
                await site.other.check(madkv.Check().add(accounts[0], -1).add(accounts[moves.pop()], 1))
            total += await number_at(tx, account)
        return total

    async def work() -> int:
        require(await site.transact(add_up, [30, 20, 10]), 40 * 1000)
        return 1
    return work


def session_key(number: int) -> bytes:
    return b"session/%0492d" % number  # long, so that few keys exceed the budget of the index of TTLs


async def new_sessions(site: Site) -> Round:
    """At the large size, one task stores 750 new sessions at a time."""
    numbers = itertools.count()

    async def work() -> int:
        await site.kv.put_many({session_key(next(numbers)): RECORD[:600] for _ in range(750)}, DAY_S)
        return 750
    return work


async def hot_sessions(site: Site) -> Round:
    """At the large size, 16 tasks read the 15,000 oldest sessions, 60 at a time."""
    keys = site.random.sample(list(map(session_key, range(15_000))), 15_000)

    async def read(share: list[bytes]) -> int:
        for first in range(0, len(share), 60):
            require(set(await site.kv.get_many(share[first:first + 60])), {RECORD[:600]})
        return len(share)

    async def work() -> int:
        return sum(await together(read(keys[task::16]) for task in range(16)))
    return work


async def redis(site: Site, command: bytes, key: bytes) -> Round:
    """The command adds 1 to a number, and answers with it."""
    connections = [await asyncio.open_connection("127.0.0.1", site.redis_port) for _ in range(16)]
    for _, writer in connections:
        site.stack.callback(writer.close)
    expected = itertools.count(1)

    async def work() -> int:
        for _, writer in connections:
            writer.write(command % key + b"\r\n")
        answers = [await reader.readline() for reader, _ in connections]
        require(set(answers), {b":%d\r\n" % next(expected) for _ in connections})
        return len(connections)
    return work


async def redis_incr(site: Site) -> Round:
    """16 connections of madkv-redis send INCR for one key."""
    return await redis(site, b"INCR %s", b"hot-counter")


async def redis_append(site: Site) -> Round:
    """16 connections of madkv-redis send APPEND for one key."""
    return await redis(site, b"APPEND %s x", b"hot-text")
