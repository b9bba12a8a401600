"""Transactions that run a function. The library decides (client/transaction/tx.h), and this module makes its calls."""

import asyncio
import contextlib
import ctypes
import enum
import inspect
import math
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Iterator

from ._arguments import (KEEP_TTL, Seconds, T, Ttl, counter_ttl_ms, of_64_bits, require_function, to_key, to_keys,
                         to_value, ttl_ms)
from ._calls import Calls
from ._check import Fence, Guard, in_queue_order, to_fence
from ._clock import now
from ._library import LIBRARY, RawBytes, RawKey, RawPage
from ._range import Pair, Range
from ._results import Error, Invalid, OutOfRange, Outcome
from ._session import Request, raw_guards
from ._transport import finish


class _Conflict(Exception):
    """Ends a transaction's function early: a key or range that it read has changed."""


class _NotHeld(Exception):
    """A condition has failed. The arguments are its lock or lease, and its guard."""


class Status(enum.IntEnum):
    """enum madkv_tx_status"""

    OK = 0
    PENDING = 1
    CONFLICT = 2
    NOT_HELD = 3
    INVALID = 4
    NO_NUMBER = 5
    OUT_OF_RANGE = 6
    TIMEOUT = 7
    UNKNOWN = 9
    HUNG_UP = 10


class Core:
    """A transaction of the library, over all runs."""

    handle = None

    def __init__(self, calls: Calls) -> None:
        self.deadline = calls.end_of_retries()
        timeout_ms = 0 if self.deadline == math.inf else max(1, math.floor((self.deadline - now()) * 1000))
        self.calls = calls
        self.handle = ctypes.c_void_p(LIBRARY.madkv_tx_open(timeout_ms))
        if not self.handle:
            raise MemoryError("out of memory")
        self.state = LIBRARY.madkv_tx_state(self.handle).contents

    def __del__(self) -> None:
        if self.handle:
            LIBRARY.madkv_tx_close(self.handle)

    async def step(self, calls: Calls) -> bytes:
        """Carries out the pending step, and returns its answer."""
        if self.state.notice is not None:
            calls.transport.service.tell_of_conflicts(self.state.notice.decode())
        if not self.state.request.size:
            await calls.transport.pause(self.state.pause_us / 1e6)
            return b""
        try:
            return (await calls.call(Request.of_step(self.state))).value or b""
        except Error as error:
            if error.timed_out and self.state.cause.size:
                error.args = (f"{error}; the transaction's last conflict was at {self.state.cause.copy().decode()}",)
            raise

    def end(self) -> None:
        """Gives up its turns. That is only advice, so an error must not hide the transaction's outcome."""
        status, requests = LIBRARY.madkv_tx_end(self.handle), []
        while status == Status.PENDING:
            requests.append(Request.of_step(self.state))
            status = LIBRARY.madkv_tx_resume(self.handle, None, 0)
        if requests:
            with contextlib.suppress(Exception):
                self.calls.transport.post(requests)

    def error(self, status: int) -> Exception:
        problem = self.state.problem.decode()
        if status == Status.NO_NUMBER:
            return Invalid(f"the value of {self.state.key.copy()!r} or its sum is no whole number of 64 bits: "
                           "nothing was changed", Outcome.FAILED)
        if status == Status.INVALID:
            return Invalid(problem, Outcome.INVALID)
        if status == Status.OUT_OF_RANGE:
            return OutOfRange(problem)
        if status == Status.HUNG_UP:
            return MemoryError(problem)
        return Error(problem, Outcome.UNKNOWN if status == Status.UNKNOWN else Outcome.FAILED,
                     timed_out=status == Status.TIMEOUT)


