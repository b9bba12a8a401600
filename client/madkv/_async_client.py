"""The client for asyncio."""

import asyncio
import inspect
import math
import os
import types
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Sequence

from ._arguments import (CALLS_MAX, LOCK_TTL, Pairs, Seconds, T, require_function, to_addresses, to_bytes, to_key,
                         to_keys, to_pairs, to_path, to_timeout)
from ._calls import Calls, Transport
from ._check import Check
from ._clock import end_after, now
from ._lock import AsyncLock
from ._results import Action, Checked, Event, Kind, Result
from ._service import Service, clients
from ._session import Request, Settings, tell
from ._transaction import AsyncTransaction, Attempt, transact
from ._watch import Watch


def _wake(future: "asyncio.Future[None]") -> None:
    if not future.done():
        future.set_result(None)


class _Lane:
    """A session whose descriptor an event loop watches, and the futures of its calls in flight."""

    def __init__(self, service: Service, loop: asyncio.AbstractEventLoop) -> None:
        self._service, self._loop = service, loop
        self._session = service.new_session()
        self._waiting: dict[int, tuple[Request, asyncio.Future[Result]]] = {}
        self._descriptor = self._session.fileno()
        if self._descriptor < 0:
            raise OSError("out of descriptors")
        loop.add_reader(self._descriptor, self._take_results)

    @property
    def has_room(self) -> bool:
        return len(self._waiting) < CALLS_MAX

    @property
    def is_abandoned(self) -> bool:
        """Whether all its calls were cancelled. The library cannot drop single calls."""
        return all(future.done() for _, future in self._waiting.values())

    def start(self, request: Request) -> "asyncio.Future[Result]":
        future = self._loop.create_future()
        self._waiting[request.start(self._session)] = request, future
        return future

    def _take_results(self) -> None:
        while (result := self._session.take(0)) is not None:
            _, future = self._waiting.pop(result.call)
            if not future.done():
                future.set_result(result)
        self._service.pass_on(self._session)

    def close(self) -> None:
        if not self._loop.is_closed():
            self._loop.remove_reader(self._descriptor)
            for request, future in self._waiting.values():
                if not future.done():
                    future.set_exception(request.given_up("the client was closed during the call"))
        self._session.close()


