"""Ranges of keys, and the pages that a transaction reads of them."""

import dataclasses
import math

from ._arguments import EVER, to_bytes, to_limit
from ._library import LIBRARY, RawBytes, RawRange, RawRangeRoom

Pair = tuple[bytes, bytes]
Guard = tuple[int, bytes, int, bytes]  # as in Check.guards


@dataclasses.dataclass(frozen=True)
class Range:
    """As struct madkv_range, with a direction. An empty key sets no bound."""

    first: bytes = b""
    last: bytes = b""
    prefix: bytes = b""
    limit: float = math.inf
    reverse: bool = False
    keys_only: bool = False
    after: bytes = b""

    @staticmethod
    def given(ends: tuple[bytes | str, bytes | str, bytes | str], limit: int | None, reverse: bool,
              keys_only: bool) -> "Range":
        """Checks a caller's arguments. ends: the first key, the last one, and the prefix."""
        first, last, prefix = map(to_bytes, ends)
        return Range(first, last, prefix, to_limit(limit), bool(reverse), bool(keys_only))

    def follows(self, key: bytes, other: bytes) -> bool:
        """Returns true if the scan visits `key` later than `other`."""
        return key < other if self.reverse else key > other

    def has(self, key: bytes) -> bool:
        return (key.startswith(self.prefix) and self.first <= key <= (self.last or key)
                and (not self.after or self.follows(key, self.after)))

    def rest(self, last: bytes, count: int) -> "Range":
        """Returns what is left after `count` pairs up to `last`. Without `last` its limit is 0."""
        return dataclasses.replace(self, after=last, limit=self.limit - count if last else 0)

    def raw(self, one_page: bool = True) -> RawRange:
        return RawRange(self.first, len(self.first), self.last, len(self.last), self.prefix, len(self.prefix),
                        self.after, len(self.after), 0 if self.limit == math.inf else int(self.limit), self.keys_only,
                        one_page)

    def effect(self) -> tuple[int, bytes, bytes, int, int]:
        """Returns the entry of Check.effects that reads a Page."""
        room = RawRangeRoom()
        effect = LIBRARY.madkv_range_effect(self.raw(), self.reverse, room)
        return effect.kind, effect.key.copy(), effect.value.copy(), 0, EVER


class Page:
    """The pairs of a range, or its first ones."""

    def __init__(self, encoded: bytes) -> None:
        self._encoded = encoded
        self.pairs: dict[bytes, bytes] = {}
        page, key, value = LIBRARY.madkv_page_open(RawBytes.pointing_to(encoded)), RawBytes(), RawBytes()
        while LIBRARY.madkv_page_next(page, key, value):
            self.pairs[key.copy()] = value.copy()
        self.end = key.copy() if page.ends_early else b""  # the page says nothing of later keys

    def guard(self, last: bytes) -> Guard:
        """Returns a guard that holds while the page is unchanged up to `last`; without it, to its end."""
        room = RawRangeRoom()
        guard = LIBRARY.madkv_range_guard(RawBytes.pointing_to(self._encoded), last, len(last), room)
        return guard.kind, guard.key.copy(), 0, guard.value.copy()
