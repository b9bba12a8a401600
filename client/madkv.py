"""MadKV's client for Python: the calls of madkv.h over libmadkv.so, with nothing to build.

    with madkv.Client("127.0.0.1:3666,127.0.0.1:3667,127.0.0.1:3668") as kv:
        kv.put("fruit", "apple")    # False: there was no value before
        kv.get("fruit")             # b"apple"

Calls wait until they have an answer, however many replicas die meanwhile, unless the client was made with a
time-out; `start` and `wait` keep many in flight. Keys and values are bytes, or text, which is sent as UTF-8; what
comes back is bytes.

`watch` tells what is there and then each change; `mirror` keeps a dictionary current by it:

        config = kv.mirror(prefix="config/")
        config.get("config/colour")    # no call: it is in memory

Threads may share a client: none waits for another one's call. A process may fork at any moment, and the child may go on
with its clients.
"""
# pylint: disable=too-many-lines  # it is one file, so that a program can carry a copy

import contextlib
import ctypes
import dataclasses
import enum
import math
import os
import select
import sys
import threading
import time
import types
import weakref
from collections.abc import Callable, ItemsView, Iterator, Mapping, ValuesView

CALLS_MAX = 64  # in flight at once
_PATIENCE_MS = 100  # Python sees Ctrl-C, and that a client was closed, between two waits of that length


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


@dataclasses.dataclass(frozen=True)
class Item:
    """What came of an effect, or what is there of the key of a guard."""

    found: bool          # the key was there before
    version: int         # that it has now; 0: none
    life: float | None   # seconds that it has left; None: no end
    value: bytes | None  # of `get` and of the guard that did not hold, if found; of `add` the sum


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
    PUT = "put"          # a command wrote it, or gave it another life
    REMOVED = "removed"  # a command removed it
    EXPIRED = "expired"  # its life ended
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

    def get(self, key: bytes | str) -> "Check":
        """Answers the value that was there before."""
        return self._do(_Effect.GET, key)

    def put(self, key: bytes | str, value: bytes | str, life: float | None = None) -> "Check":
        """Sets the value. life: seconds until the pair is removed; None: it stays."""
        return self._do(_Effect.PUT, key, value, (0, _life_of(life)))

    def delete(self, key: bytes | str) -> "Check":
        """Removes the key."""
        return self._do(_Effect.DELETE, key)

    def add(self, key: bytes | str, amount: int = 1) -> "Check":
        """Adds to the whole number that the value is; a key that is not there counts as 0."""
        return self._do(_Effect.ADD, key, b"", (_of_64_bits(amount, signed=True), _KEEP))

    def live(self, key: bytes | str, life: float | None) -> "Check":
        """Sets how many seconds the pair has from now on; None: it stays."""
        return self._do(_Effect.LIVE, key, b"", (0, _life_of(life)))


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


def _load() -> ctypes.CDLL:
    library = ctypes.CDLL("libmadkv.so.0")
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
    return library


_library = _load()


def version() -> str:
    """The version of the library."""
    return str(_library.madkv_version().decode())


def _life_of(seconds: float | None) -> int:
    return _EVER if seconds is None else max(1, math.ceil(seconds * 1000))


def _to_bytes(given: bytes | str) -> bytes:
    """Of a number, bytes() would make so many zero bytes."""
    return given.encode() if isinstance(given, str) else bytes(memoryview(given))


def _of_64_bits(number: int, signed: bool) -> int:
    """The same number, or OverflowError: ctypes would cut it."""
    number.to_bytes(8, "little", signed=signed)
    return number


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

    manager_addrs: str | None
    server_addrs: str | None
    timeout: float
    wants_notices: bool
    watched: int | None
    key_file: bytes | None


class _Session:
    """A handle of the library. It belongs to one thread at a time."""

    def __init__(self, settings: _Settings) -> None:
        self._handle = ctypes.c_void_p()
        self.keys: dict[int, bytes] = {}  # of calls in flight: the one that decides on their order
        self.notices: list[str | KeyboardInterrupt] = []  # that came during `take`
        self._notice = _Notice(_keep_in(self.notices))  # lives as long as the handle
        managers, servers = settings.manager_addrs, settings.server_addrs
        options = _Options(manager_addrs=managers.encode() if managers is not None else None,
                           server_addrs=servers.encode() if servers is not None else None,
                           timeout_ms=math.ceil(settings.timeout * 1000), watch=settings.watched is not None,
                           watched=settings.watched or 0)
        if settings.wants_notices:
            options.notice = self._notice
        problem = ctypes.c_char_p()
        if _library.madkv_open(options, self._handle, problem) != Outcome.OK:
            raise Error(bytes(problem.value or b"").decode(), Outcome.INVALID)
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

    def start_page(self, first: bytes, last: bytes, prefix: bytes, after: bytes) -> int:
        """The same with the next page of a scan."""
        call = ctypes.c_uint64()
        if not hasattr(_library, "madkv_start_scan"):
            raise Error(f"libmadkv.so.0 is too old for `pairs` (version {version()}): madkv_start_scan is missing",
                        Outcome.INVALID)
        scanned = _Range(first, len(first), last, len(last), prefix, len(prefix), after, len(after), one_page=True)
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
        return Error(_library.madkv_problem(self._handle).decode(), outcome, _library.madkv_timed_out(self._handle))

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

    def __init__(self, settings: _Settings, what: _Watching) -> None:
        super().__init__(settings)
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
        end = math.inf if timeout is None else time.monotonic() + timeout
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
            left_ms = (end - time.monotonic()) * 1000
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


