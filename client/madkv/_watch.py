"""Watches."""

import contextlib
import os
import threading
import types
from collections.abc import Callable, Iterator

from ._clock import PATIENCE_MS, end_after, now, wait_for
from ._results import Error, Event, Kind, Outcome
from ._session import Session, WatchSession


class Watch:  # pylint: disable=too-many-instance-attributes
    """An iterator over events: first the pairs that are there, then each change, once, in order for each key.

    `Client.watch` makes it. It has connections of its own, and asks for more only while a thread waits for an event.
    Any thread may close it, which ends the iteration. After a fork it stays the parent's.
    """

    def __init__(self, session: WatchSession, pass_on: Callable[[Session], None]) -> None:
        self._session = session
        self._pass_on = pass_on
        self._lock = threading.RLock()  # of the session; no thread holds it while it waits
        self._users = 0  # how often it is held
        self._process = os.getpid()
        self._first: Event | None = None  # was taken from the session, and is the next one
        self._last_place: str | None = None  # where it was closed
        self._syncs = 0
        self.synced = 0  # the number of the last `sync` that a CURRENT has answered

    def skip_to_current(self) -> None:
        """Drops the events before the next CURRENT."""
        self._first = next((event for event in self if event.kind == Kind.CURRENT), None)

    def wait(self, timeout: float | None = None) -> Event | None:
        """The next event. None: none came in `timeout` seconds, or the watch is closed."""
        end = end_after(timeout)
        while True:
            with self._own_lock():
                if self.closed:
                    return None
                event, self._first = self._first or self._session.next_event(), None
                if event is not None and event.kind == Kind.CURRENT:
                    self.synced = self._syncs
                if event is not None:
                    return event
                descriptor = self._session.fileno()
            self._pass_on(self._session)
            left_ms = (end - now()) * 1000
            if left_ms <= 0:
                return None
            wait_for(descriptor, min(left_ms, PATIENCE_MS))

    def __iter__(self) -> "Watch":
        return self

    def __next__(self) -> Event:
        if (event := self.wait()) is None:
            raise StopIteration
        return event

    def sync(self) -> int:
        """Asks for one more CURRENT, behind all changes answered before now. Returns its number for `synced`."""
        with self._own_lock():
            if not self.closed:
                self._session.sync()
                self._first = None
            self._syncs += 1
            return self._syncs

    @property
    def place(self) -> str:
        """Just behind the last event. `Client.watch(place=...)` goes on there, also in another process."""
        with self._own_lock():
            return self._last_place or self._session.place()

    def fileno(self) -> int:
        """For event loops: a descriptor that is readable when `wait(0)` is due.

        Call that until it returns None, at first and each time.
        """
        with self._own_lock():
            if self.closed:
                raise ValueError("the watch is closed")
            descriptor = self._session.fileno()
        if descriptor < 0:
            raise OSError("out of descriptors")
        return descriptor

    @property
    def closed(self) -> bool:
        """Whether it, or its client, was closed."""
        return self._last_place is not None

    @property
    def is_inherited(self) -> bool:
        """Whether another process began it."""
        return self._process != os.getpid()

    def close(self) -> None:
        """Never waits for the service. `place` stays."""
        if not self.is_inherited:
            with self._own_lock():
                self._last_place = self.place

    def __enter__(self) -> "Watch":
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None,
                 trace: types.TracebackType | None) -> None:
        self.close()

    @contextlib.contextmanager
    def _own_lock(self) -> Iterator[None]:
        """A signal's handler may close the watch amid its use, so the outermost user frees the session."""
        if self.is_inherited:
            raise Error("the process forked, and the watch stays the parent's", Outcome.FAILED)
        with self._lock:
            self._users += 1
            try:
                yield
            finally:
                self._users -= 1
                if self.closed and self._users == 0:
                    self._session.close()
