"""Ranges of keys."""

import dataclasses
import math

from ._arguments import to_bytes, to_limit
from ._library import RawRange

Pair = tuple[bytes, bytes]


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

    def rest(self, last: bytes, count: int) -> "Range":
        """Returns what is left after `count` pairs up to `last`. Without `last` its limit is 0."""
        return dataclasses.replace(self, after=last, limit=self.limit - count if last else 0)

    def raw(self, one_page: bool = True) -> RawRange:
        return RawRange(self.first, len(self.first), self.last, len(self.last), self.prefix, len(self.prefix),
                        self.after, len(self.after), 0 if self.limit == math.inf else int(self.limit), self.keys_only,
                        one_page)