class _Looped(Transport):
    """Makes calls on the running event loop, without a thread."""

    IN_FLIGHT_MAX = 4 * CALLS_MAX  # more calls wait for their turn

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self._loop: asyncio.AbstractEventLoop | None = None
        self._turns = asyncio.Semaphore(self.IN_FLIGHT_MAX)
        self._lanes: list[_Lane] = []
        self._sleepers: dict[Watch, tuple[int, asyncio.Future[None]]] = {}  # descriptors that the loop watches

    def begin_as_child(self) -> None:
        """The parent's loop shares its epoll set with the child, so the child must not remove readers from it."""
        self._loop, self._lanes, self._sleepers = None, [], {}

    def _bind(self) -> asyncio.AbstractEventLoop:
        """A client may go on in a new loop after the last one has stopped."""
        self.service.require_open()
        loop = asyncio.get_running_loop()
        if loop is not self._loop:
            if self._loop is not None and self._loop.is_running():
                raise RuntimeError("this AsyncClient is in use by another event loop; make one for each loop")
            self.close()
            self._loop, self._turns = loop, asyncio.Semaphore(self.IN_FLIGHT_MAX)
        return loop

    def _lane_with_room(self) -> _Lane:
        loop = self._bind()
        for lane in self._lanes:
            if lane.has_room:
                return lane
        for lane in [lane for lane in self._lanes if lane.is_abandoned]:
            self._lanes.remove(lane)
            lane.close()
        self._lanes.append(_Lane(self.service, loop))
        return self._lanes[-1]

    async def _run_one(self, request: Request, end: float) -> Result:
        self._bind()
        if end == math.inf:
            async with self._turns:
                return await self._lane_with_room().start(request)
        future = self._lane_with_room().start(request)  # a lock's renewal cannot wait for its turn
        try:
            done, _ = await asyncio.wait([future], timeout=end - now())
        finally:
            future.cancel()
        if not done:
            raise request.given_up("timeout", timed_out=True)
        return future.result()

    async def run(self, requests: Sequence[Request], end: float = math.inf) -> list[Result]:
        if len(requests) == 1:
            return [await self._run_one(requests[0], end)]
        return await asyncio.gather(*(self._run_one(request, end) for request in requests))

    async def next_event(self, watch: Watch, end: float) -> Event | None:
        if watch in self._sleepers:
            raise RuntimeError("another task waits for this watch; make one for each task")
        while (event := watch.wait(0)) is None and not watch.closed and now() < end:
            loop = self._bind()
            descriptor, woken = self._sleepers[watch] = watch.fileno(), loop.create_future()
            loop.add_reader(descriptor, _wake, woken)
            try:
                await asyncio.wait([woken], timeout=None if end == math.inf else end - now())
            finally:
                self.stop_waiting(watch)
        return event

    def stop_waiting(self, watch: Watch) -> None:
        """Wakes the task that waits for the watch. That has to happen before its descriptor is closed."""
        if (sleeper := self._sleepers.pop(watch, None)) is not None:
            descriptor, woken = sleeper
            if not woken.get_loop().is_closed():
                woken.get_loop().remove_reader(descriptor)
                _wake(woken)

    async def pause(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    def close(self) -> None:
        for watch in list(self._sleepers):
            self.stop_waiting(watch)
        while self._lanes:
            self._lanes.pop().close()


class AsyncWatch:
    """A Watch for `async for`, in one task at a time. `AsyncClient.watch` makes it. A cancelled wait loses no event."""

    def __init__(self, transport: _Looped, watch: Watch, skips_to_current: bool) -> None:
        self._transport, self._watch = transport, watch
        self._is_skipping = skips_to_current  # events before the first CURRENT are dropped
        self._first: Event | None = None  # was taken from the watch, and is the next one

    async def wait(self, timeout: float | None = None) -> Event | None:
        """The next event. None: none came in `timeout` seconds, or the watch is closed."""
        end = end_after(timeout)
        event, self._first = self._first, None
        while event is None or (self._is_skipping and event.kind != Kind.CURRENT):
            if (event := await self._transport.next_event(self._watch, end)) is None:
                return None
        self._is_skipping = False
        return event

    def __aiter__(self) -> "AsyncWatch":
        return self

    async def __anext__(self) -> Event:
        if (event := await self.wait()) is None:
            raise StopAsyncIteration
        return event

    @property
    def place(self) -> str:
        """As `Watch.place`."""
        return self._watch.place

    def close(self) -> None:
        """Ends the iteration, also that of another task. `place` stays."""
        self._transport.stop_waiting(self._watch)
        self._watch.close()

    async def __aenter__(self) -> "AsyncWatch":
        if self._is_skipping:
            self._first = await self.wait()
        return self

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None,
                        trace: types.TracebackType | None) -> None:
        self.close()


