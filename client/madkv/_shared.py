"""Sessions that the threads or tasks of a client share, and the thread or event loop that works for them.

A signal's handler may raise an exception at any line of the main thread. So a caller only hands in a job, and waits
until it is woken; a driver makes the library's calls.
"""

import _thread
import abc
import asyncio
import collections
import contextlib
import functools
import os
import sys
import threading
from collections.abc import Callable

from ._clock import wait_for
from ._service import Service
from ._session import Session

Job = Callable[[], object]


class Waiters:
    """The threads, tasks and descriptors that wait for one thing to change."""

    def __init__(self) -> None:
        self.wakers: set[Job] = set()

    def wake(self) -> None:
        for wake in self.wakers.copy():
            wake()


class Counter:
    """An eventfd. It is closed with its last reference, so no thread writes to a number that is in use again."""

    descriptor = -1

    def __init__(self) -> None:
        self.descriptor = os.eventfd(0, os.EFD_CLOEXEC | os.EFD_NONBLOCK)  # type: ignore[attr-defined]

    def __del__(self, close: Callable[[int], None] = os.close) -> None:
        if self.descriptor >= 0:
            close(self.descriptor)

    def make_readable(self) -> None:
        os.eventfd_write(self.descriptor, 1)  # type: ignore[attr-defined]

    def clear(self) -> None:
        with contextlib.suppress(BlockingIOError):
            os.eventfd_read(self.descriptor)  # type: ignore[attr-defined]


class Shared(abc.ABC):  # pylint: disable=too-many-instance-attributes
    """Sessions of one purpose. Any exception in the driver ends all that uses them; the client then makes new ones."""

    def __init__(self, service: Service, driver: "type[Driver]") -> None:
        self.service = service
        self.is_closed = False
        self.failure: BaseException | None = None  # that has closed it
        self.users = Waiters()  # all that wait for anything of it
        self._process = os.getpid()
        self._sessions: dict[int, Session] = {}  # by descriptor
        self._jobs: collections.deque[Job] = collections.deque()
        self._counter: Counter | None = Counter()  # is readable while there are jobs
        self.driver = driver(self)
        self.driver.add(self._counter.descriptor)

    @property
    def is_inherited(self) -> bool:
        return self._process != os.getpid()

    @property
    def why_closed(self) -> str:
        return "the client was closed" if self.failure is None else f"the client failed with {self.failure!r}"

    def soon(self, job: Job) -> None:
        """Has the driver do that. Any thread may call it, also from a finalizer or a signal's handler."""
        if (counter := self._counter) is not None and not self.is_inherited:
            self._jobs.append(job)
            counter.make_readable()

    def close(self, waits: bool) -> None:
        """waits: for the sessions' end, which a finalizer must not."""
        if not self.is_inherited:
            self.is_closed = True
            self.soon(lambda: None)
            self.driver.stop(waits)

    # -- in the driver

    @abc.abstractmethod
    def take_results(self, session: Session) -> None:
        """Does not wait."""

    def end_users(self) -> None:
        """Before the sessions are closed."""
        self.users.wake()

    def add(self, session: Session) -> None:
        self._sessions[descriptor := session.fileno()] = session
        self.driver.add(descriptor)

    def remove(self, session: Session) -> None:
        descriptor = next(descriptor for descriptor, one in self._sessions.items() if one is session)
        self.driver.remove(descriptor)
        self._sessions.pop(descriptor).close()

    def work(self, descriptor: int) -> None:
        """That descriptor is readable."""
        if descriptor in self._sessions:
            self._work_for(self._sessions[descriptor])
        elif self._counter is not None:
            self._counter.clear()
            while self._jobs and not self.is_closed:
                self._jobs.popleft()()

    def _work_for(self, session: Session) -> None:
        self.take_results(session)
        if session.notices:  # a full stderr must not stop the renewals
            self.driver.call(functools.partial(self.service.pass_on, session))

    def end(self, failure: BaseException | None = None) -> None:
        if (counter := self._counter) is None or self.is_inherited:
            return
        self.failure = failure
        self.is_closed = True
        self.driver.remove(counter.descriptor)
        self._counter = None
        self._jobs.clear()
        try:
            self.end_users()
        finally:
            for session in list(self._sessions.values()):
                self.remove(session)


