"""The sessions that a client's watches share."""

import ctypes
import dataclasses
import functools
import threading

from ._library import LIBRARY, RawEvent, RawWatching
from ._results import KINDS, Error, Event, Kind, Outcome
from ._service import Service
from ._session import Session
from ._shared import Counter, Driver, Shared, Waiters

_WATCHES_MAX = 1024  # of one session


@dataclasses.dataclass(eq=False)
class Feed:  # pylint: disable=too-many-instance-attributes
    """The state of one watch."""

    session: Session
    number: int
    key: bytes | None  # that it watches; None: those with the prefix
    prefix: bytes
    has_values: bool
    is_starting: bool  # the events before the first CURRENT are dropped
    waiters: Waiters = dataclasses.field(default_factory=Waiters)
    counter: Counter | None = None  # is readable when there may be an event
    first: Event | None = None  # was taken from the session, and is the next one
    failure: Exception | None = None
    last_place: str | None = None  # where it has ended
    syncs: int = 0
    synced: int = 0  # the number of the last `sync` that a CURRENT has answered

    def covers(self, key: bytes) -> bool:
        return key.startswith(self.prefix) if self.key is None else key == self.key

    def wake(self) -> None:
        self.waiters.wake()
        if (counter := self.counter) is not None:
            counter.make_readable()


class Watcher(Shared):
    """Each reader takes its own events from the library, so that it sets its own pace, and its place is exact."""

    def __init__(self, service: Service, driver: type[Driver]) -> None:
        super().__init__(service, driver)
        self.lock = threading.RLock()  # of the sessions and feeds. A signal's handler may take it once more
        self.starting: list[Feed] = []  # has all feeds that are
        self._feeds: dict[Session, dict[int, Feed]] = {}

    def begin(self, key: bytes | None, prefix: bytes, place: bytes | None, *, keys_only: bool, from_now: bool) -> Feed:
        what = RawWatching(key, len(key or b""), prefix, len(prefix), place, keys_only, from_now)
        with self.lock:
            if self.is_closed:
                raise ValueError(self.why_closed)
            session = next((one for one, feeds in self._feeds.items() if len(feeds) < _WATCHES_MAX), None)
            if session is None:
                session = self.service.new_session()
                session.fileno()
                self.soon(functools.partial(self.add, session))
            feeds, number = self._feeds.setdefault(session, {}), ctypes.c_uint64()
            session.require(LIBRARY.madkv_watch(session.handle, what, number))
            feed = feeds[number.value] = Feed(session, number.value, key, prefix, not keys_only,
                                              from_now and place is None)
            self.starting = [one for one in (*self.starting, feed) if one.is_starting]
            return feed

    def take(self, feed: Feed) -> Event | None:
        """Does not wait. None: there is no event now, or the watch has ended well."""
        with self.lock:
            if feed.counter is not None:
                feed.counter.clear()
            event, feed.first = feed.first, None
            if event is None and feed.last_place is None and not feed.is_starting:
                event = self._next_event(feed)
            if event is None and feed.failure is not None:
                raise feed.failure
            if event is not None and event.kind == Kind.CURRENT:
                feed.synced = feed.syncs
            if event is not None and feed.counter is not None:
                feed.counter.make_readable()
            return event

    def sync(self, feed: Feed) -> int:
        with self.lock:
            if feed.last_place is None:
                LIBRARY.madkv_sync(feed.session.handle, feed.number)
                feed.first = None
            feed.syncs += 1
            return feed.syncs

    def place(self, feed: Feed) -> str:
        with self.lock:
            if feed.last_place is not None:
                return feed.last_place
            return bytes(LIBRARY.madkv_place(feed.session.handle, feed.number) or b"").decode()

    def stop(self, feed: Feed, failure: Exception | None = None) -> None:
        """A signal's handler may call it amid `take`. So the driver frees the watch, and the bytes of its event."""
        with self.lock:
            feed.last_place, feed.first, feed.failure = self.place(feed), None, failure
            feed.is_starting = False
            feed.wake()
        self.soon(functools.partial(self.free, feed))

    @staticmethod
    def _next_event(feed: Feed) -> Event | None:
        raw = RawEvent()
        if not LIBRARY.madkv_take_event(feed.session.handle, feed.number, raw):
            feed.session.require_memory()
            return None
        kind = KINDS[raw.kind]
        value = raw.value.copy() if feed.has_values and kind in (Kind.PAIR, Kind.PUT) else None
        return Event(kind, raw.key.copy() or None, value, raw.version, raw.life_ms / 1000 if raw.life_ms else None,
                     raw.continues)

    # -- in the driver

    def add(self, session: Session) -> None:
        with self.lock:
            super().add(session)

    def free(self, feed: Feed) -> None:
        with self.lock:
            if self._feeds[feed.session].pop(feed.number, None):
                feed.is_starting = False
                feed.wake()
                LIBRARY.madkv_unwatch(feed.session.handle, feed.number)

    def take_results(self, session: Session) -> None:
        with self.lock:
            while (result := session.take_raw(0)) is not None:
                LIBRARY.madkv_defer_events(session.handle)
                if (feed := self._feeds[session].get(result.call)) is None:
                    LIBRARY.madkv_unwatch(session.handle, result.call)  # its `begin` was interrupted
                elif result.outcome != Outcome.OK and feed.last_place is None:
                    self.stop(feed, session.error(Outcome(result.outcome)))
                else:
                    self._skip_to_current(feed)
                    feed.wake()

    def _skip_to_current(self, feed: Feed) -> None:
        while feed.is_starting and (event := self._next_event(feed)) is not None:
            if event.kind == Kind.CURRENT:
                feed.first, feed.is_starting = event, False

    def end_users(self) -> None:
        with self.lock:
            for feed in [feed for feeds in self._feeds.values() for feed in feeds.values() if feed.last_place is None]:
                self.stop(feed, None if self.failure is None else Error(self.why_closed, Outcome.FAILED))
            self._feeds.clear()
        super().end_users()
