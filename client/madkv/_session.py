"""Handles of the library, and the requests that they carry out."""

import ctypes
import dataclasses
import math
import sys
from collections.abc import Callable, Iterator

from ._arguments import require_function, to_bytes, wrong_type
from ._check import Check, Effect, Guard
from ._clock import now
from ._library import (LIBRARY, RawBytes, RawChecked, RawEffect, RawGuard, RawItem, RawLeaseView, RawNotice,
                       RawOptions, RawResult, RawTxState)
from ._range import Range
from ._results import Action, Checked, End, Error, Invalid, Item, Outcome, Reason, Result

_REASONS = {reason.value: reason for reason in Reason}  # a later library may have more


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
    cluster: str | None

    def __post_init__(self) -> None:
        if self.notice is not None:
            require_function(self.notice, "notice")
        if self.watched is not None and not isinstance(self.watched, int):
            raise wrong_type(self.watched, "a descriptor's number as watched")
        if self.cluster is not None and not isinstance(self.cluster, str):
            raise wrong_type(self.cluster, "a str as cluster")


class Session:  # pylint: disable=too-many-instance-attributes
    """A handle of the library. It belongs to one thread at a time."""

    def __init__(self, settings: Settings, model: "Session | None" = None) -> None:
        """With a model, it takes addresses, key and topology from there, and reads no file or variable."""
        self.handle = ctypes.c_void_p()
        self.keys: dict[int, bytes] = {}  # of calls in flight: the one that decides on their order
        self.steps: set[int] = set()  # calls in flight whose answers go to a transaction as they are
        self.views: dict[int, RawLeaseView] = {}  # by lease; the library's thread writes them while the handle is open
        self.notices: list[str | KeyboardInterrupt] = []  # that came during `take`
        self._notice = RawNotice(_keep_in(self.notices))  # lives as long as the handle
        self._timeout_ms = math.ceil(settings.timeout * 1000)
        self._has_other_timeout = False
        options = RawOptions(manager_addrs=settings.manager_addrs, server_addrs=settings.server_addrs,
                             timeout_ms=self._timeout_ms, watch=settings.watched is not None,
                             watched=settings.watched or 0)
        if settings.notice is not None:
            options.notice = self._notice
        problem = ctypes.c_char_p()
        outcome = (LIBRARY.madkv_open(options, self.handle, problem) if model is None else
                   LIBRARY.madkv_clone(model.handle, options, self.handle))
        if outcome == Outcome.FAILED:
            raise MemoryError("out of memory")
        if outcome != Outcome.OK:
            raise Invalid(bytes(problem.value or b"the client is closed").decode(errors="replace"), Outcome.INVALID)
        if model is None and settings.key_file is not None:
            self.require(LIBRARY.madkv_use_key(self.handle, settings.key_file))
        if model is None and settings.cluster is not None:
            self.require(LIBRARY.madkv_expect_cluster(self.handle, settings.cluster.encode(errors="replace")))

    def close(self) -> None:
        """Closes the handle. Calls in flight get no result."""
        LIBRARY.madkv_close(self.handle)

    def __del__(self) -> None:
        if self.handle:
            self.close()

    def limit(self, end: float | None) -> None:
        """The calls that begin next give up at `end`, by `now`; None: the client's timeout after their turn."""
        if self._has_other_timeout != (end is not None):
            LIBRARY.madkv_set_timeout_from_turn(self.handle, end is None)
        if end is not None:
            LIBRARY.madkv_set_timeout(self.handle, 0 if end == math.inf else max(1, math.ceil((end - now()) * 1000)))
        elif self._has_other_timeout:
            LIBRARY.madkv_set_timeout(self.handle, self._timeout_ms)
        self._has_other_timeout = end is not None

    def use_queues(self, size: int) -> None:
        """From now on it takes any number of calls, of so many bytes together."""
        self.require(LIBRARY.madkv_set_queue(self.handle, size))
        LIBRARY.madkv_set_timeout_from_turn(self.handle, not self._has_other_timeout)

    def cancel(self, call: int) -> None:
        """Ends the call at once. `take` still returns its result."""
        self.require(LIBRARY.madkv_cancel(self.handle, call))

    def set_ordered(self, is_ordered: bool) -> None:
        """With False, the calls that begin next may pass others that have the same first key."""
        LIBRARY.madkv_set_ordered(self.handle, is_ordered)

    def begin(self, function: Callable[..., int], key: bytes, *arguments: object) -> int:
        """Begins a call with that function of the library, and returns its number."""
        call = ctypes.c_uint64()
        self.require(function(self.handle, *arguments, call))
        self.keys[call.value] = key
        return call.value

    def take_raw(self, timeout_ms: int) -> RawResult | None:
        """The next result of a call, watch or lease. None: none came in that time, or there is nothing to wait for."""
        raw = RawResult()
        outcome = LIBRARY.madkv_wait(self.handle, timeout_ms, raw)
        if outcome == Outcome.HUNG_UP:
            raise self.error(Outcome.HUNG_UP)
        return raw if outcome == Outcome.OK else None

    def take(self, timeout_ms: int) -> Result | None:
        """The same of a session that has only calls."""
        if (raw := self.take_raw(timeout_ms)) is None:
            return None
        self.keys.pop(raw.call, None)
        error = None if raw.outcome == Outcome.OK else self.error(Outcome(raw.outcome))
        if raw.call in self.steps:
            self.steps.remove(raw.call)
            return Result(raw.call, Action.CHECK, False, raw.value.copy(), [], None, error)
        value = raw.value.copy() if raw.found and raw.op in (Action.GET, Action.SWAP) else None
        pairs = list(self._pairs()) if raw.op == Action.SCAN else []
        checked = self._checked(raw.checked) if raw.op == Action.CHECK and error is None else None
        found = bool(LIBRARY.madkv_more(self.handle)) if raw.op == Action.SCAN else raw.found
        return Result(raw.call, Action(raw.op), found, value, pairs, checked, error)

    def in_flight(self) -> int:
        """The number of calls that have begun and that `take` has not yet returned."""
        return int(LIBRARY.madkv_in_flight(self.handle))

    def partition(self, key: bytes) -> int:
        """-1: it has no map yet."""
        return int(LIBRARY.madkv_partition(self.handle, key, len(key)))

    def fileno(self) -> int:
        """A descriptor that is readable when `take` is due."""
        if (descriptor := int(LIBRARY.madkv_descriptor(self.handle))) < 0:
            self.require_memory()
            raise OSError("out of descriptors")
        return descriptor

    def require(self, outcome: int) -> None:
        if outcome != Outcome.OK:
            raise self.error(Outcome(outcome))

    def require_memory(self) -> None:
        """After a MemoryError the session can only be closed."""
        if LIBRARY.madkv_reason(self.handle) == Reason.NO_MEMORY:
            raise MemoryError(self._problem())

    def error(self, outcome: Outcome) -> Error:
        """Why the last call did not end well."""
        self.require_memory()
        kind = Invalid if outcome == Outcome.INVALID else Error
        reason = _REASONS.get(LIBRARY.madkv_reason(self.handle), Reason.OTHER)
        return kind(self._problem(), outcome, reason in (Reason.TIMEOUT, Reason.NO_ROOM), reason)

    def _problem(self) -> str:
        return str(LIBRARY.madkv_problem(self.handle).decode(errors="replace"))

    def _pairs(self) -> Iterator[tuple[bytes, bytes]]:
        key, value = RawBytes(), RawBytes()
        while LIBRARY.madkv_next(self.handle, key, value):
            yield key.copy(), value.copy()

    def _checked(self, raw: RawChecked) -> Checked:
        items, item = [], RawItem()
        while LIBRARY.madkv_next_item(self.handle, item):
            items.append(Item(item.found, item.version, item.life_ms / 1000 if item.life_ms else None,
                              item.value.copy() if item.has_value else None))
        return Checked(End(raw.end), raw.which, items)


