"""Locks."""

import asyncio
import contextlib
import math
import os
import threading
import types
from collections.abc import Callable
from typing import Generic, TypeVar

from ._arguments import Seconds, require_function, to_key, to_seconds, ttl_ms
from ._calls import Calls, finish
from ._check import Check, LockKey
from ._clock import end_after, now
from ._results import Checked, Error, Kind, LockLost, Outcome
from ._watch import Watch


class _Lease:  # pylint: disable=too-many-instance-attributes
    """One holder's claim on a lock, by the rules of madkv_lock.c: programs in C and Python exclude each other."""

    TTL_MIN = 0.1
    RETRY = 0.05       # seconds after a failed renewal, and between tries where the service cannot watch
    RELEASE_MIN = 1.0  # seconds that a release may take, even if the lock has less time left

    def __init__(self, calls: Calls, name: bytes, ttl: float) -> None:
        self.holder = os.urandom(16).hex().encode()
        self.token = 0
        self._calls, self._name, self._ttl = calls, name, ttl
        self._process = os.getpid()
        self._renewed = -math.inf  # when the last command that set the TTL was sent
        self._is_lost = False

    @property
    def is_inherited(self) -> bool:
        return self._process != os.getpid()

    @property
    def _valid_until(self) -> float:
        """A tenth of the TTL is left for clocks that run at different speeds."""
        return self._renewed + 0.9 * self._ttl

    @property
    def is_lost(self) -> bool:
        """Once true, it stays true."""
        if self.is_inherited or now() >= self._valid_until:
            self._is_lost = True
        return self._is_lost

    @property
    def pause(self) -> float:
        """Seconds until the next renewal."""
        return min(max(self._renewed + self._ttl / 4 - now(), self.RETRY / 5), self._valid_until - now())

    def _own(self) -> Check:
        return Check().has_value(self._name, self.holder)

    async def _set_ttl(self, check: Check, end: float) -> Checked:
        sent = now()
        checked = await self._calls.check(check, end)
        if checked:
            self._renewed = sent
        return checked

    async def _try(self, end: float) -> Checked:
        limit = max(end, now() + self._ttl)
        checked = await self._set_ttl(Check().absent(self._name).put(self._name, self.holder, self._ttl), limit)
        self.token = checked.items[0].version
        while checked and now() > self._renewed + self._ttl / 2:  # the answer may have waited for an election
            checked = await self._set_ttl(self._own().live(self._name, self._ttl), limit)
        return checked

    async def _wait_for_release(self, watch: Watch, end: float) -> None:
        """Until the key may be gone. CURRENT counts, because the key may have gone before the watch began."""
        try:
            while (event := await self._calls.transport.next_event(watch, end)) is not None:
                if event.kind not in (Kind.PAIR, Kind.PUT):
                    return
        except Error:
            await self._calls.transport.pause(self.RETRY)

    async def _try_until(self, end: float) -> bool:
        with contextlib.ExitStack() as stack:
            watch = None
            while not (checked := await self._try(end)):
                if now() >= end:
                    return False
                watch = watch or stack.enter_context(self._calls.transport.service.new_watch(self._name))
                # A key counts as absent up to a second before its watchers hear that it expired.
                expires = now() + max(checked.items[0].life or self._ttl, self.RETRY)
                await self._wait_for_release(watch, min(end, expires))
        return True

    async def acquire(self, end: float) -> bool:
        try:
            return await self._try_until(end)
        except (KeyboardInterrupt, asyncio.CancelledError):
            await self.release()  # the interrupted try may have taken the lock
            raise

    async def renew(self) -> None:
        """Never waits past the moment when the lock is lost."""
        try:
            if not self.is_lost and not await self._set_ttl(self._own().live(self._name, self._ttl), self._valid_until):
                self._is_lost = True
        except Error:
            await self._calls.transport.pause(max(0, min(self.RETRY, self._valid_until - now())))
        except ValueError:  # the client is closed
            self._is_lost = True

    async def release(self) -> bool:
        """True: it was held until now. If the service does not answer, the key is left to expire."""
        was_held = not self.is_lost
        if self.is_inherited:
            return True  # the parent answers for it
        with contextlib.suppress(Error, ValueError):
            end = max(self._valid_until, now() + self.RELEASE_MIN)
            was_held = bool(await self._calls.check(self._own().delete(self._name), end)) and was_held
        return was_held


_Self = TypeVar("_Self")


