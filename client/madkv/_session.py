"""Handles of the library, and the requests that they carry out."""

import ctypes
import dataclasses
import math
import sys
from collections.abc import Callable, Iterator

from ._arguments import require_function, to_bytes, wrong_type
from ._check import Check, Effect
from ._library import (LIBRARY, RawBytes, RawChecked, RawEffect, RawEvent, RawGuard, RawItem, RawNotice, RawOptions,
                       RawRange, RawResult, RawWatching, version)
from ._results import Action, Checked, End, Error, Event, Invalid, Item, KINDS, Kind, Outcome, Result


def tell(line: str) -> None:
    """What a client does with its notices unless told otherwise: it says them on stderr."""
    if sys.stderr is not None:
        print("madkv:", line, file=sys.stderr, flush=True)


@dataclasses.dataclass(frozen=True)
class Settings:
    """How a client was made."""

    manager_addrs: bytes | None
    server_addrs: bytes | None
    timeout: float
    notice: Callable[[str], None] | None
    watched: int | None
    key_file: bytes | None

    def __post_init__(self) -> None:
        if self.notice is not None:
            require_function(self.notice, "notice")
        if self.watched is not None and not isinstance(self.watched, int):
            raise wrong_type(self.watched, "a descriptor's number as watched")


class Session:
    """A handle of the library. It belongs to one thread at a time."""

    def __init__(self, settings: Settings, model: "Session | None" = None) -> None:
        """With a model, it takes addresses and key from there, and reads neither files nor the environment."""
        self._handle = ctypes.c_void_p()
        self.keys: dict[int, bytes] = {}  # of calls in flight: the one that decides on their order
        self.notices: list[str | KeyboardInterrupt] = []  # that came during `take`
        self._notice = RawNotice(_keep_in(self.notices))  # lives as long as the handle
        options = RawOptions(manager_addrs=settings.manager_addrs, server_addrs=settings.server_addrs,
                           timeout_ms=math.ceil(settings.timeout * 1000), watch=settings.watched is not None,
                           watched=settings.watched or 0)
        if settings.notice is not None:
            options.notice = self._notice
        if model is not None and hasattr(LIBRARY, "madkv_clone"):
            if LIBRARY.madkv_clone(model._handle, options, self._handle) != Outcome.OK:
                raise ValueError("the client is closed")
            return
        problem = ctypes.c_char_p()
        if LIBRARY.madkv_open(options, self._handle, problem) != Outcome.OK:
            raise Invalid(bytes(problem.value or b"").decode(errors="replace"), Outcome.INVALID)
        if settings.key_file is not None and LIBRARY.madkv_use_key(self._handle, settings.key_file) != Outcome.OK:
            raise self._error(Outcome.INVALID)

    def close(self) -> None:
        """Drops what is in flight."""
        LIBRARY.madkv_close(self._handle)

    def __del__(self) -> None:
        if self._handle:
            self.close()

    def start(self, action: Action, key: bytes, value: bytes) -> int:
        """Begins a call and returns its number."""
        call = ctypes.c_uint64()
        return self._started(call, key if action != Action.SCAN else b"", LIBRARY.madkv_start(
            self._handle, action, key, len(key), value, len(value), call))

    def start_check(self, check: Check) -> int:
        """The same with a check."""
        call = ctypes.c_uint64()
        guards = (RawGuard * len(check.guards))(
            *[RawGuard(kind, key, len(key), version, value, len(value)) for kind, key, version, value in check.guards])
        effects = (RawEffect * len(check.effects))(
            *[RawEffect(kind, key, len(key), value, len(value), amount, life)
              for kind, key, value, amount, life in check.effects])
        return self._started(call, check.first_key(), LIBRARY.madkv_start_check(
            self._handle, guards, len(guards), effects, len(effects), call))

    def start_page(self, scanned: RawRange) -> int:
        """The same with the next page of a scan."""
        call = ctypes.c_uint64()
        if not hasattr(LIBRARY, "madkv_start_scan"):
            raise Error(f"libmadkv.so.0 is too old for `pairs` (version {version()}): madkv_start_scan is missing",
                        Outcome.INVALID)
        return self._started(call, b"", LIBRARY.madkv_start_scan(self._handle, scanned, call))

    def _started(self, call: ctypes.c_uint64, key: bytes, outcome: int) -> int:
        if outcome != Outcome.OK:
            raise self._error(Outcome(outcome))
        self.keys[call.value] = key
        return call.value

    def take(self, timeout_ms: int) -> Result | None:
        """The result of a call that has ended. None: none has in that time, or none is in flight."""
        raw = RawResult()
        outcome = Outcome(LIBRARY.madkv_wait(self._handle, timeout_ms, raw))
        if outcome == Outcome.HUNG_UP:
            raise self._error(outcome)
        if outcome != Outcome.OK:
            return None
        self.keys.pop(raw.call, None)
        error = None if raw.outcome == Outcome.OK else self._error(Outcome(raw.outcome))
        value = raw.value.copy() if raw.found and raw.op in (Action.GET, Action.SWAP) else None
        pairs = list(self._pairs()) if raw.op == Action.SCAN else []
        checked = self._checked(raw.checked) if raw.op == Action.CHECK and error is None else None
        found = bool(LIBRARY.madkv_more(self._handle)) if raw.op == Action.SCAN else raw.found
        return Result(raw.call, Action(raw.op), found, value, pairs, checked, error)

    def in_flight(self) -> int:
        """Calls begun whose results `take` has not returned."""
        return int(LIBRARY.madkv_in_flight(self._handle))

    def fileno(self) -> int:
        """A descriptor that is readable when `take` is due; -1: there is none left."""
        return int(LIBRARY.madkv_descriptor(self._handle))

    def _error(self, outcome: Outcome) -> Error:
        kind = Invalid if outcome == Outcome.INVALID else Error
        return kind(LIBRARY.madkv_problem(self._handle).decode(errors="replace"), outcome,
                    LIBRARY.madkv_timed_out(self._handle))

    def _pairs(self) -> Iterator[tuple[bytes, bytes]]:
        key, value = RawBytes(), RawBytes()
        while LIBRARY.madkv_next(self._handle, key, value):
            yield key.copy(), value.copy()

    def _checked(self, raw: RawChecked) -> Checked:
        items, item = [], RawItem()
        while LIBRARY.madkv_next_item(self._handle, item):
            items.append(Item(item.found, item.version, item.life_ms / 1000 if item.life_ms else None,
                              item.value.copy() if item.has_value else None))
        return Checked(End(raw.end), raw.which, items)


