"""Checks and converts the arguments of calls."""

import datetime
import enum
import math
import operator
import os
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, SupportsFloat, TypeVar

from ._results import Invalid, OutOfRange, Outcome

CALLS_MAX = 64  # in flight at once
TRANSACTION_MAX = 1024  # guards of one check, and effects; so also the keys that a transaction reads, and writes
CHECK_MAX = 64  # the same limit of servers up to commit 744dade; get_many and put_many make batches of this size
LOCK_TTL = 10.0  # seconds, by default
_KEY_BYTES_MAX, VALUE_BYTES_MAX = 511, 1024 * 1024
SECONDS_MAX = 100 * 366 * 24 * 3600  # of a TTL
EVER, KEEP = 0, 2**64 - 1  # TTLs, as the library takes them
IF_NEW = 1 << 62  # as MADKV_IF_NEW


class KeepTtl(enum.Enum):
    """The type of KEEP_TTL."""

    KEEP_TTL = "KEEP_TTL"


KEEP_TTL = KeepTtl.KEEP_TTL  # as a write's TTL: the key keeps the one that it has

T = TypeVar("T")
Seconds = float | datetime.timedelta
Ttl = Seconds | KeepTtl | None
Pairs = Mapping[str, bytes | str] | Mapping[bytes, bytes | str] | Iterable[tuple[bytes | str, bytes | str]]


def wrong_type(given: object, expected: str) -> TypeError:
    return TypeError(f"given {type(given).__name__}, expected {expected}")


def to_seconds(given: object, name: str) -> float:
    if isinstance(given, datetime.timedelta):
        given = given.total_seconds()
    if not isinstance(given, SupportsFloat):
        raise wrong_type(given, f"seconds or a timedelta as {name}")
    seconds = float(given)
    if seconds < 0 or math.isnan(seconds):
        raise Invalid(f"given {seconds:g}, expected 0 or more seconds as {name}", Outcome.INVALID)
    return seconds


def ttl_ms(ttl: Ttl) -> int:
    """Rounded up, so that only 0 means no expiry."""
    if isinstance(ttl, KeepTtl):
        return KEEP
    seconds = 0 if ttl is None else to_seconds(ttl, "TTL")
    if seconds > SECONDS_MAX:
        raise Invalid(f"given {seconds:g} seconds, expected a TTL of at most 100 years", Outcome.INVALID)
    return math.ceil(seconds * 1000)


def counter_ttl_ms(ttl: Ttl, initial_ttl: Seconds | None) -> int:
    if initial_ttl is None:
        return ttl_ms(ttl)
    if ttl is not KEEP_TTL:
        raise TypeError("given ttl and initial_ttl, expected one of the two")
    return IF_NEW | ttl_ms(initial_ttl)


def to_bytes(given: bytes | str) -> bytes:
    """Of a number, bytes() would make so many zero bytes."""
    try:
        return given.encode() if isinstance(given, str) else bytes(memoryview(given))
    except TypeError:
        raise wrong_type(given, "str or bytes") from None


def to_key(given: bytes | str, name: str = "a key") -> bytes:
    """For calls that refuse a wrong key before they send anything."""
    key = to_bytes(given)
    if not 1 <= len(key) <= _KEY_BYTES_MAX:
        raise Invalid(f"given {len(key)} bytes, expected {name} of 1 to {_KEY_BYTES_MAX}", Outcome.INVALID)
    return key


def to_value(given: bytes | str) -> bytes:
    value = to_bytes(given)
    if len(value) > VALUE_BYTES_MAX:
        raise Invalid(f"given {len(value)} bytes, expected a value of at most 1 MiB", Outcome.INVALID)
    return value


def _to_list(given: Iterable[T], expected: str) -> list[T]:
    """A text can be iterated, too, and would become a key for each letter."""
    if isinstance(given, (str, bytes, bytearray)) or not isinstance(given, Iterable):
        raise wrong_type(given, expected)
    return list(given)


def to_keys(given: Iterable[bytes | str]) -> list[bytes]:
    return [to_key(key) for key in _to_list(given, "a list of keys")]


def to_pairs(given: Pairs) -> dict[bytes, bytes]:
    expected = "a dictionary, or a list of (key, value)"
    pairs: list[Any] = _to_list(given.items() if isinstance(given, Mapping) else given, expected)
    for pair in pairs:
        if not isinstance(pair, (tuple, list)) or len(pair) != 2:
            raise TypeError(f"given a list with {type(pair).__name__} that is no pair, expected {expected}")
    return {to_key(key): to_value(value) for key, value in pairs}


def to_addresses(given: str | Sequence[str] | None) -> bytes | None:
    if given is None:
        return None
    parts = given if isinstance(given, (list, tuple)) else [given]
    for part in parts:
        if not isinstance(part, str):
            raise wrong_type(part, 'addresses such as "a:3666,b:3666" or ["a:3666", "b:3666"]')
    return ",".join(parts).encode()


def require_function(given: object, name: str) -> None:
    if not callable(given):
        raise wrong_type(given, f"a function as {name}")


def of_64_bits(given: int, signed: bool) -> int:
    """The same number: ctypes would cut one that is too large."""
    try:
        number = operator.index(given)
        number.to_bytes(8, "little", signed=signed)
    except TypeError:
        raise wrong_type(given, "a whole number") from None
    except OverflowError:
        raise OutOfRange(f"given {given}, expected {'a signed' if signed else 'an unsigned'} number of 64 bits"
                          ) from None
    return number


def to_timeout(given: Seconds | None) -> float:
    """0: none."""
    seconds = 0 if given is None else to_seconds(given, "timeout")
    return 0 if seconds > SECONDS_MAX else seconds


def to_limit(given: int | None) -> float:
    """Of a scan. None: there is none."""
    if given is not None and of_64_bits(given, signed=True) < 0:
        raise Invalid(f"given {given}, expected a limit of 0 or more pairs", Outcome.INVALID)
    return math.inf if given is None else given


def to_path(given: str | os.PathLike[str] | None) -> bytes | None:
    if given is not None and not isinstance(given, (str, bytes, os.PathLike)):
        raise wrong_type(given, "a path as key_file")
    return None if given is None else os.fsencode(os.path.abspath(given))
