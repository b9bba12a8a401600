"""Leases: keys that live as long as their process."""

import collections
import contextlib
import math
import types
from collections.abc import Callable, Iterator
from typing import Any

from ._arguments import Seconds, to_key, to_value
from ._check import Check, Fence
from ._clock import end_after
from ._holding import Holder, end_of_release, ends_block
from ._library import RawLeasing
from ._renewer import LeasedKey, State, Value
from ._results import Error, LeaseLost, Outcome
from ._transport import Transport, finish


class _LeaseState(Holder, Fence):
    """What Lease and AsyncLease share."""

    def __init__(self, transport: Transport, ttl: Seconds, on_lost: Callable[[Any], object] | None) -> None:
        super().__init__(transport, ttl, on_lost)
        self._holding = self._new_holding()
        self._given_up: collections.deque[bytes] = collections.deque(maxlen=512)  # by the latest transactions

    @property
    def lost(self) -> bool:
        """Whether one of its keys was changed by others, or may have expired. It asks only the clock."""
        return self._holding.is_lost

    def _require_held(self, outcome: Outcome) -> None:
        if not self._holding.is_wanted:
            raise ValueError("the lease is released; call lease() for a new one")
        if self.lost:
            raise LeaseLost(f"lost a key of the lease: {self._why_lost(self._holding)}", outcome)

    def _guard(self, check: Check) -> Check:
        """A successor may give a key the same value, so the versions have to tell."""
        keys = {name: key for name, key in list(self._holding.keys.items()) if key.is_wanted and key.written}
        if not keys:
            raise ValueError("given a lease without keys, expected one with a key that the service can check")
        for name, key in keys.items():
            check.has_version(name, key.view.version)
        return check

    def _judge_fence(self, has_failed: bool) -> None:
        """A guard also fails beside the lease's own `put`. So the transaction runs again, until the lease knows."""
        self._require_held(Outcome.FAILED)

    @contextlib.contextmanager
    def _giving_up(self, _deleted: set[bytes]) -> Iterator[None]:
        """After an unknown outcome the keys stay, so that they still fence a second try."""
        if gone := [name for name in _deleted.intersection(self._given_up) if self._find(name) is None]:
            raise LeaseLost(f"another transaction has given up the key {gone[0]!r}: this one changed nothing",
                            Outcome.FAILED)
        leaving: list[tuple[bytes, LeasedKey, float]] = []
        try:
            for name in _deleted:
                if (key := self._find(name)) is not None and key.written:
                    key.leaving.append(until := key.valid_until)
                    leaving.append((name, key, until))
            yield
            for name, key, _ in leaving:
                self._given_up.append(name)
                key.is_wanted = False
                self._forget(name, key)
        finally:
            for _, key, until in leaving:
                if key.is_wanted:
                    key.leaving.remove(until)
                self._holding.update(key)

    def _find(self, name: bytes) -> LeasedKey | None:
        key = self._holding.keys.get(name)
        return key if key is not None and key.is_wanted and key.state < State.ENDING else None

    def _forget(self, name: bytes, key: LeasedKey) -> None:
        if self._holding.keys.get(name) is key:
            del self._holding.keys[name]

    def _new_key(self, name: bytes, value: bytes, is_claim: bool = False) -> LeasedKey:
        return LeasedKey(RawLeasing(name, len(name), ttl_ms=self._ttl_ms), Value(value), is_claim)

    async def _write(self, key: LeasedKey) -> None:
        holding, end = self._holding, end_after(self._transport.service.settings.timeout or None)
        holding.update(key)
        try:
            await self._wait_for_key(holding, key)
        except Error:
            if holding.has_lost and holding.is_wanted:
                self._require_held(Outcome.UNKNOWN)
            raise
        is_over = await self._wait(holding, lambda: key.written is key.value or key.state != State.HELD, end)
        self._require_held(Outcome.UNKNOWN)
        if not is_over:
            raise Error("timeout: the key gets the value when the service answers again", Outcome.UNKNOWN, True)
        if key.state != State.HELD and key.written is not key.value:
            raise Error("the key was deleted from the lease during the call", Outcome.UNKNOWN)

    async def _put(self, name: bytes, value: bytes) -> None:
        self._require_held(Outcome.FAILED)
        key = self._holding.keys[name] = self._find(name) or self._new_key(name, value)
        key.value = Value(value)
        await self._write(key)

    async def _create(self, name: bytes, value: bytes) -> bool:
        self._require_held(Outcome.FAILED)
        if (last := self._holding.keys.get(name)) is not None and self._find(name) is None:
            self._forget(name, last)
        new = self._new_key(name, value, is_claim=True)
        key = self._holding.keys.setdefault(name, new)  # of two threads only one makes the claim
        is_held = False
        try:
            await (self._write(key) if key is new else self._wait_for_key(self._holding, key))
            is_held = True
        except Error as error:
            if error.outcome != Outcome.LATE:
                raise
        finally:
            if key is new and not is_held:
                key.is_wanted = False
                self._holding.update(key)
                self._forget(name, key)
        return is_held and key is new

    async def _delete(self, name: bytes) -> bool:
        self._require_held(Outcome.FAILED)
        if name not in self._holding.keys:
            return False
        key = self._holding.keys[name]
        key.is_wanted = False
        self._holding.update(key)
        await self._wait(self._holding, lambda: key.state >= State.RELEASED)
        self._forget(name, key)
        if key.written is not None and not (key.state == State.RELEASED and key.is_deleted):
            raise Error("the service has not confirmed the delete: the key is no longer renewed, and may stay until "
                        "its TTL ends", Outcome.UNKNOWN, not self._holding.renewer.is_closed)
        return key.was_held

    async def _release(self, end: float = math.inf) -> None:
        try:
            was_held = await self._end(self._holding, end)
        except BaseException:
            self._holding.drop()
            raise
        if not was_held:
            raise LeaseLost(f"lost a key of the lease before its release: {self._why_lost(self._holding)}",
                            Outcome.UNKNOWN)


