"""Builds one-shot transactions."""

import abc
import contextlib
import enum
from collections.abc import AsyncIterator, Iterable
from typing import Any

from ._arguments import EVER, KEEP_TTL, Seconds, Ttl, of_64_bits, to_bytes, ttl_ms, wrong_type

Guard = tuple[int, bytes, int, bytes]  # kind, key, version, value


class GuardKind(enum.IntEnum):
    """enum madkv_guard_kind"""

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

    _revision: object = None  # is replaced when the holder changes a key; None: its guards never change

    @abc.abstractmethod
    def _guards(self, is_read: bool = False) -> list[Guard]:
        """They hold only while the service has this holder's keys. is_read: a commit will check them again."""

    @abc.abstractmethod
    def _judge_fence(self, has_failed: bool) -> None:
        """Raises an error if a transaction under it cannot commit. has_failed: one of its guards did not hold."""

    def _giving_up(self, _deleted: set[bytes]) -> contextlib.AbstractContextManager[None]:
        """Encloses a commit under it that deletes those keys."""
        return contextlib.nullcontext()

    @contextlib.asynccontextmanager
    async def _queued(self, _transport: object, _deleted: set[bytes], _end: float) -> AsyncIterator[None]:
        """Encloses such a commit and the making of its guards. It may first wait for other commits, until `end`."""
        yield

    async def _commit_in_group(self, _core: Any, _deleted: set[bytes]) -> bool:
        """Returns true if it has committed the transaction together with others, and false if nothing has happened."""
        return False

    async def _is_outdated(self, _transport: object, _guard: Guard, _end: float) -> bool:
        """Whether the holder itself has changed the key of a guard that failed."""
        return False


def to_fence(lock: object) -> Fence:
    if not isinstance(lock, Fence):
        raise wrong_type(lock, "a lock or a lease")
    return lock


def in_queue_order(fences: Iterable[Fence]) -> list[Fence]:
    """All commits enter the queues in one order, so none waits for another in a circle."""
    return sorted(set(fences), key=id)


class Check:
    """Guards and effects on up to 1,024 keys each, wherever they are: all effects happen at once if all guards hold,
    else none does.

        kv.check(madkv.Check().has_value("k", "old").put("k", "new"))
    """
    # pylint: disable=protected-access

    _leases: tuple[tuple[Fence, object, list[Guard]], ...] = ()  # each with its revision and guards at `holds`

    def __init__(self) -> None:
        self.guards: list[Guard] = []
        self.effects: list[tuple[int, bytes, bytes, int, int]] = []

    def __getstate__(self) -> dict[str, object]:
        """A copy may go to another process, and a lease cannot."""
        return {name: value for name, value in vars(self).items() if name != "_leases"}

    def _current_leases(self) -> dict[int, Fence]:
        """Returns the lease of each guard, by its index, if the program has not changed that lease since `holds`.
        A guard on a key that the check itself uses stays as it is."""
        used = {effect[1] for effect in self.effects}
        leases = {id(guard): lease for lease, revision, guards in self._leases if lease._revision is revision
                  for guard in guards if guard[1] not in used}
        return {index: leases[id(guard)] for index, guard in enumerate(self.guards) if id(guard) in leases}

    def _updated(self, leases: dict[int, Fence]) -> "Check":
        """Returns a copy with these guards as their leases have them now. The guard of a key that a lease has given up
        repeats another one, so that all guards keep their indexes."""
        copy = Check()
        copy.guards, copy.effects = list(self.guards), self.effects
        for lease in set(leases.values()):
            with contextlib.suppress(ValueError):  # it has no keys left
                guards = {guard[1]: guard for guard in lease._guards()}
                for index in (index for index, owner in leases.items() if owner is lease):
                    copy.guards[index] = guards.get(self.guards[index][1]) or next(iter(guards.values()))
        return copy

    def _if(self, kind: GuardKind, key: bytes | str, seen: int = 0, value: bytes | str = b"") -> "Check":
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
        return self._if(GuardKind.ABSENT, key)

    def present(self, key: bytes | str) -> "Check":
        """Only if there is one."""
        return self._if(GuardKind.PRESENT, key)

    def has_version(self, key: bytes | str, seen: int) -> "Check":
        """Adds a guard: nobody has written the key since it had that version."""
        return self._if(GuardKind.HAS_VERSION, key, of_64_bits(seen, signed=False))

    def has_value(self, key: bytes | str, value: bytes | str) -> "Check":
        """Only if the key has this value."""
        return self._if(GuardKind.HAS_VALUE, key, 0, value)

    def holds(self, lock: Fence) -> "Check":
        """Only if the service still has this holder of the lock, or all keys of the lease as they are now. While
        `check` is under way, other tasks or threads may change or give up keys through the same lease."""
        revision, guards = to_fence(lock)._revision, lock._guards()
        self.guards.extend(guards)
        if revision is not None:
            self._leases += ((lock, revision, guards),)
        return self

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
