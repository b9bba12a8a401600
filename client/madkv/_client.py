"""The blocking client."""

import inspect
import math
import os
import threading
import time
import types
from collections.abc import Callable, Iterable, Iterator, Sequence

from ._arguments import (LOCK_TTL, Pairs, Seconds, T, require_function, to_addresses, to_bytes, to_key, to_keys,
                         to_pairs, to_path, to_timeout, wrong_type)
from ._calls import Calls, Transport, finish
from ._check import Check
from ._clock import PATIENCE_MS, end_after, now, wait_for
from ._lock import Lock
from ._mirror import Mirror
from ._results import Action, Checked, Event, Result
from ._service import Service, clients
from ._session import Request, Session, Settings, tell
from ._transaction import Attempt, Transaction, transact
from ._watch import Watch


class _Own:
    """What a client has in one process."""

    def __init__(self) -> None:
        # Of what follows. No thread holds it while it waits for the service. A signal's handler may take it once more.
        self.lock = threading.RLock()
        self.idle: list[Session] = []
        self.looped: Session | None = None  # has the calls that `start` began
        self.ended: list[Result] = []  # of them, results for `wait`


class _Blocking(Transport):
    """Makes calls in the caller's thread, each time on a session that no other thread has."""

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self.own = _Own()

    async def run(self, requests: Sequence[Request], end: float = math.inf) -> list[Result]:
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
        return watch.wait(end - now())

    async def pause(self, seconds: float) -> None:
        time.sleep(seconds)

    def _take(self, session: Session, request: Request, end: float) -> Result:
        while True:
            result = session.take(math.ceil(max(0, min(PATIENCE_MS, (end - now()) * 1000))))
            self.service.pass_on(session)
            if result is not None:
                return result
            if self.service.is_closed or not session.in_flight():
                raise request.given_up("the client was closed, or the process forked, during the call")
            if now() >= end:
                raise request.given_up("timeout", timed_out=True)

    def _take_idle(self) -> Session:
        with self.own.lock:
            self.service.require_open()
            if self.own.idle:
                return self.own.idle.pop()
        return self.service.new_session()

    def _give_back(self, session: Session) -> None:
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
            self.wait_for_result(looped, PATIENCE_MS)

    def wait_for_result(self, looped: Session, time_ms: float) -> None:
        """Until there may be one. Other threads may begin calls meanwhile."""
        with self.own.lock:
            self.service.require_open()
            descriptor = looped.fileno()
        wait_for(descriptor, time_ms)


