"""The calls, written once for Client and AsyncClient.

They are coroutines over a Transport. AsyncClient's transport suspends them on the event loop. Client's transport
blocks and never suspends, so `finish` runs such a coroutine to its end in one step, without a loop.
"""

import abc
import functools
import math
from collections.abc import Coroutine, Iterator, Sequence
from typing import Any

from ._arguments import CALLS_MAX, CHECK_MAX, Seconds, T, VALUE_BYTES_MAX, ttl_ms
from ._check import Check, EVER
from ._results import Action, Checked, End, Error, Event, Invalid, Outcome, Result
from ._service import Service
from ._session import Request
from ._watch import Watch


def finish(work: Coroutine[Any, Any, T]) -> T:
    try:
        work.send(None)
    except StopIteration as stop:
        result: T = next(iter(stop.args), None)  # type: ignore[arg-type]  # pylint misreads stop.value
        return result
    raise AssertionError("a blocking call was suspended")


class Transport(abc.ABC):
    """How a client waits."""

    def __init__(self, service: Service) -> None:
        self.service = service

    @abc.abstractmethod
    async def run(self, requests: Sequence[Request], end: float = math.inf) -> list[Result]:
        """Makes up to CALLS_MAX calls side by side. Raises Error at `end`, by now."""

    @abc.abstractmethod
    async def next_event(self, watch: Watch, end: float) -> Event | None:
        """None: none came before `end`, or the watch is closed."""

    @abc.abstractmethod
    async def pause(self, seconds: float) -> None:
        """Lets that time pass."""


class Calls:
    """The calls that both clients have. Client describes them."""

    def __init__(self, transport: Transport) -> None:
        self.transport = transport

    async def call(self, request: Request, end: float = math.inf) -> Result:
        (result,) = await self.transport.run([request], end)
        if result.error is not None:
            raise result.error
        return result

    async def check(self, check: Check, end: float = math.inf) -> Checked:
        checked = (await self.call(Request.of_check(check), end)).checked
        assert checked is not None
        return checked

    async def put(self, key: bytes | str, value: bytes | str, ttl: Seconds | None) -> bool:
        if ttl_ms(ttl) == EVER:
            return (await self.call(Request.of_action(Action.PUT, key, value))).found
        return (await self.check(Check().put(key, value, ttl))).items[0].found

    async def cas(self, key: bytes | str, old: bytes | str | None, new: bytes | str, ttl: Seconds | None) -> bool:
        check = Check().absent(key) if old is None else Check().has_value(key, old)
        return bool(await self.check(check.put(key, new, ttl)))

    async def incr(self, key: bytes | str, amount: int) -> int:
        checked = await self.check(Check().add(key, amount))
        if not checked:
            what = "the value of" if checked.end == End.NO_NUMBER else f"the sum of {amount} and"
            raise Invalid(f"{what} {key!r} is no whole number of 64 bits: nothing was changed", Outcome.FAILED)
        return int(checked.items[0].value or b"")

    async def get_many(self, keys: list[bytes]) -> list[bytes | None]:
        values: list[bytes | None] = []
        batch = CHECK_MAX
        while len(values) < len(keys):
            checked = await self.check(functools.reduce(Check.get, keys[len(values):len(values) + batch], Check()))
            if checked.end == End.TOO_LARGE:
                batch = max(1, min(batch, len(keys) - len(values)) // 2)
            values += [item.value for item in checked.items]
        return values

    async def put_many(self, pairs: dict[bytes, bytes], ttl: Seconds | None) -> None:
        ttl_ms(ttl)  # a wrong one is refused without pairs, too
        stored = 0
        try:
            for check in _batches(pairs, ttl):
                require_done(await self.check(check))
                stored += len(check.effects)
        except Error as error:
            if stored == 0:
                raise
            raise Error(f"the first {stored} pairs are stored, and then: {error}", Outcome.UNKNOWN,
                        error.timed_out) from error

    async def delete_prefix(self, prefix: bytes) -> int:
        deleted, after, more = 0, b"", True
        try:
            while more:
                page = await self.call(Request.of_page((b"", b"", prefix), after, keys_only=True))
                for first in range(0, len(page.pairs), CALLS_MAX):
                    keys = [key for key, _ in page.pairs[first:first + CALLS_MAX]]
                    results = await self.transport.run([Request.of_action(Action.DELETE, key) for key in keys])
                    deleted += sum(result.error is None and result.found for result in results)
                    if errors := [result.error for result in results if result.error is not None]:
                        raise max(errors, key=lambda error: error.outcome == Outcome.UNKNOWN)
                    after = keys[-1]
                more = page.found
        except Error as error:
            if deleted == 0:
                raise
            raise Error(f"deleted {deleted} keys, and then: {error}", Outcome.UNKNOWN, error.timed_out) from error
        return deleted


def require_done(checked: Checked) -> None:
    if not checked:
        raise Error(f"the writes ended with {checked.end.name}: nothing was changed", Outcome.FAILED)


def _batches(pairs: dict[bytes, bytes], ttl: Seconds | None) -> Iterator[Check]:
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
