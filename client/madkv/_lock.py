"""Locks."""

import contextlib
import functools
import inspect
import math
import types
from collections.abc import Callable
from typing import Any, TypeVar, cast

from ._arguments import SECONDS_MAX, Seconds, to_bytes, to_key, to_seconds
from ._check import Fence, Guard, GuardKind
from ._clock import end_after
from ._holding import LEAVE_SECONDS, Holder, end_of_release, ends_block
from ._library import RawLeasing
from ._renewer import Holding, LeasedKey, Value
from ._results import Error, Invalid, LockLost, Outcome
from ._transport import Transport, finish

_F = TypeVar("_F", bound=Callable[..., Any])
_HOLDER_BYTES_MAX = 255


def _takes_blocking_first(acquire: _F) -> _F:
    """Lets a bool in the first place stand for `blocking`, as in `threading`. A number there is the timeout."""
    def call(lock: object, *given: object, **named: object) -> Any:
        if given and isinstance(given[0], bool):
            return acquire(lock, *given[1:], blocking=given[0], **named)
        return acquire(lock, *given, **named)

    async def call_async(lock: object, *given: object, **named: object) -> Any:
        return await call(lock, *given, **named)
    return cast(_F, functools.wraps(acquire)(call_async if inspect.iscoroutinefunction(acquire) else call))


def _wait_of(blocking: bool, timeout: Seconds | None) -> Seconds | None:
    if blocking:
        return math.inf if timeout == -1 else timeout
    if timeout not in (None, -1):
        raise Invalid("given blocking=False and a timeout, expected a timeout only with blocking=True", Outcome.INVALID)
    return 0


class _LockState(Holder, Fence):
    """What Lock and AsyncLock share."""

    def __init__(self, transport: Transport, name: bytes | str, *, ttl: Seconds, timeout: Seconds | None,
                 holder: str | None, on_lost: Callable[[Any], object] | None) -> None:
        # pylint: disable=too-many-arguments
        self.name = to_key(name, "a lock's name")
        super().__init__(transport, ttl, on_lost)
        self._timeout = None if timeout is None else to_seconds(timeout, "timeout")
        self._holder_name = b"" if holder is None else to_bytes(holder)
        if len(self._holder_name) > _HOLDER_BYTES_MAX:
            raise Invalid(f"given {len(self._holder_name)} bytes, expected a holder of at most {_HOLDER_BYTES_MAX}",
                          Outcome.INVALID)
        self._tried: Holding | None = None  # of the last `acquire`
        self._held: Holding | None = None  # of the last one that got the lock
        self._released: Holding | None = None  # by the last `release`

    def _last_held(self) -> Holding:
        if self._held is None:
            raise ValueError(f"the lock {self.name!r} was never acquired")
        return self._held

    @property
    def token(self) -> int:
        """The fencing token: higher than that of each earlier holder of this lock."""
        return self._last_held().keys[self.name].token

    @property
    def holder(self) -> bytes:
        """The value that the lock's key has while this holder has the lock."""
        return (self._last_held().keys[self.name].written or Value(b"")).data

    def _guards(self, is_read: bool = False) -> list[Guard]:
        return [(GuardKind.HAS_VALUE, self.name, 0, self.holder)]

    def _judge_fence(self, has_failed: bool) -> None:
        if has_failed:
            raise LockLost(f"lost the lock {self.name!r}: the transaction changed nothing", Outcome.FAILED)

    @property
    def lost(self) -> bool:
        """Whether another holder may have had the lock since `acquire`. It asks only the clock, so it is cheap."""
        return self._last_held().is_lost

    def _prepare(self, timeout: Seconds | None) -> Holding:
        """Changes nothing, so an exception needs no cleanup."""
        wait = self._timeout if timeout is None else to_seconds(timeout, "timeout")
        what = RawLeasing(self.name, len(self.name), ttl_ms=self._ttl_ms, is_lock=True)
        if wait is not None and wait <= SECONDS_MAX:
            what.has_limit, what.wait_ms = True, math.ceil(wait * 1000)
        holding = self._new_holding()
        holding.keys[self.name] = LeasedKey(what, Value(self._holder_name))
        return holding

    async def _acquire(self, holding: Holding, is_block: bool) -> bool:
        if self._tried is not None and self._tried.is_wanted:
            raise ValueError(f"this object for the lock {self.name!r} is in use; each holder calls lock() for its own")
        self._tried = holding
        if is_block:
            self._tie_to_block(holding)
        holding.update(holding.keys[self.name])
        try:
            await self._wait_for_key(holding, holding.keys[self.name])
        except Error as error:
            if error.outcome != Outcome.LATE:
                raise
            if is_block:
                raise Error(f"timeout: {self.name!r}: {error}", Outcome.FAILED, timed_out=True) from None
            holding.drop()
            return False
        self._held = holding
        return True

    async def _release(self, end: float = math.inf) -> None:
        """After a loss it may be called twice: by `on_lost`, and by the end of `with`."""
        if (holding := self._held) is None or holding is self._released and not holding.has_lost:
            raise ValueError(f"the lock {self.name!r} is not acquired")
        try:
            self._released = holding
            was_held = await self._end(holding, end)
        except BaseException:
            holding.drop()
            raise
        if not was_held:
            raise LockLost(f"lost the lock {self.name!r} before its release, and another holder may have had it: "
                           f"{self._why_lost(holding)}", Outcome.UNKNOWN)


