"""The order of the commits that one lease fences.

Such a commit guards the version of each key of the lease, since a rival changes only the key that it takes. So a commit
that gives up a key would defeat all others that are under way. It runs alone instead, and those that wait meanwhile
become one commit. Only the guards make a commit safe, so it may always skip the queue.
"""

import dataclasses
import math
import threading

from ._calls import Calls
from ._check import Fence, Guard
from ._clock import now
from ._library import LIBRARY
from ._results import Error, Invalid, Outcome
from ._session import Request, Session, raw_guards
from ._shared import Job, Waiters
from ._transaction import Core, Status
from ._transport import Transport

STALL_SECONDS = 1  # that a call waits for another one, which may need a partition that is down
NO_ANSWER = "the shared commit was interrupted: may or may not have been applied, and may still be"


class Commit:
    """A commit that waits or is under way."""

    def __init__(self, gives_up: list[bytes]) -> None:
        self.gives_up = gives_up
        self.waiters = Waiters()


class Group(Commit):
    """Transactions that commit as one. If that fails, each commits by itself, and so gets its own error."""

    def __init__(self, transport: Transport) -> None:
        super().__init__([])
        self.result: bool | Error | None = None  # True: all have committed; False: none has, or will
        self._core = Core(Calls(transport, None))
        self._lock = threading.RLock()  # of the next two, and of the core while the group is open
        self._is_open = True
        self._members = 0
        self._cancel: Job | None = None
        LIBRARY.madkv_tx_begin(self._core.handle)

    def join(self, core: Core, gives_up: list[bytes]) -> bool:
        with self._lock:
            if not self._is_open or LIBRARY.madkv_tx_merge(self._core.handle, core.handle) != Status.OK:
                return False
            self.gives_up = self.gives_up + gives_up
            self._members += 1
            return True

    def leave(self) -> bool:
        """Returns true for the last member. The writes of one that leaves early must not be sent later."""
        with self._lock:
            if self._is_open:
                self._is_open = False
                self._end(False)
            self._members -= 1
            if self._members == 0 and self._cancel is not None:
                self._cancel()
            return self._members == 0

    def send(self, lease: Fence) -> None:
        """Each member calls it, and the first one sends the commit."""
        with self._lock:
            was_open, self._is_open = self._is_open, False
        if was_open:
            self._cancel = self._core.calls.transport.detach(self._send(lease))

    def _end(self, result: bool | Error) -> None:
        self.result = result
        self.waiters.wake()

    async def _send(self, lease: Fence) -> None:
        result: bool | Error = Error(NO_ANSWER, Outcome.UNKNOWN)
        try:
            result = await self._commit(lease)
        except Error as error:
            result = error if error.timed_out or error.outcome not in (Outcome.FAILED, Outcome.INVALID) else False
        finally:
            self._end(result)

    async def _commit(self, lease: Fence) -> bool:
        """Tries again after the lease's own change of another key, unless a member has left."""
        # pylint: disable=protected-access
        core, members = self._core, self._members
        while self._members == members:
            try:
                guards = lease._guards()
            except ValueError:  # it has no keys
                break
            if not {guard[1] for guard in guards}.issuperset(self.gives_up):  # an earlier commit has given one up
                break
            if (status := await self._commit_under(guards)) != Status.NOT_HELD:
                return status == Status.OK
            failed = guards[core.state.which]
            if (failed[1] in self.gives_up or now() >= core.deadline
                    or not await lease._is_outdated(core.calls.transport, failed, core.deadline)):
                break
        return False

    async def _commit_under(self, guards: list[Guard]) -> int:
        status: int = LIBRARY.madkv_tx_require(self._core.handle, raw_guards(guards), len(guards))
        if status == Status.OK:
            status = LIBRARY.madkv_tx_commit(self._core.handle)
        while status == Status.PENDING:
            request = _within_partitions(Request.of_step(self._core.state), len(guards))
            answer = (await self._core.calls.call(request)).value or b""
            status = LIBRARY.madkv_tx_resume(self._core.handle, answer, len(answer))
        if status in (Status.UNKNOWN, Status.HUNG_UP):
            raise Error(self._core.state.problem.decode(), Outcome.UNKNOWN)
        return status


def _within_partitions(request: Request, count: int) -> Request:
    """Refuses a request that leaves the partitions of its first keys: no member may wait for another's partition."""
    def start(session: Session) -> int:
        partitions = list(map(session.partition, request.keys))
        if not set(partitions[:count]).issuperset(partitions):
            raise Invalid("a member needs a partition that the lease does not", Outcome.INVALID)
        return request.start(session)
    return dataclasses.replace(request, start=start)


class Queue:
    """Commits in their order of arrival. One that gives up keys runs alone, and the others run side by side."""

    def __init__(self) -> None:
        self.commits: dict[Commit, None] = {}
        self.stalls_at = math.inf  # unless a commit ends before

    def add(self, commit: Commit) -> None:
        if not self.commits:
            self.stalls_at = now() + STALL_SECONDS
        self.commits[commit] = None

    def join(self, core: Core, gives_up: list[bytes]) -> Group | None:
        """Returns None if the transaction can be in no group."""
        for group in list(self.commits):
            if isinstance(group, Group) and group.join(core, gives_up):
                return group
        if not (group := Group(core.calls.transport)).join(core, gives_up):
            return None
        self.add(group)
        return group

    def may_run(self, commit: Commit) -> bool:
        for other in list(self.commits):
            if other is commit:
                break
            if other.gives_up or commit.gives_up:
                return commit not in self.commits
        return True

    def remove(self, commit: Commit) -> None:
        self.commits.pop(commit, None)
        self.stalls_at = now() + STALL_SECONDS
        for other in list(self.commits):
            if not self.may_run(other):
                break
            other.waiters.wake()

    def let_all_run(self) -> None:
        """After a stall. Any number of the waiting commits may need the same partition."""
        for commit in list(self.commits):
            self.commits.pop(commit, None)
            commit.waiters.wake()
