"""What all handles of one client share."""

import dataclasses
import os
import threading
import weakref
from typing import TYPE_CHECKING

from ._arguments import to_bytes
from ._library import RawWatching
from ._session import Session, Settings, WatchSession
from ._watch import Watch

if TYPE_CHECKING:
    from ._async_client import AsyncClient
    from ._client import Client


class Service:
    """What all sessions and watches of a client share: the settings, the key, and the last notice."""

    def __init__(self, settings: Settings) -> None:
        self._model = Session(settings)  # makes no calls; it has the key, which is read only here
        if settings.manager_addrs is None and settings.server_addrs is None:  # for libraries that cannot clone
            settings = dataclasses.replace(settings, manager_addrs=os.environb.get(b"MADKV_MANAGER_ADDRS"))
        self.settings = settings
        self.is_closed = False
        self._lock = threading.RLock()  # of the model and what follows. A signal's handler may take it once more
        self._watches: weakref.WeakSet[Watch] = weakref.WeakSet()
        self._trouble = ""  # the last notice; empty: all is well

    def begin_as_child(self) -> None:
        self._lock, self._watches, self._trouble = threading.RLock(), weakref.WeakSet(), ""

    def require_open(self) -> None:
        if self.is_closed:
            raise ValueError("the client is closed")

    def new_session(self) -> Session:
        with self._lock:
            self.require_open()
            return Session(self.settings, self._model)

    def new_watch(self, key: bytes | str | None, *, prefix: bytes | str = b"", place: str | None = None,
                  keys_only: bool = False, from_now: bool = False) -> "Watch":
        alone, first = None if key is None else to_bytes(key), to_bytes(prefix)
        what = RawWatching(alone, len(alone or b""), first, len(first), None if place is None else to_bytes(place),
                         keys_only, from_now)
        with self._lock:
            self.require_open()
            watch = Watch(WatchSession(self.settings, self._model, what), self.pass_on)
            self._watches.add(watch)
        return watch

    def close(self) -> None:
        with self._lock:
            self.is_closed = True
            self._model.close()
            watches = list(self._watches)
        for watch in watches:
            watch.close()

    def pass_on(self, session: Session) -> None:
        """What the library said. Many sessions wait for the same trouble: each change is told once."""
        while session.notices:
            with self._lock:
                said = session.notices.pop(0) if session.notices else ""
                trouble = "" if isinstance(said, str) and said.startswith("connected again") else said
                is_news = trouble != self._trouble
                if isinstance(trouble, str):
                    self._trouble = trouble
            if isinstance(said, KeyboardInterrupt):
                raise said
            if is_news and self.settings.notice is not None:
                self.settings.notice(said)


clients: "weakref.WeakSet[Client | AsyncClient]" = weakref.WeakSet()


def _begin_as_child() -> None:
    for client in clients:
        client.begin_as_child()


os.register_at_fork(after_in_child=_begin_as_child)