class Attempt:
    """One run of a transaction's function."""
    # pylint: disable=protected-access

    def __init__(self, core: Core) -> None:
        self.has_conflict = False
        self.has_ended = False
        self._core = core
        self._reading = asyncio.Lock()  # the library has one read under way at a time
        self._locks: list[Fence] = []
        self._guarded: list[tuple[Fence, Guard]] = []  # the conditions that the library has
        self._deleted: set[bytes] = set()

    def _require_running(self) -> None:
        if self.has_ended:
            raise ValueError("the transaction has ended; use it only inside the function that transact runs")
        if self.has_conflict:
            raise _Conflict()

    def _require_ok(self, status: int) -> None:
        if status == Status.CONFLICT:
            self.has_conflict = True
            raise _Conflict()
        if status != Status.OK:
            raise self._core.error(status)

    async def _complete(self, status: int, timeout: Seconds | None = None) -> None:
        """Raises _NotHeld if a condition has failed."""
        had_ended = self.has_ended
        while status == Status.PENDING:
            answer = await self._core.step(self._core.calls.within(timeout))
            if not had_ended:  # a task may outlive the function, and must not disturb the next run
                self._require_running()
            status = LIBRARY.madkv_tx_resume(self._core.handle, answer, len(answer))
        if status == Status.NOT_HELD:
            raise _NotHeld(*self._guarded[self._core.state.which])
        self._require_ok(status)

    async def _judge(self, failed: _NotHeld) -> None:
        """Returns if the call may be repeated with new conditions. It carries the guards of the reads again."""
        lock, guard = failed.args
        is_outdated = await lock._is_outdated(self._core.calls.transport, guard, self._core.deadline)
        lock._judge_fence(has_failed=True)
        if not is_outdated or now() >= self._core.deadline:
            self._require_ok(Status.CONFLICT)

    def _set_conditions(self, locks: list[Fence]) -> None:
        """A lease's guards change with its own writes, so each call asks for them again."""
        if not locks:
            return
        guarded = [(lock, guard) for lock in locks for guard in lock._guards(is_read=not self.has_ended)]
        if not self._reading.locked() or locks is self._locks:  # a pending read names the conditions that it sent
            raw = raw_guards([guard for _, guard in guarded])
            self._require_ok(LIBRARY.madkv_tx_require(self._core.handle, raw, len(raw)))
            self._guarded = guarded
        self._locks = locks

    async def _read(self, timeout: Seconds | None, function: Callable[..., int], *arguments: object) -> list[Pair]:
        async with self._reading:
            while True:
                self._require_running()
                self._set_conditions(self._locks)
                try:
                    await self._complete(function(self._core.handle, *arguments, RawPage()), timeout)
                    break
                except _NotHeld as failed:
                    await self._judge(failed)
            pairs, page, key, value = [], self._core.state.pairs, RawBytes(), RawBytes()
            while LIBRARY.madkv_page_next(page, key, value):
                pairs.append((key.copy(), value.copy()))
            return pairs

    async def begin(self) -> None:
        await self._complete(LIBRARY.madkv_tx_begin(self._core.handle))

    async def read(self, keys: list[bytes]) -> list[bytes | None]:
        raw = (RawKey * len(unique := dict.fromkeys(keys)))(*[RawKey(key, len(key)) for key in unique])
        return list(map(dict(await self._read(None, LIBRARY.madkv_tx_get_many, raw, len(raw))).get, keys))

    async def read_range(self, wanted: Range, timeout: Seconds | None) -> list[Pair]:
        self._require_running()
        return await self._read(timeout, LIBRARY.madkv_tx_scan, wanted.raw(), wanted.reverse) if wanted.limit else []

    def write(self, function: Callable[..., int], key: bytes, *arguments: object) -> None:
        self._require_running()
        self._require_ok(function(self._core.handle, key, len(key), *arguments))
        self._deleted.discard(key)

    def delete(self, key: bytes) -> None:
        self.write(LIBRARY.madkv_tx_delete, key)
        self._deleted.add(key)

    def require(self, lock: Fence) -> None:
        self._require_running()
        to_fence(lock)._guards()  # refuses one that has no keys
        lock._judge_fence(has_failed=False)
        self._set_conditions([*self._locks, lock])

    async def commit(self) -> None:
        async with self._reading:
            self._require_running()
            self.has_ended = True
            if len(self._locks) == 1 and await self._locks[0]._commit_in_group(self._core, self._deleted):
                return
            while True:
                try:
                    return await self._send_commit()
                except _NotHeld as failed:
                    await self._judge(failed)

    async def _send_commit(self) -> None:
        if not self._locks:
            return await self._complete(LIBRARY.madkv_tx_commit(self._core.handle))
        async with contextlib.AsyncExitStack() as fences:
            for lock in in_queue_order(self._locks):
                await fences.enter_async_context(
                    lock._queued(self._core.calls.transport, self._deleted, self._core.deadline))
            self._set_conditions(self._locks)
            for lock in self._locks:
                fences.enter_context(lock._giving_up(self._deleted))
            await self._complete(LIBRARY.madkv_tx_commit(self._core.handle))


def require_transaction(function: Callable[..., object]) -> None:
    require_function(function, "the transaction")
    if inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
        raise TypeError("given a generator function, expected one without yield: its body would not run")


async def transact(calls: Calls, attempt: Callable[[Attempt], Awaitable[T]]) -> T:
    """Only a conflict leads to another attempt, and then nothing was written."""
    core = Core(calls)
    try:
        while True:
            state = Attempt(core)
            try:
                await state.begin()
                result = await attempt(state)
                await state.commit()
                return result
            except Exception:  # pylint: disable=broad-except  # the function may have wrapped the _Conflict
                if not state.has_conflict:
                    raise
            finally:
                state.has_ended = True
    finally:
        core.end()


class _Writes:
    """The calls of a transaction that wait for nothing."""

    def __init__(self, attempt: Attempt) -> None:
        self._attempt = attempt

    def put(self, key: bytes | str, value: bytes | str, ttl: Ttl = None) -> None:
        """Sets the value of a key when the transaction commits."""
        self._attempt.write(LIBRARY.madkv_tx_put, to_key(key), data := to_value(value), len(data), ttl_ms(ttl))

    def delete(self, key: bytes | str) -> None:
        """Removes a key when the transaction commits."""
        self._attempt.delete(to_key(key))

    def incr(self, key: bytes | str, amount: int = 1, ttl: Ttl = KEEP_TTL, *,
             initial_ttl: Seconds | None = None) -> None:
        """Adds to a whole number when the transaction commits. It reads nothing, so it causes no conflict."""
        self._attempt.write(LIBRARY.madkv_tx_add, to_key(key), of_64_bits(amount, signed=True),
                            counter_ttl_ms(ttl, initial_ttl))

    def holds(self, lock: Fence) -> None:
        """Commits only if the service still has this holder of the lock or lease; else `transact` raises LockLost or
        LeaseLost. If the transaction deletes a key of that lease, the lease gives it up and keeps its other keys."""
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

        A function that writes runs again if another client adds, writes or removes a key in the range; with a `limit`,
        only up to the last pair. This call reads all pairs at once, so give a `limit` if you need only the first ones.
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