class AsyncClient:
    """The calls of Client for asyncio, which that class describes. The tasks of one event loop share it.

    The loop watches the library's descriptors: no call needs a thread. Up to 256 calls are in flight; more wait for
    their turn, and their timeout begins then. A write that is cancelled may still take effect; the client stays usable.
    """

    def __init__(self, manager_addrs: str | Sequence[str] | None = None, *,
                 server_addrs: str | Sequence[str] | None = None, timeout: Seconds | None = 0,
                 notice: Callable[[str], None] | None = tell, key_file: str | os.PathLike[str] | None = None) -> None:
        self._service = Service(Settings(to_addresses(manager_addrs), to_addresses(server_addrs),
                                           to_timeout(timeout), notice, None, to_path(key_file)))
        self._transport = _Looped(self._service)
        self._calls = Calls(self._transport)
        clients.add(self)

    async def close(self) -> None:
        """Never waits for the service. Calls of other tasks end with an error, and watches end."""
        self._transport.close()
        self._service.close()

    async def __aenter__(self) -> "AsyncClient":
        return self

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None,
                        trace: types.TracebackType | None) -> None:
        await self.close()

    def begin_as_child(self) -> None:
        """After a fork."""
        self._service.begin_as_child()
        self._transport.begin_as_child()

    async def put(self, key: bytes | str, value: bytes | str, ttl: Seconds | None = None) -> bool:
        return await self._calls.put(key, value, ttl)

    async def swap(self, key: bytes | str, value: bytes | str) -> bytes | None:
        return (await self._calls.call(Request.of_action(Action.SWAP, key, value))).value

    async def get(self, key: bytes | str) -> bytes | None:
        return (await self._calls.call(Request.of_action(Action.GET, key))).value

    async def delete(self, key: bytes | str) -> bool:
        return (await self._calls.call(Request.of_action(Action.DELETE, key))).found

    async def create(self, key: bytes | str, value: bytes | str, ttl: Seconds | None = None) -> bool:
        return await self._calls.cas(key, None, value, ttl)

    async def cas(self, key: bytes | str, old: bytes | str | None, new: bytes | str,
                  ttl: Seconds | None = None) -> bool:
        return await self._calls.cas(key, old, new, ttl)

    async def incr(self, key: bytes | str, amount: int = 1) -> int:
        return await self._calls.incr(key, amount)

    async def get_many(self, keys: Iterable[bytes | str]) -> list[bytes | None]:
        return await self._calls.get_many(to_keys(keys))

    async def put_many(self, pairs: Pairs, ttl: Seconds | None = None) -> None:
        await self._calls.put_many(to_pairs(pairs), ttl)

    async def delete_prefix(self, prefix: bytes | str) -> int:
        return await self._calls.delete_prefix(to_key(prefix, "a prefix"))

    async def scan(self, first: bytes | str, last: bytes | str) -> list[tuple[bytes, bytes]]:
        return (await self._calls.call(Request.of_action(Action.SCAN, first, last))).pairs

    async def pairs(self, first: bytes | str = b"", last: bytes | str = b"", *,
                    prefix: bytes | str = b"") -> AsyncIterator[tuple[bytes, bytes]]:
        ends = to_bytes(first), to_bytes(last), to_bytes(prefix)
        after = b""
        while True:
            page = await self._calls.call(Request.of_page(ends, after))
            for pair in page.pairs:
                yield pair
            if not page.found:
                return
            after = page.pairs[-1][0]

    async def check(self, check: Check) -> Checked:
        return await self._calls.check(check)

    async def transact(self, function: Callable[[AsyncTransaction], Awaitable[T]]) -> T:
        """The function is async. If this call is cancelled while it commits, the writes may still happen."""
        require_function(function, "the transaction")

        async def attempt(state: Attempt) -> T:
            running = function(AsyncTransaction(state))
            if not inspect.isawaitable(running):
                raise TypeError("given a plain function, expected an async one: it has to await its reads")
            result: T = await running
            return result
        return await transact(self._calls, attempt)

    def lock(self, name: bytes | str, ttl: Seconds = LOCK_TTL, *, timeout: Seconds | None = None,
             on_lost: Callable[[AsyncLock], object] | None = None) -> AsyncLock:
        """For `async with`. The loop calls `on_lost`, a plain function; it may cancel the holder's task."""
        if inspect.iscoroutinefunction(on_lost):
            raise TypeError("given an async function, expected a plain one as on_lost")
        return AsyncLock(self._calls, name, ttl=ttl, timeout=timeout, on_lost=on_lost)

    def watch(self, key: bytes | str | None = None, *, prefix: bytes | str = b"", place: str | None = None,
              keys_only: bool = False, from_now: bool = False) -> AsyncWatch:
        """For `async for`. With `from_now`, each change after the first CURRENT is told; `async with` waits for it."""
        watch = self._service.new_watch(key, prefix=prefix, place=place, keys_only=keys_only, from_now=from_now)
        return AsyncWatch(self._transport, watch, from_now and place is None)
