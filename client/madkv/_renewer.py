"""The sessions that a client's locks and leases share. The library's own thread queues, renews and deletes their
keys, so that needs neither the GIL nor the event loop."""

import ctypes
import dataclasses
import enum
import functools
import math
import weakref

from ._clock import now
from ._library import LIBRARY, RawLeaseStatus, RawLeaseView, RawLeasing
from ._results import Error, Outcome
from ._service import Service
from ._session import Session
from ._shared import Driver, Job, Shared, Waiters
from ._transport import Transport

_LEASES_MAX = 512  # of one session
_NOT_HELD_YET = -1


class State(enum.IntEnum):
    """enum madkv_lease_state"""

    WAITING = 0
    HELD = 1
    LOST = 2
    ENDING = 3
    RELEASED = 4
    FAILED = 5


@dataclasses.dataclass(eq=False)
class Value:
    """What one `put` gave. An equal value of another one needs an answer of its own."""

    data: bytes


@dataclasses.dataclass(eq=False)
class LeasedKey:  # pylint: disable=too-many-instance-attributes
    """One key of a lock or lease. Its holder sets the first five fields, and the driver the others."""

    what: RawLeasing
    value: Value  # the newest one that the holder gave
    is_claim: bool = False  # it takes the key only if that is absent
    is_wanted: bool = True
    # For each commit that deletes it: `valid_until` when that began. The key's removal is then no loss.
    leaving: list[float] = dataclasses.field(default_factory=list)
    session: Session | None = None  # while the library has it, ...
    number: int = 0  # ... by this number
    given: Value | None = None  # the newest value that the library has
    written: Value | None = None  # the value that the service has
    state: State = State.WAITING
    token: int = 0
    view: RawLeaseView = dataclasses.field(default_factory=lambda: RawLeaseView(_NOT_HELD_YET))
    was_held: bool = False
    is_deleted: bool = False  # of RELEASED: the service has confirmed that
    error: Exception | None = None  # of FAILED

    @property
    def valid_until(self) -> float:
        """By `now`. The library keeps it current, also while the driver does not run."""
        until_us: int = self.view.valid_until_us
        return math.inf if until_us == _NOT_HELD_YET else max([until_us / 1e6, *self.leaving])


class Holding:  # pylint: disable=too-many-instance-attributes
    """The keys of a lock from `acquire` to `release`, or of a lease."""

    def __init__(self, transport: Transport, on_lost: Job | None) -> None:
        self.transport = transport  # stays open for a lock that the program holds and has no reference to
        self.renewer = transport.shared(Renewer)
        self.on_lost = on_lost  # None once it was called
        self.keys: dict[bytes, LeasedKey] = {}
        self.waiters = Waiters()
        self.is_wanted = True
        self.block: weakref.ref[Job] | None = None  # lives until the end of `with`
        self.has_lost = False
        self.is_told = False  # the driver has acted on the loss

    @property
    def valid_until(self) -> float:
        """By `now`."""
        return min((key.valid_until for key in list(self.keys.values()) if key.is_wanted), default=math.inf)

    @property
    def is_lost(self) -> bool:
        """Once true, it stays true. It asks only the clock, so it is right even if the driver does not run."""
        if self.is_wanted and (self.renewer.is_closed or self.renewer.is_inherited or now() >= self.valid_until):
            self.has_lost = True
        return self.has_lost

    def update(self, key: LeasedKey) -> None:
        """Tells the driver that the holder has changed the key."""
        self.renewer.soon(functools.partial(self.renewer.update, self, key))

    def drop(self, _: object = None) -> None:
        """Begins the release. If an exception interrupts that, the key's next renewal completes it."""
        self.has_lost, self.is_wanted = self.is_lost, False
        for key in list(self.keys.values()):
            key.view.is_dropped = True  # the event loop may never run again
            self.update(key)
        self.renewer.soon(self.waiters.wake)
        self.block = None


class Renewer(Shared):
    """All of its methods belong to the driver."""

    def __init__(self, service: Service, driver: type[Driver]) -> None:
        super().__init__(service, driver)
        self._keys: dict[Session, dict[int, tuple[Holding, LeasedKey]]] = {}

    def update(self, holding: Holding, key: LeasedKey) -> None:
        """Brings the library's lease in line with the holder's wishes, and the key with the lease."""
        is_wanted = holding.is_wanted and key.is_wanted
        if key.state == State.WAITING and key.session is None and is_wanted:
            self._start(holding, key)
        elif key.state == State.WAITING and key.session is None:
            key.state = State.RELEASED
        if (session := key.session) is not None:
            if not is_wanted or holding.has_lost and now() < key.valid_until:
                LIBRARY.madkv_lease_release(session.handle, key.number)
            elif (value := key.value) is not key.given:
                session.require(LIBRARY.madkv_lease_put(session.handle, key.number, value.data, len(value.data)))
                key.given = value
            self._read_status(session, key)
        if is_wanted and (holding.has_lost or now() >= key.valid_until):
            self._tell_loss(holding)
        holding.waiters.wake()

    def take_results(self, session: Session) -> None:
        while (result := session.take_raw(0)) is not None:
            self.update(*self._keys[session][result.call])

    def end_users(self) -> None:
        """Closing a session sends the deletes of the keys that are released."""
        for session, keys in self._keys.items():
            for holding, key in keys.values():
                if not holding.is_wanted or not key.is_wanted:
                    LIBRARY.madkv_lease_release(session.handle, key.number)
                elif key.state in (State.HELD, State.LOST):
                    self._tell_loss(holding)
        self._keys.clear()
        super().end_users()

    def _tell_loss(self, holding: Holding) -> None:
        """A lease is lost as a whole, so its other keys are deleted."""
        if holding.is_told:
            return
        holding.has_lost = holding.is_told = True
        for key in list(holding.keys.values()):
            holding.update(key)
        on_lost, holding.on_lost = holding.on_lost, None
        if on_lost is not None:
            self.driver.call(on_lost)

    def _start(self, holding: Holding, key: LeasedKey) -> None:
        number = ctypes.c_uint64()
        key.given = key.value
        key.what.value, key.what.value_size = key.given.data, len(key.given.data)
        start = LIBRARY.madkv_lease_create if key.is_claim else LIBRARY.madkv_lease_start
        try:
            session = next((one for one, keys in self._keys.items() if len(keys) < _LEASES_MAX), None)
            if session is None:
                self.add(session := self.service.new_session())
            keys = self._keys.setdefault(session, {})
            session.require(start(session.handle, key.what, number))
        except (Error, OSError) as error:
            key.error, key.state = error, State.FAILED
            return
        key.session, key.number = session, number.value
        keys[key.number] = holding, key
        session.views[key.number] = key.view
        LIBRARY.madkv_lease_show(session.handle, key.number, key.view)

    def _read_status(self, session: Session, key: LeasedKey) -> None:
        status = RawLeaseStatus()
        if not LIBRARY.madkv_lease_status(session.handle, key.number, status):
            session.require_memory()
        if status.state in (State.HELD, State.LOST):
            key.token = status.token
            if status.is_written:
                key.written = Value(status.value.copy()) if key.what.is_lock else key.given
        if status.state == State.FAILED:
            key.error = session.error(Outcome(status.outcome))
        key.was_held, key.is_deleted = status.was_held, status.outcome == Outcome.OK
        key.state = State(status.state)
        if key.state >= State.RELEASED:
            LIBRARY.madkv_lease_forget(session.handle, key.number)
            del self._keys[session][key.number], session.views[key.number]
            key.session = None
