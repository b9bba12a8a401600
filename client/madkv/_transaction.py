"""Transactions that run a function."""

import asyncio
import dataclasses
import functools
import inspect
import random
import re
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Iterator

from ._arguments import (CHECK_MAX, KEEP_TTL, TRANSACTION_MAX, Seconds, T, Ttl, of_64_bits, require_function, to_key,
                         to_keys, to_value, ttl_ms)
from ._calls import Calls, require_done
from ._check import Check, Fence
from ._clock import end_after, now
from ._range import Guard, Page, Pair, Range
from ._results import Checked, End, Error, Invalid, Item, Outcome
from ._transport import finish

_RANGES_MAX, _RANGE_KEYS_MAX = 256, 20_000  # the service's limits for one transaction
Query = bytes | Range  # what one effect reads


class _Conflict(Exception):
    """Ends a transaction's function early: a key or range that it read has changed."""


class Attempt:
    """One run of a transaction's function.

    Each read carries a guard for each earlier one. So the function sees only states that existed, and a run without
    writes needs no commit: it took place at its last read. The commit carries the same guards.

    Each read also fetches the keys and ranges that earlier runs asked for. So a function that asks for the same again
    gets them all from one read, and no writer can come between.
    """
    # pylint: disable=too-many-instance-attributes

    def __init__(self, calls: Calls, expected: list[Query]) -> None:
        self.asked: list[Query] = []  # what the function wanted to read
        self.has_conflict = False  # a guard on a read did not hold
        self.has_ended = False
        self._calls = calls
        self._reading = asyncio.Lock()  # tasks that read side by side would not guard each other's reads
        self._reads: dict[bytes, Item] = {}
        self._scanned: set[Range] = set()
        self._ranges: dict[tuple[Range, bytes], Guard] = {}  # by the range, and the last key that the guard covers
        self._range_keys = 0  # in those
        self._expected = expected
        self._spare: dict[Query, Item] = {}  # all that the last read found; it gets a guard when it is used
        self._writes: dict[bytes, tuple[bytes | None, Ttl]] = {}  # value and TTL; None: delete
        self._adds: dict[bytes, tuple[int, Ttl]] = {}  # to keys that have no write
        self._locks: list[Fence] = []

    def _require_running(self) -> None:
        if self.has_ended:
            raise ValueError("the transaction has ended; use it only inside the function that transact runs")
        if self.has_conflict:
            raise _Conflict()

    def _require_room(self, more_guards: int) -> None:
        locks = len(functools.reduce(Check.holds, self._locks, Check()).guards)
        if len(self._reads) + len(self._ranges) + locks + more_guards > TRANSACTION_MAX:
            raise Invalid(f"a transaction reads at most {TRANSACTION_MAX} keys; each lock and each range counts as one",
                          Outcome.INVALID)

    async def _check(self, add_effects: Callable[[Check], object], calls: Calls) -> Checked:
        check = Check()
        locks: list[Fence] = []  # for each guard
        for lock in self._locks:
            locks += [lock] * (len(check.holds(lock).guards) - len(locks))
        for key, item in self._reads.items():
            if item.found:
                check.has_version(key, item.version)
            else:
                check.absent(key)
        check.guards += self._ranges.values()
        add_effects(check)
        checked = await calls.check(check)
        if checked.end == End.NOT_HELD and checked.which < len(locks):
            locks[checked.which]._judge_fence(has_failed=True)  # pylint: disable=protected-access
        if checked.end == End.NOT_HELD:
            self.has_conflict = True
            raise _Conflict()
        return checked

    def _more_than(self, wanted: list[Query]) -> list[Query]:
        """Returns what earlier runs asked for and this one lacks, as far as it fits into the call."""
        room = CHECK_MAX if len(self._expected) <= CHECK_MAX else TRANSACTION_MAX  # older servers take no more
        known = {*self._reads, *self._scanned, *wanted}
        more = [query for query in self._expected if query not in known][:max(0, room - len(wanted))]
        ranges = len(self._ranges) + sum(isinstance(query, Range) for query in wanted + more)
        return more if ranges <= _RANGES_MAX else []

    async def _fetch(self, wanted: list[Query], calls: Calls) -> bool:
        """Makes sure that `_spare` has them. Returns false if they are too large for one answer; one always fits."""
        if all(query in self._spare for query in wanted):
            return True
        queries = wanted + self._more_than(wanted)
        checked = await self._check(lambda check: _add_queries(check, queries), calls)
        self._spare = dict(zip(queries, checked.items))
        if checked or queries == wanted:
            return bool(checked)
        self._expected = []
        return await self._fetch(wanted, calls)

    async def _read_new(self, keys: list[bytes]) -> None:
        if await self._fetch([*keys], self._calls):
            self._reads.update((key, self._spare[key]) for key in keys)
        else:
            await self._read_new(keys[:len(keys) // 2])
            await self._read_new(keys[len(keys) // 2:])

    async def read(self, keys: list[bytes]) -> list[bytes | None]:
        async with self._reading:
            self._require_running()
            if new := [key for key in dict.fromkeys(keys) if key not in self._reads and key not in self._writes]:
                self._require_room(len(new))
                self.asked += new
                await self._read_new(new)
        return [self._value_of(key, self._reads[key].value if key in self._reads else None) for key in keys]

    def _value_of(self, key: bytes, stored: bytes | None) -> bytes | None:
        if key in self._writes:
            return self._writes[key][0]
        return _sum(key, stored, self._adds[key][0]) if key in self._adds else stored

    def _guard_page(self, wanted: Range, page: Page, last: bytes) -> None:
        covered = dataclasses.replace(wanted, limit=0, keys_only=False), last
        if covered in self._ranges:
            return
        self._require_room(1)
        keys = self._range_keys + sum(not last or not wanted.follows(key, last) for key in page.pairs)
        if len(self._ranges) == _RANGES_MAX or keys > _RANGE_KEYS_MAX:
            raise Invalid(f"a transaction reads at most {_RANGES_MAX} ranges, with {_RANGE_KEYS_MAX:,} keys in all",
                          Outcome.INVALID)
        self._ranges[covered], self._range_keys = page.guard(last), keys

    async def _read_page(self, wanted: Range, calls: Calls) -> tuple[list[Pair], Range]:
        """As `Calls.page`, with the own writes. It guards only up to the last pair that it returns."""
        deletes = sum(value is None and wanted.has(key) for key, (value, _) in self._writes.items())
        query = dataclasses.replace(wanted, limit=wanted.limit + deletes)
        self.asked.append(query)
        await self._fetch([query], calls)
        self._scanned.add(query)
        page = Page(self._spare[query].value or b"")
        own = {key for key in (*self._writes, *self._adds)
               if wanted.has(key) and not (page.end and wanted.follows(key, page.end))}
        pairs: list[Pair] = []
        for key in sorted(own.union(page.pairs), reverse=wanted.reverse) if own else page.pairs:
            if len(pairs) == wanted.limit:
                break
            if (value := self._value_of(key, b"0" if wanted.keys_only else page.pairs.get(key))) is not None:
                pairs.append((key, b"" if wanted.keys_only else value))
        last = pairs[-1][0] if len(pairs) == wanted.limit else page.end
        self._guard_page(wanted, page, last)
        return pairs, wanted.rest(last, len(pairs))

    async def read_range(self, rest: Range, timeout: Seconds | None) -> list[Pair]:
        found: list[Pair] = []
        async with self._reading:
            self._require_running()
            while rest.limit:
                pairs, rest = await self._read_page(rest, self._calls.within(timeout))
                found += pairs
        return found

    def _require_writable(self, key: bytes) -> None:
        self._require_running()
        is_new = key not in self._writes and key not in self._adds
        if is_new and len(self._writes) + len(self._adds) == TRANSACTION_MAX:
            raise Invalid(f"a transaction writes at most {TRANSACTION_MAX} keys", Outcome.INVALID)

    def write(self, key: bytes, value: bytes | None, ttl: Ttl) -> None:
        self._require_writable(key)
        ttl_ms(ttl)  # a wrong one is refused in the line that gave it
        if ttl is KEEP_TTL and key in self._writes:
            ttl = self._writes[key][1]
        self._adds.pop(key, None)
        self._writes[key] = value, ttl

    def add(self, key: bytes, amount: int, ttl: Ttl) -> None:
        self._require_writable(key)
        ttl_ms(ttl)
        if key in self._writes:
            self.write(key, _sum(key, self._writes[key][0], amount), ttl)
        else:
            total, last_ttl = self._adds.get(key, (0, ttl))
            self._adds[key] = of_64_bits(total + amount, signed=True), last_ttl if ttl is KEEP_TTL else ttl

    def require(self, lock: Fence) -> None:
        self._require_running()
        guards = Check().holds(lock).guards
        lock._judge_fence(has_failed=False)  # pylint: disable=protected-access
        self._require_room(len(guards))
        self._locks = [*self._locks, lock]

    def _add_writes(self, check: Check) -> None:
        for key, (amount, ttl) in self._adds.items():
            check.add(key, amount, ttl)
        for key, (value, ttl) in self._writes.items():
            if value is None:
                check.delete(key)
            else:
                check.put(key, value, ttl)

    async def commit(self) -> None:
        async with self._reading:
            self._require_running()
            self.has_ended = True
            if self._writes or self._adds or self._locks:
                checked = await self._check(self._add_writes, self._calls)
                if checked.end in (End.NO_NUMBER, End.OUT_OF_RANGE):
                    raise _no_number(list(self._adds)[checked.which])
                require_done(checked)


def _add_queries(check: Check, queries: list[Query]) -> None:
    for query in queries:
        if isinstance(query, Range):
            check.effects.append(query.effect())
        else:
            check.get(query)


def _no_number(key: bytes) -> Invalid:
    return Invalid(f"the value of {key!r} or its sum is no whole number of 64 bits: nothing was changed",
                   Outcome.FAILED)


def _sum(key: bytes, value: bytes | None, amount: int) -> bytes:
    """As the service would add."""
    if value is not None and not re.fullmatch(rb"-?[0-9]{1,19}", value):
        raise _no_number(key)
    number = int(value or 0)
    if not all(-2**63 <= one < 2**63 for one in (number, number + amount)):
        raise _no_number(key)
    return b"%d" % (number + amount)


def require_transaction(function: Callable[..., object]) -> None:
    require_function(function, "the transaction")
    if inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
        raise TypeError("given a generator function, expected one without yield: its body would not run")


async def transact(calls: Calls, attempt: Callable[[Attempt], Awaitable[T]]) -> T:
    """Only a guard that did not hold leads to another attempt, and then nothing was written."""
    end = end_after(calls.transport.service.settings.timeout or None) if calls.end is None else calls.end
    pause_max = 0.001
    expected: list[Query] = []
    while True:
        state = Attempt(calls, expected)
        try:
            result = await attempt(state)
            await state.commit()
            return result
        except Exception:  # pylint: disable=broad-except  # the function may have wrapped the _Conflict
            if not state.has_conflict:
                raise
        finally:
            state.has_ended = True
        if now() >= end:
            raise Error("timeout: other clients kept changing what the transaction read: not applied, and never "
                        "will be", Outcome.FAILED, timed_out=True)
        if len(set(state.asked)) <= len(expected):  # else this run got further than those before
            pause_max = min(2 * pause_max, 0.1)
        expected = list(dict.fromkeys(state.asked + expected))[:max(CHECK_MAX, len(state.asked), len(expected))]
        await calls.transport.pause(random.SystemRandom().uniform(0, pause_max))


class _Writes:
    """The calls of a transaction that wait for nothing."""

    def __init__(self, attempt: Attempt) -> None:
        self._attempt = attempt

    def put(self, key: bytes | str, value: bytes | str, ttl: Ttl = None) -> None:
        """Sets the value of a key when the transaction commits."""
        self._attempt.write(to_key(key), to_value(value), ttl)

    def delete(self, key: bytes | str) -> None:
        """Removes a key when the transaction commits."""
        self._attempt.write(to_key(key), None, None)

    def incr(self, key: bytes | str, amount: int = 1, ttl: Ttl = KEEP_TTL) -> None:
        """Adds to a whole number when the transaction commits. It reads nothing, so it causes no conflict."""
        self._attempt.add(to_key(key), of_64_bits(amount, signed=True), ttl)

    def holds(self, lock: Fence) -> None:
        """Commits only if the service still has this holder of the lock or lease; else `transact` raises LockLost or
        LeaseLost."""
        self._attempt.require(lock)


class Transaction(_Writes):
    """What the function of `Client.transact` gets. It belongs to the function's thread."""

    def get(self, key: bytes | str) -> bytes | None:
        """The value of a key, with the transaction's own writes; None: there is none."""
        return self.get_many([key])[0]

    def get_many(self, keys: Iterable[bytes | str]) -> list[bytes | None]:
        """The same of several keys, in one call."""
        return finish(self._attempt.read(to_keys(keys)))

    def pairs(self, first: bytes | str = b"", last: bytes | str = b"", *, prefix: bytes | str = b"",
              limit: int | None = None, reverse: bool = False, keys_only: bool = False,
              timeout: Seconds | None = None) -> Iterator[Pair]:
        """As `Client.pairs`, at the transaction's moment, and with its own writes so far.

        The function runs again if another client adds, writes or removes a key in the range; with a `limit`, only up to
        the last pair. This call reads all pairs at once, so give a `limit` if you need only the first ones.
        """
        wanted = Range.given((first, last, prefix), limit, reverse, keys_only)
        return iter(finish(self._attempt.read_range(wanted, timeout)))

    def count(self, first: bytes | str = b"", last: bytes | str = b"", *, prefix: bytes | str = b"",
              limit: int | None = None) -> int:
        """Returns the number of these pairs. No value is sent."""
        return len(list(self.pairs(first, last, prefix=prefix, limit=limit, keys_only=True)))


class AsyncTransaction(_Writes):
    """What the function of `AsyncClient.transact` gets. Reads are awaited, writes are not."""

    async def get(self, key: bytes | str) -> bytes | None:
        """As `Transaction.get`."""
        return (await self.get_many([key]))[0]

    async def get_many(self, keys: Iterable[bytes | str]) -> list[bytes | None]:
        """As `Transaction.get_many`."""
        return await self._attempt.read(to_keys(keys))

    async def pairs(self, first: bytes | str = b"", last: bytes | str = b"", *, prefix: bytes | str = b"",
                    limit: int | None = None, reverse: bool = False, keys_only: bool = False,
                    timeout: Seconds | None = None) -> AsyncIterator[Pair]:
        """As `Transaction.pairs`, for `async for`."""
        wanted = Range.given((first, last, prefix), limit, reverse, keys_only)
        for pair in await self._attempt.read_range(wanted, timeout):
            yield pair

    async def count(self, first: bytes | str = b"", last: bytes | str = b"", *, prefix: bytes | str = b"",
                    limit: int | None = None) -> int:
        """As `Transaction.count`."""
        return len(await self._attempt.read_range(Range.given((first, last, prefix), limit, False, True), None))
