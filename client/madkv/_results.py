"""What calls and watches return and raise."""

import dataclasses
import enum
from typing import Any


class Action(enum.IntEnum):
    """What a call does."""

    PUT = 0
    SWAP = 1
    GET = 2
    DELETE = 3
    SCAN = 4
    CHECK = 5  # of `check` alone


class End(enum.IntEnum):
    """What came of a check."""

    HELD = 0          # all guards held, and all effects happened
    NOT_HELD = 1      # a guard did not hold; nothing has changed, as in the next three cases
    NO_NUMBER = 2     # an effect adds to a value that is not a 64-bit integer
    OUT_OF_RANGE = 3  # a sum does not fit 64 bits
    TOO_LARGE = 4     # the values that are to be answered, or to get a TTL, are too large together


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


class Reason(enum.IntEnum):
    """Why a call did not end well: enum madkv_reason."""

    OTHER = 0
    TIMEOUT = 1
    NO_ROOM = 2      # a timeout, while the servers' disks were full
    UNSUPPORTED = 3  # servers do not know the call, or cannot use it until all of them are up and upgraded
    DENIED = 4       # the service refuses the client's key, or that key lacks the right
    NO_MEMORY = 5    # the package raises MemoryError for it


class Error(Exception):
    """A call that did not end well. `outcome` says whether it may have taken effect, `timed_out` if it gave up, and
    `reason` why."""

    def __init__(self, text: str, outcome: Outcome, timed_out: bool = False, reason: Reason = Reason.OTHER) -> None:
        super().__init__(text)
        self.outcome = outcome
        self.timed_out = timed_out
        self.reason = reason or (Reason.TIMEOUT if timed_out else Reason.OTHER)

    def __reduce__(self) -> tuple[Any, ...]:
        """So that a pool of processes can pass it on."""
        return type(self), (str(self), self.outcome, self.timed_out), {"reason": self.reason}


class LockLost(Error):
    """The lock was not renewed in time, or its key was changed. Another holder may have it."""


class LeaseLost(Error):
    """A key of the lease was not renewed in time, or was changed by others."""


class Invalid(Error, ValueError):
    """An argument, or a stored value, that the call cannot take."""


class OutOfRange(OverflowError, ValueError):
    """A number that does not fit 64 bits."""


@dataclasses.dataclass(frozen=True)
class Item:
    """The result of one effect, or the state of the key that a guard names."""

    found: bool          # the key was there before
    version: int         # that it has now; 0: none
    life: float | None   # seconds that it has left; None: no end
    value: bytes | None  # of `get` and of the guard that did not hold, if found; of `add` the sum

    @property
    def ttl(self) -> float | None:
        """The seconds until the key expires, or None if it has no TTL. `life` is the same."""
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


KINDS = list(Kind)  # in the order of the library


@dataclasses.dataclass(frozen=True)
class Event:
    """What a watch tells."""

    kind: Kind
    key: bytes | None    # of all but CURRENT and RESET
    value: bytes | None  # of PAIR and PUT, unless only keys are watched
    version: int         # of PAIR and PUT; 0: none
    life: float | None   # likewise: seconds that the pair has left; None: no end
    continues: bool      # the next event of this partition comes from the same command

    @property
    def ttl(self) -> float | None:
        """The seconds until the key expires, or None if it has no TTL. `life` is the same."""
        return self.life
