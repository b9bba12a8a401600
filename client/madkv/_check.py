"""Builds one-shot transactions."""

import abc
import contextlib
import enum

from ._arguments import EVER, KEEP_TTL, Seconds, Ttl, of_64_bits, to_bytes, ttl_ms, wrong_type


class _Guard(enum.IntEnum):
    ABSENT = 0
    PRESENT = 1
    HAS_VERSION = 2
    HAS_VALUE = 3


class Effect(enum.IntEnum):
    """enum madkv_effect_kind"""

    GET = 0
    PUT = 1
    DELETE = 2
    ADD = 3
    LIVE = 4


class Fence(abc.ABC):
    """A lock or a lease, as far as `holds` needs to know it."""

    @abc.abstractmethod
    def _guard(self, check: "Check") -> "Check":
        """Adds guards that hold only while the service has this holder's keys."""

    @abc.abstractmethod
    def _judge_fence(self, has_failed: bool) -> None:
        """Raises an error if a transaction under it cannot commit. has_failed: one of its guards did not hold."""

    def _giving_up(self, _deleted: set[bytes]) -> contextlib.AbstractContextManager[None]:
        """Encloses a commit under it that deletes those keys."""
        return contextlib.nullcontext()


class Check:
    """Guards and effects on up to 1,024 keys each, wherever they are: all effects happen at once if all guards hold,
    else none does.

        kv.check(madkv.Check().has_value("k", "old").put("k", "new"))
    """

    def __init__(self) -> None:
        self.guards: list[tuple[int, bytes, int, bytes]] = []
        self.effects: list[tuple[int, bytes, bytes, int, int]] = []

    def _if(self, kind: _Guard, key: bytes | str, seen: int = 0, value: bytes | str = b"") -> "Check":
        self.guards.append((kind, to_bytes(key), seen, to_bytes(value)))
        return self

    def _do(self, kind: Effect, key: bytes | str, value: bytes | str = b"",
            amount_and_life: tuple[int, int] = (0, EVER)) -> "Check":
        self.effects.append((kind, to_bytes(key), to_bytes(value), *amount_and_life))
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
        """Adds a guard: nobody has written the key since it had that version."""
        return self._if(_Guard.HAS_VERSION, key, of_64_bits(seen, signed=False))

    def has_value(self, key: bytes | str, value: bytes | str) -> "Check":
        """Only if the key has this value."""
        return self._if(_Guard.HAS_VALUE, key, 0, value)

    def holds(self, lock: Fence) -> "Check":
        """Only if the service still has this holder of the lock, or all keys of the lease as they are now."""
        if not isinstance(lock, Fence):
            raise wrong_type(lock, "a lock or a lease")
        return lock._guard(self)  # pylint: disable=protected-access

    def get(self, key: bytes | str) -> "Check":
        """Answers the value that was there before."""
        return self._do(Effect.GET, key)

    def put(self, key: bytes | str, value: bytes | str, life: Ttl = None, *, ttl: Ttl = None) -> "Check":
        """Sets the value. `ttl`, or `life`: seconds until the key expires; None or 0: never; KEEP_TTL: as before."""
        if life is not None and ttl is not None:
            raise TypeError("given ttl and life, expected one of the two")
        return self._do(Effect.PUT, key, value, (0, ttl_ms(life if ttl is None else ttl)))

    def delete(self, key: bytes | str) -> "Check":
        """Removes the key."""
        return self._do(Effect.DELETE, key)

    def add(self, key: bytes | str, amount: int = 1, ttl: Ttl = KEEP_TTL) -> "Check":
        """Adds to the whole number that the value is; a key that is not there counts as 0. `ttl`: as of `put`."""
        return self._do(Effect.ADD, key, b"", (of_64_bits(amount, signed=True), ttl_ms(ttl)))

    def live(self, key: bytes | str, life: Seconds | None) -> "Check":
        """Sets the key's TTL from now on; None or 0: no expiry."""
        return self._do(Effect.LIVE, key, b"", (0, ttl_ms(life)))
