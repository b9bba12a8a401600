"""The transport of Client."""

import contextlib
import math
import sys
import threading
import time
import weakref
from collections.abc import Coroutine, Sequence
from typing import Any

from ._clock import PATIENCE_MS, now, wait_for
from ._results import Error, Outcome, Result
from ._service import Service
from ._session import Request, Session
from ._shared import Shared, ThreadDriver
from ._transport import Sleeper, Transport, finish

_PRIVATE_MAX = 16  # sessions that threads have to themselves


def _gevent() -> Any:
    """The module, if it has made threads greenlets. A wait inside the library would then stop them all."""
    monkey = sys.modules.get("gevent.monkey")
    return monkey and monkey.is_module_patched("threading") and sys.modules["gevent"]


class Own:
    """What a client has in one process."""

    def __init__(self) -> None:
        # Of what follows. No thread holds it while it waits for the service. A signal's handler may take it once more.
        self.lock = threading.RLock()
        self.private: weakref.WeakSet[Session] = weakref.WeakSet()
        self.idle: list[Session] = []  # of those
        self.looped: Session | None = None  # has the calls that `start` began
        self.ended: list[Result] = []  # of them, results for `wait`


class Blocking(Transport):
    """Makes calls in the caller's thread, on a session that no other thread has, as long as there are few callers."""

    DRIVER = ThreadDriver

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self.own = Own()

    def begin_as_child(self) -> None:
        super().begin_as_child()
        self.own = Own()

    def close(self) -> None:
        super().close()
        with self.own.lock:
            sessions, self.own.idle = self.own.idle, []
            if self.own.looped is not None:
                self.own.looped.close()
        for session in sessions:
            session.close()

    def key_of(self, kind: type[Shared]) -> object:
        """A greenlet runs only while its own system thread waits."""
        return (kind, threading.get_native_id()) if _gevent() else kind

    def can_wait(self) -> bool:
        if sys.is_finalizing() or ThreadDriver.is_caller():
            return False
        return not (gevent := _gevent()) or gevent.getcurrent() is not gevent.get_hub()

    def start(self, shared: Shared) -> None:
        shared.driver.start()

    def new_sleeper(self) -> Sleeper:
        """A bare lock, because an exception at any line leaves it in order."""
        # pylint: disable=consider-using-with
        asleep = threading.Lock()
        asleep.acquire()

        def wake() -> None:
            with contextlib.suppress(RuntimeError):  # it is awake
                asleep.release()

        async def sleep(seconds: float) -> None:
            asleep.acquire(timeout=min(seconds, 1))  # a signal that another thread got does not end it
        return wake, sleep

    def post(self, requests: Sequence[Request]) -> None:
        """It waits for them, so that it needs no thread."""
        finish(self.run(requests, None))

    def detach(self, work: Coroutine[Any, Any, None]) -> None:
        """Nothing cancels a thread, so the caller does the work."""
        finish(work)

    async def pause(self, seconds: float) -> None:
        time.sleep(seconds)

    async def run(self, requests: Sequence[Request], end: float | None) -> list[Result]:
        for request in requests:
            self._let_pass(request.first_key, math.inf if end is None else end)
        if (session := self._take_private()) is None:
            return await self.dispatch(requests, end)
        is_usable = False  # a call that was interrupted is cancelled, and its session is closed
        if end is not None and now() >= end:
            self._give_back(session, True)
            raise Error("timeout: the time was over before the call began: nothing was read or changed",
                        Outcome.FAILED, timed_out=True)
        try:
            session.limit(end)
            calls = [request.start(session) for request in requests]
            results = {result.call: result for result in (self._take(session, requests[0]) for _ in calls)}
            is_usable = True
        except Error as error:
            is_usable = error.outcome == Outcome.INVALID and not session.in_flight()
            raise
        finally:
            self._give_back(session, is_usable)
        return [results[call] for call in calls]

    def _take(self, session: Session, request: Request) -> Result:
        while True:
            result = session.take(PATIENCE_MS)
            self.service.pass_on(session)
            if result is not None:
                return result
            if self.service.is_closed or not session.in_flight():
                raise request.given_up("the client was closed, or the process forked, during the call")

    def _take_private(self) -> Session | None:
        """None: the call has to share one. Only a private one notices that the watched descriptor hangs up."""
        with self.own.lock:
            self.service.require_open()
            has_greenlets = bool(_gevent())
            if self.own.idle and not has_greenlets:
                return self.own.idle.pop()
            is_crowded = has_greenlets or len(self.own.private) >= _PRIVATE_MAX
            if is_crowded and self.service.settings.watched is None and self.can_wait():
                return None
            if self.own.idle:
                return self.own.idle.pop()
            self.own.private.add(session := self.service.new_session())
            return session

    def _give_back(self, session: Session, is_usable: bool) -> None:
        with self.own.lock:
            if is_usable and not self.service.is_closed:
                self.own.idle.append(session)
                return
            self.own.private.discard(session)
        with contextlib.suppress(Error, MemoryError):  # then the session sends nothing anyway
            for call in session.keys:
                session.cancel(call)
        session.close()

    def _let_pass(self, key: bytes, end: float) -> None:
        """Sends the calls that `start` began, and waits for those on that key: they come first."""
        while (looped := self.own.looped) is not None and looped.keys:
            with self.own.lock:
                self.service.require_open()
                while (result := looped.take(0)) is not None:
                    self.own.ended.append(result)
                if not key or key not in looped.keys.values():
                    return
            self.service.pass_on(looped)
            if now() >= end:
                raise Error("timeout: an earlier call on the key has no answer: nothing was read or changed",
                            Outcome.FAILED, timed_out=True)
            self.wait_for_result(looped, PATIENCE_MS)

    def wait_for_result(self, looped: Session, time_ms: float) -> None:
        """Until there may be one. Other threads may begin calls meanwhile."""
        descriptors = []
        with self.own.lock, contextlib.suppress(OSError):  # without a descriptor it only sleeps
            self.service.require_open()
            descriptors.append(looped.fileno())
        wait_for(descriptors, time_ms)