def _keep_in(notices: list[str | KeyboardInterrupt]) -> Callable[[int | None, bytes], None]:
    """What the library calls. Ctrl-C would be lost if it ended that, so it is kept, too."""
    def keep(_: int | None, line: bytes) -> None:
        try:
            notices.append(line.decode(errors="replace"))
        except KeyboardInterrupt as interrupt:
            notices.append(interrupt)
    return keep


def raw_guards(guards: list[Guard]) -> "ctypes.Array[RawGuard]":
    return (RawGuard * len(guards))(
        *[RawGuard(kind, key, len(key), version, value, len(value)) for kind, key, version, value in guards])


@dataclasses.dataclass(frozen=True)
class Request:
    """One call to the service, which any session can make."""

    start: Callable[[Session], int]
    keys: list[bytes]  # the first one is that of Session.keys; a scan has none
    is_read: bool      # it changes nothing

    @property
    def first_key(self) -> bytes:
        return self.keys[0] if self.keys else b""

    @staticmethod
    def of_action(action: Action, key: bytes | str, value: bytes | str = b"") -> "Request":
        first, second = to_bytes(key), to_bytes(value)
        keys = [] if action == Action.SCAN else [first]
        return Request(lambda session: session.begin(LIBRARY.madkv_start, b"".join(keys), action, first, len(first),
                                                     second, len(second)),
                       keys, action in (Action.GET, Action.SCAN))

    @staticmethod
    def of_check(check: Check, is_optional: bool = False) -> "Request":
        if not isinstance(check, Check):
            raise wrong_type(check, "a madkv.Check")
        guards = raw_guards(check.guards)
        effects = (RawEffect * len(check.effects))(
            *[RawEffect(kind, key, len(key), value, len(value), amount, life)
              for kind, key, value, amount, life in check.effects])
        first = check.first_key()
        keys = dict.fromkeys([guard[1] for guard in check.guards] + [effect[1] for effect in check.effects])
        start = LIBRARY.madkv_start_optional_check if is_optional else LIBRARY.madkv_start_check
        return Request(lambda session: session.begin(start, first, guards, len(guards), effects, len(effects)),
                       list(keys), all(effect[0] == Effect.GET for effect in check.effects))

    @staticmethod
    def of_step(state: RawTxState) -> "Request":
        request, keys = state.request.copy(), [key.copy() for key in state.keys[:state.key_count]]

        def start(session: Session) -> int:
            session.steps.add(call := session.begin(LIBRARY.madkv_start_request, keys[0], request, len(request)))
            return call
        return Request(start, keys, not state.writes)

    @staticmethod
    def of_range(wanted: Range, one_page: bool = True) -> "Request":
        start = LIBRARY.madkv_start_scan_reverse if wanted.reverse else LIBRARY.madkv_start_scan
        return Request(lambda session: session.begin(start, b"", wanted.raw(one_page)), [], True)

    def given_up(self, why: str, timed_out: bool = False) -> Error:
        """For a call that was sent, and whose answer this module no longer waits for."""
        if self.is_read:
            return Error(f"{why}: nothing was read or changed", Outcome.FAILED, timed_out)
        return Error(f"{why}: may or may not have been applied, and may still be", Outcome.UNKNOWN, timed_out)
