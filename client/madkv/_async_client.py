"""The client for asyncio."""

import inspect
import os
import types
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Sequence

from ._arguments import (KEEP_TTL, LOCK_TTL, Pairs, Seconds, T, Ttl, to_addresses, to_key, to_keys, to_pairs,
                         to_path, to_timeout)
from ._calls import Calls
from ._check import Check
from ._lease import AsyncLease
from ._lock import AsyncLock
from ._looped import Looped
from ._range import Range
from ._results import Action, Checked
from ._service import Service
from ._session import Request, Settings, tell
from ._transaction import AsyncTransaction, Attempt, require_transaction, transact
from ._watch import AsyncWatch, Holders


def _require_plain(on_lost: object) -> None:
    if inspect.iscoroutinefunction(on_lost):
        raise TypeError("given an async function, expected a plain one as on_lost")


class AsyncClient:  # pylint: disable=too-many-public-methods
    """The calls of Client for asyncio, which that class describes. The tasks of one event loop share it.

    The loop watches the library's descriptors: no call needs a thread. Up to 256 calls for a partition are in flight;
    more wait for their turn, and the client's timeout begins then. A call that is cancelled is never sent again. A
    write that was sent before may still take effect.
    """

    def __init__(self, manager_addrs: str | Sequence[str] | None = None, *,
                 server_addrs: str | Sequence[str] | None = None, timeout: Seconds | None = 0,
                 notice: Callable[[str], None] | None = tell, key_file: str | os.PathLike[str] | None = None,
                 cluster: str | None = None) -> None:
        self._transport = Looped(Service(Settings(to_addresses(manager_addrs), to_addresses(server_addrs),
                                                  to_timeout(timeout), notice, None, to_path(key_file), cluster)))

    def _calls(self, timeout: Seconds | None) -> Calls:
        return Calls(self._transport, timeout)

    async def close(self) -> None:
        """Never waits for the service. Calls of other tasks end with an error, watches end, and locks are lost."""
        self._transport.close()

    async def __aenter__(self) -> "AsyncClient":
        return self

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None,
                        trace: types.TracebackType | None) -> None:
        await self.close()

    def begin_as_child(self) -> None:
        """As `Client.begin_as_child`. The client also forgets the parent's event loop."""
        self._transport.begin_as_child()

    async def put(self, key: bytes | str, value: bytes | str, ttl: Ttl = None, *,
                  timeout: Seconds | None = None) -> bool:
        return await self._calls(timeout).put(key, value, ttl)

    async def swap(self, key: bytes | str, value: bytes | str, *, timeout: Seconds | None = None) -> bytes | None:
        return (await self._calls(timeout).call(Request.of_action(Action.SWAP, key, value))).value

    async def get(self, key: bytes | str, *, timeout: Seconds | None = None) -> bytes | None:
        return (await self._calls(timeout).call(Request.of_action(Action.GET, key))).value

    async def delete(self, key: bytes | str, *, timeout: Seconds | None = None) -> bool:
        return (await self._calls(timeout).call(Request.of_action(Action.DELETE, key))).found

    async def create(self, key: bytes | str, value: bytes | str, ttl: Ttl = None, *,
                     timeout: Seconds | None = None) -> bool:
        return await self._calls(timeout).cas(key, None, value, ttl)

    async def cas(self, key: bytes | str, old: bytes | str | None, new: bytes | str, ttl: Ttl = None, *,
                  timeout: Seconds | None = None) -> bool:
        return await self._calls(timeout).cas(key, old, new, ttl)

    async def incr(self, key: bytes | str, amount: int = 1, ttl: Ttl = KEEP_TTL, *, initial_ttl: Seconds | None = None,
                   timeout: Seconds | None = None) -> int:
        return await self._calls(timeout).incr(key, amount, ttl, initial_ttl)

    async def get_many(self, keys: Iterable[bytes | str], *, atomic: bool = False,
                       timeout: Seconds | None = None) -> list[bytes | None]:
        return await self._calls(timeout).get_many(to_keys(keys), atomic)

    async def put_many(self, pairs: Pairs, ttl: Ttl = None, *, timeout: Seconds | None = None) -> None:
        await self._calls(timeout).put_many(to_pairs(pairs), ttl)

    async def delete_prefix(self, prefix: bytes | str, *, timeout: Seconds | None = None) -> int:
        return await self._calls(timeout).delete_prefix(to_key(prefix, "a prefix"))

    async def scan(self, first: bytes | str, last: bytes | str, *, reverse: bool = False, keys_only: bool = False,
                   limit: int | None = None, timeout: Seconds | None = None) -> list[tuple[bytes, bytes]]:
        return await self._calls(timeout).scan(Range.given((first, last, b""), limit, reverse, keys_only))

    async def pairs(self, first: bytes | str = b"", last: bytes | str = b"", *,
                    prefix: bytes | str = b"", limit: int | None = None, reverse: bool = False, keys_only: bool = False,
                    timeout: Seconds | None = None) -> AsyncIterator[tuple[bytes, bytes]]:
        rest = Range.given((first, last, prefix), limit, reverse, keys_only)
        while rest.limit:
            pairs, rest = await self._calls(timeout).page(rest)
            for pair in pairs:
                yield pair

    async def count(self, first: bytes | str = b"", last: bytes | str = b"", *, prefix: bytes | str = b"",
                    limit: int | None = None, timeout: Seconds | None = None) -> int:
        return await self._calls(timeout).count(Range.given((first, last, prefix), limit, False, True))

    async def check(self, check: Check, *, timeout: Seconds | None = None) -> Checked:
        return await self._calls(timeout).check(check)

    async def transact(self, function: Callable[[AsyncTransaction], Awaitable[T]], *,
                       timeout: Seconds | None = None) -> T:
        """The function is async. If this call is cancelled while it commits, the writes may still happen."""
        require_transaction(function)

        async def attempt(state: Attempt) -> T:
            running = function(AsyncTransaction(state))
            if not inspect.isawaitable(running):
                raise TypeError("given a plain function, expected an async one: it has to await its reads")
            result: T = await running
            return result
        return await transact(self._calls(timeout), attempt)

    def lock(self, name: bytes | str, ttl: Seconds = LOCK_TTL, *, timeout: Seconds | None = None,
             holder: str | None = None, on_lost: Callable[[AsyncLock], object] | None = None) -> AsyncLock:
        """For `async with`. The loop calls `on_lost`, a plain function; it may cancel the holder's task."""
        _require_plain(on_lost)
        return AsyncLock(self._transport, name, ttl=ttl, timeout=timeout, holder=holder, on_lost=on_lost)

    def lease(self, ttl: Seconds = LOCK_TTL, *, on_lost: Callable[[AsyncLease], object] | None = None) -> AsyncLease:
        """Likewise."""
        _require_plain(on_lost)
        return AsyncLease(self._transport, ttl, on_lost)

    async def holders(self, name: bytes | str) -> AsyncIterator[str | None]:
        """As any generator, it ends if a wait for its next item is cancelled; use `asyncio.wait` for a timeout."""
        async with self.watch(name) as watch:
            holders = Holders()
            async for event in watch:
                for holder in holders.take(event):
                    yield holder

    def watch(self, key: bytes | str | None = None, *, prefix: bytes | str = b"", place: str | None = None,
              keys_only: bool = False, from_now: bool = False) -> AsyncWatch:
        """For `async for`. With `from_now`, each change after the first CURRENT is told. `async with` waits for that
        event, and so do this client's writes to the watched keys."""
        return AsyncWatch(self._transport, key, prefix=prefix, place=place, keys_only=keys_only, from_now=from_now)
