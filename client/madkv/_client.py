"""The blocking client."""

import contextvars
import inspect
import os
import types
import warnings
from collections.abc import Callable, Iterable, Iterator, Sequence

from ._arguments import (KEEP_TTL, LOCK_TTL, Pairs, Seconds, T, Ttl, to_addresses, to_key, to_keys, to_pairs,
                         to_path, to_timeout, wrong_type)
from ._blocking import Blocking, Own
from ._calls import Calls
from ._check import Check
from ._clock import PATIENCE_MS, end_after, now
from ._lease import Lease
from ._lock import Lock
from ._mirror import Mirror
from ._range import Range
from ._results import Action, Checked, Result
from ._service import Service
from ._session import Request, Session, Settings, tell
from ._transaction import Attempt, Transaction, require_transaction, transact
from ._transport import finish
from ._watch import Holders, Watch

# The client whose `transact` runs a function in this thread or greenlet.
_transacting: contextvars.ContextVar[object] = contextvars.ContextVar("transacting", default=None)


class Client:  # pylint: disable=too-many-public-methods
    """A client of one cluster. Nothing is connected before the first call.

    Up to 16 threads have connections of their own while they wait for an answer, which the client keeps for later
    calls. Further threads and greenlets share connections, and so do all watches, and all locks and leases; a thread of
    the client works for each of the three. What `start` begins has its own, and any thread may `wait` for it.

    A call's `timeout` takes the place of the client's, and covers all of its batches or runs; 0: none.
    """

    def __init__(self, manager_addrs: str | Sequence[str] | None = None, *,
                 server_addrs: str | Sequence[str] | None = None, timeout: Seconds | None = 0,
                 notice: Callable[[str], None] | None = tell, watched: int | None = None,
                 key_file: str | os.PathLike[str] | None = None, cluster: str | None = None) -> None:
        """`manager_addrs`: host:port of the managers, as a list or with commas between.

        `server_addrs`: instead, the servers of a service that has no managers. Without either, MADKV_MANAGER_ADDRS in
        the environment names the managers. `timeout`: seconds after which a call
        gives up; 0: never. `notice` is told when the service cannot be reached, and when it can be again; unless given,
        that goes to stderr, and None turns it off. `watched`: a descriptor; calls end when it hangs up.
        `key_file`: this client's key, for a cluster with keys; by default MADKV_KEY_FILE in the environment names it.
        The key is read once, here. `cluster`: the id of the only cluster to use, or "any"; by default MADKV_CLUSTER
        names it, or else the client stays with the first cluster that answers.
        """
        self._service = Service(Settings(to_addresses(manager_addrs), to_addresses(server_addrs),
                                           to_timeout(timeout), notice, watched, to_path(key_file), cluster))
        self._transport = Blocking(self._service)
        self._has_warned = False

    @property
    def _own(self) -> Own:
        return self._transport.own

    def _calls(self, timeout: Seconds | None) -> Calls:
        if _transacting.get() is self and not self._has_warned:
            self._has_warned = True
            warnings.warn("this call is not part of the transaction around it, so nothing guards what it reads: "
                          "call tx, the function's argument", RuntimeWarning, stacklevel=3)
        return Calls(self._transport, timeout)

    def close(self) -> None:
        """Never waits for the service. Calls of other threads end with an error, and watches and mirrors are closed.

        Locks and leases that are still held are lost, and their keys expire.
        """
        self._transport.close()

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None,
                 trace: types.TracebackType | None) -> None:
        self.close()

    def begin_as_child(self) -> None:
        """Forgets the parent's connections and calls in flight. `os.fork` calls it; call it after a fork in C."""
        self._transport.begin_as_child()

    # -- calls that wait for their answer

    def put(self, key: bytes | str, value: bytes | str, ttl: Ttl = None, *, timeout: Seconds | None = None) -> bool:
        """Sets the value of a key, and its TTL; None or 0: no expiry; KEEP_TTL: as before. True: it had a value."""
        return finish(self._calls(timeout).put(key, value, ttl))

    def swap(self, key: bytes | str, value: bytes | str, *, timeout: Seconds | None = None) -> bytes | None:
        """Sets the value of a key and returns the one before; None: there was none."""
        return finish(self._calls(timeout).call(Request.of_action(Action.SWAP, key, value))).value

    def get(self, key: bytes | str, *, timeout: Seconds | None = None) -> bytes | None:
        """The value of a key; None: there is none."""
        return finish(self._calls(timeout).call(Request.of_action(Action.GET, key))).value

    def delete(self, key: bytes | str, *, timeout: Seconds | None = None) -> bool:
        """Removes a key. True: there was a value."""
        return finish(self._calls(timeout).call(Request.of_action(Action.DELETE, key))).found

    def create(self, key: bytes | str, value: bytes | str, ttl: Ttl = None, *, timeout: Seconds | None = None) -> bool:
        """Sets a key only if it is not there. True: it was set."""
        return finish(self._calls(timeout).cas(key, None, value, ttl))

    def cas(self, key: bytes | str, old: bytes | str | None, new: bytes | str, ttl: Ttl = None, *,
            timeout: Seconds | None = None) -> bool:
        """Sets a key only if its value is `old`; None: only if it is not there. True: it was set."""
        return finish(self._calls(timeout).cas(key, old, new, ttl))

    def incr(self, key: bytes | str, amount: int = 1, ttl: Ttl = KEEP_TTL, *, initial_ttl: Seconds | None = None,
             timeout: Seconds | None = None) -> int:
        """Adds to the whole number that the value is, and returns the sum. No key counts as 0. `ttl`: as of `put`.

        With `initial_ttl`, only a key that this call creates gets that TTL.
        """
        return finish(self._calls(timeout).incr(key, amount, ttl, initial_ttl))

    def get_many(self, keys: Iterable[bytes | str], *, atomic: bool = False,
                 timeout: Seconds | None = None) -> list[bytes | None]:
        """Their values, in order; None where there is none.

        Up to 1,024 keys with about 2 MiB of values are read at one moment. More are read in batches, or raise an Error
        with `atomic`.
        """
        return finish(self._calls(timeout).get_many(to_keys(keys), atomic))

    def put_many(self, pairs: Pairs, ttl: Ttl = None, *, timeout: Seconds | None = None) -> None:
        """Sets the keys of a dictionary, or of a list of (key, value).

        Up to 1,024 pairs with 1 MiB in all are written at one moment, more in batches. If a later batch fails,
        the Error says how many pairs are stored.
        """
        finish(self._calls(timeout).put_many(to_pairs(pairs), ttl))

    def delete_prefix(self, prefix: bytes | str, *, timeout: Seconds | None = None) -> int:
        """Removes the keys that begin so, one by one, and returns how many. A key written meanwhile may stay."""
        return finish(self._calls(timeout).delete_prefix(to_key(prefix, "a prefix")))

    def scan(self, first: bytes | str, last: bytes | str, *, reverse: bool = False, keys_only: bool = False,
             limit: int | None = None, timeout: Seconds | None = None) -> list[tuple[bytes, bytes]]:
        """The pairs from key `first` to key `last`, both included, in byte order; at most `limit` of them.

        `reverse`: from `last` down to `first`. `keys_only`: no value is sent, and each pair has an empty one.
        """
        return finish(self._calls(timeout).scan(Range.given((first, last, b""), limit, reverse, keys_only)))

    def pairs(self, first: bytes | str = b"", last: bytes | str = b"", *,
              prefix: bytes | str = b"", limit: int | None = None, reverse: bool = False, keys_only: bool = False,
              timeout: Seconds | None = None) -> Iterator[tuple[bytes, bytes]]:
        """The same one by one: they are fetched page by page, so that any number takes little memory.

        Where `first` or `last` is left out, there is no such end. `prefix`: only keys that begin so. Each pair is as of
        some moment since its page was asked for. `timeout` is for each page. The iterator belongs to one thread.
        """
        rest = Range.given((first, last, prefix), limit, reverse, keys_only)
        while rest.limit:
            pairs, rest = finish(self._calls(timeout).page(rest))
            yield from pairs

    def count(self, first: bytes | str = b"", last: bytes | str = b"", *, prefix: bytes | str = b"",
              limit: int | None = None, timeout: Seconds | None = None) -> int:
        """Returns the number of pairs that `pairs` finds. No value is sent."""
        return finish(self._calls(timeout).count(Range.given((first, last, prefix), limit, False, True)))

    def check(self, check: Check, *, timeout: Seconds | None = None) -> Checked:
        """Does all that the check says, or nothing."""
        return finish(self._calls(timeout).check(check))

    def transact(self, function: Callable[[Transaction], T], *, timeout: Seconds | None = None) -> T:
        """Runs `function(transaction)`, commits its writes at once, and returns its result. Strictly serializable.

        If another client changed what the function read, nothing is written and the function runs again, until
        the client's timeout. So it should change nothing outside the transaction. If it raises an exception, nothing
        is written. An Error is never followed by another run: its `outcome` says whether the writes may have happened.
        """
        require_transaction(function)

        async def attempt(state: Attempt) -> T:
            outer = _transacting.set(self)
            try:
                result = function(Transaction(state))
            finally:
                _transacting.reset(outer)
            if inspect.iscoroutine(result):
                result.close()
                raise TypeError("given an async function, expected a plain one; AsyncClient.transact takes those")
            return result
        return finish(transact(self._calls(timeout), attempt))

    # -- locks and leases

    def lock(self, name: bytes | str, ttl: Seconds = LOCK_TTL, *, timeout: Seconds | None = None,
             holder: str | None = None, on_lost: Callable[[Lock], object] | None = None) -> Lock:
        """A lock for `with`, or for `acquire` and `release`. Its name is a key.

        `ttl`: the lock is free so long after its holder died. `timeout`: how long to wait; None: for ever, 0: try once.
        The service gets at least a second to answer, and for one try the client's timeout, or 10 seconds. `holder`: the
        name that waiters and `holders` show; by default host:pid. If the lock is lost, `lost` becomes true, a thread
        calls `on_lost(lock)`, and the end of `with` raises LockLost.
        """
        return Lock(self._transport, name, ttl=ttl, timeout=timeout, holder=holder, on_lost=on_lost)

    def lease(self, ttl: Seconds = LOCK_TTL, *, on_lost: Callable[[Lease], object] | None = None) -> Lease:
        """A lease for `with`: its keys stay until its end, or expire `ttl` after the process died. See `lock`."""
        return Lease(self._transport, ttl, on_lost)

    def holders(self, name: bytes | str) -> Iterator[str | None]:
        """The name of the lock's holder, and then of each later one; None while it has none. It ends with `close`."""
        with self.watch(name) as watch:
            holders = Holders()
            for event in watch:
                yield from holders.take(event)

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
        return Watch(self._transport, key, prefix=prefix, place=place, keys_only=keys_only, from_now=from_now)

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

    def cancel(self, call: int) -> None:
        """Ends a call that `start` began, so that it is never sent again. `wait` still hands out its result."""
        if not isinstance(call, int):
            raise wrong_type(call, "the number of a call")
        with self._own.lock:
            if call in (looped := self._loop()).keys:
                looped.cancel(call)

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
        """The number of calls that have begun and that `wait` has not yet returned."""
        with self._own.lock:
            return len(self._loop().keys) + len(self._own.ended)

    def fileno(self) -> int:
        """For event loops, where only `start` and `wait` belong: a descriptor that is readable when `wait(0)` is due.

        Call that until it returns None, each time.
        """
        with self._own.lock:
            return self._loop().fileno()

    def _loop(self) -> Session:
        """With the lock."""
        self._service.require_open()
        if self._own.looped is None:
            self._own.looped = self._service.new_session()
        return self._own.looped
