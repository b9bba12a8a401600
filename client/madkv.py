"""MadKV's client for Python, over libmadkv.so.

    with madkv.Client("127.0.0.1:3666,127.0.0.1:3667,127.0.0.1:3668") as kv:
        kv.put("session/7", "ann", ttl=30)
        kv.get("session/7")                     # b"ann"
        kv.incr("visits")                       # 1
        with kv.lock("nightly-job") as lock:    # renewed while it is held; lock.token fences
            ...
        kv.transact(move_money)                 # reads, then writes; runs again after a conflict

    async with madkv.AsyncClient("127.0.0.1:3666,127.0.0.1:3667,127.0.0.1:3668") as kv:
        async for event in kv.watch(prefix="config/"):
            ...

Calls wait until they have an answer, however many replicas die meanwhile, unless the client was made with a
timeout. Keys and values are bytes, or text, which is sent as UTF-8; what comes back is bytes. A TTL is seconds or a
timedelta; None and 0 mean no expiry.

Threads may share a Client: none waits for another one's call. A process may fork at any moment, and the child may go on
with its clients.
"""
# pylint: disable=too-many-lines  # it is one file, so that a program can carry a copy

import abc
import asyncio
import contextlib
import ctypes
import dataclasses
import datetime
import enum
import functools
import inspect
import math
import operator
import os
import random
import select
import sys
import threading
import time
import types
import weakref
from collections.abc import (AsyncIterator, Awaitable, Callable, Coroutine, ItemsView, Iterable, Iterator, Mapping,
                             Sequence, ValuesView)
from typing import Any, Generic, SupportsFloat, TypeVar

CALLS_MAX = 64  # in flight at once
CHECK_MAX = 64  # guards of one check, and effects; so also the keys that a transaction reads, and writes
LOCK_TTL = 10.0  # seconds, by default
_KEY_BYTES_MAX, _VALUE_BYTES_MAX = 511, 1024 * 1024
_SECONDS_MAX = 100 * 366 * 24 * 3600  # of a TTL
_PATIENCE_MS = 100  # Python sees Ctrl-C, and that a client was closed, between two waits of that length

_T = TypeVar("_T")
_Seconds = float | datetime.timedelta
_Pairs = Mapping[str, bytes | str] | Mapping[bytes, bytes | str] | Iterable[tuple[bytes | str, bytes | str]]


class Action(enum.IntEnum):
    """What a call does."""

    PUT = 0
    SWAP = 1
    GET = 2
    DELETE = 3
    SCAN = 4
    CHECK = 5  # of `check` alone


class _Guard(enum.IntEnum):
    ABSENT = 0
    PRESENT = 1
    HAS_VERSION = 2
    HAS_VALUE = 3


class _Effect(enum.IntEnum):
    GET = 0
    PUT = 1
    DELETE = 2
    ADD = 3
    LIVE = 4


_EVER, _KEEP = 0, 2**64 - 1  # lives


class End(enum.IntEnum):
    """What came of a check."""

    HELD = 0          # all guards held, and all effects happened
    NOT_HELD = 1      # a guard did not hold; nothing has changed, nor below
    NO_NUMBER = 2     # an effect adds to what is no whole number of 64 bits
    OUT_OF_RANGE = 3  # a sum is none
    TOO_LARGE = 4     # the values that are to be answered are too large together


class Outcome(enum.IntEnum):
    """How a call ended."""

    OK = 0
    FAILED = 1   # not applied, and never will be
    UNKNOWN = 2  # may or may not have been applied, and may still be; never of get and scan
    INVALID = 3  # an argument is not legal; nothing was sent
    HUNG_UP = 4  # the watched descriptor hung up: only `close` makes sense now
    FULL = 5     # CALLS_MAX calls are in flight
    LATE = 6     # no call has ended in that time
    IDLE = 7     # no call is in flight


class Error(Exception):
    """A call that did not end well. `outcome` says whether it may have taken effect, `timed_out` if it gave up."""

    def __init__(self, text: str, outcome: Outcome, timed_out: bool = False) -> None:
        super().__init__(text)
        self.outcome = outcome
        self.timed_out = timed_out

    def __reduce__(self) -> tuple[Any, ...]:
        """So that a pool of processes can pass it on."""
        return type(self), (str(self), self.outcome, self.timed_out)


class LockLost(Error):
    """The lock was not renewed in time, or its key was changed. Another holder may have it."""


class _Invalid(Error, ValueError):
    """An argument, or a stored value, that the call cannot take."""


class _OutOfRange(OverflowError, ValueError):
    """A number that does not fit 64 bits."""


class _Conflict(Exception):
    """Ends a transaction's function early: a key that it read has changed."""


@dataclasses.dataclass(frozen=True)
class Item:
    """What came of an effect, or what is there of the key of a guard."""

    found: bool          # the key was there before
    version: int         # that it has now; 0: none
    life: float | None   # seconds that it has left; None: no end
    value: bytes | None  # of `get` and of the guard that did not hold, if found; of `add` the sum

    @property
    def ttl(self) -> float | None:
        """The same as `life`."""
        return self.life


@dataclasses.dataclass(frozen=True)
class Checked:
    """The answer to a check. True if it was done."""

    end: End
    which: int         # of the guards or effects, from 0: the one that is to blame
    items: list[Item]  # for each effect, or, if a guard did not hold, for each guard

    def __bool__(self) -> bool:
        return self.end == End.HELD


@dataclasses.dataclass(frozen=True)
class Result:
    """What became of a call that `start` began."""

    call: int                        # its number, as `start` returned it
    action: Action
    found: bool                      # there was a value; of SCAN: there are more pairs than these
    value: bytes | None              # of GET and SWAP, if found
    pairs: list[tuple[bytes, bytes]]  # of SCAN
    checked: Checked | None          # of CHECK
    error: Error | None              # None: it ended well


class Kind(str, enum.Enum):
    """What an event tells. Each is equal to its text."""

    PAIR = "pair"        # this pair is there
    PUT = "put"          # a command wrote it, or gave it another TTL
    REMOVED = "removed"  # a command removed it
    EXPIRED = "expired"  # its TTL ended
    CURRENT = "current"  # the list is complete, and all that was answered before the watch, RESET or `sync` was told
    RESET = "reset"      # changes were missed: forget all pairs. A new list and CURRENT follow


_KINDS = list(Kind)  # in the order of the library


@dataclasses.dataclass(frozen=True)
class Event:
    """What a watch tells."""

    kind: Kind
    key: bytes | None    # of all but CURRENT and RESET
    value: bytes | None  # of PAIR and PUT, unless only keys are watched
    version: int         # of PAIR and PUT; 0: none
    life: float | None   # likewise: seconds that the pair has left; None: no end
    continues: bool      # the same command changed another watched key of this partition, whose event follows

    @property
    def ttl(self) -> float | None:
        """The same as `life`."""
        return self.life


class Check:
    """Guards and effects on up to 64 keys each, wherever they are: all effects happen at once if all guards hold, else
    none does.

        kv.check(madkv.Check().has_value("k", "old").put("k", "new"))
    """

    def __init__(self) -> None:
        self.guards: list[tuple[int, bytes, int, bytes]] = []
        self.effects: list[tuple[int, bytes, bytes, int, int]] = []

    def _if(self, kind: _Guard, key: bytes | str, seen: int = 0, value: bytes | str = b"") -> "Check":
        self.guards.append((kind, _to_bytes(key), seen, _to_bytes(value)))
        return self

    def _do(self, kind: _Effect, key: bytes | str, value: bytes | str = b"",
            amount_and_life: tuple[int, int] = (0, _EVER)) -> "Check":
        self.effects.append((kind, _to_bytes(key), _to_bytes(value), *amount_and_life))
        return self

    def first_key(self) -> bytes:
        """The one that decides on its place among calls on the same key."""
        keys = [guard[1] for guard in self.guards] + [effect[1] for effect in self.effects]
        return keys[0] if keys else b""

    def absent(self, key: bytes | str) -> "Check":
        """Only if there is no such key."""
        return self._if(_Guard.ABSENT, key)

    def present(self, key: bytes | str) -> "Check":
        """Only if there is one."""
        return self._if(_Guard.PRESENT, key)

    def has_version(self, key: bytes | str, seen: int) -> "Check":
        """Only if nobody has written the key since it had that version."""
        return self._if(_Guard.HAS_VERSION, key, _of_64_bits(seen, signed=False))

    def has_value(self, key: bytes | str, value: bytes | str) -> "Check":
        """Only if the key has this value."""
        return self._if(_Guard.HAS_VALUE, key, 0, value)

    def holds(self, lock: "Lock | AsyncLock") -> "Check":
        """Only if the service still has this holder of the lock."""
        if not isinstance(lock, _LockState):
            raise _wrong_type(lock, "a lock")
        return self.has_value(lock.name, lock.holder)

    def get(self, key: bytes | str) -> "Check":
        """Answers the value that was there before."""
        return self._do(_Effect.GET, key)

    def put(self, key: bytes | str, value: bytes | str, life: _Seconds | None = None, *,
            ttl: _Seconds | None = None) -> "Check":
        """Sets the value. `ttl`, or `life`: seconds until the key expires; None or 0: never."""
        if life is not None and ttl is not None:
            raise TypeError("given ttl and life, expected one of the two")
        return self._do(_Effect.PUT, key, value, (0, _ttl_ms(life if ttl is None else ttl)))

    def delete(self, key: bytes | str) -> "Check":
        """Removes the key."""
        return self._do(_Effect.DELETE, key)

    def add(self, key: bytes | str, amount: int = 1) -> "Check":
        """Adds to the whole number that the value is; a key that is not there counts as 0."""
        return self._do(_Effect.ADD, key, b"", (_of_64_bits(amount, signed=True), _KEEP))

    def live(self, key: bytes | str, life: _Seconds | None) -> "Check":
        """Sets the key's TTL from now on; None or 0: no expiry."""
        return self._do(_Effect.LIVE, key, b"", (0, _ttl_ms(life)))