class Client:  # pylint: disable=too-many-public-methods
    """A client of one cluster. Nothing is connected before the first call.

    Each thread that waits for an answer has connections of its own meanwhile, which the client keeps for later calls.
    What `start` begins goes over one more, and any thread may `wait` for it.
    """

    def __init__(self, manager_addrs: str | Sequence[str] | None = None, *,
                 server_addrs: str | Sequence[str] | None = None, timeout: Seconds | None = 0,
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
        self._service = Service(Settings(to_addresses(manager_addrs), to_addresses(server_addrs),
                                           to_timeout(timeout), notice, watched, to_path(key_file)))
        self._transport = _Blocking(self._service)
        self._calls = Calls(self._transport)
        clients.add(self)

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

    def put(self, key: bytes | str, value: bytes | str, ttl: Seconds | None = None) -> bool:
        """Sets the value of a key, and its TTL; None or 0: no expiry. True: there was a value before."""
        return finish(self._calls.put(key, value, ttl))

    def swap(self, key: bytes | str, value: bytes | str) -> bytes | None:
        """Sets the value of a key and returns the one before; None: there was none."""
        return self._call(Request.of_action(Action.SWAP, key, value)).value

    def get(self, key: bytes | str) -> bytes | None:
        """The value of a key; None: there is none."""
        return self._call(Request.of_action(Action.GET, key)).value

    def delete(self, key: bytes | str) -> bool:
        """Removes a key. True: there was a value."""
        return self._call(Request.of_action(Action.DELETE, key)).found

    def create(self, key: bytes | str, value: bytes | str, ttl: Seconds | None = None) -> bool:
        """Sets a key only if it is not there. True: it was set."""
        return finish(self._calls.cas(key, None, value, ttl))

    def cas(self, key: bytes | str, old: bytes | str | None, new: bytes | str, ttl: Seconds | None = None) -> bool:
        """Sets a key only if its value is `old`; None: only if it is not there. True: it was set."""
        return finish(self._calls.cas(key, old, new, ttl))

    def incr(self, key: bytes | str, amount: int = 1) -> int:
        """Adds to the whole number that the value is, and returns the sum. No key counts as 0, and a TTL stays."""
        return finish(self._calls.incr(key, amount))

    def get_many(self, keys: Iterable[bytes | str]) -> list[bytes | None]:
        """Their values, in order; None where there is none.

        Up to 64 keys with up to 1 MiB of values are read at one moment, more in batches.
        """
        return finish(self._calls.get_many(to_keys(keys)))

    def put_many(self, pairs: Pairs, ttl: Seconds | None = None) -> None:
        """Sets the keys of a dictionary, or of a list of (key, value).

        Up to 64 pairs with up to 1 MiB of values are written at one moment, more in batches. If a later batch fails,
        the Error says how many pairs are stored.
        """
        finish(self._calls.put_many(to_pairs(pairs), ttl))

    def delete_prefix(self, prefix: bytes | str) -> int:
        """Removes the keys that begin so, one by one, and returns how many. A key written meanwhile may stay."""
        return finish(self._calls.delete_prefix(to_key(prefix, "a prefix")))

    def scan(self, first: bytes | str, last: bytes | str) -> list[tuple[bytes, bytes]]:
        """The pairs from key `first` to key `last`, both included, in byte order. For many there is `pairs`."""
        return self._call(Request.of_action(Action.SCAN, first, last)).pairs

    def pairs(self, first: bytes | str = b"", last: bytes | str = b"", *,
              prefix: bytes | str = b"") -> Iterator[tuple[bytes, bytes]]:
        """The same one by one: they are fetched page by page, so that any number takes little memory.

        Where `first` or `last` is left out, there is no such end. `prefix`: only keys that begin so. Each pair is as of
        some moment since its page was asked for. The iterator itself belongs to one thread at a time.
        """
        ends = to_bytes(first), to_bytes(last), to_bytes(prefix)
        after = b""
        while True:
            page = self._call(Request.of_page(ends, after))
            yield from page.pairs
            if not page.found:
                return
            after = page.pairs[-1][0]

    def check(self, check: Check) -> Checked:
        """Does all that the check says, or nothing."""
        return finish(self._calls.check(check))

    def transact(self, function: Callable[[Transaction], T]) -> T:
        """Runs `function(transaction)`, commits its writes at once, and returns its result. Strictly serializable.

        If another client changed a key that the function read, nothing is written and the function runs again, until
        the client's timeout. So it should change nothing outside the transaction. If it raises an exception, nothing
        is written. An Error is never followed by another run: its `outcome` says whether the writes may have happened.
        """
        require_function(function, "the transaction")

        async def attempt(state: Attempt) -> T:
            result = function(Transaction(state))
            if inspect.iscoroutine(result):
                result.close()
                raise TypeError("given an async function, expected a plain one; AsyncClient.transact takes those")
            return result
        return finish(transact(self._calls, attempt))

    def lock(self, name: bytes | str, ttl: Seconds = LOCK_TTL, *, timeout: Seconds | None = None,
             on_lost: Callable[[Lock], object] | None = None) -> Lock:
        """A lock for `with`, or for `acquire` and `release`. Its name is a key.

        `ttl`: the lock is free so long after its holder died. `timeout`: how long to wait for other holders; None: for
        ever, 0: try once. A service that does not answer may add one TTL. If the lock is lost, `lost` becomes true, the
        lock's thread calls `on_lost(lock)`, and the end of `with` raises LockLost.
        """
        return Lock(self._calls, name, ttl=ttl, timeout=timeout, on_lost=on_lost)

    def _call(self, request: Request) -> Result:
        return finish(self._calls.call(request))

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
            raise wrong_type(action, "a madkv.Action")
        request = Request.of_action(action, key, value)
        with self._own.lock:
            return request.start(self._loop())

    def start_check(self, check: Check) -> int:
        """The same with a check."""
        request = Request.of_check(check)
        with self._own.lock:
            return request.start(self._loop())

    def wait(self, timeout: float | None = None) -> Result | None:
        """The result of a call that has ended. None: none has in `timeout` seconds, or none is in flight."""
        end = end_after(timeout)
        while True:
            with self._own.lock:
                looped = self._loop()
                if self._own.ended:
                    return self._own.ended.pop(0)
                result = looped.take(0)
            self._service.pass_on(looped)
            if result is not None or not looped.keys:
                return result
            left_ms = (end - now()) * 1000
            if left_ms <= 0:
                return None
            self._transport.wait_for_result(looped, min(left_ms, PATIENCE_MS))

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

    def _loop(self) -> Session:
        """With the lock."""
        self._service.require_open()
        if self._own.looped is None:
            self._own.looped = self._service.new_session()
        return self._own.looped