class Lock(_LockState):
    """A lock that one holder in the cluster has at a time. `Client.lock` makes it, and the library's thread renews it.

    It is not reentrant, and waiters get it in the order in which they came. After a fork it stays the parent's.
    """

    @_takes_blocking_first
    def acquire(self, timeout: Seconds | None = None, *, blocking: bool = True) -> bool:
        """Waits for its turn. False: others kept the lock for `timeout`, by default that of `lock`.

        As in `threading`, `acquire(False)` and `blocking=False` try once, and `timeout=-1` waits for ever.
        """
        holding = self._prepare(_wait_of(blocking, timeout))
        try:
            return finish(self._acquire(holding, False))
        except BaseException:
            finish(self._end(holding, end_after(LEAVE_SECONDS)))
            raise

    def release(self) -> None:
        """Frees it for the next holder. Raises LockLost if it was lost meanwhile."""
        finish(self._release())

    def wait_lost(self, timeout: float | None = None) -> bool:
        """Sleeps until the lock is lost or released, at most for `timeout` seconds. Returns `lost`."""
        return finish(self._wait_lost(self._last_held(), timeout))

    def __enter__(self) -> "Lock":
        holding = self._prepare(None)
        try:
            finish(self._acquire(holding, True))
            return self
        except BaseException:
            finish(self._end(holding, end_after(LEAVE_SECONDS)))
            raise

    @ends_block
    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None,
                 trace: types.TracebackType | None) -> None:
        with contextlib.suppress(*([LockLost] if error else [])):  # the block's own exception comes first
            finish(self._release(end_of_release(error)))


class AsyncLock(_LockState):
    """A Lock for `async with`. `AsyncClient.lock` makes it. A blocked event loop does not lose it."""

    @_takes_blocking_first
    async def acquire(self, timeout: Seconds | None = None, *, blocking: bool = True) -> bool:
        """As `Lock.acquire`."""
        holding = self._prepare(_wait_of(blocking, timeout))
        try:
            return await self._acquire(holding, False)
        except BaseException as error:
            await self._leave(holding, error)
            raise

    async def _leave(self, holding: Holding, error: BaseException) -> None:
        holding.drop()
        if not isinstance(error, GeneratorExit):  # a coroutine that is closed may not wait
            await self._end(holding, end_after(LEAVE_SECONDS))

    async def release(self) -> None:
        """As `Lock.release`."""
        await self._release()

    async def wait_lost(self, timeout: float | None = None) -> bool:
        """As `Lock.wait_lost`."""
        return await self._wait_lost(self._last_held(), timeout)

    async def __aenter__(self) -> "AsyncLock":
        holding = self._prepare(None)
        try:
            await self._acquire(holding, True)
            return self
        except BaseException as error:
            await self._leave(holding, error)
            raise

    @ends_block
    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None,
                        trace: types.TracebackType | None) -> None:
        with contextlib.suppress(*([LockLost] if error else [])):  # the block's own exception comes first
            await self._release(end_of_release(error))