class _Bytes(ctypes.Structure):
    _fields_ = [("data", ctypes.c_void_p), ("size", ctypes.c_size_t)]

    def copy(self) -> bytes:
        """What it points to is good until the next call only."""
        return ctypes.string_at(self.data, self.size) if self.size else b""


_Notice = ctypes.CFUNCTYPE(None, ctypes.c_void_p, ctypes.c_char_p)


class _Options(ctypes.Structure):
    _fields_ = [("manager_addrs", ctypes.c_char_p), ("server_addrs", ctypes.c_char_p), ("timeout_ms", ctypes.c_int64),
                ("notice", _Notice), ("notice_argument", ctypes.c_void_p), ("watch", ctypes.c_bool),
                ("watched", ctypes.c_int)]


class _Range(ctypes.Structure):
    _fields_ = [("from", ctypes.c_char_p), ("from_size", ctypes.c_size_t), ("to", ctypes.c_char_p),
                ("to_size", ctypes.c_size_t), ("prefix", ctypes.c_char_p), ("prefix_size", ctypes.c_size_t),
                ("after", ctypes.c_char_p), ("after_size", ctypes.c_size_t), ("limit", ctypes.c_uint64),
                ("keys_only", ctypes.c_bool), ("one_page", ctypes.c_bool)]


class _Checked(ctypes.Structure):
    _fields_ = [("end", ctypes.c_int), ("which", ctypes.c_size_t)]


class _Result(ctypes.Structure):
    _fields_ = [("call", ctypes.c_uint64), ("op", ctypes.c_int), ("outcome", ctypes.c_int), ("found", ctypes.c_bool),
                ("value", _Bytes), ("checked", _Checked)]


class _RawGuard(ctypes.Structure):
    _fields_ = [("kind", ctypes.c_int), ("key", ctypes.c_char_p), ("key_size", ctypes.c_size_t),
                ("version", ctypes.c_uint64), ("value", ctypes.c_char_p), ("value_size", ctypes.c_size_t)]


class _RawEffect(ctypes.Structure):
    _fields_ = [("kind", ctypes.c_int), ("key", ctypes.c_char_p), ("key_size", ctypes.c_size_t),
                ("value", ctypes.c_char_p), ("value_size", ctypes.c_size_t), ("amount", ctypes.c_int64),
                ("life_ms", ctypes.c_uint64)]


class _RawItem(ctypes.Structure):
    _fields_ = [("found", ctypes.c_bool), ("version", ctypes.c_uint64), ("life_ms", ctypes.c_uint64),
                ("has_value", ctypes.c_bool), ("value", _Bytes)]


class _Watching(ctypes.Structure):
    _fields_ = [("key", ctypes.c_char_p), ("key_size", ctypes.c_size_t), ("prefix", ctypes.c_char_p),
                ("prefix_size", ctypes.c_size_t), ("place", ctypes.c_char_p), ("keys_only", ctypes.c_bool),
                ("from_now", ctypes.c_bool)]


class _RawEvent(ctypes.Structure):
    _fields_ = [("kind", ctypes.c_int), ("key", _Bytes), ("value", _Bytes), ("version", ctypes.c_uint64),
                ("life_ms", ctypes.c_uint64), ("continues", ctypes.c_bool)]


def _open_library() -> ctypes.CDLL:
    """A wheel has its own beside this file; else the system finds it."""
    name = "libmadkv.so.0"
    own = os.path.join(os.path.dirname(os.path.abspath(__file__)), name)
    is_own = os.path.exists(own)
    try:
        return ctypes.CDLL(own if is_own else name)
    except OSError as error:
        remedy = ("install the system's libsodium and libxxhash" if is_own else
                  "install madkv with pip or apt, or name the library's directory in LD_LIBRARY_PATH")
        raise OSError(f"madkv cannot load its library ({error}); {remedy}") from None


def _load() -> ctypes.CDLL:
    library = _open_library()
    handle, size = ctypes.c_void_p, ctypes.c_size_t
    pointer = ctypes.POINTER
    for name, result, arguments in (
            ("open", ctypes.c_int, [pointer(_Options), pointer(handle), pointer(ctypes.c_char_p)]),
            ("close", None, [pointer(handle)]),
            ("use_key", ctypes.c_int, [handle, ctypes.c_char_p]),
            ("start", ctypes.c_int, [handle, ctypes.c_int, ctypes.c_char_p, size, ctypes.c_char_p, size,
                                     pointer(ctypes.c_uint64)]),
            ("start_check", ctypes.c_int, [handle, pointer(_RawGuard), size, pointer(_RawEffect), size,
                                           pointer(ctypes.c_uint64)]),
            ("wait", ctypes.c_int, [handle, ctypes.c_int64, pointer(_Result)]),
            ("next_item", ctypes.c_bool, [handle, pointer(_RawItem)]),
            ("next", ctypes.c_bool, [handle, pointer(_Bytes), pointer(_Bytes)]),
            ("in_flight", size, [handle]),
            ("more", ctypes.c_bool, [handle]),
            ("descriptor", ctypes.c_int, [handle]),
            ("problem", ctypes.c_char_p, [handle]),
            ("timed_out", ctypes.c_bool, [handle]),
            ("version", ctypes.c_char_p, [])):
        function = getattr(library, "madkv_" + name)
        function.restype, function.argtypes = result, arguments
    if hasattr(library, "madkv_start_scan"):  # older libraries lack it
        library.madkv_start_scan.argtypes = [handle, pointer(_Range), pointer(ctypes.c_uint64)]
    if hasattr(library, "madkv_watch"):  # likewise
        library.madkv_watch.argtypes = [handle, pointer(_Watching), pointer(ctypes.c_uint64)]
        library.madkv_next_event.argtypes = [handle, pointer(_RawEvent)]
        library.madkv_next_event.restype = ctypes.c_bool
        library.madkv_sync.argtypes = [handle, ctypes.c_uint64]
        library.madkv_place.restype, library.madkv_place.argtypes = ctypes.c_char_p, [handle, ctypes.c_uint64]
    if hasattr(library, "madkv_clone"):  # likewise
        library.madkv_clone.argtypes = [handle, pointer(_Options), pointer(handle)]
    return library


_library = _load()


def version() -> str:
    """The version of the library."""
    return str(_library.madkv_version().decode())


def _wrong_type(given: object, expected: str) -> TypeError:
    return TypeError(f"given {type(given).__name__}, expected {expected}")


def _to_seconds(given: object, name: str) -> float:
    if isinstance(given, datetime.timedelta):
        given = given.total_seconds()
    if not isinstance(given, SupportsFloat):
        raise _wrong_type(given, f"seconds or a timedelta as {name}")
    seconds = float(given)
    if seconds < 0 or math.isnan(seconds):
        raise _Invalid(f"given {seconds:g}, expected 0 or more seconds as {name}", Outcome.INVALID)
    return seconds


def _ttl_ms(ttl: _Seconds | None) -> int:
    """Rounded up, so that only 0 means no expiry."""
    seconds = 0 if ttl is None else _to_seconds(ttl, "TTL")
    if seconds > _SECONDS_MAX:
        raise _Invalid(f"given {seconds:g} seconds, expected a TTL of at most 100 years", Outcome.INVALID)
    return math.ceil(seconds * 1000)


def _to_bytes(given: bytes | str) -> bytes:
    """Of a number, bytes() would make so many zero bytes."""
    try:
        return given.encode() if isinstance(given, str) else bytes(memoryview(given))
    except TypeError:
        raise _wrong_type(given, "str or bytes") from None


def _to_key(given: bytes | str, name: str = "a key") -> bytes:
    """For calls that refuse a wrong key before they send anything."""
    key = _to_bytes(given)
    if not 1 <= len(key) <= _KEY_BYTES_MAX:
        raise _Invalid(f"given {len(key)} bytes, expected {name} of 1 to {_KEY_BYTES_MAX}", Outcome.INVALID)
    return key


def _to_value(given: bytes | str) -> bytes:
    value = _to_bytes(given)
    if len(value) > _VALUE_BYTES_MAX:
        raise _Invalid(f"given {len(value)} bytes, expected a value of at most 1 MiB", Outcome.INVALID)
    return value


def _to_list(given: Iterable[_T], expected: str) -> list[_T]:
    """A text can be iterated, too, and would become a key for each letter."""
    if isinstance(given, (str, bytes, bytearray)) or not isinstance(given, Iterable):
        raise _wrong_type(given, expected)
    return list(given)


def _to_keys(given: Iterable[bytes | str]) -> list[bytes]:
    return [_to_key(key) for key in _to_list(given, "a list of keys")]


def _to_pairs(given: _Pairs) -> dict[bytes, bytes]:
    expected = "a dictionary, or a list of (key, value)"
    pairs: list[Any] = _to_list(given.items() if isinstance(given, Mapping) else given, expected)
    for pair in pairs:
        if not isinstance(pair, (tuple, list)) or len(pair) != 2:
            raise TypeError(f"given a list with {type(pair).__name__} that is no pair, expected {expected}")
    return {_to_key(key): _to_value(value) for key, value in pairs}


