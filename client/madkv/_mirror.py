"""A dictionary that follows a watch."""

import math
import threading
import time
import types
import weakref
from collections.abc import Callable, ItemsView, Iterator, Mapping, ValuesView

from ._arguments import to_bytes
from ._results import Error, Event, Kind, Outcome
from ._watch import Watch


class _Follower:
    """The pairs of a watch, and a thread that keeps them current. Of one process."""

    def __init__(self, watch: Watch) -> None:
        self.watch = watch
        self.changed = threading.Condition()  # guards what follows
        self.pairs: dict[bytes, bytes] = {}
        self.synced = -1  # as of the watch, once the pairs show it; -1: the first list is not complete
        self.failure: Exception | None = None
        self.has_ended = False
        self.syncing = threading.Lock()  # each sync begins the last one anew, so they take turns
        threading.Thread(target=self._run, name="madkv mirror", daemon=True).start()

    def _run(self) -> None:
        try:
            self._follow()
        except Exception as error:  # pylint: disable=broad-except  # readers get it: else they would read old pairs
            self.failure = error
        with self.changed:
            self.has_ended = True
            self.changed.notify_all()

    def _follow(self) -> None:
        """A new list fills a dictionary of its own, so that readers keep the old one until it is complete."""
        pairs: dict[bytes, bytes] = {}
        command: list[Event] = []
        for event in self.watch:
            if event.kind == Kind.RESET:
                pairs, command = {}, []
            elif event.kind == Kind.CURRENT:
                with self.changed:
                    self.pairs, self.synced = pairs, self.watch.synced
                    self.changed.notify_all()
            else:
                command.append(event)
            if command and not command[-1].continues:
                self._apply(command, pairs)
                command = []

    def _apply(self, command: list[Event], pairs: dict[bytes, bytes]) -> None:
        with self.changed:
            for event in command:
                assert event.key is not None
                if event.value is None:
                    pairs.pop(event.key, None)
                else:
                    pairs[event.key] = event.value

    def wait_synced(self, number: int, end: float) -> None:
        """Until the pairs show the CURRENT of that sync. end: by time.monotonic."""
        with self.changed:
            self.changed.wait_for(lambda: self.synced >= number or self.has_ended,
                                  None if end == math.inf else end - time.monotonic())
            if self.synced >= number:
                return
        if self.has_ended:
            raise self.failure or ValueError("the mirror is closed")
        raise Error("timeout: the mirror is not current", Outcome.FAILED, timed_out=True)


class Mirror(Mapping[bytes, bytes]):
    """A dictionary that a thread keeps equal to the watched pairs. It can only be read; keys may be given as text.

    `Client.mirror` makes it. It is behind by a network's way, and keeps its pairs while the service cannot be reached.
    The changes of one command on one partition show together. After a fork the child fetches a list of its own at its
    first use.
    """

    def __init__(self, begin: Callable[[], Watch], timeout: float) -> None:
        self._begin = begin
        self._is_closed = False
        self._timeout = timeout
        self._follower = self._start()

    def sync(self, timeout: float | None = None) -> None:
        """Waits until it shows all changes that were answered to any client before now. None: the client's time-out."""
        end, follower = self._end_of(timeout), self._own()
        patience = -1 if end == math.inf else max(0, end - time.monotonic())
        if not follower.syncing.acquire(timeout=patience):  # pylint: disable=consider-using-with
            raise Error("timeout: the mirror is not current", Outcome.FAILED, timed_out=True)
        try:
            follower.wait_synced(follower.watch.sync(), end)
        finally:
            follower.syncing.release()

    def copy(self) -> dict[bytes, bytes]:
        """All pairs as they are now."""
        follower = self._own()
        with follower.changed:
            return dict(follower.pairs)

    def __getitem__(self, key: bytes | str) -> bytes:
        follower = self._own()
        with follower.changed:
            return follower.pairs[to_bytes(key)]

    def __len__(self) -> int:
        follower = self._own()
        with follower.changed:
            return len(follower.pairs)

    def __iter__(self) -> Iterator[bytes]:
        return iter(self.copy())

    def items(self) -> ItemsView[bytes, bytes]:
        """Of a copy: pairs may go while they are iterated."""
        return self.copy().items()

    def values(self) -> ValuesView[bytes]:
        """Likewise."""
        return self.copy().values()

    def __repr__(self) -> str:
        return f"Mirror({self.copy()!r})"

    def close(self) -> None:
        """Ends the thread. The pairs stay as they are."""
        self._is_closed = True
        self._follower.watch.close()

    def __enter__(self) -> "Mirror":
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None,
                 trace: types.TracebackType | None) -> None:
        self.close()

    def _end_of(self, timeout: float | None) -> float:
        return time.monotonic() + ((self._timeout or math.inf) if timeout is None else timeout)

    def _start(self) -> _Follower:
        follower = _Follower(self._begin())
        try:
            follower.wait_synced(0, math.inf)  # the watch has the client's time-out
        except BaseException:
            follower.watch.close()
            raise
        weakref.finalize(self, follower.watch.close)
        return follower

    def _own(self) -> _Follower:
        if self._follower.watch.is_inherited and not self._follower.watch.closed and not self._is_closed:
            self._follower = self._start()
        if self._follower.failure is not None:
            raise self._follower.failure
        return self._follower
