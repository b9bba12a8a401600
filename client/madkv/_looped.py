"""The transport of AsyncClient."""

import asyncio
import functools
import math
from collections.abc import Coroutine, Sequence
from typing import Any

from ._results import Result
from ._session import Request
from ._shared import Job, LoopDriver, Shared
from ._transport import Sleeper, Transport
from ._watcher import Feed, Watcher


def _has_started(feed: Feed) -> bool:
    return not feed.is_starting


class Looped(Transport):
    """Makes calls on the running event loop, without a thread."""

    DRIVER = LoopDriver
    _loop: asyncio.AbstractEventLoop | None = None

    def begin_as_child(self) -> None:
        """The parent's loop shares its epoll set with the child, so the child must not remove readers from it."""
        super().begin_as_child()
        self._loop = None

    def start(self, shared: Shared) -> None:
        """A client may go on in a new loop after the last one has stopped."""
        if (loop := asyncio.get_running_loop()) is not self._loop:
            if self._loop is not None and self._loop.is_running():
                raise RuntimeError("this AsyncClient is in use by another event loop; make one for each loop")
            self._loop = loop
            for one in self._shared.values():
                one.driver.start()
        shared.driver.start()

    def new_sleeper(self) -> Sleeper:
        """No wake comes between a poll and the sleep after it: both run in one turn of the loop."""
        assert self._loop is not None
        woken: asyncio.Future[None] = self._loop.create_future()

        def wake() -> None:
            if not woken.done() and not woken.get_loop().is_closed():
                woken.set_result(None)

        async def sleep(seconds: float) -> None:
            nonlocal woken
            if woken.done():
                woken = woken.get_loop().create_future()
            timer = None if seconds == math.inf else woken.get_loop().call_later(seconds, wake)
            try:
                await woken
            finally:
                if timer is not None:
                    timer.cancel()
        return wake, sleep

    def detach(self, work: Coroutine[Any, Any, None]) -> Job | None:
        return asyncio.create_task(work).cancel

    async def pause(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def run(self, requests: Sequence[Request], end: float | None) -> list[Result]:
        if isinstance(watcher := self._shared.get(Watcher), Watcher) and watcher.starting:
            await self._let_start(watcher, [key for one in requests if not one.is_read for key in one.keys], end)
        return await self.dispatch(requests, end)

    async def _let_start(self, watcher: Watcher, keys: list[bytes], end: float | None) -> None:
        """`watch` cannot wait, so a write waits for each watch with `from_now` that has to tell of it."""
        watcher.starting = [feed for feed in watcher.starting if feed.is_starting]
        for feed in watcher.starting:
            if any(map(feed.covers, keys)):
                await self.wait(watcher, feed.waiters, functools.partial(_has_started, feed),
                                math.inf if end is None else end)