def _to_addresses(given: str | Sequence[str] | None) -> bytes | None:
    if given is None:
        return None
    parts = given if isinstance(given, (list, tuple)) else [given]
    for part in parts:
        if not isinstance(part, str):
            raise _wrong_type(part, 'addresses such as "a:3666,b:3666" or ["a:3666", "b:3666"]')
    return ",".join(parts).encode()


def _require_function(given: object, name: str) -> None:
    if not callable(given):
        raise _wrong_type(given, f"a function as {name}")


def _of_64_bits(given: int, signed: bool) -> int:
    """The same number: ctypes would cut one that is too large."""
    try:
        number = operator.index(given)
        number.to_bytes(8, "little", signed=signed)
    except TypeError:
        raise _wrong_type(given, "a whole number") from None
    except OverflowError:
        raise _OutOfRange(f"given {given}, expected {'a signed' if signed else 'an unsigned'} number of 64 bits"
                          ) from None
    return number


def _now() -> float:
    """Seconds on a clock that goes on while the machine sleeps, as TTLs do."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)


def _end_after(timeout: float | None) -> float:
    """By _now. None: never."""
    if timeout is not None and not isinstance(timeout, SupportsFloat):
        raise _wrong_type(timeout, "seconds or None as timeout")
    return math.inf if timeout is None else _now() + float(timeout)


def _wait_for(descriptor: int, time_ms: float) -> None:
    """Until it is readable, at most for so long. -1: there is none."""
    ready = select.poll()
    if descriptor >= 0:
        ready.register(descriptor, select.POLLIN)
    ready.poll(time_ms)


def tell(line: str) -> None:
    """What a client does with its notices unless told otherwise: it says them on stderr."""
    if sys.stderr is not None:
        print("madkv:", line, file=sys.stderr, flush=True)


@dataclasses.dataclass(frozen=True)
class _Settings:
    """How a client was made."""

    manager_addrs: bytes | None
    server_addrs: bytes | None
    timeout: float
    notice: Callable[[str], None] | None
    watched: int | None
    key_file: bytes | None

    def __post_init__(self) -> None:
        if self.notice is not None:
            _require_function(self.notice, "notice")
        if self.watched is not None and not isinstance(self.watched, int):
            raise _wrong_type(self.watched, "a descriptor's number as watched")


def _to_timeout(given: _Seconds | None) -> float:
    """0: none."""
    seconds = 0 if given is None else _to_seconds(given, "timeout")
    return 0 if seconds > _SECONDS_MAX else seconds


def _to_path(given: str | os.PathLike[str] | None) -> bytes | None:
    if given is not None and not isinstance(given, (str, bytes, os.PathLike)):
        raise _wrong_type(given, "a path as key_file")
    return None if given is None else os.fsencode(os.path.abspath(given))


class _Session:
    """A handle of the library. It belongs to one thread at a time."""

    def __init__(self, settings: _Settings, model: "_Session | None" = None) -> None:
        """With a model, it takes addresses and key from there, and reads neither files nor the environment."""
        self._handle = ctypes.c_void_p()
        self.keys: dict[int, bytes] = {}  # of calls in flight: the one that decides on their order
        self.notices: list[str | KeyboardInterrupt] = []  # that came during `take`
        self._notice = _Notice(_keep_in(self.notices))  # lives as long as the handle
        options = _Options(manager_addrs=settings.manager_addrs, server_addrs=settings.server_addrs,
                           timeout_ms=math.ceil(settings.timeout * 1000), watch=settings.watched is not None,
                           watched=settings.watched or 0)
        if settings.notice is not None:
            options.notice = self._notice
        if model is not None and hasattr(_library, "madkv_clone"):
            if _library.madkv_clone(model._handle, options, self._handle) != Outcome.OK:
                raise ValueError("the client is closed")
            return
        problem = ctypes.c_char_p()
        if _library.madkv_open(options, self._handle, problem) != Outcome.OK:
            raise _Invalid(bytes(problem.value or b"").decode(errors="replace"), Outcome.INVALID)
        if settings.key_file is not None and _library.madkv_use_key(self._handle, settings.key_file) != Outcome.OK:
            raise self._error(Outcome.INVALID)

    def close(self) -> None:
        """Drops what is in flight."""
        _library.madkv_close(self._handle)

    def __del__(self) -> None:
        if self._handle:
            self.close()

    def start(self, action: Action, key: bytes, value: bytes) -> int:
        """Begins a call and returns its number."""
        call = ctypes.c_uint64()
        return self._started(call, key if action != Action.SCAN else b"", _library.madkv_start(
            self._handle, action, key, len(key), value, len(value), call))

    def start_check(self, check: Check) -> int:
        """The same with a check."""
        call = ctypes.c_uint64()
        guards = (_RawGuard * len(check.guards))(
            *[_RawGuard(kind, key, len(key), version, value, len(value)) for kind, key, version, value in check.guards])
        effects = (_RawEffect * len(check.effects))(
            *[_RawEffect(kind, key, len(key), value, len(value), amount, life)
              for kind, key, value, amount, life in check.effects])
        return self._started(call, check.first_key(), _library.madkv_start_check(
            self._handle, guards, len(guards), effects, len(effects), call))

    def start_page(self, scanned: _Range) -> int:
        """The same with the next page of a scan."""
        call = ctypes.c_uint64()
        if not hasattr(_library, "madkv_start_scan"):
            raise Error(f"libmadkv.so.0 is too old for `pairs` (version {version()}): madkv_start_scan is missing",
                        Outcome.INVALID)
        return self._started(call, b"", _library.madkv_start_scan(self._handle, scanned, call))

    def _started(self, call: ctypes.c_uint64, key: bytes, outcome: int) -> int:
        if outcome != Outcome.OK:
            raise self._error(Outcome(outcome))
        self.keys[call.value] = key
        return call.value

    def take(self, timeout_ms: int) -> Result | None:
        """The result of a call that has ended. None: none has in that time, or none is in flight."""
        raw = _Result()
        outcome = Outcome(_library.madkv_wait(self._handle, timeout_ms, raw))
        if outcome == Outcome.HUNG_UP:
            raise self._error(outcome)
        if outcome != Outcome.OK:
            return None
        self.keys.pop(raw.call, None)
        error = None if raw.outcome == Outcome.OK else self._error(Outcome(raw.outcome))
        value = raw.value.copy() if raw.found and raw.op in (Action.GET, Action.SWAP) else None
        pairs = list(self._pairs()) if raw.op == Action.SCAN else []
        checked = self._checked(raw.checked) if raw.op == Action.CHECK and error is None else None
        found = bool(_library.madkv_more(self._handle)) if raw.op == Action.SCAN else raw.found
        return Result(raw.call, Action(raw.op), found, value, pairs, checked, error)

    def in_flight(self) -> int:
        """Calls begun whose results `take` has not returned."""
        return int(_library.madkv_in_flight(self._handle))

    def fileno(self) -> int:
        """A descriptor that is readable when `take` is due; -1: there is none left."""
        return int(_library.madkv_descriptor(self._handle))

    def _error(self, outcome: Outcome) -> Error:
        kind = _Invalid if outcome == Outcome.INVALID else Error
        return kind(_library.madkv_problem(self._handle).decode(errors="replace"), outcome,
                    _library.madkv_timed_out(self._handle))

    def _pairs(self) -> Iterator[tuple[bytes, bytes]]:
        key, value = _Bytes(), _Bytes()
        while _library.madkv_next(self._handle, key, value):
            yield key.copy(), value.copy()

    def _checked(self, raw: _Checked) -> Checked:
        items, item = [], _RawItem()
        while _library.madkv_next_item(self._handle, item):
            items.append(Item(item.found, item.version, item.life_ms / 1000 if item.life_ms else None,
                              item.value.copy() if item.has_value else None))
        return Checked(End(raw.end), raw.which, items)


class _WatchSession(_Session):
    """A handle of the library with one watch."""

    def __init__(self, settings: _Settings, model: _Session, what: _Watching) -> None:
        super().__init__(settings, model)
        if not hasattr(_library, "madkv_watch"):
            raise Error(f"libmadkv.so.0 is too old for watches (version {version()}): madkv_watch is missing",
                        Outcome.INVALID)
        self._watch = ctypes.c_uint64()
        self._has_values = not what.keys_only
        self._failure: Error | None = None
        if (outcome := _library.madkv_watch(self._handle, what, self._watch)) != Outcome.OK:
            raise self._error(Outcome(outcome))

    def next_event(self) -> Event | None:
        """Does not wait. None: there is none now."""
        raw, result = _RawEvent(), _Result()
        while not _library.madkv_next_event(self._handle, raw):
            outcome = Outcome(_library.madkv_wait(self._handle, 0, result))
            if outcome == Outcome.LATE:
                return None
            if self._failure is None and (outcome != Outcome.OK or result.outcome != Outcome.OK):
                self._failure = self._error(Outcome(result.outcome) if outcome == Outcome.OK else outcome)
            if self._failure is not None:
                raise self._failure
        kind = _KINDS[raw.kind]
        value = raw.value.copy() if self._has_values and kind in (Kind.PAIR, Kind.PUT) else None
        return Event(kind, raw.key.copy() or None, value, raw.version, raw.life_ms / 1000 if raw.life_ms else None,
                     raw.continues)

    def sync(self) -> None:
        """Asks for one more CURRENT."""
        _library.madkv_sync(self._handle, self._watch)

    def place(self) -> str:
        """Behind the last event."""
        return str(_library.madkv_place(self._handle, self._watch).decode())


def _keep_in(notices: list[str | KeyboardInterrupt]) -> Callable[[int | None, bytes], None]:
    """What the library calls. Ctrl-C would be lost if it ended that, so it is kept, too."""
    def keep(_: int | None, line: bytes) -> None:
        try:
            notices.append(line.decode())
        except KeyboardInterrupt as interrupt:
            notices.append(interrupt)
    return keep


@dataclasses.dataclass(frozen=True)
class _Request:
    """One call to the service, which any session can make."""

    start: Callable[[_Session], int]
    key: bytes     # as in _Session.keys
    is_read: bool  # it changes nothing

    @staticmethod
    def of_action(action: Action, key: bytes | str, value: bytes | str = b"") -> "_Request":
        first, second = _to_bytes(key), _to_bytes(value)
        return _Request(lambda session: session.start(action, first, second), first if action != Action.SCAN else b"",
                        action in (Action.GET, Action.SCAN))

    @staticmethod
    def of_check(check: Check) -> "_Request":
        if not isinstance(check, Check):
            raise _wrong_type(check, "a madkv.Check")
        return _Request(lambda session: session.start_check(check), check.first_key(),
                        all(effect[0] == _Effect.GET for effect in check.effects))

    @staticmethod
    def of_page(ends: tuple[bytes, bytes, bytes], after: bytes, keys_only: bool = False) -> "_Request":
        """ends: the first key, the last one, and the prefix."""
        first, last, prefix = ends
        scanned = _Range(first, len(first), last, len(last), prefix, len(prefix), after, len(after),
                         keys_only=keys_only, one_page=True)
        return _Request(lambda session: session.start_page(scanned), b"", True)

    def given_up(self, why: str, timed_out: bool = False) -> Error:
        """For a call that was sent, and whose answer this module no longer waits for."""
        if self.is_read:
            return Error(f"{why}: nothing was read or changed", Outcome.FAILED, timed_out)
        return Error(f"{why}: may or may not have been applied, and may still be", Outcome.UNKNOWN, timed_out)


class _Service:
    """What all sessions and watches of a client share: the settings, the key, and the last notice."""

    def __init__(self, settings: _Settings) -> None:
        self._model = _Session(settings)  # makes no calls; it has the key, which is read only here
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

    def new_session(self) -> _Session:
        with self._lock:
            self.require_open()
            return _Session(self.settings, self._model)

    def new_watch(self, key: bytes | str | None, *, prefix: bytes | str = b"", place: str | None = None,
                  keys_only: bool = False, from_now: bool = False) -> "Watch":
        alone, first = None if key is None else _to_bytes(key), _to_bytes(prefix)
        what = _Watching(alone, len(alone or b""), first, len(first), None if place is None else _to_bytes(place),
                         keys_only, from_now)
        with self._lock:
            self.require_open()
            watch = Watch(_WatchSession(self.settings, self._model, what), self.pass_on)
            self._watches.add(watch)
        return watch

    def close(self) -> None:
        with self._lock:
            self.is_closed = True
            self._model.close()
            watches = list(self._watches)
        for watch in watches:
            watch.close()

    def pass_on(self, session: _Session) -> None:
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


class Watch:  # pylint: disable=too-many-instance-attributes
    """An iterator over events: first the pairs that are there, then each change, once, in order for each key.

    `Client.watch` makes it. It has connections of its own, and asks for more only while a thread waits for an event.
    Any thread may close it, which ends the iteration. After a fork it stays the parent's.
    """

    def __init__(self, session: _WatchSession, pass_on: Callable[[_Session], None]) -> None:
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
        end = _end_after(timeout)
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
            left_ms = (end - _now()) * 1000
            if left_ms <= 0:
                return None
            _wait_for(descriptor, min(left_ms, _PATIENCE_MS))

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


class _Follower:
    """The pairs of a watch, and a thread that keeps them current. Of one process."""

    def __init__(self, watch: Watch) -> None:
        self.watch = watch
        self.changed = threading.Condition()  # guards what follows
        self.pairs: dict[bytes, bytes] = {}
        self.synced = -1  # as of the watch, once the pairs show it; -1: the first list is not complete
        self.failure: Exception | None = None
        self.has_ended = False
        self.syncing = threading.Lock()  # each sync begins the last one anew, so they take turns
        threading.Thread(target=self._run, name="madkv mirror", daemon=True).start()

    def _run(self) -> None:
        try:
            self._follow()
        except Exception as error:  # pylint: disable=broad-except  # readers get it: else they would read old pairs
            self.failure = error
        with self.changed:
            self.has_ended = True
            self.changed.notify_all()

    def _follow(self) -> None:
        """A new list fills a dictionary of its own, so that readers keep the old one until it is complete."""
        pairs: dict[bytes, bytes] = {}
        command: list[Event] = []
        for event in self.watch:
            if event.kind == Kind.RESET:
                pairs, command = {}, []
            elif event.kind == Kind.CURRENT:
                with self.changed:
                    self.pairs, self.synced = pairs, self.watch.synced
                    self.changed.notify_all()
            else:
                command.append(event)
            if command and not command[-1].continues:
                self._apply(command, pairs)
                command = []

    def _apply(self, command: list[Event], pairs: dict[bytes, bytes]) -> None:
        with self.changed:
            for event in command:
                assert event.key is not None
                if event.value is None:
                    pairs.pop(event.key, None)
                else:
                    pairs[event.key] = event.value

    def wait_synced(self, number: int, end: float) -> None:
        """Until the pairs show the CURRENT of that sync. end: by time.monotonic."""
        with self.changed:
            self.changed.wait_for(lambda: self.synced >= number or self.has_ended,
                                  None if end == math.inf else end - time.monotonic())
            if self.synced >= number:
                return
        if self.has_ended:
            raise self.failure or ValueError("the mirror is closed")
        raise Error("timeout: the mirror is not current", Outcome.FAILED, timed_out=True)


class Mirror(Mapping[bytes, bytes]):
    """A dictionary that a thread keeps equal to the watched pairs. It can only be read; keys may be given as text.

    `Client.mirror` makes it. It is behind by a network's way, and keeps its pairs while the service cannot be reached.
    The changes of one command on one partition show together. After a fork the child fetches a list of its own at its
    first use.
    """

    def __init__(self, begin: Callable[[], Watch], timeout: float) -> None:
        self._begin = begin
        self._is_closed = False
        self._timeout = timeout
        self._follower = self._start()

    def sync(self, timeout: float | None = None) -> None:
        """Waits until it shows all changes that were answered to any client before now. None: the client's time-out."""
        end, follower = self._end_of(timeout), self._own()
        patience = -1 if end == math.inf else max(0, end - time.monotonic())
        if not follower.syncing.acquire(timeout=patience):  # pylint: disable=consider-using-with
            raise Error("timeout: the mirror is not current", Outcome.FAILED, timed_out=True)
        try:
            follower.wait_synced(follower.watch.sync(), end)
        finally:
            follower.syncing.release()

    def copy(self) -> dict[bytes, bytes]:
        """All pairs as they are now."""
        follower = self._own()
        with follower.changed:
            return dict(follower.pairs)

    def __getitem__(self, key: bytes | str) -> bytes:
        follower = self._own()
        with follower.changed:
            return follower.pairs[_to_bytes(key)]

    def __len__(self) -> int:
        follower = self._own()
        with follower.changed:
            return len(follower.pairs)

    def __iter__(self) -> Iterator[bytes]:
        return iter(self.copy())

    def items(self) -> ItemsView[bytes, bytes]:
        """Of a copy: pairs may go while they are iterated."""
        return self.copy().items()

    def values(self) -> ValuesView[bytes]:
        """Likewise."""
        return self.copy().values()

    def __repr__(self) -> str:
        return f"Mirror({self.copy()!r})"

    def close(self) -> None:
        """Ends the thread. The pairs stay as they are."""
        self._is_closed = True
        self._follower.watch.close()

    def __enter__(self) -> "Mirror":
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None,
                 trace: types.TracebackType | None) -> None:
        self.close()

    def _end_of(self, timeout: float | None) -> float:
        return time.monotonic() + ((self._timeout or math.inf) if timeout is None else timeout)

    def _start(self) -> _Follower:
        follower = _Follower(self._begin())
        try:
            follower.wait_synced(0, math.inf)  # the watch has the client's time-out
        except BaseException:
            follower.watch.close()
            raise
        weakref.finalize(self, follower.watch.close)
        return follower

    def _own(self) -> _Follower:
        if self._follower.watch.is_inherited and not self._follower.watch.closed and not self._is_closed:
            self._follower = self._start()
        if self._follower.failure is not None:
            raise self._follower.failure
        return self._follower


