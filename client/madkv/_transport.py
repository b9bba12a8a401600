"""How a client waits: Client in the caller's thread, AsyncClient on the event loop.

Calls, transactions, watches and locks are written once, as coroutines over a Transport. AsyncClient's transport
suspends them. Client's transport blocks and never suspends, so `finish` runs such a coroutine to its end in one step.
"""

import abc
import asyncio
import functools
import math
import os
import weakref
from collections.abc import Awaitable, Callable, Coroutine, Sequence
from typing import Any, TypeVar, cast

from ._arguments import T
from ._clock import now
from ._dispatcher import Call, Dispatcher
from ._results import Error, Outcome, Result
from ._service import Service
from ._session import Request
from ._shared import Driver, Job, Shared, Waiters

_S = TypeVar("_S", bound=Shared)
Sleeper = tuple[Job, Callable[[float], Awaitable[None]]]  # wakes; sleeps for at most so many seconds


def finish(work: Coroutine[Any, Any, T]) -> T:
    try:
        work.send(None)
    except StopIteration as stop:
        result: T = next(iter(stop.args), None)  # type: ignore[arg-type]  # pylint misreads stop.value
        return result
    raise AssertionError("a blocking call was suspended")


def _have_results(calls: list[Call]) -> bool:
    return calls[-1].result is not None and all(call.result for call in calls)


def _close_all(shared: dict[object, Shared], waits: bool) -> None:
    for one in list(shared.values()):
        one.close(waits)


class Transport(abc.ABC):
    """The client, its watches and its held locks refer to it. When all are gone, its shared sessions are closed."""

    DRIVER: type[Driver]

    def __init__(self, service: Service) -> None:
        self.service = service
        self._shared: dict[object, Shared] = {}
        weakref.finalize(self, _close_all, self._shared, False).atexit = False
        _transports.add(self)

    def begin_as_child(self) -> None:
        """After a fork. What the parent has, its other threads may have locked, or may have been changing."""
        self.service.begin_as_child()
        for key, shared in list(self._shared.items()):
            if shared.is_inherited:  # a program may call this after it has begun watches or locks
                del self._shared[key]

    def close(self) -> None:
        self.service.close()
        _close_all(self._shared, True)

    def key_of(self, kind: type[Shared]) -> object:
        """Callers with the same key share their sessions."""
        return kind

    def can_wait(self) -> bool:
        """Whether the drivers run while the caller waits."""
        return True

    def shared(self, kind: type[_S]) -> _S:
        """The sessions of that purpose."""
        self.service.require_open()
        key = self.key_of(kind)
        found = self._shared.get(key)
        if found is None or found.is_closed or found.is_inherited:  # a fork in C runs no handler of Python
            if found is not None:
                self._shared.pop(key, None)
            new = kind(self.service, self.DRIVER)
            if (found := self._shared.setdefault(key, new)) is not new:  # another thread was faster
                new.end()
        if self.service.is_closed:  # by another thread, which may have missed the new one
            found.close(True)
        return cast(_S, found)

    async def wait(self, shared: Shared, waiters: Waiters, poll: Callable[[], T], end: float = math.inf) -> T:
        """Returns what `poll` returns, as soon as that is true, or `shared` is closed, or at `end`."""
        if not self.can_wait():
            if found := poll():
                return found
            raise Error("cannot wait for a lock or watch in a finalizer, or in gevent's hub", Outcome.UNKNOWN)
        self.start(shared)
        return poll() or await self._sleep_until(shared, waiters, poll, end)

    async def _sleep_until(self, shared: Shared, waiters: Waiters, poll: Callable[[], T], end: float) -> T:
        wake, sleep = self.new_sleeper()
        try:
            waiters.wakers.add(wake)
            shared.users.wakers.add(wake)
            while not (found := poll()) and not shared.is_closed:
                await sleep(end if end == math.inf else max(0, end - now()))
                if (found := poll()) or shared.is_inherited or now() >= end:
                    break
            return found
        finally:
            waiters.wakers.discard(wake)
            shared.users.wakers.discard(wake)

    async def dispatch(self, requests: Sequence[Request], end: float | None) -> list[Result]:
        """As `run`, on the shared session."""
        dispatcher, waiters = self.shared(Dispatcher), Waiters()
        calls = [Call(request, end, waiters) for request in requests]
        self.start(dispatcher)
        has_results = functools.partial(_have_results, calls)
        try:
            dispatcher.driver.carry_out(functools.partial(dispatcher.submit, calls))
            if not await self._sleep_until(dispatcher, waiters, has_results, math.inf if end is None else end):
                dispatcher.soon(functools.partial(dispatcher.expire, calls))
                await self.wait(dispatcher, waiters, has_results)
        except BaseException as error:  # a finalizer may raise others, in any thread
            hand_in = dispatcher.driver.carry_out if isinstance(error, asyncio.CancelledError) else dispatcher.soon
            hand_in(functools.partial(dispatcher.cancel, calls))
            raise
        results = [call.result for call in calls if call.result]
        if len(results) < len(calls):
            raise requests[0].given_up(f"{dispatcher.why_closed} during the call") from dispatcher.failure
        return results

    def post(self, requests: Sequence[Request]) -> None:
        """Makes short calls whose results do not matter."""
        dispatcher = self.shared(Dispatcher)
        self.start(dispatcher)
        calls = [Call(request, None, Waiters()) for request in requests]
        dispatcher.driver.carry_out(functools.partial(dispatcher.submit, calls))

    @abc.abstractmethod
    def start(self, shared: Shared) -> None:
        """Makes sure that a driver works for it."""

    @abc.abstractmethod
    def new_sleeper(self) -> Sleeper:
        """A sleep ends at once if it was woken since the last poll."""

    @abc.abstractmethod
    async def run(self, requests: Sequence[Request], end: float | None) -> list[Result]:
        """Makes up to CALLS_MAX calls side by side. end: as of Session.limit."""

    @abc.abstractmethod
    def detach(self, work: Coroutine[Any, Any, None]) -> Job | None:
        """Runs work that others wait for, so that it outlasts a cancelled caller. Returns a job that cancels it."""

    @abc.abstractmethod
    async def pause(self, seconds: float) -> None:
        """Lets that time pass."""


_transports: weakref.WeakSet[Transport] = weakref.WeakSet()


def _begin_as_child() -> None:
    for transport in _transports:
        transport.begin_as_child()


os.register_at_fork(after_in_child=_begin_as_child)
