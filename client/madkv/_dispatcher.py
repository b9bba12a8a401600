"""Calls on shared sessions. Each partition has a queue of its own, so that a dead one delays no call for another."""

import collections
import dataclasses

from ._arguments import CALLS_MAX
from ._clock import now
from ._results import Action, Error, Outcome, Result
from ._service import Service
from ._session import Request, Session
from ._shared import Driver, Shared, Waiters

# A queue may have as many calls in flight as are still free of these (Choudhury and Hahne, "Dynamic queue length
# thresholds for shared-memory packet switches", 1998). So one gets half, and a stuck one leaves the others their share.
_PLACES = 8 * CALLS_MAX
_UNKNOWN, _SEVERAL = -1, -2  # queues beside those of the partitions: there is no map yet; a call needs more than one
_TURNS = -3  # a call waits for other transactions, whose calls must not wait behind it


@dataclasses.dataclass(eq=False)
class Call:
    """A request on its way."""

    request: Request
    end: float | None  # as of Session.limit
    waiters: Waiters
    result: Result | None = None
    queue: int = _UNKNOWN
    is_sent: bool = False

    def fail(self, error: Error) -> None:
        self.result = Result(0, Action.CHECK, False, None, [], None, error)
        self.waiters.wake()


@dataclasses.dataclass(eq=False)
class _Lane:
    """A session, and its calls in flight."""

    session: Session
    is_for_several: bool  # calls that wait for a dead partition must not fill a session that live ones need
    calls: dict[int, Call] = dataclasses.field(default_factory=dict)


class Dispatcher(Shared):
    """All of its methods belong to the driver."""

    def __init__(self, service: Service, driver: type[Driver]) -> None:
        super().__init__(service, driver)
        self._lanes: list[_Lane] = []
        self._router: Session | None = None  # the last one that had a map
        self._queues: dict[int, collections.deque[Call]] = {}  # none is empty
        self._in_flight: collections.Counter[int] = collections.Counter()  # by queue; a call that was dropped is not
        self._free = _PLACES

    def submit(self, calls: list[Call]) -> None:
        for call in calls:
            call.queue = self._queue_of(call.request)
            if call.queue not in self._queues and self._has_room(call.queue):
                self._send(call)
            else:
                self._queues.setdefault(call.queue, collections.deque()).append(call)

    def expire(self, calls: list[Call]) -> None:
        """Their time is over. The library ends those that were sent."""
        for call in calls:
            if call.result is None and not call.is_sent:
                call.fail(Error("timeout: the call was late, or waited for its turn: nothing was read or changed",
                                Outcome.FAILED, timed_out=True))

    def drop(self, calls: list[Call]) -> None:
        """Their caller has left. The library cannot drop single calls, so those that were sent stay in their lanes."""
        for call in calls:
            if call.result is None:
                call.fail(call.request.given_up("cancelled"))
                self._count(call, -call.is_sent)
        self._send_all()

    def take_results(self, session: Session) -> None:
        lane = next(lane for lane in self._lanes if lane.session is session)
        while (result := session.take(0)) is not None:
            if (call := lane.calls.pop(result.call)).result is None:
                call.result = result
                call.waiters.wake()
                self._count(call, -1)
        if session.partition(b"any") != _UNKNOWN:
            self._router = session
            self.submit(list(self._queues.pop(_UNKNOWN, ())))
        self._send_all()

    def _queue_of(self, request: Request) -> int:
        if request.may_wait:
            return _TURNS
        if self._router is None:
            return _UNKNOWN if len(request.keys) == 1 else _SEVERAL
        partitions = set(map(self._router.partition, request.keys))
        return partitions.pop() if len(partitions) == 1 else _SEVERAL

    def _count(self, call: Call, change: int) -> None:
        self._in_flight[call.queue] += change
        self._free -= change

    def _has_room(self, queue: int) -> bool:
        return self._in_flight[queue] < max(self._free, 1)

    def _send_all(self) -> None:
        for queue, calls in list(self._queues.items()):
            while calls and self._has_room(queue):
                self._send(calls.popleft())
            if not calls:
                del self._queues[queue]

    def _send(self, call: Call) -> None:
        if call.end is not None and call.end <= now():
            self.expire([call])
        if call.result is not None:
            return
        try:
            lane = self._lane_with_room(call.queue == _SEVERAL)
            lane.session.limit(call.end)
            lane.session.set_ordered(call.queue != _SEVERAL or self._router is None)
            call.is_sent = True
            lane.calls[call.request.start(lane.session)] = call
            self._count(call, 1)
        except Error as error:
            call.fail(error)
        except OSError as error:
            call.fail(Error(f"{error}: nothing was read or changed", Outcome.FAILED))

    def _lane_with_room(self, is_for_several: bool) -> _Lane:
        for lane in self._lanes:
            if lane.is_for_several == is_for_several and len(lane.calls) < CALLS_MAX:
                return lane
        for lane in self._lanes.copy():
            if len(lane.calls) == CALLS_MAX and all(call.result for call in lane.calls.values()):
                self._lanes.remove(lane)
                self._router = None if self._router is lane.session else self._router
                self.remove(lane.session)
        self.add(session := self.service.new_session())
        self._lanes.append(_Lane(session, is_for_several))
        return self._lanes[-1]
