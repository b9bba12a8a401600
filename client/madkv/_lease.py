"""Leases: keys that live as long as their process."""

import collections
import contextlib
import math
import types
from collections.abc import AsyncIterator, Callable, Iterator
from typing import Any

from ._arguments import Seconds, to_key, to_value
from ._check import Fence, Guard, GuardKind
from ._clock import end_after, now
from ._commits import NO_ANSWER, STALL_SECONDS, Commit, Group, Queue
from ._holding import Holder, end_of_release, ends_block
from ._library import RawLeasing
from ._renewer import LeasedKey, State, Value
from ._results import Error, LeaseLost, Outcome
from ._transaction import Core
from ._transport import Transport, finish


class _Alone(Exception):
    """No group has committed the transaction, or will."""


class _LeaseState(Holder, Fence):
    """What Lease and AsyncLease share."""

    def __init__(self, transport: Transport, ttl: Seconds, on_lost: Callable[[Any], object] | None) -> None:
        super().__init__(transport, ttl, on_lost)
        self._holding = self._new_holding()
        self._given_up: collections.deque[bytes] = collections.deque(maxlen=512)  # by the latest transactions
        self._queue = Queue()
        self._revision = object()

    @property
    def lost(self) -> bool:
        """Whether one of its keys was changed by others, or may have expired. It asks only the clock."""
        return self._holding.is_lost

    def _require_held(self, outcome: Outcome) -> None:
        if not self._holding.is_wanted:
            raise ValueError("the lease is released; call lease() for a new one")
        if self.lost:
            raise LeaseLost(f"lost a key of the lease: {self._why_lost(self._holding)}", outcome)

    def _guards(self, is_read: bool = False) -> list[Guard]:
        """A successor may give a key the same value, so the versions have to tell. A read does not queue, so it leaves
        out the keys that commits are about to give up."""
        keys = {name: key for name, key in list(self._holding.keys.items()) if key.is_wanted and key.written}
        if not keys:
            raise ValueError("given a lease without keys, expected one with a key that the service can check")
        for commit in list(self._queue.commits) if is_read else ():
            for name in commit.gives_up:
                keys.pop(name, None)
        kind = GuardKind.HAS_VERSION
        return [(kind, name, key.view.version, b"") for name, key in keys.items()]

    def _judge_fence(self, has_failed: bool) -> None:
        """A failed guard alone proves no loss. So the transaction goes on, until the lease knows."""
        self._require_held(Outcome.FAILED)

    def _can_wake(self, transport: object) -> bool:
        """Another client's call may run in another thread or event loop."""
        return transport is self._transport and self._transport.can_wait()

    async def _wait_in_queue(self, commit: Commit, end: float, is_over: Callable[[], bool] = bool) -> None:
        def may_go_on() -> bool:
            return self._queue.may_run(commit) or is_over()

        while not may_go_on() and now() < end:
            if now() >= self._queue.stalls_at or self._holding.renewer.is_closed:
                self._queue.let_all_run()
            await self._transport.wait(self._holding.renewer, commit.waiters, may_go_on,
                                       min(end, self._queue.stalls_at))

    @contextlib.asynccontextmanager
    async def _queued(self, _transport: object, _deleted: set[bytes], _end: float) -> AsyncIterator[None]:
        if not self._can_wake(_transport):
            yield
            return
        commit = Commit(list(filter(self._find, _deleted)))
        try:
            self._queue.add(commit)
            await self._wait_in_queue(commit, _end)
            yield
        finally:
            self._queue.remove(commit)

    async def _commit_in_group(self, _core: Core, _deleted: set[bytes]) -> bool:
        """A transaction with a timeout of its own stays alone: the group's call might outlast that."""
        if not self._queue.commits or _core.calls.end is not None or not self._can_wake(_core.calls.transport):
            return False
        if not (gives_up := list(filter(self._find, _deleted))):
            return False
        group = None
        try:
            with self._giving_up(_deleted):
                if (group := self._queue.join(_core, gives_up)) is None:
                    raise _Alone()
                await self._wait_for_group(group, _core.deadline)
            return True
        except _Alone:
            return False
        finally:
            if group is not None and group.leave():
                self._queue.remove(group)

    async def _wait_for_group(self, group: Group, end: float) -> None:
        def has_ended() -> bool:
            return group.result is not None

        await self._wait_in_queue(group, end, has_ended)
        group.send(self)
        await self._transport.wait(self._holding.renewer, group.waiters, has_ended)
        if group.result is None:
            raise Error(NO_ANSWER, Outcome.UNKNOWN)
        if isinstance(group.result, Error):
            raise Error(str(group.result), group.result.outcome, group.result.timed_out, group.result.reason)
        if not group.result:
            raise _Alone()

    async def _is_outdated(self, _transport: object, _guard: Guard, _end: float) -> bool:
        """The failure may come before the answer to the lease's own write, so it waits for that."""
        _, name, version, _ = _guard
        if (found := self._holding.keys.get(name)) is None:
            return True
        key: LeasedKey = found

        def has_changed() -> bool:
            return not key.is_wanted or key.view.version != version

        if self._can_wake(_transport):
            await self._wait(self._holding, lambda: has_changed() or key.written is key.value and not key.leaving,
                             min(_end, now() + STALL_SECONDS))
        return has_changed()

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
                key.is_wanted, self._revision = False, object()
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
        key.value, self._revision = Value(value), object()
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
        key.is_wanted, self._revision = False, object()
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