class WatchSession(Session):
    """A handle of the library with one watch."""

    def __init__(self, settings: Settings, model: Session, what: RawWatching) -> None:
        super().__init__(settings, model)
        if not hasattr(LIBRARY, "madkv_watch"):
            raise Error(f"libmadkv.so.0 is too old for watches (version {version()}): madkv_watch is missing",
                        Outcome.INVALID)
        self._watch = ctypes.c_uint64()
        self._has_values = not what.keys_only
        self._failure: Error | None = None
        if (outcome := LIBRARY.madkv_watch(self._handle, what, self._watch)) != Outcome.OK:
            raise self._error(Outcome(outcome))

    def next_event(self) -> Event | None:
        """Does not wait. None: there is none now."""
        raw, result = RawEvent(), RawResult()
        while not LIBRARY.madkv_next_event(self._handle, raw):
            outcome = Outcome(LIBRARY.madkv_wait(self._handle, 0, result))
            if outcome == Outcome.LATE:
                return None
            if self._failure is None and (outcome != Outcome.OK or result.outcome != Outcome.OK):
                self._failure = self._error(Outcome(result.outcome) if outcome == Outcome.OK else outcome)
            if self._failure is not None:
                raise self._failure
        kind = KINDS[raw.kind]
        value = raw.value.copy() if self._has_values and kind in (Kind.PAIR, Kind.PUT) else None
        return Event(kind, raw.key.copy() or None, value, raw.version, raw.life_ms / 1000 if raw.life_ms else None,
                     raw.continues)

    def sync(self) -> None:
        """Asks for one more CURRENT."""
        LIBRARY.madkv_sync(self._handle, self._watch)

    def place(self) -> str:
        """Behind the last event."""
        return str(LIBRARY.madkv_place(self._handle, self._watch).decode())


def _keep_in(notices: list[str | KeyboardInterrupt]) -> Callable[[int | None, bytes], None]:
    """What the library calls. Ctrl-C would be lost if it ended that, so it is kept, too."""
    def keep(_: int | None, line: bytes) -> None:
        try:
            notices.append(line.decode())
        except KeyboardInterrupt as interrupt:
            notices.append(interrupt)
    return keep


@dataclasses.dataclass(frozen=True)
class Request:
    """One call to the service, which any session can make."""

    start: Callable[[Session], int]
    key: bytes     # as in Session.keys
    is_read: bool  # it changes nothing

    @staticmethod
    def of_action(action: Action, key: bytes | str, value: bytes | str = b"") -> "Request":
        first, second = to_bytes(key), to_bytes(value)
        return Request(lambda session: session.start(action, first, second), first if action != Action.SCAN else b"",
                        action in (Action.GET, Action.SCAN))

    @staticmethod
    def of_check(check: Check) -> "Request":
        if not isinstance(check, Check):
            raise wrong_type(check, "a madkv.Check")
        return Request(lambda session: session.start_check(check), check.first_key(),
                        all(effect[0] == Effect.GET for effect in check.effects))

    @staticmethod
    def of_page(ends: tuple[bytes, bytes, bytes], after: bytes, keys_only: bool = False) -> "Request":
        """ends: the first key, the last one, and the prefix."""
        first, last, prefix = ends
        scanned = RawRange(first, len(first), last, len(last), prefix, len(prefix), after, len(after),
                         keys_only=keys_only, one_page=True)
        return Request(lambda session: session.start_page(scanned), b"", True)

    def given_up(self, why: str, timed_out: bool = False) -> Error:
        """For a call that was sent, and whose answer this module no longer waits for."""
        if self.is_read:
            return Error(f"{why}: nothing was read or changed", Outcome.FAILED, timed_out)
        return Error(f"{why}: may or may not have been applied, and may still be", Outcome.UNKNOWN, timed_out)
