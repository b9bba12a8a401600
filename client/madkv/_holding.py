"""What locks and leases share: their loss, and their release at the end of `with`."""

import contextlib
import functools
import math
import threading
import weakref
from collections.abc import Callable
from typing import Any, TypeVar, cast

from ._arguments import Seconds, require_function, to_seconds, ttl_ms
from ._calls import Calls
from ._check import Check
from ._clock import end_after, now
from ._renewer import Holding, LeasedKey, State
from ._results import Error, Invalid, Outcome
from ._transport import Transport

_F = TypeVar("_F", bound=Callable[..., Any])
_TTL_MS_MIN = 100
_DELETE_SECONDS = 1
LEAVE_SECONDS = 1  # that an interrupted holder waits for the deletes; the client goes on with them afterwards
_fetched = threading.local()  # exit: a weak reference to the last object that _Exit made in this thread


class _Exit:
    """An exception may come at the first line of `__exit__`, where no code can catch it. But `with` fetches that method
    before it calls `__enter__`, and lets go of it however the block ends. So each fetch makes a new object, and the
    holder releases its keys when that object dies."""

    def __init__(self, method: Callable[..., Any]) -> None:
        self._method = method

    def __get__(self, holder: "Holder | None", _: object = None) -> Callable[..., Any]:
        if holder is None:
            return self._method
        bound = functools.partial(self._method, holder)
        _fetched.exit = weakref.ref(bound)
        return bound


def ends_block(method: _F) -> _F:
    return cast(_F, _Exit(method))


def end_of_release(error: BaseException | None) -> float:
    """Ctrl-C, an exit or a cancellation has to end a block soon, also in an outage."""
    return math.inf if error is None or isinstance(error, Exception) else end_after(LEAVE_SECONDS)


class Holder:
    """A lock or a lease."""

    def __init__(self, transport: Transport, ttl: Seconds, on_lost: Callable[[Any], object] | None) -> None:
        seconds = to_seconds(ttl, "TTL")
        self._ttl_ms = ttl_ms(seconds)
        if self._ttl_ms < _TTL_MS_MIN:
            raise Invalid(f"given {seconds:g}, expected a TTL of at least 0.1 seconds: the keys have to expire",
                          Outcome.INVALID)
        if on_lost is not None:
            require_function(on_lost, "on_lost")
        self._transport = transport
        self._on_lost = on_lost

    def _new_holding(self) -> Holding:
        return Holding(self._transport, self._on_lost and functools.partial(self._on_lost, self))

    def _tie_to_block(self, holding: Holding) -> None:
        if hasattr(_fetched, "exit") and (bound := _fetched.exit()) is not None and bound.args[0] is self:
            holding.block = weakref.ref(bound, holding.drop)

    async def _wait(self, holding: Holding, is_over: Callable[[], bool], end: float = math.inf) -> bool:
        return await self._transport.wait(holding.renewer, holding.waiters, is_over, end)

    async def _wait_for_key(self, holding: Holding, key: LeasedKey) -> None:
        """Until it is held; else raises why it is not."""
        await self._wait(holding, lambda: key.state not in (State.WAITING, State.ENDING))
        if key.error is not None:
            raise key.error
        if key.state not in (State.HELD, State.LOST):
            why = holding.renewer.why_closed if holding.renewer.is_closed else "it was released, or the process forked,"
            raise Error(f"{why} during the call: the key may stay until its TTL ends",
                        Outcome.UNKNOWN) from holding.renewer.failure

    async def _wait_lost(self, holding: Holding, timeout: float | None) -> bool:
        end = end_after(timeout)
        while not holding.is_lost and holding.is_wanted and now() < end:
            await self._wait(holding, lambda: holding.is_lost or not holding.is_wanted, min(end, holding.valid_until))
        return holding.is_lost

    async def _end(self, holding: Holding, end: float = math.inf) -> bool:
        """Releases the keys. Returns true if they were held until now, or are the parent's."""
        keys = [key for key in list(holding.keys.values()) if key.is_wanted]
        holding.drop()
        if holding.renewer.is_inherited:
            return True
        if self._transport.can_wait():
            await self._wait(holding, lambda: all(key.state >= State.RELEASED for key in keys), end)
        if (holding.renewer.is_closed or not self._transport.can_wait()) and not self._transport.service.is_closed:
            await self._delete_alone(holding)
        elif any(key.state == State.RELEASED and key.written is not None and not key.was_held and not key.leaving
                 for key in keys):
            holding.has_lost = True
        return not holding.has_lost

    async def _delete_alone(self, holding: Holding) -> None:
        """Without the renewer, which has failed or cannot run."""
        calls = Calls(self._transport, _DELETE_SECONDS)
        for name, key in list(holding.keys.items()):
            if key.is_wanted and key.state == State.HELD and key.written is not None and now() < key.valid_until:
                with contextlib.suppress(Error):
                    await calls.check(Check().has_value(name, key.written.data).delete(name))

    @staticmethod
    def _why_lost(holding: Holding) -> str:
        if holding.renewer.is_closed:
            return holding.renewer.why_closed
        return "it was changed, or not renewed in time"