# --- calls, transactions and locks: written once, for Client and AsyncClient ---------------------------------------
#
# They are coroutines over a _Transport. AsyncClient's transport suspends them on the event loop. Client's transport
# blocks and never suspends, so _finish runs such a coroutine to its end in one step, without a loop.

def _finish(work: Coroutine[Any, Any, _T]) -> _T:
    try:
        work.send(None)
    except StopIteration as stop:
        result: _T = next(iter(stop.args), None)  # type: ignore[arg-type]  # pylint misreads stop.value
        return result
    raise AssertionError("a blocking call was suspended")


class _Transport(abc.ABC):
    """How a client waits."""

    def __init__(self, service: _Service) -> None:
        self.service = service

    @abc.abstractmethod
    async def run(self, requests: Sequence[_Request], end: float = math.inf) -> list[Result]:
        """Makes up to CALLS_MAX calls side by side. Raises Error at `end`, by _now."""

    @abc.abstractmethod
    async def next_event(self, watch: Watch, end: float) -> Event | None:
        """None: none came before `end`, or the watch is closed."""

    @abc.abstractmethod
    async def pause(self, seconds: float) -> None:
        """Lets that time pass."""


class _Calls:
    """The calls that both clients have. Client describes them."""

    def __init__(self, transport: _Transport) -> None:
        self.transport = transport

    async def call(self, request: _Request, end: float = math.inf) -> Result:
        (result,) = await self.transport.run([request], end)
        if result.error is not None:
            raise result.error
        return result

    async def check(self, check: Check, end: float = math.inf) -> Checked:
        checked = (await self.call(_Request.of_check(check), end)).checked
        assert checked is not None
        return checked

    async def put(self, key: bytes | str, value: bytes | str, ttl: _Seconds | None) -> bool:
        if _ttl_ms(ttl) == _EVER:
            return (await self.call(_Request.of_action(Action.PUT, key, value))).found
        return (await self.check(Check().put(key, value, ttl))).items[0].found

    async def cas(self, key: bytes | str, old: bytes | str | None, new: bytes | str, ttl: _Seconds | None) -> bool:
        check = Check().absent(key) if old is None else Check().has_value(key, old)
        return bool(await self.check(check.put(key, new, ttl)))

    async def incr(self, key: bytes | str, amount: int) -> int:
        checked = await self.check(Check().add(key, amount))
        if not checked:
            what = "the value of" if checked.end == End.NO_NUMBER else f"the sum of {amount} and"
            raise _Invalid(f"{what} {key!r} is no whole number of 64 bits: nothing was changed", Outcome.FAILED)
        return int(checked.items[0].value or b"")

    async def get_many(self, keys: list[bytes]) -> list[bytes | None]:
        values: list[bytes | None] = []
        batch = CHECK_MAX
        while len(values) < len(keys):
            checked = await self.check(functools.reduce(Check.get, keys[len(values):len(values) + batch], Check()))
            if checked.end == End.TOO_LARGE:
                batch = max(1, min(batch, len(keys) - len(values)) // 2)
            values += [item.value for item in checked.items]
        return values

    async def put_many(self, pairs: dict[bytes, bytes], ttl: _Seconds | None) -> None:
        _ttl_ms(ttl)  # a wrong one is refused without pairs, too
        stored = 0
        try:
            for check in _batches(pairs, ttl):
                _require_done(await self.check(check))
                stored += len(check.effects)
        except Error as error:
            if stored == 0:
                raise
            raise Error(f"the first {stored} pairs are stored, and then: {error}", Outcome.UNKNOWN,
                        error.timed_out) from error

    async def delete_prefix(self, prefix: bytes) -> int:
        deleted, after, more = 0, b"", True
        try:
            while more:
                page = await self.call(_Request.of_page((b"", b"", prefix), after, keys_only=True))
                for first in range(0, len(page.pairs), CALLS_MAX):
                    keys = [key for key, _ in page.pairs[first:first + CALLS_MAX]]
                    results = await self.transport.run([_Request.of_action(Action.DELETE, key) for key in keys])
                    deleted += sum(result.error is None and result.found for result in results)
                    if errors := [result.error for result in results if result.error is not None]:
                        raise max(errors, key=lambda error: error.outcome == Outcome.UNKNOWN)
                    after = keys[-1]
                more = page.found
        except Error as error:
            if deleted == 0:
                raise
            raise Error(f"deleted {deleted} keys, and then: {error}", Outcome.UNKNOWN, error.timed_out) from error
        return deleted

    async def transact(self, attempt: Callable[["_Attempt"], Awaitable[_T]]) -> _T:
        """Only a guard that did not hold leads to another attempt, and then nothing was written."""
        end = _end_after(self.transport.service.settings.timeout or None)
        pause_max = 0.001
        while True:
            state = _Attempt(self)
            try:
                result = await attempt(state)
                await state.commit()
                return result
            except Exception:  # pylint: disable=broad-except  # the function may have wrapped the _Conflict
                if not state.has_conflict:
                    raise
            finally:
                state.has_ended = True
            if _now() >= end:
                raise Error("timeout: other clients kept changing what the transaction read: not applied, and never "
                            "will be", Outcome.FAILED, timed_out=True)
            pause_max = min(2 * pause_max, 0.1)
            await self.transport.pause(random.SystemRandom().uniform(0, pause_max))


def _require_done(checked: Checked) -> None:
    if not checked:
        raise Error(f"the writes ended with {checked.end.name}: nothing was changed", Outcome.FAILED)


def _batches(pairs: dict[bytes, bytes], ttl: _Seconds | None) -> Iterator[Check]:
    """Checks that put the pairs: each has up to CHECK_MAX of them, and up to 1 MiB of values."""
    check, size = Check(), 0
    for key, value in pairs.items():
        if len(check.effects) == CHECK_MAX or size + len(value) > _VALUE_BYTES_MAX:
            yield check
            check, size = Check(), 0
        check.put(key, value, ttl)
        size += len(value)
    if check.effects:
        yield check


class _Attempt:
    """One run of a transaction's function.

    Each read carries a guard for each earlier one. So the function sees only states that existed, and a run without
    writes needs no commit: it took place at its last read. The commit carries the same guards.
    """

    def __init__(self, calls: _Calls) -> None:
        self.has_conflict = False  # a guard on a read did not hold
        self.has_ended = False
        self._calls = calls
        self._reading = asyncio.Lock()  # tasks that read side by side would not guard each other's reads
        self._reads: dict[bytes, Item] = {}
        self._writes: dict[bytes, tuple[bytes | None, _Seconds | None]] = {}  # value and TTL; None: delete
        self._locks: list[Lock | AsyncLock] = []

    def _require_running(self) -> None:
        if self.has_ended:
            raise ValueError("the transaction has ended; use it only inside the function that transact runs")
        if self.has_conflict:
            raise _Conflict()

    def _require_room(self, more_guards: int) -> None:
        if len(self._reads) + len(self._locks) + more_guards > CHECK_MAX:
            raise _Invalid(f"a transaction reads at most {CHECK_MAX} keys, locks included", Outcome.INVALID)

    async def _check(self, add_effects: Callable[[Check], object]) -> Checked:
        check = functools.reduce(Check.holds, self._locks, Check())
        for key, item in self._reads.items():
            if item.found:
                check.has_version(key, item.version)
            else:
                check.absent(key)
        add_effects(check)
        checked = await self._calls.check(check)
        if checked.end == End.NOT_HELD and checked.which < len(self._locks):
            raise LockLost(f"lost the lock {self._locks[checked.which].name!r}: the transaction changed nothing",
                           Outcome.FAILED)
        if checked.end == End.NOT_HELD:
            self.has_conflict = True
            raise _Conflict()
        return checked

    async def _fetch(self, keys: list[bytes]) -> None:
        checked = await self._check(lambda check: functools.reduce(Check.get, keys, check))
        if checked.end == End.TOO_LARGE:  # one value always fits
            await self._fetch(keys[:len(keys) // 2])
            await self._fetch(keys[len(keys) // 2:])
        self._reads.update(zip(keys, checked.items))

    async def read(self, keys: list[bytes]) -> list[bytes | None]:
        async with self._reading:
            self._require_running()
            if new := [key for key in dict.fromkeys(keys) if key not in self._reads and key not in self._writes]:
                self._require_room(len(new))
                await self._fetch(new)
        return [self._writes[key][0] if key in self._writes else self._reads[key].value for key in keys]

    def write(self, key: bytes, value: bytes | None, ttl: _Seconds | None) -> None:
        self._require_running()
        _ttl_ms(ttl)  # a wrong one is refused in the line that gave it
        if key not in self._writes and len(self._writes) == CHECK_MAX:
            raise _Invalid(f"a transaction writes at most {CHECK_MAX} keys", Outcome.INVALID)
        self._writes[key] = value, ttl

    def require(self, lock: "Lock | AsyncLock") -> None:
        self._require_running()
        self._require_room(1)
        Check().holds(lock)  # refuses what is no lock
        self._locks = [*self._locks, lock]

    def _add_writes(self, check: Check) -> None:
        for key, (value, ttl) in self._writes.items():
            if value is None:
                check.delete(key)
            else:
                check.put(key, value, ttl)

    async def commit(self) -> None:
        async with self._reading:
            self._require_running()
            self.has_ended = True
            if self._writes or self._locks:
                _require_done(await self._check(self._add_writes))


class _Writes:
    """The calls of a transaction that wait for nothing."""

    def __init__(self, attempt: _Attempt) -> None:
        self._attempt = attempt

    def put(self, key: bytes | str, value: bytes | str, ttl: _Seconds | None = None) -> None:
        """Sets the value of a key when the transaction commits."""
        self._attempt.write(_to_key(key), _to_value(value), ttl)

    def delete(self, key: bytes | str) -> None:
        """Removes a key when the transaction commits."""
        self._attempt.write(_to_key(key), None, None)

    def holds(self, lock: "Lock | AsyncLock") -> None:
        """Commits only if the service still has this holder of the lock; else `transact` raises LockLost."""
        self._attempt.require(lock)


class Transaction(_Writes):
    """What the function of `Client.transact` gets. It belongs to the function's thread."""

    def get(self, key: bytes | str) -> bytes | None:
        """The value of a key, with the transaction's own writes; None: there is none."""
        return self.get_many([key])[0]

    def get_many(self, keys: Iterable[bytes | str]) -> list[bytes | None]:
        """The same of several keys, in one call."""
        return _finish(self._attempt.read(_to_keys(keys)))


class AsyncTransaction(_Writes):
    """What the function of `AsyncClient.transact` gets. Reads are awaited, writes are not."""

    async def get(self, key: bytes | str) -> bytes | None:
        """As `Transaction.get`."""
        return (await self.get_many([key]))[0]

    async def get_many(self, keys: Iterable[bytes | str]) -> list[bytes | None]:
        """As `Transaction.get_many`."""
        return await self._attempt.read(_to_keys(keys))


class _Lease:  # pylint: disable=too-many-instance-attributes
    """One holder's claim on a lock, by the rules of madkv_lock.c: programs in C and Python exclude each other."""

    TTL_MIN = 0.1
    RETRY = 0.05       # seconds after a failed renewal, and between tries where the service cannot watch
    RELEASE_MIN = 1.0  # seconds that a release may take, even if the lock has less time left

    def __init__(self, calls: _Calls, name: bytes, ttl: float) -> None:
        self.holder = os.urandom(16).hex().encode()
        self.token = 0
        self._calls, self._name, self._ttl = calls, name, ttl
        self._process = os.getpid()
        self._renewed = -math.inf  # when the last command that set the TTL was sent
        self._is_lost = False

    @property
    def is_inherited(self) -> bool:
        return self._process != os.getpid()

    @property
    def _valid_until(self) -> float:
        """A tenth of the TTL is left for clocks that run at different speeds."""
        return self._renewed + 0.9 * self._ttl

    @property
    def is_lost(self) -> bool:
        """Once true, it stays true."""
        if self.is_inherited or _now() >= self._valid_until:
            self._is_lost = True
        return self._is_lost

    @property
    def pause(self) -> float:
        """Seconds until the next renewal."""
        return min(max(self._renewed + self._ttl / 4 - _now(), self.RETRY / 5), self._valid_until - _now())

    def _own(self) -> Check:
        return Check().has_value(self._name, self.holder)

    async def _set_ttl(self, check: Check, end: float) -> Checked:
        sent = _now()
        checked = await self._calls.check(check, end)
        if checked:
            self._renewed = sent
        return checked

    async def _try(self, end: float) -> Checked:
        limit = max(end, _now() + self._ttl)
        checked = await self._set_ttl(Check().absent(self._name).put(self._name, self.holder, self._ttl), limit)
        self.token = checked.items[0].version
        while checked and _now() > self._renewed + self._ttl / 2:  # the answer may have waited for an election
            checked = await self._set_ttl(self._own().live(self._name, self._ttl), limit)
        return checked

    async def _wait_for_release(self, watch: Watch, end: float) -> None:
        """Until the key may be gone. CURRENT counts, because the key may have gone before the watch began."""
        try:
            while (event := await self._calls.transport.next_event(watch, end)) is not None:
                if event.kind not in (Kind.PAIR, Kind.PUT):
                    return
        except Error:
            await self._calls.transport.pause(self.RETRY)

    async def _try_until(self, end: float) -> bool:
        with contextlib.ExitStack() as stack:
            watch = None
            while not (checked := await self._try(end)):
                if _now() >= end:
                    return False
                watch = watch or stack.enter_context(self._calls.transport.service.new_watch(self._name))
                # A key counts as absent up to a second before its watchers hear that it expired.
                expires = _now() + max(checked.items[0].life or self._ttl, self.RETRY)
                await self._wait_for_release(watch, min(end, expires))
        return True

    async def acquire(self, end: float) -> bool:
        try:
            return await self._try_until(end)
        except (KeyboardInterrupt, asyncio.CancelledError):
            await self.release()  # the interrupted try may have taken the lock
            raise

    async def renew(self) -> None:
        """Never waits past the moment when the lock is lost."""
        try:
            if not self.is_lost and not await self._set_ttl(self._own().live(self._name, self._ttl), self._valid_until):
                self._is_lost = True
        except Error:
            await self._calls.transport.pause(max(0, min(self.RETRY, self._valid_until - _now())))
        except ValueError:  # the client is closed
            self._is_lost = True

    async def release(self) -> bool:
        """True: it was held until now. If the service does not answer, the key is left to expire."""
        was_held = not self.is_lost
        if self.is_inherited:
            return True  # the parent answers for it
        with contextlib.suppress(Error, ValueError):
            end = max(self._valid_until, _now() + self.RELEASE_MIN)
            was_held = bool(await self._calls.check(self._own().delete(self._name), end)) and was_held
        return was_held


_Self = TypeVar("_Self")


class _LockState(Generic[_Self]):  # pylint: disable=too-many-instance-attributes
    """What Lock and AsyncLock share."""

    def __init__(self, calls: _Calls, name: bytes | str, *, ttl: _Seconds, timeout: _Seconds | None,
                 on_lost: Callable[[_Self], object] | None) -> None:
        self.name = _to_key(name, "a lock's name")
        self._calls = calls
        self._ttl = _to_seconds(ttl, "TTL")
        if _ttl_ms(ttl) < _Lease.TTL_MIN * 1000:
            raise ValueError(f"given {self._ttl:g}, expected a TTL of at least 0.1 seconds: a lock has to expire")
        self._timeout = None if timeout is None else _to_seconds(timeout, "timeout")
        if on_lost is not None:
            _require_function(on_lost, "on_lost")
        self._on_lost = on_lost
        self._in_use = threading.Lock()  # from the start of `acquire` to the end of `release`
        self._lease: _Lease | None = None  # the last one that was acquired
        self._lost_at_release: bool | None = False  # None: it is not released yet

    def _last_lease(self) -> _Lease:
        if self._lease is None:
            raise ValueError(f"the lock {self.name!r} was never acquired")
        return self._lease

    @property
    def token(self) -> int:
        """The fencing token: higher than that of each earlier holder of this lock."""
        return self._last_lease().token

    @property
    def holder(self) -> bytes:
        """The value that the lock's key has while this holder has the lock."""
        return self._last_lease().holder

    @property
    def lost(self) -> bool:
        """Whether another holder may have had the lock since `acquire`. It asks only the clock, so it is cheap."""
        return self._last_lease().is_lost if self._lost_at_release is None else self._lost_at_release

    async def _acquire(self, timeout: _Seconds | None) -> _Lease | None:
        end = _end_after(self._timeout if timeout is None else _to_seconds(timeout, "timeout"))
        if not self._in_use.acquire(blocking=False):  # pylint: disable=consider-using-with
            raise ValueError(f"this object for the lock {self.name!r} is in use; each holder calls lock() for its own")
        lease = _Lease(self._calls, self.name, self._ttl)
        try:
            if await lease.acquire(end):
                self._lease, self._lost_at_release = lease, None
                return lease
            return None
        finally:
            if self._lease is not lease:
                self._in_use.release()

    def _require_acquired(self) -> None:
        if self._lost_at_release is not None:
            raise ValueError(f"the lock {self.name!r} is not acquired")

    async def _release(self) -> None:
        self._lost_at_release = self.lost
        try:
            self._lost_at_release = not await self._last_lease().release()
        finally:
            self._in_use.release()
        if self._lost_at_release:
            raise LockLost(f"lost the lock {self.name!r} before its release: another holder may have had it",
                           Outcome.UNKNOWN)

    def _timed_out(self) -> Error:
        return Error(f"timeout: another holder has the lock {self.name!r}", Outcome.FAILED, timed_out=True)


class Lock(_LockState["Lock"]):
    """A lock that one holder in the cluster has at a time. `Client.lock` makes it; a thread renews it while it is held.

    It is not reentrant, and waiters get it in any order. After a fork it stays the parent's.
    """

    _released: threading.Event  # ends the thread of the current lease

    def acquire(self, timeout: _Seconds | None = None) -> bool:
        """Waits for it by watching its key. False: another holder kept it for `timeout`, by default that of `lock`."""
        if (lease := _finish(self._acquire(timeout))) is None:
            return False
        self._released = threading.Event()
        threading.Thread(target=self._renew, args=(lease, self._released), name="madkv lock", daemon=True).start()
        return True

    def _renew(self, lease: _Lease, released: threading.Event) -> None:
        while not lease.is_lost and not released.wait(lease.pause):
            _finish(lease.renew())
        if not released.is_set() and self._on_lost is not None:
            self._on_lost(self)

    def release(self) -> None:
        """Frees it for the next holder. Raises LockLost if it was lost meanwhile."""
        self._require_acquired()
        if not self._last_lease().is_inherited:  # else the parent's thread may have locked the event
            self._released.set()
        _finish(self._release())

    def __enter__(self) -> "Lock":
        if not self.acquire():
            raise self._timed_out()
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None,
                 trace: types.TracebackType | None) -> None:
        with contextlib.suppress(*([LockLost] if error else [])):  # the block's own exception comes first
            self.release()


# --- the blocking client -------------------------------------------------------------------------------------------

class _Own:
    """What a client has in one process."""

    def __init__(self) -> None:
        # Of what follows. No thread holds it while it waits for the service. A signal's handler may take it once more.
        self.lock = threading.RLock()
        self.idle: list[_Session] = []
        self.looped: _Session | None = None  # has the calls that `start` began
        self.ended: list[Result] = []  # of them, results for `wait`


class _Blocking(_Transport):
    """Makes calls in the caller's thread, each time on a session that no other thread has."""

    def __init__(self, service: _Service) -> None:
        super().__init__(service)
        self.own = _Own()

    async def run(self, requests: Sequence[_Request], end: float = math.inf) -> list[Result]:
        for request in requests:
            self._let_pass(request.key)
        session = self._take_idle()
        try:
            calls = [request.start(session) for request in requests]
            results = {result.call: result for result in (self._take(session, requests[0], end) for _ in calls)}
        finally:
            self._give_back(session)
        return [results[call] for call in calls]

    async def next_event(self, watch: Watch, end: float) -> Event | None:
        return watch.wait(end - _now())

    async def pause(self, seconds: float) -> None:
        time.sleep(seconds)

    def _take(self, session: _Session, request: _Request, end: float) -> Result:
        while True:
            result = session.take(math.ceil(max(0, min(_PATIENCE_MS, (end - _now()) * 1000))))
            self.service.pass_on(session)
            if result is not None:
                return result
            if self.service.is_closed or not session.in_flight():
                raise request.given_up("the client was closed, or the process forked, during the call")
            if _now() >= end:
                raise request.given_up("timeout", timed_out=True)

    def _take_idle(self) -> _Session:
        with self.own.lock:
            self.service.require_open()
            if self.own.idle:
                return self.own.idle.pop()
        return self.service.new_session()

    def _give_back(self, session: _Session) -> None:
        """A call that was interrupted is dropped, and its session with it."""
        with self.own.lock:
            if not self.service.is_closed and not session.in_flight():
                self.own.idle.append(session)
                return
        session.close()

    def _let_pass(self, key: bytes) -> None:
        """Sends the calls that `start` began, and waits for those on that key: they come first."""
        while (looped := self.own.looped) is not None and looped.keys:
            with self.own.lock:
                self.service.require_open()
                while (result := looped.take(0)) is not None:
                    self.own.ended.append(result)
                if not key or key not in looped.keys.values():
                    return
            self.service.pass_on(looped)
            self.wait_for_result(looped, _PATIENCE_MS)

    def wait_for_result(self, looped: _Session, time_ms: float) -> None:
        """Until there may be one. Other threads may begin calls meanwhile."""
        with self.own.lock:
            self.service.require_open()
            descriptor = looped.fileno()
        _wait_for(descriptor, time_ms)


class Client:  # pylint: disable=too-many-public-methods
    """A client of one cluster. Nothing is connected before the first call.

    Each thread that waits for an answer has connections of its own meanwhile, which the client keeps for later calls.
    What `start` begins goes over one more, and any thread may `wait` for it.
    """

    def __init__(self, manager_addrs: str | Sequence[str] | None = None, *,
                 server_addrs: str | Sequence[str] | None = None, timeout: _Seconds | None = 0,
                 notice: Callable[[str], None] | None = tell, watched: int | None = None,
                 key_file: str | os.PathLike[str] | None = None) -> None:
        """`manager_addrs`: host:port of the managers, as a list or with commas between.

        `server_addrs`: instead, the servers of a service that has no managers. Without either, MADKV_MANAGER_ADDRS in
        the environment names the managers. `timeout`: seconds after which a call
        gives up; 0: never. `notice` is told when the service cannot be reached, and when it can be again; unless given,
        that goes to stderr, and None turns it off. `watched`: a descriptor; calls end when it hangs up.
        `key_file`: this client's key, for a cluster with keys; by default MADKV_KEY_FILE in the environment names it.
        The key is read once, here.
        """
        self._service = _Service(_Settings(_to_addresses(manager_addrs), _to_addresses(server_addrs),
                                           _to_timeout(timeout), notice, watched, _to_path(key_file)))
        self._transport = _Blocking(self._service)
        self._calls = _Calls(self._transport)
        _clients.add(self)

    @property
    def _own(self) -> _Own:
        return self._transport.own

    def close(self) -> None:
        """Never waits for the service. Calls of other threads end with an error; watches and mirrors are closed."""
        self._service.close()
        own = self._own
        with own.lock:
            sessions, own.idle = own.idle, []
            if own.looped is not None:
                own.looped.close()
        for session in sessions:
            session.close()

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None,
                 trace: types.TracebackType | None) -> None:
        self.close()

    def begin_as_child(self) -> None:
        """After a fork. What the parent has, its other threads may have locked, or may have been changing."""
        self._service.begin_as_child()
        self._transport.own = _Own()

    # -- calls that wait for their answer

    def put(self, key: bytes | str, value: bytes | str, ttl: _Seconds | None = None) -> bool:
        """Sets the value of a key, and its TTL; None or 0: no expiry. True: there was a value before."""
        return _finish(self._calls.put(key, value, ttl))

    def swap(self, key: bytes | str, value: bytes | str) -> bytes | None:
        """Sets the value of a key and returns the one before; None: there was none."""
        return self._call(_Request.of_action(Action.SWAP, key, value)).value

    def get(self, key: bytes | str) -> bytes | None:
        """The value of a key; None: there is none."""
        return self._call(_Request.of_action(Action.GET, key)).value

    def delete(self, key: bytes | str) -> bool:
        """Removes a key. True: there was a value."""
        return self._call(_Request.of_action(Action.DELETE, key)).found

    def create(self, key: bytes | str, value: bytes | str, ttl: _Seconds | None = None) -> bool:
        """Sets a key only if it is not there. True: it was set."""
        return _finish(self._calls.cas(key, None, value, ttl))

    def cas(self, key: bytes | str, old: bytes | str | None, new: bytes | str, ttl: _Seconds | None = None) -> bool:
        """Sets a key only if its value is `old`; None: only if it is not there. True: it was set."""
        return _finish(self._calls.cas(key, old, new, ttl))

    def incr(self, key: bytes | str, amount: int = 1) -> int:
        """Adds to the whole number that the value is, and returns the sum. No key counts as 0, and a TTL stays."""
        return _finish(self._calls.incr(key, amount))

    def get_many(self, keys: Iterable[bytes | str]) -> list[bytes | None]:
        """Their values, in order; None where there is none.

        Up to 64 keys with up to 1 MiB of values are read at one moment, more in batches.
        """
        return _finish(self._calls.get_many(_to_keys(keys)))

    def put_many(self, pairs: _Pairs, ttl: _Seconds | None = None) -> None:
        """Sets the keys of a dictionary, or of a list of (key, value).

        Up to 64 pairs with up to 1 MiB of values are written at one moment, more in batches. If a later batch fails,
        the Error says how many pairs are stored.
        """
        _finish(self._calls.put_many(_to_pairs(pairs), ttl))

    def delete_prefix(self, prefix: bytes | str) -> int:
        """Removes the keys that begin so, one by one, and returns how many. A key written meanwhile may stay."""
        return _finish(self._calls.delete_prefix(_to_key(prefix, "a prefix")))

    def scan(self, first: bytes | str, last: bytes | str) -> list[tuple[bytes, bytes]]:
        """The pairs from key `first` to key `last`, both included, in byte order. For many there is `pairs`."""
        return self._call(_Request.of_action(Action.SCAN, first, last)).pairs

    def pairs(self, first: bytes | str = b"", last: bytes | str = b"", *,
              prefix: bytes | str = b"") -> Iterator[tuple[bytes, bytes]]:
        """The same one by one: they are fetched page by page, so that any number takes little memory.

        Where `first` or `last` is left out, there is no such end. `prefix`: only keys that begin so. Each pair is as of
        some moment since its page was asked for. The iterator itself belongs to one thread at a time.
        """
        ends = _to_bytes(first), _to_bytes(last), _to_bytes(prefix)
        after = b""
        while True:
            page = self._call(_Request.of_page(ends, after))
            yield from page.pairs
            if not page.found:
                return
            after = page.pairs[-1][0]

    def check(self, check: Check) -> Checked:
        """Does all that the check says, or nothing."""
        return _finish(self._calls.check(check))

    def transact(self, function: Callable[[Transaction], _T]) -> _T:
        """Runs `function(transaction)`, commits its writes at once, and returns its result. Strictly serializable.

        If another client changed a key that the function read, nothing is written and the function runs again, until
        the client's timeout. So it should change nothing outside the transaction. If it raises an exception, nothing
        is written. An Error is never followed by another run: its `outcome` says whether the writes may have happened.
        """
        _require_function(function, "the transaction")

        async def attempt(state: _Attempt) -> _T:
            result = function(Transaction(state))
            if inspect.iscoroutine(result):
                result.close()
                raise TypeError("given an async function, expected a plain one; AsyncClient.transact takes those")
            return result
        return _finish(self._calls.transact(attempt))

    def lock(self, name: bytes | str, ttl: _Seconds = LOCK_TTL, *, timeout: _Seconds | None = None,
             on_lost: Callable[[Lock], object] | None = None) -> Lock:
        """A lock for `with`, or for `acquire` and `release`. Its name is a key.

        `ttl`: the lock is free so long after its holder died. `timeout`: how long to wait for other holders; None: for
        ever, 0: try once. A service that does not answer may add one TTL. If the lock is lost, `lost` becomes true, the
        lock's thread calls `on_lost(lock)`, and the end of `with` raises LockLost.
        """
        return Lock(self._calls, name, ttl=ttl, timeout=timeout, on_lost=on_lost)

    def _call(self, request: _Request) -> Result:
        return _finish(self._calls.call(request))

    # -- watching

    def watch(self, key: bytes | str | None = None, *, prefix: bytes | str = b"", place: str | None = None,
              keys_only: bool = False, from_now: bool = False) -> Watch:
        """The events of one key, of all keys with a prefix, or of all keys.

            for event in kv.watch(prefix="config/"):
                print(event.kind, event.key, event.value)

        `place`: go on where `Watch.place` said. `from_now`: no pairs are listed, not after RESET either; without a
        place the first event is CURRENT, and each change after this call is told. The client's time-out runs from
        this call until each partition has answered once; then the watch waits for the service for ever.
        """
        watch = self._service.new_watch(key, prefix=prefix, place=place, keys_only=keys_only, from_now=from_now)
        if from_now and place is None:
            watch.skip_to_current()
        return watch

    def mirror(self, key: bytes | str | None = None, *, prefix: bytes | str = b"") -> Mirror:
        """A dictionary of these pairs that stays current. Returns once it has them all; the time-out is `watch`'s."""
        return Mirror(lambda: self.watch(key, prefix=prefix), self._service.settings.timeout)

    # -- many calls in flight

    def start(self, action: Action, key: bytes | str, value: bytes | str = b"") -> int:
        """Begins a call and returns its number; `wait` hands out the result. SCAN: `value` is the key to end at.

        Calls on the same key take effect in the order in which they were begun. Nothing is sent before `wait`.
        """
        if not isinstance(action, int):
            raise _wrong_type(action, "a madkv.Action")
        request = _Request.of_action(action, key, value)
        with self._own.lock:
            return request.start(self._loop())

    def start_check(self, check: Check) -> int:
        """The same with a check."""
        request = _Request.of_check(check)
        with self._own.lock:
            return request.start(self._loop())

    def wait(self, timeout: float | None = None) -> Result | None:
        """The result of a call that has ended. None: none has in `timeout` seconds, or none is in flight."""
        end = _end_after(timeout)
        while True:
            with self._own.lock:
                looped = self._loop()
                if self._own.ended:
                    return self._own.ended.pop(0)
                result = looped.take(0)
            self._service.pass_on(looped)
            if result is not None or not looped.keys:
                return result
            left_ms = (end - _now()) * 1000
            if left_ms <= 0:
                return None
            self._transport.wait_for_result(looped, min(left_ms, _PATIENCE_MS))

    @property
    def in_flight(self) -> int:
        """Calls begun whose results `wait` has not handed out."""
        with self._own.lock:
            return len(self._loop().keys) + len(self._own.ended)

    def fileno(self) -> int:
        """For event loops, where only `start` and `wait` belong: a descriptor that is readable when `wait(0)` is due.

        Call that until it returns None, each time.
        """
        with self._own.lock:
            descriptor = self._loop().fileno()
        if descriptor < 0:
            raise OSError("out of descriptors")
        return descriptor

    def _loop(self) -> _Session:
        """With the lock."""
        self._service.require_open()
        if self._own.looped is None:
            self._own.looped = self._service.new_session()
        return self._own.looped


# --- the client for asyncio ----------------------------------------------------------------------------------------

def _wake(future: "asyncio.Future[None]") -> None:
    if not future.done():
        future.set_result(None)


class _Lane:
    """A session whose descriptor an event loop watches, and the futures of its calls in flight."""

    def __init__(self, service: _Service, loop: asyncio.AbstractEventLoop) -> None:
        self._service, self._loop = service, loop
        self._session = service.new_session()
        self._waiting: dict[int, tuple[_Request, asyncio.Future[Result]]] = {}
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

    def start(self, request: _Request) -> "asyncio.Future[Result]":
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


class _Looped(_Transport):
    """Makes calls on the running event loop, without a thread."""

    IN_FLIGHT_MAX = 4 * CALLS_MAX  # more calls wait for their turn

    def __init__(self, service: _Service) -> None:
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

    async def _run_one(self, request: _Request, end: float) -> Result:
        self._bind()
        if end == math.inf:
            async with self._turns:
                return await self._lane_with_room().start(request)
        future = self._lane_with_room().start(request)  # a lock's renewal cannot wait for its turn
        try:
            done, _ = await asyncio.wait([future], timeout=end - _now())
        finally:
            future.cancel()
        if not done:
            raise request.given_up("timeout", timed_out=True)
        return future.result()

    async def run(self, requests: Sequence[_Request], end: float = math.inf) -> list[Result]:
        if len(requests) == 1:
            return [await self._run_one(requests[0], end)]
        return await asyncio.gather(*(self._run_one(request, end) for request in requests))

    async def next_event(self, watch: Watch, end: float) -> Event | None:
        if watch in self._sleepers:
            raise RuntimeError("another task waits for this watch; make one for each task")
        while (event := watch.wait(0)) is None and not watch.closed and _now() < end:
            loop = self._bind()
            descriptor, woken = self._sleepers[watch] = watch.fileno(), loop.create_future()
            loop.add_reader(descriptor, _wake, woken)
            try:
                await asyncio.wait([woken], timeout=None if end == math.inf else end - _now())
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
        end = _end_after(timeout)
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


class AsyncLock(_LockState["AsyncLock"]):
    """A Lock for `async with`. `AsyncClient.lock` makes it. A task renews it, so a blocked event loop loses it."""

    _renewer: "asyncio.Task[None]"  # of the current lease

    async def acquire(self, timeout: _Seconds | None = None) -> bool:
        """As `Lock.acquire`."""
        if (lease := await self._acquire(timeout)) is None:
            return False
        self._renewer = asyncio.create_task(self._renew(lease), name="madkv lock")
        return True

    async def _renew(self, lease: _Lease) -> None:
        while not lease.is_lost:
            await asyncio.sleep(lease.pause)
            await lease.renew()
        if self._on_lost is not None:
            asyncio.get_running_loop().call_soon(self._on_lost, self)

    async def release(self) -> None:
        """As `Lock.release`."""
        self._require_acquired()
        self._renewer.cancel()
        await self._release()

    async def __aenter__(self) -> "AsyncLock":
        if not await self.acquire():
            raise self._timed_out()
        return self

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None,
                        trace: types.TracebackType | None) -> None:
        with contextlib.suppress(*([LockLost] if error else [])):  # the block's own exception comes first
            await self.release()


class AsyncClient:
    """The calls of Client for asyncio, which that class describes. The tasks of one event loop share it.

    The loop watches the library's descriptors: no call needs a thread. Up to 256 calls are in flight; more wait for
    their turn, and their timeout begins then. A write that is cancelled may still take effect; the client stays usable.
    """

    def __init__(self, manager_addrs: str | Sequence[str] | None = None, *,
                 server_addrs: str | Sequence[str] | None = None, timeout: _Seconds | None = 0,
                 notice: Callable[[str], None] | None = tell, key_file: str | os.PathLike[str] | None = None) -> None:
        self._service = _Service(_Settings(_to_addresses(manager_addrs), _to_addresses(server_addrs),
                                           _to_timeout(timeout), notice, None, _to_path(key_file)))
        self._transport = _Looped(self._service)
        self._calls = _Calls(self._transport)
        _clients.add(self)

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

    async def put(self, key: bytes | str, value: bytes | str, ttl: _Seconds | None = None) -> bool:
        return await self._calls.put(key, value, ttl)

    async def swap(self, key: bytes | str, value: bytes | str) -> bytes | None:
        return (await self._calls.call(_Request.of_action(Action.SWAP, key, value))).value

    async def get(self, key: bytes | str) -> bytes | None:
        return (await self._calls.call(_Request.of_action(Action.GET, key))).value

    async def delete(self, key: bytes | str) -> bool:
        return (await self._calls.call(_Request.of_action(Action.DELETE, key))).found

    async def create(self, key: bytes | str, value: bytes | str, ttl: _Seconds | None = None) -> bool:
        return await self._calls.cas(key, None, value, ttl)

    async def cas(self, key: bytes | str, old: bytes | str | None, new: bytes | str,
                  ttl: _Seconds | None = None) -> bool:
        return await self._calls.cas(key, old, new, ttl)

    async def incr(self, key: bytes | str, amount: int = 1) -> int:
        return await self._calls.incr(key, amount)

    async def get_many(self, keys: Iterable[bytes | str]) -> list[bytes | None]:
        return await self._calls.get_many(_to_keys(keys))

    async def put_many(self, pairs: _Pairs, ttl: _Seconds | None = None) -> None:
        await self._calls.put_many(_to_pairs(pairs), ttl)

    async def delete_prefix(self, prefix: bytes | str) -> int:
        return await self._calls.delete_prefix(_to_key(prefix, "a prefix"))

    async def scan(self, first: bytes | str, last: bytes | str) -> list[tuple[bytes, bytes]]:
        return (await self._calls.call(_Request.of_action(Action.SCAN, first, last))).pairs

    async def pairs(self, first: bytes | str = b"", last: bytes | str = b"", *,
                    prefix: bytes | str = b"") -> AsyncIterator[tuple[bytes, bytes]]:
        ends = _to_bytes(first), _to_bytes(last), _to_bytes(prefix)
        after = b""
        while True:
            page = await self._calls.call(_Request.of_page(ends, after))
            for pair in page.pairs:
                yield pair
            if not page.found:
                return
            after = page.pairs[-1][0]

    async def check(self, check: Check) -> Checked:
        return await self._calls.check(check)

    async def transact(self, function: Callable[[AsyncTransaction], Awaitable[_T]]) -> _T:
        """The function is async. If this call is cancelled while it commits, the writes may still happen."""
        _require_function(function, "the transaction")

        async def attempt(state: _Attempt) -> _T:
            running = function(AsyncTransaction(state))
            if not inspect.isawaitable(running):
                raise TypeError("given a plain function, expected an async one: it has to await its reads")
            result: _T = await running
            return result
        return await self._calls.transact(attempt)

    def lock(self, name: bytes | str, ttl: _Seconds = LOCK_TTL, *, timeout: _Seconds | None = None,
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


_clients: "weakref.WeakSet[Client | AsyncClient]" = weakref.WeakSet()


def _begin_as_child() -> None:
    for client in _clients:
        client.begin_as_child()


os.register_at_fork(after_in_child=_begin_as_child)