class Lease(_LeaseState):
    """Keys that the client renews until `release`. If the process dies, they expire. `Client.lease` makes it.

    After a fork it stays the parent's.
    """

    def put(self, key: bytes | str, value: bytes | str) -> None:
        """Sets a key, which belongs to this lease from now on. An earlier lease of the key loses it."""
        finish(self._put(to_key(key), to_value(value)))

    def create(self, key: bytes | str, value: bytes | str) -> bool:
        """Likewise, but only if the key is absent. Returns true if it was."""
        return finish(self._create(to_key(key), to_value(value)))

    def delete(self, key: bytes | str) -> bool:
        """Removes a key of this lease. True: it was one."""
        return finish(self._delete(to_key(key)))

    def release(self) -> None:
        """Removes its keys. Raises LeaseLost if it has lost one."""
        finish(self._release())

    def wait_lost(self, timeout: float | None = None) -> bool:
        """Sleeps until the lease is lost or released, at most for `timeout` seconds. Returns `lost`."""
        return finish(self._wait_lost(self._holding, timeout))

    def __enter__(self) -> "Lease":
        self._tie_to_block(self._holding)
        return self

    @ends_block
    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None,
                 trace: types.TracebackType | None) -> None:
        with contextlib.suppress(*([LeaseLost] if error else [])):  # the block's own exception comes first
            finish(self._release(end_of_release(error)))


class AsyncLease(_LeaseState):
    """A Lease for `async with`. `AsyncClient.lease` makes it. A blocked event loop does not lose it."""

    async def put(self, key: bytes | str, value: bytes | str) -> None:
        """As `Lease.put`."""
        await self._put(to_key(key), to_value(value))

    async def create(self, key: bytes | str, value: bytes | str) -> bool:
        """As `Lease.create`."""
        return await self._create(to_key(key), to_value(value))

    async def delete(self, key: bytes | str) -> bool:
        """As `Lease.delete`."""
        return await self._delete(to_key(key))

    async def release(self) -> None:
        """As `Lease.release`."""
        await self._release()

    async def wait_lost(self, timeout: float | None = None) -> bool:
        """As `Lease.wait_lost`."""
        return await self._wait_lost(self._holding, timeout)

    async def __aenter__(self) -> "AsyncLease":
        self._tie_to_block(self._holding)
        return self

    @ends_block
    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None,
                        trace: types.TracebackType | None) -> None:
        with contextlib.suppress(*([LeaseLost] if error else [])):  # the block's own exception comes first
            await self._release(end_of_release(error))