class Driver(abc.ABC):
    """Calls `Shared.work` for each descriptor that is readable, and in the end `Shared.end`."""

    def __init__(self, shared: Shared) -> None:
        self.shared = shared
        self.descriptors: set[int] = set()

    def add(self, descriptor: int) -> None:
        self.descriptors.add(descriptor)

    def remove(self, descriptor: int) -> None:
        self.descriptors.discard(descriptor)

    def carry_out(self, job: Job) -> None:
        """As `Shared.soon`, but at once if the caller is in the driver's thread."""
        self.shared.soon(job)

    @abc.abstractmethod
    def start(self) -> None:
        """Unless it runs already."""

    @abc.abstractmethod
    def stop(self, waits: bool) -> None:
        """See `Shared.close`."""

    @abc.abstractmethod
    def call(self, function: Job) -> None:
        """Runs a function of the program, so that it holds nothing up."""


class ThreadDriver(Driver):
    """A thread; under gevent a greenlet."""

    _threads: set[tuple[int, int]] = set()  # of all drivers, with the process id: a forked child reuses thread ids

    @classmethod
    def is_caller(cls) -> bool:
        """Whether the caller runs in a driver's thread, as a finalizer or a signal's handler may."""
        return (os.getpid(), threading.get_ident()) in cls._threads

    def __init__(self, shared: Shared) -> None:
        super().__init__(shared)
        self._running = threading.Lock()  # an interrupted `start` may or may not have started a thread

    def start(self) -> None:
        if not self._running.locked() and not self.shared.is_closed and not self.shared.is_inherited:
            _thread.start_new_thread(self._run, (0,))  # under gevent, a Thread that ends in a forked child raises

    def stop(self, waits: bool) -> None:
        if waits and not sys.is_finalizing() and not self.is_caller():
            self._run(1)  # a signal's handler may have interrupted a call that the thread waits for

    def call(self, function: Job) -> None:
        threading.Thread(target=function, name="madkv callback", daemon=True).start()

    def _run(self, patience: float) -> None:
        if not self._running.acquire(timeout=patience):  # pylint: disable=consider-using-with
            return
        shared, failure, thread = self.shared, None, (os.getpid(), threading.get_ident())
        try:
            self._threads.add(thread)
            while not shared.is_closed and not shared.is_inherited:  # a greenlet outlives a fork
                for descriptor in wait_for(self.descriptors, None):
                    if not shared.is_inherited:
                        shared.work(descriptor)
        except BaseException as error:  # pylint: disable=broad-except  # its users get it
            failure = error
        shared.end(failure)
        self._threads.discard(thread)
        self._running.release()
        if failure is not None and not isinstance(failure, Exception):
            raise failure  # gevent passes Ctrl-C on to the main greenlet


class LoopDriver(Driver):
    """The running event loop. It may go on in a new loop after the last one has stopped."""

    _loop: asyncio.AbstractEventLoop | None = None

    def _open_loop(self) -> asyncio.AbstractEventLoop | None:
        return None if self._loop is None or self._loop.is_closed() else self._loop

    def add(self, descriptor: int) -> None:
        super().add(descriptor)
        if loop := self._open_loop():
            loop.add_reader(descriptor, self._work, descriptor)

    def remove(self, descriptor: int) -> None:
        super().remove(descriptor)
        if loop := self._open_loop():
            loop.remove_reader(descriptor)

    def start(self) -> None:
        if (loop := asyncio.get_running_loop()) is self._loop or self.shared.is_inherited:
            return
        for descriptor in self.descriptors:
            if last := self._open_loop():
                last.remove_reader(descriptor)
            loop.add_reader(descriptor, self._work, descriptor)
        self._loop = loop

    def stop(self, waits: bool) -> None:
        if waits or self._open_loop() is None:
            self.shared.end()

    def call(self, function: Job) -> None:
        if loop := self._open_loop():
            loop.call_soon(function)

    def carry_out(self, job: Job) -> None:
        try:
            job()
        except BaseException as error:
            self.shared.end(error)
            raise

    def _work(self, descriptor: int) -> None:
        self.carry_out(functools.partial(self.shared.work, descriptor))
        if self.shared.is_closed:
            self.shared.end()
