"""Leases: keys that live as long as their process."""

import contextlib
import types
from collections.abc import Callable
from typing import Any

from ._arguments import Seconds, to_key, to_value
from ._clock import end_after
from ._holding import Holder, ends_block
from ._library import RawLeasing
from ._renewer import LeasedKey, State
from ._results import Error, LeaseLost, Outcome
from ._transport import Transport, finish


class _LeaseState(Holder):
    """What Lease and AsyncLease share."""

    def __init__(self, transport: Transport, ttl: Seconds, on_lost: Callable[[Any], object] | None) -> None:
        super().__init__(transport, ttl, on_lost)
        self._holding = self._new_holding()

    @property
    def lost(self) -> bool:
        """Whether one of its keys was changed by others, or may have expired. It asks only the clock."""
        return self._holding.is_lost

    def _require_held(self, outcome: Outcome) -> None:
        if not self._holding.is_wanted:
            raise ValueError("the lease is released; call lease() for a new one")
        if self.lost:
            raise LeaseLost(f"lost a key of the lease: {self._why_lost(self._holding)}", outcome)

    async def _put(self, name: bytes, value: bytes) -> None:
        self._require_held(Outcome.FAILED)
        holding, end = self._holding, end_after(self._transport.service.settings.timeout or None)
        if (last := holding.keys.get(name)) is None or not last.is_wanted or last.state >= State.ENDING:
            holding.keys[name] = LeasedKey(RawLeasing(name, len(name), ttl_ms=self._ttl_ms), value)
        key = holding.keys[name]
        key.value = value
        holding.update(key)
        await self._wait_for_key(holding, key)
        if not await self._wait(holding, lambda: key.written is key.value or key.state != State.HELD, end):
            self._require_held(Outcome.UNKNOWN)
            raise Error("timeout: the key gets the value when the service answers again", Outcome.UNKNOWN, True)
        self._require_held(Outcome.UNKNOWN)

    async def _delete(self, name: bytes) -> bool:
        self._require_held(Outcome.FAILED)
        if name not in self._holding.keys:
            return False
        key = self._holding.keys[name]
        key.is_wanted = False
        self._holding.update(key)
        await self._wait(self._holding, lambda: key.state >= State.RELEASED)
        if self._holding.keys.get(name) is key:
            del self._holding.keys[name]
        return key.was_held

    async def _release(self) -> None:
        try:
            was_held = await self._end(self._holding)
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
            self.release()


class AsyncLease(_LeaseState):
    """A Lease for `async with`. `AsyncClient.lease` makes it. The event loop renews it, so a blocked loop loses it."""

    async def put(self, key: bytes | str, value: bytes | str) -> None:
        """As `Lease.put`."""
        await self._put(to_key(key), to_value(value))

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
            await self.release()