class _Own:
    """What a client has in one process."""

    def __init__(self) -> None:
        # Of what follows. No thread holds it while it waits for the service. A signal's handler may take it once more.
        self.lock = threading.RLock()
        self.idle: list[_Session] = []
        self.looped: _Session | None = None  # has the calls that `start` began
        self.ended: list[Result] = []  # of them, results for `wait`
        self.watches: weakref.WeakSet[Watch] = weakref.WeakSet()
        self.trouble = ""  # the last notice; empty: all is well


class Client:
    """A client of one cluster. Nothing is connected before the first call.

    Each thread that waits for an answer has connections of its own meanwhile, which the client keeps for later calls.
    What `start` begins goes over one more, and any thread may `wait` for it.
    """

    def __init__(self, manager_addrs: str | None = None, *, server_addrs: str | None = None, timeout: float = 0,
                 notice: Callable[[str], None] | None = tell, watched: int | None = None,
                 key_file: str | os.PathLike[str] | None = None) -> None:
        """`manager_addrs`: host:port of every manager, comma-separated, in the order of their replica ids.

        `server_addrs`: instead, the servers of a service that has no managers. Without either, MADKV_MANAGER_ADDRS in
        the environment names the managers. `timeout`: seconds after which a call
        gives up; 0: never. `notice` is told when the service cannot be reached, and when it can be again; unless given,
        that goes to stderr, and None turns it off. `watched`: a descriptor; calls end when it hangs up.
        `key_file`: this client's key, for a cluster with keys; by default MADKV_KEY_FILE in the environment names it.
        """
        self._settings = _Settings(manager_addrs, server_addrs, timeout, notice is not None, watched,
                                   None if key_file is None else os.fsencode(os.path.abspath(key_file)))
        self._notice = notice
        self._is_closed = False
        self._own = _Own()
        self._own.idle.append(_Session(self._settings))
        if manager_addrs is None and server_addrs is None:  # the environment may change before the next session
            self._settings = dataclasses.replace(self._settings, manager_addrs=os.environ.get("MADKV_MANAGER_ADDRS"))
        _clients.add(self)

    def close(self) -> None:
        """Never waits for the service. Calls of other threads end with an error; watches and mirrors are closed."""
        own = self._own
        with own.lock:
            self._is_closed = True
            sessions, own.idle = own.idle, []
            if own.looped is not None:
                own.looped.close()
            watches = list(own.watches)
        for session in sessions:
            session.close()
        for watch in watches:
            watch.close()

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None,
                 trace: types.TracebackType | None) -> None:
        self.close()

    def begin_as_child(self) -> None:
        """After a fork. What the parent has, its other threads may have locked, or may have been changing."""
        self._own = _Own()

    # -- calls that wait for their answer

    def put(self, key: bytes | str, value: bytes | str) -> bool:
        """Sets the value of a key. True: there was one before."""
        return self._call(Action.PUT, key, value).found

    def swap(self, key: bytes | str, value: bytes | str) -> bytes | None:
        """Sets the value of a key and returns the one before; None: there was none."""
        return self._call(Action.SWAP, key, value).value

    def get(self, key: bytes | str) -> bytes | None:
        """The value of a key; None: there is none."""
        return self._call(Action.GET, key).value

    def delete(self, key: bytes | str) -> bool:
        """Removes a key. True: there was a value."""
        return self._call(Action.DELETE, key).found

    def scan(self, first: bytes | str, last: bytes | str) -> list[tuple[bytes, bytes]]:
        """The pairs from key `first` to key `last`, both included, in byte order. For many there is `pairs`."""
        return self._call(Action.SCAN, first, last).pairs

    def pairs(self, first: bytes | str = b"", last: bytes | str = b"", *,
              prefix: bytes | str = b"") -> Iterator[tuple[bytes, bytes]]:
        """The same one by one: they are fetched page by page, so that any number takes little memory.

        Where `first` or `last` is left out, there is no such end. `prefix`: only keys that begin so. Each pair is as of
        some moment since its page was asked for. The iterator itself belongs to one thread at a time.
        """
        ends = _to_bytes(first), _to_bytes(last), _to_bytes(prefix)
        after = b""

        def start(session: _Session) -> int:
            return session.start_page(*ends, after)
        while True:
            page = self._run(b"", start, is_read=True)
            yield from page.pairs
            if not page.found:
                return
            after = page.pairs[-1][0]

    def check(self, check: Check) -> Checked:
        """Does all that the check says, or nothing."""
        checked = self._run(check.first_key(), lambda session: session.start_check(check)).checked
        assert checked is not None
        return checked

    def _call(self, action: Action, key: bytes | str, value: bytes | str = b"") -> Result:
        first, second = _to_bytes(key), _to_bytes(value)
        return self._run(first if action != Action.SCAN else b"", lambda session: session.start(action, first, second),
                         is_read=action in (Action.GET, Action.SCAN))

    def _run(self, key: bytes, start: Callable[[_Session], int], is_read: bool = False) -> Result:
        """Makes the call that `start` begins, on a session that no other thread has. key: as in _Session.keys."""
        self._let_pass(key)
        session = self._take_idle()
        try:
            start(session)
            while (result := session.take(_PATIENCE_MS)) is None:
                self._pass_on(session)
                if self._is_closed or not session.in_flight():
                    raise Error("the client was closed, or the process forked, during the call: " + (
                        "nothing was read or changed" if is_read else
                        "may or may not have been applied, and may still be"),
                        Outcome.FAILED if is_read else Outcome.UNKNOWN)
            self._pass_on(session)
        finally:
            self._give_back(session)
        if result.error is not None:
            raise result.error
        return result

    def _take_idle(self) -> _Session:
        with self._own.lock:
            self._require_open()
            if self._own.idle:
                return self._own.idle.pop()
        return _Session(self._settings)

    def _give_back(self, session: _Session) -> None:
        """A call that was interrupted is dropped, and its session with it."""
        with self._own.lock:
            if not self._is_closed and not session.in_flight():
                self._own.idle.append(session)
                return
        session.close()

    def _let_pass(self, key: bytes) -> None:
        """Sends the calls that `start` began, and waits for those on that key: they come first."""
        while (looped := self._own.looped) is not None and looped.keys:
            with self._own.lock:
                self._require_open()
                while (result := looped.take(0)) is not None:
                    self._own.ended.append(result)
                if not key or key not in looped.keys.values():
                    return
            self._pass_on(looped)
            self._sleep(looped, _PATIENCE_MS)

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
        alone, first = None if key is None else _to_bytes(key), _to_bytes(prefix)
        what = _Watching(alone, len(alone or b""), first, len(first), None if place is None else _to_bytes(place),
                         keys_only, from_now)
        watch = Watch(_WatchSession(self._settings, what), self._pass_on)
        with self._own.lock:
            self._require_open()
            self._own.watches.add(watch)
        if from_now and place is None:
            watch.skip_to_current()
        return watch

    def mirror(self, key: bytes | str | None = None, *, prefix: bytes | str = b"") -> Mirror:
        """A dictionary of these pairs that stays current. Returns once it has them all; the time-out is `watch`'s."""
        return Mirror(lambda: self.watch(key, prefix=prefix), self._settings.timeout)

    # -- many calls in flight

    def start(self, action: Action, key: bytes | str, value: bytes | str = b"") -> int:
        """Begins a call and returns its number; `wait` hands out the result. SCAN: `value` is the key to end at.

        Calls on the same key take effect in the order in which they were begun. Nothing is sent before `wait`.
        """
        first, second = _to_bytes(key), _to_bytes(value)
        with self._own.lock:
            return self._loop().start(action, first, second)

    def start_check(self, check: Check) -> int:
        """The same with a check."""
        with self._own.lock:
            return self._loop().start_check(check)

    def wait(self, timeout: float | None = None) -> Result | None:
        """The result of a call that has ended. None: none has in `timeout` seconds, or none is in flight."""
        end = math.inf if timeout is None else time.monotonic() + timeout
        while True:
            with self._own.lock:
                looped = self._loop()
                if self._own.ended:
                    return self._own.ended.pop(0)
                result = looped.take(0)
            self._pass_on(looped)
            if result is not None or not looped.keys:
                return result
            left_ms = (end - time.monotonic()) * 1000
            if left_ms <= 0:
                return None
            self._sleep(looped, min(left_ms, _PATIENCE_MS))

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
        self._require_open()
        if self._own.looped is None:
            self._own.looped = _Session(self._settings)
        return self._own.looped

    def _sleep(self, looped: _Session, time_ms: float) -> None:
        """Until there may be a result. Other threads may begin calls meanwhile."""
        with self._own.lock:
            self._require_open()
            descriptor = looped.fileno()
        _wait_for(descriptor, time_ms)

    # -- either way

    def _require_open(self) -> None:
        if self._is_closed:
            raise ValueError("the client is closed")

    def _pass_on(self, session: _Session) -> None:
        """What the library said. Many threads wait for the same trouble: each change is told once."""
        while session.notices:
            with self._own.lock:
                said = session.notices.pop(0) if session.notices else ""
                trouble = "" if isinstance(said, str) and said.startswith("connected again") else said
                is_news = trouble != self._own.trouble
                if isinstance(trouble, str):
                    self._own.trouble = trouble
            if isinstance(said, KeyboardInterrupt):
                raise said
            if is_news and self._notice is not None:
                self._notice(said)


_clients: "weakref.WeakSet[Client]" = weakref.WeakSet()


def _begin_as_child() -> None:
    for client in _clients:
        client.begin_as_child()


os.register_at_fork(after_in_child=_begin_as_child)
