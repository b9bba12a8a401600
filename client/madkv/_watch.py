"""Watches, and the holders of a lock."""

import abc
import contextlib
import functools
import types
import weakref

from ._arguments import to_bytes
from ._clock import end_after
from ._library import holder_in
from ._results import Error, Event, Kind, Outcome
from ._shared import Counter
from ._transport import Transport, finish
from ._watcher import Watcher


class _WatchState(abc.ABC):
    """What Watch and AsyncWatch share."""

    def __init__(self, transport: Transport, key: bytes | str | None, *, prefix: bytes | str, place: str | None,
                 keys_only: bool, from_now: bool) -> None:
        self._transport = transport
        self._watcher = transport.shared(Watcher)
        self._feed = self._watcher.begin(None if key is None else to_bytes(key), to_bytes(prefix),
                                         None if place is None else to_bytes(place), keys_only=keys_only,
                                         from_now=from_now)
        self._is_closed = False
        weakref.finalize(self, self._watcher.soon, functools.partial(self._watcher.free, self._feed)).atexit = False
        self._begin()

    @abc.abstractmethod
    def _begin(self) -> None:
        """Has a driver work for it."""

    def _own(self) -> Watcher:
        if self.is_inherited:
            raise Error("the process forked, and the watch stays the parent's", Outcome.FAILED)
        return self._watcher

    async def _wait(self, timeout: float | None) -> Event | None:
        def poll() -> Event | bool | None:
            return self.closed or self._own().take(self._feed)
        found = await self._transport.wait(self._own(), self._feed.waiters, poll, end_after(timeout))
        if not found and self._watcher.failure is not None:
            raise Error(self._watcher.why_closed, Outcome.FAILED) from self._watcher.failure
        return found if isinstance(found, Event) else None

    async def _wait_for_start(self) -> None:
        """With `from_now`: until each later change is certain to be told."""
        await self._transport.wait(self._own(), self._feed.waiters, lambda: not self._feed.is_starting)
        if self._feed.failure is not None:
            raise self._feed.failure

    def sync(self) -> int:
        """Asks for one more CURRENT, behind all changes answered before now. Returns its number for `synced`."""
        return self._own().sync(self._feed)

    @property
    def synced(self) -> int:
        """The number of the last `sync` that a CURRENT has answered."""
        return self._feed.synced

    @synced.setter
    def synced(self, number: int) -> None:
        self._feed.synced = number

    @property
    def place(self) -> str:
        """Just behind the last event. `watch(place=...)` goes on there, also in another process."""
        return self._own().place(self._feed)

    @property
    def closed(self) -> bool:
        """Whether it, or its client, was closed."""
        return self._is_closed or self._transport.service.is_closed

    @property
    def is_inherited(self) -> bool:
        """Whether another process began it."""
        return self._watcher.is_inherited

    def close(self) -> None:
        """Ends the iteration, also that of another thread or task. Never waits for the service. `place` stays."""
        if not self.is_inherited:
            self._is_closed = True
            self._watcher.stop(self._feed)
            self._feed.counter = None


class Watch(_WatchState):
    """An iterator over events: first the pairs that are there, then each change, once, in order for each key.

    `Client.watch` makes it. It asks for more only after its events were taken. After a fork it stays the parent's.
    """

    def _begin(self) -> None:
        finish(self._wait_for_start())

    def wait(self, timeout: float | None = None) -> Event | None:
        """The next event. None: none came in `timeout` seconds, or the watch is closed."""
        return finish(self._wait(timeout))

    def skip_to_current(self) -> None:
        """Waits for the next CURRENT, and drops the events before it. That CURRENT is then the next event."""
        self._feed.first = next((event for event in self if event.kind == Kind.CURRENT), None)

    def __iter__(self) -> "Watch":
        return self

    def __next__(self) -> Event:
        if (event := self.wait()) is None:
            raise StopIteration
        return event

    def fileno(self) -> int:
        """For event loops: a descriptor that is readable when `wait(0)` is due.

        Call that until it returns None, at first and each time.
        """
        with self._own().lock:
            if self.closed:
                raise ValueError("the watch is closed")
            if self._feed.counter is None:
                self._feed.counter = Counter()
                self._feed.wake()
            return self._feed.counter.descriptor

    def __enter__(self) -> "Watch":
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None,
                 trace: types.TracebackType | None) -> None:
        self.close()


class AsyncWatch(_WatchState):
    """A Watch for `async for`. `AsyncClient.watch` makes it. A cancelled wait loses no event."""

    def _begin(self) -> None:
        with contextlib.suppress(RuntimeError):  # no loop runs yet
            self._transport.start(self._watcher)

    async def wait(self, timeout: float | None = None) -> Event | None:
        """The next event. None: none came in `timeout` seconds, or the watch is closed."""
        return await self._wait(timeout)

    def __aiter__(self) -> "AsyncWatch":
        return self

    async def __anext__(self) -> Event:
        if (event := await self.wait()) is None:
            raise StopAsyncIteration
        return event

    async def __aenter__(self) -> "AsyncWatch":
        await self._wait_for_start()
        return self

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None,
                        trace: types.TracebackType | None) -> None:
        self.close()


class Holders:
    """Finds the changes of a lock's holder among the events of its key."""

    def __init__(self) -> None:
        self._value: bytes | None = None
        self._told: list[bytes | None] = []  # the last value, once there is one
        self._is_current = False

    def take(self, event: Event) -> list[str | None]:
        """Returns the new holder's name, or None for none, in a list; an empty list if nothing has changed."""
        if event.kind != Kind.CURRENT:
            self._value = event.value
        if event.kind in (Kind.CURRENT, Kind.RESET):
            self._is_current = event.kind == Kind.CURRENT
        if not self._is_current or self._told == [self._value]:
            return []
        self._told = [self._value]
        return [None if self._value is None else holder_in(self._value)]