class _LockState(LockKey, Generic[_Self]):  # pylint: disable=too-many-instance-attributes
    """What Lock and AsyncLock share."""

    def __init__(self, calls: Calls, name: bytes | str, *, ttl: Seconds, timeout: Seconds | None,
                 on_lost: Callable[[_Self], object] | None) -> None:
        self.name = to_key(name, "a lock's name")
        self._calls = calls
        self._ttl = to_seconds(ttl, "TTL")
        if ttl_ms(ttl) < _Lease.TTL_MIN * 1000:
            raise ValueError(f"given {self._ttl:g}, expected a TTL of at least 0.1 seconds: a lock has to expire")
        self._timeout = None if timeout is None else to_seconds(timeout, "timeout")
        if on_lost is not None:
            require_function(on_lost, "on_lost")
        self._on_lost = on_lost
        self._in_use = threading.Lock()  # from the start of `acquire` to the end of `release`
        self._lease: _Lease | None = None  # the last one that was acquired
        self._lost_at_release: bool | None = False  # None: it is not released yet

    def _last_lease(self) -> _Lease:
        if self._lease is None:
            raise ValueError(f"the lock {self.name!r} was never acquired")
        return self._lease

    @property
    def token(self) -> int:
        """The fencing token: higher than that of each earlier holder of this lock."""
        return self._last_lease().token

    @property
    def holder(self) -> bytes:
        """The value that the lock's key has while this holder has the lock."""
        return self._last_lease().holder

    @property
    def lost(self) -> bool:
        """Whether another holder may have had the lock since `acquire`. It asks only the clock, so it is cheap."""
        return self._last_lease().is_lost if self._lost_at_release is None else self._lost_at_release

    async def _acquire(self, timeout: Seconds | None) -> _Lease | None:
        end = end_after(self._timeout if timeout is None else to_seconds(timeout, "timeout"))
        if not self._in_use.acquire(blocking=False):  # pylint: disable=consider-using-with
            raise ValueError(f"this object for the lock {self.name!r} is in use; each holder calls lock() for its own")
        lease = _Lease(self._calls, self.name, self._ttl)
        try:
            if await lease.acquire(end):
                self._lease, self._lost_at_release = lease, None
                return lease
            return None
        finally:
            if self._lease is not lease:
                self._in_use.release()

    def _require_acquired(self) -> None:
        if self._lost_at_release is not None:
            raise ValueError(f"the lock {self.name!r} is not acquired")

    async def _release(self) -> None:
        self._lost_at_release = self.lost
        try:
            self._lost_at_release = not await self._last_lease().release()
        finally:
            self._in_use.release()
        if self._lost_at_release:
            raise LockLost(f"lost the lock {self.name!r} before its release: another holder may have had it",
                           Outcome.UNKNOWN)

    def _timed_out(self) -> Error:
        return Error(f"timeout: another holder has the lock {self.name!r}", Outcome.FAILED, timed_out=True)


class Lock(_LockState["Lock"]):
    """A lock that one holder in the cluster has at a time. `Client.lock` makes it; a thread renews it while it is held.

    It is not reentrant, and waiters get it in any order. After a fork it stays the parent's.
    """

    _released: threading.Event  # ends the thread of the current lease

    def acquire(self, timeout: Seconds | None = None) -> bool:
        """Waits for it by watching its key. False: another holder kept it for `timeout`, by default that of `lock`."""
        if (lease := finish(self._acquire(timeout))) is None:
            return False
        self._released = threading.Event()
        threading.Thread(target=self._renew, args=(lease, self._released), name="madkv lock", daemon=True).start()
        return True

    def _renew(self, lease: _Lease, released: threading.Event) -> None:
        while not lease.is_lost and not released.wait(lease.pause):
            finish(lease.renew())
        if not released.is_set() and self._on_lost is not None:
            self._on_lost(self)

    def release(self) -> None:
        """Frees it for the next holder. Raises LockLost if it was lost meanwhile."""
        self._require_acquired()
        if not self._last_lease().is_inherited:  # else the parent's thread may have locked the event
            self._released.set()
        finish(self._release())

    def __enter__(self) -> "Lock":
        if not self.acquire():
            raise self._timed_out()
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None,
                 trace: types.TracebackType | None) -> None:
        with contextlib.suppress(*([LockLost] if error else [])):  # the block's own exception comes first
            self.release()


class AsyncLock(_LockState["AsyncLock"]):
    """A Lock for `async with`. `AsyncClient.lock` makes it. A task renews it, so a blocked event loop loses it."""

    _renewer: "asyncio.Task[None]"  # of the current lease

    async def acquire(self, timeout: Seconds | None = None) -> bool:
        """As `Lock.acquire`."""
        if (lease := await self._acquire(timeout)) is None:
            return False
        self._renewer = asyncio.create_task(self._renew(lease), name="madkv lock")
        return True

    async def _renew(self, lease: _Lease) -> None:
        while not lease.is_lost:
            await asyncio.sleep(lease.pause)
            await lease.renew()
        if self._on_lost is not None:
            asyncio.get_running_loop().call_soon(self._on_lost, self)

    async def release(self) -> None:
        """As `Lock.release`."""
        self._require_acquired()
        self._renewer.cancel()
        await self._release()

    async def __aenter__(self) -> "AsyncLock":
        if not await self.acquire():
            raise self._timed_out()
        return self

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None,
                        trace: types.TracebackType | None) -> None:
        with contextlib.suppress(*([LockLost] if error else [])):  # the block's own exception comes first
            await self.release()
