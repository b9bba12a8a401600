"""Transactions that run a function."""

import asyncio
import functools
import random
from collections.abc import Awaitable, Callable, Iterable

from ._arguments import CHECK_MAX, Seconds, T, to_key, to_keys, to_value, ttl_ms
from ._calls import Calls, finish, require_done
from ._check import Check, LockKey
from ._clock import end_after, now
from ._results import Checked, End, Error, Invalid, Item, LockLost, Outcome


class _Conflict(Exception):
    """Ends a transaction's function early: a key that it read has changed."""


class Attempt:
    """One run of a transaction's function.

    Each read carries a guard for each earlier one. So the function sees only states that existed, and a run without
    writes needs no commit: it took place at its last read. The commit carries the same guards.
    """

    def __init__(self, calls: Calls) -> None:
        self.has_conflict = False  # a guard on a read did not hold
        self.has_ended = False
        self._calls = calls
        self._reading = asyncio.Lock()  # tasks that read side by side would not guard each other's reads
        self._reads: dict[bytes, Item] = {}
        self._writes: dict[bytes, tuple[bytes | None, Seconds | None]] = {}  # value and TTL; None: delete
        self._locks: list[LockKey] = []

    def _require_running(self) -> None:
        if self.has_ended:
            raise ValueError("the transaction has ended; use it only inside the function that transact runs")
        if self.has_conflict:
            raise _Conflict()

    def _require_room(self, more_guards: int) -> None:
        if len(self._reads) + len(self._locks) + more_guards > CHECK_MAX:
            raise Invalid(f"a transaction reads at most {CHECK_MAX} keys, locks included", Outcome.INVALID)

    async def _check(self, add_effects: Callable[[Check], object]) -> Checked:
        check = functools.reduce(Check.holds, self._locks, Check())
        for key, item in self._reads.items():
            if item.found:
                check.has_version(key, item.version)
            else:
                check.absent(key)
        add_effects(check)
        checked = await self._calls.check(check)
        if checked.end == End.NOT_HELD and checked.which < len(self._locks):
            raise LockLost(f"lost the lock {self._locks[checked.which].name!r}: the transaction changed nothing",
                           Outcome.FAILED)
        if checked.end == End.NOT_HELD:
            self.has_conflict = True
            raise _Conflict()
        return checked

    async def _fetch(self, keys: list[bytes]) -> None:
        checked = await self._check(lambda check: functools.reduce(Check.get, keys, check))
        if checked.end == End.TOO_LARGE:  # one value always fits
            await self._fetch(keys[:len(keys) // 2])
            await self._fetch(keys[len(keys) // 2:])
        self._reads.update(zip(keys, checked.items))

    async def read(self, keys: list[bytes]) -> list[bytes | None]:
        async with self._reading:
            self._require_running()
            if new := [key for key in dict.fromkeys(keys) if key not in self._reads and key not in self._writes]:
                self._require_room(len(new))
                await self._fetch(new)
        return [self._writes[key][0] if key in self._writes else self._reads[key].value for key in keys]

    def write(self, key: bytes, value: bytes | None, ttl: Seconds | None) -> None:
        self._require_running()
        ttl_ms(ttl)  # a wrong one is refused in the line that gave it
        if key not in self._writes and len(self._writes) == CHECK_MAX:
            raise Invalid(f"a transaction writes at most {CHECK_MAX} keys", Outcome.INVALID)
        self._writes[key] = value, ttl

    def require(self, lock: LockKey) -> None:
        self._require_running()
        self._require_room(1)
        Check().holds(lock)  # refuses what is no lock
        self._locks = [*self._locks, lock]

    def _add_writes(self, check: Check) -> None:
        for key, (value, ttl) in self._writes.items():
            if value is None:
                check.delete(key)
            else:
                check.put(key, value, ttl)

    async def commit(self) -> None:
        async with self._reading:
            self._require_running()
            self.has_ended = True
            if self._writes or self._locks:
                require_done(await self._check(self._add_writes))


async def transact(calls: Calls, attempt: Callable[[Attempt], Awaitable[T]]) -> T:
    """Only a guard that did not hold leads to another attempt, and then nothing was written."""
    end = end_after(calls.transport.service.settings.timeout or None)
    pause_max = 0.001
    while True:
        state = Attempt(calls)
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
        pause_max = min(2 * pause_max, 0.1)
        await calls.transport.pause(random.SystemRandom().uniform(0, pause_max))


class _Writes:
    """The calls of a transaction that wait for nothing."""

    def __init__(self, attempt: Attempt) -> None:
        self._attempt = attempt

    def put(self, key: bytes | str, value: bytes | str, ttl: Seconds | None = None) -> None:
        """Sets the value of a key when the transaction commits."""
        self._attempt.write(to_key(key), to_value(value), ttl)

    def delete(self, key: bytes | str) -> None:
        """Removes a key when the transaction commits."""
        self._attempt.write(to_key(key), None, None)

    def holds(self, lock: LockKey) -> None:
        """Commits only if the service still has this holder of the lock; else `transact` raises LockLost."""
        self._attempt.require(lock)


class Transaction(_Writes):
    """What the function of `Client.transact` gets. It belongs to the function's thread."""

    def get(self, key: bytes | str) -> bytes | None:
        """The value of a key, with the transaction's own writes; None: there is none."""
        return self.get_many([key])[0]

    def get_many(self, keys: Iterable[bytes | str]) -> list[bytes | None]:
        """The same of several keys, in one call."""
        return finish(self._attempt.read(to_keys(keys)))


class AsyncTransaction(_Writes):
    """What the function of `AsyncClient.transact` gets. Reads are awaited, writes are not."""

    async def get(self, key: bytes | str) -> bytes | None:
        """As `Transaction.get`."""
        return (await self.get_many([key]))[0]

    async def get_many(self, keys: Iterable[bytes | str]) -> list[bytes | None]:
        """As `Transaction.get_many`."""
        return await self._attempt.read(to_keys(keys))
