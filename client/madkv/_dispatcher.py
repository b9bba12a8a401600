"""Calls on one shared session. The library queues them by partition, so that a dead one delays no call for another."""

import collections
import dataclasses

from ._arguments import CALLS_MAX
from ._clock import now
from ._results import Action, Error, Outcome, Result
from ._service import Service
from ._session import Request, Session
from ._shared import Driver, Shared, Waiters

_QUEUE_BYTES = 64 * 1024 * 1024  # that the library may copy
_RESULTS_MAX = 4 * CALLS_MAX  # at a time: the event loop has other work, too


@dataclasses.dataclass(eq=False)
class Call:
    """A request on its way."""

    request: Request
    end: float | None  # as of Session.limit
    waiters: Waiters
    result: Result | None = None
    number: int = 0  # the library's; 0: the call is not there yet

    def fail(self, error: Error) -> None:
        self.result = Result(0, Action.CHECK, False, None, [], None, error)
        self.waiters.wake()


class Dispatcher(Shared):
    """All of its methods belong to the driver."""

    def __init__(self, service: Service, driver: type[Driver]) -> None:
        super().__init__(service, driver)
        self._session: Session | None = None
        self._calls: dict[int, Call] = {}  # by number
        self._crowds: dict[bytes, int] = {}  # how many of them have each first key
        self._refused: dict[frozenset[int], collections.deque[Call]] = {}  # by a full queue; by their partitions

    def submit(self, calls: list[Call]) -> None:
        for call in calls:
            if self._refused and (others := self._refused.get(self._partitions(call))):
                others.append(call)
            elif not self._start(call):
                self._refused.setdefault(self._partitions(call), collections.deque()).append(call)

    def expire(self, calls: list[Call]) -> None:
        """Their time is over. The library ends those that it has."""
        for call in calls:
            if call.result is None and not call.number:
                call.fail(Error("timeout: the call was late, or waited for its turn: nothing was read or changed",
                                Outcome.FAILED, timed_out=True))

    def cancel(self, calls: list[Call]) -> None:
        """Their caller has left."""
        for call in calls:
            if call.result is None and not self.is_closed and not self.is_inherited:
                call.fail(call.request.given_up("cancelled"))
                if self._session is not None and call.number:
                    self._session.cancel(call.number)

    def take_results(self, session: Session) -> None:
        for _ in range(_RESULTS_MAX):
            if (result := session.take(0)) is None:
                break
            call = self._calls.pop(result.call)
            if crowd := self._crowds.pop(key := call.request.first_key) - 1:
                self._crowds[key] = crowd
            call.result = result
            call.waiters.wake()
        for partitions, calls in list(self._refused.items()):
            while calls and self._start(calls[0]):
                calls.popleft()
            if not calls:
                del self._refused[partitions]

    def _partitions(self, call: Call) -> frozenset[int]:
        assert self._session is not None
        return frozenset(map(self._session.partition, call.request.keys))

    def _start(self, call: Call) -> bool:
        """Returns False if its queue is full."""
        if call.end is not None and call.end <= now():
            self.expire([call])
        if call.result is not None:
            return True
        crowd = self._crowds.get(call.request.first_key, 0)
        try:
            session = self._session or self._open()
            session.limit(call.end)
            session.set_ordered(crowd < CALLS_MAX)  # a larger crowd would read its key one by one
            call.number = call.request.start(session)
            self._calls[call.number] = call
            self._crowds[call.request.first_key] = crowd + 1
        except Error as error:
            if error.outcome == Outcome.FULL:
                return False
            call.fail(error)
        except OSError as error:
            call.fail(Error(f"{error}: nothing was read or changed", Outcome.FAILED))
        return True

    def _open(self) -> Session:
        session = self.service.new_session()
        session.use_queues(_QUEUE_BYTES)
        self.add(session)
        self._session = session
        return session
