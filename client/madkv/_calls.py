"""The calls that Client and AsyncClient share. Client describes them."""

import contextlib
import functools
import itertools
from collections.abc import Iterator

from ._arguments import (CALLS_MAX, CHECK_MAX, EVER, TRANSACTION_MAX, VALUE_BYTES_MAX, Seconds, Ttl, counter_ttl_ms,
                         to_timeout, ttl_ms)
from ._check import Check, in_queue_order
from ._clock import end_after, now
from ._range import Pair, Range
from ._results import Action, Checked, End, Error, Invalid, Outcome, Reason, Result
from ._session import Request
from ._transport import Transport

_TRANSACTION_BYTES_MAX = VALUE_BYTES_MAX + 32 * 1024  # of its keys and values: WIRE_CHECK_BYTES_MAX


class Calls:
    """Calls with one deadline."""

    def __init__(self, transport: Transport, timeout: Seconds | None) -> None:
        """timeout: for all of them together; 0: none. None: each has the client's."""
        self.transport = transport
        self.end = None if timeout is None else end_after(to_timeout(timeout) or None)

    def within(self, timeout: Seconds | None) -> "Calls":
        """Returns calls that end after the timeout, or at this deadline if that is earlier."""
        other = Calls(self.transport, timeout)
        return other if self.end is None or (other.end is not None and other.end < self.end) else self

    def end_of_retries(self) -> float:
        """For work that begins now, and may need several calls."""
        return end_after(self.transport.service.settings.timeout or None) if self.end is None else self.end

    async def call(self, request: Request) -> Result:
        (result,) = await self.transport.run([request], self.end)
        if result.error is not None:
            raise result.error
        return result

    async def check(self, check: Check, is_optional: bool = False) -> Checked:
        if getattr(check, "_leases", None):  # Request refuses anything but a Check
            return await self._check_under_leases(check)
        checked = (await self.call(Request.of_check(check, is_optional))).checked
        assert checked is not None
        return checked

    async def _check_under_leases(self, check: Check) -> Checked:
        """Sends the check again if it has failed only because a lease has changed its own key meanwhile."""
        # pylint: disable=protected-access
        leases, end = check._current_leases(), self.end_of_retries()
        while True:
            async with contextlib.AsyncExitStack() as queues:
                for lease in in_queue_order(leases.values()):
                    await queues.enter_async_context(lease._queued(self.transport, set(), end))
                checked = await self.check(sent := check._updated(leases))
            if checked.end != End.NOT_HELD or checked.which not in leases or now() >= end:
                return checked
            is_outdated = await leases[checked.which]._is_outdated(self.transport, sent.guards[checked.which], end)
            if not is_outdated or check._updated(leases).guards == sent.guards:
                return checked

    async def scan(self, wanted: Range) -> list[Pair]:
        if not wanted.first or not wanted.last:
            raise Invalid("given 0 bytes, expected two keys: a key is 1 to 511 bytes", Outcome.INVALID)
        return (await self.call(Request.of_range(wanted, one_page=False))).pairs if wanted.limit else []

    async def page(self, wanted: Range) -> tuple[list[Pair], Range]:
        """Returns the first pairs, and the rest of the range."""
        page = await self.call(Request.of_range(wanted))
        return page.pairs, wanted.rest(page.pairs[-1][0] if page.found else b"", len(page.pairs))

    async def count(self, rest: Range) -> int:
        count = 0
        while rest.limit:
            pairs, rest = await self.page(rest)
            count += len(pairs)
        return count

    async def put(self, key: bytes | str, value: bytes | str, ttl: Ttl) -> bool:
        if ttl_ms(ttl) == EVER:
            return (await self.call(Request.of_action(Action.PUT, key, value))).found
        return (await self.check(Check().put(key, value, ttl))).items[0].found

    async def cas(self, key: bytes | str, old: bytes | str | None, new: bytes | str, ttl: Ttl) -> bool:
        check = Check().absent(key) if old is None else Check().has_value(key, old)
        return bool(await self.check(check.put(key, new, ttl)))

    async def incr(self, key: bytes | str, amount: int, ttl: Ttl, initial_ttl: Seconds | None) -> int:
        counter_ttl_ms(ttl, initial_ttl)
        checks = itertools.cycle([Check().add(key, amount, ttl)] if initial_ttl is None else [
            Check().present(key).add(key, amount), Check().absent(key).add(key, amount, initial_ttl)])
        while (checked := await self.check(next(checks))).end == End.NOT_HELD:
            continue
        if not checked:
            what = "the value of" if checked.end == End.NO_NUMBER else f"the sum of {amount} and"
            raise Invalid(f"{what} {key!r} is no whole number of 64 bits: nothing was changed", Outcome.FAILED)
        return int(checked.items[0].value or b"")

    async def _check_if_known(self, check: Check) -> Checked | None:
        """Returns None if servers refuse it because they take only CHECK_MAX keys. Then nothing has changed."""
        try:
            return await self.check(check, is_optional=True)
        except Error as error:
            if error.outcome == Outcome.FAILED and error.reason == Reason.UNSUPPORTED:
                return None
            raise

    async def get_many(self, keys: list[bytes], atomic: bool) -> list[bytes | None]:
        if atomic and len(keys) > TRANSACTION_MAX:
            raise Invalid(f"given {len(keys)} keys, expected at most {TRANSACTION_MAX} with atomic=True",
                          Outcome.INVALID)
        if not atomic and CHECK_MAX < len(keys) <= TRANSACTION_MAX:
            if whole := await self._check_if_known(functools.reduce(Check.get, keys, Check())):
                return [item.value for item in whole.items]
        values: list[bytes | None] = []
        batch = len(keys) if atomic else CHECK_MAX
        while len(values) < len(keys):
            checked = await self.check(functools.reduce(Check.get, keys[len(values):len(values) + batch], Check()))
            if checked.end == End.TOO_LARGE and atomic:
                raise Invalid("the values are too large for one answer of about 2 MiB; a transaction reads more at one "
                              "moment", Outcome.FAILED)
            if checked.end == End.TOO_LARGE:
                batch = max(1, min(batch, len(keys) - len(values)) // 2)
            values += [item.value for item in checked.items]
        return values

    async def put_many(self, pairs: dict[bytes, bytes], ttl: Ttl) -> None:
        ttl_ms(ttl)  # a wrong one is refused without pairs, too
        if 0 < len(pairs) <= TRANSACTION_MAX and sum(map(len, (*pairs, *pairs.values()))) <= _TRANSACTION_BYTES_MAX:
            whole = Check()
            for key, value in pairs.items():
                whole.put(key, value, ttl)
            if (checked := await self._check_if_known(whole)) is not None:
                require_done(checked)
                return
        stored = 0
        try:
            for check in _batches(pairs, ttl):
                require_done(await self.check(check))
                stored += len(check.effects)
        except Error as error:
            if stored == 0:
                raise
            raise Error(f"the first {stored} pairs are stored, and then: {error}", Outcome.UNKNOWN,
                        error.timed_out, error.reason) from error

    async def delete_prefix(self, prefix: bytes) -> int:
        deleted, rest = 0, Range(prefix=prefix, keys_only=True)
        try:
            while rest.limit:
                pairs, rest = await self.page(rest)
                for first in range(0, len(pairs), CALLS_MAX):
                    keys = [key for key, _ in pairs[first:first + CALLS_MAX]]
                    deletes = [Request.of_action(Action.DELETE, key) for key in keys]
                    results = await self.transport.run(deletes, self.end)
                    deleted += sum(result.error is None and result.found for result in results)
                    if errors := [result.error for result in results if result.error is not None]:
                        raise max(errors, key=lambda error: error.outcome == Outcome.UNKNOWN)
        except Error as error:
            if deleted == 0:
                raise
            raise Error(f"deleted {deleted} keys, and then: {error}", Outcome.UNKNOWN, error.timed_out,
                        error.reason) from error
        return deleted


def require_done(checked: Checked) -> None:
    if not checked:
        raise Error(f"the writes ended with {checked.end.name}: nothing was changed", Outcome.FAILED)


def _batches(pairs: dict[bytes, bytes], ttl: Ttl) -> Iterator[Check]:
    """Checks that put the pairs: each has up to CHECK_MAX of them, and up to 1 MiB of values."""
    check, size = Check(), 0
    for key, value in pairs.items():
        if len(check.effects) == CHECK_MAX or size + len(value) > VALUE_BYTES_MAX:
            yield check
            check, size = Check(), 0
        check.put(key, value, ttl)
        size += len(value)
    if check.effects:
        yield check
